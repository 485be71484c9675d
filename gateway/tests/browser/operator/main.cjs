// Runs one scenario of an operator's work in the dashboard. See tests/it/gateway/commands/operator.rs.
//
// Usage: node main.cjs SCENARIO DASHBOARD_URL GATEWAY_URL TOKEN READ_TOKEN SCREENSHOT_DIRECTORY

const assert = require("node:assert/strict");
const launch = require("../launch.cjs");

const scenarios = { ...require("./changes.cjs"), ...require("./views.cjs"), ...require("./input.cjs"), ...require("./outages.cjs") };

async function main() {
  const browser = await launch();
  try {
    const context = await browser.newContext({ viewport: { width: 1280, height: 900 } });
    context.setDefaultTimeout(60_000);
    const errors = [];
    context.on("weberror", (failure) => errors.push(failure.error().message));
    await scenarios[process.argv[2]](await context.newPage());
    assert.deepEqual(errors, []);
  } finally {
    await browser.close();
  }
}

main();
