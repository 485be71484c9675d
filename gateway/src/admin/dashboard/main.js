// The entry point. Polls the admin API while the tab is visible.

import { get } from "/dashboard/api.js";
import { renderAttention } from "/dashboard/attention.js";
import { byId, refreshRelativeTimes } from "/dashboard/dom.js";
import { formatDuration, formatTime } from "/dashboard/format.js";
import { findOutage } from "/dashboard/outage.js";
import { initRecord } from "/dashboard/record.js";
import { initSearch, loadAttentionRecords, refreshLists } from "/dashboard/records.js";
import { renderStore } from "/dashboard/store.js";
import { renderKeyReuse, renderTraffic, renderUnmatched } from "/dashboard/traffic.js";
import { follow, navigate } from "/dashboard/url.js";

const POLL_INTERVAL_MS = 5000;
/** The records that need attention have an index, so a read that takes this long is waiting for something else. */
const OVERDUE_MS = 10_000;
const DEFAULT_RANGE = "15m";

const ranges = byId("range").elements.range;
/** The latest results, in the form that `renderAttention` takes. */
let gateway = null;
let records = null;
/** Counts refreshes, so that a slow response never replaces a newer one. */
let latestRefresh = 0;
/** When the running read of `records` started, or null if there is none. */
let recordsRequestedAt = null;

async function refreshGateway() {
  const refresh = ++latestRefresh;
  const paths = ["/api/v1/status", `/api/v1/metrics?range=${ranges.value}`, "/api/v1/unmatched", "/api/v1/key-reuse"];
  const result = await Promise.all(paths.map(get)).then(
    ([status, metrics, unmatched, keyReuse]) => ({ status, metrics, unmatched, keyReuse }),
    (error) => ({ error }),
  );
  if (refresh !== latestRefresh) return;
  // Read the records again after an outage, or the lists would keep showing its errors.
  const hasRecovered = gateway && findOutage(gateway) && !findOutage(result);
  gateway = result;
  if (hasRecovered) document.dispatchEvent(new Event("recordschange"));
  document.body.classList.toggle("stale", Boolean(gateway.error));
  if (gateway.status) selectLayout(gateway.status.has_proxy);
  renderAttention(gateway, records);
  if (!gateway.error) renderGateway(gateway);
}

/** `oncekey dashboard` has no proxy. Its traffic section is hidden, so the time range moves to the store's. */
function selectLayout(hasProxy) {
  document.body.classList.toggle("no-proxy", !hasProxy);
  const heading = byId(hasProxy ? "gateway-title" : "store-title").closest(".heading");
  if (byId("range").parentElement !== heading) heading.append(byId("range"));
}

function renderGateway({ status, metrics, unmatched, keyReuse }) {
  const uptime = status.now - status.started;
  const rangeSeconds = Number(byId("range").querySelector(":checked").dataset.seconds);
  byId("gateway-period").textContent = uptime < rangeSeconds ? `It started ${formatDuration(uptime)} ago.` : "";
  byId("namespace").textContent = status.namespace;
  byId("store-description").textContent = status.store_description;
  byId("about").textContent = `oncekey ${status.version} · updated ${formatTime(status.now)} · times are local`;
  renderStore(metrics, status.has_proxy);
  if (!status.has_proxy) return;
  renderTraffic(metrics);
  // The list also covers the period of the alert that links to it.
  renderUnmatched(unmatched, Math.max(metrics.total.seconds, metrics.recent.seconds));
  renderKeyReuse(keyReuse);
}

async function refreshRecords() {
  if (!gateway?.status) return;
  if (recordsRequestedAt === null) {
    recordsRequestedAt = Date.now();
    // Keep the last answer after an error. Its operations still need attention.
    records = await loadAttentionRecords().catch((error) => ({ ...records, error }));
    recordsRequestedAt = null;
  } else if (Date.now() - recordsRequestedAt >= OVERDUE_MS) {
    // The gateway has just answered a later request, so the read is waiting for the store.
    records = { ...records, isOverdue: true };
  }
  renderAttention(gateway, records);
}

async function refresh() {
  if (document.hidden) return;
  refreshRelativeTimes();
  await refreshGateway();
  // Do not wait for the store. The gateway's own figures must keep updating during a store outage.
  refreshRecords();
  refreshLists();
}

async function poll() {
  try {
    await refresh();
  } finally {
    setTimeout(poll, POLL_INTERVAL_MS);
  }
}

follow(["range"], ({ range }) => {
  ranges.value = DEFAULT_RANGE;
  // A value that no radio button has leaves the default selected.
  ranges.value = range;
  if (gateway) refreshGateway();
});
byId("range").onchange = () => navigate({ range: ranges.value === DEFAULT_RANGE ? "" : ranges.value }, { replace: true });
document.addEventListener("visibilitychange", refresh);
document.addEventListener("recordschange", refreshRecords);
initSearch();
initRecord();
poll();
