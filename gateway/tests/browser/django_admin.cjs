// Finds and resolves operations in Django's admin. See tests/it/exactly_once/django_admin.rs.
//
// Usage: node django_admin.cjs URL SCREENSHOT_DIRECTORY SCENARIO...

const assert = require("node:assert/strict");
const launch = require("./launch.cjs");

const [url, screenshots, ...names] = process.argv.slice(2);
const screenshot = (page, name) => page.screenshot({ path: `${screenshots}/django-admin-${name}.png`, fullPage: true });
const row = (page, path) => page.locator("#result_list tbody tr", { hasText: path });

async function confirm(page, reason) {
  await page.getByLabel("Reason").fill(reason);
  await page.getByRole("checkbox").check();
  await page.getByRole("button", { name: "Resolve as" }).click();
}

async function signIn(context, name) {
  const page = await context.newPage();
  await page.goto(`${url}/admin/`);
  await page.getByLabel("Username").fill(name);
  await page.getByLabel("Password").fill("secret");
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByRole("link", { name: "Unknown operations" }).click();
  return page;
}

async function search(page, query) {
  await page.getByLabel("ID, scope or path").fill(query);
  await page.getByRole("button", { name: "Search" }).click();
  await page.waitForURL((address) => address.searchParams.get("q") === query);
}

// Sends a customer's request, or its retry. If the handler runs, it ends with `outcome`.
function pay(user, cart, outcome = "completed") {
  const headers = { "X-User": user, "Idempotency-Key": `cart-${cart}`, "X-Outcome": outcome };
  return fetch(`${url}/carts/${cart}/pay`, { method: "POST", headers });
}

// Resolves the operations that the Rust test has created: one each way, and a recorded 500.
async function eachWay(context) {
  const page = await signIn(context, "root");
  await row(page, "/orders/1/pay").waitFor();
  assert.doesNotMatch(await page.content(), /secret-key/);
  await screenshot(page, "list");

  // A second tab is about to make the opposite decision.
  const stale = await context.newPage();
  await stale.goto(page.url());
  await row(stale, "/orders/1/pay").getByRole("link", { name: "It had no effect" }).click();
  await stale.locator("#consequence", { hasText: "it happens twice" }).waitFor();
  await screenshot(stale, "failed");

  await row(page, "/orders/1/pay").getByRole("link", { name: "It took effect" }).click();
  await page.locator("#consequence", { hasText: "it is lost" }).waitFor();
  await page.getByLabel("Status").fill("201");
  await page.getByLabel("Body").fill('{"id": 1}');
  await screenshot(page, "completed");
  await confirm(page, "order 1 is paid");
  await page.getByText("Retries get your response").waitFor();

  await confirm(stale, "no payment");
  await stale.getByRole("alert").filter({ hasText: /as completed was saved.*changed nothing/s }).waitFor();
  assert.match(await stale.locator("#state").innerText(), /is completed.*status 201/);
  await screenshot(stale, "stale");

  await row(page, "/orders/2/pay").getByRole("link", { name: "It had no effect" }).click();
  await confirm(page, "no payment");
  await page.getByText("The next retry executes it").waitFor();
  await page.getByText("No operation is unknown").waitFor();

  await page.setViewportSize({ width: 390, height: 800 });
  assert.ok((await page.locator("#searchbar").boundingBox()).width > 150, "the search box has room on a phone");
  await page.getByLabel("Include recorded 5xx").check();
  await page.getByRole("button", { name: "Search" }).click();
  await row(page, "/orders/3/pay").getByText("recorded 500").waitFor();
  await screenshot(page, "phone-list");
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
  await row(page, "/orders/3/pay").getByRole("link", { name: "It took effect" }).click();
  await page.getByLabel("Status").fill("201");
  await page.getByLabel("Body").fill('{"id": 3}');
  await screenshot(page, "phone-completed");
  await confirm(page, "order 3 is paid");
  await page.getByText("Retries get your response").waitFor();
}

async function oneCustomer(context) {
  const carts = ["7", "17"];
  for (const user of ["1", "7", "17", "70"]) {
    for (const cart of carts) await pay(user, cart, "unknown");
  }
  const page = await signIn(context, "ada");
  await search(page, "7");
  const ids = [];
  for (const cart of carts) ids.push((await pay("7", cart)).headers.get("Oncekey-Operation-Id"));
  assert.deepEqual(await page.locator("#result_list tbody code").allTextContents(), ids);
}

async function backAfterResolving(context) {
  const id = (await pay("bea", 400, "unknown")).headers.get("Oncekey-Operation-Id");
  const page = await signIn(context, "ada");
  await search(page, "bea");
  await row(page, "/carts/400/pay").getByRole("link", { name: "It had no effect" }).click();
  await confirm(page, "no payment");
  await page.getByText("The next retry executes it").waitFor();

  await page.goBack();
  const text = await page.locator("#main").innerText();
  assert.doesNotMatch(text, /Nothing was changed|was not saved/);
  assert.match(text, new RegExp(`${id} has failed.*oncekey records audit ${id}`, "s"));
  await screenshot(page, "back");
  await page.goBack();
  await page.getByText("No unknown operation matches").waitFor();
}

