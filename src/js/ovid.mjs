// Ovid's entities for Node.js 18 and later. ovid.d.mts documents the API, and the manual's page
// "The worker protocol" what this file exchanges with Ovid.

import { AsyncLocalStorage, createHook } from "node:async_hooks";
import { createHash } from "node:crypto";
import { existsSync, fstatSync, readFileSync, readSync, realpathSync, writeSync } from "node:fs";
import { builtinModules, createRequire, syncBuiltinESMExports } from "node:module";
import { Server, Socket } from "node:net";
import { basename, dirname, extname, join, relative, resolve } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { setImmediate, setTimeout as delay } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { inspect } from "node:util";

const PROTOCOL = 1;
const DESCRIPTOR = 3;
const LINE_BYTES_MAX = 64 * 2 ** 20;
const RESULT_BYTES_MAX = 2 ** 20;
const KEY_BYTES_MAX = 1024;
const IDEMPOTENCY_KEY_BYTES_MAX = 255;
const ERROR_LENGTH_MAX = 4096;
const TRACEBACK_LENGTH_MAX = 16384;
const TIMER_MS_MAX = 2 ** 31 - 1; // Node.js fires a longer timer at once.
const DELAY_SECONDS_MAX = 100 * 365 * 86400;
const FAKE_CALLS_MAX = 1000;
const FAKE_CALL_TEXT_LENGTH_MAX = 200;
const FAKED_ATTEMPT_SECONDS_MAX = 8; // Ovid kills a worker that has not replied within 10 s.
const CONSTANTS_MAX = 200;
const SCANNED_LENGTH_MAX = 2 ** 18; // This bounds the time that the search for constants takes.
const READS_PER_TURN = 64;
const LEVELS = ["debug", "info", "warning", "error"];

// What a handler defers would run after its step has ended, and its changes would be lost.
const DEFERRALS = ["PROMISE", "Microtask", "Immediate", "Timeout"];
let hasDeferred = false;
const deferrals = createHook({ init: (_, type) => (hasDeferred ||= DEFERRALS.includes(type)) });

export class Refused extends Error {
  name = "Refused";
}

export class NotYet extends Error {
  name = "NotYet";
}

export class RetryAfter extends Error {
  name = "RetryAfter";

  constructor(seconds, reason, options) {
    checkDelay(seconds);
    super(reason ?? `the task has asked for a delay of ${seconds} s`, options);
    Object.defineProperty(this, "seconds", { value: seconds, enumerable: true });
  }
}

/** A method is unknown, or the arguments do not fit it. */
class InvalidCall extends TypeError {}

/** A value cannot be stored. The message names its path. */
class Unstorable extends TypeError {}

const show = (value) => inspect(value, { depth: 0, maxStringLength: 40, breakLength: Infinity });
const isObject = (value) => typeof value === "object" && value !== null;
const isRecord = (value) =>
  isObject(value) && [null, Object.prototype].includes(Object.getPrototypeOf(value));
const own = (object, key) => (Object.hasOwn(object, key) ? object[key] : undefined);
const unlessEmpty = (list) => (list.length > 0 ? list : undefined);
const digest32 = (text) => createHash("sha256").update(text).digest().readUInt32BE();

function fail(message, Type = TypeError) {
  throw new Type(message);
}

function rejectOptions(options, owner) {
  for (const name of Object.keys(options)) fail(`unknown option ${name} of ${owner}`);
}

/** Returns undefined if `read` throws, as any look at a value of the application can. */
function unlessThrown(read) {
  try {
    return read();
  } catch {
    return undefined;
  }
}

const isInstance = (value, Class) => unlessThrown(() => value instanceof Class);
const isDelay = (value) => typeof value === "number" && value >= 0 && value <= DELAY_SECONDS_MAX;

function checkDelay(seconds) {
  if (isDelay(seconds)) return;
  fail(`the delay is ${show(seconds)}; expected 0 seconds to 100 years`, RangeError);
}

/** The first arguments of tasks. They can be stored, without their hidden `signal` and `sleep`. */
const attemptArguments = new WeakSet();

function quote(text, path) {
  if (!/\p{Cs}/u.test(text)) return JSON.stringify(text);
  fail(`${path} has a lone surrogate, which JSON cannot store as UTF-8`, Unstorable);
}

/**
 * Returns JSON with sorted keys. Whatever JSON would drop or change is an error. Before it encodes
 * each part, it calls `count` with a lower bound on the bytes that this part adds.
 */
function encode(value, path, count = undefined, ancestors = []) {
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
function encodeResult(value, path) {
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

const decode = (text) => bare(JSON.parse(text));

/** Finds an integer in JSON that parsing would round. */
function unsafeIntegerIn(text) {
  if (!/\d{16}/.test(text)) return undefined;
  const tokens = text.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[-+.\deE]+/g);
  return tokens.find((token) => /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)));
}

/** Returns the path of the first such value in parsed JSON, such as ".lines[0]", or undefined. */
function pathTo(wanted, value) {
  if (!isObject(value)) return value === wanted ? "" : undefined;
  for (const [key, item] of Object.entries(value)) {
    const rest = pathTo(wanted, item);
    if (rest !== undefined) return (Array.isArray(value) ? `[${key}]` : `.${key}`) + rest;
  }
  return undefined;
}

export const string = { type: "string" };
export const integer = { type: "integer" };
export const number = { type: "number" };
export const boolean = { type: "boolean" };
export const json = {};
export const oneOf = (...values) => ({ enum: values });
export const array = (items) => ({ type: "array", items });
export const record = (values) => ({ type: "object", additionalProperties: values });
export const nullable = (schema) => ({ anyOf: [schema, { type: "null" }] });
export const withDefault = (schema, value) => ({ ...schema, default: value });
export const object = (properties) => ({
  type: "object",
  properties,
  required: Object.keys(properties).filter((key) => !("default" in properties[key])),
  additionalProperties: false,
});

function checkDescription(text) {
  return typeof text === "string" ? text : fail(`a description is a string, not ${show(text)}`);
}

export function withDescription(schema, text) {
  if (!isRecord(schema)) fail(`withDescription expects a schema first, not ${show(schema)}`);
  return { ...schema, description: checkDescription(text) };
}

export function named(name, schema, text = schema?.description ?? "") {
  if (typeof name !== "string" || name === "" || !isRecord(schema)) {
    fail('named expects a name and a schema, as in ovid.named("Line", ovid.object({ ... }))');
  }
  const copy = { ...schema, "x-ovid-type": { name, description: checkDescription(text) } };
  if (copy.description === text) delete copy.description;
  return copy;
}

const IS_OF_TYPE = {
  array: Array.isArray,
  boolean: (value) => typeof value === "boolean",
  integer: Number.isSafeInteger,
  null: (value) => value === null,
  number: Number.isFinite,
  object: isRecord,
  string: (value) => typeof value === "string",
};

/** Checks parsed JSON against a schema, and returns it with the defaults filled in. */
function conform(schema, value, path) {
  if (value === undefined) {
    if (!("default" in schema)) fail(`${path} is missing`, InvalidCall);
    value = decode(encode(schema.default, path));
  }
  if (schema.anyOf) return value === null ? null : conform(schema.anyOf[0], value, path);
  if (schema.enum?.includes(value) === false || IS_OF_TYPE[schema.type]?.(value) === false) {
    const expected = schema.type === "integer" ? "a safe integer" : schema.type;
    fail(`${path} is ${show(value)}; expected ${expected ?? show(schema.enum)}`, InvalidCall);
  }
  if (schema.items) return value.map((item, at) => conform(schema.items, item, `${path}[${at}]`));
  if (schema.type !== "object") return value;
  const { properties = {}, additionalProperties } = schema;
  for (const key of Object.keys({ ...properties, ...value })) {
    const inner = own(properties, key) ?? additionalProperties;
    if (!inner) fail(`${path}.${key} is unknown`, InvalidCall);
    value[key] = conform(inner, value[key], `${path}.${key}`);
  }
  return value;
}

class Signature {
  constructor(access, parameters, result, description) {
    if (!parameters.every((each) => typeof each?.[0] === "string" && isRecord(each[1]))) {
      fail(`ovid.${access} expects parameters such as ["count", ovid.integer]`);
    }
    if (!isRecord(result)) fail("returns expects a schema, such as ovid.integer");
    // A mistake within a schema, as in ovid.array(String), would otherwise disable its check.
    for (const [name, schema] of parameters) encode(schema, `the schema of ${name}`);
    encode(result, "the schema of the result");
    Object.assign(this, { access, parameters, result, description });
  }

  returns(schema) {
    return new Signature(this.access, this.parameters, schema, this.description);
  }

  describe(text) {
    return new Signature(this.access, this.parameters, this.result, checkDescription(text));
  }
}

const publicMethod = (...parameters) => new Signature("public", parameters, { type: "null" });
export { publicMethod as public };
export const query = (...parameters) => new Signature("query", parameters, json);

class Task {
  constructor({ run, timeout, fake, concurrency = 256, storedAs, ...more }) {
    const { attempts, giveUpAfter, uses, ...others } = more;
    rejectOptions(others, "ovid.task");
    if (typeof run !== "function") fail("a task needs a function `run`");
    if (!Number.isFinite(timeout) || timeout <= 0) fail("a task needs a `timeout` in seconds");
    if (fake !== undefined && typeof fake !== "function" && !Array.isArray(fake)) {
      fail(`fake is ${show(fake)}; expected an array of results, or a function`);
    }
    if (uses !== undefined && !(Array.isArray(uses) && uses.every((each) => services.has(each)))) {
      fail("uses expects an array of results of ovid.outside, as in uses: [bank]");
    }
    if (uses && fake) fail("a task cannot have both `fake` and `uses`");
    this.uses = uses && [...uses];
    const isCount = Number.isInteger(attempts) && attempts >= 1 && attempts < 2 ** 32;
    if (attempts !== undefined && !isCount) {
      fail(`attempts is ${show(attempts)}; expected an integer from 1 to 2 ** 32 - 1`, RangeError);
    }
    if (giveUpAfter !== undefined && !(isDelay(giveUpAfter) && giveUpAfter >= 0.001)) {
      fail(`giveUpAfter is ${show(giveUpAfter)}; expected 0.001 seconds to 100 years`, RangeError);
    }
    Object.assign(this, { run, timeout, fake, concurrency, storedAs, attempts, giveUpAfter });
  }
}

