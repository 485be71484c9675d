// An orders API that places each order exactly once, with oncekey's SQL interface.
const express = require("express");
const { Pool } = require("pg");
const { keepBytes, once, transactionOn } = require("./once.js");

const SWEEP_INTERVAL_MS = 30_000;
// Delete in small batches. A large batch of large responses could exceed a `statement_timeout` on every attempt.
const SWEEP_BATCH_SIZE = 100;

// Limit the wait for a connection. Handlers that use `pool` instead of `tx` could otherwise block each other forever.
const pool = new Pool({ connectionString: process.env.DATABASE_URL, connectionTimeoutMillis: 10_000 });
// Without these listeners, a lost connection would end the process.
pool.on("connect", (client) => client.on("error", (error) => console.error(`database: ${error.message}`)));
pool.on("error", () => {});
const transaction = transactionOn(pool);

// A real API would take the account from a session or a token.
const accountOf = (request) => request.get("X-Account-Id");

function authenticate(request, response, next) {
  if (accountOf(request)) return next();
  response.status(401).json({ error: "send an X-Account-Id header" });
}

// Send every query to `tx`: `pool.query` runs outside the transaction.
async function placeOrder(request, tx) {
  const items = request.body?.items;
  if (!items?.length) return Response.json({ error: "an order must have items" }, { status: 422 });
  const { rows } = await tx.query(
    "INSERT INTO orders (account_id, content) VALUES ($1, $2) RETURNING order_id",
    [accountOf(request), JSON.stringify(request.body)],
  );
  return Response.json({ order_id: rows[0].order_id, items, status: "created" }, { status: 201 });
}

const app = express();
app.post("/orders", authenticate, express.json({ verify: keepBytes }), once(transaction, accountOf, placeOrder));

async function deleteExpiredRecords() {
  let deleted;
  do {
    const { rows } = await pool.query("SELECT oncekey.sweep($1) AS deleted", [SWEEP_BATCH_SIZE]);
    deleted = rows[0].deleted;
  } while (deleted === SWEEP_BATCH_SIZE);
}

setInterval(() => deleteExpiredRecords().catch(console.error), SWEEP_INTERVAL_MS);
app.listen(process.env.PORT ?? 8000, "127.0.0.1");
