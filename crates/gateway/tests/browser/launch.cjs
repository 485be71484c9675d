// Exports a function that starts Chromium.

const { existsSync } = require("node:fs");
const { chromium } = require("playwright-core");

// Returns the Chromium on PATH, or undefined if the test setup installed Playwright's own build.
function findChromium() {
  if (process.env.PLAYWRIGHT_BROWSERS_PATH) return undefined;
  return process.env.PATH.split(":").map((directory) => `${directory}/chromium`).find(existsSync);
}

module.exports = (options = {}) => chromium.launch({ executablePath: findChromium(), ...options });
