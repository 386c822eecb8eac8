// Spares a step the parsing and the encoding of the entries at the start of its journal that can no
// longer change. What is cached counts only for a state that has the very text of those entries.

import { randomUUID } from "node:crypto";

import { Cache } from "./cache.mjs";
import { isObject, unlessThrown } from "./errors.mjs";
import { isSettled, NO_PREFIX, RECORD_NAME, textOf } from "./journal.mjs";

const PREFIXES_BYTES_MAX = 64 * 2 ** 20;
const CHARACTER_BYTES = 5; // A character has up to two in the text, and two in a parsed string.
const VALUE_BYTES = 128; // A bound on a parsed value with its name. An object counts three times.
const JOURNAL_START = '"journal":[';
const MARKER = randomUUID(); // No state has this string.

/** The latest prefix of each workflow. It has `entries`, their `text` with commas, and `bytes`. */
export const prefixes = new Cache(PREFIXES_BYTES_MAX);

const weightOf = (value) =>
  isObject(value) ? Object.values(value).reduce((sum, each) => sum + weightOf(each), 3) : 1;

/** Is much faster than startsWith. */
const hasAt = (state, start, { text }) => state.slice(start, start + text.length) === text;

/** Returns the parsed state, or undefined unless its journal begins at `start` with the prefix. */
function parsedWith(prefix, state, start) {
  if (!hasAt(state, start, prefix)) return undefined;
  const rest = `${state.slice(0, start)}"${MARKER}"${state.slice(start + prefix.text.length)}`;
  const parsed = unlessThrown(() => JSON.parse(rest));
  const record = parsed?.[RECORD_NAME];
  if (record?.journal?.[0] !== MARKER) return undefined;
  record.journal = prefix.entries.concat(record.journal.slice(1));
  return parsed;
}

/** Returns the prefix with all the settled entries that follow it in a journal. */
function extended(prefix, journal) {
  let count = prefix.entries.length;
  while (isSettled(journal[count])) count++;
  if (count === prefix.entries.length) return prefix;
  const added = journal.slice(prefix.entries.length, count);
  const text = textOf(added).slice(1, -1);
  return {
    entries: journal.slice(0, count),
    text: prefix.text ? `${prefix.text},${text}` : text,
    bytes: prefix.bytes + CHARACTER_BYTES * text.length + VALUE_BYTES * weightOf(added),
  };
}

/**
 * Returns what JSON.parse makes of a state as `parsed`, and the `prefix` of its journal, whose
 * entries other steps share. `id` only tells where in the cache to look.
 */
export function parseState(id, state) {
  const start = state.indexOf(JOURNAL_START) + JOURNAL_START.length;
  const cached = prefixes.get(id);
  const reused = cached && parsedWith(cached, state, start);
  const parsed = reused ?? JSON.parse(state);
  const journal = parsed?.[RECORD_NAME]?.journal;
  const prefix = extended(reused ? cached : NO_PREFIX, Array.isArray(journal) ? journal : []);
  // Another library may have written other text for these entries.
  if (prefix !== cached && prefix.text && hasAt(state, start, prefix)) {
    prefixes.set(id, prefix, prefix.bytes);
  }
  return { parsed, prefix };
}
