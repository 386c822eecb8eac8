// The declaration of a task, and one attempt of it.

import { setTimeout as delay } from "node:timers/promises";
import { inspect } from "node:util";

import { checkDelay, fail, isDelay, rejectOptions, show } from "./errors.mjs";
import { attemptArguments, decodeOrdinary, encodeArguments } from "./values.mjs";

const TIMER_MS_MAX = 2 ** 31 - 1; // Node.js fires a longer timer at once.
const LEVELS = ["debug", "info", "warning", "error"];
const LOG_LENGTH_MAX = 2 ** 16;
const SEND_LINE = Symbol.for("ovid.sendLine"); // A package may have its own copy of the library.

/** This has the Service of each result of `outside`. */
export const services = new WeakMap();

export class Task {
  constructor({ run, timeout, fake, concurrency, storedAs, ...more }) {
    const { attempts, giveUpAfter, uses, ...others } = more;
    rejectOptions(others, "ovid.task");
    if (typeof run !== "function") fail("a task needs a function `run`");
    if (!Number.isFinite(timeout) || timeout <= 0) fail("a task needs a `timeout` in seconds");
    if (fake !== undefined && typeof fake !== "function" && !Array.isArray(fake)) {
      fail(`fake is ${show(fake)}; expected an array of results, or a function`);
    }
    if (uses !== undefined && !(Array.isArray(uses) && uses.every((each) => services.has(each)))) {
      const origin = "from the same copy of Ovid's library";
      fail(`uses expects an array of results of ovid.outside, as in uses: [bank], ${origin}`);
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

export const encodeTaskArguments = (args) =>
  encodeArguments(args, "the task's arguments", { isCompared: true });
export const runOf = (task, args) => ({ task, args: encodeTaskArguments(args) });
/** Only the tasks of a workflow have a `position`, which then identifies them. */
export const withoutRun = (runs, { task, args, position }) =>
  runs.filter((each) =>
    position === undefined ? each.task !== task || each.args !== args : each.position !== position,
  );

export function logLine(text, level) {
  if (!LEVELS.includes(level)) fail(`unknown level ${show(level)}; expected ${show(LEVELS)}`);
  return { severity: level, text: typeof text === "string" ? text : inspect(text) };
}

export function log(attempt, text, level = "info") {
  if (typeof attempt !== "object" || attempt === null) {
    fail('ovid.log expects the first argument of a task, as in ovid.log(task, "paid")');
  }
  const line = logLine(text, level);
  if (attempt[SEND_LINE]) attempt[SEND_LINE]({ ...line, text: line.text.slice(0, LOG_LENGTH_MAX) });
  else console.error(line.text);
}

/** One execution of a task. */
export class Attempt {
  #controller = new AbortController();
  #timer;
  context; // The failure hook runs in this asynchronous context, which is inside `aroundTask`.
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
    Object.defineProperty(first, "name", { value: task.name ?? "test" });
    Object.defineProperty(first, "traceparent", { value: request.traceparent });
    Object.defineProperty(first, "traceId", { value: request.traceparent?.split("-")[1] });
    Object.defineProperty(first, SEND_LINE, { value: request.sendLine });
    attemptArguments.add(first);
    const args = [first, ...decodeOrdinary(request.arguments)];
    Object.assign(this, { task, id, timeout, args });
  }

  /** Returns a promise of the reply. `execute` returns one too, which must not reject. */
  run(execute) {
    this.#expireIn(this.timeout * 1000);
    return execute().finally(() => clearTimeout(this.#timer));
  }

  cancel(hasTimedOut) {
    if (hasTimedOut) this.#expire();
    else this.#abort("the task was cancelled", "AbortError");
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
