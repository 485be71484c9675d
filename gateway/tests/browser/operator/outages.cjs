// Every notice names the part that has failed, and the page recovers by itself.

const assert = require("node:assert/strict");
const { open, order, rows, screenshot, search, waitForText } = require("./steps.cjs");

/** Checks that the alert at the top, both lists and the open record all begin with `title`. */
async function assertBlames(page, title) {
  const notices = await page.locator("#alerts li:first-child, .outage-notice").filter({ visible: true }).allInnerTexts();
  assert.deepEqual(notices.map((notice) => notice.slice(0, title.length)), Array(4).fill(title));
}

/** The Rust test waits for the line that this prints. */
async function stoppedGateway(page) {
  const { id } = await order("acc-1", "order-1", 502);
  await open(page, `?id=${id}`);
  await waitForText(page, "#record .details", "order-1");
  await waitForText(page, "#alerts li", "1 operation with an unknown outcome");

  console.log("stop the gateway");
  await waitForText(page, "#status-node", "not responding");
  await assertBlames(page, "This gateway is not responding");
  await screenshot(page, "stopped-gateway", { fullPage: true });
}

/** The Rust test waits for the lines that this prints. */
async function lockedTable(page) {
  const { id } = await order("acc-1", "order-1", 502);
  await page.clock.install();
  const tabs = [page, await page.context().newPage()];
  for (const tab of tabs) {
    await open(tab, `?id=${id}`);
    await waitForText(tab, "#record .details", "order-1");
    await waitForText(tab, "#alerts li", "1 operation with an unknown outcome");
  }

  console.log("lock the table");
  // Each tab's poll starts three reads, so the two tabs take all six of the browser's connections.
  const unanswered = new Set();
  page.context().on("request", (request) => /\/(records|audit)\?/.test(request.url()) && unanswered.add(request));
  page.context().on("response", (response) => unanswered.delete(response.request()));
  while (unanswered.size < 6) await page.context().waitForEvent("request");
  await page.clock.fastForward(10_000);
  for (const tab of tabs) {
    await tab.locator("#alerts li", { hasText: /is not (answering|responding)/ }).waitFor();
    await tab.waitForResponse("**/api/v1/status");
    await assertBlames(tab, "The store is not answering");
    assert.equal(await tab.locator("#status-node dd").innerText(), "ready");
  }
  await screenshot(page, "locked-table", { fullPage: true });

  console.log("release the table");
  for (const tab of tabs) await tab.locator("#record .outage-notice").waitFor({ state: "hidden" });
}

/** The Rust test waits for the line that this prints. */
async function hangingStore(page) {
  await order("acc-1", "order-1", 502);
  await open(page);
  await waitForText(page, "#alerts li", "1 operation with an unknown outcome");

  console.log("hold the store");
  await waitForText(page, "#status-store", "failing");
  for (const scope of ["acc-2", "acc-3", "acc-4", "acc-5"]) await search(page, { scope }, 0);
  // A poll fails if the searches hold all of the browser's connections.
  const poll = await page.waitForRequest("**/api/v1/status");
  assert.ok(await poll.response(), "the gateway's status is still read");
  await waitForText(page, "#alerts li", "The store is unavailable");
  await waitForText(page, "#alerts li", /1 operation with an unknown outcome.*may be out of date/);
}

/** The Rust test waits for the lines that this prints. */
async function outage(page) {
  await order("acc-1", "order-1", 502);
  await open(page);
  await waitForText(page, "#alerts li", "1 operation with an unknown outcome");
  await rows(page, "order-1").waitFor();
  const notice = page.getByRole("region", { name: "Records", exact: true }).getByText("this list may be out of date");
  const opacity = () => page.locator("#records").evaluate((table) => Number(getComputedStyle(table).opacity));

  console.log("stop the store");
  await waitForText(page, "#status-store", "failing");
  assert.ok(await notice.isVisible());
  assert.ok(await opacity() < 1);
  await page.waitForResponse((response) => response.url().includes("state=unknown") && response.status() === 503);
  // The page does not repeat this failed search, so only the store's recovery can make it load the list again.
  await page.route("**/api/v1/records?limit=20", (route) => route.fulfill({ status: 400 }));
  await page.getByRole("button", { name: "Search", exact: true }).click();
  await waitForText(page, "#records-message", "HTTP 400");
  await page.unrouteAll();
  assert.match(await page.locator("#alerts").innerText(), /1 operation with an unknown outcome.*may be out of date/);

  console.log("start the store");
  await notice.waitFor({ state: "hidden" });
  assert.equal(await opacity(), 1);
  await page.locator("#records-message").waitFor({ state: "hidden" });
}

async function searchDuringOutage(page) {
  await order("acc-1", "order-1");
  await open(page);
  await rows(page, "order-1").waitFor();
  await page.route("**/api/v1/records?scope=*", (route) => route.fulfill({ status: 503 }));
  await search(page, { scope: "acc-1" }, 0);
  await waitForText(page, "#records-message", "HTTP 503");
  await page.unrouteAll();

  // The page repeats the search by itself. Only a record that appears after the first answer is new to the operator.
  await rows(page, "order-1").waitFor();
  await order("acc-1", "order-2");
  await page.evaluate(() => document.dispatchEvent(new Event("recordschange")));
  assert.match(await rows(page, "order-2").innerText(), /after your search/);
  assert.doesNotMatch(await rows(page, "order-1").innerText(), /after your search/);
  await screenshot(page, "search-during-outage", { fullPage: true });
}

module.exports = { stoppedGateway, lockedTable, hangingStore, outage, searchDuringOutage };
