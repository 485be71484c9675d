// Checks what the dashboard's overview shows on screen. dashboard.cjs runs these steps before it changes
// any record, so the figures are those of the requests that tests/it/gateway/commands/dashboard.rs sent.

const assert = require("node:assert/strict");

/** Runs in the page and records the text on each canvas, which the DOM does not expose. */
function recordCanvasText() {
  const context = CanvasRenderingContext2D.prototype;
  const { fillText, clearRect } = context;
  context.clearRect = function (...args) {
    this.canvas.labels = [];
    clearRect.apply(this, args);
  };
  context.fillText = function (text, ...args) {
    this.canvas.labels.push(text);
    fillText.call(this, text, ...args);
  };
}

/** Waits until a chart has drawn at least `count` axis labels that match `pattern`. */
const waitForLabels = (page, id, pattern, count = 2) => page.waitForFunction(([id, pattern, count]) =>
  document.querySelector(`#${id} canvas`).labels?.filter((label) => pattern.test(label)).length >= count, [id, pattern, count]);

/** Waits until a chart has drawn a line in the theme's current value of `color`. */
const waitForLine = (page, id, color) => page.waitForFunction(([id, color]) => {
  const canvas = document.querySelector(`#${id} canvas`);
  const expected = parseInt(getComputedStyle(canvas).getPropertyValue(`--${color}`).slice(1), 16);
  const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  let pixels = 0;
  for (let index = 0; index < data.length; index += 4) {
    if (data[index + 3] === 255 && (data[index] << 16 | data[index + 1] << 8 | data[index + 2]) === expected) pixels++;
  }
  return pixels > 50;
}, [id, color]);

/** Returns the rendered text, which excludes hidden elements, with its whitespace collapsed. */
async function visibleText(locator) {
  await locator.waitFor();
  return (await locator.innerText()).replace(/\s+/g, " ").trim();
}

const alert = (page, text) => page.locator("#alerts li", { hasText: text });

/** Makes the page refresh now instead of at its next poll. */
const refresh = (page) => page.evaluate(() => document.dispatchEvent(new Event("visibilitychange")));

/** Passes the gateway's responses to `path` through `change`, for states that take too long to reach. */
const changeResponses = (page, path, change) => page.route((url) => url.pathname === path, async (route) => {
  const json = await (await route.fetch()).json();
  change(json);
  await route.fulfill({ json });
});

const restoreResponses = (page) => page.unrouteAll({ behavior: "wait" });

