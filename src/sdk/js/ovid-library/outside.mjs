// Outside services, their fakes, and attempts of tasks against those.

import { setImmediate } from "node:timers/promises";
import { inspect } from "node:util";

import { readClock, steps, StoredType } from "./entity.mjs";
import {
  copyAdvice,
  fail,
  failure,
  isInstance,
  isObject,
  isRecord,
  reasonOf,
  rejectOptions,
  shortened,
  show,
  stackTrace,
  unlessThrown,
} from "./errors.mjs";
import { installGuards, tested } from "./hazards.mjs";
import { placeIn } from "./sources.mjs";
import { services } from "./task.mjs";
import { placeOfError } from "./tracebacks.mjs";
import { attemptArguments, encodeForClient } from "./values.mjs";

const FAKE_CALLS_MAX = 1000;
const FAKE_CALL_TEXT_LENGTH_MAX = 200;
const FAKED_ATTEMPT_SECONDS_MAX = 8; // Ovid kills a worker that has not replied within 10 s.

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

export function fakeTypeOf(Class) {
  if (!fakeTypes.has(Class)) fakeTypes.set(Class, new StoredType(Class, Fake));
  return fakeTypes.get(Class);
}

export function frozen(value) {
  if (isObject(value)) Object.values(value).forEach(frozen);
  return Object.freeze(value);
}

/** Only a box's process for tasks may touch real services. */
let runsRealTasks = false;

export function allowRealServices() {
  runsRealTasks = true;
}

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
      const advice = copyAdvice(fake?.prototype, Fake);
      fail(`fake is ${show(fake)}; expected a subclass of ovid.Fake that has a name${advice}`);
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
      const rule = "both must come from the same copy of Ovid's library";
      fail(`only the body of a task can use the outside service of ${this.name}, and ${rule}`);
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

/** Copies what can be stored. Other values, such as a signal, cannot be part of a state. */
export function copied(value, copies = new Map()) {
  if (copies.has(value)) return copies.get(value);
  const prototype = isObject(value) && Object.getPrototypeOf(value);
  if (prototype === Date.prototype) return new Date(value);
  if (prototype === Map.prototype || prototype === Set.prototype) {
    const copy = copies.set(value, new prototype.constructor()).get(value);
    for (const [key, item] of value.entries()) {
      if (copy instanceof Set) copy.add(copied(item, copies));
      else copy.set(copied(key, copies), copied(item, copies));
    }
    return copy;
  }
  if (!(Array.isArray(value) || isRecord(value)) || attemptArguments.has(value)) return value;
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
    unlessThrown(() => encodeForClient(value, "")) ??
    unlessThrown(() => inspect(value, { breakLength: Infinity, compact: true })) ??
    "?";
  return shortened(text, FAKE_CALL_TEXT_LENGTH_MAX);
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
export class FakedAttempt {
  calls = [];
  mistake; // An Error that fails the test.
  #attempt;
  #label;
  #states;
  #resumptions;
  #step;
  #count = 0;
  #running = 0; // The number of calls that have read a state, and have yet to store it.
  #queues = new Map(); // For each fake that is busy, this has a promise of the end of its calls.
  #answers = [];
  #sleepers = []; // The one that is due first is at the front.
  #slept = 0;
  #isOver = false;
  #end;

  /**
   * `states` has the fakes' JSON by name, and `step` their clock and random numbers.
   * `resumptions` is as in the worker protocol.
   */
  constructor(attempt, states, step, resumptions = []) {
    this.#resumptions = resumptions;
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
    const error = new Error(
      `${this.#label} ${problem}${placeOfError(cause) || placeIn(stackTrace())}`,
      cause && { cause },
    );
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
    this.#running++;
    const record = (reply) => {
      const state = this.#stored(service, () => type.encode(fake));
      this.#states.set(service.name, state);
      const overlaps = --this.#running > 0 || undefined;
      const count = this.calls.push({ fake: service.name, request, reply, state, overlaps });
      const resumed = this.#resumptions.find(({ calls }) => calls === count);
      if (resumed) this.#states = new Map(Object.entries(resumed.fakes));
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
