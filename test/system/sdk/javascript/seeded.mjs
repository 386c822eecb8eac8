// Random numbers that repeat, for generated tests.

/** Returns a function that draws an integer below its argument. */
export function seeded(seed) {
  return (bound) => Math.floor(((seed = (seed * 48271) % 2147483647) / 2147483647) * bound);
}
