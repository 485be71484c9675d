// Submits a form, goes back and submits it again. See tests/it/compatibility/forms.rs.
//
// Usage: node back_button.cjs PORT FORM GATEWAY_URL SCREENSHOT_DIRECTORY

const assert = require("node:assert/strict");
const { randomUUID } = require("node:crypto");
const { once } = require("node:events");
const express = require("express");
const launch = require("./launch.cjs");

const [port, form, gateway, screenshots] = process.argv.slice(2);
const accounts = [];

const app = express();
app.get("/", (request, response) => {
  const markRestored = "<script>onpageshow = (event) => { window.isRestored = event.persisted; }</script>";
  response.cookie("visitor", "v-1").send(form.replace("{{ uuid }}", randomUUID()) + markRestored);
});
app.post("/signup", express.urlencoded({ extended: false }), (request, response) => {
  accounts.push(request.body.email);
  response.redirect(303, "/welcome");
});
app.get("/welcome", (request, response) => response.send("<h1>Welcome</h1>"));

// Playwright loses track of a page that is restored from the cache, so this uses the browser's own protocol.
async function check(page) {
  const session = await page.context().newCDPSession(page);
  const evaluate = async (expression) => (await session.send("Runtime.evaluate", { expression })).result.value;
  const waitFor = async (expression) => {
    // An evaluation fails while the browser is between two pages.
    for (const deadline = Date.now() + 60_000; Date.now() < deadline;) {
      const value = await evaluate(expression).catch(() => undefined);
      if (value) return value;
    }
    assert.fail(`timed out: ${expression}`);
  };
  const submit = async (email) => {
    await evaluate(`document.forms[0].email.value = "${email}"; document.querySelector("button").click()`);
    return waitFor(`document.readyState === "complete" && document.querySelector("h1")?.textContent`);
  };
  const goBack = async () => {
    await evaluate("history.back()");
    await waitFor("window.isRestored === true");
  };

  await page.goto(gateway);
  assert.equal(await submit("ann@example.com"), "Welcome");
  await goBack();
  assert.equal(await submit("ann@example.com"), "Welcome");
  await goBack();
  assert.equal(await submit("bob@example.com"), "This form was already sent");
  assert.deepEqual(accounts, ["ann@example.com"]);
  for (const width of [1000, 390]) {
    await page.setViewportSize({ width, height: 600 });
    await page.screenshot({ path: `${screenshots}/problem-page-${width}.png` });
    assert.equal(await evaluate("document.documentElement.scrollWidth"), width);
  }

  // Follow the page's advice.
  assert.match(await evaluate("document.body.innerText"), /go back, reload the page/);
  await goBack();
  await evaluate("location.reload()");
  await waitFor("window.isRestored === false");
  assert.equal(await submit("bob@example.com"), "Welcome");
  assert.deepEqual(accounts, ["ann@example.com", "bob@example.com"]);
}

(async () => {
  const server = app.listen(port, "127.0.0.1");
  await once(server, "listening");
  // Playwright turns the back/forward cache off, although users have it.
  const browser = await launch({ ignoreDefaultArgs: ["--disable-back-forward-cache"] });
  try {
    await check(await browser.newPage());
  } finally {
    await browser.close();
    server.close().closeAllConnections();
  }
})();
