// The Node.js baseline: a Fastify application that deduplicates requests with @node-idempotency.
// Like oncekey, it stores each response before sending it.
//
// Usage: node server.js REDIS_URL RESPONSE_BODY

const { Idempotency } = require("@node-idempotency/core");
const { RedisStorageAdapter } = require("@node-idempotency/storage-adapter-redis");
const fastify = require("fastify");

const TTL_MS = 48 * 60 * 60 * 1000;

async function main(url, responseBody) {
  const storage = new RedisStorageAdapter({ url });
  await storage.connect();
  const idempotency = new Idempotency(storage, { cacheTTLMS: TTL_MS });
  const order = JSON.parse(responseBody);
  let executions = 0;

  const app = fastify();
  app.post("/orders", async ({ method, url: path, headers, body }, reply) => {
    const request = { method, path, headers, body };
    const stored = await idempotency.onRequest(request);
    if (stored) {
      reply.code(stored.additional.status).header("idempotent-replayed", "true");
      return stored.body;
    }
    executions += 1;
    await idempotency.onResponse(request, { body: order, additional: { status: 201 } });
    reply.code(201);
    return order;
  });
  app.get("/executions", async () => executions);

  await app.listen({ host: "127.0.0.1", port: 0 });
  console.log(`listening on 127.0.0.1:${app.server.address().port}`);
}

main(...process.argv.slice(2));
