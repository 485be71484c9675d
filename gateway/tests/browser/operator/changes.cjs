// A change applies only to what the operator saw, and its result is reported as it happened.

const assert = require("node:assert/strict");
const { admin, delayAnswer, field, open, order, rows, screenshot, search, storedKeys, unknownOrders, waitForText } = require("./steps.cjs");

const isChange = (request) => request.method() !== "GET" && !request.postDataJSON().dry_run;

async function apply(page) {
  const [response] = await Promise.all([
    page.waitForResponse((response) => isChange(response.request())),
    page.locator("#change-apply").click(),
  ]);
  return response.status();
}

async function purgeAfterRetry(page) {
  await order("acc-1", "order-1", 429);
  const [{ id }] = (await admin("records?state=failed")).records;
  await open(page, `?id=${id}`);
  await page.locator("#purge").click();
  assert.equal((await order("acc-1", "order-1")).status, 201);

  assert.equal(await apply(page), 409);
  await waitForText(page, "#change-result", "has changed since it was read. Nothing was changed.");
  await page.locator("#change-cancel").click();
  await waitForText(page, "#record .details", "completed");
  assert.ok((await order("acc-1", "order-1")).isReplay);
}

async function correctionAfterCorrection(page) {
  const { id } = await order("acc-1", "order-1", 502);
  await admin(`records/${id}/resolve`, { as: "completed", response: { status: 201 } });
  await open(page, `?id=${id}`);
  await page.locator("#correct").click();
  await admin(`records/${id}/resolve`, { as: "completed", response: { status: 402 } });

  await page.getByLabel("Resolve as failed").check();
  assert.equal(await apply(page), 409);
  await waitForText(page, "#change-result", "Nothing was changed.");
  assert.equal((await order("acc-1", "order-1")).status, 402);
}

async function bulkChangeOfListedSearch(page) {
  for (const key of ["order-1", "order-2"]) await order("acc-1", key);
  await open(page);
  await search(page, { scope: "acc-1", key: "order-1" }, 1);
  await field(page, "key").fill("");
  await page.locator("#bulk").click();
  await page.getByRole("radio", { name: "Purge" }).check();
  await page.getByLabel("Reason", { exact: true }).press("Enter");
  await waitForText(page, "#change-result", /1 of 1 record|2 of 2 records/);
  assert.deepEqual(await storedKeys(), ["order-2"]);
}

async function bulkChangeOfCountedRecords(page) {
  await order("acc-1", "completed");
  await order("acc-1", "unknown", 502);
  await order("acc-1", "retried", 429);
  await open(page);
  await search(page, { scope: "acc-1" }, 3);
  const count = await delayAnswer(page, (request) => request.method() === "POST");
  await page.locator("#bulk").click();
  assert.ok(await page.locator("#change-apply").isDisabled(), "nothing can be confirmed before the count is shown");
  await count.handled;
  await count.release();
  await waitForText(page, "#change-description", "A purge affects 3 records, including 1 with an unknown outcome.");
  await page.getByLabel("Resolve as failed").check();
  await waitForText(page, "#change-apply", "Resolve 1 record");
  await page.getByRole("radio", { name: "Purge" }).check();
  await waitForText(page, "#change-apply", "Purge 3 records");

  await order("acc-1", "retried");
  await order("acc-1", "new");
  await apply(page);
  await waitForText(page, "#change-result", /Purged 2 of 3 records.* 2 matching records are left/);
  assert.deepEqual(await storedKeys(), ["new", "retried"]);
}

async function bulkChangeAfterColleague(page) {
  await unknownOrders("acc-1", 2);
  await open(page, "?scope=acc-1&state=unknown");
  await rows(page).nth(1).waitFor();
  await page.locator("#bulk").click();
  await page.getByRole("radio", { name: "Purge" }).check();
  await admin("records/resolve", { as: "failed", filter: { scope: "acc-1" } });
  await apply(page);
  await waitForText(page, "#change-result.warning", "Purged 0 of 2 records. The others were not changed");
}

async function bulkChangeOfOutdatedList(page) {
  await unknownOrders("acc-1", 25);
  await open(page, "?state=unknown");
  await rows(page).nth(19).waitFor();
  // One of these records is listed, and the other is on the second page.
  for (const key of ["order-24", "order-0"]) {
    await admin("records/resolve", { filter: { key }, as: "failed" });
    await order("acc-1", key, 502);
  }

  await page.locator("#bulk").click();
  await page.getByLabel("Resolve as failed").check();
  await apply(page);
  assert.deepEqual(await storedKeys("?state=unknown"), ["order-0", "order-1", "order-2", "order-24", "order-3", "order-4"]);
  await waitForText(page, "#change-result", "Resolved 19 of 19 records. 6 matching records are left");
}

