//! The workload from which `cargo xtask dist` collects the profile for optimizing the gateway.
//!
//! The compiler optimizes code that this workload never runs for size, so it mixes all common kinds of
//! request. It shares no request with the benchmarks, which would flatter the result.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use fastrand::Rng;
use http::Method;
use oncekey_testkit::{Client, CountingUpstream, Http2Client, TEST_TIMEOUT, TestRequest};
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::Result;
use crate::database::{Database, Store};
use crate::server::Server;

const TIME_PER_STORE: Duration = Duration::from_secs(8);
const CLIENTS: u64 = 48;

pub(crate) async fn run(program: &Path) -> Result {
    for store in Store::ALL {
        let (upstream, database) = (CountingUpstream::start().await, Database::start(store)?);
        let mut gateway = Server::gateway(program, upstream.address(), &database.url()).await?;
        let end = Instant::now() + TIME_PER_STORE;
        let mut clients: JoinSet<_> = (0..CLIENTS).map(|id| run_client(gateway.address, id, end)).collect();
        while let Some(result) = clients.join_next().await {
            result?.map_err(|error| format!("{store}: {error}"))?;
        }
        // The profile is written only on a normal exit.
        gateway.process.terminate()?;
        let status = gateway.process.wait_for_exit(TEST_TIMEOUT).await?;
        if !status.success() {
            return Err(format!("{store}: the gateway ended with {status}").into());
        }
        println!("{store}: trained with {} executions", upstream.total());
    }
    Ok(())
}

async fn run_client(address: SocketAddr, id: u64, end: Instant) -> Result {
    let http1 = Client::new(address);
    let http2 = if id.is_multiple_of(8) { Some(Http2Client::connect(address).await?) } else { None };
    let send = async |request: &TestRequest, status: u16| -> Result {
        let response = match &http2 {
            Some(http2) => http2.call(request).await?,
            None => http1.call(&request.clone().header("host", "api.example")).await?,
        };
        if response.status == status { Ok(()) } else { Err(format!("expected {status}, got {response:?}").into()) }
    };
    let mut random = Rng::with_seed(id);
    let first = id << 32;
    for number in (first..).take_while(|_| Instant::now() < end) {
        let request = keyed(number);
        if random.u8(..16) == 0 {
            let (slow, other_client) = (request.header("x-test-delay-ms", "3"), Client::new(address));
            let (original, duplicate) = tokio::join!(send(&slow, 200), other_client.call(&slow));
            original.and(duplicate.map_err(Into::into))?;
        } else {
            send(&request, 200).await?;
        }
        match random.u8(..32) {
            // The first retry usually reads the store, and the second the replay cache.
            0..8 => {
                let retry = keyed(random.u64(first..=number));
                send(&retry, 200).await?;
                send(&retry, 200).await?;
            }
            8..14 => send(&TestRequest::get(format!("/v2/invoices/{number}?expand=lines")), 200).await?,
            14..22 => send(&write(&mut random, 200), 200).await?,
            22 => send(&keyed(number).body("another request"), 409).await?,
            23 => {
                let status = random.choice([400, 401, 404, 422, 429, 500]).expect("the list is not empty");
                send(&write(&mut random, status).key(&format!("error-{number}")), status).await?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// Returns the same request for the same number.
fn keyed(number: u64) -> TestRequest {
    let mut random = Rng::with_seed(number);
    let key = format!("{number}-{}", text(&mut random, 40));
    write(&mut random, 200).key(&key)
}

/// Returns a request without a key, which the upstream answers with `status`.
fn write(random: &mut Rng, status: u16) -> TestRequest {
    let request = match random.u8(..4) {
        0 => TestRequest::new(Method::PUT, format!("/v2/customers/{}/address", random.u32(..))),
        1 => TestRequest::post(format!("/api/transfers?source={}", text(random, 12))),
        _ => TestRequest::post("/v2/invoices"),
    };
    let mut request = request.scope(&format!("tenant_{}", random.u8(..))).header("x-test-status", &status.to_string());
    for name in ["user-agent", "accept", "authorization", "x-request-id"].into_iter().take(random.usize(..=4)) {
        request = request.header(name, &text(random, 60));
    }
    request = match random.u8(..16) {
        0 => request.header("x-test-framing", "chunked"),
        1 => request.header("x-test-body-bytes", &random.u32(..40_000).to_string()),
        2..6 => request.header("x-test-body", "echo").header("x-test-header", "cache-control: no-store"),
        _ => request,
    };
    let note = text(random, 80);
    match random.u8(..16) {
        0 => request,
        1 => request.header("content-type", "application/pdf").body(note.repeat(200)),
        2..4 => request.header("content-type", "application/x-www-form-urlencoded").body(format!("to=a%40b&n={note}")),
        _ => {
            let lines = (0..random.u8(..6)).map(|line| serde_json::json!({ "line": line, "price": random.f32() }));
            let lines: Vec<_> = lines.collect();
            request.json(serde_json::json!({ "note": note, "paid": random.bool(), "lines": lines }).to_string())
        }
    }
}

fn text(random: &mut Rng, max_length: usize) -> String {
    (0..random.usize(1..=max_length)).map(|_| random.alphanumeric()).collect()
}
