/**
 * Stands in for a payment provider, which would charge once for each key.
 * @param {{ cents: number, idempotencyKey: string }} payment
 */
export async function charge({ cents }) {
  return cents <= 10_000;
}
