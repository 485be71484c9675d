// The dialog that resolves or purges one record, or all records that match a filter.
//
// The form field `as` holds the chosen action: resolve an unknown outcome as `completed` or `failed`,
// or `purge` (delete) the record.

import { request, SCAN_TIMEOUT_MS } from "/dashboard/api.js";
import { byId, formValues } from "/dashboard/dom.js";
import { formatCount, formatNumber } from "/dashboard/format.js";

const UNDO_STEPS = "On a resumable route, first undo the operation's steps and payments, because the retry repeats them. "
  + "Undo them only once retries have stopped running, by default after 23 hours, or a retry skips the undone steps and pays. "
  + "To act sooner, resolve it as completed with a 4xx, and undo them afterwards.";

/** The effect of each action, shown before the user confirms it. */
const EFFECTS = {
  completed: "Retries will receive this response. The operation will not execute again.",
  failed: "The next retry will execute the operation. If it already took effect, it will take effect twice. "
    + "If you have refunded its payment, resolve it as completed with a 4xx instead. A retry could reuse the refunded payment and place an unpaid order. "
    + UNDO_STEPS,
  purge: "Running operations are not purged. "
    + "The next request with a purged key will execute as a new operation, even if the first one took effect. "
    + UNDO_STEPS,
};

const RESOLVE_TITLES = { unknown: "Resolve unknown outcome", "5xx": "Resolve recorded 5xx" };

export const isRecordedError = ({ state, response_status: status }) => state === "completed" && status >= 500;

export function openResolveDialog(record, onChanged) {
  const { id, state } = record;
  const from = isRecordedError(record) ? "5xx" : state;
  const title = RESOLVE_TITLES[from] ?? "Correct resolution";
  const description = state === "completed" ? "Clients may already have received the earlier response." : "";
  const actions = state === "failed" ? ["completed"] : ["completed", "failed"];
  openDialog({ title, description, actions }, async (values) => {
    // An outdated page must not replace another operator's decision, or resolve the retry that followed it.
    const seen = { from, started_at: record.started_at };
    await request("POST", `/api/v1/records/${encodeURIComponent(id)}/resolve`, { ...requestBody(values), ...seen });
    onChanged();
  });
}

export function openPurgeDialog({ id, state }, onChanged) {
  const description = state === "unknown" ? "This operation may have taken effect. Resolve it unless a duplicate is harmless." : "";
  openDialog({ title: "Purge record", description, actions: ["purge"] }, async (values) => {
    await request("DELETE", `/api/v1/records/${encodeURIComponent(id)}`, requestBody(values));
    onChanged();
  });
}

export function openBulkDialog(searchValues, onChanged) {
  const title = "Change matching records";
  const conditions = Object.entries(searchValues).filter(([, value]) => value !== "");
  if (conditions.length === 0) {
    openDialog({ title, description: "Enter at least one search filter first.", actions: [] });
    return;
  }
  if (searchValues.status) {
    openDialog({ title, description: "A recorded 5xx cannot be changed in bulk. Open each record instead.", actions: [] });
    return;
  }
  const filter = Object.fromEntries(conditions);
  const summary = conditions.map(([name, value]) => `${name} = ${value}`).join(", ");
  const description = `Filter: ${summary}. Resolving affects only unknown records. A response can go to only one scope.`;
  const options = { title, description, actions: ["completed", "failed", "purge"], allowDryRun: true };
  openDialog(options, async (values, dryRun, progress) => {
    const path = values.as === "purge" ? "/api/v1/records/purge" : "/api/v1/records/resolve";
    const sendBatch = () => request("POST", path, { ...requestBody(values), filter, dry_run: dryRun }, SCAN_TIMEOUT_MS);
    if (dryRun) {
      const { matched, skipped, has_more: hasMore } = await sendBatch();
      const running = skipped ? ` ${formatCount(skipped, "running operation")} would be skipped.` : "";
      return `Found ${hasMore ? "more than " : ""}${recordCount(matched)}.${running} Nothing was changed.`;
    }
    const message = await runBatches(sendBatch, progress);
    onChanged();
    return message;
  });
}

const recordCount = (count) => formatCount(count, "record");

/** Repeats a bulk call until no records remain or the user stops it, and returns a summary. */
async function runBatches(sendBatch, progress) {
  let totalMatched = 0;
  let totalChanged = 0;
  for (;;) {
    const { matched, changed, skipped, has_more: hasMore } = await sendBatch();
    // Records that one batch skipped can match again in the next, so `matched` cannot be summed.
    totalMatched = Math.max(totalMatched, totalChanged + matched);
    totalChanged += changed;
    const rest = skipped ? ` Skipped ${recordCount(skipped)}: still in use, or changed in the meantime.` : "";
    if (!hasMore) return `Changed ${formatNumber(totalChanged)} of ${recordCount(totalMatched)}.${rest}`;
    const count = recordCount(totalChanged);
    if (progress.stopped) return `Stopped after changing ${count}. More records match.`;
    if (changed === 0) return `Stopped after changing ${count}. The rest are being modified concurrently.`;
    progress.report(`Changed ${count} so far…`);
  }
}

function requestBody({ as, reason, status, type, body }) {
  if (as === "purge") return { reason };
  if (as === "failed") return { as, reason };
  const headers = type ? [["content-type", type]] : [];
  return { as, reason, response: { status: Number(status), headers, body } };
}

/** Opens the dialog. `apply(values, dryRun, progress)` returns a message, or nothing to close it. */
function openDialog({ title, description = "", actions, allowDryRun = false }, apply) {
  const form = byId("change-form");
  form.reset();
  byId("change-title").textContent = title;
  byId("change-description").textContent = description;
  byId("change-result").textContent = "";
  byId("change-action").hidden = actions.length < 2;
  byId("change-dry-run").hidden = !allowDryRun;
  byId("change-apply").hidden = actions.length === 0;
  for (const radio of form.querySelectorAll("[name=as]")) {
    radio.closest("label").hidden = !actions.includes(radio.value);
    // There is no safe default, so preselect an action only if it is the only one.
    radio.checked = actions.length === 1 && radio.value === actions[0];
    radio.required = actions.length > 1;
  }
  form.onchange = renderEffect;
  form.onsubmit = (event) => {
    event.preventDefault();
    if (apply) submit(apply, { dryRun: false });
  };
  byId("change-dry-run").onclick = () => submit(apply, { dryRun: true });
  byId("change-cancel").onclick = () => byId("change").close();
  renderEffect();
  byId("change").showModal();
}

function renderEffect() {
  const action = formValues(byId("change-form")).as;
  byId("change-response").hidden = action !== "completed";
  byId("change-effect").textContent = EFFECTS[action] ?? "";
  byId("change-effect").hidden = !action;
}

async function submit(apply, { dryRun }) {
  const form = byId("change-form");
  if (!form.reportValidity()) return;
  const dialog = byId("change");
  const result = byId("change-result");
  const stopButton = byId("change-stop");
  const buttons = form.querySelectorAll("button");
  for (const button of buttons) button.disabled = button !== stopButton;
  const progress = {
    stopped: false,
    report(message) {
      stopButton.hidden = false;
      result.textContent = message;
    },
  };
  // Closing the dialog also stops a bulk change after the current batch.
  stopButton.onclick = dialog.onclose = () => {
    progress.stopped = true;
    stopButton.disabled = true;
  };
  try {
    const message = await apply(formValues(form), dryRun, progress);
    if (message) result.textContent = message;
    else dialog.close();
  } catch (error) {
    result.textContent = error.message;
  } finally {
    for (const button of buttons) button.disabled = false;
    stopButton.hidden = true;
  }
}
