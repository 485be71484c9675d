//! Tests of the operator commands against a memory store.

mod audit_log;
mod changes;
mod maintenance;
mod queries;
mod shadow_report;

use std::sync::Arc;

use oncekey_admin::resolution::ResolveRequest;
use oncekey_core::{RecordId, State};
use oncekey_store::{Filter, MemoryStore, Outcome};
use oncekey_store_test::{Fixture, samples};
use serde_json::Value;

use crate::console::Console;
use crate::exit::{CliError, ExitStatus};
use crate::operator::ChangeOptions;

fn fixture() -> Fixture {
    Fixture::new(|clock| Arc::new(MemoryStore::new(clock)))
}

async fn insert_record(fixture: &Fixture, scope: &str, key: &str, outcome: Outcome) -> RecordId {
    let claim = fixture.claimed(scope, key).await;
    fixture.store.record_outcome(claim.identity.id(), claim.token, outcome).await.unwrap();
    claim.identity.id()
}

async fn state(fixture: &Fixture, id: RecordId) -> Option<State> {
    fixture.store.get(id).await.unwrap().map(|snapshot| snapshot.record.state)
}

/// A console with captured output and scripted input.
#[derive(Default)]
struct TestConsole {
    stdout: Vec<u8>,
    stderr: Vec<u8>,
    input: Option<&'static [u8]>,
    json: bool,
}

impl TestConsole {
    fn json() -> Self {
        Self { json: true, ..Self::default() }
    }

    fn with_input(input: &'static str) -> Self {
        Self { input: Some(input.as_bytes()), ..Self::default() }
    }

    fn console(&mut self) -> Console<'_> {
        let stdin = self.input.as_mut().map(|input| input as &mut dyn std::io::BufRead);
        Console { stdout: &mut self.stdout, stderr: &mut self.stderr, stdin, json: self.json }
    }

    fn stdout(&self) -> &str {
        std::str::from_utf8(&self.stdout).unwrap()
    }

    fn stderr(&self) -> &str {
        std::str::from_utf8(&self.stderr).unwrap()
    }

    fn stdout_json(&self) -> Value {
        serde_json::from_slice(&self.stdout).expect("stdout is JSON")
    }
}

fn exit_status(result: Result<(), CliError>) -> ExitStatus {
    result.map_or_else(|error| error.exit_status(), |()| ExitStatus::Success)
}

fn failed() -> ResolveRequest {
    ResolveRequest { response: None }
}

fn interactive() -> ChangeOptions {
    ChangeOptions { dry_run: false, yes: false, operator: samples::operator("call-1") }
}

fn confirmed() -> ChangeOptions {
    ChangeOptions { yes: true, ..interactive() }
}

fn dry_run() -> ChangeOptions {
    ChangeOptions { dry_run: true, ..interactive() }
}

fn scope_filter(scope: &str) -> Filter {
    Filter { scope: Some(scope.to_owned()), ..Filter::default() }
}
