// Checks that the page marks a resumable operation, never resolves it as failed, and never purges its step.
// See tests/it/exactly_once/dashboard.rs.
//
// Usage: node resumable_operation.cjs URL SCREENSHOT

const assert = require("node:assert/strict");
const launch = require("./launch.cjs");

const [url, screenshot] = process.argv.slice(2);

async function check(page) {
  const capture = (name) => page.screenshot({ path: screenshot.replace(".png", `-${name}.png`) });
  const row = (key) => page.locator("#records tbody tr", { hasText: key });
  await page.goto(url);
  assert.match(await row("cart-1").innerText(), /resumable/);
  assert.doesNotMatch(await row("at-most-once").innerText(), /resumable/);

  await row("cart-1").getByRole("button").click();
  await page.locator("#record .cause", { hasText: "may have charged the customer" }).waitFor();
  await capture("record");
  await page.locator("#resolve").click();
  await page.locator("#change-description", { hasText: "completed with a 4xx" }).waitFor();
  assert.ok(await page.getByLabel("Resolve as failed").isHidden());
  assert.match(await page.locator("#change-effect").innerText(), /make sure that it has ended/);
  await capture("resolve");
  await page.locator("#change-cancel").click();
  await page.locator("#record .close").click();

  await page.locator("#search [name=older_than]").fill("1ms");
  await Promise.all([page.waitForResponse(/records\?older_than/), page.locator("#search .primary").click()]);
  await row("[step]").waitFor();
  await page.locator("#bulk").click();
  await page.getByLabel("Resolve as failed").check();
  assert.match(await page.locator("#change-description").innerText(), /found 2 records.*leaves out 1 resumable operation/);
  await capture("bulk");
  await page.getByRole("button", { name: "Resolve 1 record" }).click();
  await page.locator("#change-result", { hasText: /Resolved 1 of 1 record.*leaves out 1 resumable operation/ }).waitFor();
  await page.locator("#change-cancel").click();

  await row("[step]").getByRole("button").click();
  await page.locator("#purge").click();
  await page.locator("#change-apply").click();
  await page.locator("#change-result.error", { hasText: /is a step.*Nothing was changed/ }).waitFor();
  await capture("purge-step");
}

(async () => {
  const browser = await launch();
  try {
    await check(await browser.newPage());
  } finally {
    await browser.close();
  }
})();
