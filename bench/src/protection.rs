//! The ways in which the applications in `apps` protect their orders.

#[derive(Clone, Copy, Debug)]
pub(crate) struct Protection {
    /// Its name in a table.
    pub(crate) name: &'static str,
    /// The setting that selects it in an application.
    pub(crate) keys: &'static str,
    /// The `keys` of the handwritten table that it is compared with, which comes earlier in its list.
    pub(crate) compared_with: Option<&'static str>,
}

const TRANSACTIONAL: &str = "handwritten-transactional";
const DEADPOOL: &str = "deadpool-handwritten";
const TWO_STEPS: &str = "handwritten-two-steps";
const AT_MOST_ONCE: &str = "handwritten-at-most-once";

pub(crate) const NONE: Protection = Protection { name: "None", keys: "none", compared_with: None };

/// The variants of the axum application.
pub(crate) const AXUM: [Protection; 8] = [
    NONE,
    Protection { name: "Handwritten table, transactional", keys: TRANSACTIONAL, compared_with: None },
    Protection { name: "**Library, `run`**", keys: "library", compared_with: Some(TRANSACTIONAL) },
    Protection { name: "**Layer, transactional**", keys: "transactional", compared_with: Some(TRANSACTIONAL) },
    Protection { name: "Handwritten table, two steps", keys: TWO_STEPS, compared_with: None },
    Protection { name: "**Library, `run_then`**", keys: "library-two-steps", compared_with: Some(TWO_STEPS) },
    Protection { name: "Handwritten table, at-most-once", keys: AT_MOST_ONCE, compared_with: None },
    Protection { name: "**Layer, at-most-once**", keys: "at-most-once", compared_with: Some(AT_MOST_ONCE) },
];

/// The library and the transactional tables on each driver of the axum application.
pub(crate) const DRIVERS: [Protection; 5] = [
    Protection { name: "sqlx, handwritten table", keys: TRANSACTIONAL, compared_with: None },
    Protection { name: "**sqlx, library**", keys: "library", compared_with: Some(TRANSACTIONAL) },
    Protection { name: "deadpool, handwritten table", keys: DEADPOOL, compared_with: None },
    Protection { name: "deadpool, table that pipelines", keys: "deadpool-pipelined", compared_with: Some(DEADPOOL) },
    Protection { name: "**deadpool, library**", keys: "deadpool-library", compared_with: Some(DEADPOOL) },
];

/// The transactional variants of the axum application, which differ in what a duplicate does while its key is taken.
pub(crate) const DUPLICATE_HANDLING: [Protection; 3] = [
    Protection { name: "Handwritten table that waits", keys: TRANSACTIONAL, compared_with: None },
    Protection {
        name: "Handwritten table that returns 409",
        keys: "handwritten-try-lock",
        compared_with: Some(TRANSACTIONAL),
    },
    Protection { name: "**Library, `run`**", keys: "library", compared_with: Some(TRANSACTIONAL) },
];

/// The variants that all Python applications have.
pub(crate) const HANDWRITTEN_AND_ONCEKEY: [Protection; 4] = [
    Protection { name: "Handwritten table, transactional", keys: TRANSACTIONAL, compared_with: None },
    Protection { name: "**oncekey, transactional**", keys: "transactional", compared_with: Some(TRANSACTIONAL) },
    Protection { name: "Handwritten table, at-most-once", keys: AT_MOST_ONCE, compared_with: None },
    Protection { name: "**oncekey, at-most-once**", keys: "at-most-once", compared_with: Some(AT_MOST_ONCE) },
];

/// The other libraries that are middleware. They do not use the application's driver, so one application shows their cost.
pub(crate) const MIDDLEWARE: [Protection; 2] = [
    Protection { name: "fastapi-idempotency", keys: "fastapi-idempotency", compared_with: Some(AT_MOST_ONCE) },
    Protection { name: "idemgate", keys: "idemgate", compared_with: Some(AT_MOST_ONCE) },
];

pub(crate) const DBOS: Protection = Protection { name: "DBOS", keys: "dbos", compared_with: Some(TRANSACTIONAL) };
