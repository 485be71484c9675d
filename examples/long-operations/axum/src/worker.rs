//! The worker. Each pending row of `reports` is a job, so the job commits together with the idempotency key.

use std::env;
use std::error::Error;
use std::time::Duration;

use sqlx::PgPool;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

const LEASE: Duration = Duration::from_mins(1);
const MAX_ATTEMPTS: i32 = 10;

pub(crate) async fn work(pool: &PgPool) -> ! {
    loop {
        match run_next_job(pool).await {
            Ok(true) => continue,
            Ok(false) => {}
            Err(error) => tracing::error!(%error, "a report's attempt failed"),
        }
        sleep(Duration::from_secs(1)).await;
    }
}

/// Returns whether a report was due.
async fn run_next_job(pool: &PgPool) -> Result<bool, Box<dyn Error + Send + Sync>> {
    // Count the attempt and postpone the report before the work starts, so that a crash counts too.
    let take = "UPDATE reports SET attempts = attempts + 1, due_at = now() + $1 WHERE id = (
        SELECT id FROM reports WHERE status = 'pending' AND due_at <= now()
        ORDER BY due_at LIMIT 1 FOR UPDATE SKIP LOCKED
    ) RETURNING id, topic, attempts";
    let job: Option<(Uuid, String, i32)> = sqlx::query_as(take).bind(LEASE).fetch_optional(pool).await?;
    let Some((id, topic, attempts)) = job else { return Ok(false) };
    if attempts > MAX_ATTEMPTS {
        tracing::error!(%id, "giving up on a report");
        let give_up = sqlx::query("UPDATE reports SET status = 'failed' WHERE id = $1 AND status = 'pending'");
        give_up.bind(id).execute(pool).await?;
        return Ok(true);
    }

    let content = timeout(LEASE, write_report(&topic)).await??; // Slow, so it holds no connection.

    let mut tx = pool.begin().await?;
    let save = "UPDATE reports SET status = 'succeeded', content = $2 WHERE id = $1 AND status = 'pending'";
    // Only one attempt changes the row, even if two overlap, so the customer pays once.
    if sqlx::query(save).bind(id).bind(content).execute(&mut *tx).await?.rows_affected() == 1 {
        sqlx::query("INSERT INTO charges (report_id, cents) VALUES ($1, 500)").bind(id).execute(&mut *tx).await?;
    }
    tx.commit().await?;
    Ok(true)
}

/// Stands in for slow work, such as a call to another service.
async fn write_report(topic: &str) -> Result<String, Box<dyn Error + Send + Sync>> {
    let seconds = env::var("REPORT_SECONDS").map_or(Ok(10), |seconds| seconds.parse())?;
    sleep(Duration::from_secs(seconds)).await;
    Ok(format!("A report on {topic}"))
}
