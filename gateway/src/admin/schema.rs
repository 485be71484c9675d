//! OpenAPI schemas for JSON strings that have a fixed set of values.

use utoipa::openapi::{ObjectBuilder, RefOr, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

/// Defines a marker type for use in `#[schema(value_type = ...)]`.
macro_rules! string_enum {
    ($name:ident, $values:expr) => {
        pub(crate) enum $name {}

        impl ToSchema for $name {}

        impl PartialSchema for $name {
            fn schema() -> RefOr<Schema> {
                ObjectBuilder::new().schema_type(Type::String).enum_values(Some($values)).into()
            }
        }
    };
}

string_enum!(RecordState, oncekey_store::State::ALL.map(oncekey_store::State::name));
string_enum!(StatusClass, ["5xx"]);
string_enum!(AuditAction, ["resolve", "purge", "sweep"]);
string_enum!(AuditSource, ["api", "cli", "sql"]);
string_enum!(CallerRole, ["read_token", "token"]);
string_enum!(
    EventKind,
    ["claimed", "accepted", "attempted", "completed", "failed", "unknown", "resolved", "purged", "replayed"]
);
