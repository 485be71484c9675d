// Tests the dashboard in Chromium and exits with status 1 at the first failure. The Rust test in
// tests/it/gateway/commands/dashboard.rs creates the records and runs this script.

const assert = require("node:assert/strict");
const launch = require("./launch.cjs");
const overview = require("./overview.cjs");

const [address, token, readToken, untrustedId, screenshots] = process.argv.slice(2);
const errors = [];

// Opens a page that collects script errors and alerts. An alert means that injected code ran.
async function newPage(browser) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  page.setDefaultTimeout(60_000);
  // The browser logs the responses to an invalid token, a purged record and a simulated outage.
  const expected = /^Failed to load resource: .* status of (401|404|503)/;
  page.on("console", (message) => {
    if (message.type() === "error" && !expected.test(message.text())) errors.push(message.text());
  });
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("dialog", (dialog) => errors.push(`unexpected alert: ${dialog.message()}`));
  await page.addInitScript(overview.recordCanvasText);
  return page;
}

async function main() {
  const browser = await launch();
  const page = await newPage(browser);
  await page.goto(address);
  await signIn(page, "wrong");
  await page.getByText("Invalid token.").waitFor();
  await signIn(page, token);

  await overview.showsFigures(page);
  await overview.drawsCharts(page, screenshots);
  await overview.reportsShadowModeAndOutages(page);
  await overview.leadsFromAlertToRecords(page);
  await resolvesRecordByKeyboard(page);
  await rendersUntrustedContentAsText(page);
  await opensRecordById(page);
  await showsRunningSearch(page);
  await purgesRecord(page);
  await countsWhatBulkPurgeSkips(page);
  await resolvesInBulkAfterDryRun(page);
  await repeatsBulkCallUntilDoneOrStopped(page);
  await overview.reportsThatAllIsWell(page);
  await hidesActionsFromReadOnlyUsers(await newPage(browser));
  assert.deepEqual(errors, []);
  await browser.close();
}

async function signIn(page, text) {
  await page.getByRole("textbox", { name: "Token" }).fill(text);
  await page.keyboard.press("Enter");
}

async function resolvesRecordByKeyboard(page) {
  await page.getByLabel("Scope", { exact: true }).fill("acc-resolve");
  await page.keyboard.press("Enter");
  const link = page.locator("#records tbody button");
  await page.waitForFunction(() => document.querySelectorAll("#records tbody tr").length === 1);
  await link.focus();
  await page.keyboard.press("Enter");
  await page.locator("#record .details", { hasText: "acc-resolve" }).waitFor();
  await page.locator("#record .details", { hasText: "POST /orders" }).waitFor();
  await page.locator("#record .cause", { hasText: "Cause: upstream status 502." }).waitFor();
  assert.match(page.url(), /[?&]id=[0-9a-f-]{36}$/);
  await page.locator("#resolve").focus();
  await page.keyboard.press("Enter");
  await page.getByLabel("Resolve as completed").focus();
  await page.keyboard.press("Space");
  await page.locator("#change-effect", { hasText: "will not execute again" }).waitFor();
  assert.ok(await page.locator("#change [value=purge]").isHidden());
  await page.getByRole("textbox", { name: "Status" }).fill("201");
  await page.getByLabel("Body", { exact: true }).fill('{"order_id":"mistyped"}');
  await page.getByLabel("Reason", { exact: true }).fill("confirmed by the provider");
  await page.screenshot({ path: `${screenshots}/resolve.png` });
  await page.keyboard.press("Enter");
  await page.locator("#record .details", { hasText: "completed" }).waitFor();
  await page.locator("#correct").click();
  await page.getByLabel("Resolve as completed").check();
  await page.getByRole("textbox", { name: "Status" }).fill("201");
  await page.getByLabel("Body", { exact: true }).fill('{"order_id":"manual"}');
  await page.locator("#change-apply").click();
  await page.locator("#record .history", { hasText: "Resolved from completed as completed" }).waitFor();
  await page.keyboard.press("Escape");
}

async function rendersUntrustedContentAsText(page) {
  await page.goto(`${address}/?id=${untrustedId}`);
  await page.locator("#show-response").click();
  await page.locator("#record pre", { hasText: "<img src=x onerror=alert(1)>" }).waitFor();
  await page.locator("#record .details", { hasText: "<script>alert(1)</script>" }).waitFor();
  await page.locator("#records tbody tr", { hasText: "<b>k" }).getByText("POST /notes/'&amp;").waitFor();
  assert.equal(await page.locator("body img, body script, td b:not(.error)").count(), 0);
  await page.screenshot({ path: `${screenshots}/record.png` });
  await page.getByLabel("Close").click();
  await page.waitForURL((url) => url.search === "");
}

async function opensRecordById(page) {
  await page.getByRole("textbox", { name: "Operation ID" }).fill(` ${untrustedId} `);
  await page.keyboard.press("Enter");
  await page.locator("#record .details", { hasText: untrustedId }).waitFor();
  await page.getByLabel("Close").click();
}

