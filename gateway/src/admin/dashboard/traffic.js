// The section "This gateway": totals, charts and tables of the requests that this process handled.
//
// `MetricsView` in metrics_history.rs defines the data.

import { Chart, TIME_STEPS } from "/dashboard/chart.js";
import { badge, button, byId, element, numberCell, requestLine, update, updateTable, wrapped } from "/dashboard/dom.js";
import {
  formatCount, formatDuration, formatName, formatNumber, formatPercent, formatRate, formatSeconds, ratio,
} from "/dashboard/format.js";
import { showRecords } from "/dashboard/records.js";

/** A response lists up to 20 scopes, but the first few are enough to find a faulty client. */
const MAX_SCOPES = 8;

const perSecond = (count) => (interval) => ratio(count(interval), interval.seconds);
const share = (name) => ({ requests }) => ratio(requests[name], requests.keyed);
const meanSeconds = (name) => ({ requests }) => ratio(requests[`${name}_seconds`], requests[`${name}_count`]);
/** Keyed requests that reached the upstream without a claim. */
const unprotected = ({ unmatched, shadow, requests }) => unmatched + shadow + requests.fail_open;

const charts = [
  new Chart("chart-requests", {
    format: formatRate,
    minTop: 1,
    isStacked: true,
    emptyText: "No data yet",
    series: [
      { name: "Executed", color: "blue", value: perSecond(({ requests }) => requests.executed) },
      { name: "Replayed", color: "green", value: perSecond(({ requests }) => requests.replayed) },
      { name: "In progress", color: "amber", value: perSecond(({ requests }) => requests.repeats - requests.replayed) },
      { name: "Key reused", color: "red", value: perSecond(({ requests }) => requests.key_reused) },
      { name: "Unknown or failed", color: "muted", value: perSecond(({ requests }) => requests.unknown + requests.errors) },
      { name: "Unprotected", color: "purple", value: perSecond(unprotected) },
    ],
  }),
  new Chart("chart-shares", {
    format: formatPercent,
    minTop: 0.05,
    emptyText: "No protected requests in this range",
    series: [
      { name: "Repeats", color: "green", value: share("repeats") },
      { name: "Key reused", color: "red", value: share("key_reused") },
      { name: "In progress", color: "amber", value: share("in_progress") },
    ],
  }),
  new Chart("chart-wait", {
    format: formatSeconds,
    minTop: 0.01,
    steps: TIME_STEPS,
    emptyText: "No duplicate waited in this range",
    series: [{ name: "Mean", color: "blue", value: meanSeconds("wait") }],
  }),
  new Chart("chart-latency", {
    format: formatSeconds,
    minTop: 0.01,
    steps: TIME_STEPS,
    emptyText: "No protected requests in this range",
    series: [
      { name: "Upstream", color: "blue", value: meanSeconds("execution") },
      { name: "Added by oncekey", color: "purple", value: meanSeconds("overhead") },
    ],
  }),
];

/** Renders a response of `/api/v1/metrics`. */
export function renderTraffic(metrics) {
  const { total, node, routes } = metrics;
  byId("gateway-activity").textContent = `${formatNumber(node.executions_in_flight)} executing and ${formatNumber(node.waiters)} waiting now.`;
  update(byId("totals"), tiles(total));
  for (const chart of charts) chart.render(metrics);
  const busiestFirst = routes.toSorted((a, b) => b.configured - a.configured || b.requests.keyed - a.requests.keyed);
  updateTable("routes", busiestFirst.map(routeRow));
}

function tiles(total) {
  const { keyed, executed, replayed, repeats, key_reused: keyReused, in_progress: inProgress, wait_count: waits } = total.requests;
  const percentage = (name) => `${formatPercent(share(name)(total) ?? 0)} of all`;
  const tile = (label, value, note, help) =>
    element("div", [element("dt", label), element("dd", value), element("dd", note, { class: "note" })], { title: help });
  return [
    tile("Keyed requests", formatNumber(keyed), formatRate(ratio(keyed, total.seconds)),
      "Requests with an idempotency key on protected routes."),
    tile("Executed", formatNumber(executed), percentage("executed"), "Requests that your API executed, with a known outcome or a 202 to poll."),
    tile("Replayed", formatNumber(replayed), percentage("replayed"), "Requests that got the recorded response of an earlier request."),
    tile("Key reused", formatNumber(keyReused), percentage("key_reused"),
      "Requests that were rejected because their key was already used for a different request."),
    tile("Repeat rate", formatPercent(share("repeats")(total)), formatCount(repeats, "repeat"),
      "Requests that got a recorded response or found their operation still running."),
    tile("In progress", formatPercent(share("in_progress")(total)), formatCount(inProgress, "response"),
      "Requests that were told to retry, or got a 202 to poll, because their operation was still running."),
    tile("Mean wait", formatSeconds(meanSeconds("wait")(total)), formatCount(waits, "duplicate"),
      "How long duplicates waited for the original request."),
    tile("Unprotected", formatNumber(unprotected(total)), "keyed requests",
      "Keyed requests that matched no route, matched a shadow route, or were forwarded during a store outage."),
  ];
}

function routeRow(row) {
  const { route, requests } = row;
  const name = button(wrapped(route), () => showRecords({ route }), { class: "link" });
  const unknown = formatNumber(requests.unknown);
  return element("tr", [
    element("td", [name, route === "*" ? element("span", " any path", { class: "note" }) : null]),
    element("td", protectionBadge(row)),
    numberCell(formatNumber(requests.keyed)),
    numberCell(formatPercent(share("repeats")(row))),
    numberCell(formatPercent(share("key_reused")(row))),
    numberCell(formatPercent(share("in_progress")(row))),
    numberCell(formatSeconds(meanSeconds("wait")(row))),
    numberCell(formatSeconds(meanSeconds("execution")(row))),
    numberCell(requests.unknown > 0 ? element("b", unknown, { class: "error" }) : unknown),
    numberCell(formatNumber(requests.errors)),
    numberCell(formatNumber(requests.no_key)),
  ]);
}

function protectionBadge({ configured, shadow, guarantee: level }) {
  if (!configured) return badge(shadow ? "observed before reload" : "enforced before reload", "neutral");
  if (shadow) return badge("shadow mode", "warning");
  return badge(formatName(level), level === "best_effort" ? "warning" : "ok");
}

/** Renders the paths from `/api/v1/unmatched` that had a request in the last `seconds`. */
export function renderUnmatched({ paths }, seconds) {
  updateTable("unmatched", paths.filter((path) => path.idle_seconds <= seconds).map((path) => element("tr", [
    element("td", requestLine(path)),
    numberCell(formatNumber(path.count)),
    numberCell(`${formatDuration(path.idle_seconds)} ago`),
  ])));
}

/** Renders a response of `/api/v1/key-reuse`. */
export function renderKeyReuse({ scopes }) {
  updateTable("scopes", scopes.slice(0, MAX_SCOPES).map(({ scope, count }) => element("tr", [
    element("td", button(wrapped(scope), () => showRecords({ scope }), { class: "link" })),
    numberCell(formatNumber(count)),
  ])));
}
