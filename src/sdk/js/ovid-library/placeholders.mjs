// The placeholders of a story. Each becomes a random marker in the listed calls, which Ovid replaces
// with a part of an earlier call's result. Further listings, with samples in place of the markers,
// show whether the story only passes them on.

import { randomBytes } from "node:crypto";
import { inspect, isDeepStrictEqual } from "node:util";

import { tokensOf } from "./constants.mjs";
import {
  fail,
  isRecord,
  mapValues,
  own,
  pathThrough,
  stackTrace,
  unlessThrown,
} from "./errors.mjs";
import { placeIn } from "./sources.mjs";

// A sample differs from call to call. None is an array index, which an object would list first.
// None has a character that JSON escapes or that a replacement pattern interprets.
const SAMPLES = [
  (rank) => `q${rank || ""}`,
  (rank) => `0${987654 - rank}`,
  (rank, { type }) =>
    `0${rank}${type === "integer" ? "" : "Ab-cd_ef.gh:ij/kl mn@op+qr,st=uv#wx|yz"}`,
];
// An affix is the text of a string or of a plain regular expression. It is no number, and survives
// the trimming of spaces and the joining of a path.
const AFFIX = /^(?:["'`]|\/\^?)(?!\d+\W$)([-\w]+\/|[-\w.:@+,=#|]+)(?:["'`]|\$?\/\w*)$/;
const AFFIXES_MAX = 32;
const RULE = "a story can pass a placeholder on, but cannot compare it or compute with it";

const labelOf = ({ method, path }) => `${method.label}()${pathThrough(path)}`;

/** Parses the arguments, because the order of an object's keys depends on their text. */
const parsed = (call) => call && { ...call, arguments: JSON.parse(call.arguments) };

/** Returns the only alternative of a JSON Schema that is not null, or else the schema. */
function withoutNull(schema) {
  const others = schema.anyOf?.filter(({ type }) => type !== "null");
  return others?.length === 1 ? withoutNull(others[0]) : schema;
}

/** Returns the step of a path for a property, and its JSON Schema, which is false if it has none. */
function memberOf({ type, items, properties = {}, additionalProperties = {} }, name) {
  const isIndex = /^(0|-?[1-9]\d*)$/.test(name);
  if (type === "object") return [name, own(properties, name) ?? additionalProperties];
  if (type === "array") return [Number(name), isIndex && (items || {})];
  return [isIndex ? Number(name) : name, typeof type !== "string" && {}];
}

/** Returns whether another string may be a template, in which the story replaces this one. */
function isSlot(text, strings) {
  const escaped = text.replace(/[.+|]/g, "\\$&");
  const slot = new RegExp(`${/^\w/.test(text) ? "\\b" : ""}${escaped}(?!\\w)`);
  return strings.some((each) => each !== text && slot.test(each));
}

/** Returns samples that begin and end with a string of the story, which it may replace. */
function samplesFrom(code) {
  const tokens = Array.from(tokensOf(code), ({ source }) => source);
  const strings = tokens.filter((each) => /^["'`]/.test(each)).map((each) => each.slice(1, -1));
  const affixes = new Set(tokens.flatMap((each) => AFFIX.exec(each)?.[1] ?? []));
  const found = [...affixes].filter((text) => !isSlot(text, strings));
  // Punctuation at an end tells a prefix or a suffix from a key.
  const isWord = (text) => !/^[\W_]|[\W_]$/.test(text);
  const ranked = found.sort((a, b) => isWord(a) - isWord(b) || a.length - b.length);
  return ranked.slice(0, AFFIXES_MAX).map((text) => (rank, { type }) => {
    return type === "integer" ? `0${rank}` : `${text}${7 + rank}${text.replace("/", "")}`;
  });
}

/** Returns the reply to `story`. `list` runs the `code`, and adds its calls to a Listing. */
export function listStory(code, list) {
  const listing = new Listing(`x${randomBytes(10).toString("hex")}`);
  list(listing);
  const changed = listing.change(list);
  if (changed) fail(`it must be deterministic, but another run changes ${changed}`);
  const samples = [...SAMPLES, ...samplesFrom(code)];
  for (const label of listing.texts.keys()) {
    for (const sample of samples) {
      const call = listing.change(list, label, sample);
      if (call) fail(`the placeholder ${label} is used in a way that changes ${call}; ${RULE}`);
    }
  }
  return { calls: listing.calls, placeholders: listing.described };
}

/** One run of a story. The placeholders with the label `probed` have a sample as their text. */
class Listing {
  calls = [];
  described = []; // The `placeholders` of the reply.
  texts = new Map(); // By label, the `marker` and `call` of each placeholder in a text.
  #origins = []; // The `method` and `stack` of each call.
  #samples = new Map(); // The samples by call.
  #parts = new WeakMap(); // The `call`, `method`, `path` and `schema` of each proxy.
  #prefix; // The start of all markers.
  #probed;
  #sample;

  constructor(prefix, probed = undefined, sample = undefined) {
    [this.#prefix, this.#probed, this.#sample] = [prefix, probed, sample];
  }

  /** Returns the placeholder for the result of the latest call. */
  resultOf(method) {
    const call = this.#origins.push({ method, stack: stackTrace() }) - 1;
    const schema = method.startsWorkflow ? { type: "null" } : (method.describedResult ?? {});
    return this.#proxy({ call, method, path: [], schema: withoutNull(schema) });
  }

  /** Returns a copy of a value, with markers in place of its placeholders. */
  marked(value, asText = false) {
    if (this.#parts.has(value)) return this.#marker(this.#parts.get(value), asText);
    const inner = (each) => this.marked(each);
    if (Array.isArray(value)) return value.map(inner);
    if (value instanceof Set) return new Set(Array.from(value, inner));
    if (value instanceof Map) {
      return new Map(Array.from(value, ([key, each]) => [this.marked(key, true), inner(each)]));
    }
    return isRecord(value) ? mapValues(value, inner) : value;
  }

  /** A sample cannot be told from other text. */
  mayOccurIn(text) {
    return this.#samples.size > 0 || text.includes(this.#prefix);
  }

  /**
   * Runs the story again, and names the first call that differs from this run's call with the
   * samples in place of their markers, if any.
   */
  change(list, probed = undefined, sample = undefined) {
    const probe = new Listing(this.#prefix, probed, sample);
    // A validation may reject the sample.
    const hasEnded = unlessThrown(() => (list(probe), true));
    let text = JSON.stringify(this.calls);
    for (const { marker, call } of this.texts.get(probed) ?? []) {
      text = text.replaceAll(marker, probe.#samples.get(call) ?? marker);
    }
    const [expected, found] = [JSON.parse(text), JSON.parse(JSON.stringify(probe.calls))];
    const at = (hasEnded && expected.length > found.length ? expected : found).findIndex(
      (_, each) => !isDeepStrictEqual(parsed(expected[each]), parsed(found[each])),
    );
    if (at < 0) return undefined;
    const { method, stack } = this.#origins[at] ?? probe.#origins[at];
    return `call ${at + 1} (${method.label})${placeIn(stack)}`;
  }

  /** Notes that the story has taken a placeholder's text. Undefined unless that is probed. */
  #sampleFor(part) {
    const label = labelOf(part);
    if (!this.texts.has(label)) this.texts.set(label, []);
    if (label !== this.#probed) return undefined;
    const text = this.#sample(this.#samples.size, part.schema);
    if (!this.#samples.has(part.call)) this.#samples.set(part.call, text);
    return this.#samples.get(part.call);
  }

  #marker(part, asText) {
    const { call, path, schema } = part;
    if (schema.type === "null") this.#refuse(part, "is always null");
    if (asText && ["array", "boolean", "object"].includes(schema.type)) {
      this.#refuse(part, "is neither a string nor a number, so it cannot be a key or in a string");
    }
    const marker = `${this.#prefix}${this.described.length}X`;
    this.described.push({ marker, call, path, as_text: asText });
    if (!asText) return marker;
    const sample = this.#sampleFor(part);
    this.texts.get(labelOf(part)).push({ marker, call });
    return sample ?? marker;
  }

  #refuse(part, problem) {
    fail(`the placeholder ${labelOf(part)} ${problem}`);
  }

  #proxy(part) {
    const misuse = () =>
      this.#refuse(part, "has no value yet; pass it on as it is, or in a template literal");
    const member = (name) => {
      const [step, schema] = memberOf(part.schema, name);
      if (!schema) this.#refuse(part, `has no property ${name}`);
      return this.#proxy({ ...part, path: [...part.path, step], schema: withoutNull(schema) });
    };
    const get = (_, name) => {
      if (name === Symbol.toPrimitive) {
        return (hint) => (hint === "string" ? this.#marker(part, true) : misuse());
      }
      if (name === Symbol.iterator || name === "toJSON") return misuse;
      if (typeof name === "symbol" || name === "then") return undefined;
      if (name === "at" && part.schema.type === "array") return (index) => member(String(index));
      return member(name);
    };
    const target = { [inspect.custom]: () => `<${labelOf(part)}${this.#sampleFor(part) ?? ""}>` };
    const proxy = new Proxy(target, { get, set: misuse, has: misuse, ownKeys: misuse });
    this.#parts.set(proxy, part);
    return proxy;
  }
}
