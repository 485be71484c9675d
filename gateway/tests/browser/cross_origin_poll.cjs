// Places a slow order from a page on another origin, polls for its response and prints that.
//
// Usage: node cross_origin_poll.cjs API_PORT GATEWAY_URL
//
// The page comes directly from the API's port, so the gateway is another origin.

const { once } = require("node:events");
const { createServer } = require("node:http");
const launch = require("./launch.cjs");

const [port, gateway] = process.argv.slice(2);
const origin = `http://127.0.0.1:${port}`;
const order = Promise.withResolvers();

// Like an API with Flask-CORS, adds CORS headers to every response, but answers 404 for a URL without a route.
async function api(request, response) {
  response.setHeader("Access-Control-Allow-Origin", origin);
  response.setHeader("Access-Control-Allow-Headers", "Idempotency-Key, Prefer, X-Account-Id");
  if (!["/", "/orders"].includes(request.url)) return response.writeHead(404).end();
  if (request.method !== "POST") return response.writeHead(200, { "Content-Type": "text/html" }).end();
  await order.promise;
  response.writeHead(201).end("paid");
}

// Runs in the page.
async function orderAndPoll(gateway) {
  const headers = { "X-Account-Id": "acc-1" };
  let response = await fetch(`${gateway}/orders`, { method: "POST", headers: { ...headers, "Idempotency-Key": "k" } });
  await window.finishOrder();
  while (response.status === 202) {
    response = await fetch(gateway + response.headers.get("Location"), { headers: { ...headers, Prefer: "wait=5" } });
  }
  return `${response.status} ${await response.text()}`;
}

async function main() {
  await once(createServer(api).listen(port, "127.0.0.1"), "listening");
  const browser = await launch();
  try {
    const page = await browser.newPage();
    await page.exposeFunction("finishOrder", order.resolve);
    await page.goto(origin, { timeout: 0 });
    console.log(await page.evaluate(orderAndPoll, gateway));
  } finally {
    await browser.close();
  }
  process.exit();
}

main();
