// Usage: node double_click.cjs PORT FORM GATEWAY_URL...
//
// Serves FORM and a sign-up handler on PORT. Through each gateway, Chromium submits the form with a quick
// double click and with a slow one. Prints a line for each gateway with what came of them.

const { randomUUID } = require("node:crypto");
const { once } = require("node:events");
const express = require("express");

const [port, form, ...gateways] = process.argv.slice(2);

// The second click comes while the browser is waiting for this path.
const PENDING_PATH = { quick: "/signup", slow: "/welcome" };

let accounts, beforeResponse;

const app = express();
app.use((request, response, next) => beforeResponse(request.path).then(next));
app.get("/", (request, response) => {
  response.cookie("visitor", randomUUID()).cookie("session", "anonymous");
  response.send(form.replace("{{ uuid }}", randomUUID()));
});
app.post("/signup", (request, response) => response.cookie("session", `user-${++accounts}`).redirect(303, "/welcome"));
app.get("/welcome", (request, response) => {
  response.send(`<h1>${request.headers.cookie.includes("session=user-") ? "signed in" : "signed out"}</h1>`);
});

async function doubleClick(browser, gateway, pendingPath) {
  accounts = 0;
  beforeResponse = async () => {};
  const page = await browser.newPage();
  page.setDefaultTimeout(120_000);
  await page.goto(gateway);
  await page.fill("[name=email]", "ann@example.com");
  const button = await page.locator("button").boundingBox();
  const click = () => page.mouse.click(button.x + 5, button.y + 5);

  let secondClick;
  beforeResponse = async (path) => {
    if (path !== pendingPath) return;
    beforeResponse = async () => {};
    // The browser may acknowledge a click only after the navigation that it starts, so do not wait for that.
    const cancelled = page.waitForEvent("requestfailed");
    secondClick = click();
    await cancelled;
  };
  await click();
  const state = await page.textContent("h1");
  await secondClick;
  await page.close();
  return `${accounts} created, ${state}`;
}

async function main() {
  const server = app.listen(port, "127.0.0.1");
  await once(server, "listening");
  const browser = await require("../browser/launch.cjs")();
  for (const gateway of gateways) {
    const results = [];
    for (const [speed, path] of Object.entries(PENDING_PATH)) {
      results.push(`${speed}: ${await doubleClick(browser, gateway, path)}`);
    }
    console.log(results.join("; "));
  }
  await browser.close();
  server.close().closeAllConnections();
}

main();
