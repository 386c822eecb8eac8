// One entity or workflow without a service, for unit tests.

import { checkKey, randomFrom, Step, typeOf } from "./entity.mjs";
import {
  digest32,
  fail,
  failure,
  mapValues,
  own,
  reasonOf,
  Refused,
  rejectOptions,
  show,
  unlessThrown,
} from "./errors.mjs";
import { installGuards } from "./hazards.mjs";
import { outcomeOfRefusal } from "./journal.mjs";
import { MemoryTables } from "./memory-tables.mjs";
import { copied, FakedAttempt, fakeTypeOf, frozen } from "./outside.mjs";
import { Table } from "./table.mjs";
import { Attempt, Task, withoutRun } from "./task.mjs";
import { decode, decodeOrdinary, encode, Encoder, encodeResult } from "./values.mjs";

const EARLIER_RUN = '[-1,""]'; // A reply with this context fits no entry of a journal.

const ordinary = (value) => decodeOrdinary(encode(value, "", { copies: true }));
const shownSend = ({ method, key, args }) => [
  method.type.Class,
  key,
  method.property,
  ...decodeOrdinary(args),
];
const nanoseconds = (seconds) => Math.round(seconds * 1e9);

const served = new WeakMap(); // The `name` and the `codeVersion` of each class and task.

/** Importing a program runs its `ovid.serve`, which alone knows these facts. */
export function noteServed({ entities, tasks, codeVersion }) {
  const members = [entities, tasks].flatMap((each) => Object.entries(each ?? {}));
  for (const [name, member] of members) served.set(member, { name, codeVersion });
}

export const nameOf = (member) =>
  served.get(member)?.name ??
  (member instanceof Task ? "without a name" : (own(member, "servedAs") ?? member.name));
const names = { nameOf, storedNameOf: nameOf };

/** Returns the outcome that a workflow gets for a result or a `Refused`. */
const outcomeOf = (result, path) =>
  result instanceof Refused
    ? outcomeOfRefusal(result)
    : { result: decode(encodeResult(result, path)) };

export class Sandbox {
  sends = [];
  log = [];
  #type;
  #key;
  #state;
  #tables = new MemoryTables();
  #now = 0; // Whole nanoseconds, like each `due`, so that sums of fractions are exact.
  #timers = [];
  #tasks = [];
  #runs = []; // All tasks that were ever started. Each open task has one as its `run`.
  #calls = [];
  #awaited = "";
  #isBusy = false;
  #fakes = new Map();
  #isAttempting = false;
  #draws = 0;
  #random = randomFrom([], [], () => digest32(String(this.#draws++)) / 2 ** 32);

