// Checks that the dashboard reports a stuck transaction, which has no record. See tests/it/exactly_once/dashboard.rs.
//
// Usage: node stuck_transaction.cjs URL SCREENSHOT

const assert = require("node:assert/strict");
const launch = require("./launch.cjs");

const [url, screenshot] = process.argv.slice(2);

(async () => {
  const browser = await launch();
  try {
    const page = await browser.newPage();
    await page.goto(url);
    await page.locator("#alerts li.warning", { hasText: /An operation has been running for \d+ min/ }).waitFor();
    assert.ok(await page.locator("#alerts .ok").isHidden());
    await page.screenshot({ path: screenshot, fullPage: true });
  } finally {
    await browser.close();
  }
})();
