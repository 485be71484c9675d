// The entry point. Polls the admin API while the tab is visible.

import { get } from "/dashboard/api.js";
import { byId, element, formatDuration } from "/dashboard/dom.js";
import { renderTraffic } from "/dashboard/live.js";
import { openRecord } from "/dashboard/record.js";
import { initSearch, refreshAttention, refreshMismatches, search } from "/dashboard/records.js";

const POLL_INTERVAL_MS = 5000;

/** How the status bar shows each state. A state that is not listed is shown as a warning. */
const STATE_STYLES = {
  ready: { className: "ok" },
  ok: { className: "ok", label: "healthy" },
  failing: { className: "error" },
  unseen: { className: "note", label: "no calls" },
  at_most_once: { className: "ok" },
};

async function refreshStatus() {
  const status = await get("/api/status");
  const setItem = (name, ...content) => byId(`status-${name}`).querySelector("dd").replaceChildren(...content);
  // `class` is the API's name for the lowest guarantee level of any route.
  for (const name of ["node", "upstream", "store", "class"]) {
    const { state, since } = status[name];
    const { className = "warning", label = state.replaceAll("_", " ") } = STATE_STYLES[state] ?? {};
    const duration = element("span", ` for ${formatDuration(Date.now() / 1000 - since)}`, { class: "note" });
    setItem(name, element("span", label, { class: className }), duration);
  }
  // The stylesheet hides write actions from read-only users. The server enforces the role.
  document.body.dataset.role = status.role;
  setItem("role", status.role === "read_token" ? "read-only" : "read-write");
  setItem("shadow", status.shadow.join(", "));
  byId("status-shadow").hidden = status.shadow.length === 0;
  byId("about").textContent = `oncekey ${status.version}, started ${new Date(status.started * 1000).toLocaleString()}`;
  renderTraffic(status.samples);
}

/** Refreshes each section independently and reports failures in one banner. */
async function refresh() {
  if (document.hidden) return;
  const errors = [];
  const collectError = (subject) => (error) => errors.push(`Cannot load ${subject}: ${error.message}`);
  await refreshStatus().catch(collectError("the node status"));
  await refreshAttention().catch(collectError("records"));
  await refreshMismatches().catch(collectError("mismatches"));
  byId("errors").hidden = errors.length === 0;
  byId("errors").replaceChildren(...errors.map((message) => element("div", message)));
}

async function poll() {
  await refresh();
  setTimeout(poll, POLL_INTERVAL_MS);
}

document.addEventListener("visibilitychange", refresh);
initSearch();
const linkedId = new URLSearchParams(location.search).get("id");
if (linkedId) openRecord(linkedId, search);
poll();
