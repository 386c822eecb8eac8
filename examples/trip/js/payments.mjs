// The client of the payment provider at PAYMENTS_URL. ../provider.py is such a provider.

/**
 * Charges once for each key. Returns the receipt, or null if the charge is declined.
 * @param {string} key
 * @param {number} cents
 * @returns {Promise<string | null>}
 */
export const charge = (key, cents) => post("/charge", { key, cents });

/**
 * Undoes the key's charge, if there is one. A charge that arrives later is declined.
 * @param {string} key
 */
export async function refund(key) {
  await post("/refund", { key });
}

/**
 * @param {string} path
 * @param {object} args
 * @returns {Promise<any>}
 */
async function post(path, args) {
  const response = await fetch(`${process.env.PAYMENTS_URL}${path}`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(args),
    signal: AbortSignal.timeout(10_000),
  });
  const body = await response.text();
  if (!response.ok) throw new Error(`status ${response.status}: ${body}`);
  return JSON.parse(body);
}
