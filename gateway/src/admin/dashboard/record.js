// The dialog that shows a record's details, history, response and available actions.

import { afterSignIn, getFromStore, isSigningIn } from "/dashboard/api.js";
import { describeEntry } from "/dashboard/audit.js";
import { isRecordedError, openPurgeDialog, openResolveDialog } from "/dashboard/change.js";
import { badge, button, byId, details, element, exact, hashNote, readNotice, relativeTime, sourceNote } from "/dashboard/dom.js";
import { escapeInvisible } from "/dashboard/format.js";
import { UUID } from "/dashboard/input.js";
import { follow, navigate } from "/dashboard/url.js";

const STATE_COLORS = { completed: "ok", unknown: "error", failed: "warning", processing: "info" };

/** Explains the causes of an unknown outcome, as docs/reference/cli.md does. */
const CAUSES = [
  ["connection lost", "The connection broke after the request was sent, or the response was truncated."],
  ["timeout", "Execution took longer than upstream_timeout."],
  ["upstream status", "This status does not show whether the application executed the request."],
  ["reported by upstream", "The application's response did not confirm a result."],
  ["owner lost", "The process crashed, could not reach the store or took too long. The handler may still be running."],
  ["shutdown", "The operation was still running when the gateway finished draining."],
  ["handler failed", "A handler panicked, returned an error or ended its own transaction."],
  ["success response without a commit", "The application returned a 2xx but did not commit the record."],
];

export function stateBadge(record) {
  if (record.unfinished) return badge("unfinished", "info");
  return isRecordedError(record) ? badge("recorded 5xx", "error") : badge(record.state, STATE_COLORS[record.state]);
}

export const resumableNote = ({ resumable }) => (resumable ? element("span", " resumable", { class: "note" }) : null);

export const formatExpiry = (record) => new Date(record.expires_at).toLocaleString("en", { dateStyle: "medium", timeStyle: "medium", hourCycle: "h23" });

/** Each load aborts the previous one, so that a late answer never replaces a newer one or another record's. */
let latestLoad = new AbortController();
/** The ID in the page's URL, or an empty string. */
let openId = "";

/** Keeps the dialog on the record whose ID is in the page's URL. */
export function initRecord() {
  const dialog = byId("record");
  const show = async ({ id }) => {
    openId = id;
    await afterSignIn();
    if (id !== openId) return;
    byId("record-id").textContent = escapeInvisible(id);
    if (!id) dialog.close();
    else if (!dialog.open) dialog.showModal();
    load();
  };
  dialog.onclose = () => {
    // The event arrives late, so the dialog may show another record by then.
    if (dialog.open) return;
    // Open the record again after a sign-in. Escape at the prompt closes this dialog too, if the page has opened both
    // without a click in between, as it does for a shared link.
    if (isSigningIn()) show({ id: openId });
    else navigate({ id: "" });
  };
  document.addEventListener("recordschange", () => load());
  follow(["id"], show);
}

async function load({ withResponse = false } = {}) {
  latestLoad.abort();
  latestLoad = new AbortController();
  const [{ signal }, started] = [latestLoad, new Date()];
  byId("record-body").replaceChildren("Loading…");
  if (!openId) return;
  const sections = await readSections(openId, withResponse, signal).catch((error) => [element("p", error.message, { class: "error" })]);
  if (signal.aborted) return;
  byId("record-body").replaceChildren(element("p", readNotice(started, () => load()), { class: "note" }), ...sections);
}

async function readSections(id, withResponse, signal) {
  if (id.match(UUID)?.[0] !== id) throw new Error("This is not an operation ID, which is a UUID. To find a key, use the search.");
  try {
    const record = await getFromStore(`/api/v1/records/${id}?body=${withResponse}`, signal);
    return [causeNotice, retryNotice, detailList, historySection, responseSection, actionBar].map((section) => section(record));
  } catch (error) {
    if (error.status !== 404) throw error;
    // Only the audit log can tell a purged record from one that never existed.
    const [entry] = (await getFromStore(`/api/v1/audit?id=${id}&limit=1`, signal)).audit;
    if (entry?.action !== "purge") throw error;
    const rows = [
      ["Scope", [exact(entry.scope), sourceNote(entry)]],
      ["Key", [exact(entry.key), hashNote(entry)]],
      ["Reason", escapeInvisible(entry.reason || "–")],
    ];
    return [element("p", [element("strong", "There is no record."), ` ${describeEntry(entry)}, `, relativeTime(entry.at), "."]), details(rows)];
  }
}

