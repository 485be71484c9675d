//! Sweeps and statistics.

use crate::calls::lookup_call;
use crate::fixture::{Shop, targets};

#[tokio::test]
async fn sweep_deletes_expired_records_in_batches() {
    for target in targets() {
        let shop = Shop::open(target).await;
        let db = shop.connect().await;
        db.commit_order("kept").await;
        for key in ["a", "b", "c"] {
            db.commit_order(key).await;
            db.expire(key).await;
        }
        for deleted in [2, 1, 0] {
            db.assert(&format!("oncekey.sweep(2) = {deleted}")).await;
        }
        db.assert_rows(4, 1).await;
        assert_eq!(db.claim("kept").await, "completed");
    }
}

#[tokio::test]
async fn stats_cover_open_claims_and_records() {
    for target in targets() {
        let shop = Shop::open(target).await;
        let (db, running) = (shop.connect().await, shop.connect().await);
        let figures = "(open_claims, oldest_claim_age_seconds, completed_records, sweep_lag_seconds)";
        db.assert(&format!("{figures} = (0, 0, 0, 0) AND size_bytes > 0 FROM oncekey._stats()")).await;
        db.commit_order("done").await;
        db.expire("done").await;
        running.begin("READ COMMITTED").await;
        running.place_order("open").await;
        let busy =
            "open_claims = 1 AND oldest_claim_age_seconds < 60 AND completed_records = 1 AND sweep_lag_seconds >= 60";
        db.assert(&format!("{busy} FROM oncekey._stats()")).await;
        db.assert("(open_claims, completed_records) = (0, 0) FROM oncekey._stats('other')").await;
        running.execute("ROLLBACK").await;
        db.assert("open_claims = 0 FROM oncekey._stats()").await;
    }
}

#[tokio::test]
async fn sweep_and_stats_follow_the_lease() {
    for target in targets() {
        let shop = Shop::open(target).await;
        let db = shop.connect().await;
        db.lease("live").await;
        db.pass("live", "10 minutes").await;
        db.lose("lost").await;
        db.assert(&format!("oncekey.finish({}, 'failed')", db.lease("failed").await)).await;
        let figures = "(open_claims, unknown_records, failed_records)";
        for _ in ["before a sweep", "after it"] {
            let age = "oldest_claim_age_seconds BETWEEN 600 AND 900";
            db.assert(&format!("{figures} = (1, 1, 1) AND {age} FROM oncekey._stats()")).await;
            db.assert(&format!("{figures} = (0, 0, 0) FROM oncekey._stats('other')")).await;
            db.assert("oncekey.sweep() = 0").await;
        }
        db.assert_record("live", "state = 'processing'").await;
        db.assert_record("lost", "(state, cause) = ('unknown', 'owner lost')").await;

        // An unknown record expires, whether or not a sweep has marked it.
        for key in ["live", "lost"] {
            db.pass(key, "31 days").await;
            db.assert_result(&lookup_call(key, "another order"), "free").await;
        }
        db.assert("oncekey.sweep() = 2").await;
    }
}
