// Entities: their stored fields, their handlers, and the step in which a handler runs.

import { createHook } from "node:async_hooks";
import { promiseHooks } from "node:v8";

import { parameterNamesOf } from "./constants.mjs";
import {
  checkDelay,
  copyAdvice,
  fail,
  isObject,
  isRecord,
  Mismatch,
  OTHER_COPY,
  own,
  pathThrough,
  shortened,
  show,
  stackTrace,
  synchronous,
  unlessThrown,
  Unstorable,
} from "./errors.mjs";
import { currentStack } from "./exemptions.mjs";
import { conform, Signature } from "./schema.mjs";
import { placeIn } from "./sources.mjs";
import { keyTypes, OpenTable, Table, TABLE_MARKER, TableSession } from "./table.mjs";
import { logLine, runOf, Task, withoutRun } from "./task.mjs";
import {
  copyOf,
  decode,
  decodeFromClient,
  encode,
  encodeArguments,
  encodeForClient,
  Encoder,
  inexactNumberIn,
  withoutOmitted,
} from "./values.mjs";

const KEY_BYTES_MAX = 1024;
const IDEMPOTENCY_KEY_BYTES_MAX = 255;
const { MAX_SAFE_INTEGER } = Number;
const unwatchedRandom = Math.random; // hazards.mjs replaces that function afterwards.

// What a handler defers would run after its step has ended, and its changes would be lost.
const DEFERRALS = new Set([
  ...["PROMISE", "Microtask", "Immediate", "Timeout"],
  ...["FSREQCALLBACK", "FSREQPROMISE", "GETADDRINFOREQWRAP", "PROCESSWRAP", "TCPWRAP"],
]);
let running; // The Step whose handler runs now.
/** Whether a logger has ever left work to the event loop. */
export let hasAsyncLogger = false;
let hasHooks = false;
let onPromise; // The listener of observePromises.

function noteResource(type) {
  if (!running || (type === "PROMISE" && running.replay)) return;
  running.hasTicks ||= type === "TickObject";
  if (running.deferral) return;
  if (!DEFERRALS.has(type) && !(type === "TickObject" && isOwnTick())) return;
  const stack = currentStack().orCalledBy(running.replay?.declaration);
  // A package's own timer, as for the expiry of a cache, counts as a use of the clock.
  const isAcceptable = type === "Timeout" && stack.calledPackage;
  if (stack.defersLogging) hasAsyncLogger = true;
  else if (!isAcceptable || !stack.isAccepted("clock")) {
    const advice = isAcceptable ? `; ${stack.advice("clock")}` : "";
    running.deferral = { place: placeIn(stack.text), advice };
  }
}

/** Promises get a single hook of V8, because Node.js is slow to call several. */
function installHooks() {
  hasHooks = true;
  const init = (_, type) => type !== "PROMISE" && noteResource(type);
  createHook({ init, trackPromises: false }).enable();
  promiseHooks.onInit((promise, parent) => {
    noteResource("PROMISE");
    onPromise?.(promise, parent);
  });
}

/** Once a step has been watched, `listener` gets each new promise and its parent. */
export function observePromises(listener) {
  onPromise = listener;
}

/** Attributes what the running code defers to this step, or to none. */
export function watch(step) {
  if (step && !hasHooks) installHooks();
  running = step;
}

export const runningStep = () => running;