async function showsRunningSearch(page) {
  let release;
  const gate = new Promise((resolve) => { release = resolve; });
  await page.route(/scope=acc-other/, (route) => gate.then(() => route.continue()), { times: 1 });
  await page.getByLabel("Scope", { exact: true }).fill("acc-other");
  await page.keyboard.press("Enter");
  await page.locator("#records-message", { hasText: "Searching…" }).waitFor();
  assert.ok(await page.locator("#records").isHidden());
  await page.screenshot({ path: `${screenshots}/searching.png`, fullPage: true });
  release();
  await page.locator("#records tbody tr", { hasText: "acc-other" }).waitFor();
  assert.ok(await page.locator("#records-message").isHidden());
}

// The tests of long operations check these counts on the real API.
async function countsWhatBulkPurgeSkips(page) {
  const json = { matched: 5, changed: 5, skipped: 1, has_more: false };
  await page.route("**/api/v1/records/purge", (route) => route.fulfill({ json }));
  await page.locator("#bulk").click();
  await page.getByRole("radio", { name: "Purge" }).check();
  await page.locator("#change-effect", { hasText: "Running operations are not purged" }).waitFor();
  await page.locator("#change-dry-run").click();
  const found = "Found 5 records. 1 running operation would be skipped.";
  await page.locator("#change-result", { hasText: found }).waitFor();
  await page.screenshot({ path: `${screenshots}/bulk-purge.png` });
  await page.locator("#change-apply").click();
  await page.locator("#change-result", { hasText: "Changed 5 of 5 records. Skipped 1 record" }).waitFor();
  await page.locator("#change-cancel").click();
  await page.unroute("**/api/v1/records/purge");
}

async function purgesRecord(page) {
  await search(page, "acc-purge");
  await page.locator("#records tbody tr", { hasText: "acc-purge" }).getByRole("button").click();
  await page.locator("#purge").click();
  await page.locator("#change-effect", { hasText: "as a new operation" }).waitFor();
  await page.locator("#change-apply").click();
  await page.locator("#record-body", { hasText: "There is no record" }).waitFor();
  await page.keyboard.press("Escape");
}

async function resolvesInBulkAfterDryRun(page) {
  await search(page, "acc-many");
  await page.locator("#bulk").click();
  await page.getByLabel("Resolve as failed").check();
  await page.locator("#change-dry-run").click();
  await page.locator("#change-result", { hasText: "Found 2 records. Nothing was changed." }).waitFor();
  await page.screenshot({ path: `${screenshots}/bulk.png` });
  await page.locator("#change-apply").click();
  await page.locator("#change-result", { hasText: "Changed 2 of 2 records." }).waitFor();
  await page.locator("#change-cancel").click();
}

// Mocks the API, because a real second batch would need more than 10,000 records.
async function repeatsBulkCallUntilDoneOrStopped(page) {
  let responses = [];
  let lastResponseGate = null;
  await page.route("**/api/v1/records/resolve", async (route) => {
    if (responses.length === 1 && lastResponseGate) await lastResponseGate;
    await route.fulfill({ json: { ...responses.shift(), ids: [], retry: "" } });
  });
  const startBulkChange = async () => {
    await page.locator("#bulk").click();
    await page.getByLabel("Resolve as failed").check();
    await page.locator("#change-apply").click();
  };
  responses = [
    { matched: 10_000, changed: 9_999, has_more: true },
    { matched: 10_000, changed: 10_000, has_more: true },
    { matched: 7, changed: 6, has_more: false },
  ];
  await startBulkChange();
  await page.locator("#change-result", { hasText: "Changed 20,005 of 20,006 records." }).waitFor();
  assert.ok(await page.locator("#change-stop").isHidden());
  await page.locator("#change-cancel").click();

  let release;
  lastResponseGate = new Promise((resolve) => { release = resolve; });
  responses = [
    { matched: 10_000, changed: 10_000, has_more: true },
    { matched: 10_000, changed: 10_000, has_more: true },
  ];
  await startBulkChange();
  await page.locator("#change-result", { hasText: "Changed 10,000 records so far…" }).waitFor();
  await page.screenshot({ path: `${screenshots}/bulk-progress.png` });
  await page.locator("#change-stop").click();
  release();
  await page.locator("#change-result", { hasText: "Stopped after changing 20,000 records." }).waitFor();
  await page.locator("#change-cancel").click();
  await page.unroute("**/api/v1/records/resolve");
}

async function hidesActionsFromReadOnlyUsers(page) {
  await page.goto(`${address}/?id=${untrustedId}`);
  await signIn(page, readToken);
  await page.locator("#status-role", { hasText: "read-only" }).waitFor();
  await page.locator("#record .read-only-notice", { hasText: "Changes require admin.token" }).waitFor();
  assert.ok(await page.locator("#purge").isHidden());
  await page.screenshot({ path: `${screenshots}/read-only.png` });
  await page.getByLabel("Close").click();
  assert.ok(await page.locator("#bulk").isHidden());
  await page.locator("#search .read-only-notice").waitFor();
  await page.close();
}

async function search(page, scope) {
  await page.getByLabel("Scope", { exact: true }).fill(scope);
  await page.getByRole("button", { name: "Search" }).click();
  await page.locator("#records tbody tr", { hasText: scope }).first().waitFor();
}

main().catch((error) => {
  console.error(error, errors);
  process.exit(1);
});
