// The tables of a sandbox. They answer reads as Ovid does, with the same order and limits.

import { fail } from "./errors.mjs";
import { keyBytes } from "./table.mjs";
import { pathOf } from "./values.mjs";

const READ_ENTRIES_MAX = 50_000;
const READ_BYTES_MAX = 16 * 2 ** 20;
const WRITTEN_BYTES_MAX = 8 * 2 ** 20;
const VALUE_BYTES_MAX = 2 ** 20;
const CHANGE_BYTES = 16;

const kindOf = (key) => ["number", "string", "object"].indexOf(typeof key);
const bytesOf = (key) => keyBytes([key].flat());

function compareKeys(a, b) {
  if (typeof a !== typeof b) return kindOf(a) - kindOf(b);
  if (typeof a === "number") return a - b;
  for (let at = 0; at < Math.min(a.length, b.length); at++) {
    const order =
      typeof a === "string" ? a.codePointAt(at) - b.codePointAt(at) : compareKeys(a[at], b[at]);
    if (order !== 0) return order;
  }
  return a.length - b.length;
}

/** Returns the number of leading rows whose keys satisfy the condition. */
function countLeading(rows, condition) {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (condition(rows[middle][0])) low = middle + 1;
    else high = middle;
  }
  return low;
}

const rankOf = (rows, bound) => countLeading(rows, (key) => compareKeys(key, bound) < 0);

/** Returns the index of the first selected row, and that after the last one. */
function selection(rows, { key, start = key, before, prefix }) {
  const starts = [start, prefix].map((bound) => (bound === undefined ? 0 : rankOf(rows, bound)));
  const ends = [before === undefined ? rows.length : rankOf(rows, before)];
  if (key !== undefined) ends.push(countLeading(rows, (each) => compareKeys(each, key) <= 0));
  if (prefix !== undefined) {
    const hasPrefix = (each) =>
      typeof each === typeof prefix && compareKeys(each.slice(0, prefix.length), prefix) === 0;
    ends.push(countLeading(rows, (each) => compareKeys(each, prefix) < 0 || hasPrefix(each)));
  }
  const first = Math.max(...starts);
  return [first, Math.max(first, Math.min(...ends))];
}

export class MemoryTables {
  #tables = new Map(); // The sorted rows of each table, which are keys with their texts.
  #undo = []; // These functions revert the changes that a step has sent with its reads.

  /** Returns the function with which one step reads. `rollBack` must follow the step. */
  reader({ isLimited }) {
    let [count, bytes] = [0, 0];
    return ({ table, changes = [], reverse, limit = Infinity, ...request }) => {
      for (const change of changes) this.#undo.push(this.#apply(change));
      const rows = this.#rows(table);
      const [first, end] = selection(rows, request);
      const length = request.count ? 0 : Math.min(end - first, limit);
      const entries = reverse
        ? rows.slice(end - length, end).reverse()
        : rows.slice(first, first + length);
      count += Math.max(length, 1);
      for (const [key, text] of entries) bytes += bytesOf(key) + Buffer.byteLength(text);
      if (isLimited && (count > READ_ENTRIES_MAX || bytes > READ_BYTES_MAX)) {
        return { error: "a step can read at most 50,000 entries and 16 MiB; use `limit`" };
      }
      return request.count ? { count: end - first } : { entries };
    };
  }

  rollBack() {
    while (this.#undo.length > 0) this.#undo.pop()();
  }

  /** Throws if a step of this entity cannot write so much. */
  checkLimits(type, entityKey, changes) {
    let total = 0;
    for (const [table, key = "", text = ""] of changes) {
      const bytes = Buffer.byteLength(text);
      if (bytes > VALUE_BYTES_MAX) {
        fail(`${pathOf(`${type}.${table}`, key)} has over 1 MiB of JSON`, RangeError);
      }
      total += CHANGE_BYTES + Buffer.byteLength(type + entityKey + table) + bytesOf(key) + bytes;
    }
    if (total > WRITTEN_BYTES_MAX) fail("a step can write at most 8 MiB to tables", RangeError);
  }

  commit(changes) {
    for (const change of changes) this.#apply(change);
  }

  #rows(table) {
    if (!this.#tables.has(table)) this.#tables.set(table, []);
    return this.#tables.get(table);
  }

  /** Returns a function that reverts the change. */
  #apply([table, key, text]) {
    const rows = this.#rows(table);
    if (key === undefined) {
      this.#tables.delete(table);
      return () => this.#tables.set(table, rows);
    }
    const [at, end] = selection(rows, { key });
    const added = text === undefined ? [] : [[key, text]];
    const removed = rows.splice(at, end - at, ...added);
    return () => rows.splice(at, added.length, ...removed);
  }
}
