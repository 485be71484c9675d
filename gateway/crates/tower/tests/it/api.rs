//! Properties of the public types that an application can come to rely on.

use std::error::Error;
use std::fmt::Debug;

use oncekey_tower::policy::{FieldError, KeySourceError, Policy, ProblemFormat, Recipe, RecipeError};
use oncekey_tower::*;

const fn is_shareable<T: Clone + Debug + Send + Sync + 'static>() {}
const fn is_sendable<T: Debug + Send + 'static>() {}
const fn is_error<T: Error + Send + Sync + 'static>() {}

// These are checked by the compiler.
const _: () = {
    is_shareable::<(Oncekey, IdempotencyLayer, Idempotency<()>, StoreHandle, Settings, Attempt, OperationId)>();
    is_shareable::<(Route, ScopeExtractor, ForwardAuth, Cors, ResponseOptions, Policy, ProblemFormat, Recipe)>();
    is_sendable::<(OncekeyBuilder, RequestBody, ResponseBody, MemoryStore)>();
    is_error::<BuildError>();
    is_error::<RouteError>();
    is_error::<StoreError>();
    is_error::<NotExecuted>();
    is_error::<InvalidScope>();
    is_error::<InvalidOrigin>();
    is_error::<InvalidNamespace>();
    is_error::<InvalidOperationId>();
    is_error::<FieldError>();
    is_error::<KeySourceError>();
    is_error::<RecipeError>();
};
