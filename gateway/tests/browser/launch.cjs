// Exports a function that starts Chromium.

const { existsSync } = require("node:fs");
const { chromium } = require("playwright-core");

// Returns Playwright's Chromium if the test setup installed it, or else the one on PATH. Without a path, Playwright would
// start its headless shell, whose back/forward cache is off.
function findChromium() {
  if (process.env.PLAYWRIGHT_BROWSERS_PATH) return chromium.executablePath();
  return process.env.PATH.split(":").map((directory) => `${directory}/chromium`).find(existsSync);
}

module.exports = (options = {}) => chromium.launch({ executablePath: findChromium(), ...options });