async function bulkChangeOfLaterPages(page) {
  await unknownOrders("acc-1", 45);
  await open(page, "?scope=acc-1");
  await rows(page).nth(19).waitFor();
  await order("acc-1", "never-listed", 502);
  await page.locator("#bulk").click();
  await waitForText(page, "#change-description", /affects 20 records.* leaves out 26 matching records/);
  await page.getByRole("button", { name: "List the remaining pages" }).click();
  await waitForText(page, "#change-description", /affects 45 records.* leaves out 1 matching record/);
  assert.equal(await rows(page).count(), 45);

  await page.getByRole("radio", { name: "Purge" }).check();
  await apply(page);
  assert.deepEqual(await storedKeys(), ["never-listed"]);
}

async function bulkChangeLeavesNewRecord(page) {
  for (const key of ["order-1", "order-2"]) await order("acc-1", key);
  await open(page, "?scope=acc-1");
  await rows(page).nth(1).waitFor();
  const result = page.locator("#change-result", { hasText: "Purged" });
  await page.locator("#bulk").click();
  await page.getByRole("radio", { name: "Purge" }).check();
  await order("acc-1", "new");
  await apply(page);
  assert.match(await result.innerText(), /^Purged 2 of 2 records. 1 matching record is left.*select Refresh/);
  assert.equal(await result.getAttribute("class"), "warning");
  await screenshot(page, "bulk-record-left");

  await page.locator("#change-cancel").click();
  await rows(page, "after your search").waitFor();
  await page.locator("#records-age").getByRole("button", { name: "Refresh" }).click();
  await rows(page, "after your search").waitFor({ state: "detached" });
  await page.locator("#bulk").click();
  await page.getByRole("radio", { name: "Purge" }).check();
  await apply(page);
  assert.deepEqual([await result.innerText(), await result.getAttribute("class")], ["Purged 1 of 1 record.", "ok"]);
  assert.deepEqual(await storedKeys(), []);
}

async function bulkChangeKeepsInput(page) {
  await unknownOrders("acc-1", 25);
  await open(page, "?state=unknown");
  await rows(page).nth(19).waitFor();
  await page.locator("#bulk").click();
  await page.getByLabel("Resolve as completed").check();
  const fields = { status: "402", headers: "Content-Type: text/plain", body: "refunded", reason: "checked with the bank" };
  for (const [name, value] of Object.entries(fields)) await page.locator(`#change [name=${name}]`).fill(value);
  const entered = () => page.locator("#change-form").evaluate((form) => Object.fromEntries(new FormData(form)));

  // The first attempt fails, which must not cost the input either.
  await page.route(/cursor=/, (route) => route.abort(), { times: 1 });
  for (const [selector, text] of [["#change-result", "could not be read"], ["#change-description", "found 25 records"]]) {
    await page.getByRole("button", { name: "List the remaining pages" }).click();
    await waitForText(page, selector, text);
    assert.deepEqual(await entered(), { as: "completed", ...fields });
  }
  assert.equal(await page.locator("#change-apply").innerText(), "Resolve 25 records");
  await screenshot(page, "bulk-input-kept");
  await apply(page);
  const { status, body } = await order("acc-1", "order-0");
  assert.deepEqual([status, body], [402, "refunded"]);
}

/** The Rust test has killed a gateway that was running 50 operations. */
async function bulkChangeAfterCrash(page) {
  // The operations become unknown once that gateway's lease expires.
  while ((await storedKeys("?state=unknown")).length < 50);
  await open(page, "?state=unknown");
  await rows(page).nth(19).waitFor();
  // The second page is read before a sweep has stored the new state, and the third page after it.
  await page.locator("#records-more").click();
  await rows(page).nth(39).waitFor();
  await admin("sweep", {});

  await page.locator("#bulk").click();
  await page.getByRole("button", { name: "List the remaining pages" }).click();
  await rows(page).nth(49).waitFor();
  assert.equal(await rows(page, "after your search").count(), 0);
  await page.getByLabel("Resolve as failed").check();
  await apply(page);
  assert.equal(await page.locator("#change-result", { hasText: "Resolved" }).innerText(), "Resolved 50 of 50 records.");
  await screenshot(page, "bulk-after-crash");
}