async function reloadAfterCorrecting(context) {
  const id = (await pay("cem", 500, "unknown")).headers.get("Oncekey-Operation-Id");
  const page = await signIn(context, "ada");
  await row(page, "/carts/500/pay").getByRole("link", { name: "It took effect" }).click();
  await page.getByLabel("Status").fill("201");
  await page.getByLabel("Headers").fill("Content-Type: application/json\ncontent-type: text/plain");
  await confirm(page, "order 5 is paid");
  await page.locator("#errors", { hasText: "only one Content-Type" }).waitFor();
  await screenshot(page, "second-content-type");
  await page.getByLabel("Headers").fill("Content-Type: text/plain");
  await confirm(page, "order 5 is paid");
  await page.getByText("Retries get your response").waitFor();

  // The browser has not cached the page with the error. It shows a page of its own, whose reload sends the invalid form.
  await assert.rejects(page.goBack(), /ERR_CACHE_MISS/);
  await page.waitForURL("chrome-error://chromewebdata/");
  await page.reload();
  const text = await page.locator("#main").innerText();
  await screenshot(page, "reloaded");
  assert.doesNotMatch(text, /was not saved/);
  assert.match(text, new RegExp(`Your earlier resolution as completed was saved.*${id} is completed`, "s"));
}

// Prints the command that each page offers for finding out who resolved an operation. The Rust test runs them.
async function auditCommands(context) {
  const id = (await pay("dora", 600, "unknown")).headers.get("Oncekey-Operation-Id");
  const page = await signIn(context, "ada");
  const printCommand = async (name) => {
    const text = await page.locator("#main").innerText();
    assert.match(text, /oncekey records audit/, `the page "${name}" has the command`);
    console.log(await page.locator("code", { hasText: "oncekey records audit" }).innerText());
    await screenshot(page, `audit-${name}`);
  };
  await row(page, "/carts/600/pay").getByRole("link", { name: "It took effect" }).click();
  await page.getByLabel("Status").fill("503");
  await page.getByLabel("Body").fill("{}");
  await confirm(page, "the provider was down");
  await page.getByText("Retries get your response").waitFor();
  await printCommand("list");

  await page.goBack();
  await printCommand("changed");

  // An operation that was resolved with a 5xx can be resolved again, so its form shows a resolved operation too.
  await page.getByRole("link", { name: "Check it again" }).click();
  await page.getByRole("link", { name: "It had no effect" }).click();
  await page.locator("#consequence").waitFor();
  await printCommand("form");
  await confirm(page, "no payment");

  await page.getByText(`${id} is resolved as failed`).waitFor();
  await page.setViewportSize({ width: 390, height: 800 });
  await printCommand("phone-lookup");
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
}

async function doubleClick(context) {
  await pay("impatient", 100, "unknown");
  const page = await signIn(context, "ada");
  await row(page, "/carts/100/pay").getByRole("link", { name: "It had no effect" }).click();
  await page.getByLabel("Reason").fill("no payment");
  await page.getByRole("checkbox").check();
  const button = page.getByRole("button", { name: "Resolve as" });
  await button.scrollIntoViewIfNeeded();
  const { x, y } = await button.boundingBox();

  // Deliver the first click's request, but hold back its response, as a slow connection does.
  let markDelivered;
  const delivered = new Promise((resolve) => (markDelivered = resolve));
  const deliver = async (route) => {
    const request = route.request();
    const headers = await request.allHeaders();
    markDelivered(await fetch(request.url(), { method: "POST", headers, body: request.postData(), redirect: "manual" }));
  };
  await page.route("**/failed/", deliver, { times: 1 });
  await page.mouse.click(x + 5, y + 5);
  assert.equal((await delivered).status, 302);
  await page.mouse.click(x + 5, y + 5);

  assert.match(await page.locator(".messagelist").innerText(), /^Operation \S+ (is|was) resolved as failed/);
  assert.equal((await pay("impatient", 100)).status, 201);
}

async function headerOutsideAscii(context) {
  await pay("olga", 200, "unknown");
  const page = await signIn(context, "ada");
  await page.setViewportSize({ width: 390, height: 600 });
  await row(page, "/carts/200/pay").getByRole("link", { name: "It took effect" }).click();
  await page.getByLabel("Status").fill("201");
  await page.getByLabel("Headers").fill("Location: /заказы/7/");
  await confirm(page, "order 7 is paid");
  const message = page.locator(".messagelist, #errors");
  assert.match(await message.innerText(), /'location' is not ASCII/);
  const { y, height } = await message.boundingBox();
  assert.ok(y >= 0 && y + height <= 600, "the error is in view");
  await screenshot(page, "phone-error");

  const location = encodeURI("/заказы/7/");
  await page.getByLabel("Headers").fill(`Location: ${location}`);
  await confirm(page, "order 7 is paid");
  await page.getByText("Retries get your response").waitFor();
  assert.equal((await pay("olga", 200)).headers.get("Location"), location);
}

