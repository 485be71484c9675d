//! The life of a payment. It is saved as pending before the provider hears of it, so every charge has a row.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use sqlx::{PgConnection, PgPool, Row as _};
use tokio::task::JoinSet;
use uuid::Uuid;

use crate::provider::{Decision, KEY_LIFETIME, Provider};

/// Creates the table. The lock keeps that from failing when two processes start at the same time.
pub(crate) const TABLE: &str = "
    SELECT pg_advisory_xact_lock(hashtext('payments'));
    CREATE TABLE IF NOT EXISTS payments (
        id UUID PRIMARY KEY DEFAULT gen_random_uuid(), -- the provider's key; a counter could repeat after a restore
        account TEXT NOT NULL,
        amount BIGINT NOT NULL,
        card TEXT NOT NULL, -- the provider's token for the card
        status TEXT NOT NULL DEFAULT 'pending' CHECK (status IN ('pending', 'paid', 'declined')),
        charge TEXT,
        created_at TIMESTAMPTZ NOT NULL DEFAULT now(),
        checked_at TIMESTAMPTZ NOT NULL DEFAULT now() -- when the task for abandoned payments last took it
    );
    CREATE INDEX IF NOT EXISTS payments_pending ON payments (checked_at) WHERE status = 'pending'";

#[derive(Deserialize)]
pub(crate) struct Order {
    amount: i64,
    card: String,
}

impl Order {
    pub(crate) fn validate(&self) -> Result<(), &'static str> {
        if self.amount <= 0 {
            Err("the amount must be positive")
        } else if !(1..=255).contains(&self.card.len()) || self.card.contains(char::is_control) {
            Err("the card must be a token from the provider")
        } else {
            Ok(())
        }
    }
}

#[derive(Serialize)]
pub(crate) struct Payment {
    pub(crate) id: Uuid,
    pub(crate) status: Status,
    amount: i64,
    charge: Option<String>,
    #[serde(skip)]
    pub(crate) account: String,
    #[serde(skip)]
    card: String,
    /// Whether the provider may have forgotten the payment's key.
    #[serde(skip)]
    is_too_old: bool,
}

#[derive(Clone, Copy, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Status {
    Pending,
    Paid,
    Declined,
}

/// Saves a pending payment, and returns its ID.
pub(crate) async fn insert_pending(tx: &mut PgConnection, account: &str, order: &Order) -> sqlx::Result<Uuid> {
    let insert = sqlx::query_scalar("INSERT INTO payments (account, amount, card) VALUES ($1, $2, $3) RETURNING id");
    insert.bind(account).bind(order.amount).bind(&order.card).fetch_one(tx).await
}

#[derive(Clone)]
pub(crate) struct Payments {
    pub(crate) pool: PgPool,
    pub(crate) provider: Provider,
}

impl Payments {
    pub(crate) async fn find(&self, id: Uuid) -> sqlx::Result<Option<Payment>> {
        let select = sqlx::query("SELECT *, created_at < now() - $2 AS is_too_old FROM payments WHERE id = $1");
        let Some(row) = select.bind(id).bind(KEY_LIFETIME).fetch_optional(&self.pool).await? else { return Ok(None) };
        Ok(Some(Payment {
            id,
            status: match row.try_get("status")? {
                "paid" => Status::Paid,
                "declined" => Status::Declined,
                _ => Status::Pending,
            },
            amount: row.try_get("amount")?,
            charge: row.try_get("charge")?,
            account: row.try_get("account")?,
            card: row.try_get("card")?,
            is_too_old: row.try_get("is_too_old")?,
        }))
    }

    /// Charges a payment if it is still pending, and returns it. Requests and tasks may call this at the same time,
    /// because they all send the provider the same key. No connection is held during that call.
    pub(crate) async fn finish(&self, id: Uuid) -> sqlx::Result<Payment> {
        let payment = self.find(id).await?.ok_or(sqlx::Error::RowNotFound)?;
        if payment.status != Status::Pending {
            return Ok(payment);
        }
        // Leave an old payment to a person. A provider that has forgotten its key would charge the card again.
        if payment.is_too_old {
            tracing::error!(%id, "the payment is too old to send again; look it up at the provider, and set its status");
            return Ok(payment);
        }
        // Send only what the row holds. A provider refuses a key whose parameters have changed.
        let (status, charge) = match self.provider.charge(id, payment.amount, &payment.card).await {
            Ok(Decision::Charged(charge)) => ("paid", Some(charge)),
            Ok(Decision::Declined) => ("declined", None),
            // Keep the payment pending, because the card may have been charged. If we marked it as declined, the
            // customer would pay again.
            Err(error) => {
                tracing::warn!(%id, %error, "the provider has no result yet");
                return Ok(payment);
            }
        };
        let update = sqlx::query("UPDATE payments SET status = $2, charge = $3 WHERE id = $1 AND status = 'pending'");
        update.bind(id).bind(status).bind(charge).execute(&self.pool).await?;
        let payment = self.find(id).await?.ok_or(sqlx::Error::RowNotFound)?;
        if status == "paid" && payment.status == Status::Declined {
            tracing::error!(%id, "the card was charged after the payment was marked as declined; refund the charge");
        }
        Ok(payment)
    }

    /// Finishes the payments that have been pending for `interval`, because their clients may never retry. It runs
    /// forever, and every process can run it.
    pub(crate) async fn finish_abandoned(self, interval: Duration) {
        loop {
            tokio::time::sleep(interval).await;
            if let Err(error) = self.publish_oldest_age().await {
                tracing::error!(%error, "cannot measure the pending payments");
            }
            if let Err(error) = self.finish_batch(interval).await {
                tracing::error!(%error, "cannot finish the pending payments");
            }
        }
    }

    /// Publishes the age of the oldest pending payment, for the alert `OncekeyProcessingTooOld`. The label keeps it
    /// apart from the library's own series, which would overwrite it.
    async fn publish_oldest_age(&self) -> sqlx::Result<()> {
        let select = "SELECT date_part('epoch', now() - min(created_at)) FROM payments WHERE status = 'pending'";
        let seconds: Option<f64> = sqlx::query_scalar(select).fetch_one(&self.pool).await?;
        metrics::gauge!("oncekey_processing_oldest_age_seconds", "table" => "payments").set(seconds.unwrap_or(0.0));
        Ok(())
    }

    async fn finish_batch(&self, interval: Duration) -> sqlx::Result<()> {
        // Take the payments that have waited longest, and move them to the back of the queue. Otherwise those that
        // cannot be finished would fill every batch.
        let take = "
            UPDATE payments SET checked_at = now() WHERE id = ANY (ARRAY(
                SELECT id FROM payments WHERE status = 'pending' AND checked_at < now() - $1
                ORDER BY checked_at LIMIT 50 FOR UPDATE SKIP LOCKED
            )) RETURNING id";
        let mut tasks = JoinSet::new();
        for id in sqlx::query_scalar(take).bind(interval).fetch_all(&self.pool).await? {
            let payments = self.clone();
            tasks.spawn(async move { payments.finish(id).await.map(drop) });
        }
        tasks.join_all().await.into_iter().collect()
    }
}
