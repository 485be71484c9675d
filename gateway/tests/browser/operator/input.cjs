// What an operator types or pastes finds the record, reaches the replay unchanged, or gets a message with the cause.

const assert = require("node:assert/strict");
const { field, open, order, rows, search, waitForText } = require("./steps.cjs");

const UUID_KEY = "0f0e0d0c-0b0a-4908-8706-050403020100";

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
    await search(page, { [name]: pasted }, 1);
    assert.equal(await field(page, name).inputValue(), found);
    assert.equal(await rows(page).locator("td").nth(name === "scope" ? 3 : 4).innerText(), found);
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

module.exports = { pastedText, responseForm };
