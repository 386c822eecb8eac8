// A cache with a limit in bytes.

const ITEM_BYTES = 256; // A bound on the bookkeeping for one item.

/**
 * Maps strings to values. A full cache evicts arbitrary items, because workflows take their steps
 * in turns, so that the oldest item is needed next.
 */
export class Cache {
  bytes = 0; // A bound on the memory of all items.
  #items = new Map();
  #slots = []; // All items, each at its `slot`.
  #draw = 1;

  constructor(bytesMax) {
    this.bytesMax = bytesMax;
  }

  get(key) {
    return this.#items.get(key)?.value;
  }

  /** Does nothing if the item would displace over a quarter of the cache. */
  set(key, value, valueBytes) {
    const bytes = ITEM_BYTES + 2 * key.length + valueBytes;
    if (bytes > this.bytesMax / 4) return;
    this.delete(key);
    while (this.bytes + bytes > this.bytesMax) {
      this.#draw = (this.#draw * 48_271) % (2 ** 31 - 1);
      this.delete(this.#slots[this.#draw % this.#slots.length].key);
    }
    const item = { key, value, bytes, slot: this.#slots.length };
    this.#slots.push(item);
    this.#items.set(key, item);
    this.bytes += bytes;
  }

  delete(key) {
    const item = this.#items.get(key);
    if (!item) return;
    const last = this.#slots.pop();
    if (last !== item) this.#slots[(last.slot = item.slot)] = last;
    this.#items.delete(key);
    this.bytes -= item.bytes;
  }
}
