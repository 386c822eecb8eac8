// Answers the requests of the worker protocol with the code of an application.

import { setImmediate } from "node:timers/promises";

import { checksExcept, placeOfCheck, worldOf } from "./checks.mjs";
import { constantsOf } from "./constants.mjs";
import {
  byStoredName,
  checkIdempotencyKey,
  checkKey,
  lineage,
  randomFrom,
  Step,
  typeOf,
} from "./entity.mjs";
import {
  copyAdvice,
  ERROR_LENGTH_MAX,
  fail,
  isDelay,
  isInstance,
  isRecord,
  Mismatch,
  needsNewerBox,
  NotYet,
  own,
  reasonOf,
  refusalOrFailure,
  Refused,
  rejectOptions,
  RetryAfter,
  shortened,
  show,
  synchronous,
  unlessEmpty,
  unlessThrown,
  Unstorable,
} from "./errors.mjs";
import { installGuards, inThePast } from "./hazards.mjs";
import { Hooks } from "./hooks.mjs";
import { Fake, FakedAttempt } from "./outside.mjs";
import { listStory } from "./placeholders.mjs";
import { Attempt, services, Task } from "./task.mjs";
import { locatedFailure, placeOfError } from "./tracebacks.mjs";
import { encodeResult } from "./values.mjs";

function outcomeOfThrown({ access, label }, error, { level, reply_to: isAwaited }, describe) {
  if (!isInstance(error, NotYet)) return refusalOrFailure(error, isAwaited ? level : 0, describe);
  if (access === "query") return { not_yet: reasonOf(error) };
  return {
    error: `${label} has thrown NotYet, which only a query may throw${placeOfError(error)}`,
  };
}

const wordIn = (name) => new RegExp(`(?<![\\w$])${name.replace(/\W/g, "\\$&")}(?![\\w$])`);

/** Translates between the requests of the protocol and the code of an application. */
export class Application {
  #entries = new Map(); // The `name` and the `storedName` of each class and task.
  #running = new Set();
  #features = [];
  sources; // The program's Sources, in a worker.
  #fakes = new Map(); // The classes of the tasks' fakes, by name.

