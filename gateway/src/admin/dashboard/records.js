// The record search with its audit log, and the queries for records that need attention.

import { getFromStore } from "/dashboard/api.js";
import { auditRow } from "/dashboard/audit.js";
import { isRecordedError, openBulkDialog } from "/dashboard/change.js";
import { button, byId, clipped, element, formValues, numberCell, relativeTime, requestLine } from "/dashboard/dom.js";
import { formatNumber } from "/dashboard/format.js";
import { cleanPasted, UUID } from "/dashboard/input.js";
import { Listing } from "/dashboard/listing.js";
import { formatExpiry, stateBadge } from "/dashboard/record.js";
import { follow, navigate } from "/dashboard/url.js";

const NO_FILTER = { scope: "", key: "", route: "", state: "", status: "", older_than: "" };
const NO_MATCH = "No matching records. Scope, key and route must match exactly. "
  + "Expired records are not listed, and an operation whose transaction is still open is invisible until it commits.";
const MAX_ATTENTION_RECORDS = 50;
/** A record that has been processing for longer than this needs attention. */
export const STUCK_MINUTES = 5;
export const STUCK_AFTER = `${STUCK_MINUTES}m`;

const records = new Listing({ id: "records", toRow: searchRow, emptyText: (hasFilter) => (hasFilter ? NO_MATCH : "The store has no records.") });
const audit = new Listing({ id: "audit", toRow: auditRow, emptyText: (hasFilter) => (hasFilter ? "No matching entries." : "No entries.") });

const listRecords = (filter, limit) => getFromStore(`/api/v1/records?${new URLSearchParams({ ...filter, limit })}`);

/** Loads unknown outcomes and long-running operations. */
export async function loadAttentionRecords() {
  const [unknown, stuck] = await Promise.all([
    listRecords({ state: "unknown" }, MAX_ATTENTION_RECORDS),
    listRecords({ state: "processing", older_than: STUCK_AFTER }, MAX_ATTENTION_RECORDS),
  ]);
  return { unknown, stuck };
}

/** Returns a table row with the columns State, Request, Result, Scope, Key and Claimed. */
export function summaryRow(record) {
  const open = button(stateBadge(record), () => navigate({ id: record.id }), { class: "plain", "data-id": record.id });
  const result = record.cause ? element("span", record.cause, { class: "error" }) : String(record.response_status ?? "–");
  const deadline = isRecordedError(record) ? element("span", ` until ${formatExpiry(record)}`, { class: "note" }) : null;
  return element("tr", [
    element("td", open),
    element("td", requestLine(record)),
    element("td", [result, deadline]),
    element("td", clipped(record.scope)),
    element("td", clipped(record.key), { class: "code" }),
    element("td", relativeTime(record.started_at)),
  ]);
}

function searchRow(record) {
  const row = summaryRow(record);
  row.append(numberCell(formatNumber(record.attempts)), numberCell(formatNumber(record.replays)));
  return row;
}

/** Shows the records that match the filter in the page's URL, and the audit log of its scope and key. */
async function search(filter) {
  for (const [name, value] of Object.entries(filter)) byId("search").elements[name].value = value;
  const [isEmpty, hasNoEntries] = await Promise.all([records.load(filter), audit.load({ scope: filter.scope, key: filter.key })]);
  // The audit log can still have the exact key of a purged record.
  if (!isEmpty || (filter.key && !hasNoEntries) || filter !== records.filter) return;
  // Put the cleaned values into the URL and the form, so that the operator sees what the list and a bulk change use.
  const cleaned = Object.entries(filter).map(([name, value]) => [name, cleanPasted(value)]);
  if (cleaned.some(([name, value]) => value !== filter[name])) navigate(Object.fromEntries(cleaned), { replace: true });
}

/** Shows the records that match `filter`. It searches again even if the page's URL already has this filter. */
function runSearch(filter) {
  const listed = records.filter;
  navigate({ ...NO_FILTER, ...filter });
  if (records.filter === listed) search({ ...listed });
}

/** Scrolls to the search form and runs it with the given field values. */
export function showRecords(filter) {
  runSearch(filter);
  byId("records-title").focus({ preventScroll: true });
  byId("records-title").scrollIntoView();
}

export const refreshLists = () => [records, audit].forEach((listing) => listing.refreshIfDue());

/** Attaches the search form's event handlers, and runs the search that the page's URL holds. */
export function initSearch() {
  byId("search").onsubmit = (event) => {
    event.preventDefault();
    runSearch(formValues(byId("search")));
  };
  byId("lookup").onsubmit = (event) => {
    event.preventDefault();
    const { operation } = formValues(byId("lookup"));
    navigate({ id: operation.match(UUID)?.[0].toLowerCase() ?? operation });
  };
  // Use the search that is listed. The form may have been edited since.
  byId("bulk").onclick = () => openBulkDialog(records);
  document.addEventListener("recordschange", () => [records, audit].forEach((listing) => listing.load()));
  follow(Object.keys(NO_FILTER), search);
}