function causeNotice({ cause, resumable }) {
  if (!cause) return "";
  const [, explanation = ""] = CAUSES.find(([prefix]) => cause.startsWith(prefix)) ?? [];
  const advice = resumable
    ? "This operation is resumable. Its steps may have committed, and it may have charged the customer. The client's retry can still finish it within the route's retry_window."
    : "Search your application's logs for the operation ID to find out whether it took effect.";
  return element("p", [element("strong", `Cause: ${cause}.`), ` ${explanation} ${advice}`], { class: "cause" });
}

/** Says what retries get, if that is an error. */
function retryNotice(record) {
  const { response_status: status, response_not_stored: isNotStored } = record;
  if (!isRecordedError(record) && !isNotStored) return "";
  const answer = isNotStored ? "409 response-not-stored" : `the recorded ${status}`;
  return element("p", [
    element("strong", `Retries get ${answer}.`),
    isNotStored ? ` The ${status} response was larger than max_response_size or was streamed, so its body was not stored.` : "",
    isRecordedError(record) ? " The handler may have had an effect before it failed. You can resolve the record until it expires." : "",
  ], { class: "cause" });
}

function detailList(record) {
  return details([
    ["State", [stateBadge(record), record.response_status && ` with status ${record.response_status}`, resumableNote(record)]],
    ["Request", exact(`${record.method} ${record.path}`.trim())],
    ["Route", exact(record.route)],
    ["Operation ID", exact(record.id)],
    ["Scope", [exact(record.scope), element("span", ` from ${escapeInvisible(record.scope_source)}`, { class: "note" })]],
    ["Key", [exact(record.key), hashNote(record)]],
    ["Namespace", exact(record.namespace)],
    ["Fingerprint", exact(record.fingerprint)],
    ["Expires", record.expires_at ? formatExpiry(record) : "Not while processing"],
  ]);
}

function historySection(record) {
  const items = record.history.map(({ at, detail }) =>
    element("li", [escapeInvisible(detail), ...(at ? [" — ", relativeTime(at)] : [])]));
  return element("section", [element("h3", "History"), element("ol", items, { class: "history" })]);
}

/**
 * Loads the response only on demand, because it may be large or sensitive. The whole record is read again with it, or the
 * response could belong to a later outcome than the details.
 */
function responseSection({ response, response_status: status }) {
  if (status === null) return "";
  if (!response) return button("Show recorded response", () => load({ withResponse: true }), { id: "show-response" });
  const headers = response.headers.map(([name, value]) => `${name}: ${escapeInvisible(value)}`);
  return element("pre", [response.status, ...headers, "", formatBody(response)].join("\n"));
}

function formatBody(response) {
  if (response.body_readable === false) return "(cannot decrypt: the key is not configured or the data is corrupt)";
  if (response.body_stored === false) return "(the body was not stored)";
  if (response.body === undefined) return `(base64) ${response.body_base64}`;
  // Line breaks and tabs are the body's layout, so only the text between them is escaped.
  return response.body.replaceAll("\r\n", "\n").replace(/[^\n\t]+/g, escapeInvisible);
}

function actionBar(record) {
  const { state, history } = record;
  // A running operation cannot be changed.
  if (state === "processing") return "";
  const isResolved = history.findLast(({ at }) => at)?.event === "resolved";
  const isDoubtful = state === "unknown" || isRecordedError(record);
  const resolve = () => openResolveDialog(record);
  const buttons = [
    isDoubtful ? button("Resolve…", resolve, { id: "resolve", class: "primary" }) : null,
    isResolved && !isDoubtful ? button("Correct…", resolve, { id: "correct" }) : null,
    button("Purge…", () => openPurgeDialog(record), { id: "purge" }),
  ];
  return element("div", [
    element("div", buttons, { class: "actions requires-write" }),
    element("p", "This token is read-only. Changes require admin.token.", { class: "read-only-notice" }),
  ]);
}
