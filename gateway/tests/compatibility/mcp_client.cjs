// Calls the tool of mcp_app.py in a new session, and repeats the call after any error.

const { Client, StreamableHTTPClientTransport } = require("@modelcontextprotocol/client");

async function createOrder(baseUrl, token, key, amount, timeout, retries) {
  const options = { capabilities: { elicitation: { form: {} } }, versionNegotiation: { mode: "auto" } };
  const client = new Client({ name: "shop", version: "1" }, options);
  client.setRequestHandler("elicitation/create", () => ({ action: "accept", content: { confirmed: true } }));
  const authProvider = { token: async () => token };
  await client.connect(new StreamableHTTPClientTransport(new URL(`${baseUrl}/mcp`), { authProvider }));
  const call = { name: "create_order", arguments: { amount, idempotency_key: key || undefined } };
  try {
    for (let remaining = retries; ; remaining--) {
      try {
        // The SDK reports a broken event stream only to `onerror`, and lets the call time out.
        return await new Promise((resolve, reject) => {
          client.onerror = reject;
          const result = client.callTool(call, { timeout: timeout * 1000, onprogress() {} });
          result.then(({ structuredContent }) => resolve(structuredContent.result)).catch(reject);
        });
      } catch (error) {
        if (!remaining) throw error;
      }
    }
  } finally {
    await client.close();
  }
}
