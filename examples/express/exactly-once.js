// Commits a request's writes and its response in one transaction. Copy this file into your project.
//
// `handler(request, client)` returns `{ status, json, headers }`. An exception or a status of 400 or
// above rolls its writes back. Send every query to `client`: `pool.query` runs outside the transaction.
exports.exactlyOnce = (pool, handler) => async (request, response, next) => {
  let client;
  let failure;
  // Without an error listener, a lost connection would end the process.
  const onError = (error) => {
    failure = error;
  };
  try {
    client = await pool.connect();
    client.on("error", onError);
    await client.query("BEGIN");
    const { status, json, headers: extraHeaders } = await handler(request, client);
    const headers = { "content-type": "application/json; charset=utf-8", ...extraHeaders };
    const body = Buffer.from(JSON.stringify(json) ?? "");
    if (status < 400) {
      const claim = request.get("Oncekey-Claim");
      await client.query("SELECT oncekey_complete($1, $2, $3, $4)", [claim, status, headers, body]);
      await client.query("COMMIT");
    } else {
      await client.query("ROLLBACK");
    }
    response.status(status).set(headers).end(body);
  } catch (error) {
    failure = error;
    next(error);
  } finally {
    client?.off("error", onError);
    // Releasing a client with an error closes its connection, which rolls the transaction back.
    client?.release(failure);
  }
};
