// Ovid's entities for Node.js 18 and later. ovid.d.mts documents the API, and the manual's page
// "The worker protocol" what this file exchanges with Ovid.

import { createHook } from "node:async_hooks";
import { createHash } from "node:crypto";
import { existsSync, fstatSync, readFileSync, readSync, realpathSync, writeSync } from "node:fs";
import { builtinModules, createRequire } from "node:module";
import { Socket } from "node:net";
import { basename, dirname, extname, join, relative, resolve } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { setImmediate } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { inspect } from "node:util";

const PROTOCOL = 1;
const DESCRIPTOR = 3;
const LINE_BYTES_MAX = 64 * 2 ** 20;
const RESULT_BYTES_MAX = 2 ** 20;
const KEY_BYTES_MAX = 1024;
const ERROR_LENGTH_MAX = 4096;
const TRACEBACK_LENGTH_MAX = 16384;
const TIMER_MS_MAX = 2 ** 31 - 1; // Node.js fires a longer timer at once.
const DELAY_SECONDS_MAX = 100 * 365 * 86400;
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

/** The first arguments of tasks. They can be stored, without their hidden `signal`. */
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
  if (all.length > items.length + (isArray || attemptArguments.has(value) ? 1 : 0)) {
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
    const { attempts, giveUpAfter, ...others } = more;
    rejectOptions(others, "ovid.task");
    if (typeof run !== "function") fail("a task needs a function `run`");
    if (!Number.isFinite(timeout) || timeout <= 0) fail("a task needs a `timeout` in seconds");
    if (fake !== undefined && typeof fake !== "function" && !Array.isArray(fake)) {
      fail(`fake is ${show(fake)}; expected an array of results, or a function`);
    }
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
  try {
    return action();
  } finally {
    globalThis.Date = real;
  }
}

