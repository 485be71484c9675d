// The orders API on Express, with webhook and GraphQL endpoints.
// A key's prefix selects the behavior: `slow` waits until the test creates a file of that name in the
// STATE directory, `invalid` gets 422, and `redirect` gets 307.

const { createHmac, randomUUID } = require("node:crypto");
const { appendFileSync, existsSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const express = require("express");

const { STATE, PORT } = process.env;
const SECRET = "whsec_test";

async function execute(key) {
  appendFileSync(`${STATE}/executions`, `${key}\n`);
  while (key.startsWith("slow") && !existsSync(`${STATE}/${key}`)) await sleep(20);
  return randomUUID();
}

const app = express();
app.use(express.raw({ type: () => true, limit: "100mb" }));
app.use((request, response, next) => {
  response.set("Access-Control-Allow-Origin", request.get("Origin") ?? "*");
  response.set("Access-Control-Allow-Headers", "Authorization, Content-Type, Idempotency-Key");
  next();
});
app.get("/health", (request, response) => response.end());

app.post(["/orders", "/v1/payment_intents", "/v3/payments"], async (request, response) => {
  const key = request.get("Idempotency-Key") ?? request.get("Idempotence-Key");
  if (key.startsWith("redirect") && !request.path.endsWith("/")) return response.redirect(307, `${request.path}/`);
  const id = await execute(key);
  if (!key.startsWith("invalid")) return response.json({ id });
  response.status(422).json({ error: { type: "invalid_request_error", message: "422: invalid order" } });
});

app.post("/graphql", async (request, response) => {
  const { buildSchema, graphql } = require("graphql");
  const schema = buildSchema(`
    input OrderInput { clientMutationId: ID, amount: Int! }
    type Order { id: ID! }
    type Query { latest: ID! }
    type Mutation { createOrder(input: OrderInput!): Order! }
  `);
  const rootValue = { latest: () => execute("query"), createOrder: () => ({ id: execute("mutation") }) };
  const { query, variables } = JSON.parse(request.body);
  response.json(await graphql({ schema, rootValue, source: query, variableValues: variables }));
});

// How each sender proves its identity, and how a handler checks the proof.
const senders = {
  stripe: {
    header: "Stripe-Signature",
    sign: (body) => require("stripe").webhooks.generateTestHeaderString({ payload: `${body}`, secret: SECRET }),
    verify(body, signature) {
      try {
        return require("stripe").webhooks.constructEvent(body, signature, SECRET);
      } catch {
        return false;
      }
    },
  },
  github: {
    header: "X-Hub-Signature-256",
    sign: (body) => `sha256=${createHmac("sha256", SECRET).update(body).digest("hex")}`,
    verify: (body, signature) => signature === senders.github.sign(body),
  },
  yookassa: { header: "X-Real-IP", sign: () => "192.0.2.1", verify: (body, address) => address === "192.0.2.1" },
};

app.post("/sign/:sender", (request, response) => {
  const { header, sign } = senders[request.params.sender];
  response.json([header, sign(request.body)]);
});

// The first genuine delivery from each sender fails.
const sendersThatFailed = new Set();
app.post("/webhooks/:sender", async (request, response) => {
  const { sender } = request.params;
  // Like Slack's Bolt, answer a connection check before the signature is verified.
  if (JSON.parse(request.body).ssl_check) return response.sendStatus(200);
  if (!senders[sender].verify(request.body, request.get(senders[sender].header))) return response.sendStatus(400);
  response.set("Oncekey-Outcome", "completed");
  const status = sendersThatFailed.has(sender) ? 200 : 500;
  sendersThatFailed.add(sender);
  response.status(status).json({ id: await execute(`slow-${sender}`) });
});

const server = app.listen(PORT, "127.0.0.1");
process.on("SIGTERM", () => server.close());
