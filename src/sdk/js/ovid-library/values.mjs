// Turns stored values into JSON and back. What JSON lacks is stored as an object with a mark:
//
//     {"$date":"2031-03-29T09:00:00.000Z","$ovid":-0.0}
//     {"$map":[["tea",2]],"$ovid":-0.0}
//     {"$ovid":-0.0,"$set":["tea"]}
//     {"$ovid":-0.0} is undefined.
//
// No object of an application can be mistaken for these. Earlier copies of the library wrote every
// zero as 0, this one refuses to store the mark, and it never looks for one in a client's JSON.

import { fail, isObject, isRecord, RESULT_BYTES_MAX, show, Unstorable } from "./errors.mjs";

// Without this feature, a reviver does not see the digits, and only long numbers would fail.
if (!JSON.rawJSON) fail(`ovid-agents requires Node.js 26; this is ${process.version}`, Error);

const MARK = '"$ovid":-0.0';
const UNDEFINED = `{${MARK}}`;
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[-+.\deE]*|[[\]{},:]/g;
const isMarked = (object) => Object.is(object.$ovid, -0);

// The fake timers of vitest replace Date with a subclass, whose dates have their own `constructor`.
const DATE_PROTOTYPE = Date.prototype;

/** The first arguments of tasks. They can be stored, without their hidden `signal` and `sleep`. */
export const attemptArguments = new WeakSet();

const refuse = (path, what) => fail(`${path} ${what}, which JSON cannot store`, Unstorable);

function quote(text, path) {
  if (!/\p{Cs}/u.test(text)) return JSON.stringify(text);
  fail(`${path} has a lone surrogate, which JSON cannot store as UTF-8`, Unstorable);
}

/** Writes JSON with sorted keys. Whatever would come back changed is an error with its path. */
export class Encoder {
  #paths; // The path of each object that must not occur again.
  #options;

  /**
   * - `copies`: An object may occur twice, because the reader expects copies.
   * - `isCompared`: The text identifies a timer or a task, so -0 is written as 0, which it equals.
   * - `count`: It is called before each part is written, with a lower bound on that part's bytes.
   */
  constructor(options = {}) {
    this.#options = options;
  }

  /** All values that one encoder gets are stored together, and so cannot share an object. */
  encode(value, path) {
    this.#options.count?.(typeof value === "string" ? value.length + 2 : 1);
    if (typeof value === "string") return quote(value, path);
    if (Object.is(value, -0)) return this.#options.isCompared ? "0" : "-0.0";
    if (typeof value === "boolean" || value === null || Number.isFinite(value)) return `${value}`;
    if (value === undefined) return this.absent(path);
    if (!isObject(value)) refuse(path, `is ${show(value)}`);
    this.#paths ??= new Map();
    if (this.#paths.has(value)) this.#refuseSecond(this.#paths.get(value), path);
    this.#paths.set(value, path);
    const text = this.#object(value, path);
    const isFixed = Object.isFrozen(value) && (Array.isArray(value) || isRecord(value));
    if (this.#options.copies || isFixed || value instanceof Date) this.#paths.delete(value);
    return text;
  }

  /** Writes the items of an array, and ignores its other properties. */
  items(array, path) {
    this.#options.count?.(array.length);
    let text = "";
    for (let at = 0; at < array.length; at++) {
      const item = array[at];
      if (item === undefined && !(at in array)) refuse(`${path}[${at}]`, "is a hole");
      text += `${text && ","}${this.encode(item, `${path}[${at}]`)}`;
    }
    return `[${text}]`;
  }

  absent() {
    return UNDEFINED;
  }

  date(text) {
    return `{"$date":"${text}",${MARK}}`;
  }

  set(items) {
    return `{${MARK},"$set":${items}}`;
  }

  map(map, path) {
    const pair = ([key, value], at) =>
      `[${this.encode(key, `${path}.keys()[${at}]`)},${this.encode(value, pathOf(path, key))}]`;
    return `{"$map":[${Array.from(map, pair).join()}],${MARK}}`;
  }

  #refuseSecond(first, path) {
    if (path.startsWith(`${first}.`) || path.startsWith(`${first}[`)) refuse(path, "is a cycle");
    const hint = "store it once and refer to it by a key, or store a copy from structuredClone";
    const problem = "are the same object, which would come back as two";
    fail(`${first} and ${path} ${problem}; ${hint}`, Unstorable);
  }

  #object(value, path) {
    const prototype = Object.getPrototypeOf(value);
    if (prototype === null || prototype === Object.prototype) return this.#record(value, path);
    const isArray = prototype === Array.prototype && Array.isArray(value);
    const isDate = prototype === DATE_PROTOTYPE || prototype === Date.prototype;
    if (!isArray && !isDate && ![Map.prototype, Set.prototype].includes(prototype)) {
      if (value[Symbol.toStringTag] !== "ovid.Table") {
        refuse(path, `is an instance of ${value.constructor?.name}`);
      }
      fail(`${path} is a Table, which can only be the default of an entity's field`, Unstorable);
    }
    const text = isArray ? this.items(value, path) : this.#builtIn(value, path);
    let all = Reflect.ownKeys(value);
    if (isDate) all = all.filter((key) => key !== "constructor");
    if (all.length > (isArray ? value.length + 1 : 0)) {
      refuse(path, `has the property ${String(all.at(-1))}`);
    }
    return text;
  }