/** Private fields are invisible to reflection, so this searches the source of the class. */
function privateFieldOf(Class) {
  const source = Function.prototype.toString.call(Class);
  const declared = source.match(/(?<=(?:^|[{};/])\s*)#[\p{ID_Continue}$]+(?=\s*(?:[=;}]|$))/gmu);
  return declared?.find((name) => source.includes(`this.${name}`));
}

/** What is known about a subclass of Entity. */
class EntityType {
  constructor(Class) {
    if (!(Class?.prototype instanceof Entity)) fail(`${show(Class)} is not a subclass of Entity`);
    this.Class = Class;
    const description = own(Class, "description");
    if (typeof description === "string") this.description = description;
    const bodies = new Map();
    for (let each = Class; each !== Entity; each = Object.getPrototypeOf(each)) {
      const hidden = privateFieldOf(each);
      if (hidden) fail(`${Class.name}.${hidden} is a private field, which JSON cannot store`);
      const members = Object.getOwnPropertyDescriptors(each.prototype);
      for (const [name, { value }] of Object.entries(members)) {
        const isHandler = typeof value === "function" && name !== "constructor" && name[0] !== "_";
        if (isHandler && !bodies.has(name)) bodies.set(name, value);
      }
    }
    for (const [name, signature] of Object.entries(Class.api ?? {})) {
      if (bodies.has(name) && signature instanceof Signature) continue;
      fail(`${Class.name}.api.${name} must be ovid.public() or ovid.query(), for a method`);
    }
    this.methods = [...bodies].map(([name, body]) => new Method(this, name, body));
    this.storedMethods = byStoredName(this.methods, `methods of ${Class.name}`);

    const defaults = new Class();
    this.fields = Object.keys(defaults)
      .map((name) => ({ name, storedName: this.storedNameOf(name) ?? name }))
      .sort((a, b) => (a.storedName < b.storedName ? -1 : 1));
    this.storedFields = byStoredName(this.fields, `fields of ${Class.name}`);
    const hiding = this.fields.find(({ name }) => RESERVED.includes(name));
    if (hiding) fail(`the field ${Class.name}.${hiding.name} hides a member of Entity; rename it`);
    this.encode(defaults);
  }

  storedNameOf(property) {
    return own(this.Class.storedNames ?? {}, property);
  }

  /** Returns an object with a function for each handler, which calls `action(method, args)`. */
  stub(action) {
    const stub = {};
    for (const method of this.methods) stub[method.property] = (...args) => action(method, args);
    return stub;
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
      fail(`${Class.name} lacks the stored field ${unknown}; use storedNames or upgradeState`);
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

/** What a check sees. It adds the name of each list that it uses to `read`. */
function worldOf(application, lists, read) {
  const select = (list, Class) => {
    read.add(list);
    const name = Class && application.storedNameOf(Class);
    return (lists[list] ?? []).filter((item) => !Class || item.entity_type === name);
  };
  const entityOf = (Class, item) =>
    Object.freeze(typeOf(Class).decode(new Step(item.entity_key), application.stored(item)));
  const invocations = (list, Class, name) => {
    const methods = Class && typeOf(Class).methods;
    const wanted = name && methods.find((each) => each.property === name);
    if (name && !wanted) fail(`${Class.name} has no handler ${name}`);
    if (list === "calls" && wanted?.access !== "public") fail("callsTo expects a public method");
    return select(list, Class)
      .map((item) => [item, application.methodOf(item)])
      .filter(([, method]) => !wanted || method === wanted)
      .map(([item, method]) => ({
        type: method.type.Class,
        key: item.entity_key,
        method: method.property,
        args: method.decodeArguments(item.arguments),
        ...("result" in item && { result: decode(item.result) }),
        ...("refusal" in item && { reason: item.refusal }),
        ...(item.sender_type && {
          sender: `${application.entities.get(item.sender_type).name}/${item.sender_key}`,
        }),
      }));
  };
  return {
    entities: (Class) => select("entities", Class).map((item) => entityOf(Class, item)),
    entity(Class, key) {
      const item = select("entities", Class).find((each) => each.entity_key === key);
      return entityOf(Class, item ?? { entity_key: checkKey(key) });
    },
    callsTo: (Class, name) => invocations("calls", Class, name).filter((each) => "result" in each),
    refusalsOf: (Class, name) =>
      invocations("calls", Class, name).filter((each) => "reason" in each),
    messages: (Class, name) => invocations("messages", Class, name),
    timers: (Class, name) => invocations("timers", Class, name),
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

  constructor(task, request) {
    const { task_id: id, attempt, entity_key: key, timeout = task.timeout } = request;
    const first = { id, attempt, key, timeout };
    // The signal is hidden, so that a copy of the argument is still JSON.
    Object.defineProperty(first, "signal", { value: this.#controller.signal });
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

/** Translates between the requests of the protocol and the code of an application. */
class Application {
  #storedNames = new Map();
  #running = new Set();
  #features = [];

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
    this.checks = Object.entries(checks).map(([name, check]) =>
      check?.kind ? { name, ...check } : fail(`wrap the check ${name}, as in ovid.invariant(...)`),
    );
    Object.assign(this, { workload, codeVersion });
  }

  /** Returns the description for a box with these features, and uses no others from then on. */
  greet(features) {
    this.#features = features ?? [];
    const describeTask = ({ name, storedName, timeout, concurrency, attempts, giveUpAfter }) => {
      if ((attempts || giveUpAfter) && !this.#features.includes("task_limits")) {
        fail(needsNewerBox(`the option ${attempts ? "attempts" : "giveUpAfter"} of task ${name}`));
      }
      const limits = { timeout, concurrency, attempts, give_up_after: giveUpAfter };
      return { name, stored_name: storedName, ...limits };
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

  /** Returns the reply, or for a task a promise of it. It never throws. */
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

  #fakeTask(request) {
    const { task, args } = this.#attempt(request);
    const choices = [];
    try {
      let options = task.fake;
      if (typeof options === "function") {
        const made = synchronous(`the fake of ${task.name}`, options(...args));
        options = made?.[Symbol.toStringTag] === "Generator" ? [...made] : [made];
      }
      if (!options?.length) fail(`task ${task.name} needs fake results, as in fake: [true, false]`);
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
    const world = worldOf(this, request.world ?? {}, read);
    const passes = (predicate) => {
      const value = synchronous(name, predicate(world));
      return Boolean(value) || (value === undefined && !isCondition);
    };
    try {
      return { holds: passes(holds), goal_holds: goal && passes(goal), read: [...read] };
    } catch (error) {
      return { ...failure(error), read: [...read] };
    }
  }

  #nextCalls({ caller, round, choices: given = [] }) {
    const calls = [];
    const choices = [];
    let count = 0;
    const call = (Class, key) =>
      typeOf(Class).stub((method, args) => {
        if (method.access === "internal") fail(`a client cannot call ${method.label}`);
        calls.push(
          this.#message({ method, key: checkKey(key), args: method.encodeArguments(args) }),
        );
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
  const greet = ({ features }) => {
    try {
      application = new Application(definition);
      const description = application.greet(features);
      const sources = new Sources(file).describe();
      return { protocol: PROTOCOL, ...sources, pipelining: true, ...description };
    } catch (error) {
      return { protocol: PROTOCOL, ...failure(error) };
    }
  };
  const buffer = Buffer.alloc(2 ** 16);
  const parse = requestParser();
  for (let reads = 1; ; reads++) {
    for (const request of parse(buffer.subarray(0, transfer(readSync, buffer, 0)))) {
      const isHello = request.type === "hello";
      const line = replyLine(request, isHello ? greet(request) : application.reply(request));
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
    const start = this.#openRun(task, index);
    const { attempts, giveUpAfter } = task;
    if (!attempts && !giveUpAfter) fail("a task without attempts or giveUpAfter never gives up");
    const failures = attempts > 1 ? `${attempts} failed attempts` : "1 failed attempt";
    const text = typeof error === "string" ? error : failure(error).error;
    this.#end(start, new Refused(`gave up after ${failures}: ${text}`));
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

  #step(method, args, delayMin = 0) {
    const now = this.#now / 1e9;
    const step = new Step(this.#key, { now, unixTime: 1.7e9 + now, random: this.#random });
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
      this.#tasks.push({ ...start, due: giveUpAfter && this.#now + nanoseconds(giveUpAfter) });
    }
    if (step.deletes) {
      this.#state = undefined;
      this.#timers = [];
      this.#tasks = this.#tasks.map(({ task, args, due }) => ({ task, args, due }));
    } else if (!step.isQuery) {
      this.#state = outcome.state;
    }
    return JSON.parse(outcome.result);
  }
}
