// The page shows what its URL names, from the latest answer, and marks what may be outdated.

const assert = require("node:assert/strict");
const { admin, dashboard, delayAnswer, field, open, order, poll, readToken, rows, screenshot, search, token, unknownOrders, waitForText } = require("./steps.cjs");

async function lateRecord(page) {
  const first = await order("acc-1", "order-a");
  const second = await order("acc-1", "order-b");
  await open(page);
  const answer = await delayAnswer(page, (request) => request.url().includes(`/records/${first.id}`));
  await rows(page, "order-a").getByRole("button").click();
  await answer.handled;
  await page.keyboard.press("Escape");
  await rows(page, "order-b").getByRole("button").click();
  await waitForText(page, "#record .details", "order-b");

  await answer.release();
  assert.match(await page.locator("#record .details").innerText(), /order-b/);
  assert.equal(await page.locator("#record-title").innerText(), `Record ${second.id}`);
  await page.locator("#purge").click();
  await waitForText(page, "#change .details", new RegExp(`acc-1.*order-b.*${second.id}`));
}

async function listFollowsStore(page) {
  await open(page);
  await waitForText(page, "#records-message", "The store has no records");
  await order("acc-1", "order-1");
  await rows(page, "order-1").waitFor();

  // A list of several pages stays still, and says how old it is.
  for (let number = 2; number <= 21; number++) await order("acc-1", `order-${number}`);
  await page.getByRole("button", { name: "Load more" }).click();
  await rows(page).nth(20).waitFor();
  await waitForText(page, "#records-age", /^Read [1-9]\d* s ago/);
}

async function listKeepsPages(page) {
  await unknownOrders("acc-1", 65);
  await open(page, "?scope=acc-1");
  for (const count of [40, 60]) {
    await page.locator("#records-more").click();
    await rows(page).nth(count - 1).waitFor();
  }
  await rows(page).nth(50).getByRole("button").click();
  await page.locator("#resolve").click();
  await page.getByLabel("Resolve as failed").check();
  await page.locator("#change-apply").click();
  await page.waitForFunction(() => document.querySelectorAll("#records .badge.error").length < 60);
  assert.equal(await rows(page).count(), 60);
  assert.match(await rows(page).nth(50).innerText(), /^failed/);
}

async function slowSignIn(page) {
  await order("acc-1", "order-1", 502);
  await page.clock.install();
  await open(page, "", "wrong");
  await waitForText(page, "#token", "Invalid token.");
  await page.clock.fastForward(20_000);
  await page.getByRole("textbox", { name: "Token" }).fill(token);
  await page.keyboard.press("Enter");
  await rows(page, "order-1").waitFor();

  await order("acc-1", "order-2");
  await rows(page, "order-2").waitFor();
}

async function slowSearch(page) {
  await order("acc-1", "order-1", 502);
  let searches = 0;
  let isSlow = () => false;
  // Report the search as slow. A real scan would need a million records for that.
  await page.route("**/api/v1/records?scope=acc-1&*", async (route) => {
    searches++;
    const response = await route.fetch();
    const durationMs = isSlow() ? 2000 : 1;
    const timing = response.headers()["server-timing"]?.replace(/\d+/, durationMs);
    await route.fulfill({ response, headers: { ...response.headers(), "server-timing": timing ?? "" } });
  });
  await open(page, "?scope=acc-1");
  await rows(page, "order-1").waitFor();

  // One slow read among fast ones has only waited for a lock.
  const delayed = Promise.withResolvers();
  isSlow = () => {
    isSlow = () => false;
    delayed.resolve();
    return true;
  };
  await delayed.promise;
  await order("acc-1", "order-2");
  await rows(page, "order-2").waitFor();

  isSlow = () => true;
  await open(page, "?scope=acc-1&key=");
  await waitForText(page, "#records-age", "does not refresh by itself");
  await order("acc-1", "order-3");
  const earlierSearches = searches;
  await poll(page);
  assert.equal(searches, earlierSearches);
  await screenshot(page, "slow-search", { fullPage: true });
  await page.locator("#records-age").getByRole("button", { name: "Refresh" }).click();
  await rows(page, "order-3").waitFor();
}