async function resolveAllAsFailed(page) {
  await page.locator("#bulk").click();
  await page.getByLabel("Resolve as failed").check();
  await apply(page);
  await waitForText(page, "#change-result", "Resolved");
}

async function bulkChangeAfterPoll(page) {
  for (const key of ["checked", "retried"]) await order("acc-1", key, 502);
  await open(page, "?state=unknown");
  await rows(page).nth(1).waitFor();
  await admin("records/resolve", { filter: { key: "retried" }, as: "failed" });
  for (const key of ["retried", "new"]) await order("acc-1", key, 502);
  await rows(page, "new").waitFor();

  await resolveAllAsFailed(page);
  assert.deepEqual(await storedKeys("?state=unknown"), ["new", "retried"]);
  assert.match(await page.locator("#change-description").innerText(), /leaves out 2 matching records.*since your last Search or Refresh/);
  await page.locator("#change-cancel").click();
  for (const key of ["new", "retried"]) assert.match(await rows(page, key).innerText(), /after your search/);

  await page.locator("#records-age").getByRole("button", { name: "Refresh" }).click();
  await rows(page, "after your search").first().waitFor({ state: "detached" });
  await resolveAllAsFailed(page);
  assert.deepEqual(await storedKeys("?state=unknown"), []);
}

async function bulkChangeAfterChange(page) {
  await unknownOrders("acc-1", 25);
  await open(page, "?state=unknown");
  await rows(page).nth(19).waitFor();
  await order("acc-1", "new", 502);
  await resolveAllAsFailed(page);
  await page.locator("#change-cancel").click();

  // The list now shows the new record, and five that were on its second page.
  await rows(page, "new").waitFor();
  await resolveAllAsFailed(page);
  assert.deepEqual(await storedKeys("?state=unknown"), ["new"]);
}

/** The Rust test waits for the line that this prints. */
async function bulkChangeAfterLateOutcome(page) {
  const late = order({ "X-Account-Id": "acc-1", "X-Test-Gate": "late" }, "late", 502);
  await open(page, "?state=processing");
  await rows(page, "late").waitFor();
  await unknownOrders("acc-1", 25);
  await open(page, "?state=unknown");
  await rows(page).nth(19).waitFor();
  console.log("open the gate");
  await late;

  await page.locator("#bulk").click();
  await page.getByRole("button", { name: "List the remaining pages" }).click();
  await waitForText(page, "#change-description", /found 2[56] records/);
  await page.getByLabel("Resolve as failed").check();
  await apply(page);
  assert.deepEqual(await storedKeys("?state=unknown"), ["late"]);
}

async function bulkPurgeNeedsScope(page) {
  await order("acc-1", "first", 502);
  await order("acc-2", "second", 502);
  await open(page, "?state=unknown");
  await rows(page).nth(1).waitFor();
  await page.locator("#bulk").click();
  await page.getByLabel("Resolve as failed").check();
  assert.ok(await page.locator("#change [value=purge]").isHidden());
  assert.match(await page.locator("#change-description").innerText(), /To purge records, search for their scope/);
  await screenshot(page, "bulk-change-without-scope");
  await apply(page);
  await waitForText(page, "#change-result", "Resolved 2 of 2 records");
}

async function bulkChangeOfTwoSources(page) {
  await order("7", "account");
  await order({ "X-Partner-Id": "7" }, "partner");
  await open(page);
  await search(page, { scope: "7" }, 2);
  await page.locator("#bulk").click();
  await page.locator("#change-description", { hasText: "Counting" }).waitFor({ state: "detached" });
  assert.match(await page.locator("#change").innerText(), /header:X-Account-Id, header:X-Partner-Id.*Scope source/);
  assert.ok(await page.locator("#change-apply").isDisabled());
  await page.locator("#change-cancel").click();
  assert.match(await rows(page, "partner").first().innerText(), /7 from header:X-Partner-Id/);

  await search(page, { scope: "7", scope_source: "header:X-Account-Id" }, 1);
  await page.locator("#bulk").click();
  await page.getByRole("radio", { name: "Purge" }).check();
  await apply(page);
  assert.deepEqual(await storedKeys(), ["partner"]);
}

