// The record search with its audit log, and the queries for records that need attention.

import { auditRow } from "/dashboard/audit.js";
import { isRecordedError, openBulkDialog } from "/dashboard/change.js";
import { button, byId, element, exact, formValues, hashNote, numberCell, relativeTime, requestLine, sourceNote, wrapped } from "/dashboard/dom.js";
import { formatName, formatNumber, sourceName } from "/dashboard/format.js";
import { similarFilters, UUID } from "/dashboard/input.js";
import { getList, Listing } from "/dashboard/listing.js";
import { formatExpiry, resumableNote, stateBadge } from "/dashboard/record.js";
import { follow, navigate } from "/dashboard/url.js";

const NO_FILTER = { scope: "", scope_source: "", key: "", route: "", state: "", status: "", older_than: "" };
const NO_MATCH = "No matching records. Scope, scope source, key and route must match exactly. "
  + "Expired records are not listed, and an attempt in the application's transaction has no record while it runs, or if it rolls back.";
const MAX_ATTENTION_RECORDS = 50;
/** A record that has been processing for longer than this needs attention. */
export const STUCK_MINUTES = 5;
export const STUCK_AFTER = `${STUCK_MINUTES}m`;

const records = new Listing({ id: "records", toRows: searchRows, emptyText: (hasFilter) => (hasFilter ? NO_MATCH : "The store has no records.") });
const audit = new Listing({
  id: "audit",
  toRows: (entries) => entries.map(auditRow),
  emptyText: (hasFilter) => (hasFilter ? "No matching entries." : "No entries."),
});

/** Each search aborts the previous one's look for a similar search. */
let latestSearch = new AbortController();

/** Loads unknown outcomes and long-running operations, one after the other, so that it holds only one connection. */
export async function loadAttentionRecords() {
  const readAt = new Date().toISOString();
  const unknown = await getList("records", { state: "unknown", limit: MAX_ATTENTION_RECORDS });
  const stuck = await getList("records", { state: "processing", older_than: STUCK_AFTER, limit: MAX_ATTENTION_RECORDS });
  return { unknown, stuck, readAt };
}

/** Returns whether the rows of these records must name their source. Equal scopes from different sources are different callers. */
export const hasSeveralSources = (listed) => new Set(listed.map(sourceName)).size > 1;

/** Returns a table row with the columns State, Request, Result, Scope, Key and Claimed. */
export function summaryRow(record, namesSource) {
  const open = button(stateBadge(record), () => navigate({ id: record.id }), { class: "plain", "data-id": record.id });
  const result = record.cause ? element("span", record.cause, { class: "error" }) : String(record.response_status ?? "–");
  const deadline = isRecordedError(record) ? element("span", ` until ${formatExpiry(record)}`, { class: "note" }) : null;
  return element("tr", [
    element("td", [open, resumableNote(record)]),
    element("td", requestLine(record)),
    element("td", [result, deadline]),
    element("td", [wrapped(record.scope), namesSource ? sourceNote(record) : null]),
    element("td", [wrapped(record.key), hashNote(record)], { class: "code" }),
    element("td", relativeTime(record.started_at)),
  ]);
}

/**
 * Returns the rows of the search, which always name their source if the search is for a scope. A bulk change needs a filter,
 * so only a list with a filter marks the rows that the change would leave out.
 */
function searchRows(listed) {
  const namesSources = records.filter.scope || hasSeveralSources(listed);
  const hasFilter = Object.values(records.filter).some(Boolean);
  return listed.map((record) => {
    const row = summaryRow(record, namesSources);
    if (hasFilter && !records.wasAskedFor(record)) row.cells[0].append(element("span", " after your search", { class: "note" }));
    row.append(numberCell(formatNumber(record.attempts)), numberCell(formatNumber(record.replays)));
    return row;
  });
}

/** Shows the records that match the filter in the page's URL, and the audit log of its scope and key. */
async function search(filter) {
  for (const [name, value] of Object.entries(filter)) byId("search").elements[name].value = value;
  latestSearch.abort();
  latestSearch = new AbortController();
  const { signal } = latestSearch;
  byId("records-suggestion").replaceChildren();
  const [isLoaded] = await Promise.all([records.ask(filter), audit.ask({ scope: filter.scope, key: filter.key })]);
  // An audit entry shows that the scope and key are right as they were typed, and that their records were purged.
  const isExact = records.items.length > 0 || ((filter.scope || filter.key) && audit.items.length > 0);
  if (isLoaded && !isExact) await suggestSimilarSearch(filter, signal);
}

/** Offers the first similar search that has results. Running it unasked could put another caller's records in the list. */
async function suggestSimilarSearch(filter, signal) {
  for (const similar of similarFilters(filter)) {
    const page = await getList("records", { ...similar, limit: 1 }, signal).catch(() => null);
    if (!page || signal.aborted) return;
    if (page.records.length === 0) continue;
    const changes = Object.entries(similar).filter(([name, value]) => value !== filter[name]);
    const label = changes.flatMap(([name, value], index) => [index > 0 ? " and " : "Search for ", `${formatName(name)} `, exact(value)]);
    byId("records-suggestion").replaceChildren("A similar search has results. ", button(label, () => runSearch(similar)));
    return;
  }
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
  document.addEventListener("recordschange", () => [records, audit].forEach((listing) => listing.reload()));
  follow(Object.keys(NO_FILTER), search);
}
