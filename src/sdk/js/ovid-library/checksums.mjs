// Compares the arguments of a task, a call or a send with the checksum in a journal.

import { Cache } from "./cache.mjs";
import { isObject, isRecord, unlessThrown } from "./errors.mjs";
import { textOf } from "./journal.mjs";
import { encode, encodeArguments } from "./values.mjs";

const LARGE_LENGTH = 1024; // A bound on the JSON of one argument.
const VERIFIED_BYTES_MAX = 16 * 2 ** 20; // The limit for each type of workflows.
const VERIFIED_ENTRY_BYTES = 384; // A bound without the entry's name and arguments.
const GUESSES_MAX = 256;

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, crc) => {
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? 0xedb88320 ^ (crc >>> 1) : crc >>> 1;
  return crc;
});

function crcOf(text) {
  let crc = -1;
  const bytes = /[\x80-\uffff]/.test(text) ? Buffer.from(text).toString("latin1") : text;
  for (let at = 0; at < bytes.length; at++) {
    crc = CRC_TABLE[(crc ^ bytes.charCodeAt(at)) & 255] ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}

/** Returns the CRC-32 of encoded arguments, whatever the order of their maps and sets. */
function checksumOf(args) {
  return crcOf(args.includes('"$ovid"') ? textOf(JSON.parse(args), true) : args);
}

export const copiedText = (value) => encode(value, "", { copies: true });
const checksumOfFirst = (count, args) =>
  checksumOf(encodeArguments(args.slice(0, count), "", { copies: true }));

/** Returns how many arguments remain without the last ones that equal their defaults. */
function countBeforeDefaults(parameters, args) {
  const isDefault = (value, at) =>
    value === undefined || copiedText(value) === copiedText(parameters[at].schema.default);
  return args.findLastIndex((value, at) => !isDefault(value, at)) + 1;
}

const hasDefaults = (parameters) => parameters?.some(({ schema }) => "default" in schema);

/** `text` has the encoded arguments. A task has no `parameters`. */
export function checksumOfCall({ parameters }, args, text) {
  if (!hasDefaults(parameters)) return checksumOf(text);
  return checksumOfFirst(countBeforeDefaults(parameters, args), args);
}

/** Returns the checksums that a call has had while fewer of its parameters had defaults. */
function earlierChecksumsOfCall({ parameters }, args) {
  if (!hasDefaults(parameters)) return [];
  const full = parameters.map(({ schema }, at) =>
    args[at] === undefined ? schema.default : args[at],
  );
  const least = countBeforeDefaults(parameters, args);
  return Array.from({ length: full.length - least + 1 }, (_, more) =>
    [args, full].map((each) => checksumOfFirst(least + more, each)),
  ).flat();
}

const memberText = (key, value) => `${JSON.stringify(key)}:${copiedText(value)}`;

/** Returns the texts of the properties that schemas have added to a stored value as defaults. */
export function addedMembers(stored, value) {
  if (!isObject(stored) || !isObject(value)) return [];
  if (value instanceof Map || value instanceof Set) {
    return addedMembers(Array.from(stored), [...value]);
  }
  return Object.entries(value).flatMap(([key, each]) => {
    if (Object.hasOwn(stored, key)) return addedMembers(stored[key], each);
    return (isRecord(value) && unlessThrown(() => memberText(key, each))) || [];
  });
}

function withoutMembers(value, members) {
  if (Array.isArray(value)) return value.map((each) => withoutMembers(each, members));
  if (value instanceof Map || value instanceof Set) {
    return new value.constructor(withoutMembers([...value], members));
  }
  if (!isRecord(value)) return value;
  const kept = Object.entries(value).filter((each) => !members.includes(memberText(...each)));
  return Object.fromEntries(withoutMembers(kept, members));
}

/**
 * Returns whether earlier code may have had this checksum for the arguments. Its schemas may have
 * lacked any of the `added` members, of which the smallest sets are tried first.
 */
export function hadChecksum(callee, args, sum, added) {
  const members = [...new Set(added)];
  const guesses = [[]];
  for (const guess of guesses) {
    const earlier = withoutMembers(args, guess);
    if (checksumOfCall(callee, earlier, callee.encode(earlier)) === sum) return true;
    if (earlierChecksumsOfCall(callee, earlier).includes(sum)) return true;
    for (const next of members.slice(members.indexOf(guess.at(-1)) + 1)) {
      if (guesses.length <= GUESSES_MAX) guesses.push([...guess, next]);
    }
  }
  return false;
}

const checksumOfSmall = (args, large) =>
  unlessThrown(() => checksumOf(copiedText(args.map((each, at) => (large[at] ? null : each)))));

/**
 * Spares replays the encoding of the large arguments that an earlier replay has verified. `key` is
 * that of a workflow, and `position` that of an entry with a `name` and a `sum`.
 */
export class VerifiedArguments {
  workflows = new Cache(VERIFIED_BYTES_MAX); // Each has `entries` by position, and their `bytes`.

  /** Returns whether the entry is verified, and its small arguments are still the same. */
  has(key, position, { name, sum }, args) {
    const found = this.workflows.get(key)?.entries.get(position);
    const isSame = found !== undefined && found.sum === sum && found.name === name;
    return isSame && checksumOfSmall(args, found.large) === found.smallSum;
  }

  /** `text` has the encoded arguments, which agree with the entry's checksum. */
  add(key, position, { name, sum }, args, text) {
    if (text.length <= LARGE_LENGTH) return;
    const large = args.map((each) => copiedText(each).length > LARGE_LENGTH);
    if (!large.includes(true)) return;
    const known = this.workflows.get(key) ?? { entries: new Map(), bytes: VERIFIED_ENTRY_BYTES };
    const bytes = VERIFIED_ENTRY_BYTES + 2 * name.length + 8 * args.length;
    known.bytes += bytes - (known.entries.get(position)?.bytes ?? 0);
    known.entries.set(position, {
      name,
      sum,
      large,
      smallSum: checksumOfSmall(args, large),
      bytes,
    });
    this.workflows.delete(key); // `set` would leave it if it has grown too large.
    this.workflows.set(key, known, known.bytes);
  }
}
