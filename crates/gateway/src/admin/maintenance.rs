//! Store maintenance endpoints: `/api/v1/sweep` and `/api/v1/stats`.
//!
//! A *sweep* deletes expired records and marks expired claims `unknown`. Expiry uses the store's clock.
//! If that clock jumps ahead, the node stops trusting it and refuses to sweep, because records would be
//! deleted too early.

use std::sync::Arc;

use axum::Json;
use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;
use axum::extract::{Extension, State};
use http::StatusCode;
use oncekey_core::Timestamp;
use oncekey_store::{Filter, StoreAdmin, StoreError, SweepStats};
use serde::Serialize;
use utoipa::ToSchema;

use crate::admin::access::Caller;
use crate::admin::options::AdminState;
use crate::admin::records::{ReasonJson, operator, parse_reason};
use crate::admin::response::{ApiError, ApiResult};
use crate::admin::view::StatsView;

/// Records processed per sweep step. Small enough not to delay claims.
const SWEEP_BATCH: u32 = 1000;

/// The totals of a sweep.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = SweepResult)]
pub struct SweepView {
    /// Expired records deleted.
    pub deleted: u64,
    /// Expired claims marked `unknown`.
    pub marked_unknown: u64,
}

impl SweepView {
    /// Sweeps one batch, adds it to the totals and returns whether more work remains. `now` is the
    /// store's time; see [`store_now`].
    ///
    /// If the future is dropped, the store may still finish the batch.
    pub async fn step(&mut self, store: &dyn StoreAdmin, now: Timestamp) -> Result<bool, StoreError> {
        let stats = store.sweep(now, SWEEP_BATCH).await?;
        self.deleted += stats.deleted;
        self.marked_unknown += stats.marked_unknown;
        Ok(stats.has_more)
    }

    /// Returns the totals for the audit log.
    pub fn stats(&self) -> SweepStats {
        SweepStats { deleted: self.deleted, marked_unknown: self.marked_unknown, has_more: false }
    }
}

/// Reads the store's clock by listing one record. Returns `None` if the store is empty and needs no sweep.
pub async fn store_now(store: &dyn StoreAdmin) -> Result<Option<Timestamp>, StoreError> {
    let page = store.list(&Filter::default(), None, 1).await?;
    Ok(page.records.first().map(|listed| listed.now))
}

/// Deletes all expired records and marks expired claims unknown.
///
/// An audit entry is written even if the sweep fails partway.
#[utoipa::path(
    post, path = "/api/v1/sweep", request_body = Option<ReasonJson>,
    responses((status = 200, description = "The totals of the sweep.", body = SweepView)),
)]
pub(crate) async fn sweep(
    State(admin): State<Arc<AdminState>>,
    Extension(caller): Extension<Caller>,
    body: Result<Bytes, BytesRejection>,
) -> ApiResult<SweepView> {
    let operator = operator(&caller, parse_reason(body)?)?;
    let mut totals = SweepView::default();
    let result = sweep_all(&admin, &mut totals).await;
    let logged = admin.call_store(admin.store().log_sweep(totals.stats(), &operator)).await;
    result.and(logged)?;
    Ok(Json(totals))
}

async fn sweep_all(admin: &AdminState, totals: &mut SweepView) -> Result<(), ApiError> {
    let Some(now) = admin.call_store(store_now(admin.store())).await? else { return Ok(()) };
    if !admin.is_store_time_trusted(now) {
        return Err(ApiError::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "The store's clock ran ahead of this node's; no records expire until it is trusted again.",
        ));
    }
    loop {
        let has_more = admin.call_store(totals.step(admin.store(), now)).await?;
        if !has_more {
            return Ok(());
        }
    }
}

/// Returns record counts, the store's size and the guarantee levels.
#[utoipa::path(
    get, path = "/api/v1/stats",
    responses((status = 200, description = "The statistics.", body = StatsView)),
)]
pub(crate) async fn stats(State(admin): State<Arc<AdminState>>) -> ApiResult<StatsView> {
    let stats = admin.call_store(admin.store().stats()).await?;
    let guarantees = admin.options.guarantees.borrow();
    Ok(Json(StatsView::new(stats, &guarantees, admin.store().describe(), &admin.options.version)))
}