  #builtIn(value, path) {
    if (value instanceof Map) return this.map(value, path);
    if (value instanceof Set) return this.set(this.items([...value], path));
    if (Number.isNaN(value.getTime())) refuse(path, "is an invalid Date");
    return this.date(value.toISOString(), path);
  }

  #record(record, path) {
    const keys = Object.keys(record).sort();
    const members = [];
    for (const key of keys) {
      const { get, set, value } = Object.getOwnPropertyDescriptor(record, key);
      if (get || set) refuse(`${path}.${key}`, `is a ${get ? "getter" : "setter"}`);
      if (value === undefined) continue;
      this.#options.count?.(key.length + 4);
      const member = `${quote(key, path)}:${this.encode(value, `${path}.${key}`)}`;
      if (key === "$ovid" && member === MARK) refuse(`${path}.${key}`, "is -0");
      members.push(member);
    }
    const all = Reflect.ownKeys(record);
    if (all.length > keys.length && !attemptArguments.has(record)) {
      refuse(path, `has the property ${String(all.find((key) => !keys.includes(key)))}`);
    }
    return `{${members.join()}}`;
  }
}

/** Writes plain JSON, with an array for a Set, an object for a Map, and RFC 3339 for a Date. */
class ClientEncoder extends Encoder {
  constructor() {
    super({ copies: true, isCompared: true });
  }

  absent(path) {
    refuse(path, "is undefined");
  }

  date(text, path) {
    return /^\d/.test(text) ? `"${text}"` : refuse(path, "is a Date outside the years 0 to 9999");
  }

  set(items) {
    return items;
  }

  map(map, path) {
    const members = [];
    for (const [key, value] of map) {
      if (typeof key !== "string" && !(Number.isFinite(key) && !map.has(String(key)))) {
        const hint = "a client gets an object, whose keys are distinct strings or numbers";
        fail(`${path} is a Map with the key ${show(key)}; ${hint}`, Unstorable);
      }
      if (value === undefined) continue;
      members.push(`${quote(String(key), path)}:${this.encode(value, pathOf(path, key))}`);
    }
    return `{${members.join()}}`;
  }
}

/** Writes what a client sends. A bigint is for an application in another language. */
class ArgumentEncoder extends ClientEncoder {
  encode(value, path) {
    if (typeof value === "bigint") return String(value);
    // The digits of such a double would pass for an exact integer, which a worker rejects.
    if (Number.isInteger(value) && !Number.isSafeInteger(value)) return value.toExponential();
    return super.encode(value, path);
  }
}

/** Returns the path of an entry of a Map or a Table. */
export const pathOf = (path, key) =>
  `${path}[${typeof key === "string" || Number.isFinite(key) ? JSON.stringify(key) : show(key)}]`;