/** Returns whether the application has called process.nextTick. Streams and loggers do so too. */
function isOwnTick() {
  const [, caller] = /nextTick \(node:.*\n(.*)/.exec(stackTrace()) ?? [];
  return caller !== undefined && !/[( ]node:|\/node_modules\//.test(caller);
}

export function checkKey(key) {
  const isPrintable =
    typeof key === "string" && /^[^\p{Cc}\p{Cs}\u2028\u2029\ufffe\uffff]+$/u.test(key);
  if (isPrintable && Buffer.byteLength(key) <= KEY_BYTES_MAX) return key;
  fail(`invalid key ${show(key)}; expected 1 to 1,024 bytes of text without control characters`);
}

export function checkIdempotencyKey(key) {
  if (typeof key === "string" && key && Buffer.byteLength(key) <= IDEMPOTENCY_KEY_BYTES_MAX) return;
  fail(`invalid idempotency key ${show(key)}; expected 1 to 255 bytes of text`);
}

/** Returns the generator whose integers come from `int`. */
export const randomOver = (int) => ({
  int,
  choice: (items) => items[int(items.length)],
  float: () => int(2 ** 31) / 2 ** 31,
});

/** Takes each number from `choices` while they last, and records its bound in `bounds`. */
export function randomFrom(choices, bounds, fraction = unwatchedRandom) {
  return randomOver((count) => {
    if (!Number.isInteger(count) || count < 1 || count >= 2 ** 32) {
      fail(`cannot choose among ${show(count)} values; expected 1 to 2 ** 32 - 1`, RangeError);
    }
    return choices[bounds.push(count) - 1] ?? Math.floor(fraction() * count);
  });
}

/** The inputs and the effects of one handler. */
export class Step {
  isOpen = false;
  isQuery = false; // Also true while the handler of a signal runs.
  usedTime = false;
  deletes = false;
  deferral; // If the handler has deferred work, this has the `place` and the `advice` for its error.
  hasTicks = false; // A stream or a package has asked for a callback, which may use the entity.
  lateUse; // The error of the first use of the entity after its handler.
  sends = [];
  timers = [];
  tasks = [];
  cancellations = []; // Those of the tasks of earlier steps.
  log = [];
  tables; // The entity's TableSession, once its state is decoded.
  hazard; // This error of hazards.mjs fails a test, whatever the handler catches.
  // Only workflows use the following.
  journal;
  codeVersion;
  level;
  isDryRun = false;
  hasReplayed = false; // The workflow's function has begun to run.
  replay; // The replay, while the workflow's function runs.
  mistake; // This error of noteMistake fails a replay, whatever the function catches.
  sendsBeforeRestart; // A number if the workflow has restarted.
  finalRecord; // JSON if the workflow has ended.
  awaited; // The description of a new await, or "" if the workflow has ended.

  /** `names` has `nameOf` and `storedNameOf`, for classes and tasks. A call has `replyTo`. */
  constructor(key, { now, unixTime, random, names, replyTo, pending, isTested, state } = {}) {
    Object.assign(this, { key, now, unixTime, random, names, replyTo, pending, isTested, state });
  }

  /** Fails the running replay, and any later one of this step. */
  noteMistake(error) {
    this.mistake ??= error;
    this.replay?.thread.markFailed();
  }
}

export const steps = new WeakMap();

function refuseLateUse(entity, message) {
  const error = new TypeError(message);
  if (steps.has(entity)) steps.get(entity).lateUse ??= error;
  running?.noteMistake(error);
  throw error;
}

export function stepOf(entity, action, { writes = true } = {}) {
  const step = steps.get(entity);
  if (!step?.isOpen) {
    refuseLateUse(entity, `an entity can use ${action} only while one of its handlers runs`);
  }
  if (writes && step.isQuery) fail(`a query cannot use ${action}; declare it with ovid.public`);
  return step;
}

export function readClock(entity, clock) {
  const step = stepOf(entity, clock, { writes: false });
  step.usedTime = true;
  return step[clock];
}

function ownMethod(entity, action, body, expected = "a handler") {
  const method = typeOf(entity.constructor).methods.find((each) => each.body === body);
  if (method && method.access !== "query") return method;
  fail(`${action} expects ${expected} of this entity, such as this.expire, not ${show(body)}`);
}

/** Returns the seconds until a Date, or checks a delay. What has passed is due at once. */
export function delayUntil(step, when) {
  let seconds = when;
  if (when instanceof Date) {
    if (Number.isNaN(when.getTime())) fail("cannot wait for an invalid Date", RangeError);
    step.usedTime = true;
    // A double has the time since 1970 only to a microsecond.
    seconds = Math.round(when.getTime() * 1e3 - step.unixTime * 1e6) / 1e6;
  }
  if (typeof seconds === "number" && seconds <= 0) return 0;
  checkDelay(seconds);
  return seconds;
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
    const line = logLine(text, level);
    stepOf(this, "log", { writes: false }).log.push(line);
  }

  send(Class, key) {
    checkKey(key);
    return typeOf(Class).stub((method, args) => {
      if (method.access === "query") fail(`cannot send to the query ${method.label}`);
      stepOf(this, "send").sends.push({ method, key, args: method.encodeArguments(args) });
    });
  }

  after(when, body, ...args) {
    const step = stepOf(this, "after");
    const delay = delayUntil(step, when);
    if (step.deletes) fail("a timer that is set after delete would never fire");
    const method = ownMethod(this, "after", body);
    step.timers.push({ method, args: method.encodeArguments(args, { isCompared: true }), delay });
  }

  cancel(target, ...args) {
    const step = stepOf(this, "cancel");
    if (target instanceof Task) {
      const cancellation = runOf(target, args);
      step.tasks = withoutRun(step.tasks, cancellation);
      step.cancellations.push(cancellation);
    } else {
      const method = ownMethod(this, "cancel", target, "a task or a handler");
      step.timers.push({ method, args: method.encodeArguments(args, { isCompared: true }) });
    }
  }

  run(task, ...args) {
    if (!(task instanceof Task)) {
      fail(`run expects the result of ovid.task, not ${show(task)}${copyAdvice(task, Task)}`);
    }
    const start = runOf(task, args);
    stepOf(this, "run").tasks.push(start);
    const continueWith = (action, body, context) => {
      stepOf(this, action);
      if (start[action]) fail(`a task can have only one ${action}`);
      const method = ownMethod(this, action, body);
      start[action] = {
        method,
        context: encodeArguments(context, `the context of ${method.label}`),
      };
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

/** A base class has its own subclass of EntityType under this key. */
export const TYPE_CLASS = Symbol("the class of the type");

export function byStoredName(items, what) {
  const found = new Map();
  for (const item of items) {
    if (found.has(item.storedName)) fail(`two ${what} are stored as ${item.storedName}`);
    found.set(item.storedName, item);
  }
  return found;
}

/** A handler. `property` is its name in the class, and `name` that for clients. */
export class Method {
  constructor(type, property, body, signature = own(type.Class.api ?? {}, property)) {
    const className = type.Class.name;
    const label = `${className}.${property}`;
    const unescaped = property.replace(/_$/, "");
    const name = type.reserved.includes(unescaped) ? unescaped : property;
    const storedName = type.storedNameOf(property) ?? name;
    Object.assign(this, { type, property, body, label, name, storedName, access: "internal" });
    Object.assign(this, signature);
    if (this.parameters?.length < body.length)
      fail(`${className}.api omits a parameter of ${name}`);
  }

  /** Arguments are passed by position, so a name at another position would swap them. */
  checkOrder() {
    const plain = (name) => name.replaceAll("_", "").toLowerCase();
    const names = parameterNamesOf(this.body).map(plain);
    for (const [at, { name }] of this.parameters.entries()) {
      const found = names.indexOf(plain(name));
      if (found < 0 || names[at] === plain(name)) continue;
      const problem = `${name} is parameter ${found + 1} of ${this.label}, but ${at + 1}`;
      fail(`${problem} in its api; list the parameters in the same order`);
    }
  }

  /** `options` are those of an Encoder. */
  encodeArguments(args, options) {
    const text = encodeArguments(args, `${this.label}: arguments`, options);
    if (this.parameters) this.decodeArguments(text);
    return text;
  }

  encodeArgumentsOfClient(args) {
    this.encodeArguments(args, { copies: true });
    return this.encodeUnchecked(args);
  }

  /** Is like `encodeArgumentsOfClient`, but applies no schema. */
  encodeUnchecked(args) {
    const values = withoutOmitted(args).map((value, at) =>
      at < this.parameters.length ? this.parameters[at].forClient(value) : value,
    );
    return encodeForClient(values, `${this.label}: arguments`);
  }

  /** The text lacks the first `skip` arguments, and so does the result. */
  decodeArguments(text, skip = 0) {
    return this.#conformed(decode(text), skip);
  }

  decodeArgumentsOfClient(text) {
    return this.#conformed(this.inputsOfClient(text), 0);
  }

  /** Returns the arguments for `run`. */
  argumentsOf(text, isFromClient) {
    return isFromClient ? this.decodeArgumentsOfClient(text) : this.decodeArguments(text);
  }

  /** Returns what a client has passed, before any schema applies. */
  inputsOfClient(text) {
    const { label, parameters } = this;
    const { token, keys: [at, ...keys] = [] } = inexactNumberIn(text) ?? {};
    if (token) {
      const problem = /^-?\d+$/.test(token)
        ? `beyond JavaScript's safe integers; expected ${-MAX_SAFE_INTEGER} to ${MAX_SAFE_INTEGER}`
        : `which JavaScript would round to ${Number(token)}`;
      const path = `${label}: ${parameters[at]?.name}${pathThrough(keys)}`;
      fail(`${path} is ${shortened(token, 100)}, ${problem}`, Mismatch);
    }
    const meant = (value, at) =>
      at < parameters.length ? parameters[at].fromClient(value) : value;
    return decodeFromClient(text).map(meant);
  }

  /** A method without a declaration takes any arguments, since each parameter may be optional. */
  #conformed(args, skip) {
    const { label, parameters } = this;
    if (!parameters) return args;
    const count = skip + args.length;
    if (count > parameters.length) {
      fail(`${label} expects ${parameters.length} arguments, not ${count}`, Mismatch);
    }
    const conformed = ({ name, schema }, at) => conform(schema, args[at], `${label}: ${name}`);
    return parameters.slice(skip).map(conformed);
  }

  /** Returns a result that a client has got, with the dates, maps and sets of its declaration. */
  decodeResult(text) {
    const revived = unlessThrown(() => conform(this.result, decodeFromClient(text), "", true));
    return revived ?? decodeFromClient(text);
  }

  /**
   * Runs one step. Returns its result as a `value` and as JSON, its `state` and `tableChanges`.
   * The JSON for a workflow is a stored value. The methods of workflows may return a promise.
   * `role` says what a handler that may only read is: a "query" or a "signal".
   */
  run(step, args, stored, role = "query") {
    const entity = this.type.decode(step, stored);
    try {
      const value = this.resultOf(this.#call(step, entity, args));
      const path = `the result of ${this.label}`;
      let result = "null";
      if (step.replyTo || role === "signal") result = encode(value, path, { copies: true });
      else if (this.access !== "internal") result = encodeForClient(value, path);
      const encoder = new Encoder();
      const state = this.type.encode(entity, encoder);
      if (step.isQuery && state !== stored.state) this.#checkUnchanged(entity, stored, role);
      return { value, result, state, tableChanges: step.tables.changes(encoder) };
    } finally {
      this.type.expire(entity);
    }
  }

  #call(step, entity, args) {
    const { label } = this;
    const isQuery = this.access === "query";
    Object.assign(step, { isOpen: true, isQuery });
    step.tables.isReadOnly = isQuery;
    watch(step);
    let value, thrown;
    try {
      value = synchronous(label, this.body.apply(entity, args));
    } catch (error) {
      thrown = { error };
    }
    watch(undefined);
    step.isOpen = step.tables.isOpen = false;
    thrown = step.tables.failure ?? thrown;
    if (step.hazard) throw step.hazard;
    if (thrown) throw thrown.error;
    if (!step.deferral) return value;
    const { place, advice } = step.deferral;
    const hint = `use this.after or a task${advice}`;
    fail(`${label} leaves work to a callback, a promise or a timer${place}; ${hint}`);
  }

  resultOf(value) {
    if (this.access === "internal") return value ?? null;
    if (value === undefined && this.isResultOptional) return null;
    const path = `the result of ${this.label}`;
    const copy = copyOf(value ?? null, path);
    if (this.result.type === "null" && copy !== null) fail(`declare ${path} with .returns()`);
    return conform(this.result, copy, path) ?? null;
  }

  #checkUnchanged(entity, stored, role) {
    const before = this.type.decode(new Step(entity.key), stored);
    const changed = this.type.fields.find(
      ({ name, isTable }) => !isTable && encode(before[name], name) !== encode(entity[name], name),
    );
    if (changed) fail(`the ${role} ${this.label} has changed the field ${changed.name}`);
  }
}

/** Private fields are invisible to reflection, so this searches the source of the class. */
function privateFieldOf(Class) {
  const source = Function.prototype.toString.call(Class);
  const declared = source.match(/(?<=(?:^|[{};/])\s*)#[\p{ID_Continue}$]+(?=\s*(?:[=;}]|$))/gmu);
  return declared?.find((name) => source.includes(`this.${name}`));
}

/** Returns a class and the classes that it extends, up to but without `Base`. */
export const lineage = (Class, Base) =>
  Class === Base ? [] : [Class, ...lineage(Object.getPrototypeOf(Class), Base)];

function checkSubclass(Class, Base) {
  if (Class?.prototype instanceof Base) return;
  fail(`${show(Class)} is not a subclass of ${Base.name}${copyAdvice(Class?.prototype, Base)}`);
}

/** The fields of a subclass of Entity or Fake, and the bodies of its methods by name. */
export class StoredType {
  bodies = new Map();
  #names;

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
    for (const [name, value] of Object.entries(defaults)) {
      const isForeign = value?.[Symbol.toStringTag] === "ovid.Table" && !(value instanceof Table);
      if (isForeign) fail(`${Class.name}.${name} is a Table of ${OTHER_COPY}`);
    }
    this.fields = Object.entries(defaults)
      .map(([name, value]) => ({
        name,
        storedName: this.storedNameOf(name) ?? name,
        isOptional: value === undefined,
        isContainer: isObject(value),
        isTable: Base === Entity && value?.constructor === Table,
        keyType: keyTypes.get(value),
      }))
      .sort((a, b) => (a.storedName < b.storedName ? -1 : 1));
    this.storedFields = byStoredName(this.fields, `fields of ${Class.name}`);
    if (this.storedFields.has("$ovid")) fail(`the name of ${Class.name}.$ovid is reserved`);
    this.#names = new Set(Object.keys(defaults));
    this.tables = this.fields.filter(({ isTable }) => isTable);
    if (new Set(this.tables.map(({ name }) => defaults[name])).size < this.tables.length) {
      fail(`two fields of ${Class.name} are the same Table`);
    }
    this.encode(defaults);
  }

  storedNameOf(property) {
    return own(this.Class.storedNames ?? {}, property);
  }

  encode(entity, encoder = new Encoder()) {
    const { Class, fields } = this;
    const tables = steps.get(entity)?.tables.tables;
    const members = [];
    for (const { name, storedName, isOptional, isContainer, isTable } of fields) {
      const [value, path] = [entity[name], `${Class.name}.${name}`];
      if (isTable && tables && value !== tables.get(name).facade) {
        fail(`the table ${path} cannot be replaced; use its clear and set`);
      }
      if (isContainer && value === TABLE_MARKER) {
        fail(`${path} is "${TABLE_MARKER}", which would come back as a former table`, Unstorable);
      }
      if (isOptional && value === undefined) continue;
      const text = encoder.encode(isTable ? TABLE_MARKER : value, path);
      members.push(`${JSON.stringify(storedName)}:${text}`);
    }
    const keys = Reflect.ownKeys(entity);
    const extra = keys.find((key) => !this.#names.has(key));
    if (extra !== undefined) {
      fail(
        `${Class.name}.${String(extra)} is not a field; declare it in the class, with a default`,
      );
    }
    return `{${members.join()}}`;
  }

  /**
   * `oldVersion` is set if earlier code has stored the state. The other members of `stored` are
   * those that a TableSession needs. `values` are the decoded fields.
   */
  decode(step, stored, values = decode(stored.state ?? "{}")) {
    const { Class } = this;
    const session = (step.tables = new TableSession(Class, stored));
    if (stored.oldVersion && Class.upgradeState) {
      values = this.#upgraded(values, stored.oldVersion, session);
    }
    const unknown = Object.keys(values).find((name) => !this.storedFields.has(name));
    if (unknown !== undefined) {
      const hint = this instanceof EntityType ? "storedNames or upgradeState" : "storedNames";
      fail(`${Class.name} lacks the stored field ${unknown}; use ${hint}`);
    }
    const entity = new Class();
    for (const field of this.fields) {
      const { name, storedName } = field;
      const value = values[storedName];
      if (field.isTable) {
        const table = new OpenTable(session, field);
        if (value !== TABLE_MARKER && value !== undefined) table.load(value ?? {});
        else if (session.dropped.includes(storedName)) table.clear();
        session.tables.set(name, table);
        entity[name] = table.facade;
      } else if (value === TABLE_MARKER && field.isContainer) {
        fail(`${Class.name}.${name} was stored as a table; keep the Table, or use upgradeState`);
      } else {
        // A default is copied, because it may be an object that other entities share.
        entity[name] = storedName in values ? value : copyOf(entity[name], name);
      }
    }
    steps.set(entity, step);
    return entity;
  }

  #upgraded(old, version, session) {
    const { Class } = this;
    const before = Object.keys(old).filter((name) => old[name] === TABLE_MARKER);
    // Each marker gets its name, so that a move shows. An ordinary field may have such a text.
    const hasTables = this.fields.some((field) => field.isTable);
    const isPlain = (name) => this.storedFields.has(name) && !this.storedFields.get(name).isTable;
    const named = hasTables ? before.filter((name) => !isPlain(name)) : [];
    const owners = new Map(named.map((name) => [`<table ${name}>`, name]));
    for (const [marker, name] of owners) old[name] = marker;
    const unset = Object.keys(old).filter((name) => old[name] === undefined);
    const state = Class.upgradeState(old, version);
    if (!isRecord(state)) fail(`${Class.name}.upgradeState must return the state`);
    const copy = copyOf(state, Class.name);
    for (const [name, value] of Object.entries(copy)) {
      const isUnnamed = value === TABLE_MARKER && this.storedFields.get(name)?.isTable;
      if (owners.get(value) === name) {
        copy[name] = TABLE_MARKER;
      } else if (owners.has(value) || isUnnamed) {
        fail(`upgradeState cannot move a table to ${Class.name}.${name}; use storedNames`);
      }
    }
    session.dropped = before.filter((name) => copy[name] !== TABLE_MARKER);
    // The copy lacks these fields, which would otherwise return to their defaults.
    for (const name of unset) {
      if (this.storedFields.has(name) && Object.hasOwn(state, name)) copy[name] ??= state[name];
    }
    return copy;
  }
}

/** What is known about a subclass of Entity. */
export class EntityType extends StoredType {
  #traps = {};

  constructor(Class, Base = Entity) {
    super(Class, Base);
    this.Base = Base;
    this.reserved = [Entity, Base].flatMap((each) => Object.getOwnPropertyNames(each.prototype));
    const description = own(Class, "description");
    if (typeof description === "string") this.description = description;
    for (const [name, signature] of Object.entries(Class.api ?? {})) {
      if (this.bodies.has(name) && signature instanceof Signature) continue;
      const kinds = `ovid.public()${Base === Entity ? "" : ", ovid.signal()"} or ovid.query()`;
      const advice = copyAdvice(signature, Signature);
      fail(`${Class.name}.api.${name} must be ${kinds}, for a method${advice}`);
    }
    this.methods = this.createMethods();
    this.storedMethods = byStoredName(this.methods, `methods of ${Class.name}`);
    const hiding = this.fields.find(({ name }) => this.reserved.includes(name));
    if (hiding) {
      fail(`the field ${Class.name}.${hiding.name} hides a member of ${Base.name}; rename it`);
    }
    for (const { name } of this.fields) {
      const trap = function () {
        refuseLateUse(this, `${Class.name}.${name} is used after the end of its handler`);
      };
      this.#traps[name] = { get: trap, set: trap };
    }
  }

  createMethods() {
    return [...this.bodies].map(([property, body]) => {
      const label = `${this.Class.name}.${property}`;
      this.checkName(property);
      if (body[Symbol.toStringTag]) {
        fail(`${label} is async or a generator; only a task may wait, or an ovid.Workflow`);
      }
      const method = new Method(this, property, body);
      return method.access !== "signal"
        ? method
        : fail(`only a workflow has signals, not ${label}`);
    });
  }

  /** A client skips this check, because a minifier may have renamed the parameters. */
  checkOrder() {
    for (const method of this.methods) if (method.parameters?.length > 0) method.checkOrder();
  }

  checkName(property) {
    if (!this.reserved.includes(property)) return;
    fail(`${this.Class.name}.${property} hides a member of ${this.Base.name}; write ${property}_`);
  }

  /** Makes the fields throw, since what a callback wrote to them after the step would be lost. */
  expire(entity) {
    for (const { name } of this.fields) Reflect.defineProperty(entity, name, this.#traps[name]);
  }

  /** Returns an object with a function for each handler, which calls `action(method, args)`. */
  stub(action) {
    const stub = {};
    for (const method of this.methods) {
      if (!method.isHidden) stub[method.property] = (...args) => action(method, args);
    }
    return stub;
  }
}

const types = new WeakMap();

export function typeOf(Class) {
  if (!types.has(Class)) types.set(Class, new (Class?.[TYPE_CLASS] ?? EntityType)(Class));
  return types.get(Class);
}
