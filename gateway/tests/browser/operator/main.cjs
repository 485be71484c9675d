// Runs one scenario of an operator's work in the dashboard. See tests/it/gateway/commands/operator.rs.
//
// Usage: node main.cjs SCENARIO DASHBOARD_URL GATEWAY_URL TOKEN READ_TOKEN

const assert = require("node:assert/strict");
const launch = require("../launch.cjs");

const scenarios = { ...require("./changes.cjs"), ...require("./views.cjs"), ...require("./input.cjs") };

async function main() {
  const browser = await launch();
  try {
    const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
    page.setDefaultTimeout(60_000);
    const errors = [];
    page.on("pageerror", (error) => errors.push(error.message));
    await scenarios[process.argv[2]](page);
    assert.deepEqual(errors, []);
  } finally {
    await browser.close();
  }
}

main();
