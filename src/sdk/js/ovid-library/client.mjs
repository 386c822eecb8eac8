// The client for back ends: its options, and how calls become requests and replies become results.

import { randomUUID } from "node:crypto";

import { checkIdempotencyKey, checkKey, Entity, typeOf } from "./entity.mjs";
import {
  CallError,
  fail,
  InvalidCall,
  isRecord,
  Mismatch,
  NotExecuted,
  reasonOf,
  Refused,
  rejectOptions,
  show,
  unlessThrown,
} from "./errors.mjs";
import { Exchange } from "./exchange.mjs";
import { EVENT_STREAM, Gateways, headerValue } from "./gateways.mjs";
import { now } from "./retries.mjs";
import { nameOf } from "./sandbox.mjs";
import { conform } from "./schema.mjs";
import { Stream } from "./stream.mjs";
import { decodeFromClient, decodeWithBigints, encode, encodeFromClient } from "./values.mjs";

const TIMEOUT_SECONDS = 10;
const TIMEOUT_SECONDS_MAX = 3600; // Ovid keeps an idempotency key for so long.
const BODY_BYTES_MAX = 2 ** 20;

function checkTimeout(timeout) {
  if (typeof timeout === "number" && timeout > 0 && timeout <= TIMEOUT_SECONDS_MAX) return timeout;
  fail(`timeout is ${show(timeout)}; expected more than 0 and at most 3600 seconds`, RangeError);
}

/** The error does not show the value, which may be a token. */
function checkOptions(options, owner, example) {
  if (!isRecord(options)) fail(`${owner} expects an object with options, such as { ${example} }`);
}

/** Drops what could break a request. The box ignores any other invalid header. */
function traceHeaders(header) {
  if (typeof header !== "string") fail(`traceparent is ${show(header)}; expected a string`);
  return /^[!-~]{1,512}$/.test(header.trim()) ? { traceparent: header.trim() } : {};
}

function checkCallOptions({ idempotencyKey, wait = 0, traceparent, ...others }) {
  if (typeof wait !== "number" || !(wait >= 0)) {
    fail(`wait is ${show(wait)}; expected 0 or more seconds`, RangeError);
  }
  if (idempotencyKey !== undefined) checkIdempotencyKey(idempotencyKey);
  if (/[\p{Cc}\p{Cs}]/u.test(idempotencyKey ?? "")) {
    fail(`the idempotency key ${show(idempotencyKey)} has a control character or a lone surrogate`);
  }
  return [{ idempotencyKey, wait, headers: traceHeaders(traceparent ?? "") }, others];
}

/** Returns whether a gateway reads a URL's text for this JSON Schema as it is, and not as JSON. */
function takesOnlyText({ type, enum: values, anyOf }) {
  if (type !== undefined) return type === "string" || type === "null";
  if (values) return values.every((each) => each === null || typeof each === "string");
  return Boolean(anyOf?.every(takesOnlyText));
}

/** Returns an argument's text in a URL, or undefined to omit it. A call by name has no schema. */
function urlTextOf({ name, json, schema }) {
  if (name === "wait") fail("no query has a parameter wait; pass it as an option");
  if (schema && !takesOnlyText(schema)) return json;
  if (json !== "null") return json.startsWith('"') ? JSON.parse(json) : json;
  if (schema?.default === null) return undefined;
  const problem = schema ? "cannot express for a string" : 'cannot tell from the string "null"';
  const advice = schema ? "declare it with ovid.optional, or with the default null" : "omit it";
  fail(`${name} is null, which a URL ${problem}; ${advice}`);
}

/**
 * Returns the request for an Exchange. A call has `type`, `key`, `method` and `isQuery`. Its
 * function `args` returns the `name`, the `value` and perhaps the `schema` of each argument.
 */
