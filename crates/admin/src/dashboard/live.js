// Charts and totals for this node's traffic.
//
// A sample holds the node's metrics at the Unix time `at` (see `Sample` in recent_metrics.rs).
// `requests` counts requests since startup by outcome; docs/reference/metrics.md defines the outcomes.
// Each latency histogram contributes `NAME_sum`, in seconds, and `NAME_count`.

import { drawChart } from "/dashboard/chart.js";
import { byId, element, formatDuration, formatNumber } from "/dashboard/dom.js";

/** The outcomes that count toward the duplicate rate. */
const DUPLICATE_OUTCOMES = ["replayed", "waited", "in_progress", "mismatch", "unknown"];

const countRequests = (sample, outcomes) => outcomes.reduce((sum, outcome) => sum + (sample.requests[outcome] ?? 0), 0);

/** Renders the cumulative samples from `/api/status`, which are ordered oldest first. */
export function renderTraffic(samples) {
  const intervals = samples.slice(1).map((end, index) => ({ start: samples[index], end }));
  const rate = (outcomes) => intervals.map((interval) => requestsPerSecond(interval, outcomes));
  drawChart(byId("chart-rates"), "/s", [
    ["Executed", rate(["executed", "accepted"])],
    ["Replayed", rate(["replayed", "waited"])],
    ["In progress", rate(["in_progress"])],
    ["Errors", rate(["mismatch", "unknown", "failed", "store_error"])],
  ]);
  const meanMs = (histogram) => intervals.map((interval) => meanLatencyMs(interval, histogram));
  drawChart(byId("chart-latency"), " ms", [
    ["Overhead", meanMs("overhead")],
    ["Execution", meanMs("execution")],
    ["Duplicate wait", meanMs("wait")],
  ]);
  const latest = samples.at(-1);
  if (!latest) return;
  const period = formatDuration(latest.at - samples[0].at);
  byId("live-note").textContent = `This node only. Charts cover the last ${period}. Totals are since startup.`;
  renderTotals(latest);
}

function requestsPerSecond({ start, end }, outcomes) {
  // Times are whole seconds, so two samples can have the same time.
  const seconds = end.at - start.at || 1;
  return (countRequests(end, outcomes) - countRequests(start, outcomes)) / seconds;
}

/** Returns null if the histogram recorded nothing during the interval. */
function meanLatencyMs({ start, end }, histogram) {
  const increase = (name) => (end[name] ?? 0) - (start[name] ?? 0);
  const count = increase(`${histogram}_count`);
  return count > 0 ? (1000 * increase(`${histogram}_sum`)) / count : null;
}

function renderTotals(sample) {
  const keyed = countRequests(sample, ["executed", "accepted", "failed", ...DUPLICATE_OUTCOMES]);
  const percentage = (outcomes) => (keyed ? `${((100 * countRequests(sample, outcomes)) / keyed).toFixed(1)}%` : "–");
  const totals = [
    ["Keyed requests", formatNumber(keyed)],
    ["Executed", formatNumber(countRequests(sample, ["executed", "accepted"]))],
    ["Duplicates", percentage(DUPLICATE_OUTCOMES)],
    ["Mismatches", percentage(["mismatch"])],
    ["In progress", percentage(["in_progress"])],
    ["Mean wait", sample.wait_count ? `${formatNumber((1000 * sample.wait_sum) / sample.wait_count)} ms` : "–"],
    ["Outcome unknown", formatNumber(countRequests(sample, ["unknown"]))],
    ["Executing now", formatNumber(sample.inflight ?? 0)],
    ["Waiting now", formatNumber(sample.waiters ?? 0)],
    ["Records swept", formatNumber(sample.swept ?? 0)],
    ["Fenced writes", formatNumber(sample.fenced ?? 0)],
    ["Store errors", formatNumber(sample.store_errors ?? 0)],
  ];
  const tiles = totals.map(([label, value]) => element("div", [element("dt", label), element("dd", value)]));
  byId("totals").replaceChildren(...tiles);
}