async function longNames(page) {
  const names = ["a-eu", "b-eu", "b-us"].map((end) => `organizations/acme-holdings/accounts/production-${end}`);
  for (const name of names) {
    await order(name, name.replaceAll("/", "-"), 502);
    await order(name, "0f0e0d0c-0b0a-4908-8706-050403020100");
    await order(name, "0f0e0d0c-0b0a-4908-8706-050403020100", 201, '{"other":1}');
    await admin("records/purge", { filter: { scope: name, state: "completed" } });
  }
  await open(page);
  for (const width of [1280, 800, 360]) {
    await page.setViewportSize({ width, height: 900 });
    for (const table of ["attention", "scopes", "records", "audit"]) {
      await page.locator(`#${table} tr`, { hasText: "acme-holdings" }).nth(2).waitFor();
      const overflows = await page.locator(`#${table} :is(td, bdi)`)
        .evaluateAll((nodes) => nodes.filter((node) => node.scrollWidth > node.clientWidth).length);
      assert.equal(overflows, 0, `#${table} at a width of ${width}`);
    }
    await screenshot(page, `long-names-${width}`, { fullPage: true });
  }
}

async function urlHoldsView(page) {
  const { id } = await order("acc 1&x", "order-1");
  await order("acc-2", "order-2");
  await open(page);
  await search(page, { scope: "acc 1&x" }, 1);
  await rows(page).getByRole("button").click();
  await waitForText(page, "#record .details", id);

  await page.reload();
  await waitForText(page, "#record .details", id);
  assert.equal(await field(page, "scope").inputValue(), "acc 1&x");
  assert.equal(new URL(page.url()).search, `?scope=acc+1%26x&id=${id}`);
  await page.locator("#purge").click();

  await page.goBack();
  await rows(page, "order-1").waitFor();
  assert.equal(await page.locator("dialog[open]").count(), 0);
  assert.equal(await rows(page).count(), 1);
  await page.goForward();
  await waitForText(page, "#record .details", id);
  await page.goBack();
  await page.goBack();
  await rows(page, "order-2").waitFor();
  assert.equal(await field(page, "scope").inputValue(), "");
}

async function threeOutcomes(page) {
  const responses = [await order("acc-1", "k"), await order("acc-1", "k"), await order("acc-1", "k", 201, '{"other":1}')];
  assert.deepEqual(responses.map(({ status }) => status), [201, 201, 409]);
  await open(page);
  for (const name of ["Executed", "Replayed", "Key reused"]) {
    await waitForText(page, "#totals > div", new RegExp(`^${name}133.3% of all$`));
    await waitForText(page, "#chart-requests .legend", name);
  }
  // The three values are equal, so lines would cover each other.
  await page.waitForFunction(() => {
    const canvas = document.querySelector("#chart-requests canvas");
    const pixels = new Uint32Array(canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height).data.buffer);
    return ["blue", "green", "red"].every((color) => {
      const [, red, green, blue] = getComputedStyle(canvas).getPropertyValue(`--${color}`).match(/#(..)(..)(..)/);
      return pixels.includes(Number.parseInt(`ff${blue}${green}${red}`, 16));
    });
  });
}

async function auditLogAndSignOut(page) {
  const { id } = await order("acc-1", "order-1");
  await open(page, `?id=${id}`, readToken);
  await waitForText(page, "#record .read-only-notice", "read-only");
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByRole("textbox", { name: "Token" }).waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
  assert.equal(await rows(page).count(), 0);

  // The link differs from the page's URL only in its fragment.
  await open(page);
  await waitForText(page, "#status-role", "read-write");
  await rows(page, "order-1").getByRole("button").click();
  await page.locator("#purge").click();
  await page.getByLabel("Reason", { exact: true }).fill("<b>account closed</b>");
  await page.locator("#change-apply").click();
  await waitForText(page, "#record-body", /Purged while completed.*<b>account closed<\/b>/);
  await page.keyboard.press("Escape");
  await waitForText(page, "#audit tbody tr", /Purged while completed.*acc-1.*order-1<b>account closed<\/b>/);
  assert.ok(!page.url().includes(token));
  await search(page, { scope: "acc-2" }, 0);
  await waitForText(page, "#audit-message", "No matching entries.");
}

