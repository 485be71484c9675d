// Finds and resolves a recorded 500 in the dashboard. See tests/it/gateway/commands/recorded_errors.rs.
//
// Usage: node recorded_error.cjs URL RESTARTED_GATEWAY_URL SCREENSHOT_DIRECTORY

const assert = require("node:assert/strict");
const launch = require("./launch.cjs");

const [url, restartedUrl, screenshots] = process.argv.slice(2);
const screenshot = (page, name) => page.screenshot({ path: `${screenshots}/recorded-error-${name}.png` });
const row = (page, key) => page.locator("#records tbody tr", { hasText: key });

async function openResolveDialog(context) {
  const page = await context.newPage();
  await page.goto(url);
  await row(page, "paid").waitFor();
  const banner = page.locator("#alerts .warning", { hasText: "A 5xx was recorded or replayed 2 times" });
  await banner.waitFor();
  assert.ok(await page.getByText("No unknown or stuck operations").isHidden());
  await screenshot(page, "banner");
  await banner.getByRole("button", { name: "Show records" }).click();
  await row(page, "paid").waitFor({ state: "detached" });
  assert.match(await row(page, "charged").innerText(), /^recorded 5xx\s.*\s500 until \w+ \d/s);
  await screenshot(page, "list");
  await row(page, "charged").getByRole("button").click();
  await page.locator("#resolve").click();
  return page;
}

/** A restarted gateway has counted nothing, although the order is still blocked. */
async function claimsOnlyWhatItHasChecked(context) {
  const page = await context.newPage();
  await page.goto(restartedUrl);
  const banner = page.locator("#alerts .ok");
  assert.equal(await banner.locator("strong").innerText(), "No unknown or stuck operations");
  await row(page, "paid").waitFor();
  await screenshot(page, "restarted");
  await banner.getByRole("button", { name: "Search for other 5xx" }).click();
  await row(page, "paid").waitFor({ state: "detached" });
  await row(page, "charged").waitFor();
  await page.close();
}

async function check(context) {
  const errors = [];
  context.on("weberror", (error) => errors.push(error.error().message));

  await claimsOnlyWhatItHasChecked(context);

  // A second tab is about to make the opposite decision.
  const stale = await openResolveDialog(context);
  await stale.getByLabel("Resolve as failed").check();
  await stale.locator("#change-effect", { hasText: "If you have refunded" }).waitFor();
  await screenshot(stale, "failed");

  const page = await openResolveDialog(context);
  await page.getByLabel("Resolve as completed").check();
  await page.locator("#change [name=status]").fill("201");
  await page.locator("#change [name=body]").fill('{"id":7}');
  await page.locator("#change-apply").click();
  await page.locator("#record", { hasText: "Resolved from completed as completed" }).waitFor();
  await row(page, "charged").waitFor({ state: "detached" });

  await stale.locator("#change-apply").click();
  await stale.locator("#change-result", { hasText: "Nothing was changed" }).waitFor();
  assert.deepEqual(errors, []);
}

(async () => {
  const browser = await launch();
  try {
    await check(await browser.newContext());
  } finally {
    await browser.close();
  }
})();
