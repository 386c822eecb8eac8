// Turns stored values into JSON and back.

import { fail, isObject, isRecord, RESULT_BYTES_MAX, show, Unstorable } from "./errors.mjs";

/** The first arguments of tasks. They can be stored, without their hidden `signal` and `sleep`. */
export const attemptArguments = new WeakSet();

function quote(text, path) {
  if (!/\p{Cs}/u.test(text)) return JSON.stringify(text);
  fail(`${path} has a lone surrogate, which JSON cannot store as UTF-8`, Unstorable);
}

/**
 * Returns JSON with sorted keys. Whatever JSON would drop or change is an error. Before it encodes
 * each part, it calls `count` with a lower bound on the bytes that this part adds.
 */
export function encode(value, path, count = undefined, ancestors = []) {
  count?.(typeof value === "string" ? value.length + 2 : 1);
  if (typeof value === "string") return quote(value, path);
  if (typeof value === "boolean" || value === null || Number.isFinite(value)) return String(value);
  const isArray = Array.isArray(value) && Object.getPrototypeOf(value) === Array.prototype;
  if (!isArray && !isRecord(value)) {
    const what = isObject(value) ? `an instance of ${value.constructor?.name}` : show(value);
    fail(`${path} is ${what}, which JSON cannot store`, Unstorable);
  }
  if (ancestors.includes(value)) fail(`${path} is a cycle, which JSON cannot store`, Unstorable);
  const inner = [...ancestors, value];
  const keys = isArray ? [] : Object.keys(value).sort();
  count?.(isArray ? value.length : keys.length);
  const items = isArray
    ? Array.from(value, (item, index) => encode(item, `${path}[${index}]`, count, inner))
    : keys.map((key) => {
        const { get, value: item } = Object.getOwnPropertyDescriptor(value, key);
        if (get) fail(`${path}.${key} is a getter, which JSON cannot store`, Unstorable);
        count?.(key.length + 3);
        return `${quote(key, path)}:${encode(item, `${path}.${key}`, count, inner)}`;
      });
  const all = Reflect.ownKeys(value);
  if (all.length > items.length + (isArray ? 1 : attemptArguments.has(value) ? 2 : 0)) {
    const lost = isArray ? all.at(-1) : all.find((key) => !keys.includes(key));
    fail(`${path} has the property ${String(lost)}, which JSON cannot store`, Unstorable);
  }
  return isArray ? `[${items.join()}]` : `{${items.join()}}`;
}

/** Encodes what a task has returned. It stops at the limit, before the memory is full. */
export function encodeResult(value, path) {
  const check = (bytes) =>
    bytes <= RESULT_BYTES_MAX ||
    fail(`${path} has over ${RESULT_BYTES_MAX} bytes of JSON`, Unstorable);
  let total = 0;
  const text = encode(value ?? null, path, (bytes) => check((total += bytes)));
  check(Buffer.byteLength(text));
  return text;
}

/** Removes the prototypes from parsed JSON, so that a key such as "constructor" is plain data. */
function bare(value) {
  if (!isObject(value)) return value;
  Object.values(value).forEach(bare);
  return Array.isArray(value) ? value : Object.setPrototypeOf(value, null);
}

export const decode = (text) => bare(JSON.parse(text));

/** Finds an integer in JSON that parsing would round. */
export function unsafeIntegerIn(text) {
  if (!/\d{16}/.test(text)) return undefined;
  const tokens = text.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[-+.\deE]+/g);
  return tokens.find((token) => /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)));
}

/** Returns the path of the first such value in parsed JSON, such as ".lines[0]", or undefined. */
export function pathTo(wanted, value) {
  if (!isObject(value)) return value === wanted ? "" : undefined;
  for (const [key, item] of Object.entries(value)) {
    const rest = pathTo(wanted, item);
    if (rest !== undefined) return (Array.isArray(value) ? `[${key}]` : `.${key}`) + rest;
  }
  return undefined;
}
