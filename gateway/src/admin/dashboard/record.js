// The dialog that shows a record's details, history, response and available actions.

import { getFromStore } from "/dashboard/api.js";
import { isRecordedError, openPurgeDialog, openResolveDialog } from "/dashboard/change.js";
import { badge, button, byId, element, relativeTime, setPageParameter } from "/dashboard/dom.js";
import { escapeInvisible } from "/dashboard/format.js";

const STATE_COLORS = { completed: "ok", unknown: "error", failed: "warning", processing: "info" };

/** Explains the causes of an unknown outcome, as docs/operations/unknown-outcomes.md does. */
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

export const stateBadge = (record) =>
  (isRecordedError(record) ? badge("recorded 5xx", "error") : badge(record.state, STATE_COLORS[record.state]));

export const formatExpiry = (record) => new Date(record.expires_at).toLocaleString(undefined, { hourCycle: "h23" });

/** Opens a record and puts its ID in the URL, so that the link can be shared. */
export async function openRecord(id, onChanged) {
  const dialog = byId("record");
  if (!dialog.open) {
    setPageParameter("id", id);
    dialog.onclose = () => setPageParameter("id", null);
    dialog.showModal();
  }
  const reload = () => {
    openRecord(id, onChanged);
    onChanged();
  };
  const body = byId("record-body");
  body.replaceChildren("Loading…");
  try {
    const record = await getFromStore(`/api/v1/records/${encodeURIComponent(id)}`);
    const sections = [causeNotice, errorNotice, detailList, historySection, responseSection].map((section) => section(record));
    body.replaceChildren(...sections, actionBar(record, reload));
  } catch (error) {
    body.replaceChildren(element("p", error.message));
  }
}

function causeNotice({ cause }) {
  if (!cause) return "";
  const [, explanation = ""] = CAUSES.find(([prefix]) => cause.startsWith(prefix)) ?? [];
  const advice = "Search your application's logs for the operation ID to find out whether it took effect.";
  return element("p", [element("strong", `Cause: ${cause}.`), ` ${explanation} ${advice}`], { class: "cause" });
}

function errorNotice(record) {
  if (!isRecordedError(record)) return "";
  const advice = "The handler may have had an effect before it failed. You can resolve the record until it expires.";
  return element("p", [element("strong", `Retries get the recorded ${record.response_status}.`), ` ${advice}`], { class: "cause" });
}

function detailList(record) {
  const code = (text) => element("bdi", escapeInvisible(text), { class: "code" });
  const rows = [
    ["State", stateBadge(record)],
    ["Request", code(`${record.method} ${record.path}`)],
    ["Route", code(record.route)],
    ["Operation ID", code(record.id)],
    ["Scope", [code(record.scope), element("span", ` from ${escapeInvisible(record.scope_source)}`, { class: "note" })]],
    ["Key", code(record.key)],
    ["Namespace", code(record.namespace)],
    ["Fingerprint", code(record.fingerprint)],
    ["Expires", record.expires_at ? formatExpiry(record) : "Not while processing"],
  ];
  return element("dl", rows.flatMap(([label, value]) => [element("dt", label), element("dd", value)]), { class: "details" });
}

function historySection(record) {
  const items = record.history.map(({ at, detail }) =>
    element("li", [escapeInvisible(detail), ...(at ? [" — ", relativeTime(at)] : [])]));
  return element("section", [element("h3", "History"), element("ol", items, { class: "history" })]);
}

/** Loads the response only on demand, because it may be large or sensitive. */
function responseSection(record) {
  if (record.response_status === null) return "";
  const section = element("div");
  const load = async () => {
    const { response } = await getFromStore(`/api/v1/records/${encodeURIComponent(record.id)}?body=true`);
    const headers = response.headers.map(([name, value]) => `${name}: ${escapeInvisible(value)}`);
    section.replaceChildren(element("pre", [response.status, ...headers, "", formatBody(response)].join("\n")));
  };
  const failure = element("p", [], { class: "error" });
  const onClick = () => load().catch((error) => { failure.textContent = error.message; });
  section.append(button("Show recorded response", onClick, { id: "show-response" }), failure);
  return section;
}

function formatBody(response) {
  if (response.body_readable === false) return "(cannot decrypt: the key is not configured or the data is corrupt)";
  if (response.body_stored === false) return "(the body was streamed and not stored)";
  if (response.body === undefined) return `(base64) ${response.body_base64}`;
  return response.body.split("\n").map(escapeInvisible).join("\n");
}

function actionBar(record, onChanged) {
  const { state, history } = record;
  // A running operation cannot be changed.
  if (state === "processing") return "";
  const isResolved = history.findLast(({ at }) => at)?.event === "resolved";
  const isDoubtful = state === "unknown" || isRecordedError(record);
  const resolve = () => openResolveDialog(record, onChanged);
  const buttons = [
    isDoubtful ? button("Resolve…", resolve, { id: "resolve", class: "primary" }) : null,
    isResolved && !isDoubtful ? button("Correct…", resolve, { id: "correct" }) : null,
    button("Purge…", () => openPurgeDialog(record, onChanged), { id: "purge" }),
  ];
  return element("div", [
    element("div", buttons, { class: "actions requires-write" }),
    element("p", "This token is read-only. Changes require admin.token.", { class: "read-only-notice" }),
  ]);
}
