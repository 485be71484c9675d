// Places an order with the `post` of a retry library's example.

async function createOrder(baseUrl, token, key, amount) {
  const response = await post(`${baseUrl}/orders`, key || undefined, { amount });
  if (response.status !== 200) throw new Error(`status code ${response.status}`);
  return (response.data ?? (await response.json())).id;
}