export const encode = (value, path, options) => new Encoder(options).encode(value, path);
export const encodeForClient = (value, path) => new ClientEncoder().encode(value, path);
export const encodeFromClient = (value, path) => new ArgumentEncoder().encode(value, path);

/** An omitted argument equals one that is undefined, so both must give the same text. */
export const withoutOmitted = (args) =>
  args.slice(0, args.findLastIndex((arg) => arg !== undefined) + 1);

export const encodeArguments = (args, path, options) =>
  new Encoder(options).items(withoutOmitted(args), path);

/**
 * Encodes the result of a task or a call. It stops at the limit, before the memory is full. A shared
 * object becomes copies, because the work is done, and rejecting it would park the task.
 */
export function encodeResult(value, path) {
  const check = (bytes) =>
    bytes <= RESULT_BYTES_MAX ||
    fail(`${path} has over ${RESULT_BYTES_MAX} bytes of JSON`, Unstorable);
  let total = 0;
  const text = encode(value ?? null, path, {
    copies: true,
    count: (bytes) => check((total += bytes)),
  });
  check(Buffer.byteLength(text));
  return text;
}

/** Turns parsed JSON into the value that was stored, in place. */
function revive(value, options) {
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) {
      if (isObject(value[at])) value[at] = revive(value[at], options);
    }
    return value;
  }
  if (options.hasMarks && isMarked(value)) {
    if (value.$map) return new Map(revive(value.$map, options));
    if (value.$set) return new Set(revive(value.$set, options));
    return value.$date && new Date(value.$date);
  }
  if (options.isBare) Object.setPrototypeOf(value, null);
  for (const key of Object.keys(value)) {
    if (isObject(value[key])) value[key] = revive(value[key], options);
  }
  return value;
}

const decoderWith = (options) => (text) => revive([JSON.parse(text)], options)[0];

/** Its objects have no prototype, so that a key such as "constructor" is plain data. */
export const decode = decoderWith({ hasMarks: true, isBare: true });
/** It is like `decode` for an object that is already parsed, which it changes in place. */
export const decodeParsed = (object) => revive(object, { hasMarks: true, isBare: true });
/** Its objects are ordinary ones, for tasks and tests. */
export const decodeOrdinary = decoderWith({ hasMarks: true, isBare: false });
export const decodeFromClient = decoderWith({ hasMarks: false, isBare: true });

/** Parses plain JSON, with a bigint for each integer that is not a safe one. */
export function decodeWithBigints(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_, each, { source }) =>
    typeof each === "number" && /^-?\d+$/.test(source) && !isExact(source) ? BigInt(source) : each,
  );
}

/** Returns a copy that is as if the value had been stored. */
export const copyOf = (value, path) => decode(encode(value, path, { copies: true }));

/** Returns whether a double has all digits of a JSON number, and an integer is a safe one. */
function isExact(token) {
  const value = Number(token);
  if (/^-?\d+$/.test(token)) return Number.isSafeInteger(value);
  const digitsOf = (text) => text.replace(/e.*|\D/gi, "").replace(/^0+|(?<!0)0+$/g, "");
  const digits = digitsOf(token);
  if (digits === digitsOf(String(value))) return Number.isFinite(value);
  // Some clients print more digits of a double than it needs, as in 0.10000000000000001.
  return digits.length <= 100 && digits === digitsOf(value.toPrecision(digits.length));
}

/** Finds a number in JSON that parsing would round. Returns its text and the keys of its path. */
export function inexactNumberIn(text) {
  if (!/[\d.]{16}|\de[-+]?\d{3}/i.test(text)) return undefined;
  const keys = []; // An open array has an index here, and an open object its latest name.
  let previous;
  for (const [token] of text.matchAll(TOKENS)) {
    if (token === "[" || token === "{") keys.push(token === "[" ? 0 : "");
    else if (token === "]" || token === "}") keys.pop();
    else if (token === ":") keys[keys.length - 1] = JSON.parse(previous);
    else if (token === "," && typeof keys.at(-1) === "number") keys[keys.length - 1]++;
    else if (/^[-\d]/.test(token) && !isExact(token)) return { token, keys };
    previous = token;
  }
  return undefined;
}
