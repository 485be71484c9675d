// Checks the page that `oncekey dashboard` serves, and purges a record. See tests/it/exactly_once/dashboard.rs.
//
// Usage: node without_gateway.cjs URL RESPONSE_BODY SCREENSHOT

const assert = require("node:assert/strict");
const launch = require("./launch.cjs");

const [url, responseBody, screenshot] = process.argv.slice(2);
const headers = { Authorization: `Bearer ${url.split("#token=")[1]}` };
const visibleText = async (locator) => (await locator.innerText()).replace(/\s+/g, " ").trim();

async function warnsOfLowerDurability(page) {
  const json = await (await page.request.get(new URL("/api/v1/status", url).href, { headers })).json();
  await page.route(({ pathname }) => pathname === "/api/v1/status", (route) => route.fulfill({ json }));
  for (const [level, label] of [["at_most_once_until_failover", /^a failover may lose records$/], ["best_effort", /^may lose records$/]]) {
    json.guarantee.state = level;
    await page.goto(url);
    await page.locator("#status-guarantee .warning", { hasText: label }).waitFor();
  }
}

async function check(page) {
  const errors = [];
  page.on("pageerror", (error) => errors.push(error.message));
  await page.goto(url);
  await page.getByText("No unknown or stuck operations").waitFor();
  assert.deepEqual(await page.locator("#alerts strong").allInnerTexts(),
    ["No unknown or stuck operations", "This page has not checked for recorded 5xx responses"]);
  assert.equal(await visibleText(page.locator("#status")), "Store healthy Store durability durable Access read-write");
  await page.locator("#store-records", { hasText: /^2$/ }).waitFor();
  const row = page.locator("#records tbody tr", { hasText: "order-1" });
  assert.match(await visibleText(row), /^completed .*\/orders 201 acc-1 order-1 .* – –$/);
  assert.doesNotMatch(await visibleText(page.locator("body")), /gateway|upstream|routes|at most once|other-namespace/i);
  await Promise.all([page.waitForRequest(/\/api\/v1\/metrics\?range=1h$/), page.getByLabel("1 h").check()]);
  await page.screenshot({ path: screenshot, fullPage: true });

  await row.getByRole("button").click();
  await page.locator("#record", { hasText: "Claimed in the application's own transaction" }).waitFor();
  await page.locator("#show-response").click();
  await page.locator("#record pre", { hasText: responseBody }).waitFor();
  await page.locator("#purge").click();
  await page.locator("#change-apply").click();
  await row.waitFor({ state: "detached" });
  await warnsOfLowerDurability(page);
  await Promise.all([page.waitForRequest(/\/api\/v1\/records\?.*status=5xx/), page.locator("#show-5xx").click()]);
  assert.deepEqual(errors, []);
}

(async () => {
  const browser = await launch();
  try {
    await check(await browser.newPage());
  } finally {
    await browser.close();
  }
})();
