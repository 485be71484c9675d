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
  await saysWhatBulkPurgeLeaves(page);
  await resolvesInBulk(page);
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
  await page.locator("#change-effect", { hasText: "no retry will execute" }).waitFor();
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
  await page.route(/records\?scope=acc-other/, (route) => gate.then(() => route.continue()), { times: 1 });
  await page.getByLabel("Scope", { exact: true }).fill("acc-other");
  await page.keyboard.press("Enter");
  await page.locator("#records-message", { hasText: "Searching…" }).waitFor();
  assert.ok(await page.locator("#records").isHidden());
  await page.screenshot({ path: `${screenshots}/searching.png`, fullPage: true });
  release();
  await page.locator("#records tbody tr", { hasText: "acc-other" }).waitFor();
  assert.ok(await page.locator("#records-message").isHidden());
}

// The tests of the admin API check these counts. Real ones would need a running operation and 10,000 records.
async function saysWhatBulkPurgeLeaves(page) {
  await search(page, "acc-other");
  await page.route("**/api/v1/records/purge", async (route) => {
    const isDryRun = route.request().postDataJSON().dry_run;
    const found = isDryRun ? await (await route.fetch()).json() : { matched: 1, changed: 1 };
    return route.fulfill({ json: { ...found, skipped: 1, has_more: true } });
  });
  await page.locator("#bulk").click();
  await page.getByRole("radio", { name: "Purge" }).check();
  await page.locator("#change-effect", { hasText: "Running operations are not purged" }).waitFor();
  await page.locator("#change-description", { hasText: /1 record,.* It skips 1 running operation.* leaves out at least 1/ }).waitFor();
  await page.screenshot({ path: `${screenshots}/bulk-purge.png` });
  await page.locator("#change-apply").click();
  await page.locator("#change-result", { hasText: "Purged 1 of 1 record. At least 2 matching records are left" }).waitFor();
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

async function resolvesInBulk(page) {
  await search(page, "acc-many");
  await page.locator("#bulk").click();
  await page.getByLabel("Resolve as failed").check();
  await page.screenshot({ path: `${screenshots}/bulk.png` });
  await page.getByRole("button", { name: "Resolve 2 records" }).click();
  await page.locator("#change-result", { hasText: "Resolved 2 of 2 records." }).waitFor();
  await page.locator("#change-cancel").click();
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
