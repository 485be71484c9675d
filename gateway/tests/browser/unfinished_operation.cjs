// Checks that the page tells a value of `run_then` from an ordinary 202, and counts what a bulk purge would delete or
// leave. See tests/it/exactly_once/dashboard.rs.
//
// Usage: node unfinished_operation.cjs URL SCREENSHOT

const assert = require("node:assert/strict");
const launch = require("./launch.cjs");

const [url, screenshot] = process.argv.slice(2);

async function check(page) {
  await page.goto(url);
  const state = (key) => page.locator("#records tbody tr", { hasText: key }).getByRole("button");
  assert.deepEqual([await state("pending").innerText(), await state("accepted").innerText()], ["unfinished", "completed"]);

  await state("pending").click();
  await page.locator("#purge").click();
  assert.match(await page.locator("#change-description").innerText(), /no final response.*charge/);
  await page.locator("#change-cancel").click();
  await page.locator("#record .close").click();

  await page.locator("#search [name=scope]").fill("acc-1");
  await Promise.all([page.waitForResponse(/records\?scope=acc-1/), page.locator("#search .primary").click()]);
  await state("pending").waitFor();
  await page.locator("#bulk").click();
  await page.getByLabel("Purge", { exact: true }).check();
  const description = await page.locator("#change-description").innerText();
  assert.match(description, /affects 2 records, including 0 with an unknown outcome and 1 unfinished operation of run_then/);
  assert.match(description, /leaves out 1 record whose scope source cannot be told/);
  await page.screenshot({ path: screenshot });
  await page.locator("#change-apply").click();
  await page.locator("#change-result", { hasText: /Purged 2 of 2 records.*leaves out 1 record/ }).waitFor();
}

(async () => {
  const browser = await launch();
  try {
    await check(await browser.newPage());
  } finally {
    await browser.close();
  }
})();
