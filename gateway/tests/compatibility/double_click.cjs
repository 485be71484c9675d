// Usage: node double_click.cjs PORT FORM GATEWAY_URL...
//
// Serves FORM and a sign-up handler on PORT. Through each gateway, Chromium submits the form with a quick
// double click and with a slow one. Prints a line for each gateway with what came of them.

const { randomUUID } = require("node:crypto");
const { once } = require("node:events");
const net = require("node:net");
const { pipeline } = require("node:stream");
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

// Relays connections to the gateway. Emits "sent PATH" for each request, and "closed PATH" when the browser closes
// the connection after it. The browser's own events come too early to tell what has happened on the network.
async function startRelay(gateway) {
  const { hostname, port } = new URL(gateway);
  const relay = net.createServer((client) => {
    let path;
    client.on("data", (chunk) => {
      const requestLine = /^(?:GET|POST) (\S+)/.exec(chunk);
      if (!requestLine) return;
      path = requestLine[1];
      relay.emit(`sent ${path}`);
    });
    client.on("close", () => relay.emit(`closed ${path}`));
    pipeline(client, net.connect(port, hostname), client, () => {});
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  return relay;
}

async function doubleClick(browser, gateway, pendingPath) {
  accounts = 0;
  beforeResponse = async () => {};
  const page = await browser.newPage();
  page.setDefaultTimeout(120_000);
  const relay = await startRelay(gateway);
  await page.goto(`http://127.0.0.1:${relay.address().port}`);
  await page.fill("[name=email]", "ann@example.com");
  const button = await page.locator("button").boundingBox();
  const click = () => page.mouse.click(button.x + 5, button.y + 5);

  let secondClick;
  beforeResponse = async (path) => {
    if (path !== pendingPath) return;
    beforeResponse = async () => {};
    // The browser may acknowledge a click only after the navigation that it starts, so do not wait for that.
    const resubmitted = Promise.all([once(relay, `closed ${path}`), once(relay, "sent /signup")]);
    secondClick = click();
    await resubmitted;
  };
  await click();
  const state = await page.textContent("h1");
  await secondClick;
  await page.close();
  relay.close();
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