export const task = (definition) => new Task(definition);

const runOf = (task, args) => ({ task, args: encode(args, "the task's arguments") });
const withoutRun = (runs, { task, args }) =>
  runs.filter((each) => each.task !== task || each.args !== args);

function checkKey(key) {
  const isPrintable =
    typeof key === "string" && /^[^\p{Cc}\p{Cs}\u2028\u2029\ufffe\uffff]+$/u.test(key);
  if (isPrintable && Buffer.byteLength(key) <= KEY_BYTES_MAX) return key;
  fail(`invalid key ${show(key)}; expected 1 to 1,024 bytes of text without control characters`);
}

function checkIdempotencyKey(key, method) {
  if (method.access === "query") fail(`the query ${method.label} takes no idempotency key`);
  if (typeof key === "string" && key && Buffer.byteLength(key) <= IDEMPOTENCY_KEY_BYTES_MAX) return;
  fail(`invalid idempotency key ${show(key)}; expected 1 to 255 bytes of text`);
}

function synchronous(label, result) {
  if (!(result instanceof Promise)) return result;
  result.catch(() => {});
  fail(`${label} has returned a promise; only a task may be async`);
}

/** Takes each number from `choices` while they last, and records its bound in `bounds`. */
function randomFrom(choices, bounds, fraction = Math.random) {
  const int = (count) => {
    if (!Number.isInteger(count) || count < 1 || count >= 2 ** 32) {
      fail(`cannot choose among ${show(count)} values; expected 1 to 2 ** 32 - 1`, RangeError);
    }
    return choices[bounds.push(count) - 1] ?? Math.floor(fraction() * count);
  };
  return { int, choice: (items) => items[int(items.length)], float: () => int(2 ** 31) / 2 ** 31 };
}

/** The inputs and the effects of one handler. */
class Step {
  isOpen = false;
  usedTime = false;
  deletes = false;
  sends = [];
  timers = [];
  tasks = [];
  cancellations = []; // These apply to the tasks of earlier steps.
  log = [];

  constructor(key, { now, unixTime, random } = {}) {
    Object.assign(this, { key, now, unixTime, random });
  }
}

const steps = new WeakMap();

function stepOf(entity, action, { writes = true } = {}) {
  const step = steps.get(entity);
  if (!step?.isOpen) fail(`an entity can use ${action} only while one of its handlers runs`);
  if (writes && step.isQuery) fail(`a query cannot use ${action}; declare it with ovid.public`);
  return step;
}

function readClock(entity, clock) {
  const step = stepOf(entity, clock, { writes: false });
  step.usedTime = true;
  return step[clock];
}

function ownMethod(entity, action, body, expected = "a handler") {
  const method = typeOf(entity.constructor).methods.find((each) => each.body === body);
  if (method && method.access !== "query") return method;
  fail(`${action} expects ${expected} of this entity, such as this.expire, not ${show(body)}`);
}

export class Entity {
  get key() {
    return steps.get(this)?.key ?? fail("an entity has no key while it is being constructed");
  }

  get now() {
    return readClock(this, "now");
  }

  get unixTime() {
    return readClock(this, "unixTime");
  }

  get random() {
    return stepOf(this, "random").random;
  }

  log(text, level = "info") {
    if (!LEVELS.includes(level)) fail(`unknown level ${show(level)}; expected ${show(LEVELS)}`);
    const line = { severity: level, text: typeof text === "string" ? text : inspect(text) };
    stepOf(this, "log", { writes: false }).log.push(line);
  }

  send(Class, key) {
    checkKey(key);
    return typeOf(Class).stub((method, args) => {
      if (method.access === "query") fail(`cannot send to the query ${method.label}`);
      stepOf(this, "send").sends.push({ method, key, args: method.encodeArguments(args) });
    });
  }

  after(seconds, body, ...args) {
    const step = stepOf(this, "after");
    checkDelay(seconds);
    if (step.deletes) fail("a timer that is set after delete would never fire");
    const method = ownMethod(this, "after", body);
    step.timers.push({ method, args: method.encodeArguments(args), delay: seconds });
  }

  cancel(target, ...args) {
    const step = stepOf(this, "cancel");
    if (target instanceof Task) {
      const cancellation = runOf(target, args);
      step.tasks = withoutRun(step.tasks, cancellation);
      step.cancellations.push(cancellation);
    } else {
      const method = ownMethod(this, "cancel", target, "a task or a handler");
      step.timers.push({ method, args: method.encodeArguments(args) });
    }
  }

  run(task, ...args) {
    if (!(task instanceof Task)) fail(`run expects the result of ovid.task, not ${show(task)}`);
    const start = runOf(task, args);
    stepOf(this, "run").tasks.push(start);
    const continueWith = (action, body, context) => {
      stepOf(this, action);
      if (start[action]) fail(`a task can have only one ${action}`);
      const method = ownMethod(this, action, body);
      start[action] = { method, context: encode(context, `the context of ${method.label}`) };
      return started;
    };
    const started = {
      onResult: (body, ...context) => continueWith("onResult", body, context),
      onRefusal: (body, ...context) => continueWith("onRefusal", body, context),
    };
    return started;
  }

  delete() {
    stepOf(this, "delete").deletes = true;
  }
}

const RESERVED = Object.getOwnPropertyNames(Entity.prototype);

function byStoredName(items, what) {
  const found = new Map();
  for (const item of items) {
    if (found.has(item.storedName)) fail(`two ${what} are stored as ${item.storedName}`);
    found.set(item.storedName, item);
  }
  return found;
}

/** A handler. `property` is its name in the class, and `name` that for clients. */
class Method {
  constructor(type, property, body) {
    const { name: className, api = {} } = type.Class;
    const label = `${className}.${property}`;
    if (RESERVED.includes(property)) fail(`${label} hides a member of Entity; write ${property}_`);
    if (body[Symbol.toStringTag]) fail(`${label} is async or a generator; only a task may wait`);
    const unescaped = property.replace(/_$/, "");
    const name = RESERVED.includes(unescaped) ? unescaped : property;
    const storedName = type.storedNameOf(property) ?? name;
    Object.assign(this, { type, property, body, label, name, storedName, access: "internal" });
    Object.assign(this, own(api, property));
    if (this.parameters?.length < body.length)
      fail(`${className}.api omits a parameter of ${name}`);
  }

  encodeArguments(args) {
    const text = encode(args, `${this.label}: arguments`);
    this.decodeArguments(text);
    return text;
  }

  /** The text lacks the first `skip` arguments, and so does the result. */
  decodeArguments(text, skip = 0) {
    const { label, parameters, body } = this;
    const args = decode(text);
    const count = skip + args.length;
    if (parameters ? count > parameters.length : count < body.length) {
      const expected = (parameters ?? body).length;
      fail(`${label} expects ${expected} arguments, not ${count}`, InvalidCall);
    }
    const conformed = ([name, type], at) => conform(type, args[at], `${label}: ${name}`);
    return parameters?.slice(skip).map(conformed) ?? args;
  }

  /** Runs one step, and returns its result and the new state as JSON. */
  run(step, args, stored) {
    const { type, label } = this;
    const entity = type.decode(step, stored);
    let value;
    Object.assign(step, { isOpen: true, isQuery: this.access === "query" });
    deferrals.enable();
    hasDeferred = false;
    try {
      value = synchronous(label, this.body.apply(entity, args));
    } finally {
      step.isOpen = false;
    }
    if (hasDeferred) fail(`${label} leaves work to a promise or a timer; use this.after or a task`);
    const state = type.encode(entity);
    if (step.isQuery && state !== stored.state) {
      const before = type.decode(step, stored);
      const changed = type.fields.find(({ name }) => encode(before[name]) !== encode(entity[name]));
      if (changed) fail(`the query ${label} has changed the field ${changed.name}`);
    }
    if (this.access === "internal") return { result: "null", state };
    const path = `the result of ${label}`;
    const result = encode(value ?? null, path);
    if (this.result.type === "null" && result !== "null") fail(`declare ${path} with .returns()`);
    conform(this.result, decode(result), path);
    return { result, state };
  }
}

/** Runs an action while the clock shows 1970, so that a handler which reads it behaves otherwise. */
function inThePast(action) {
  const real = Date;
  globalThis.Date = new Proxy(real, {
    apply: () => String(new real(0)),
    construct: (_, args, derived) => Reflect.construct(real, args.length ? args : [0], derived),
    get: (_, name) => (name === "now" ? () => 0 : real[name]),
  });
  const restore = () => (globalThis.Date = real);
  let result;
  try {
    result = action();
    return result instanceof Promise ? result.finally(restore) : result;
  } finally {
    if (!(result instanceof Promise)) restore();
  }
}

