//! A consumer that handles each message once despite redelivery. See the README for usage.

use std::io::Write as _;
use std::time::Duration;

use oncekey::{Attempt, Job, Jobs};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let database = arguments.next().ok_or("usage: example-jobs DATABASE [MESSAGE]...")?;
    let jobs = Jobs::builder(oncekey::sqlite::open(database)?).build().await?;

    for message in arguments {
        let job = Job::new("send-invoice", "acc-1", &message)?.input("12 EUR");
        let status = match jobs.run(job, send_invoice).await {
            Ok(output) => {
                let result = String::from_utf8_lossy(output.result().ok_or("the result was not stored")?);
                format!("{result}{}", if output.is_replayed() { " (replayed)" } else { "" })
            }
            Err(error) if error.is_retryable() => format!("{error}; deliver the message again"),
            Err(error) => format!("{error}; move the message to the dead-letter queue"),
        };
        writeln!(std::io::stdout(), "{message}: {status}")?;
    }
    jobs.shutdown(Duration::from_secs(30)).await;
    Ok(())
}

/// The side effect that must not happen twice.
async fn send_invoice(attempt: Attempt) -> Result<String, std::io::Error> {
    tokio::task::yield_now().await;
    Ok(format!("sent invoice {}", attempt.id))
}
