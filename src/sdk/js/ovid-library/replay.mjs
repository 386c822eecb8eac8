// One replay of a workflow's function: what each of its operations does to the journal, and which
// effects the new ones have.

import { Thread } from "./awaits.mjs";
import { addedMembers, checksumOfCall, copiedText, hadChecksum } from "./checksums.mjs";
import { checkKey, delayUntil, randomOver, typeOf } from "./entity.mjs";
import {
  copyAdvice,
  fail,
  isObject,
  isRecord,
  rejectOptions,
  show,
  stackTrace,
  STOPPING_LEVEL,
  unlessThrown,
} from "./errors.mjs";
import { reportHazard } from "./hazards.mjs";
import { contextOf, outcomeOfRefusal, resultOf, textOf } from "./journal.mjs";
import { placeIn } from "./sources.mjs";
import { encodeTaskArguments, Task } from "./task.mjs";
import { decode } from "./values.mjs";

const LISTED_MAX = 4;
const SPINS_MAX = 2; // A loop that polls several handles may come to one again in its last round.
const RESTART = Symbol("what restart returns");
const RETURN_RESTART = "write `return this.restart(...)`, and await nothing after it";
const HINTS_OF_FIRST = {
  sleep: "use { timeout } in place of a sleep",
  receive: "pass the signal itself, as in this.first(this.approve, { timeout: 60 })",
};

const TASK_CALLEE = { encode: encodeTaskArguments };

const placeHere = () => placeIn(stackTrace());

/** Returns a text such as "a, b and c". */
function listed(waits, conjunction) {
  const texts = waits.slice(0, LISTED_MAX).map((wait) => wait.describe());
  const last = waits.length > LISTED_MAX ? `${waits.length - LISTED_MAX} more` : texts.pop();
  return texts.length > 0 ? `${texts.join(", ")} ${conjunction} ${last}` : (last ?? "no handles");
}

/** A wait that stands in after a mistake. */
const NEVER = { isReady: false, describe: () => "" };

/** What the application awaits. */
class Awaitable {
  #thread;
  #wait;

  constructor(thread, wait) {
    this.#thread = thread;
    this.#wait = wait;
  }

  /** Returns undefined for any other value. */
  static waitOf(value) {
    return isObject(value) && #wait in value ? value.#wait : undefined;
  }

  toString() {
    const problem = `the wait for ${this.#wait.describe()} is used as a string or a number`;
    return this.#thread.guarded(() => fail(`${problem}${placeHere()}; write await before it`), "");
  }

  get then() {
    return this.#thread.thenOf(this.#wait);
  }

  /** A call of `then` is a mistake, whose error also explains this one. */
  catch() {
    this.then();
    return new Promise(() => {});
  }
}

/** A task, a call or a child. */
class Handle extends Awaitable {
  #replay;

  constructor(replay, wait) {
    super(replay.thread, wait);
    this.#replay = replay;
  }

  static isOf(replay, value) {
    return isObject(value) && #replay in value && value.#replay === replay;
  }

  succeeded() {
    return this.#replay.succeeded(this);
  }

  within(timeout) {
    return this.#replay.within(this, timeout);
  }

  cancel() {
    this.#replay.cancel(this);
  }
}

/** The wait of a Handle. Only that of a task has a `task`. */
class HandleWait {
  isRead = false;

  constructor(replay, { entry, position, isNew }, text, task = undefined) {
    this.replay = replay;
    this.entry = entry;
    this.position = position;
    this.isNew = isNew;
    this.text = text;
    this.task = task;
    this.site = undefined;
    this.isReady = entry.outcome !== undefined;
  }

  describe() {
    return this.text;
  }

  /** The handle may have won the first after `racedAt` awaits. */
  read(racedAt = this.replay.thread.passed - 1) {
    const { outcome } = this.entry;
    if (outcome.timed_out) this.replay.noteTimedOut(this.position, racedAt);
    return resultOf(outcome, this.text);
  }