async function showsFigures(page) {
  await alert(page, "3 operations with an unknown outcome").waitFor();
  await alert(page, "2 keyed requests matched no route").waitFor();
  assert.ok(await alert(page, "No unknown or stuck operations").isHidden());
  assert.match(await visibleText(page.locator("#attention tbody tr").first()),
    /^unknown POST \/orders upstream status 502 acc-many m-2 .* ago$/);
  assert.match(await visibleText(page.locator("#status")), /^Gateway ready .* Guarantee at most once Access read-write$/);
  assert.doesNotMatch(await visibleText(page.locator("body")), /shadow/i, "every route is enforcing");

  const tile = (label) => visibleText(page.locator("#totals > div", { hasText: label }));
  assert.equal(await tile("Repeat rate"), "Repeat rate 18.2% 2 repeats");
  assert.equal(await tile("Key reused"), "Key reused 1 9.1% of all");
  assert.equal(await tile("Unprotected"), "Unprotected 2 keyed requests");
  const route = (name) => visibleText(page.locator("#routes tbody tr", { hasText: name }));
  assert.match(await route("/orders"), /^\/orders at most once 10 20% 10% 0% – [\d.]+ m?s 4 0 0$/);
  // One of the alert's three operations was retried, so the table counts four requests, and its heading must say why.
  assert.match(await visibleText(page.locator("#routes thead")), / Unknown, with retries Failed No key$/);
  assert.equal(await route("/idle"), "/idle at most once 0 – – – – – 0 0 0");
  assert.match(await visibleText(page.locator("#unmatched tbody")), /^POST \/carts\/\{id\}\/'&amp;x+ 2 .* ago$/);
  assert.equal(await visibleText(page.locator("#scopes tbody")), "acc-reuse 1");
  assert.equal(await visibleText(page.locator("#namespace")), "shop");
  await page.getByText("No duplicate waited in this range").waitFor();
}

async function leadsFromAlertToRecords(page) {
  await page.locator("#records tbody tr", { hasText: "completed" }).first().waitFor();
  await page.locator("#show-unknown").click();
  await page.locator("#records tbody tr", { hasText: "completed" }).first().waitFor({ state: "detached" });
  assert.deepEqual(await page.locator("#records tbody button").allInnerTexts(), ["unknown", "unknown", "unknown"]);
  const { y, height } = await page.locator("#records").boundingBox();
  assert.ok(y >= 0 && y + height <= page.viewportSize().height, "the results should be scrolled into view");
}

/** Replaces the gateway's few seconds of history with an hour of known values. */
function useSteadyHour(metrics) {
  const { total } = metrics;
  total.seconds = 3600;
  metrics.intervals = Array.from({ length: 60 }, (_, index) => ({
    ...total,
    end: total.end - 60 * (59 - index),
    seconds: 60,
    requests: {
      ...total.requests, keyed: 600, executed: 420, repeats: 150, replayed: 138, key_reused: 30, in_progress: 12, wait_count: 4, wait_seconds: 1,
      // The measured latencies can be equal, and one line would then hide the other.
      execution_count: 420, execution_seconds: 21, overhead_count: 420, overhead_seconds: 1,
    },
    store: { ...total.store, records: 1000 + 10 * index, bytes: 2e6 + 1e4 * index, sweep_lag_seconds: 30 },
  }));
  total.store = metrics.intervals.at(-1).store;
}

async function drawsCharts(page, screenshots) {
  await changeResponses(page, "/api/v1/metrics", useSteadyHour);
  await Promise.all([page.waitForRequest(/\/api\/v1\/metrics\?range=1h$/), page.getByLabel("1 h").check()]);
  assert.match(page.url(), /\?range=1h$/);
  assert.equal(await visibleText(page.locator("#store-bytes-note", { hasText: "+590" })), "+590 kB in this range");
  assert.equal(await visibleText(page.locator("#store-records-note")), "approximate if the store is large");
  for (const [id, unit, color] of [
    ["chart-requests", /^[\d.]+\/s$/, "green"],
    ["chart-shares", /^[\d.]+%$/, "red"],
    ["chart-wait", /^[\d.]+ m?s$/, "blue"],
    ["chart-latency", /^[\d.]+ m?s$/, "blue"],
    ["chart-records", /^[\d,]+$/, "blue"],
    ["chart-bytes", /^[\d.]+ [kM]B$/, "purple"],
    ["chart-sweep", /^\d+ s$/, "amber"],
  ]) {
    await waitForLabels(page, id, unit);
    await waitForLabels(page, id, /^\d\d:\d\d$/);
    await waitForLine(page, id, color);
  }
  await page.getByRole("img", { name: "Records: latest 1,590, lowest 1,000, highest 1,590." }).waitFor();

  for (const [id, values] of [
    ["chart-shares", "Repeats 25% Key reused 5% In progress 2%"],
    ["chart-wait", "Mean 250 ms"],
  ]) {
    await page.locator(`#${id} .u-over`).hover();
    assert.equal((await visibleText(page.locator(`#${id} .tooltip`))).replace(/^\d\d:\d\d:\d\d /, ""), values);
    assert.equal(await page.locator(".tooltip:visible").count(), 1);
  }
  await page.mouse.move(0, 0);
  await page.locator("#chart-wait .tooltip").waitFor({ state: "hidden" });
  await page.screenshot({ path: `${screenshots}/light.png`, fullPage: true });

  await page.emulateMedia({ colorScheme: "dark" });
  await waitForLine(page, "chart-shares", "red");
  const size = page.viewportSize();
  for (const width of [800, 360]) {
    await page.setViewportSize({ width, height: 800 });
    await page.waitForFunction(() => [...document.querySelectorAll(".chart")]
      .every((chart) => chart.querySelector("canvas").clientWidth === chart.clientWidth));
    const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    assert.ok(overflow <= 0, `${overflow} pixels too wide at a width of ${width}`);
  }
  const hiddenWidth = await page.locator("#records").evaluate(({ parentElement: box }) => box.scrollWidth - box.clientWidth);
  assert.equal(hiddenWidth, 0, "a phone should show whole records without scrolling sideways");
  await page.screenshot({ path: `${screenshots}/narrow-dark.png`, fullPage: true });
  await page.emulateMedia({ colorScheme: "light" });
  await page.setViewportSize(size);
  await restoreResponses(page);
}

async function reportsShadowModeAndOutages(page) {
  await changeResponses(page, "/api/v1/status", (status) => {
    status.shadow = ["/idle"];
    status.store.state = "failing";
  });
  await changeResponses(page, "/api/v1/metrics", (metrics) => {
    Object.assign(metrics.routes.find(({ route }) => route === "/idle"), { shadow: true, guarantee: null });
    metrics.total.store = null;
  });
  await refresh(page);
  await alert(page, "1 route in shadow mode").waitFor();
  await page.locator("#routes tr", { hasText: "/idle" }).getByText("shadow mode").waitFor();
  assert.match(await visibleText(page.locator("#alerts li").first()), /^The store is unavailable/);
  assert.equal(await visibleText(page.locator(".headline").first()), "– store unavailable");
  await restoreResponses(page);

  const opacity = () => page.locator(".live").first().evaluate((section) => Number(getComputedStyle(section).opacity));
  await page.route("**/api/v1/status*", (route) => route.fulfill({ status: 503, body: "starting" }));
  await refresh(page);
  await alert(page, "This gateway is not responding").waitFor();
  assert.equal(await visibleText(page.locator("#status-node")), "Gateway not responding");
  assert.ok(await opacity() < 1, "outdated figures should be dimmed");
  await restoreResponses(page);
  await refresh(page);
  await alert(page, "3 operations with an unknown outcome").waitFor();
  assert.equal(await opacity(), 1);
}

/** Runs after every unknown outcome has been resolved. */
async function reportsThatAllIsWell(page) {
  await changeResponses(page, "/api/v1/metrics", (metrics) => {
    metrics.recent.unmatched = 0;
    // Many 202s to poll are no reason for a warning.
    Object.assign(metrics.recent.requests, { keyed: 100, in_progress: 30, accepted: 30 });
  });
  await refresh(page);
  await alert(page, "No unknown or stuck operations").waitFor();
  assert.ok(await page.locator("#attention").isHidden());
  assert.equal(await page.title(), "oncekey");
  await restoreResponses(page);
}

module.exports = {
  recordCanvasText, showsFigures, leadsFromAlertToRecords, drawsCharts, reportsShadowModeAndOutages, reportsThatAllIsWell,
};
