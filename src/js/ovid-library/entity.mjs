// Entities: their stored fields, their handlers, and the step in which a handler runs.

import { createHook } from "node:async_hooks";
import { inspect } from "node:util";

import { checkDelay, fail, InvalidCall, isRecord, own, show, synchronous } from "./errors.mjs";
import { conform, Signature } from "./schema.mjs";
import { runOf, Task, withoutRun } from "./task.mjs";
import { decode, encode } from "./values.mjs";

const KEY_BYTES_MAX = 1024;
const LEVELS = ["debug", "info", "warning", "error"];

// What a handler defers would run after its step has ended, and its changes would be lost.
const DEFERRALS = ["PROMISE", "Microtask", "Immediate", "Timeout"];
let hasDeferred = false;
const deferrals = createHook({ init: (_, type) => (hasDeferred ||= DEFERRALS.includes(type)) });

export function checkKey(key) {
  const isPrintable =
    typeof key === "string" && /^[^\p{Cc}\p{Cs}\u2028\u2029\ufffe\uffff]+$/u.test(key);
  if (isPrintable && Buffer.byteLength(key) <= KEY_BYTES_MAX) return key;
  fail(`invalid key ${show(key)}; expected 1 to 1,024 bytes of text without control characters`);
}

/** Takes each number from `choices` while they last, and records its bound in `bounds`. */
export function randomFrom(choices, bounds, fraction = Math.random) {
  const int = (count) => {
    if (!Number.isInteger(count) || count < 1 || count >= 2 ** 32) {
      fail(`cannot choose among ${show(count)} values; expected 1 to 2 ** 32 - 1`, RangeError);
    }
    return choices[bounds.push(count) - 1] ?? Math.floor(fraction() * count);
  };
  return { int, choice: (items) => items[int(items.length)], float: () => int(2 ** 31) / 2 ** 31 };
}

/** The inputs and the effects of one handler. */
export class Step {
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

export const steps = new WeakMap();

function stepOf(entity, action, { writes = true } = {}) {
  const step = steps.get(entity);
  if (!step?.isOpen) fail(`an entity can use ${action} only while one of its handlers runs`);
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

export function byStoredName(items, what) {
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
  fail(`${show(Class)} is not a subclass of ${Base.name}`);
}

/** The fields of a subclass of Entity or Fake, and the bodies of its methods by name. */
export class StoredType {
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

export function typeOf(Class) {
  if (!types.has(Class)) types.set(Class, new EntityType(Class));
  return types.get(Class);
}