/** After account 42 has been erased, a search for 42 finds only the partner. */
async function dialogsNameSource(page) {
  await order({ "X-Partner-Id": "42" }, "partner", 502);
  await open(page);
  await search(page, { scope: "42" }, 1);
  await rows(page, "42 from header:X-Partner-Id").waitFor();
  await page.locator("#bulk").click();
  await waitForText(page, "#change-description", "scope source header:X-Partner-Id");
  await screenshot(page, "source-in-bulk-dialog");
  await page.locator("#change-cancel").click();

  await rows(page).getByRole("button").click();
  for (const action of ["resolve", "purge"]) {
    await page.locator(`#${action}`).click();
    await waitForText(page, "#change .details", "header:X-Partner-Id");
    await screenshot(page, `source-in-${action}-dialog`);
    await page.locator("#change-cancel").click();
  }
}

/** The route reads its key from the member `invoice`. */
async function freeTextKey(page) {
  for (const scope of ["acc-1", "acc-2"]) await order(scope, "unused", 201, '{"invoice": "INV 2027/1"}');
  await order("acc-1", "unused", 201, '{"invoice": "INV 2027/2"}');
  await open(page);
  await search(page, { key: "INV 2027/1" }, 2);
  assert.match(await rows(page).first().innerText(), /sha256:text:\w+ \(hashed\)/);
  await screenshot(page, "hashed-key", { fullPage: true });
  await page.locator("#bulk").click();
  await waitForText(page, "#change-result", "select a scope too");
  await page.locator("#change-cancel").click();

  await search(page, { scope: "acc-1", key: "INV 2027/1" }, 1);
  await page.locator("#bulk").click();
  await page.getByRole("radio", { name: "Purge" }).check();
  await apply(page);
  await waitForText(page, "#audit tbody tr", "(hashed)");
  assert.deepEqual([(await storedKeys("?scope=acc-1")).length, (await storedKeys("?scope=acc-2")).length], [1, 1]);
}

async function doubleClick(page) {
  for (const key of ["order-1", "order-2"]) await order("acc-1", key);
  await open(page);
  await search(page, { scope: "acc-1" }, 2);
  const changes = [];
  page.on("request", (request) => isChange(request) && changes.push(request));
  await page.locator("#bulk").click();
  await page.getByRole("radio", { name: "Purge" }).check();
  await page.locator("#change-apply").click();
  await waitForText(page, "#change-result", "2 of 2 records");
  // The second click comes after the answer, as it does on a fast connection.
  await page.locator("#change-apply").click({ force: true });
  await page.evaluate(() => fetch("/healthz"));
  assert.equal(changes.length, 1);
  assert.equal(await page.locator("#change-result").innerText(), "Purged 2 of 2 records.");
}

async function lateResult(page) {
  for (const [scope, key] of [["acc-1", "a"], ["acc-1", "b"], ["acc-2", "c"]]) await order(scope, key);
  await open(page);
  await search(page, { scope: "acc-1" }, 2);
  const purge = await delayAnswer(page, isChange);
  await page.locator("#bulk").click();
  await page.getByRole("radio", { name: "Purge" }).check();
  await page.locator("#change-apply").click();
  await purge.handled;
  await page.keyboard.press("Escape");
  await search(page, { scope: "acc-2" }, 1);
  await page.locator("#bulk").click();
  await waitForText(page, "#change", "acc-2");

  await purge.release();
  await page.getByText("2 of 2 records").waitFor();
  assert.equal(await page.locator("#change-result").innerText(), "");
  await waitForText(page, "#notices li", /Purged 2 of 2 records.*acc-1/s);
}

async function lostResult(page) {
  const { id } = await order("acc-1", "order-1");
  await open(page, `?id=${id}`);
  await page.route(`**/records/${id}`, (route) => route.fetch().then(() => route.abort()));
  await page.locator("#purge").click();
  await page.locator("#change-apply").click();
  await waitForText(page, "#change-result", "The change may have been applied");
  await waitForText(page, "#record-body", "Purged while completed");
}

module.exports = {
  purgeAfterRetry, correctionAfterCorrection, bulkChangeOfListedSearch, bulkChangeOfCountedRecords, bulkChangeOfOutdatedList,
  bulkChangeOfLaterPages, bulkChangeAfterPoll, bulkChangeAfterChange, bulkChangeAfterLateOutcome, bulkChangeOfTwoSources,
  bulkChangeLeavesNewRecord, bulkChangeKeepsInput, bulkChangeAfterCrash, bulkChangeAfterColleague, doubleClick, lateResult, lostResult,
  dialogsNameSource, freeTextKey, bulkPurgeNeedsScope,
};
