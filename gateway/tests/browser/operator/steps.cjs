// What a client, a colleague and the operator do in the scenarios.

const assert = require("node:assert/strict");

const [dashboard, gateway, token, readToken, screenshots] = process.argv.slice(3);

/**
 * Sends an order, to which the upstream responds with `status`. A 502 leaves it unknown, and a 429 failed. `scope` is an
 * account, or the headers that name the caller and script the upstream.
 */
async function order(scope, key, status = 201, body = "{}") {
  const caller = typeof scope === "string" ? { "X-Account-Id": scope } : scope;
  const headers = { ...caller, "Idempotency-Key": key, "X-Test-Status": status, "Content-Type": "application/json" };
  const response = await fetch(`${gateway}/orders`, { method: "POST", headers, body });
  return {
    id: response.headers.get("oncekey-operation-id"),
    status: response.status,
    isReplay: response.headers.has("idempotent-replayed"),
    headers: response.headers,
    body: await response.text(),
  };
}

/** Calls the admin API, as another page would. */
async function admin(path, body) {
  const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
  const response = await fetch(`${dashboard}/api/v1/${path}`, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) });
  assert.equal(response.status, 200);
  return response.json();
}

/** Sends `count` orders whose outcome is unknown, with the keys `order-0` and up. */
async function unknownOrders(scope, count) {
  for (let number = 0; number < count; number++) await order(scope, `order-${number}`, 502);
}

const storedKeys = async (query = "") => (await admin(`records${query}`)).records.map(({ key }) => key).sort();

const open = (page, query = "", secret = token) => page.goto(`${dashboard}/${query}#token=${secret}`);
const field = (page, name) => page.locator(`#search [name=${name}]`);
const rows = (page, text = "") => page.locator("#records tbody tr", { hasText: text });
const waitForText = (page, selector, text) => page.locator(selector, { hasText: text }).waitFor();
const screenshot = (page, name, options) => page.screenshot({ path: `${screenshots}/${name}.png`, ...options });

/** Makes the page poll now instead of in five seconds, and waits until it has started its reads of the store. */
async function poll(page) {
  const read = page.waitForRequest("**/api/v1/records?state=unknown&limit=50");
  await page.evaluate(() => document.dispatchEvent(new Event("visibilitychange")));
  await read;
  await page.evaluate(() => fetch("/healthz").then((response) => response.text()));
}

/** Fills in the search form, and waits until `count` records are listed. */
async function search(page, filter, count) {
  for (const [name, value] of Object.entries({ scope: "", key: "", ...filter })) await field(page, name).fill(value);
  await page.keyboard.press("Enter");
  await page.waitForFunction((count) => document.querySelectorAll("#records:not([hidden]) tbody tr").length === count, count);
}

/**
 * Delays the answer to the next request that `matches`, as a slow connection does. The server has handled the request
 * once `handled` resolves, and the page has received the answer once `release()` resolves.
 */
async function delayAnswer(page, matches) {
  const [handled, released] = [Promise.withResolvers(), Promise.withResolvers()];
  let delayed;
  await page.route("**/api/v1/**", async (route) => {
    if (delayed || !matches(route.request())) return route.fallback();
    delayed = route.request();
    const response = await route.fetch();
    handled.resolve();
    await released.promise;
    return route.fulfill({ response });
  });
  async function release() {
    released.resolve();
    // There is no response if the page has aborted the request.
    await (await delayed.response())?.finished();
    // The page handles the answer before that of a later request.
    await page.evaluate(() => fetch("/healthz").then((response) => response.text()));
  }
  return { handled: handled.promise, release };
}

module.exports = {
  admin, dashboard, delayAnswer, field, open, order, poll, readToken, rows, screenshot, search, storedKeys, token, unknownOrders,
  waitForText,
};
