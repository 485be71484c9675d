// Routes that a reader might add to the Express example, some with mistakes. The tests append them to its `app.js`.
const verify = keepBytes;
const protect = (handler) => once(transaction, () => "acc-1", handler);
const created = () => Response.json({}, { status: 201 });
const insert = (db) => db.query("INSERT INTO orders (account_id, content) VALUES ('acc-1', '')");

app.get("/ready", (request, response) => response.end());
app.post("/unprotected", (request, response) => insert(pool).then(() => response.sendStatus(201)));

for (const name of ["charges", "refunds"]) {
  app.use(`/${name}`, express.Router().post("/", express.json({ verify }), protect(created)));
}
app.post(["/approve", "/reject"], express.json({ verify }), protect(created));
app.post("/scopes/async", once(transaction, async (request) => accountOf(request), created));
app.post("/scopes/object", once(transaction, (request) => ({ id: accountOf(request) }), created));

const refreshSession = (request, response, next) => (response.append("Set-Cookie", "session=1"), next());
app.post("/cookies", refreshSession, protect(() => new Response("", { headers: { "Set-Cookie": "cart=2" } })));

const parsers = {
  raw: express.raw({ type: "*/*", verify }),
  text: express.text({ verify }),
  json: express.json({ verify }),
  unverified: express.text(),
  none: [],
  // Like a multipart parser, this one keeps the file outside `request.body`.
  files: (request, response, next) => request.resume().on("end", () => ((request.body = {}), next())),
};
for (const [name, parser] of Object.entries(parsers)) app.post(`/uploads/${name}`, parser, protect(created));

let lateWrite;
app.get("/late-write", (request, response) => lateWrite.catch(() => {}).then(() => response.end()));

// Each of these runs after one order has been inserted.
const handlers = {
  status(request) {
    const [status, outcome] = request.get("X-Status").split("-");
    return new Response(null, { status: Number(status), headers: outcome && { "Oncekey-Outcome": outcome } });
  },
  savepoint: (request, tx) => tx.query("SAVEPOINT part").then(() => tx.query("ROLLBACK TO part")).then(created),
  binary: () => new Response(Buffer.from([0, 255, 92, 10])),
  "express-style": (request, response) => response.status(201).json({}),
  "no-response": () => ({ status: 201 }),
  "no-reason": () => Promise.reject(),
  "unawaited-query"(request, tx) {
    // The second query is queued behind oncekey's record, so only the answer to COMMIT shows its failure.
    tx.query("SELECT pg_sleep(0.1)").then(() => tx.query("SELECT 1 / 0")).catch(() => {});
    return created();
  },
  "failed-promise-all"(request, tx) {
    lateWrite = insert(tx).then(() => insert(tx));
    return Promise.all([lateWrite, Promise.reject(new Error("out of stock"))]);
  },
  async "own-transaction"(request, tx) {
    await tx.query({ text: "begin" }).finally(() => tx.query("ROLLBACK")).catch(() => {});
    return insert(tx).then(created, () => new Response("", { status: 400 }));
  },
  "script-that-commits": (request, tx) => tx.query("SELECT; COMMIT").catch(() => insert(tx)).then(created),
  async "whole-pool"() {
    const results = await Promise.allSettled(Array.from({ length: pool.options.max }, () => pool.connect()));
    results.forEach((result) => result.value?.release());
    throw results.find((result) => result.reason).reason;
  },
};
for (const [name, handler] of Object.entries(handlers)) {
  app.post(`/${name}`, protect((request, tx) => insert(tx).then(() => handler(request, tx))));
}

// Runs the example's sweep now, so that a test need not wait for its interval.
app.post("/sweep", async (request, response) => {
  await deleteExpiredRecords();
  response.sendStatus(204);
});
