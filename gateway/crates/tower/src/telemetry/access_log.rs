//! The access log: one line for each request, with its outcome.
//!
//! Like all logs, it omits keys and scopes (protocol rule P2). Paths may contain either, so it names
//! the route instead.

use http::{Method, StatusCode};
use oncekey_core::OperationId;
use oncekey_core::problem::Code;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Collects the fields of one line. It is logged when dropped, so that abandoned requests appear too.
pub(crate) struct AccessLogEntry {
    method: Method,
    started: Instant,
    fields: Mutex<Fields>,
}

#[derive(Default)]
struct Fields {
    route: Option<String>,
    outcome: Option<&'static str>,
    status: Option<StatusCode>,
    problem: Option<Code>,
    operation: Option<OperationId>,
}

impl AccessLogEntry {
    pub(crate) fn new(method: &Method) -> Self {
        Self { method: method.clone(), started: Instant::now(), fields: Mutex::default() }
    }

    pub(crate) fn set_outcome(&self, route: &str, outcome: &'static str) {
        let mut fields = self.fields.lock();
        fields.route = Some(route.to_owned());
        fields.outcome = Some(outcome);
    }

    pub(crate) fn set_status(&self, status: StatusCode) {
        self.fields.lock().status = Some(status);
    }

    pub(crate) fn set_problem(&self, code: Code) {
        self.fields.lock().problem = Some(code);
    }

    pub(crate) fn set_operation(&self, id: OperationId) {
        self.fields.lock().operation = Some(id);
    }
}

impl Drop for AccessLogEntry {
    fn drop(&mut self) {
        let fields = self.fields.get_mut();
        tracing::info!(
            target: "oncekey::access",
            method = self.method.as_str(),
            route = fields.route.as_deref(),
            outcome = fields.outcome,
            status = fields.status.map(|status| status.as_u16()),
            problem = fields.problem.map(Code::as_str),
            operation_id = fields.operation.map(tracing::field::display),
            duration_seconds = self.started.elapsed().as_secs_f64(),
            "request"
        );
    }
}
