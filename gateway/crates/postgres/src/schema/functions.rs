//! Read-only inspection of the functions of the SQL interface.
//!
//! Applications call them to claim keys and record responses in their own transactions. They run with
//! their owner's privileges (`SECURITY DEFINER`), so they need a fixed `search_path`.

use std::collections::BTreeMap;

use oncekey_core::sql::Schema;
use oncekey_store::StoreError;
use tokio_postgres::types::Type;

use crate::PostgresOptions;
use crate::connection::{Server, Session};
use crate::error::PgError;

/// Selects each function in `$1`, what is wrong with it or NULL, and whether every role can call it. `$2` says which of
/// them must be `SECURITY DEFINER`.
const INSPECT: &str = "\
    SELECT 'oncekey.' || name, CASE \
            WHEN p.oid IS NULL THEN 'is missing' \
            WHEN prosecdef AND NOT is_definer THEN 'must not be SECURITY DEFINER' \
            WHEN is_definer AND NOT prosecdef THEN 'is not SECURITY DEFINER' \
            WHEN prosqlbody IS NULL AND 'search_path=pg_catalog, pg_temp' = ANY (proconfig) IS NOT TRUE \
                THEN 'has a changed search_path' \
            WHEN is_definer AND EXISTS (SELECT FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) AS wanted \
                WHERE NOT has_table_privilege(proowner, t.oid, wanted)) THEN 'has an owner who cannot write idempotency_keys' \
        END, coalesce(has_function_privilege('public', p.oid, 'EXECUTE'), false) \
    FROM pg_class AS t CROSS JOIN unnest($1, $2) AS functions (name, is_definer) \
        LEFT JOIN pg_proc AS p ON pronamespace = t.relnamespace AND proname = name \
    WHERE t.oid = 'oncekey.idempotency_keys'::regclass ORDER BY name COLLATE \"C\"";

/// The result of [`inspect_functions`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FunctionStatus {
    /// The functions have the attributes that the migration gave them.
    Installed,
    /// The functions work, but every role can call those that are listed.
    Public(Vec<String>),
    /// Some functions are unusable or unsafe. The text names each, and gives the reason.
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
    let installation = Schema::default().install_statement();
    let (names, is_definer): (Vec<_>, Vec<_>) = created_functions(&installation).into_iter().unzip();
    let (mut faults, mut public) = (Vec::new(), Vec::new());
    for row in session.read(INSPECT, &[(&names, Type::TEXT_ARRAY), (&is_definer, Type::BOOL_ARRAY)]).await? {
        let name: String = row.try_get(0)?;
        if let Some(fault) = row.try_get::<_, Option<&str>>(1)? {
            faults.push(format!("the function {name} {fault}"));
        }
        if row.try_get(2)? {
            public.push(name);
        }
    }
    if !faults.is_empty() {
        return Ok(FunctionStatus::Broken(faults.join("; ")));
    }
    Ok(if public.is_empty() { FunctionStatus::Installed } else { FunctionStatus::Public(public) })
}

/// Returns the name of each function that the installation creates, and whether it is `SECURITY DEFINER`. A
/// handwritten list could leave out a new function.
fn created_functions(installation: &str) -> BTreeMap<&str, bool> {
    let definitions = installation.split("CREATE OR REPLACE FUNCTION oncekey.").skip(1).filter_map(|definition| {
        let (name, rest) = definition.split_once('(')?;
        let (attributes, _) = rest.split_once(['$', ';'])?;
        Some((name, attributes.contains("SECURITY DEFINER")))
    });
    definitions.collect()
}
