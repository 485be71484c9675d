// Decides which part has failed when the page cannot read current data. Every notice about an outage uses this answer,
// so that the notices never blame different parts.

import { formatDuration } from "/dashboard/format.js";

/** `oncekey dashboard` serves the page without a proxy. */
export const hasProxy = () => !document.body.classList.contains("no-proxy");

export const serverName = () => (hasProxy() ? "This gateway" : "The dashboard server");

/**
 * Returns the `part` that has failed, which is `node` or `store`, with a `title` and a `detail` that say so. Returns null
 * if both work. See `renderAttention` for the arguments.
 */
export function findOutage({ status, error }, records) {
  const node = (detail) => ({ part: "node", title: `${serverName()} is not responding`, detail });
  const store = (title, detail) => ({ part: "store", title, detail });
  if (error) return node(`The figures below are out of date. ${error.status ? error.message : ""}`);
  if (status.store.state === "failing") {
    const effect = hasProxy() ? " Keyed requests are rejected unless their route fails open." : "";
    return store("The store is unavailable", `Heartbeats have failed for ${formatDuration(status.now - status.store.since)}.${effect}`);
  }
  if (records?.error?.detail) return store("The store cannot be read", records.error.detail);
  if (records?.isOverdue || records?.error?.isTimeout) {
    return store("The store is not answering", "Reads are waiting, for example behind a lock or a long search.");
  }
  // This error is not an answer of the admin API, so it says nothing about the store.
  return records?.error ? node(records.error.message) : null;
}

/** Marks every list and record as possibly outdated, because the alert at the top may be scrolled out of view. */
export function renderOutageNotices(outage) {
  document.body.classList.toggle("outage", Boolean(outage));
  for (const notice of document.querySelectorAll(".outage-notice")) {
    notice.textContent = outage ? `${outage.title}, so this ${notice.dataset.subject} may be out of date.` : "";
  }
}
