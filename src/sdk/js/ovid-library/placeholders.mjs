// The placeholders of a story. Each becomes a random marker in the listed calls, which Ovid replaces
// with a part of an earlier call's result.

import { randomBytes } from "node:crypto";

import { fail, isRecord, mapValues, own, pathThrough } from "./errors.mjs";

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

export class Placeholders {
  described = []; // The `placeholders` of the reply.
  #prefix = `x${randomBytes(10).toString("hex")}`; // All markers begin with this.
  #parts = new WeakMap(); // The `call`, `method`, `path` and `schema` of each proxy.

  /** Returns the placeholder for the result of the call with this index. */
  resultOf(call, method) {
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

  occurIn(text) {
    return text.includes(this.#prefix);
  }

  /** Returns a text without the random parts of its intact markers. */
  normalized(text) {
    return text.replace(new RegExp(`${this.#prefix}(?=\\d+X)`, "g"), "");
  }

  #marker(part, asText) {
    const { call, path, schema } = part;
    if (schema.type === "null") this.#refuse(part, "is always null");
    if (asText && ["array", "boolean", "object"].includes(schema.type)) {
      this.#refuse(part, "is neither a string nor a number, so it cannot be a key or in a string");
    }
    const marker = `${this.#prefix}${this.described.length}X`;
    this.described.push({ marker, call, path, as_text: asText });
    return marker;
  }

  #refuse({ method, path }, problem) {
    fail(`the placeholder ${method.label}()${pathThrough(path)} ${problem}`);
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
    const proxy = new Proxy({}, { get, set: misuse, has: misuse, ownKeys: misuse });
    this.#parts.set(proxy, part);
    return proxy;
  }
}
