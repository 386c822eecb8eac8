// One replay of a workflow's function: what each of its operations does to the journal, and which
// effects the new ones have.

import { Thread } from "./awaits.mjs";
import { checkKey, delayUntil, randomOver, typeOf } from "./entity.mjs";
import { fail, isObject, isRecord, rejectOptions, show, stackTrace } from "./errors.mjs";
import { checksumOf, contextOf, outcomeOfRefusal, resultOf } from "./journal.mjs";
import { placeIn } from "./sources.mjs";
import { runOf, Task } from "./task.mjs";
import { encode, withoutOmitted } from "./values.mjs";

const LISTED_MAX = 4;
const GATHER_LEVEL = 6; // From this level on, a record may have the member `gather`.
const RESTART = Symbol("what restart returns");
const RETURN_RESTART = "write `return this.restart(...)`, and await nothing after it";
const HINTS_OF_FIRST = {
  sleep: "use { timeout } in place of a sleep",
  receive: "to wait for one of several events, use one signal with a value",
};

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

  succeeded() {
    return this.#replay.succeeded(this);
  }

  within(timeout) {
    return this.#replay.within(this, timeout);
  }
}

const copiedText = (value) => encode(value, "", { copies: true });
const checksumOfFirst = (count, args) =>
  checksumOf(copiedText(withoutOmitted(args.slice(0, count))));

/** Returns how many arguments remain without the last ones that equal their defaults. */
function countBeforeDefaults(parameters, args) {
  const isDefault = (value, at) =>
    value === undefined || copiedText(value) === copiedText(parameters[at].schema.default);
  return args.findLastIndex((value, at) => !isDefault(value, at)) + 1;
}

const hasDefaults = (parameters) => parameters?.some(({ schema }) => "default" in schema);

function checksumOfCall({ parameters }, args, text) {
  if (!hasDefaults(parameters)) return checksumOf(text);
  return checksumOfFirst(countBeforeDefaults(parameters, args), args);
}

/** Returns the checksums that a call has had while fewer of its parameters had defaults. */
function earlierChecksumsOfCall({ parameters }, args) {
  if (!hasDefaults(parameters)) return [];
  const full = parameters.map(({ schema }, at) =>
    args[at] === undefined ? schema.default : args[at],
  );
  const least = countBeforeDefaults(parameters, args);
  return Array.from({ length: full.length - least + 1 }, (_, more) =>
    [args, full].map((each) => checksumOfFirst(least + more, each)),
  ).flat();
}

export class Replay {
  #type;
  #step;
  #journal;
  #position = 0;
  #handles = new Map(); // This has the wait of each Handle.
  #restart; // This has the encoded `args` and the `site` of a call of restart.

  constructor(type, step, { isTraced }) {
    this.#type = type;
    this.#step = step;
    this.#journal = step.journal;
    this.thread = new Thread(step, type.start.label, { replayed: step.journal.awaits, isTraced });
  }