async function longScope(context) {
  await pay("w".repeat(250), 300, "unknown");
  const page = await signIn(context, "ada");
  const overflow = (selector) => page.locator(selector).evaluate((each) => each.scrollWidth - each.clientWidth);
  for (const width of [1280, 800, 390]) {
    await page.setViewportSize({ width, height: 800 });
    assert.deepEqual([await overflow("html"), await overflow(".results")], [0, 0], `the list fits ${width} pixels`);
  }
  await row(page, "/carts/300/pay").getByRole("link", { name: "It had no effect" }).click();
  await page.locator("#consequence").waitFor();
  assert.equal(await overflow("html"), 0);
}

// A colleague resolves three operations of the first page, before the operator selects Next.
async function nextAfterColleague(context) {
  for (let cart = 1000; cart < 1105; cart++) await pay("paged", cart, "unknown");
  const page = await signIn(context, "ada");
  await search(page, "paged");
  const colleague = await context.newPage();
  await colleague.goto(page.url());
  for (const cart of [1000, 1001, 1002]) {
    await row(colleague, `/carts/${cart}/pay`).getByRole("link", { name: "It had no effect" }).click();
    await confirm(colleague, "no payment");
    await colleague.getByText("The next retry executes it").waitFor();
  }
  await page.getByRole("link", { name: "Next" }).click();
  await page.getByRole("link", { name: "Previous" }).waitFor();
  await screenshot(page, "next-page");
  const requests = await page.locator("[data-label=Request] div").allTextContents();
  assert.deepEqual(requests, [1100, 1101, 1102, 1103, 1104].map((cart) => `POST /carts/${cart}/pay`));
  await page.getByRole("link", { name: "Previous" }).click();
  await row(page, "/carts/1003/pay").waitFor();
}

async function oldFormAfterRetry(context) {
  const page = await signIn(context, "ada");
  await page.getByText("No operation is unknown").waitFor();
  assert.match(await page.locator("#main").innerText(), /Recorded 5xx were not searched/);
  await screenshot(page, "empty-list");

  await pay("finn", 700, "unknown");
  await page.reload();
  await row(page, "/carts/700/pay").getByRole("link", { name: "It had no effect" }).click();
  await page.locator("#consequence").waitFor();
  const duplicate = await context.newPage();
  await duplicate.goto(page.url());
  await confirm(page, "no payment");
  await page.getByText("The next retry executes it").waitFor();
  await pay("finn", 700, "unknown");
  await confirm(duplicate, "no payment");
  await duplicate.locator("#state, .messagelist").waitFor();
  await screenshot(duplicate, "old-form");
  assert.match(await duplicate.locator("#main").innerText(), /earlier resolution as failed was saved.*now has an unknown outcome/s);
}

// The Rust test has created this operation.
async function resumableOperation(context) {
  const page = await signIn(context, "ada");
  await row(page, "/orders/9/pay").getByRole("link", { name: "It had no effect" }).click();
  await confirm(page, "no order");
  assert.match(await page.locator(".messagelist, #errors").innerText(), /Nothing was changed, because the operation is resumable.*4xx/);
  await screenshot(page, "resumable");

  await page.getByRole("link", { name: "Resolve it as completed" }).click();
  assert.match(await page.locator("#consequence").innerText(), /make sure that it has ended/);
  await page.getByLabel("Status").fill("409");
  await page.getByLabel("Body").fill("{}");
  await page.getByLabel("The request is no longer running").check();
  await screenshot(page, "resumable-completed");
  await confirm(page, "no order");
  await page.getByText("Retries get your response").waitFor();
}

const scenarios = {
  nextAfterColleague,
  oldFormAfterRetry,
  resumableOperation,
  eachWay,
  oneCustomer,
  backAfterResolving,
  reloadAfterCorrecting,
  auditCommands,
  doubleClick,
  headerOutsideAscii,
  longScope,
};

(async () => {
  const browser = await launch();
  try {
    for (const name of names) {
      const context = await browser.newContext();
      const errors = [];
      context.on("weberror", (error) => errors.push(error.error().message));
      context.on("response", (response) => response.status() >= 400 && errors.push(response.url()));
      await scenarios[name](context);
      assert.deepEqual(errors.filter((error) => !error.endsWith("/favicon.ico")), []);
      await context.close();
    }
  } finally {
    await browser.close();
  }
})();