function requestOf({ type, key, method, isQuery, isTyped, args }, { idempotencyKey, isStream }) {
  const label = `${type}.${method}`;
  try {
    const path = `/${[type, checkKey(key), method].map(encodeURIComponent).join("/")}`;
    // A repeated call must have the same bytes, in whichever order its arguments are given.
    const given = args()
      .filter(({ value }) => value !== undefined)
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .map((each) => ({ ...each, json: encodeFromClient(each.value, each.name) }));
    if (isQuery) {
      const pairs = given.map((each) => [each.name, urlTextOf(each)]);
      const query = String(new URLSearchParams(pairs.filter(([, text]) => text !== undefined)));
      const headers = { Accept: isStream ? EVENT_STREAM : "application/json" };
      return { label, target: query ? `${path}?${query}` : path, headers, isStream, isTyped };
    }
    const body = Buffer.from(
      `{${given.map(({ name, json }) => `${JSON.stringify(name)}:${json}`)}}`,
    );
    if (body.length > BODY_BYTES_MAX) fail("the arguments exceed 1 MiB of JSON");
    idempotencyKey ??= randomUUID();
    // A gateway removes the spaces around a header's value, and then one pair of quotes.
    const quoted = /^[" ]| $/.test(idempotencyKey) ? `"${idempotencyKey}"` : idempotencyKey;
    const headers = { "Content-Type": "application/json", "Idempotency-Key": headerValue(quoted) };
    return { label, target: path, headers, body, idempotencyKey, isTyped };
  } catch (error) {
    // A mismatch with a schema already names its method.
    fail(error instanceof Mismatch ? error.message : `${label}: ${reasonOf(error)}`, InvalidCall);
  }
}

function typedCall(method, key, values) {
  const args = () => {
    if (method.access === "internal") fail("it is not in `api`, so no client can call it");
    // An error from here names the parameter, whereas encodeArguments would give its position.
    for (const [at, value] of values.entries()) {
      encode(value, method.parameters[at]?.name ?? `argument ${at + 1}`, { copies: true });
    }
    method.encodeArguments(values, { copies: true });
    return method.parameters.map(({ name, described }, at) => ({
      name,
      value: values[at],
      schema: described,
    }));
  };
  const convert = (value) => {
    if (value === null && (method.isResultOptional || method.startsWorkflow)) return null;
    // The copy has ordinary objects, with prototypes.
    return structuredClone(conform(method.result, value, "the result", true));
  };
  const [type, isQuery] = [nameOf(method.type.Class), method.access === "query"];
  const call = { type, key, method: method.name, isQuery, args, parse: decodeFromClient, convert };
  return { ...call, startsWorkflow: method.startsWorkflow, isTyped: true };
}

// A back end often imports classes that extend another copy of the library. Only that copy can
// inspect them, so it creates their calls. The members of a call must therefore stay compatible.
const STUB = Symbol.for("ovid.clientStub");
Entity[STUB] = (Class, key, action) =>
  typeOf(Class).stub((method, args) => action(typedCall(method, key, args)));

/** Returns an object with a function for each handler, which passes its call to `action`. */
const stubOf = (Class, key, action) => (Class?.[STUB] ?? Entity[STUB])(Class, key, action);

function namedCall(type, key, method, values, isQuery) {
  const args = () => {
    if (![type, method].every((name) => typeof name === "string" && name)) {
      fail('expected the names of a type and a method, as in ("Stock", "tea", "add")');
    }
    if (!isRecord(values)) fail("expected an object with the arguments, such as { count: 1 }");
    return Object.entries(values).map(([name, value]) => ({ name, value }));
  };
  return { type, key, method, isQuery, args, parse: decodeWithBigints, convert: (value) => value };
}

/** `select` finds the result in the parsed reply. */
function resultOf({ type, method, parse, convert }, text, select = (reply) => reply) {
  try {
    return convert(select(parse(text)));
  } catch (error) {
    const problem = `has been executed, but its result cannot be decoded: ${reasonOf(error)}`;
    fail(`${type}.${method} ${problem}`, CallError);
  }
}

/** Returns the status of a workflow. `read` returns its result, or throws. */
async function statusAfter(read) {
  try {
    const value = await read();
    return { isOpen: false, result: () => value };
  } catch (error) {
    const result = () => {
      throw error;
    };
    // A plain CallError says that the result has arrived, but does not fit its type.
    const hasEnded = error instanceof Refused || error?.constructor === CallError;
    return { isOpen: !hasEnded, result };
  }
}

class Client {
  #gateways;
  #timeout;
  #closing = new AbortController();

  constructor(gateways, timeout) {
    this.#gateways = gateways;
    this.#timeout = timeout;
  }

  call(Class, key, options) {
    return stubOf(Class, key, (call) => this.#call(call, options));
  }

  stream(Class, key, options) {
    return stubOf(Class, key, (call) => this.#stream(call, options));
  }

  startAndWait(Class, key, options) {
    return stubOf(Class, key, async (call) => {
      if (!call.startsWorkflow) fail(`${call.type}.${call.method} starts no workflow`, InvalidCall);
      return this.#startAndWait(call, stubOf(Class, key, (query) => query).result(), options);
    });
  }

  startAndWaitByName(type, key, method, args = {}, options = {}) {
    const query = namedCall(type, key, "result", {}, true);
    return this.#startAndWait(namedCall(type, key, method, args, false), query, options);
  }

  callByName(type, key, method, args = {}, options = {}) {
    return this.#call(namedCall(type, key, method, args, false), options);
  }

  queryByName(type, key, query, args = {}, options = {}) {
    return this.#call(namedCall(type, key, query, args, true), options);
  }

  streamByName(type, key, query, args = {}, options = {}) {
    return this.#stream(namedCall(type, key, query, args, true), options);
  }

  close() {
    this.#closing.abort(new NotExecuted("the client is closed"));
    this.#gateways.close();
  }

  #checked({ timeout = this.#timeout, signal, ...others }, owner) {
    rejectOptions(others, owner);
    if (signal !== undefined && !(signal instanceof AbortSignal)) {
      fail(`signal is ${show(signal)}; expected an AbortSignal`);
    }
    return { timeout: checkTimeout(timeout), signal, closed: this.#closing.signal };
  }

  /** Returns the exchange of a call, and its option `wait`. */
  #begin(call, options = {}, waitsForEnd = false) {
    const owner = `the call of ${call.type}.${call.method}`;
    checkOptions(options, owner, "timeout: 5");
    const [{ idempotencyKey, wait, headers }, others] = checkCallOptions(options);
    const { timeout, signal, closed } = this.#checked(others, owner);
    const request = { ...requestOf(call, { idempotencyKey }), waitsForEnd };
    Object.assign(request.headers, headers);
    return [new Exchange(this.#gateways, request, timeout, [closed, signal]), wait];
  }

  async #call(call, options) {
    const [exchange, wait] = this.#begin(call, options);
    return resultOf(call, await (call.isQuery ? exchange.query(wait) : exchange.call()));
  }

  async #startAndWait(start, query, options) {
    const [exchange, wait] = this.#begin(start, options, true);
    if (wait === 0) fail("startAndWait needs a wait above 0, such as { wait: 30 }", InvalidCall);
    const waitEnd = now() + wait;
    const text = await exchange.call(wait);
    const { status, reason } = unlessThrown(() => JSON.parse(text)) ?? {};
    const read = () => {
      if (status === "refused") throw new Refused(reason);
      if (status === "completed") return resultOf(query, text, ({ result }) => result);
      return this.#call(query, { ...options, wait: Math.max(0, waitEnd - now()) });
    };
    return statusAfter(read);
  }

  #stream(call, options = {}) {
    const owner = `the stream of ${call.type}.${call.method}`;
    checkOptions(options, owner, "signal");
    const checked = this.#checked(options, owner);
    if (!call.isQuery)
      fail(`${call.type}.${call.method} is no query, so it has no stream`, InvalidCall);
    const decode = (text) => resultOf(call, text);
    return new Stream(this.#gateways, requestOf(call, { isStream: true }), { ...checked, decode });
  }
}

export function connect(addresses, options = {}) {
  checkOptions(options, "connect", "token");
  const { token, tls, timeout = TIMEOUT_SECONDS, ...others } = options;
  rejectOptions(others, "ovid.connect");
  return new Client(new Gateways(addresses, token, tls), checkTimeout(timeout));
}
