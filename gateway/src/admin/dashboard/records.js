// The record search, and the queries for records that need attention.

import { getFromStore } from "/dashboard/api.js";
import { isRecordedError, openBulkDialog } from "/dashboard/change.js";
import { button, byId, clipped, element, formValues, numberCell, relativeTime, requestLine } from "/dashboard/dom.js";
import { formatExpiry, openRecord, stateBadge } from "/dashboard/record.js";

const PAGE_SIZE = 20;
/** A search that fails after this long is not repeated automatically. */
const SLOW_SEARCH_MS = 30_000;
const MAX_ATTENTION_RECORDS = 50;
/** A record that has been processing for longer than this needs attention. */
export const STUCK_MINUTES = 5;
export const STUCK_AFTER = `${STUCK_MINUTES}m`;

/** The current search as `{ filter, cursor, failed }`, or null before the first one. */
let current = null;
let onChanged = null;

function listRecords(filter, limit) {
  const params = Object.entries({ ...filter, limit }).filter(([, value]) => value);
  return getFromStore(`/api/v1/records?${new URLSearchParams(params)}`);
}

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
  const open = button(stateBadge(record), () => openRecord(record.id, onChanged), { class: "plain", "data-id": record.id });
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
  // The SQL interface counts neither, because a failed attempt rolls back and a replay writes nothing.
  const counts = [record.attempts, record.replays].map((count) => (record.scope_source === "sql" ? "–" : String(count)));
  row.append(...counts.map((count) => numberCell(count)));
  return row;
}

/** Shows the first page of records that match the search form. */
function search() {
  const filter = formValues(byId("search"));
  // Hide the results of another filter, which would look like the answer while the search is running.
  if (JSON.stringify(filter) !== JSON.stringify(current?.filter)) byId("records").hidden = byId("more").hidden = true;
  current = { filter, cursor: null, failed: false };
  return loadPage();
}

/** Runs the first search, and repeats one that failed while the store or the gateway was unavailable. */
export function searchIfNeeded() {
  if (current === null) search();
  else if (current.failed) loadPage();
}

async function loadPage() {
  const request = current;
  const message = byId("records-message");
  // An automatic repetition keeps the error on the page.
  if (!request.failed) message.textContent = "Searching… In a large store, this can take up to a minute.";
  message.hidden = false;
  request.failed = false;
  const hasFilter = Object.values(request.filter).some((value) => value);
  const started = performance.now();
  byId("more").disabled = true;
  const page = await listRecords({ ...request.filter, cursor: request.cursor }, PAGE_SIZE).catch((error) => ({ error }));
  if (request !== current) return;
  const rows = byId("records").tBodies[0];
  if (request.cursor === null) rows.replaceChildren();
  if (page.error) {
    // An invalid filter would fail again. So would a scan that ran out of time, and it would keep the store busy.
    const wasSlowScan = hasFilter && performance.now() - started > SLOW_SEARCH_MS;
    request.failed = page.error.status !== 400 && !wasSlowScan;
  } else {
    rows.append(...page.records.map(searchRow));
    request.cursor = page.next;
  }
  message.textContent = page.error?.message ?? (hasFilter ? "No matching records." : "The store has no records yet.");
  message.hidden = !page.error && rows.rows.length > 0;
  byId("records").hidden = rows.rows.length === 0;
  byId("more").hidden = !page.next;
  byId("more").disabled = false;
}

/** Scrolls to the search form and runs it with the given field values. */
export function showRecords(filter) {
  const form = byId("search");
  form.reset();
  for (const [name, value] of Object.entries(filter)) form.elements[name].value = value;
  byId("records-title").focus({ preventScroll: true });
  byId("records-title").scrollIntoView();
  search();
}

/** Attaches the search form's event handlers. Returns the function to call after a record has changed. */
export function initSearch(refreshAttention) {
  onChanged = () => {
    search();
    refreshAttention();
  };
  byId("search").onsubmit = (event) => {
    event.preventDefault();
    search();
  };
  byId("lookup").onsubmit = (event) => {
    event.preventDefault();
    openRecord(formValues(byId("lookup")).operation.trim(), onChanged);
  };
  byId("more").onclick = loadPage;
  byId("bulk").onclick = () => openBulkDialog(formValues(byId("search")), onChanged);
  return onChanged;
}