  /**
   * Returns a promise of the `outcome` of the workflow, of the `args` of its restart, or of
   * nothing if it waits.
   */
  async perform(body) {
    const { thread } = this;
    const { label } = this.#type.start;
    const { value, refusal, wait, site } = await thread.run(body);
    if (this.#restart && value !== RESTART) {
      const place = thread.placeOf(this.#restart.site);
      fail(`${label} goes on after restart${place}; ${RETURN_RESTART}`, Error);
    }
    const awaited = () => `${wait.describe()}${thread.placeOf(site)}`;
    if (this.#position < this.#journal.entries.length) {
      const deed = wait ? `waits for ${awaited()} before it` : "ends before it";
      this.#journal.disagree(this.#position, deed);
    }
    if (wait) {
      if (thread.isLive) this.#step.awaited = awaited();
      this.#journal.awaits = thread.passed + 1;
      if (this.#step.level >= GATHER_LEVEL) this.#journal.gather = wait.gather ?? [];
      return {};
    }
    for (const { isRead, describe, site } of this.#handles.values()) {
      if (isRead) continue;
      const end = refusal ? `ends with ${refusal.name}` : this.#restart ? "restarts" : "ends";
      const hint = "await the handle or its succeeded() first, so that no outcome is lost";
      fail(`${label} ${end} but has not read ${describe()}${thread.placeOf(site)}; ${hint}`, Error);
    }
    if (this.#restart) return { args: this.#restart.args };
    return { outcome: refusal ? outcomeOfRefusal(refusal) : this.#type.start.outcomeOf(value) };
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
      if (!(task instanceof Task)) fail(`run expects the result of ovid.task, not ${show(task)}`);
      const { names, tasks } = this.#step;
      const start = runOf(task, args);
      const label = names.nameOf(task);
      const wanted = { kind: "task", name: names.storedNameOf(task), sum: checksumOf(start.args) };
      const { entry, position, isNew } = this.#pass(wanted);
      if (isNew) {
        const next = { method: this.#type.reply, context: contextOf(position, label) };
        tasks.push({ ...start, onResult: next, onRefusal: next });
      }
      return { entry, position, text: `the task ${label}` };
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

  succeeded(handle) {
    return this.#awaitable(() => {
      const [wait] = this.#waitsOf("succeeded", [handle]);
      const { outcome } = wait.entry;
      return { ...wait, read: () => ("gave_up" in outcome ? wait.read() : "result" in outcome) };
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
          return waits.map((wait) => wait.read());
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
      if (handles.length === 0) fail("first needs at least one handle");
      const waits = this.#waitsOf("first", handles);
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
      return { ...race, read: wait.read, onRead: wait.onRead };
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
      return this.#wait(
        { kind: "receive", name: signal.storedName },
        timeout ?? fail(`receive needs a timeout, ${example}`),
        () => `the signal ${signal.name}`,
      );
    });
  }

  restart(args) {
    this.thread.guarded(() => {
      if (this.#restart) fail(`restart is called twice${placeHere()}; ${RETURN_RESTART}`);
      this.#restart = { args: this.#type.start.encodeArguments(args), site: this.thread.site() };
    });
    return RESTART;
  }

  #pass(wanted, otherSums = undefined) {
    const position = this.#position++;
    const isNew = this.#journal.pass(position, wanted, placeHere, otherSums);
    return { entry: this.#journal.entries[position], position, isNew };
  }

  #message(kind, method, key, given) {
    const { names, sends } = this.#step;
    const { Class } = method.type;
    const args = method.encodeArguments(given);
    const wanted = {
      kind,
      name: `${names.storedNameOf(Class)}.${method.storedName}`,
      key: checkKey(key),
      sum: checksumOfCall(method, given, args),
    };
    const otherSums = () => earlierChecksumsOfCall(method, given);
    const { entry, position, isNew } = this.#pass(wanted, otherSums);
    const text = `${names.nameOf(Class)}/${key}/${method.name}`;
    const context = isNew && kind !== "send" ? contextOf(position, text) : undefined;
    if (isNew) sends.push({ method, key, args, context });
    return { entry, position, text };
  }

  /** `begin` passes the handle's entry. */
  #handle(begin) {
    const started = this.thread.guarded(begin);
    if (!started) return new Handle(this, NEVER);
    const { entry, position, text } = started;
    const wait = {
      entry,
      position,
      site: this.thread.site(),
      isRead: false,
      isReady: entry.outcome !== undefined,
      describe: () => text,
      read: () => resultOf(entry.outcome, text),
      onRead: () => (wait.isRead = true),
    };
    const handle = new Handle(this, wait);
    this.#handles.set(handle, wait);
    return handle;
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
    return handles.map((handle) => this.#handles.get(handle) ?? refuse(handle));
  }

  #race(waits, timeout) {
    const name = waits.map(({ position }) => position).join();
    return this.#wait({ kind: "first", name }, timeout, () => listed(waits, "or"));
  }

  /** Passes the entry of a sleep, a receive or a first, and sets or cancels its timer. */
  #wait(wanted, timeout, subject = () => undefined) {
    const { entry, position, isNew } = this.#pass(wanted);
    const delay = isNew && timeout !== undefined ? delayUntil(this.#step, timeout) : undefined;
    if (!entry.outcome) {
      this.#journal.settle(entry);
      if (entry.outcome ? !isNew : delay !== undefined) {
        const args = this.#journal.timeoutOf(position);
        this.#step.timers.push({ method: this.#type.timeout, args, delay });
      }
    }
    const parts = () => [subject(), delay !== undefined && `${delay} s`].filter(Boolean);
    return {
      entry,
      isReady: entry.outcome !== undefined,
      describe: () => parts().join(" for ") || "a sleep",
      read: () => resultOf(entry.outcome, subject()),
    };
  }
}
