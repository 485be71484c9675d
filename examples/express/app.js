// An orders API that places each order exactly once, with oncekey's SQL interface.
const { createHash } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const express = require("express");
const { Pool } = require("pg");

const DUPLICATE_WAIT_MS = 10_000;
const POLL_INTERVAL_MS = 50;
const SWEEP_INTERVAL_MS = 30_000;
const SWEEP_BATCH_SIZE = 1000;
const RETRY_STATUSES = [401, 403, 408, 425, 429];

const pool = new Pool({ connectionString: process.env.DATABASE_URL });
// Without these listeners, a lost connection would end the process.
pool.on("connect", (client) => client.on("error", (error) => console.error(`database: ${error.message}`)));
pool.on("error", () => {});

const app = express();

app.post("/orders", express.json(), async (request, response) => {
  // A real API would take the account from a session or a token.
  const account = request.get("X-Account-Id");
  if (!account) return send(response, json(401, { error: "send an X-Account-Id header" }));

  const reply = await once(account, request, async (client) => {
    const items = request.body?.items;
    if (!items?.length) return json(422, { error: "an order must have items" });
    const { rows } = await client.query(
      "INSERT INTO orders (account_id, content) VALUES ($1, $2) RETURNING order_id",
      [account, JSON.stringify(request.body)],
    );
    return json(201, { order_id: rows[0].order_id, items, status: "created" });
  });
  send(response, reply);
});

// Runs `handler(client)` once for the request's key, and commits its writes together with the reply that it returns.
// An exception rolls the writes back. So does an error reply, unless it has the header `Oncekey-Outcome: completed`.
// Send every query to `client`: `pool.query` runs outside the transaction.
async function once(scope, request, handler) {
  const key = request.get("Idempotency-Key") ?? "";
  if (!/^[!-~]{1,255}$/.test(key)) return json(400, { error: "send a unique key in the Idempotency-Key header" });
  if (!isBodyParsed(request)) return json(415, { error: "this route has no parser for the body's Content-Type" });
  const fingerprint = fingerprintOf(request);

  const attempt = async (client) => {
    const { rows } = await client.query("SELECT * FROM oncekey.claim($1, $2, $3)", [scope, key, fingerprint]);
    const record = rows[0];
    switch (record.result) {
      case "claimed":
        await client.query("SAVEPOINT handler"); // Lets `finish` undo the handler's writes and keep the claim.
        return finish(client, record.claim, await handler(client));
      case "completed":
        await client.query("SELECT oncekey.confirm()"); // Keeps a failover from undoing what is replayed.
        if (record.body === null) return json(409, { error: "this request was executed, but its response was not stored" });
        return { ...record, headers: { ...record.headers, "Idempotent-Replayed": "true" } };
      case "key_reused":
        return json(409, { error: "this key was used for another request" });
      case "unknown": // Only a claim with a lease ends like this, such as one of the Python package.
        return json(504, { error: "this request may have been executed; do not repeat it with a new key" });
      case "in_progress":
        return null;
    }
  };

  // A duplicate waits for the first request, and holds no connection between its attempts.
  for (const deadline = Date.now() + DUPLICATE_WAIT_MS; Date.now() < deadline; await sleep(POLL_INTERVAL_MS)) {
    const reply = await transaction(attempt);
    if (reply) return reply;
  }
  return json(503, { error: "the first request is still running; retry with the same key" }, { "Retry-After": "2" });
}

// Whether `request.body` holds the whole body. Otherwise different uploads would have one fingerprint, and the second
// would get the first one's reply. A multipart parser keeps the files elsewhere, so read uploads with `express.raw`.
function isBodyParsed(request) {
  const { body, headers } = request;
  const isEmpty = !headers["transfer-encoding"] && !Number(headers["content-length"]);
  if (isEmpty || Buffer.isBuffer(body) || typeof body === "string") return true;
  return body !== undefined && Boolean(request.is("json", "+json", "urlencoded"));
}

// A route's path is relative to its router, so `baseUrl` is needed to tell two routers apart.
function fingerprintOf({ method, baseUrl, route, params, query, headers, body }) {
  const mediaType = headers["content-type"]?.split(";")[0];
  return createHash("sha256")
    .update(JSON.stringify([method, baseUrl, route.path, params, query, mediaType]))
    .update(Buffer.isBuffer(body) ? body : JSON.stringify(body ?? null))
    .digest();
}

// Decides whether the handler's writes stay and whether its reply is recorded. Returns the reply to send.
async function finish(client, claim, { status, headers: allHeaders = {}, body }) {
  const outcomeName = Object.keys(allHeaders).find((name) => name.toLowerCase() === "oncekey-outcome");
  const { [outcomeName]: outcome, ...headers } = allHeaders;
  if (outcomeName && outcome !== "completed") throw new Error(`Oncekey-Outcome must be "completed", not "${outcome}"`);

  if (status >= 400 && !outcome) await client.query("ROLLBACK TO SAVEPOINT handler");
  if ((status >= 500 || RETRY_STATUSES.includes(status)) && !outcome) {
    await client.query("SELECT oncekey.release($1)", [claim]); // Frees the key, so a retry runs the handler again.
  } else {
    await client.query("SELECT oncekey.complete_text($1, $2, $3, $4)", [claim, status, headers, body]);
  }
  return { status, headers, body };
}

async function transaction(work) {
  const client = await pool.connect();
  try {
    await client.query("BEGIN");
    const result = await work(client);
    await client.query("COMMIT");
    client.release();
    return result;
  } catch (error) {
    // Releasing a client with an error closes its connection, which rolls the transaction back.
    client.release(error);
    throw error;
  }
}

function json(status, value, headers = {}) {
  return { status, headers: { "Content-Type": "application/json", ...headers }, body: JSON.stringify(value) };
}

function send(response, { status, headers, body }) {
  response.status(status).set(headers).end(body);
}

async function deleteExpiredRecords() {
  let deleted;
  do {
    const { rows } = await pool.query("SELECT oncekey.sweep($1) AS deleted", [SWEEP_BATCH_SIZE]);
    deleted = rows[0].deleted;
  } while (deleted === SWEEP_BATCH_SIZE);
}

setInterval(() => deleteExpiredRecords().catch(console.error), SWEEP_INTERVAL_MS);
app.listen(process.env.PORT ?? 8000, "127.0.0.1");
