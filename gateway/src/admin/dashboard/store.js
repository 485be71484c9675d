// The section "Shared store": the size of the store and the progress of sweeps.

import { Chart, TIME_STEPS } from "/dashboard/chart.js";
import { byId } from "/dashboard/dom.js";
import { formatBytes, formatCount, formatNumber, formatSeconds } from "/dashboard/format.js";

const gaugeChart = (id, name, color, gauge, options) =>
  new Chart(id, { emptyText: "No data", series: [{ name, color, value: ({ store }) => store?.[gauge] }], ...options });

const charts = [
  gaugeChart("chart-records", "Records", "blue", "records", { format: formatCompact, minTop: 10 }),
  gaugeChart("chart-bytes", "Size", "purple", "bytes", { format: formatBytes, minTop: 10_000 }),
  gaugeChart("chart-sweep", "Sweep lag", "amber", "sweep_lag_seconds", { format: formatSeconds, minTop: 60, steps: TIME_STEPS }),
];

/** Shortens counts that would not fit on an axis. */
function formatCompact(count) {
  return count >= 100_000 ? count.toLocaleString("en", { notation: "compact", maximumSignificantDigits: 3 }) : formatNumber(count);
}

/** Renders a response of `/api/v1/metrics`. */
export function renderStore(metrics, hasProxy) {
  for (const chart of charts) chart.render(metrics);
  const { store, records_deleted: deleted } = metrics.total;
  // The gauges are zero until the gateway has first queried the store, which must not count as growth.
  const first = metrics.intervals.find((interval) => interval.store?.bytes > 0)?.store ?? store;
  // Show growth only for the size. In a large store, the difference between two estimated counts is mostly their error.
  setHeadline("records", formatNumber(store?.records), store ? "approximate if the store is large" : "store unavailable");
  setHeadline("bytes", formatBytes(store?.bytes), store ? describeGrowth(store.bytes - first.bytes) : "store unavailable");
  setHeadline("sweep", formatSeconds(store?.sweep_lag_seconds), hasProxy ? `${formatNumber(deleted)} deleted by this gateway` : "");
}

function describeGrowth(bytes) {
  return bytes === 0 ? "no change in this range" : `${bytes > 0 ? "+" : "−"}${formatBytes(Math.abs(bytes))} in this range`;
}

function setHeadline(name, value, note) {
  byId(`store-${name}`).textContent = value;
  byId(`store-${name}-note`).textContent = note;
}