async function escapeAtSignIn(page) {
  const { id } = await order("acc-1", "order-1");
  // Wait for the prompt without a locator. The browser counts a locator's script as a user's action, after which Escape
  // closes only the dialog on top.
  await page.addInitScript(() => {
    new MutationObserver(() => document.querySelector("#token[open]") && console.log("prompt")).observe(document, { subtree: true, attributes: true });
  });
  await Promise.all([page.waitForEvent("console", (message) => message.text() === "prompt"), page.goto(`${dashboard}/?id=${id}`)]);
  await page.keyboard.press("Escape");
  await page.getByRole("textbox", { name: "Token" }).fill(token);
  await page.keyboard.press("Enter");
  await waitForText(page, "#record[open] .details", "order-1");
  await screenshot(page, "escape-at-sign-in");
  await page.keyboard.press("Escape");
  await page.waitForURL((url) => url.search === "");
}

async function backAfterSignOut(page) {
  await order("acc-1", "order-1");
  await open(page);
  await rows(page).getByRole("button").click();
  await page.getByLabel("Close").click();
  await page.waitForURL((url) => url.search === "");
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByRole("textbox", { name: "Token" }).waitFor();

  await page.goBack();
  await waitForText(page, "#token", "Sign in");
  assert.deepEqual(await page.locator("dialog[open]").evaluateAll((dialogs) => dialogs.map(({ id }) => id)), ["token"]);
  await page.getByRole("textbox", { name: "Token" }).fill(token);
  await page.keyboard.press("Enter");
  await waitForText(page, "#record .details", "order-1");
}

async function indentedBody(page) {
  const { id } = await order("acc-1", "order-1", 502);
  await admin(`records/${id}/resolve`, { as: "completed", response: { status: 201, body: "a\r\n\tb\n\t\tc\r\u202e" } });
  await open(page, `?id=${id}`);
  await page.locator("#show-response").click();
  assert.equal(await page.locator("#record pre").textContent(), "201\n\na\n\tb\n\t\tc\\u{d}\\u{202e}");
}

async function responseNotStored(page) {
  const large = { "X-Account-Id": "acc-1", "X-Test-Body-Bytes": 2_000_000 };
  for (const status of [201, 500]) {
    const { id } = await order(large, `order-${status}`, status);
    await order(large, `order-${status}`);
    // The count of retries reaches the store a little later.
    while ((await admin(`records/${id}`)).replays === 0);
    await open(page, `?id=${id}`);
    await page.locator("#show-response").click();
    await page.locator("#record pre").waitFor();
    const text = await page.locator("#record-body").innerText();
    assert.match(text, /Retries get 409 response-not-stored.*max_response_size/);
    assert.doesNotMatch(text, /Retries get the recorded|was replayed|streamed and not stored/);
  }
}

async function auditLogNamesSource(page) {
  const { id } = await order("42", "order-1");
  await order({ "X-Partner-Id": "42" }, "order-1");
  await admin("records/purge", { filter: { scope: "42", scope_source: "header:X-Account-Id" } });
  await open(page, `?scope=42&id=${id}`);
  for (const selector of ["#audit tbody tr", "#record .details"]) {
    assert.match(await page.locator(selector).textContent(), /42 from header:X-Account-Id/);
  }
}

async function attentionNamesSources(page) {
  await order("42", "order-1", 502);
  await order({ "X-Partner-Id": "42" }, "order-1", 502);
  await open(page);
  const scopes = page.locator("#attention tbody td:nth-child(4)");
  await scopes.nth(1).waitFor();
  assert.deepEqual(await scopes.allTextContents(), ["42 from header:X-Partner-Id", "42 from header:X-Account-Id"]);
  await screenshot(page, "attention-with-two-sources");
}

async function searchFindsBothSources(page) {
  await order("42", "order-1");
  await order({ "X-Partner-Id": "42" }, "order-1");
  await open(page, "?scope=42&key=order-1");
  await rows(page).first().waitFor();
  const scopes = await page.locator("#records tbody td:nth-child(4)").allTextContents();
  assert.deepEqual(scopes, ["42 from header:X-Partner-Id", "42 from header:X-Account-Id"]);
  await screenshot(page, "search-with-two-sources", { fullPage: true });
}

module.exports = {
  lateRecord, listFollowsStore, listKeepsPages, slowSignIn, slowSearch, longNames, urlHoldsView, threeOutcomes,
  auditLogAndSignOut, backAfterSignOut, indentedBody, responseNotStored, auditLogNamesSource, escapeAtSignIn,
  attentionNamesSources, searchFindsBothSources,
};
