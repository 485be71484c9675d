//! A consumer that handles each message once despite redelivery. See the README for usage.

use std::io::Write as _;
use std::sync::Arc;

use oncekey::{Attempt, Engine, Job, JobOutcome, Settings, SystemClock};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let database = arguments.next().ok_or("usage: example-jobs DATABASE [MESSAGE]...")?;
    let engine = Engine::start(oncekey::sqlite::open(database)?, Arc::new(SystemClock), Settings::default()).await?;

    for message in arguments {
        let job = Job::new("send-invoice", "acc-1", &message)?.with_input("12 EUR");
        let status = match engine.once(job, send_invoice).await {
            JobOutcome::Done { result, replayed } => {
                let result = String::from_utf8(result.unwrap_or_default().into())?;
                format!("{result}{}", if replayed { " (earlier)" } else { "" })
            }
            JobOutcome::Unknown => "outcome unknown; check whether the invoice was sent".to_owned(),
            other => format!("not handled ({other:?}); redeliver the message"),
        };
        writeln!(std::io::stdout(), "{message}: {status}")?;
    }
    engine.shutdown(std::time::Duration::from_secs(70)).await;
    Ok(())
}

/// The side effect that must not happen twice.
async fn send_invoice(attempt: Attempt) -> Result<String, std::io::Error> {
    tokio::task::yield_now().await;
    Ok(format!("invoice sent under {}", attempt.id))
}
