// The orders API of node_app.js, served only over plaintext HTTP/2.
"use strict";

const http2 = require("node:http2");

const executions = new Map();
let orders = 0;

function respond(stream, status, value) {
  stream.respond({ ":status": status, "content-type": "application/json" });
  stream.end(JSON.stringify(value));
}

function createOrder(stream, headers) {
  const key = headers["idempotency-key"] ?? "";
  executions.set(key, (executions.get(key) ?? 0) + 1);
  // A unique order ID makes duplicate executions visible.
  orders += 1;
  const number = orders;
  const chunks = [];
  stream.on("data", (chunk) => chunks.push(chunk));
  stream.on("end", () => {
    const { amount } = JSON.parse(Buffer.concat(chunks).toString());
    respond(stream, 201, { order_id: number, account_id: headers["x-account-id"], amount, status: "created" });
  });
}

const server = http2.createServer();

server.on("stream", (stream, headers) => {
  const url = new URL(headers[":path"], "http://localhost");
  if (headers[":method"] === "POST" && url.pathname === "/orders") {
    createOrder(stream, headers);
  } else {
    respond(stream, 200, { count: executions.get(url.searchParams.get("key")) ?? 0 });
  }
});

// Close idle sessions after five seconds, like node_app.js.
server.on("session", (session) => session.setTimeout(5000, () => session.close()));

server.listen(0, "127.0.0.1", () => {
  console.log(`running on http://127.0.0.1:${server.address().port}`);
});
