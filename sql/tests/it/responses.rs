//! How responses are stored and replayed.

use tokio_postgres::types::Type;

use crate::calls::{FIRST, claim_call, claim_or_replay_call, finish_call, lookup_call, operation_id, reserve_call};
use crate::fixture::{Shop, Target, test_each_target};
use crate::records::State;

test_each_target!(text_body_is_stored_as_utf8);
async fn text_body_is_stored_as_utf8(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    let bodies = ["", r#"{"name": "it's \"quoted\""}"#, r#"{"user": "DOMAIN\\user"}"#, r"\x00ff", "Zoë 東京 🎉\n"];
    for (index, body) in bodies.into_iter().enumerate() {
        let call = claim_call(&index.to_string(), "order");
        let complete = format!("SELECT oncekey.complete_text(claim, 201, '{{}}', $1) FROM {call}");
        db.client.query_typed(&complete, &[(&body, Type::TEXT)]).await.expect(body);
        assert_eq!(db.row(&format!("SELECT body FROM {call}")).await.get::<_, &[u8]>(0), body.as_bytes());
    }
}

test_each_target!(replay_has_the_recorded_headers_and_bytes);
async fn replay_has_the_recorded_headers_and_bytes(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    let headers =
        r#"{"Link": ["</b>", "</a>"], "Location": " http://h/é ", "X-Empty": "", "Set-Cookie": "a", "Date": "b"}"#;
    let recorded = r#"{"link": ["</b>", "</a>"], "location": "http://h/é", "x-empty": ""}"#;
    for (status, body) in [(402, r"\x00ff"), (204, ""), (304, "")] {
        let call = claim_call(&status.to_string(), "order");
        db.assert(&format!(r"oncekey.complete(claim, {status}, '{headers}', '\x00ff') FROM {call}")).await;
        db.assert(&format!("(status, headers, body) = ({status}, '{recorded}', '{body}') FROM {call}")).await;
    }
}

#[tokio::test]
async fn finish_records_cookies_and_responses_without_a_body() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let claim = db.lease("k").await;
    db.assert(&format!(r#"oncekey.finish({claim}, 'completed', 201, '{{"Set-Cookie": "a", "Date": "b"}}')"#)).await;
    for call in [claim_call("k", "order"), lookup_call("k", "order")] {
        let replay = r#"(result, status, headers) = ('completed', 201, '{"set-cookie": "a"}') AND body IS NULL"#;
        db.assert(&format!("{replay} FROM {call}")).await;
    }
}

#[tokio::test]
async fn headers_of_one_connection_or_of_oncekey_are_never_replayed() {
    const NAMES: &str = "Age Alt-Svc Authentication-Info Connection Content-Length Date Idempotent-Replayed Keep-Alive \
        Oncekey-Claim Oncekey-Value Proxy-Status Set-Cookie TE Trailer Transfer-Encoding Upgrade WWW-Authenticate";
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let headers = format!("(SELECT jsonb_object_agg(name, 'a') FROM string_to_table('{NAMES}', ' ') AS name)");
    let call = claim_call("k", "order");
    db.assert(&format!("oncekey.complete(claim, 201, {headers}, '') FROM {call}")).await;
    db.assert(&format!("(result, headers) = ('completed', '{{}}') FROM {call}")).await;
}

#[tokio::test]
async fn headers_can_take_exactly_64_kib() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let (headers, call) = ("jsonb_build_object('a', repeat('b', 65533))", claim_call("k", "order"));
    db.assert(&format!("oncekey.complete(claim, 201, {headers}, '') FROM {call}")).await;
    db.assert(&format!("headers = {headers} FROM {call}")).await;
}

/// The fast paths take the status, and whether there is a body, from the stored head. `claim` reads other columns.
#[tokio::test]
async fn fast_paths_replay_the_exact_response_whichever_function_recorded_it() {
    const AS_JSON: &str = r#"201, '{"Location": "/orders/aB7"}', 'order'"#;
    const AS_LINES: &str = r"201, E'location:/orders/aB7\n', 'order'";
    let shop = Shop::open(Target::Postgres15).await;
    let (db, id) = (shop.connect().await, operation_id("k"));
    let resolve = format!("oncekey.resolve({id}, claim_no, 'completed', 'order exists', 'ada', {AS_JSON})");
    for (state, call) in [
        (State::Absent, format!("oncekey.complete(claim, {AS_JSON}) FROM {}", claim_call("k", "order"))),
        (State::Running, finish_call("k", FIRST, &format!("'completed', {AS_JSON}"))),
        (State::Resumable, format!("oncekey._complete_any_attempt({id}, {FIRST}, {AS_LINES})")),
        (State::Value, format!("result = 'replaced' FROM oncekey._replace_value({id}, {FIRST}, {AS_LINES}, '1h')")),
        (State::Unknown, format!("{resolve} FROM oncekey.list_unknown()")),
    ] {
        db.reset(state).await;
        db.assert(&call).await;
        for replay in [claim_or_replay_call("k", "order", "NULL"), reserve_call("k", "order")] {
            let response = db.effect(&format!("convert_from({replay}, 'UTF8')")).await.answer;
            assert_eq!(response, "1 201 stored\nlocation:/orders/aB7\n\norder", "{call}");
        }
    }
}
