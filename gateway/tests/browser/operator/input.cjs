// What an operator types or pastes finds the record, reaches the replay unchanged, or gets a message with the cause.

const assert = require("node:assert/strict");
const { admin, field, open, order, rows, search, waitForText } = require("./steps.cjs");

const UUID_KEY = "0f0e0d0c-0b0a-4908-8706-050403020100";

const suggestion = (page) => page.locator("#records-suggestion button");

async function pastedText(page) {
  const { id } = await order("acc-1", '"order-1"');
  for (const [scope, key] of [["two  spaces", "k"], ['"quoted"', "k"], ["quoted", "k"], ["acc-2", UUID_KEY], ["acc-3", String.raw`"a\"b"`]]) {
    await order(scope, key);
  }
  await open(page);
  for (const [name, pasted, found] of [
    ["scope", "acc-1 ", "acc-1"],
    ["key", '"order-1"', "order-1"],
    ["scope", "\u00a0acc-1\u200b", "acc-1"],
    ["key", 'Idempotency-Key: "order-1" ', "order-1"],
    ["key", String.raw`"a\"b"`, 'a"b'],
    ["key", `"${UUID_KEY.toUpperCase()}"`, UUID_KEY],
    ["scope", '"quoted"', '"quoted"'],
    ["scope", "two  spaces", "two  spaces"],
  ]) {
    await search(page, { [name]: pasted }, pasted === found ? 1 : 0);
    if (pasted !== found) await suggestion(page).click();
    await rows(page).waitFor();
    assert.equal(await field(page, name).inputValue(), found);
    assert.equal(await rows(page).locator("td").nth(name === "scope" ? 3 : 4).locator("bdi").first().innerText(), found);
  }
  await rows(page).getByRole("button").click();
  await page.locator("#record .details").waitFor();
  assert.match(await page.locator("#record .details").innerText(), /two {2}spaces/);

  for (const [pasted, shown] of [[`Oncekey-Operation-Id: "${id.toUpperCase()}"`, id], ["order-1", "not an operation ID"]]) {
    await page.keyboard.press("Escape");
    await page.getByRole("textbox", { name: "Operation ID" }).fill(pasted);
    await page.keyboard.press("Enter");
    await waitForText(page, "#record-body", shown);
  }
}

async function typedTextStays(page) {
  const [scope, key] = [UUID_KEY.toUpperCase(), "E621E1F8-C36C-495A-93FC-0C247A3E6E5F"];
  await order(scope, key);
  await open(page);
  await field(page, "state").selectOption("unknown");
  await search(page, { key }, 0);
  // The page tries the key in lowercase, which must not replace what was typed.
  await page.waitForFunction((key) => performance.getEntriesByType("resource").some(({ name }) => name.includes(key)), key.toLowerCase());
  assert.equal(await field(page, "key").inputValue(), key);
  await field(page, "state").selectOption("");
  await page.getByRole("button", { name: "Search", exact: true }).click();
  await rows(page, key).waitFor();

  await admin("records/purge", { filter: { scope } });
  await search(page, { scope }, 0);
  await waitForText(page, "#records-message", "No matching records");
  await waitForText(page, "#audit tbody tr", scope);
  assert.equal(await field(page, "scope").inputValue(), scope);
}

async function erasedScopeStays(page) {
  await order('"acme"', "quoted");
  await order("acme", "plain");
  await open(page);
  await search(page, { scope: '"acme"' }, 1);
  await admin("records/purge", { filter: { scope: '"acme"' } });

  await page.reload();
  await page.locator("#records-message", { hasText: /Loading|Searching/ }).waitFor({ state: "detached" });
  await page.locator("#audit-message", { hasText: /Loading|Searching/ }).waitFor({ state: "detached" });
  assert.equal(await field(page, "scope").inputValue(), '"acme"');
  await waitForText(page, "#audit tbody tr", "quoted");
  await page.locator("#bulk").click();
  await waitForText(page, "#change-description", "A purge affects 0 records");
  assert.deepEqual([await rows(page).count(), await suggestion(page).count()], [0, 0]);
}

async function blankScope(page) {
  await order("acc-1", "order-1");
  const searches = [];
  page.on("request", (request) => searches.push(new URL(request.url()).search));
  await open(page, "?scope=+");
  await waitForText(page, "#records-message", "No matching records");
  await waitForText(page, "#audit-message", "No matching entries");
  // The page would have started a similar search before this request.
  await page.evaluate(() => fetch("/healthz"));
  assert.ok(!searches.includes("?limit=1"), "no search without a filter is tried");
  assert.match(await page.locator("#records-message").innerText(), /scope source.*must match exactly/);
}

async function responseForm(page) {
  const { id } = await order("acc-1", "order-1", 502);
  await open(page, `?id=${id}`);
  await page.locator("#resolve").click();
  await page.getByLabel("Resolve as completed").check();
  const json = "Content-Type: application/json\n";
  const body = '{"id": 18446744073709551617,\n "name": "заказ"}';
  for (const [fields, message] of [
    [{}, "Status must be a number from 200 to 599"],
    [{ status: "201 Created" }, "Status must be a number from 200 to 599"],
    [{ status: "201" }, "The body is empty"],
    [{ body: "{" }, "the Content-Type is JSON, but the body is not"],
    [{ body, headers: `${json}Location /orders/7` }, "“Location /orders/7” must have the form"],
    [{ headers: `${json}Location: /заказы/7/` }, "percent-encode"],
    [{ headers: `${json}content-type: text/plain` }, '"content-type" is given more than once'],
    [{ headers: `${json}Set-Cookie: a=1` }, "never replayed"],
    [{ headers: `${json}Location: https://shop.example/orders/7\n\nLink: <a>\nLink: <b>` }, null],
  ]) {
    for (const [name, value] of Object.entries(fields)) await page.locator(`#change [name=${name}]`).fill(value);
    await page.locator("#change-apply").click();
    if (message) await waitForText(page, "#change-result", message);
  }
  await waitForText(page, "#record .history", "Resolved from unknown as completed");
  const replay = await order("acc-1", "order-1");
  const headers = ["content-type", "location", "link"].map((name) => replay.headers.get(name));
  assert.deepEqual([replay.status, ...headers, replay.body], [201, "application/json", "https://shop.example/orders/7", "<a>, <b>", body]);
}

module.exports = { pastedText, typedTextStays, erasedScopeStays, blankScope, responseForm };
