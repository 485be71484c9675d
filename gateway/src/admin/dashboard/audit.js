// Renders entries of the audit log: who resolved or purged which record, and why.

import { button, element, hashNote, relativeTime, sourceNote, wrapped } from "/dashboard/dom.js";
import { escapeInvisible } from "/dashboard/format.js";
import { navigate } from "/dashboard/url.js";

/** Describes what an entry did, and who did it. */
export function describeEntry({ action, before, after, response_status: status, deleted, operator, via, address }) {
  const resolved = `Resolved from ${before} as ${after}${status ? ` (${status})` : ""}`;
  const change = { resolve: resolved, purge: `Purged while ${before}`, sweep: `Swept ${deleted} expired` }[action];
  return escapeInvisible(`${change} by ${operator} (${via}${address ? ` from ${address}` : ""})`);
}

/** Returns a table row with the columns When, Change, Scope, Key and Reason. */
export function auditRow(entry) {
  const { at, id, scope, key, reason } = entry;
  const open = id && button(wrapped(key || id), () => navigate({ id }), { class: "link code", "data-id": id });
  const cells = [relativeTime(at), describeEntry(entry), id && [wrapped(scope), sourceNote(entry)], id && [open, hashNote(entry)], escapeInvisible(reason || "–")];
  return element("tr", cells.map((content) => element("td", content)));
}