  constructor({
    entities = {},
    tasks = {},
    checks = {},
    story,
    workload,
    codeVersion = 1,
    aroundTask,
    onFailure,
    onExit,
    ...others
  }) {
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
        this.#entries.set(member, entry);
        return entry;
      });
      return byStoredName(entries, what);
    };
    this.entities = register(entities, "classes", (Class) => ({ type: typeOf(Class) }));
    for (const { name, type } of this.entities.values()) {
      type.checkOrder();
      const servedAs = own(type.Class, "servedAs") ?? name;
      if (servedAs === name) continue;
      fail(`${name}.servedAs is ${show(servedAs)}; expected ${show(name)}, its name in ovid.serve`);
    }
    this.tasks = register(tasks, "tasks", (task) =>
      task instanceof Task
        ? task
        : fail(`${show(task)} is not the result of ovid.task${copyAdvice(task, Task)}`),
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
    if (story && workload) fail("ovid.serve has both a story and a workload; remove one");
    Object.assign(this, { story, workload, codeVersion });
    this.hooks = new Hooks({ aroundTask, onFailure, onExit }, this.entities);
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
    const tasks = [...this.tasks.values()].map(describeTask);
    for (const { name, type } of this.entities.values()) {
      if (type.tables.length > 0 && !this.#features.includes("tables")) {
        fail(needsNewerBox(`the table ${name}.${type.tables[0].name}`));
      }
      if (type.isWorkflow && !this.#features.includes("workflows")) {
        fail(needsNewerBox(`the workflow ${name}`));
      }
    }
    const describeMethod = (method) => ({
      name: method.name,
      stored_name: method.storedName,
      access: method.access,
      parameters: method.parameters?.map(({ name, described }) => ({ name, schema: described })),
      result: method.describedResult,
      description: method.description,
      starts_workflow: method.startsWorkflow,
    });
    return {
      code_version: this.codeVersion,
      types: [...this.entities.values()].map(({ name, storedName, type }) => ({
        name,
        stored_name: storedName,
        description: type.description,
        workflow: type.isWorkflow,
        retention: type.isWorkflow ? type.Class.retention : undefined,
        methods: type.methods.map(describeMethod),
      })),
      tasks,
      checks: this.checks.map((check) => ({
        name: check.name,
        kind: check.kind,
        further_calls: check.furtherCalls,
        place: placeOfCheck(check).slice(2, -1) || undefined,
      })),
      unlisted_checks: unlessEmpty(checksExcept(this.checks)),
      story: Boolean(this.story),
      workload: Boolean(this.workload),
      decodes_arguments: true,
      resumes_attempts: true,
      reports_failures: this.hooks.reportsFailures,
      runs_exit_handlers: true,
    };
  }

  /** Returns the constants and the comparisons in the code that tests run, given the texts of its modules. */
  constants(modules) {
    const classes = [...this.entities.values()].flatMap(({ type }) =>
      lineage(type.Class, type.Base),
    );
    const tasks = [...this.tasks.values()];
    return constantsOf(
      [...classes, ...tasks.flatMap(({ uses, run }) => (uses ? [run] : []))],
      modules,
      [
        ...[...this.#fakes.values()].flatMap((Class) => lineage(Class, Fake)),
        ...tasks.map(({ fake }) => fake),
        ...this.checks.flatMap(({ holds, goal }) => [holds, goal]),
        this.story,
        this.workload,
      ],
    );
  }

  nameOf(member) {
    return this.#entryOf(member).name;
  }

  storedNameOf(member) {
    return this.#entryOf(member).storedName;
  }

  #entryOf(member) {
    if (this.#entries.has(member)) return this.#entries.get(member);
    fail(`${member instanceof Task ? "the task" : show(member)} is not listed in ovid.serve`);
  }

  /** Returns what is stored of the entity of a request, whose tables `read` reads. */
  stored({ state, state_version: version, level }, read) {
    const { codeVersion } = this;
    const oldVersion = state && version < codeVersion ? version : undefined;
    return { state, oldVersion, read, codeVersion, level };
  }

  typeOf({ entity_type: name }) {
    const hint = "if it was renamed, set storedAs";
    return this.entities.get(name)?.type ?? fail(`unknown class ${name}; ${hint}`, Mismatch);
  }

  methodOf(request) {
    const { storedMethods, Class } = this.typeOf(request);
    if (storedMethods.has(request.method)) return storedMethods.get(request.method);
    const hint = "if it was renamed, set storedNames";
    fail(`${Class.name} has no method ${request.method}; ${hint}`, Mismatch);
  }

  /**
   * Returns the reply, or a promise of it. It never throws.
   * `readTable` sends a `table_read`, and returns Ovid's answer.
   */
  reply(request, readTable) {
    const handle = () => this.#handle(request, readTable);
    try {
      switch (request.type) {
        case "handle":
          return request.repeats ? inThePast(handle) : handle();
        case "decode":
          return this.#decode(request, readTable);
        case "decode_arguments":
          this.#checkArguments(request);
          return {};
        case "task":
          return this.#runTask(request);
        case "cancel":
          for (const attempt of this.#running) {
            if (attempt.id === request.task_id) attempt.cancel(request.timed_out);
          }
          return {};
        case "fake":
          return this.#fakeTask(request);
        case "attempt":
          return request.repeats ? inThePast(() => this.#test(request)) : this.#test(request);
        case "check":
          return this.#check(request, readTable);
        case "workload":
          return this.#nextCalls(request);
        case "story":
          return this.#listStory();
        case "failure":
          this.hooks.reportForBox(request);
          return {};
        case "ping":
          return {};
        default:
          return { error: `unknown request ${request.type}` };
      }
    } catch (error) {
      if (request.type === "task") this.hooks.report(request, error);
      const isInvalid = isInstance(error, Mismatch) && request.type === "handle";
      return isInvalid ? { invalid: reasonOf(error) } : locatedFailure(error);
    }
  }

  /** Fails unless the code can read the state and the entries, and can replay an open workflow. */
  #decode(request, readTable) {
    const type = this.typeOf(request);
    const inputs = {
      now: 0,
      unixTime: Date.now() / 1000,
      random: randomFrom([], [], () => 0),
      names: this,
    };
    const step = new Step(request.entity_key, inputs);
    const entity = type.decode(step, this.stored(request, readTable));
    for (const { name } of type.tables) entity[name].entries();
    if (!type.isWorkflow) return {};
    const mentions = (name) => this.sources?.texts.some((text) => wordIn(name).test(text));
    return type
      .verify(step, entity, request.state, mentions)
      .then(() => ({}), this.#describer(type.start));
  }

  /** Throws unless the stored arguments fit their task or method, and runs neither. */
  #checkArguments(request) {
    if (request.name !== undefined) {
      this.#attempt(request);
      return;
    }
    const method = this.methodOf(request);
    const mayBeCall =
      !request.context && [...this.entities.values()].some(({ type }) => type.isWorkflow);
    if (method.access === "query" && !mayBeCall) {
      fail(`only a client can call the query ${method.label}`);
    }
    method.decodeArguments(request.context ?? request.arguments, request.context ? 1 : 0);
  }

  #handle(request, readTable) {
    this.hooks.beginHandler(request);
    const method = this.methodOf(request);
    const isFromClient = request.cause === "call" || request.cause === "query";
    if (method.access === (isFromClient ? "internal" : "query") && !request.reply_to) {
      return { invalid: `a ${request.cause} cannot reach ${method.label}` };
    }
    const args = method.argumentsOf(request.arguments, isFromClient);

    const choices = [];
    const random = randomFrom(request.choices ?? [], choices);
    const step = new Step(request.entity_key, {
      now: request.now,
      unixTime: request.unix_time,
      random,
      names: this,
      replyTo: request.reply_to ?? undefined,
      pending: request.pending,
      isTested: request.in_test,
      state: request.state,
    });
    if (step.isTested) installGuards();
    let outcome;
    try {
      const end = method.run(step, args, this.stored(request, readTable));
      if (end instanceof Promise) {
        return end
          .then((end) => this.#outcome(step, end))
          .catch((error) => this.#handlerThrew(step, method, error, request))
          .then((outcome) => this.#completed(step, outcome, choices));
      }
      outcome = step.isQuery ? { result: end.result } : this.#outcome(step, end);
    } catch (error) {
      outcome = this.#handlerThrew(step, method, error, request);
    }
    return this.#completed(step, outcome, choices);
  }

  /** Returns a function that describes what the function `body` has thrown. */
  #describer({ label, body }) {
    const origin = () => [label, this.sources?.definitionOf(body)].filter(Boolean).join(", ");
    return (error) => locatedFailure(error, () => ` (in ${origin()})`);
  }

  #handlerThrew(step, method, error, request) {
    const describe = this.#describer(step.hasReplayed ? method.type.start : method);
    const outcome = outcomeOfThrown(method, error, request, describe);
    this.hooks.keepError(request, error, outcome);
    return outcome;
  }

  /** Adds what counts however the handler has ended. Returns the reply, or a promise of it. */
  #completed(step, outcome, choices) {
    outcome.log = unlessEmpty(step.log);
    outcome.choices = unlessEmpty(choices);
    if (step.usedTime) outcome.used_time = true;
    if (!step.hasTicks || outcome.error) return outcome;
    const { log, used_time } = outcome;
    const afterTicks = () =>
      step.lateUse ? { ...locatedFailure(step.lateUse), log, choices, used_time } : outcome;
    return setImmediate().then(afterTicks);
  }

  /** A send to a hidden handler has the stored name of its receiver's `type`. */
  #message({ method, key, args, context, type = this.storedNameOf(method.type.Class) }) {
    const { storedName } = method;
    return { entity_type: type, entity_key: key, method: storedName, arguments: args, context };
  }

  #outcome(step, { result, state, tableChanges }) {
    const { deletes, sends, timers, tasks, cancellations, awaited } = step;
    const cancelled = unlessEmpty(cancellations)?.map(({ task, args, position }) => ({
      name: this.storedNameOf(task),
      arguments: args,
      position,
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
      table_changes: deletes ? undefined : unlessEmpty(tableChanges),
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
      awaited,
      sends_before_restart: step.sendsBeforeRestart,
      final_record: step.finalRecord,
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
        : `${path} cannot be encoded: ${locatedFailure(error).error}`;
      if (this.#features.includes("unstorable_results")) return { unstorable: reason };
      return { error: `${needsNewerBox("parking an unstorable result")}; ${reason}` };
    }
  }

  /** Returns the reply for a task that has thrown. */
  #thrown({ name, run }, error, level = undefined) {
    const describe = this.#describer({ label: `task ${name}`, body: run });
    const reply = refusalOrFailure(error, level, describe);
    const seconds = unlessThrown(() => error instanceof RetryAfter && error.seconds);
    if (!isDelay(seconds)) return reply;
    if (this.#features.includes("retry_after")) return { error: reply.error, retry_after: seconds };
    return { error: `${needsNewerBox("the delay of RetryAfter")}; ${reply.error}` };
  }

  /** Registers the attempt before it returns, because the next request may cancel it. */
  #runTask(request) {
    const attempt = this.#attempt(request);
    const { task, args } = attempt;
    const body = async () => {
      for (const each of task.uses ?? []) await services.get(each).prepare();
      const value = task.run(...args);
      return { value: unlessThrown(() => value?.then) ? await value : value };
    };
    const report = this.hooks.watch(attempt, request);
    const execute = async () => {
      try {
        const { value } = await this.hooks.wrap(attempt, body);
        const reply = this.#returned(value, `the result of ${task.name}`);
        if (reply.unstorable) report(new Error(reply.unstorable));
        return reply;
      } catch (error) {
        if (!isInstance(error, Refused)) report(error);
        return this.#thrown(task, error, request.level ?? 0);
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
    const faked = new FakedAttempt(
      attempt,
      Object.entries(request.fakes ?? {}),
      step,
      request.resumptions,
    );
    return faked.run({ isAlone: true }).then(({ value, ...outcome }) => ({
      ...("error" in outcome
        ? this.#thrown(attempt.task, outcome.error)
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
      return { ...this.#thrown({ name: task.name, run: task.fake }, error), choices };
    }
  }

  #check(request, readTable) {
    const check = this.checks[request.check];
    const { name, holds, goal, isCondition } = check;
    const read = new Set();
    const callsRead = new Map();
    const sessions = [];
    const world = worldOf(this, request.world ?? {}, { read, callsRead, sessions }, readTable);
    const readings = () => ({ read: [...read], calls_read: unlessEmpty([...callsRead.values()]) });
    const passes = (predicate) => {
      const value = synchronous(name, predicate(world));
      for (const { failure } of sessions) if (failure) throw failure.error;
      return Boolean(value) || (value === undefined && !isCondition);
    };
    try {
      return { holds: passes(holds), goal_holds: goal && passes(goal), ...readings() };
    } catch (error) {
      return { ...locatedFailure(error, () => placeOfCheck(check)), ...readings() };
    } finally {
      for (const session of sessions) session.isOpen = false;
    }
  }

  /** Returns `caller.call`, which adds to `calls`. Only a story has a `listing`. */
  #callInto(calls, listing = undefined) {
    const text = (key) => listing?.marked(key, true) ?? key;
    const encoded = (method, args) => {
      // No schema can check a marker, so such arguments are checked when the call is made.
      const marked = listing && method.encodeUnchecked(listing.marked(args));
      return listing?.mayOccurIn(marked) ? marked : method.encodeArgumentsOfClient(args);
    };
    return (Class, key, { idempotencyKey: given, ...others } = {}) =>
      typeOf(Class).stub((method, args) => {
        rejectOptions(others, "caller.call");
        if (method.access === "internal") fail(`a client cannot call ${method.label}`);
        const idempotencyKey = text(given);
        if (idempotencyKey !== undefined) {
          if (method.access === "query") fail(`the query ${method.label} takes no idempotency key`);
          checkIdempotencyKey(idempotencyKey);
        }
        calls.push({
          ...this.#message({ method, key: checkKey(text(key)), args: encoded(method, args) }),
          idempotency_key: idempotencyKey,
        });
        return listing?.resultOf(method);
      });
  }

  #listStory() {
    return listStory(String(this.story), (listing) =>
      synchronous("the story", this.story({ call: this.#callInto(listing.calls, listing) })),
    );
  }

  #nextCalls({ caller, round, choices: given = [] }) {
    const calls = [];
    const choices = [];
    let count = 0;
    const call = this.#callInto(calls);
    const unique = () => `${caller}.${round}.${++count}`;
    const random = randomFrom(given, choices);
    try {
      synchronous("the workload", this.workload({ number: caller, round, random, unique, call }));
      return { calls, choices };
    } catch (error) {
      return { ...locatedFailure(error), choices };
    }
  }
}