  onRead() {
    this.isRead = true;
  }
}

/** Returns whether a schema would transform a value again that it has already transformed. */
function isTransformedTwice([input, current, passed, next]) {
  const all = [input, current, passed, next];
  const [before, value, given, after] = all.map((each) => copiedText(each ?? null));
  if (before === value || given === after) return false;
  if (value === given) return true;
  const isRepeatedAt = (key) => isTransformedTwice(all.map((each) => each?.[key]));
  return isObject(passed) && Object.keys(passed).some(isRepeatedAt);
}

export class Replay {
  #type;
  #step;
  #journal;
  #position = 0;
  #handles = []; // The wait of each Handle.
  #restart; // The encoded `args` and the `site` of a call of restart.
  #latestFirst; // Its `entry` and `timeout`, and the `awaits` that preceded it.
  #spins = new Map(); // A count for each position; see noteTimedOut.

  constructor(type, step, { isTraced }) {
    this.#type = type;
    this.#step = step;
    this.#journal = step.journal;
    this.declaration = type.declaration;
    this.thread = new Thread(step, type.start.label, { replayed: step.journal.awaits, isTraced });
  }

  /**
   * Returns a promise of the `outcome` of the workflow, of the `args` of its restart, or of
   * nothing if it waits.
   */
  async perform(workflow, args) {
    const { thread } = this;
    const { label, body } = this.#type.start;
    const { value, refusal, wait, site } = await thread.run(body, workflow, args);
    if (this.#restart && value !== RESTART) {
      const place = thread.placeOf(this.#restart.site);
      fail(`${label} goes on after restart${place}; ${RETURN_RESTART}`, Error);
    }
    const awaited = () => thread.named({ wait, site });
    if (this.#position < this.#journal.entries.length) {
      const deed = wait ? `waits for ${awaited()} before it` : "ends before it";
      this.#journal.disagree(this.#position, deed);
    }
    if (wait) {
      if (thread.isLive) this.#step.awaited = awaited();
      this.#journal.awaits = thread.passed + 1;
      if (this.#hasLevel) this.#journal.gather = wait.gather ?? [];
      return {};
    }
    const unread = this.#handles.find(({ isRead }) => !isRead);
    if (unread) {
      const what = thread.named({ wait: unread, site: unread.site });
      const end = refusal ? `ends with ${refusal.name}` : this.#restart ? "restarts" : "ends";
      const hint = "await the handle or its succeeded(), or call its cancel()";
      fail(`${label} ${end} but has not read ${what}; ${hint}`, Error);
    }
    if (this.#restart) return { args: this.#restart.args };
    if (refusal) return { outcome: outcomeOfRefusal(refusal, this.#hasLevel) };
    return { outcome: this.#type.start.outcomeOf(value) };
  }

  /** A sandbox and a dry run have no level. */
  get #hasLevel() {
    return (this.#step.level ?? STOPPING_LEVEL) >= STOPPING_LEVEL;
  }

  #requireLevel(use) {
    if (this.#hasLevel || this.#position < this.#journal.entries.length) return;
    const hint = "run `ovid upgrade` once every box has this release";
    fail(`${use}${placeHere()} needs level ${STOPPING_LEVEL}; ${hint}`, Error);
  }

  /** Returns the number that `draw` has given in the first run. */
  number(kind, name, draw) {
    return this.thread.guarded(() => {
      const { entry, isNew } = this.#pass({ kind, name });
      if (isNew) entry.outcome = { result: draw() };
      return entry.outcome.result;
    }, 0);
  }

  random() {
    const { random } = this.#step;
    return randomOver((count) => {
      this.thread.checkUse("random");
      return this.number("random", String(count), () => random.int(count));
    });
  }

  run(task, args) {
    return this.#handle(() => {
      if (!(task instanceof Task)) {
        fail(`run expects the result of ovid.task, not ${show(task)}${copyAdvice(task, Task)}`);
      }
      const { names, tasks } = this.#step;
      const label = names.nameOf(task);
      const wanted = { kind: "task", name: names.storedNameOf(task), sum: undefined };
      const passed = this.#passWith(wanted, TASK_CALLEE, args);
      const { position, isNew, encoded } = passed;
      if (isNew) {
        const next = { method: this.#type.reply, context: contextOf(position, label) };
        tasks.push({ task, args: encoded, position, onResult: next, onRefusal: next });
      }
      return new HandleWait(this, passed, `the task ${label}`, task);
    });
  }

  send(Class, key) {
    return typeOf(Class).stub((method, args) => {
      this.thread.checkUse("send");
      this.thread.guarded(() => {
        if (method.access === "query") fail(`cannot send to the query ${method.label}; use call`);
        this.#message("send", method, key, args);
      });
    });
  }

  call(Class, key) {
    return typeOf(Class).stub((method, args) => {
      this.thread.checkUse("call");
      const kind = method.startsWorkflow ? "child" : "call";
      return this.#handle(() => this.#message(kind, method, key, args));
    });
  }

  cancel(handle) {
    this.thread.checkUse("a handle");
    this.thread.guarded(() => {
      const [wait] = this.#waitsOf("cancel", [handle]);
      const { entry, position, task } = wait;
      const step = this.#step;
      this.#requireLevel("cancelling a handle");
      wait.isRead = true;
      if (!this.#pass({ kind: "cancel", name: `${position}` }).isNew || entry.outcome) return;
      if (entry.kind === "child") this.#type.cancelChildAt(step, position);
      if (entry.kind !== "task") return;
      entry.outcome = { gave_up: "it was cancelled" };
      wait.isReady = true;
      if (wait.isNew) step.tasks = step.tasks.filter((each) => each.position !== position);
      else step.cancellations.push({ task, args: "[]", position });
    });
  }

  succeeded(handle) {
    return this.#awaitable(() => {
      const [wait] = this.#waitsOf("succeeded", [handle]);
      const { outcome } = wait.entry;
      return {
        entry: wait.entry,
        isReady: wait.isReady,
        describe: () => wait.describe(),
        read: () => ("gave_up" in outcome ? wait.read() : "result" in outcome),
        onRead: () => wait.onRead(),
      };
    });
  }

  gather(handles) {
    return this.#awaitable(() => {
      const waits = this.#waitsOf("gather", handles);
      const open = waits.filter(({ isReady }) => !isReady);
      return {
        isReady: open.length === 0,
        gather: waits.length > 1 ? [...new Set(open.map(({ position }) => position))] : [],
        describe: () => listed(open.length > 0 ? open : waits, "and"),
        read() {
          waits.find(({ entry }) => "gave_up" in entry.outcome)?.read();
          return waits.map(({ entry, text }) => resultOf(entry.outcome, text));
        },
        onRead: () => waits.forEach((wait) => wait.onRead()),
      };
    });
  }

  first(args) {
    return this.#awaitable(() => {
      const hasOptions = isRecord(args.at(-1));
      const { timeout, ...others } = hasOptions ? args.at(-1) : {};
      rejectOptions(others, "first");
      const handles = hasOptions ? args.slice(0, -1) : args;
      if (handles.length === 0) fail("first needs at least one handle or signal");
      const waits = handles.map((each) => this.#eventOf(each) ?? this.#waitsOf("first", [each])[0]);
      if (waits.every(({ isEvent }) => isEvent) && (timeout ?? undefined) === undefined) {
        fail(`first needs a timeout${placeHere()} unless it has a handle; a signal may never come`);
      }
      if (waits.some(({ isEvent }) => isEvent)) this.#requireLevel("first with a signal or cancel");
      const race = this.#race(waits, timeout ?? undefined);
      const read = () => {
        const winner = race.read();
        const index = waits.findIndex(({ position }) => position === winner);
        return { handle: handles[index], index };
      };
      return { ...race, read };
    });
  }

  within(handle, timeout) {
    return this.#awaitable(() => {
      const [wait] = this.#waitsOf("within", [handle]);
      const race = this.#race([wait], timeout ?? fail("within needs seconds or a Date"));
      if (race.entry.outcome?.result === undefined) return race;
      return { ...race, read: () => wait.read(this.thread.passed), onRead: () => wait.onRead() };
    });
  }

  sleep(when) {
    return this.#awaitable(() => {
      const wait = this.#wait({ kind: "sleep" }, when ?? fail("sleep needs seconds or a Date"));
      return { ...wait, read: () => void wait.read() };
    });
  }

  receive(body, options) {
    return this.#awaitable(() => {
      const example = "as in this.receive(this.approve, { timeout: 3600 })";
      const signal =
        this.#type.methods.find((each) => each.isSignal && each.body === body) ??
        fail(`receive expects a signal of this workflow, ${example}, not ${show(body)}`);
      const { timeout, ...others } = isRecord(options) ? options : {};
      rejectOptions(others, "receive");
      const { entry, awaits } = this.#latestFirst ?? {};
      const hasWon =
        awaits === this.thread.passed - 1 && entry.outcome?.result === `@${signal.storedName}`;
      return this.#wait(
        { kind: "receive", name: signal.storedName },
        timeout ?? fail(`receive needs a timeout, ${example}`),
        () => `the signal ${signal.name}`,
        { hasWon },
      );
    });
  }

  restart(args) {
    this.thread.guarded(() => {
      if (this.#restart) fail(`restart is called twice${placeHere()}; ${RETURN_RESTART}`);
      this.#restart = { args: this.#type.start.encodeArguments(args), site: this.thread.site() };
      this.#checkTransforms();
    });
    return RESTART;
  }

  #checkTransforms() {
    const { start } = this.#type;
    const texts = [textOf(this.#journal.arguments), this.#restart.args];
    const lists = texts.flatMap((text) => [decode(text), start.decodeArguments(text)]);
    start.parameters?.forEach(({ name }, at) => {
      if (!unlessThrown(() => isTransformedTwice(lists.map((list) => list[at])))) return;
      reportHazard(
        `passed its own argument ${name} to restart`,
        "its schema would transform it again, so keep it in a field, or convert it in the function",
      );
    });
  }

  /** Returns the member of a first for a signal or for `cancel`, and otherwise undefined. */
  #eventOf(body) {
    const method = this.#type.methods.find((each) => each.body === body);
    if (!method?.isSignal && method?.name !== "cancel") return undefined;
    const describe = () => (method.isSignal ? `the signal ${method.name}` : "the cancellation");
    return { isEvent: true, position: `@${method.storedName}`, describe };
  }

  #pass(wanted, hadSum = undefined) {
    const position = this.#position++;
    const isNew = this.#journal.pass(position, wanted, placeHere, hadSum);
    return { entry: this.#journal.entries[position], position, isNew };
  }

  /** Passes an entry that has a checksum. A new one also gives its `encoded` arguments. */
  #passWith(wanted, callee, args) {
    const { key, isTested, isDryRun } = this.#step;
    const { start, verified } = this.#type;
    const position = this.#position;
    const sum = (wanted.sum = this.#journal.entries[position]?.sum);
    const maySkip = sum !== undefined && !isTested && !isDryRun;
    if (maySkip && verified.has(key, position, wanted, args)) return this.#pass(wanted);
    const encoded = callee.encode(args);
    wanted.sum = checksumOfCall(callee, args, encoded);
    const { entry, isNew } = this.#pass(wanted, () => {
      const text = textOf(this.#journal.arguments);
      const added = addedMembers(decode(text), start.decodeArguments(text));
      return hadChecksum(callee, args, sum, added);
    });
    if (maySkip) verified.add(key, position, entry, args, encoded);
    return { entry, position, isNew, encoded };
  }

  #message(kind, method, key, given) {
    const { names, sends } = this.#step;
    const { Class } = method.type;
    const callee = { parameters: method.parameters, encode: method.encodeArguments.bind(method) };
    const wanted = {
      kind,
      name: `${names.storedNameOf(Class)}.${method.storedName}`,
      key: checkKey(key),
      sum: undefined,
    };
    const passed = this.#passWith(wanted, callee, given);
    const { position, isNew, encoded: args } = passed;
    const text = `${names.nameOf(Class)}/${key}/${method.name}`;
    const context = isNew && kind !== "send" ? contextOf(position, text) : undefined;
    if (isNew) sends.push({ method, key, args, context });
    return new HandleWait(this, passed, text);
  }

  /** `begin` passes the handle's entry, and returns its wait. */
  #handle(begin) {
    const wait = this.thread.guarded(begin);
    if (wait) {
      wait.site = this.thread.site();
      this.#handles.push(wait);
    }
    return new Handle(this, wait ?? NEVER);
  }

  /**
   * The code reads a handle that has ended with TimedOut, and which may have won the first after so
   * many awaits. A *spin* is a wait with a timeout that gives that error in place of its own.
   */
  noteTimedOut(position, racedAt) {
    const { entry, timeout, awaits } = this.#latestFirst ?? {};
    const hasWon = awaits === racedAt && entry.outcome?.result === position;
    if (timeout === undefined || !hasWon) return;
    this.#spins.set(position, (this.#spins.get(position) ?? 0) + 1);
    if (this.#spins.get(position) > SPINS_MAX && this.thread.passed + 1 >= this.#journal.awaits) {
      reportHazard(
        "kept waiting for a handle that has itself ended with TimedOut",
        "that is not the timeout of within or first, so wait again only if error.isOwn",
      );
    }
  }

  #awaitable(waitOf) {
    const { thread } = this;
    thread.checkUse("a handle");
    return new Awaitable(
      thread,
      thread.guarded(() => thread.expect(waitOf()), NEVER),
    );
  }

  #waitsOf(action, handles) {
    const refuse = (value) => {
      const wait = Awaitable.waitOf(value);
      const hint = Array.isArray(value)
        ? `write this.${action}(...handles)`
        : (action === "first" && HINTS_OF_FIRST[wait?.entry?.kind]) ||
          "for a branch of several steps, call a child workflow";
      const given = wait ? `the wait for ${wait.describe()}` : show(value);
      fail(`${action} expects handles of run or call, not ${given}${placeHere()}; ${hint}`);
    };
    return handles.map((each) => (Handle.isOf(this, each) ? Awaitable.waitOf(each) : refuse(each)));
  }

  #race(waits, timeout) {
    const wanted = { kind: "first", name: waits.map(({ position }) => position).join() };
    const race = this.#wait(wanted, timeout, () => listed(waits, "or"));
    this.#latestFirst = { entry: race.entry, timeout, awaits: this.thread.passed };
    return race;
  }

  /** Passes the entry of a sleep, a receive or a first, and sets or cancels its timer. */
  #wait(wanted, timeout, subject = () => undefined, details = {}) {
    const { entry, position, isNew } = this.#pass(wanted);
    const delay = isNew && timeout !== undefined ? delayUntil(this.#step, timeout) : undefined;
    if (!entry.outcome) {
      this.#journal.settle(entry, details);
      // A ready member wins if the pending events are refused.
      const due = this.#journal.winner() ? 0 : delay;
      if (entry.outcome ? !isNew : due !== undefined) {
        const args = this.#journal.timeoutOf(position);
        this.#step.timers.push({ method: this.#type.timeout, args, delay: due });
      }
    }
    // A loop that pauses does not spin.
    if (entry.kind !== "first" || entry.outcome?.timed_out) this.#spins.clear();
    const parts = () => [subject(), delay !== undefined && `${delay} s`].filter(Boolean);
    return {
      entry,
      isReady: entry.outcome !== undefined,
      describe: () => parts().join(" for ") || "a sleep",
      read: () => resultOf(entry.outcome, subject()),
    };
  }
}
