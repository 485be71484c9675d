// A typical Express orders API that counts executions per key.
"use strict";

const express = require("express");

const executions = new Map();
let orders = 0;

const app = express();
app.use(express.json());

app.post("/orders", (request, response) => {
  const key = request.get("Idempotency-Key") ?? "";
  executions.set(key, (executions.get(key) ?? 0) + 1);
  // A unique order ID makes duplicate executions visible.
  orders += 1;
  const { amount } = request.body;
  response.status(201).json({ order_id: orders, account_id: request.get("X-Account-Id"), amount, status: "created" });
});

app.get("/count", (request, response) => {
  response.json({ count: executions.get(request.query.key) ?? 0 });
});

const server = app.listen(0, "127.0.0.1", () => {
  console.log(`running on http://127.0.0.1:${server.address().port}`);
});
// The Node.js default. The gateway must not reuse a connection that is about to close.
server.keepAliveTimeout = 5000;
