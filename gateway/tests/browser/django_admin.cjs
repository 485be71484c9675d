// Resolves one operation each way, and a recorded 500, in Django's admin. See tests/it/exactly_once/django_admin.rs.
//
// Usage: node django_admin.cjs URL SCREENSHOT_DIRECTORY

const assert = require("node:assert/strict");
const launch = require("./launch.cjs");

const [url, screenshots] = process.argv.slice(2);
const screenshot = (page, name) => page.screenshot({ path: `${screenshots}/django-admin-${name}.png`, fullPage: true });
const row = (page, path) => page.locator("#result_list tbody tr", { hasText: path });

async function confirm(page, reason) {
  await page.getByLabel("Reason").fill(reason);
  await page.getByRole("checkbox").check();
  await page.getByRole("button", { name: "Resolve as" }).click();
}

async function check(context) {
  const errors = [];
  context.on("weberror", (error) => errors.push(error.error().message));
  context.on("response", (response) => response.status() >= 400 && errors.push(response.url()));
  const page = await context.newPage();
  await page.goto(`${url}/admin/`);
  await page.getByLabel("Username").fill("root");
  await page.getByLabel("Password").fill("secret");
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByRole("link", { name: "Unknown operations" }).click();
  await row(page, "/orders/1/pay").waitFor();
  assert.doesNotMatch(await page.content(), /secret-key/);
  await screenshot(page, "list");

  // A second tab is about to make the opposite decision.
  const stale = await context.newPage();
  await stale.goto(page.url());
  await row(stale, "/orders/1/pay").getByRole("link", { name: "It had no effect" }).click();
  await stale.locator("#consequence", { hasText: "it happens twice" }).waitFor();
  await screenshot(stale, "failed");

  await row(page, "/orders/1/pay").getByRole("link", { name: "It took effect" }).click();
  await page.locator("#consequence", { hasText: "it is lost" }).waitFor();
  await page.getByLabel("Status").fill("201");
  await page.getByLabel("Body").fill('{"id": 1}');
  await screenshot(page, "completed");
  await confirm(page, "order 1 is paid");
  await page.getByText("Retries get your response").waitFor();

  await confirm(stale, "no payment");
  await stale.getByText("Nothing was changed").waitFor();
  await screenshot(stale, "stale");

  await row(page, "/orders/2/pay").getByRole("link", { name: "It had no effect" }).click();
  await confirm(page, "no payment");
  await page.getByText("The next retry executes it").waitFor();
  await page.getByText("No operation is unknown").waitFor();

  await page.setViewportSize({ width: 390, height: 800 });
  assert.ok((await page.locator("#searchbar").boundingBox()).width > 150, "the search box has room on a phone");
  await page.getByLabel("Include recorded 5xx").check();
  await page.getByRole("button", { name: "Search" }).click();
  await row(page, "/orders/3/pay").getByText("recorded 500").waitFor();
  await screenshot(page, "phone-list");
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
  await row(page, "/orders/3/pay").getByRole("link", { name: "It took effect" }).click();
  await page.getByLabel("Status").fill("201");
  await page.getByLabel("Body").fill('{"id": 3}');
  await screenshot(page, "phone-completed");
  await confirm(page, "order 3 is paid");
  await page.getByText("Retries get your response").waitFor();
  assert.deepEqual(errors.filter((error) => !error.endsWith("/favicon.ico")), []);
}

(async () => {
  const browser = await launch();
  try {
    await check(await browser.newContext());
  } finally {
    await browser.close();
  }
})();