/** Private fields are invisible to reflection, so this searches the source of the class. */
function privateFieldOf(Class) {
  const source = Function.prototype.toString.call(Class);
  const declared = source.match(/(?<=(?:^|[{};/])\s*)#[\p{ID_Continue}$]+(?=\s*(?:[=;}]|$))/gmu);
  return declared?.find((name) => source.includes(`this.${name}`));
}

/** Returns a class and the classes that it extends, up to but without `Base`. */
const lineage = (Class, Base) =>
  Class === Base ? [] : [Class, ...lineage(Object.getPrototypeOf(Class), Base)];

function checkSubclass(Class, Base) {
  if (Class?.prototype instanceof Base) return;
  fail(`${show(Class)} is not a subclass of ${Base.name}`);
}

/** The fields of a subclass of Entity or Fake, and the bodies of its methods by name. */
class StoredType {
  bodies = new Map();

  constructor(Class, Base) {
    checkSubclass(Class, Base);
    this.Class = Class;
    for (const each of lineage(Class, Base)) {
      const hidden = privateFieldOf(each);
      if (hidden) fail(`${Class.name}.${hidden} is a private field, which JSON cannot store`);
      const members = Object.getOwnPropertyDescriptors(each.prototype);
      for (const [name, { value }] of Object.entries(members)) {
        const isMethod = typeof value === "function" && name !== "constructor" && name[0] !== "_";
        if (isMethod && !this.bodies.has(name)) this.bodies.set(name, value);
      }
    }
    const defaults = new Class();
    this.fields = Object.keys(defaults)
      .map((name) => ({ name, storedName: this.storedNameOf(name) ?? name }))
      .sort((a, b) => (a.storedName < b.storedName ? -1 : 1));
    this.storedFields = byStoredName(this.fields, `fields of ${Class.name}`);
    this.encode(defaults);
  }

  storedNameOf(property) {
    return own(this.Class.storedNames ?? {}, property);
  }

  encode(entity) {
    const { Class, fields } = this;
    const members = fields.map(
      ({ name, storedName }) =>
        `${JSON.stringify(storedName)}:${encode(entity[name], `${Class.name}.${name}`)}`,
    );
    const keys = Reflect.ownKeys(entity);
    if (keys.length > fields.length) {
      const extra = String(keys.find((key) => !fields.some(({ name }) => name === key)));
      fail(`${Class.name}.${extra} is not a field; declare it in the class, with a default`);
    }
    return `{${members.join()}}`;
  }

  /** `oldVersion` is set if earlier code has stored the state. */
  decode(step, { state, oldVersion }) {
    const { Class } = this;
    let values = decode(state ?? "{}");
    if (oldVersion && Class.upgradeState) {
      values = Class.upgradeState(values, oldVersion);
      if (!isRecord(values)) fail(`${Class.name}.upgradeState must return the state`);
      values = decode(encode(values, Class.name));
    }
    const unknown = Object.keys(values).find((name) => !this.storedFields.has(name));
    if (unknown !== undefined) {
      const hint = this instanceof EntityType ? "storedNames or upgradeState" : "storedNames";
      fail(`${Class.name} lacks the stored field ${unknown}; use ${hint}`);
    }
    const entity = new Class();
    for (const { name, storedName } of this.fields) {
      // A default is copied, because it may be an object that other entities share.
      entity[name] = storedName in values ? values[storedName] : decode(encode(entity[name], name));
    }
    steps.set(entity, step);
    return entity;
  }
}

/** What is known about a subclass of Entity. */
class EntityType extends StoredType {
  constructor(Class) {
    super(Class, Entity);
    const description = own(Class, "description");
    if (typeof description === "string") this.description = description;
    for (const [name, signature] of Object.entries(Class.api ?? {})) {
      if (this.bodies.has(name) && signature instanceof Signature) continue;
      fail(`${Class.name}.api.${name} must be ovid.public() or ovid.query(), for a method`);
    }
    this.methods = [...this.bodies].map(([name, body]) => new Method(this, name, body));
    this.storedMethods = byStoredName(this.methods, `methods of ${Class.name}`);
    const hiding = this.fields.find(({ name }) => RESERVED.includes(name));
    if (hiding) fail(`the field ${Class.name}.${hiding.name} hides a member of Entity; rename it`);
  }

  /** Returns an object with a function for each handler, which calls `action(method, args)`. */
  stub(action) {
    const stub = {};
    for (const method of this.methods) stub[method.property] = (...args) => action(method, args);
    return stub;
  }
}

const types = new WeakMap();

function typeOf(Class) {
  if (!types.has(Class)) types.set(Class, new EntityType(Class));
  return types.get(Class);
}

export const invariant = (holds) => ({ kind: "invariant", holds });
export const atEnd = (holds, options) => ({ kind: "at_end", holds, ...options });
export const eventually = (holds, options) => ({ kind: "eventually", holds, ...options });
export const sometimes = (holds) => ({ kind: "sometimes", holds, isCondition: true });
export const constraint = (holds) => ({ kind: "constraint", holds, isCondition: true });
export const leadsTo = (holds, goal) => ({ kind: "leads_to", holds, goal, isCondition: true });

/**
 * What a check sees. It adds the name of each list that it uses to `read`, and each kind of call
 * to `callsRead`.
 */
function worldOf(application, lists, read, callsRead) {
  const list = (name) => {
    read.add(name);
    return lists[name] ?? [];
  };
  const select = (name, Class) => {
    const type = Class && application.storedNameOf(Class);
    return list(name).filter((item) => !Class || item.entity_type === type);
  };
  const entityOf = (Class, item) =>
    Object.freeze(typeOf(Class).decode(new Step(item.entity_key), application.stored(item)));
  const methodOf = (Class, name) =>
    typeOf(Class).methods.find((each) => each.property === name) ??
    fail(`${Class.name} has no handler ${name}`);
  const invocationOf = (item) => {
    const method = application.methodOf(item);
    const senderType = application.entities.get(item.sender_type)?.name ?? item.sender_type;
    return {
      type: method.type.Class,
      key: item.entity_key,
      method: method.property,
      args: method.decodeArguments(item.arguments),
      ...("result" in item && { result: decode(item.result) }),
      ...("refusal" in item && { reason: item.refusal }),
      ...(senderType && { sender: `${senderType}/${item.sender_key}` }),
    };
  };
  const pending = (listName, Class, name) => {
    const wanted = name && methodOf(Class, name).storedName;
    return select(listName, Class)
      .filter((item) => !wanted || item.method === wanted)
      .map(invocationOf);
  };
  const calls = (refused, Class, name) => {
    const { access, storedName: method } = name ? methodOf(Class, name) : {};
    if (access !== "public") fail("callsTo expects a public method");
    const reading = { entity_type: application.storedNameOf(Class), method, refused };
    callsRead.set(JSON.stringify(reading), reading);
    return (
      select("calls", Class)
        .filter((item) => item.method === method && (refused ? "refusal" : "result") in item)
        // The arguments of a call to earlier code may not fit any more.
        .flatMap((item) => unlessThrown(() => invocationOf(item)) ?? [])
    );
  };
  return {
    entities: (Class) => select("entities", Class).map((item) => entityOf(Class, item)),
    entity(Class, key) {
      const item = select("entities", Class).find((each) => each.entity_key === key);
      return entityOf(Class, item ?? { entity_key: checkKey(key) });
    },
    outside(Class) {
      const type = fakeTypeOf(Class);
      const item = list("fakes").find((each) => each.entity_type === Class.name);
      return frozen(type.decode(new Step(), item ?? {}));
    },
    callsTo: (Class, name) => calls(false, Class, name),
    refusalsOf: (Class, name) => calls(true, Class, name),
    messages: (Class, name) => pending("messages", Class, name),
    timers: (Class, name) => pending("timers", Class, name),
    tasks: (task) =>
      select("tasks")
        .filter((item) => !task || item.name === application.storedNameOf(task))
        .map((item) => ({ key: item.entity_key, args: decode(item.arguments) })),
  };
}

const shortened = (text, length) => (text.length > length ? `${text.slice(0, length)}...` : text);

/** Describes any thrown value, and never throws. */
function failure(error) {
  const details = unlessThrown(() => inspect(error));
  const summary = unlessThrown(() =>
    error instanceof Error ? `${error.name}: ${error.message}` : undefined,
  );
  const text = summary || details || "a value that cannot be shown was thrown";
  return {
    error: shortened(text, ERROR_LENGTH_MAX),
    traceback: shortened(details || text, TRACEBACK_LENGTH_MAX),
  };
}

function reasonOf(error) {
  const reason = unlessThrown(() => String(error.message)) ?? "the reason cannot be shown";
  return reason.length > RESULT_BYTES_MAX ? shortened(reason, ERROR_LENGTH_MAX) : reason;
}

const refusalOrFailure = (error) =>
  isInstance(error, Refused) ? { refusal: reasonOf(error) } : failure(error);

/** One execution of a task. */
class Attempt {
  #controller = new AbortController();
  #timer;
  wait = (seconds) => this.#wait(seconds * 1000); // An attempt against fakes replaces this.

  constructor(task, request) {
    const { task_id: id, attempt, entity_key: key, timeout = task.timeout } = request;
    const first = { id, attempt, key, timeout };
    const sleep = (seconds) => {
      checkDelay(seconds);
      return this.wait(seconds);
    };
    // These are hidden, so that a copy of the argument is still JSON.
    Object.defineProperty(first, "signal", { value: this.#controller.signal });
    Object.defineProperty(first, "sleep", { value: sleep });
    attemptArguments.add(first);
    const args = [first, ...JSON.parse(request.arguments)];
    Object.assign(this, { task, id, timeout, args });
  }

  /** Returns a promise of the reply. `execute` returns one too, which must not reject. */
  run(execute) {
    this.#expireIn(this.timeout * 1000);
    return execute().finally(() => clearTimeout(this.#timer));
  }

  cancel() {
    this.#abort("the task was cancelled", "AbortError");
  }

  async #wait(ms) {
    const { signal } = this.#controller;
    try {
      for (; ms > TIMER_MS_MAX; ms -= TIMER_MS_MAX) await delay(TIMER_MS_MAX, true, { signal });
      return await delay(ms, true, { signal });
    } catch {
      return false;
    }
  }

  #abort(message, name) {
    this.#controller.abort(new DOMException(message, name));
  }

  #expireIn(ms) {
    const next = () => (ms > TIMER_MS_MAX ? this.#expireIn(ms - TIMER_MS_MAX) : this.#expire());
    this.#timer = setTimeout(next, Math.min(ms, TIMER_MS_MAX));
  }

  #expire() {
    this.#abort(`the attempt has timed out after ${this.timeout} s`, "TimeoutError");
  }
}

export class Fake {
  get now() {
    return readClock(called(this, "now"), "now");
  }

  get unixTime() {
    return readClock(called(this, "unixTime"), "unixTime");
  }

  get random() {
    return steps.get(called(this, "random")).random;
  }
}

function called(fake, action) {
  if (steps.get(fake)?.isOpen) return fake;
  fail(`a fake can use ${action} only while a task calls it`);
}

const fakeTypes = new WeakMap();

function fakeTypeOf(Class) {
  if (!fakeTypes.has(Class)) fakeTypes.set(Class, new StoredType(Class, Fake));
  return fakeTypes.get(Class);
}

function frozen(value) {
  if (isObject(value)) Object.values(value).forEach(frozen);
  return Object.freeze(value);
}

/** In the body of a task under test, this has its `attempt`, and within a fake also `isInFake`. */
const tested = new AsyncLocalStorage();
/** This has the Service of each result of `outside`. */
const services = new WeakMap();
/** Only a box's process for tasks may touch real services. */
let runsRealTasks = false;

/** An outside service: its real object, or the function that creates that, and its fake. */
class Service {
  #create;
  #creation;
  #real;

  constructor(real, { fake, sync = false, ...others } = {}) {
    rejectOptions(others, "ovid.outside");
    if (typeof real === "function") this.#create = real;
    else if (isObject(real)) this.#real = real;
    else fail(`outside expects an object, or a function that creates one, not ${show(real)}`);
    if (!(fake?.prototype instanceof Fake && fake.name)) {
      fail(`fake is ${show(fake)}; expected a subclass of ovid.Fake that has a name`);
    }
    Object.assign(this, { Class: fake, name: fake.name, isSync: sync });
  }

  /** Returns a promise while the real object is being created. A failure is not remembered. */
  prepare() {
    if (this.#real || this.#creation) return this.#creation;
    const keep = (real) => {
      if (Object(real) === real) this.#real = real;
      else fail(`the real service of ${this.name} is ${show(real)}; expected an object`);
    };
    const made = this.#create.call(undefined);
    if (!(made instanceof Promise)) return keep(made);
    return (this.#creation = made.then(keep).finally(() => (this.#creation = undefined)));
  }

  get real() {
    if (!runsRealTasks) {
      fail(`only the body of a task can use the outside service of ${this.name}`);
    }
    const creation = this.prepare();
    if (creation) fail(`the real service of ${this.name} is not ready; list it in the task's uses`);
    return this.#real;
  }
}

export function outside(real, options) {
  const service = new Service(real, options);
  const get = (_, name) => {
    // `await` and console.log look for such properties in any object.
    const isProbe = name === "then" || (typeof name === "symbol" && !runsRealTasks);
    if (isProbe) return undefined;
    const attempt = tested.getStore()?.attempt;
    if (attempt) return attempt.methodOf(service, name);
    const { real } = service;
    const value = real[name];
    if (typeof value !== "function") return value;
    // A method with private fields needs the real object as its `this`.
    return new Proxy(value, { apply: (method, _, args) => Reflect.apply(method, real, args) });
  };
  const set = (_, name, value) => {
    const attempt = tested.getStore()?.attempt;
    if (!attempt) return Reflect.set(service.real, name, value);
    throw attempt.reject(
      `has assigned to ${service.name}.${String(name)}; a fake has only methods`,
    );
  };
  const has = (_, name) => name in (tested.getStore() ? service.Class.prototype : service.real);
  const getPrototypeOf = () => (runsRealTasks ? Object.getPrototypeOf(service.real) : null);
  const proxy = new Proxy({}, { get, set, has, getPrototypeOf });
  services.set(proxy, service);
  return proxy;
}

const never = () => new Promise(() => {});
const ignore = () => {};
let hasGuards = false;

/**
 * Keeps the bodies of tasks under test from the network and from other processes. An attempt that
 * tries has made a mistake, and gets no answer. All other code of the process is not affected.
 */
function installGuards() {
  if (hasGuards) return;
  hasGuards = true;
  const guard = (owner, names, deed, instead = (self) => self, isHarmless = ignore) => {
    for (const name of names.filter((each) => typeof owner?.[each] === "function")) {
      const apply = (original, self, args) => {
        const attempt = tested.getStore()?.attempt;
        if (!attempt || isHarmless(self)) return Reflect.apply(original, self, args);
        const hint = "in a test it can reach only the fakes of the services in its uses";
        return instead(self, attempt.reject(`has ${deed}; ${hint}`));
      };
      owner[name] = new Proxy(owner[name], { apply });
    }
  };
  const load = createRequire(process.execPath);
  const processes = load("node:child_process");
  const raise = (_, error) => {
    throw error;
  };
  const isOutput = ({ fd }) => fd === 1 || fd === 2;
  guard(globalThis, ["fetch"], "called fetch", never);
  guard(Socket.prototype, ["connect"], "opened a socket");
  guard(Socket.prototype, ["write"], "written to a socket", () => false, isOutput);
  guard(Server.prototype, ["listen"], "opened a socket");
  guard(load("node:dgram").Socket.prototype, ["bind", "connect", "send"], "opened a socket");
  const dns = load("node:dns");
  const lookups = Object.keys(dns).filter((name) => /^(lookup|resolve|reverse)/.test(name));
  for (const owner of [dns, dns.promises].flatMap((each) => [each, each.Resolver.prototype])) {
    guard(owner, lookups, "looked up a host", never);
  }
  guard(processes.ChildProcess.prototype, ["spawn"], "started a process");
  guard(processes, ["spawnSync", "execSync", "execFileSync"], "started a process", raise);
  // CommonJS modules have their own references to those three functions, which all call this one.
  const binding = unlessThrown(() => process.binding("spawn_sync"));
  guard(binding, ["spawn"], "started a process", raise);
  syncBuiltinESMExports();
}

/** Copies arrays and plain objects. Other values, such as a signal, cannot be part of a state. */
function copied(value, copies = new Map()) {
  if (!(Array.isArray(value) || isRecord(value)) || attemptArguments.has(value)) return value;
  if (copies.has(value)) return copies.get(value);
  const copy = Array.isArray(value) ? [] : {};
  copies.set(value, copy);
  for (const [key, item] of Object.entries(value)) {
    const member = { configurable: true, enumerable: true, writable: true };
    Object.defineProperty(copy, key, { ...member, value: copied(item, copies) });
  }
  return copy;
}

/** Shows an argument or a result of a fake in a trace. */
function shownInTrace(value) {
  const text =
    unlessThrown(() => encode(value, "")) ??
    unlessThrown(() => inspect(value, { breakLength: Infinity, compact: true })) ??
    "?";
  return shortened(text, FAKE_CALL_TEXT_LENGTH_MAX);
}

/** Names the innermost running line of the application, such as " (shop.mjs:17)", if any. */
function placeOfCaller() {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 50;
  const stack = String(new Error().stack);
  Error.stackTraceLimit = stackTraceLimit;
  const places = Array.from(stack.matchAll(/(\/.*):(\d+):\d+\)?$/gm));
  const isOwn = ([, path]) =>
    path !== places[0][1] && /\.[cm]?[jt]s$/.test(path) && !path.includes("/node_modules/");
  const [, path, line] = places.find(isOwn) ?? [];
  return path ? ` (${basename(path)}:${line})` : "";
}

/** The promise of a result that a fake has returned at once. It notices whether anybody waits. */
class Answer extends Promise {
  static [Symbol.species] = Promise;
  isAwaited = false;

  then(...handlers) {
    this.isAwaited = true;
    return super.then(...handlers);
  }
}

/** One run of a task's body against the fakes of its services. */
class FakedAttempt {
  calls = [];
  mistake; // This is an Error that fails the test.
  #attempt;
  #label;
  #states;
  #step;
  #count = 0;
  #queues = new Map(); // For each fake that is busy, this has a promise of the end of its calls.
  #answers = [];
  #sleepers = []; // The one that is due first is at the front.
  #slept = 0;
  #isOver = false;
  #end;

  /** `states` has the fakes' JSON by name, and `step` their clock and random numbers. */
  constructor(attempt, states, step) {
    this.#attempt = attempt;
    this.#label = attempt.task.name ? `the task ${attempt.task.name}` : "the task";
    this.#states = new Map(states);
    this.#step = Object.assign(step, { isOpen: true });
    attempt.wait = (seconds) => (this.#isOver ? never() : this.#sleep(seconds));
  }

  /**
   * Returns a promise of `{ value }` or `{ error }`, which the body has returned or thrown.
   * If the process does nothing else, an empty event loop shows that the body will never end.
   */
  async run({ isAlone = false } = {}) {
    installGuards();
    const ended = new Promise((resolve) => (this.#end = resolve));
    const timer = setTimeout(() => {
      const hint = "wait with task.sleep, which takes no time in a test";
      this.reject(`has not ended within ${FAKED_ATTEMPT_SECONDS_MAX} s; ${hint}`);
    }, FAKED_ATTEMPT_SECONDS_MAX * 1000);
    // Node.js reports the next empty loop only if this one has got more work.
    const stall = () => setImmediate().then(() => this.reject("waits for what can never happen"));
    if (isAlone) {
      timer.unref();
      process.once("beforeExit", stall);
    }
    tested.run({ attempt: this }, () => this.#execute()).then(this.#end);
    const outcome = await ended;
    clearTimeout(timer);
    process.off("beforeExit", stall);
    this.#isOver = true;
    return this.mistake ? { error: this.mistake } : outcome;
  }

  /** Ends the attempt with a mistake, whatever the body catches. Returns an error to throw. */
  reject(problem, cause = undefined) {
    const error = new Error(`${this.#label} ${problem}${placeOfCaller()}`, cause && { cause });
    if (!this.#isOver) this.mistake = error;
    this.#isOver = true;
    this.#end();
    return error;
  }

  /** Returns the function that stands for a property of an outside object. */
  methodOf(service, name) {
    if (this.#isOver) return never; // This stops a body that repeats a call after any error.
    this.#typeOf(service, name);
    // The body may keep the function for later attempts.
    return (...args) => {
      const attempt = tested.getStore()?.attempt ?? fail(`only a task can call ${service.name}`);
      return attempt.#isOver ? never() : attempt.#call(service, name, args);
    };
  }

  /** Sleeps end in the order of their deadlines, whenever the body has nothing else to do. */
  #sleep(seconds) {
    setImmediate().then(() => {
      const { due, wake } = this.#sleepers.shift();
      this.#slept = due;
      wake(true);
    });
    return new Promise((wake) => {
      this.#sleepers.push({ due: this.#slept + seconds, wake });
      this.#sleepers.sort((a, b) => a.due - b.due);
    });
  }

  async #execute() {
    const { task, args } = this.#attempt;
    const outcome = {};
    try {
      outcome.value = task.run(...args);
      if (unlessThrown(() => outcome.value?.then)) outcome.value = await outcome.value;
    } catch (error) {
      outcome.error = error;
    }
    // Calls that the body has left behind take effect too, as after a failure in Promise.all.
    for (let count = 0; count < this.#count; await setImmediate()) {
      count = this.#count;
      await Promise.all(this.#queues.values());
    }
    // The body may have taken a promise for the result of a synchronous client.
    const [, label] = this.#answers.find(([answer]) => !answer.isAwaited) ?? [];
    if (label && (!("error" in outcome) || isInstance(outcome.error, TypeError))) {
      const hint = "if the real method returns no promise, pass sync: true to ovid.outside";
      this.reject(`has not awaited ${label}; ${hint}`);
    }
    return outcome;
  }

  /** Returns the type of a fake, if the running code may call this method of it. */
  #typeOf(service, name) {
    if (tested.getStore().isInFake) {
      throw this.reject(`has a fake that uses the service of ${service.name}; only a body can`);
    }
    if (!this.#attempt.task.uses.some((each) => services.get(each) === service)) {
      throw this.reject(`has used the service of ${service.name}, which is not in its uses`);
    }
    const type = this.#stored(service, () => fakeTypeOf(service.Class));
    if (type.bodies.has(name)) return type;
    throw this.reject(`has used ${name}, but ${service.name} has no such method`);
  }

  #stored({ name }, action) {
    try {
      return action();
    } catch (error) {
      throw this.reject(`cannot store or read the state of ${name}: ${reasonOf(error)}`, error);
    }
  }

  /** The calls of one fake run one at a time, so that each has a state of its own. */
  #call(service, name, args) {
    const type = this.#typeOf(service, name);
    const label = `${service.name}.${name}`;
    if (++this.#count > FAKE_CALLS_MAX) {
      throw this.reject(`has made over 1,000 calls of fakes, the last to ${label}`);
    }
    const earlier = this.#queues.get(type);
    if (earlier && service.isSync && !type.bodies.get(name)[Symbol.toStringTag]) {
      throw this.reject(`has called ${label} during an async call of that fake; await that first`);
    }
    const copies = copied(args);
    const perform = () => (this.#isOver ? never() : this.#perform(service, type, name, copies));
    let result;
    try {
      result = earlier ? earlier.then(perform) : perform();
    } catch (error) {
      if (service.isSync) throw error;
      return this.#answer(label, Answer.reject(error));
    }
    if (!(result instanceof Promise)) {
      return service.isSync ? result : this.#answer(label, Answer.resolve(result));
    }
    const leave = () => this.#queues.get(type) === last && this.#queues.delete(type);
    const last = result.then(leave, leave);
    this.#queues.set(type, last);
    return result;
  }

  #answer(label, answer) {
    Promise.prototype.then.call(answer, ignore, ignore); // It is no unhandled rejection.
    this.#answers.push([answer, label]);
    return answer;
  }

  /** Each call gets a new instance, so that no value of the body is part of a state. */
  #perform(service, type, name, args) {
    const request = `${name}(${args.map(shownInTrace).join(", ")})`;
    const before = { state: this.#states.get(service.name) };
    const fake = this.#stored(service, () => type.decode(this.#step, before));
    const record = (reply) => {
      const state = this.#stored(service, () => type.encode(fake));
      this.#states.set(service.name, state);
      this.calls.push({ fake: service.name, request, reply, state });
    };
    const returned = (value) => {
      record(shownInTrace(value));
      return copied(value);
    };
    const thrown = (error) => {
      const text = failure(error).error;
      record(shortened(text, FAKE_CALL_TEXT_LENGTH_MAX));
      if (unlessThrown(() => error.name) !== "AssertionError") throw error;
      throw this.reject(`has failed an assertion of ${service.name}.${name}: ${text}`, error);
    };
    let value;
    try {
      const context = { attempt: this, isInFake: true };
      value = tested.run(context, () => type.bodies.get(name).apply(fake, args));
    } catch (error) {
      thrown(error);
    }
    return value instanceof Promise ? value.then(returned, thrown) : returned(value);
  }
}

/** Logs an exception or a rejection that nothing has caught, which would end the process. */
function reportStray(kind, error) {
  process.stderr.write(`${kind}: ${failure(error).traceback}\n`);
}

const needsNewerBox = (what) => `${what} needs Ovid 0.6.0 or later`;

const IMPORT = /\b(?:from|import|require)(?:[\s(]|\/\*[^*]*\*\/)*(?=(["'`])([^\n]{1,1024}?)\1)/g;
const PATHS_PER_MODULE_MAX = 8; // Symbolic links may form a cycle.
// After an fstat of a socket, the other implementation leaves symbolic links unresolved.
const realPath = realpathSync.native;

/** Returns the package.json that applies to a module, with its path from the module's directory. */
function packageOf(module) {
  for (let directory = dirname(module); ; directory = dirname(directory)) {
    const file = join(directory, "package.json");
    try {
      return { ...JSON.parse(readFileSync(file, "utf8")), file: relative(dirname(module), file) };
    } catch {
      if (directory === dirname(directory)) return {};
    }
  }
}

/** Returns what `imports` or `exports` of a package.json map a name to, under any condition. */
function targetsOf(map, name) {
  const strings = (value) =>
    typeof value === "string" ? [value] : Object.values(value ?? {}).flatMap(strings);
  const entries = Object.entries(typeof map === "string" ? { ".": map } : (map ?? {}));
  return entries.flatMap(([key, value]) => {
    const [start, end] = (/^[.#]/.test(key) ? key : ".").split("*");
    if (end === undefined) return start === name ? strings(value) : [];
    if (!name.startsWith(start) || !name.endsWith(end)) return [];
    const match = name.slice(start.length, name.length - end.length);
    return strings(value).map((target) => target.split("*").join(match));
  });
}

/** Finds the modules and the packages that a program imports by literal names, early or late. */
class Sources {
  #files = new Map(); // This has the real path of each file, by the path at which it is imported.
  #paths = new Map(); // This counts those paths for each real path.
  #packages = new Set();
  #hashed = "";
  texts = []; // These are the application's own modules, without this library.

  constructor(main) {
    this.#add(main, realPath(main));
    for (const [path, source] of this.#files) this.#scan(path, source);
  }

  describe() {
    const files = [...this.#files].map(([path, source]) => ({ path, source }));
    return { code_hash: digest32(this.#hashed), files, packages: [...this.#packages] };
  }

  #add(path, source) {
    const count = this.#paths.get(source) ?? 0;
    if (this.#files.get(path) === source || count >= PATHS_PER_MODULE_MAX) return;
    this.#paths.set(source, count + 1);
    this.#files.set(this.#files.has(path) ? source : path, source);
  }

  #scan(path, source) {
    if (basename(source) === "package.json") return; // `npm install` may rewrite it.
    const text = readFileSync(source, "utf8");
    this.#hashed += text;
    if ([".json", ".node"].includes(extname(source))) return;
    const isLibrary = source.includes("/node_modules/") || text.includes(String(numbersIn));
    if (!isLibrary) this.texts.push(text);
    const scope = packageOf(source);
    const addFile = (name) => this.#addImported(dirname(path), dirname(source), name);
    if (scope.file && extname(source) === ".js") addFile(scope.file);
    for (const [, , name] of text.matchAll(IMPORT)) {
      const isOwn = scope.exports && `${name}/`.startsWith(`${scope.name}/`);
      const targets = isOwn
        ? targetsOf(scope.exports, `.${name.slice(scope.name.length)}`)
        : targetsOf(name.startsWith("#") ? scope.imports : {}, name);
      if (targets.length > 0) addFile(scope.file);
      for (const target of targets) {
        if (target.startsWith(".")) addFile(join(dirname(scope.file), target));
        else this.#addPackage(source, scope, target);
      }
      if (/^(\.|\/|file:)/.test(name)) addFile(name);
      else if (targets.length === 0) this.#addPackage(source, scope, name);
    }
  }

  /** Node.js resolves a name from the real directory, but a copy has no symbolic links. */
  #addImported(directory, realDirectory, name) {
    const asUrl = () => fileURLToPath(new URL(name, pathToFileURL(join(realDirectory, "/"))));
    const asPath = () => resolve(realDirectory, name) + (name.endsWith("/") ? "/" : "");
    for (const locate of [asPath, asUrl]) {
      try {
        const wanted = locate();
        const source = realPath(createRequire(wanted).resolve(wanted));
        const start = /^(\/|file:)/.test(name) ? realDirectory : directory;
        const path = resolve(start, relative(realDirectory, wanted));
        const ending = ["", ".js", ".json", ".node"].find(
          (each) => existsSync(wanted + each) && realPath(wanted + each) === source,
        );
        if (ending !== undefined) return this.#add(path + ending, source);
        this.#add(join(path, relative(realPath(wanted), source)), source);
        return this.#addImported(path, wanted, "package.json");
      } catch {
        // The match was in a comment or a string, or the import is optional.
      }
    }
  }

  #addPackage(source, { dependencies }, name) {
    if (name.startsWith("node:") || builtinModules.includes(name)) return;
    const wanted = name.split("/", name.startsWith("@") ? 2 : 1).join("/");
    const directories = createRequire(source).resolve.paths(wanted) ?? [];
    const isInstalled = directories.some((directory) => existsSync(join(directory, wanted)));
    if (isInstalled || Object.hasOwn(dependencies ?? {}, wanted)) this.#packages.add(wanted);
  }
}

const TOKEN = new RegExp(
  [
    /\s+|\/\/.*|\/\*[^]*?\*\/|^#!.*/,
    /(0[box][\da-f_]+|(?:\d[\d_]*\.?[\d_]*|\.\d[\d_]*)(?:e[-+]?\d+)?)n?/,
    /([\w$#\x80-\uffff]+|"(?:[^"\\\n]|\\[^])*"|'(?:[^'\\\n]|\\[^])*'|\*\*|\+\+|--|\.\.\.|[^])/,
  ]
    .map((part) => part.source)
    .join("|"),
  "iy",
);
const TEMPLATE_TEXT = /(?:[^`\\$]|\\[^]|\$(?!\{))*(`|\$\{)?/y;
const REGEXP_REST = /(?:[^/\\[\n]|\\.|\[(?:[^\]\\\n]|\\.)*\])*\/\w*/y;
const KEYWORD = /^(?:await|case|delete|do|else|in|instanceof|of|return|throw|typeof|void|yield)$/;

const endsOperand = (token) =>
  typeof token === "number" ||
  (/^[\w$#\x80-\uffff"')\]]|^(\+\+|--)$/.test(token ?? "") && !KEYWORD.test(token));

/** Splits source text into numbers and the texts of other tokens. It leaves out comments. */
function tokensOf(text) {
  const tokens = [];
  const braces = []; // Each open brace is true if it belongs to a template.
  let at = 0;
  const take = (pattern) => {
    pattern.lastIndex = at;
    const match = pattern.exec(text);
    if (match) at = pattern.lastIndex;
    return match;
  };
  while (at < text.length) {
    const [, number, other] = take(TOKEN);
    if (other === "{") braces.push(false);
    if (number) {
      tokens.push(Number(number.replaceAll("_", "")));
    } else if (other === "`" || (other === "}" && braces.pop())) {
      const continues = take(TEMPLATE_TEXT)[1] === "${";
      if (continues) braces.push(true);
      tokens.push(continues ? "," : '""');
    } else if (other) {
      const isRegExp = other === "/" && !endsOperand(tokens.at(-1)) && take(REGEXP_REST);
      tokens.push(isRegExp ? '""' : other);
    }
  }
  return tokens;
}

/** Returns whether the tokens at this index begin the definition of a task, or `ovid.serve`. */
const beginsOptions = (tokens, at) =>
  tokens[at + 1] === "(" &&
  ((tokens[at] === "task" && tokens[at + 2] === "{") ||
    (tokens[at] === "serve" && ["import", "__filename"].includes(tokens[at + 2])));

/** Returns the numbers in source text, with products folded. `named` collects its constants. */
function numbersIn(text, named) {
  const tokens = tokensOf(text);
  const numbers = [];
  const valueAt = (at) =>
    typeof tokens[at] === "number" ? tokens[at] : tokens[at - 1] !== "." && named.get(tokens[at]);
  const hasValue = (at) => typeof valueAt(at) === "number";
  for (let at = 0; at < tokens.length; at++) {
    if (beginsOptions(tokens, at)) {
      at += 1;
      for (let depth = 1; depth > 0 && ++at < tokens.length; ) {
        depth += Number(tokens[at] === "(") - Number(tokens[at] === ")");
      }
    }
    if (!hasValue(at)) continue;
    const isNegative = tokens[at - 1] === "-" && !endsOperand(tokens[at - 2]);
    const before = isNegative ? at - 2 : at - 1;
    const follows = (...operators) => operators.includes(tokens[at + 1]) && hasValue(at + 2);
    const power = () => (follows("**") ? valueAt(at) ** valueAt((at += 2)) : valueAt(at));
    let value = isNegative ? -power() : power();
    // In `x / 2 * 3`, the two numbers do not belong together.
    while (!["/", "%", "**"].includes(tokens[before]) && follows("*", "/")) {
      at += 2;
      value = tokens[at - 1] === "*" ? value * power() : value / power();
    }
    const isDeclared = tokens[before - 2] === "const" && tokens[before] === "=";
    if (isDeclared && !/^[-+*/%?<>=]/.test(tokens[at + 1])) named.set(tokens[before - 1], value);
    numbers.push(value + 0); // This turns -0 into 0.
  }
  return numbers;
}

/**
 * Returns the sorted constants of the `first` functions and classes, and of the texts of the
 * modules without the `excluded` ones. If there are too many, the earlier ones have priority.
 */
function constantsOf(first, modules, excluded) {
  const sourceOf = (code) => Function.prototype.toString.call(code);
  const omitted = excluded.filter((each) => typeof each === "function").map(sourceOf);
  const strip = (text) => omitted.reduce((rest, each) => rest.replaceAll(each, " "), text);
  let room = SCANNED_LENGTH_MAX;
  const fits = (text) => text.length <= room && (room -= text.length) >= 0;
  const texts = [...first.map(sourceOf).filter(fits), ...modules.filter(fits).map(strip)];
  const named = new Map();
  // A module comes before those that it imports, whose constants it may use.
  const lists = texts.reverse().map((text) => numbersIn(text, named));
  const numbers = new Set(lists.reverse().flat().filter(Number.isFinite));
  return [...numbers].slice(0, CONSTANTS_MAX).sort((a, b) => a - b);
}

/** Translates between the requests of the protocol and the code of an application. */
class Application {
  #storedNames = new Map();
  #running = new Set();
  #features = [];
  #fakes = new Map(); // This has the classes of the tasks' fakes, by name.

  constructor({ entities = {}, tasks = {}, checks = {}, workload, codeVersion = 1, ...others }) {
    rejectOptions(others, "ovid.serve");
    if (!Number.isInteger(codeVersion)) {
      fail(`codeVersion is ${show(codeVersion)}; expected an integer`);
    }
    if (!isRecord(entities) || !isRecord(tasks) || !isRecord(checks)) {
      fail("entities, tasks and checks are objects, as in `entities: { Stock, Order }`");
    }
    const register = (members, what, details) => {
      const entries = Object.entries(members).map(([name, member]) => {
        const entry = { name, ...details(member), storedName: own(member, "storedAs") ?? name };
        this.#storedNames.set(member, entry.storedName);
        return entry;
      });
      return byStoredName(entries, what);
    };
    this.entities = register(entities, "classes", (Class) => ({ type: typeOf(Class) }));
    this.tasks = register(tasks, "tasks", (task) =>
      task instanceof Task ? task : fail(`${show(task)} is not the result of ovid.task`),
    );
    for (const { uses = [] } of this.tasks.values()) {
      for (const { name, Class } of uses.map((each) => services.get(each))) {
        if ((this.#fakes.get(name) ?? Class) !== Class) fail(`two fakes have the name ${name}`);
        this.#fakes.set(name, Class);
      }
    }
    this.checks = Object.entries(checks).map(([name, check]) =>
      check?.kind ? { name, ...check } : fail(`wrap the check ${name}, as in ovid.invariant(...)`),
    );
    Object.assign(this, { workload, codeVersion });
  }

  /** Returns the description for a box with these features, and uses no others from then on. */
  greet(features) {
    this.#features = features ?? [];
    const describeTask = (task) => {
      const { name, storedName, timeout, concurrency, attempts, giveUpAfter } = task;
      if ((attempts || giveUpAfter) && !this.#features.includes("task_limits")) {
        fail(needsNewerBox(`the option ${attempts ? "attempts" : "giveUpAfter"} of task ${name}`));
      }
      const limits = { timeout, concurrency, attempts, give_up_after: giveUpAfter };
      const uses = task.uses && [...new Set(task.uses.map((each) => services.get(each).name))];
      return { name, stored_name: storedName, ...limits, uses };
    };
    const describeMethod = ({ name, storedName, access, parameters, result, description }) => ({
      name,
      stored_name: storedName,
      access,
      parameters: parameters?.map(([name, schema]) => ({ name, schema })),
      result,
      description,
    });
    return {
      code_version: this.codeVersion,
      types: [...this.entities.values()].map(({ name, storedName, type }) => ({
        name,
        stored_name: storedName,
        description: type.description,
        methods: type.methods.map(describeMethod),
      })),
      tasks: [...this.tasks.values()].map(describeTask),
      checks: this.checks.map(({ name, kind, furtherCalls }) => ({
        name,
        kind,
        further_calls: furtherCalls,
      })),
      workload: Boolean(this.workload),
      decodes_arguments: true,
    };
  }

  /** Returns the numbers in the code that tests run, given the texts of its modules. */
  constants(modules) {
    const classes = [...this.entities.values()].flatMap(({ type }) => lineage(type.Class, Entity));
    const tasks = [...this.tasks.values()];
    return constantsOf(
      [...classes, ...tasks.flatMap(({ uses, run }) => (uses ? [run] : []))],
      modules,
      [
        ...[...this.#fakes.values()].flatMap((Class) => lineage(Class, Fake)),
        ...tasks.map(({ fake }) => fake),
        ...this.checks.flatMap(({ holds, goal }) => [holds, goal]),
        this.workload,
      ],
    );
  }

  storedNameOf(member) {
    if (this.#storedNames.has(member)) return this.#storedNames.get(member);
    fail(`${member instanceof Task ? "the task" : show(member)} is not listed in ovid.serve`);
  }

  stored({ state, state_version: version }) {
    return { state, oldVersion: state && version < this.codeVersion ? version : undefined };
  }

  typeOf({ entity_type: name }) {
    const hint = "if it was renamed, set storedAs";
    return this.entities.get(name)?.type ?? fail(`unknown class ${name}; ${hint}`, InvalidCall);
  }

  methodOf(request) {
    const { storedMethods, Class } = this.typeOf(request);
    if (storedMethods.has(request.method)) return storedMethods.get(request.method);
    const hint = "if it was renamed, set storedNames";
    fail(`${Class.name} has no method ${request.method}; ${hint}`, InvalidCall);
  }

  /** Returns the reply, or for a task or an attempt a promise of it. It never throws. */
  reply(request) {
    try {
      switch (request.type) {
        case "handle":
          return request.repeats ? inThePast(() => this.#handle(request)) : this.#handle(request);
        case "decode":
          this.typeOf(request).decode(new Step(request.entity_key), this.stored(request));
          return {};
        case "decode_arguments":
          this.#checkArguments(request);
          return {};
        case "task":
          return this.#runTask(request);
        case "cancel":
          for (const attempt of this.#running) if (attempt.id === request.task_id) attempt.cancel();
          return {};
        case "fake":
          return this.#fakeTask(request);
        case "attempt":
          return request.repeats ? inThePast(() => this.#test(request)) : this.#test(request);
        case "check":
          return this.#check(request);
        case "workload":
          return this.#nextCalls(request);
        case "ping":
          return {};
        default:
          return { error: `unknown request ${request.type}` };
      }
    } catch (error) {
      const isInvalid = isInstance(error, InvalidCall) && request.type === "handle";
      return isInvalid ? { invalid: reasonOf(error) } : failure(error);
    }
  }

  /** Throws unless the stored arguments fit their task or method, and runs neither. */
  #checkArguments(request) {
    if (request.name !== undefined) {
      const { task, args } = this.#attempt(request);
      if (args.length >= task.run.length) return;
      fail(`${task.name} expects ${task.run.length - 1} arguments, not ${args.length - 1}`);
    }
    const method = this.methodOf(request);
    if (method.access === "query") fail(`only a client can call the query ${method.label}`);
    method.decodeArguments(request.context ?? request.arguments, request.context ? 1 : 0);
  }

  #handle(request) {
    const method = this.methodOf(request);
    const isFromClient = request.cause === "call" || request.cause === "query";
    if (method.access === (isFromClient ? "internal" : "query")) {
      return { invalid: `a ${request.cause} cannot reach ${method.label}` };
    }
    const unsafe = isFromClient && unsafeIntegerIn(request.arguments);
    if (unsafe) {
      const values = decode(request.arguments);
      const named = Object.fromEntries(method.parameters.map(([name], at) => [name, values[at]]));
      const place = `${method.label}: ${pathTo(Number(unsafe), named)?.slice(1)}`;
      const range = `expected ${Number.MIN_SAFE_INTEGER} to ${Number.MAX_SAFE_INTEGER}`;
      return { invalid: `${place} is ${unsafe}, beyond JavaScript's safe integers; ${range}` };
    }
    const args = method.decodeArguments(request.arguments);

    const choices = [];
    const random = randomFrom(request.choices ?? [], choices);
    const step = new Step(request.entity_key, {
      now: request.now,
      unixTime: request.unix_time,
      random,
    });
    let outcome;
    try {
      const { result, state } = method.run(step, args, this.stored(request));
      outcome = step.isQuery ? { result } : this.#outcome(step, result, state);
    } catch (error) {
      if (!isInstance(error, NotYet)) outcome = refusalOrFailure(error);
      else if (step.isQuery) outcome = { not_yet: reasonOf(error) };
      else outcome = { error: `${method.label} has thrown NotYet, which only a query may throw` };
    }
    outcome.log = unlessEmpty(step.log);
    outcome.choices = unlessEmpty(choices);
    if (step.usedTime) outcome.used_time = true;
    return outcome;
  }

  #message({ method, key, args }) {
    const type = this.storedNameOf(method.type.Class);
    return { entity_type: type, entity_key: key, method: method.storedName, arguments: args };
  }

  #outcome({ deletes, sends, timers, tasks, cancellations }, result, state) {
    const cancelled = unlessEmpty(cancellations)?.map(({ task, args }) => ({
      name: this.storedNameOf(task),
      arguments: args,
    }));
    if (cancelled && !this.#features.includes("cancel_tasks")) {
      fail(needsNewerBox(`cancelling the task ${this.tasks.get(cancelled[0].name).name}`));
    }
    const continuation = (next) =>
      next && { method: next.method.storedName, context: next.context };
    return {
      result,
      state: deletes ? undefined : state,
      deletes: deletes || undefined,
      sends: unlessEmpty(sends)?.map((send) => this.#message(send)),
      timers: unlessEmpty(timers)?.map(({ method, args, delay }) => ({
        method: method.storedName,
        arguments: args,
        delay,
      })),
      tasks: unlessEmpty(tasks)?.map(({ task, args, onResult, onRefusal }) => ({
        name: this.storedNameOf(task),
        arguments: args,
        then: continuation(onResult),
        otherwise: continuation(onRefusal),
      })),
      cancellations: cancelled,
    };
  }

  #attempt(request) {
    const task = this.tasks.get(request.name);
    if (task) return new Attempt(task, request);
    fail(`unknown task ${request.name}; if it was renamed, set storedAs`);
  }

  /** Returns the reply for a task that has returned. */
  #returned(value, path) {
    try {
      return { result: encodeResult(value, path) };
    } catch (error) {
      const reason = isInstance(error, Unstorable)
        ? shortened(error.message, ERROR_LENGTH_MAX)
        : `${path} cannot be encoded: ${failure(error).error}`;
      if (this.#features.includes("unstorable_results")) return { unstorable: reason };
      return { error: `${needsNewerBox("parking an unstorable result")}; ${reason}` };
    }
  }

  /** Returns the reply for a task that has thrown. */
  #thrown(error) {
    const reply = refusalOrFailure(error);
    const seconds = unlessThrown(() => error instanceof RetryAfter && error.seconds);
    if (!isDelay(seconds)) return reply;
    if (this.#features.includes("retry_after")) return { error: reply.error, retry_after: seconds };
    return { error: `${needsNewerBox("the delay of RetryAfter")}; ${reply.error}` };
  }

  /** Registers the attempt before it returns, because the next request may cancel it. */
  #runTask(request) {
    const attempt = this.#attempt(request);
    const { task, args } = attempt;
    const execute = async () => {
      try {
        for (const each of task.uses ?? []) await services.get(each).prepare();
        let value = task.run(...args);
        // `await` alone would take a result whose `then` cannot be read for an exception.
        if (unlessThrown(() => value?.then)) value = await value;
        return this.#returned(value, `the result of ${task.name}`);
      } catch (error) {
        return this.#thrown(error);
      }
    };
    this.#running.add(attempt);
    return attempt.run(execute).finally(() => this.#running.delete(attempt));
  }

  /** Runs the body of a task against the fakes of its services. */
  #test(request) {
    const attempt = this.#attempt(request);
    const { name, uses } = attempt.task;
    if (!uses) fail(`the task ${name} has no uses`);
    const choices = [];
    const random = randomFrom(request.choices ?? [], choices);
    const step = new Step(undefined, { now: request.now, unixTime: request.unix_time, random });
    const faked = new FakedAttempt(attempt, Object.entries(request.fakes ?? {}), step);
    return faked.run({ isAlone: true }).then(({ value, ...outcome }) => ({
      ...("error" in outcome
        ? this.#thrown(outcome.error)
        : this.#returned(value, `the result of ${name}`)),
      calls: faked.calls,
      mistake: faked.mistake && shortened(faked.mistake.message, ERROR_LENGTH_MAX),
      choices,
      used_time: step.usedTime || undefined,
    }));
  }

  #fakeTask(request) {
    const { task, args } = this.#attempt(request);
    if (task.uses) fail(needsNewerBox(`testing the task ${task.name}, which has uses,`));
    const choices = [];
    try {
      let options = task.fake;
      if (typeof options === "function") {
        const made = synchronous(`the fake of ${task.name}`, options(...args));
        options = made?.[Symbol.toStringTag] === "Generator" ? [...made] : [made];
      }
      if (!options?.length)
        fail(`task ${task.name} needs uses, or fake results, as in fake: [true, false]`);
      const random = randomFrom(request.choices ?? [], choices);
      const result = options.length > 1 ? random.choice(options) : options[0];
      if (isInstance(result, Refused) || isInstance(result, RetryAfter)) throw result;
      return { ...this.#returned(result, `the fake of ${task.name}`), choices };
    } catch (error) {
      return { ...this.#thrown(error), choices };
    }
  }

  #check(request) {
    const { name, holds, goal, isCondition } = this.checks[request.check];
    const read = new Set();
    const callsRead = new Map();
    const world = worldOf(this, request.world ?? {}, read, callsRead);
    const readings = () => ({ read: [...read], calls_read: unlessEmpty([...callsRead.values()]) });
    const passes = (predicate) => {
      const value = synchronous(name, predicate(world));
      return Boolean(value) || (value === undefined && !isCondition);
    };
    try {
      return { holds: passes(holds), goal_holds: goal && passes(goal), ...readings() };
    } catch (error) {
      return { ...failure(error), ...readings() };
    }
  }

  #nextCalls({ caller, round, choices: given = [] }) {
    const calls = [];
    const choices = [];
    let count = 0;
    const call = (Class, key, { idempotencyKey, ...others } = {}) =>
      typeOf(Class).stub((method, args) => {
        rejectOptions(others, "caller.call");
        if (method.access === "internal") fail(`a client cannot call ${method.label}`);
        if (idempotencyKey !== undefined) checkIdempotencyKey(idempotencyKey, method);
        calls.push({
          ...this.#message({ method, key: checkKey(key), args: method.encodeArguments(args) }),
          idempotency_key: idempotencyKey,
        });
      });
    const unique = () => `${caller}.${round}.${++count}`;
    const random = randomFrom(given, choices);
    try {
      synchronous("the workload", this.workload({ number: caller, round, random, unique, call }));
      return { calls, choices };
    } catch (error) {
      return { ...failure(error), choices };
    }
  }
}

/** Returns a function that takes the next bytes of the stream, and returns complete requests. */
function requestParser() {
  const decoder = new StringDecoder();
  let partial = "";
  return (bytes) => {
    const lines = decoder.write(bytes).split("\n");
    lines[0] = partial + lines[0];
    partial = lines.pop();
    return lines.map((line) => JSON.parse(line));
  };
}

function replyLine({ id }, reply) {
  reply.id = id;
  // A lone surrogate, as in a text that was cut short, would make the line malformed.
  const repair = (text) =>
    text.replace(/(\\\\)|\\ud[89a-f]../g, (_, backslash) => backslash ?? "\ufffd");
  // The text may also exceed the longest string that Node.js can hold.
  const text = unlessThrown(() => JSON.stringify(reply));
  const line = text?.length < LINE_BYTES_MAX && Buffer.from(`${repair(text)}\n`);
  if (line && line.length <= LINE_BYTES_MAX) return line;
  return replyLine({ id }, { error: "the state, result, effects and log exceed 64 MiB" });
}

/** Performs a blocking read or write of the socket, and exits if that is closed. */
function transfer(operation, buffer, offset) {
  for (;;) {
    try {
      return operation(DESCRIPTOR, buffer, offset, buffer.length - offset, null) || process.exit(0);
    } catch (error) {
      if (error.code === "EPIPE" || error.code === "ECONNRESET") process.exit(0);
      if (error.code !== "EINTR") throw error;
    }
  }
}

function serveTasks(application) {
  runsRealTasks = true;
  const socket = new Socket({ fd: DESCRIPTOR });
  const parse = requestParser();
  for (const event of ["end", "error"]) socket.on(event, () => process.exit(0));
  socket.on("data", (bytes) => {
    parse(bytes).forEach(async (request) => {
      socket.write(replyLine(request, await application.reply(request)));
    });
  });
}

async function work(file, definition) {
  for (const stream of [process.stdout, process.stderr]) {
    // Node.js would otherwise queue the output for a pipe in memory, and drop it at the exit.
    stream._handle?.setBlocking?.(true);
    stream.on("error", () => {});
  }
  await setImmediate(); // The rest of the main module runs first.
  process.on("uncaughtException", (error) => reportStray("uncaught exception", error));
  process.on("unhandledRejection", (error) => reportStray("unhandled rejection", error));

  let application;
  const greet = ({ features, role }) => {
    try {
      application = new Application(definition);
      const description = application.greet(features);
      const sources = new Sources(file);
      if (role !== "tasks") {
        description.constants = unlessThrown(() => application.constants(sources.texts));
      }
      return { protocol: PROTOCOL, ...sources.describe(), pipelining: true, ...description };
    } catch (error) {
      return { protocol: PROTOCOL, ...failure(error) };
    }
  };
  const buffer = Buffer.alloc(2 ** 16);
  const parse = requestParser();
  for (let reads = 1; ; reads++) {
    for (const request of parse(buffer.subarray(0, transfer(readSync, buffer, 0)))) {
      const isHello = request.type === "hello";
      const reply = isHello ? greet(request) : application.reply(request);
      const line = replyLine(request, reply instanceof Promise ? await reply : reply);
      for (let sent = 0; sent < line.length; ) sent += transfer(writeSync, line, sent);
      if (isHello && request.role === "tasks") return serveTasks(application);
    }
    // Blocking reads are fastest, but console.log leaves callbacks that only the event loop frees.
    if (reads % READS_PER_TURN === 0) await setImmediate();
  }
}

function hasSocket() {
  try {
    return fstatSync(DESCRIPTOR).isSocket();
  } catch {
    return false;
  }
}

export function serve(main, definition) {
  if (typeof main !== "string") fail("serve expects import.meta.url as its first argument");
  const file = main.startsWith("file:") ? fileURLToPath(main) : main;
  const started = process.argv[1] ?? "";
  if (!existsSync(started) || realpathSync(started) !== realpathSync(file)) return;
  if (hasSocket()) {
    work(resolve(started), definition).catch((error) => {
      console.error(error);
      process.exit(1);
    });
    return;
  }
  const names = [...new Application(definition).entities.values()].map(({ name }) => name);
  console.error(
    `${basename(file)} is an application for Ovid, with the entities ${names.join(", ")}.\n` +
      `Write type = "worker:${basename(file)}" in a service file, and run \`ovid grid FILE\`.`,
  );
  process.exit(2);
}

const nanoseconds = (seconds) => Math.round(seconds * 1e9);

export class Sandbox {
  sends = [];
  log = [];
  #type;
  #key;
  #state;
  #now = 0; // This and each `due` are whole nanoseconds, so that sums of fractions are exact.
  #timers = [];
  #tasks = [];
  #runs = []; // These are all tasks that were ever started. Each open task has one as its `run`.
  #fakes = new Map();
  #isAttempting = false;
  #draws = 0;
  #random = randomFrom([], [], () => digest32(String(this.#draws++)) / 2 ** 32);

  constructor(Class, key, fields) {
    this.#type = typeOf(Class);
    this.#key = checkKey(key);
    if (fields) this.#state = this.#type.encode(Object.assign(new Class(), fields));
    this.call = this.#type.stub((method, args) => this.#step(method, method.encodeArguments(args)));
  }

  get state() {
    const entity = this.#type.decode(new Step(this.#key), { state: this.#state });
    return JSON.parse(JSON.stringify({ ...entity }));
  }

  get exists() {
    return this.#state !== undefined;
  }

  get timers() {
    return this.#timers.map(({ method, args, due }) => [
      method.property,
      (due - this.#now) / 1e9,
      ...JSON.parse(args),
    ]);
  }

  get tasks() {
    return this.#tasks.map(({ task, args }) => [task, ...JSON.parse(args)]);
  }

  advance(seconds) {
    if (!(seconds >= 0)) fail(`cannot advance by ${show(seconds)} seconds`, RangeError);
    const end = this.#now + nanoseconds(seconds);
    for (;;) {
      const expiring = this.#tasks.filter(({ due }) => due !== undefined);
      const [next] = [...this.#timers.slice(0, 1), ...expiring].sort((a, b) => a.due - b.due);
      if (!(next?.due <= end)) break;
      this.#now = next.due;
      if (next.task) {
        this.#end(next, new Refused("gave up at its deadline"));
      } else {
        this.#timers.shift();
        this.#step(next.method, next.args, 0.001); // A repeating timer must let time pass.
      }
    }
    this.#now = end;
  }

  finish(task, result, index = 0) {
    this.#end(this.#openRun(task, index), result);
  }

  giveUp(task, error = "failed", index = 0) {
    this.#giveUp(this.#openRun(task, index), error);
  }

  #giveUp(start, error) {
    const { attempts, giveUpAfter } = start.task;
    if (!attempts && !giveUpAfter) fail("a task without attempts or giveUpAfter never gives up");
    const failures = attempts > 1 ? `${attempts} failed attempts` : "1 failed attempt";
    const text = typeof error === "string" ? error : failure(error).error;
    this.#end(start, new Refused(`gave up after ${failures}: ${text}`));
  }

  outside(Class, fields) {
    const type = fakeTypeOf(Class);
    const fake = type.decode(new Step(), { state: this.#fakes.get(Class.name) });
    if (fields) this.#fakes.set(Class.name, type.encode(Object.assign(fake, fields)));
    return Object.freeze(Object.assign(new Class(), frozen(copied({ ...fake }))));
  }

  async attempt(task, { index = 0, lost = false, stopAfter, ...others } = {}) {
    rejectOptions(others, "attempt");
    const { run } = this.#openRun(task, index);
    const outcome = await this.#attempt(run, stopAfter);
    const start = this.#tasks.find((each) => each.run === run);
    if (lost || stopAfter !== undefined || !start) return undefined;
    const { value, error } = outcome;
    if ("error" in outcome && !(error instanceof Refused)) {
      if (++run.failures === task.attempts) this.#giveUp(start, error);
      throw error;
    }
    this.#end(start, error ?? value);
    return error ?? value;
  }

  async lateAttempt(task, { index = 0, stopAfter, ...others } = {}) {
    rejectOptions(others, "lateAttempt");
    const isOpen = (run) => this.#tasks.some((each) => each.run === run);
    const run = this.#runs.filter((each) => each.task === task && !isOpen(each))[index];
    if (!run) fail(`the task has no ended run with index ${index}`, RangeError);
    await this.#attempt(run, stopAfter);
  }

  /** Runs the body, and keeps what its first calls have done to the fakes. */
  async #attempt(run, stopAfter) {
    const { task, args, id } = run;
    if (!task.uses) fail("only a task with `uses` runs in a sandbox; end any other with finish");
    if (stopAfter !== undefined && !(Number.isInteger(stopAfter) && stopAfter >= 0)) {
      fail(`stopAfter is ${show(stopAfter)}; expected a number of calls`, RangeError);
    }
    if (this.#isAttempting) fail("another attempt is still running; await it first");
    const request = {
      task_id: id,
      attempt: ++run.attempts,
      entity_key: this.#key,
      arguments: args,
    };
    const faked = new FakedAttempt(new Attempt(task, request), this.#fakes, this.#nextStep());
    this.#isAttempting = true;
    const outcome = await faked.run().finally(() => (this.#isAttempting = false));
    if (faked.mistake) throw faked.mistake;
    for (const { fake, state } of faked.calls.slice(0, stopAfter)) this.#fakes.set(fake, state);
    return outcome;
  }

  #openRun(task, index) {
    const start = this.#tasks.filter((each) => each.task === task)[index];
    return start ?? fail(`the task has no open run with index ${index}`, RangeError);
  }

  #end(start, result) {
    const isRefused = result instanceof Refused;
    const next = isRefused ? start.onRefusal : start.onResult;
    // A result that cannot be stored leaves the task open, as a service parks it.
    const first = next && encodeResult(isRefused ? reasonOf(result) : result, "the task's result");
    this.#tasks = this.#tasks.filter((each) => each !== start);
    if (next) {
      const args = [JSON.parse(first), ...JSON.parse(next.context)];
      this.#step(next.method, next.method.encodeArguments(args));
    } else if (start.onResult) {
      fail("the task has no onRefusal, so its entity would wait forever");
    }
  }

  #nextStep() {
    const now = this.#now / 1e9;
    return new Step(this.#key, { now, unixTime: 1.7e9 + now, random: this.#random });
  }

  #step(method, args, delayMin = 0) {
    const step = this.#nextStep();
    let outcome;
    try {
      outcome = method.run(step, method.decodeArguments(args), { state: this.#state });
    } finally {
      this.log.push(...step.log.map(({ text }) => text));
    }
    for (const { method, key, args } of step.sends) {
      this.sends.push([method.type.Class, key, method.property, ...JSON.parse(args)]);
    }
    for (const { method, args, delay } of step.timers) {
      this.#timers = this.#timers.filter((each) => each.method !== method || each.args !== args);
      if (delay === undefined) continue;
      this.#timers.push({ method, args, due: this.#now + nanoseconds(Math.max(delay, delayMin)) });
    }
    this.#timers.sort((a, b) => a.due - b.due);
    this.#tasks = step.cancellations.reduce(withoutRun, this.#tasks);
    for (const start of step.tasks) {
      const { giveUpAfter } = start.task;
      const id = `${this.#type.Class.name}/${this.#key}/${this.#runs.length + 1}`;
      const run = { task: start.task, args: start.args, id, attempts: 0, failures: 0 };
      this.#runs.push(run);
      this.#tasks.push({ ...start, run, due: giveUpAfter && this.#now + nanoseconds(giveUpAfter) });
    }
    if (step.deletes) {
      this.#state = undefined;
      this.#timers = [];
      this.#tasks = this.#tasks.map(({ task, args, run, due }) => ({ task, args, run, due }));
    } else if (!step.isQuery) {
      this.#state = outcome.state;
    }
    return JSON.parse(outcome.result);
  }
}
