// Usage: node driver.cjs SOURCE [browser]
//
// SOURCE is JavaScript that defines `createOrder`. This program calls that function for each HTTP
// request from the test, and responds with JSON in the shape of a Rust `Result`. With `browser`, the
// function runs in Chromium, in a page loaded from the request's `origin`.

const { createServer } = require("node:http");
const { json } = require("node:stream/consumers");

const [source, mode] = process.argv.slice(2);

function inNode() {
  // The body of a function cannot import.
  const script = source.replace(/^import (\w+) from (".*");$/gm, "const $1 = require($2).default;");
  const createOrder = new Function("require", `${script}; return createOrder;`)(require);
  return (origin, parameters) => createOrder(...parameters);
}

async function inBrowser() {
  const browser = await require("../browser/launch.cjs")();
  process.on("SIGTERM", () => browser.close().then(() => process.exit()));
  const page = await browser.newPage();
  let current; // Concurrent calls share one navigation.
  return async (origin, parameters) => {
    if (current?.origin !== origin) current = { origin, loaded: page.goto(origin) };
    await current.loaded;
    return page.evaluate(`(() => { ${source}; return createOrder(...${JSON.stringify(parameters)}); })()`);
  };
}

async function main() {
  const call = mode === "browser" ? await inBrowser() : inNode();
  const server = createServer(async (request, response) => {
    const { origin, base_url, token, key, amount, timeout, retries, patience } = await json(request);
    // An SDK counts its retries, and the other clients have a deadline. Without a timeout, the defaults apply.
    const limits = timeout ? [timeout, source.includes("patience") ? patience : retries] : [];
    const result = await call(origin, [base_url, token, key, amount, ...limits]).then(
      (id) => ({ Ok: id ?? null }),
      (error) => ({ Err: `${error.constructor.name}: ${error.message}` }),
    );
    response.end(JSON.stringify(result));
  });
  server.listen(0, "127.0.0.1", () => console.log(`listening on 127.0.0.1:${server.address().port}`));
}

main();
