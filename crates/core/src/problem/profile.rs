//! The API conventions that problem responses can follow.

/// The convention that a route's clients expect. It determines the status and body of problems.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Profile {
    /// The oncekey defaults.
    #[default]
    Default,
    /// The IETF draft for the `Idempotency-Key` header.
    Ietf,
    /// The Stripe API.
    Stripe,
    /// The API of the payment provider at yookassa.ru.
    YooKassa,
    /// Senders that redeliver an event until they see a 2xx.
    Webhook,
    /// JSON-RPC 2.0, including the Model Context Protocol (MCP).
    JsonRpc,
}

#[doc(hidden)]
impl Profile {
    /// All profiles.
    pub const ALL: [Self; 6] = [Self::Default, Self::Ietf, Self::Stripe, Self::YooKassa, Self::Webhook, Self::JsonRpc];

    /// The name used in configuration and documentation.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Default => "default",
            Self::Ietf => "ietf",
            Self::Stripe => "stripe",
            Self::YooKassa => "yookassa",
            Self::Webhook => "webhook",
            Self::JsonRpc => "jsonrpc",
        }
    }
}
