//! Read-only inspection of the functions of the SQL interface.
//!
//! Applications call them to claim keys and record responses in their own transactions. They run with
//! their owner's privileges (`SECURITY DEFINER`), so they need a fixed `search_path`.

use oncekey_store::StoreError;
use tokio_postgres::types::Type;

use crate::PostgresOptions;
use crate::connection::{Server, Session};
use crate::error::PgError;

/// The functions that applications and our own libraries call.
const FUNCTIONS: [&str; 21] = [
    "claim",
    "_claim_new",
    "_lookup",
    "_resume",
    "_abandon",
    "complete",
    "complete_text",
    "_complete_raw",
    "_complete_any_attempt",
    "_bind_step",
    "finish",
    "release",
    "confirm",
    "sweep",
    "list_unknown",
    "resolve",
    "_report_unknown",
    "_recipe",
    "_stats",
    "_schema_version",
    "_oldest_supported_version",
];

/// Selects each function in `$1`, what is wrong with it or NULL, and whether every role can call it.
const INSPECT: &str = "\
    SELECT 'oncekey.' || name, CASE \
            WHEN p.oid IS NULL THEN 'is missing' \
            WHEN NOT prosecdef THEN 'is not SECURITY DEFINER' \
            WHEN 'search_path=pg_catalog, pg_temp' = ANY (proconfig) IS NOT TRUE THEN 'has a changed search_path' \
            WHEN EXISTS (SELECT FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) AS wanted \
                WHERE NOT has_table_privilege(proowner, t.oid, wanted)) THEN 'has an owner who cannot write idempotency_keys' \
        END, coalesce(has_function_privilege('public', p.oid, 'EXECUTE'), false) \
    FROM pg_class AS t CROSS JOIN unnest($1) WITH ORDINALITY AS functions (name, ordinal) \
        LEFT JOIN pg_proc AS p ON pronamespace = t.relnamespace AND proname = name \
    WHERE t.oid = 'oncekey.idempotency_keys'::regclass ORDER BY ordinal";

/// The result of [`inspect_functions`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FunctionStatus {
    /// The functions have the attributes that the migration gave them.
    Installed,
    /// The functions work, but every role can call those that are listed.
    Public(Vec<String>),
    /// A function is unusable or unsafe. The text names it and gives the reason.
    Broken(String),
}

/// Inspects the functions of an installed schema over a new connection and changes nothing. Cancel safe.
///
/// Fails with `Misconfigured` if the server rejects the role, or `NotApplied` if it is unreachable.
pub async fn inspect_functions(options: &PostgresOptions) -> Result<FunctionStatus, StoreError> {
    inspect(options).await.map_err(PgError::into_open_error)
}

async fn inspect(options: &PostgresOptions) -> Result<FunctionStatus, PgError> {
    let session = Session::for_scans(&Server::new(options.clone())?);
    let mut public = Vec::new();
    for row in session.read(INSPECT, &[(&&FUNCTIONS[..], Type::TEXT_ARRAY)]).await? {
        let name: String = row.try_get(0)?;
        if let Some(fault) = row.try_get::<_, Option<&str>>(1)? {
            return Ok(FunctionStatus::Broken(format!("the function {name} {fault}")));
        }
        if row.try_get(2)? {
            public.push(name);
        }
    }
    Ok(if public.is_empty() { FunctionStatus::Installed } else { FunctionStatus::Public(public) })
}
