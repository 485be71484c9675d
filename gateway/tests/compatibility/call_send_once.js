// Places an order with the client guide's `sendOnce`. Any outcome but a success becomes an error.

async function createOrder(baseUrl, token, key, amount, timeout, patience) {
  const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
  const options = { headers, body: JSON.stringify({ amount }) };
  return orderId(await sendOnce(`${baseUrl}/orders`, key, options, { timeout, patience }));
}

function orderId({ outcome, reason, body = "" }) {
  if (outcome !== "success") throw new Error(`<${outcome}> ${reason}; body: ${body}`);
  return String(JSON.parse(body).id ?? "not stored");
}