  constructor(Class, key, fields) {
    this.#type = typeOf(Class);
    this.#type.checkOrder();
    this.#key = checkKey(key);
    if (fields) this.#begin(fields);
    this.call = this.#type.stub((method, args) =>
      this.#act(() => this.#step(method, method.encodeArguments(args, { copies: true }))),
    );
  }

  /** Returns the result of `action`, and for a workflow a promise of it. */
  #act(action) {
    return this.#type.isWorkflow ? this.#actAlone(action) : action();
  }

  async #actAlone(action) {
    if (this.#isBusy) fail("another step of the workflow is still running; await it first");
    this.#isBusy = true;
    try {
      return await action();
    } finally {
      this.#isBusy = false;
    }
  }

  #begin(fields) {
    if (this.#type.isWorkflow)
      fail("a workflow takes no fields, since it begins with its defaults");
    const step = new Step(this.#key);
    const entity = this.#type.decode(step, {});
    step.tables.isReadOnly = false;
    for (const [name, value] of Object.entries(fields)) {
      const table = step.tables.tables.get(name);
      if (table) table.load(value);
      else entity[name] = value;
    }
    const encoder = new Encoder({ copies: true });
    this.#state = this.#type.encode(entity, encoder);
    this.#tables.commit(step.tables.changes(encoder));
  }

  #stored(options) {
    const codeVersion = served.get(this.#type.Class)?.codeVersion ?? 1;
    return { state: this.#state, read: this.#tables.reader(options), codeVersion };
  }

  get state() {
    const entity = this.#type.decode(new Step(this.#key), this.#stored({ isLimited: false }));
    const shown = (value) => ordinary(value instanceof Table ? new Map(value) : value);
    return mapValues(entity, shown);
  }

  get exists() {
    return this.#state !== undefined;
  }

  get timers() {
    return this.#timers
      .filter(({ method }) => !method.isHidden)
      .map(({ method, args, due }) => [
        method.property,
        (due - this.#now) / 1e9,
        ...decodeOrdinary(args),
      ]);
  }

  get tasks() {
    return this.#tasks.map(({ task, args }) => [task, ...decodeOrdinary(args)]);
  }

  get calls() {
    return this.#calls.map(shownSend);
  }

  get awaited() {
    return this.#awaited;
  }

  advance(seconds) {
    const steps = this.#stepsWithin(seconds);
    const drive = () => {
      for (let next = steps.next(); !next.done; next = steps.next()) {
        if (next.value instanceof Promise) return next.value.then(drive);
      }
    };
    return this.#act(drive);
  }

  /** Runs each step that becomes due, and yields what it has returned. */
  *#stepsWithin(seconds) {
    if (!(seconds >= 0)) fail(`cannot advance by ${show(seconds)} seconds`, RangeError);
    const end = this.#now + nanoseconds(seconds);
    for (;;) {
      const expiring = this.#tasks.filter(({ due }) => due !== undefined);
      const [next] = [...this.#timers.slice(0, 1), ...expiring].sort((a, b) => a.due - b.due);
      if (!(next?.due <= end)) break;
      this.#now = next.due;
      if (next.task) {
        yield this.#end(next, new Refused("gave up at its deadline"), { hasGivenUp: true });
      } else {
        this.#timers.shift();
        yield this.#step(next.method, next.args, 0.001); // A repeating timer must let time pass.
      }
    }
    this.#now = end;
  }

  finish(task, result, index = 0) {
    return this.#act(() => this.#end(this.#openRun(task, index), result));
  }

  answer(Class, key, property, result, index = 0) {
    const isMeant = ({ method, ...call }) =>
      method.type.Class === Class && call.key === key && method.property === property;
    return this.#act(() => {
      const label = `${Class?.name}/${key}/${property}`;
      const call = this.#calls.filter(isMeant)[index];
      if (!call) fail(`there is no open call of ${label} with index ${index}`, RangeError);
      const outcome = outcomeOf(result, `the result of ${label}`);
      this.#calls = this.#calls.filter((each) => each !== call);
      return this.#reply(outcome, call.context);
    });
  }

  async #reply(outcome, context) {
    await this.#step(this.#type.reply, encode([outcome, ...decode(context)], ""));
  }

  giveUp(task, error = "failed", index = 0) {
    return this.#act(() => this.#giveUp(this.#openRun(task, index), error));
  }

  #giveUp(start, error) {
    const { attempts, giveUpAfter } = start.task;
    if (!attempts && !giveUpAfter) fail("a task without attempts or giveUpAfter never gives up");
    const failures = attempts > 1 ? `${attempts} failed attempts` : "1 failed attempt";
    const text = typeof error === "string" ? error : failure(error).error;
    const reason = new Refused(`gave up after ${failures}: ${text}`);
    return this.#end(start, reason, { hasGivenUp: true });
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
      if (++run.failures === task.attempts) await this.#act(() => this.#giveUp(start, error));
      throw error;
    }
    await this.#act(() => this.#end(start, error ?? value));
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

  #end(start, result, { hasGivenUp = false } = {}) {
    if (this.#type.isWorkflow) {
      const outcome = outcomeOf(result, "the task's result");
      this.#tasks = this.#tasks.filter((each) => each !== start);
      return this.#reply(
        hasGivenUp ? { gave_up: outcome.refusal } : outcome,
        start.onResult.context,
      );
    }
    const isRefused = result instanceof Refused;
    const next = isRefused ? start.onRefusal : start.onResult;
    // A result that cannot be stored leaves the task open, as a service parks it.
    const first = next && encodeResult(isRefused ? reasonOf(result) : result, "the task's result");
    this.#tasks = this.#tasks.filter((each) => each !== start);
    if (next) {
      const args = [decode(first), ...decode(next.context)];
      this.#step(next.method, next.method.encodeArguments(args));
    } else if (start.onResult) {
      fail("the task has no onRefusal, so its entity would wait forever");
    }
  }

  #nextStep() {
    const now = this.#now / 1e9;
    const unixTime = 1.7e9 + Math.floor(this.#now / 1e3) / 1e6; // A box gives whole microseconds.
    const inputs = { now, unixTime, random: this.#random, names, isTested: true };
    installGuards();
    return new Step(this.#key, inputs);
  }

  #step(method, args, delayMin = 0) {
    const step = this.#nextStep();
    const close = () => {
      this.#tables.rollBack();
      this.log.push(...step.log.map(({ text }) => text));
    };
    let outcome;
    try {
      outcome = method.run(step, method.argumentsOf(args), this.#stored({ isLimited: true }));
    } finally {
      if (!(outcome instanceof Promise)) close();
    }
    if (!(outcome instanceof Promise)) return this.#commit(step, outcome, delayMin);
    // A workflow can repeat its timer for ever only if it restarts.
    const commit = (end) =>
      this.#commit(step, end, step.sendsBeforeRestart === undefined ? 0 : delayMin);
    return outcome.finally(close).then(commit);
  }

  #commit(step, outcome, delayMin) {
    const changes = step.deletes || step.isQuery ? [] : outcome.tableChanges;
    this.#tables.checkLimits(this.#type.Class.name, this.#key, changes);
    this.#tables.commit(changes);
    if (step.sendsBeforeRestart !== undefined) {
      for (const each of [...this.#calls, ...step.sends.slice(0, step.sendsBeforeRestart)]) {
        each.context &&= EARLIER_RUN;
      }
    }
    for (const send of step.sends) {
      if (send.context) this.#calls.push(send);
      else if (!send.method.isHidden) this.sends.push(shownSend(send));
    }
    this.#awaited = step.awaited ?? this.#awaited;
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
      this.#tables = new MemoryTables();
      this.#timers = [];
      this.#tasks = this.#tasks.map(({ task, args, run, due }) => ({ task, args, run, due }));
    } else if (!step.isQuery) {
      this.#state = outcome.state;
    }
    // What an internal method returns matters only if a workflow calls it.
    return unlessThrown(() => ordinary(outcome.value)) ?? null;
  }
}
