// Calls the hooks of an application. Only the workers of a box do that.

import { AsyncResource } from "node:async_hooks";
import { setTimeout as delay } from "node:timers/promises";

import { fail, show } from "./errors.mjs";
import { locatedFailure } from "./tracebacks.mjs";

const OPEN_REPORTS_MAX = 1000;
const KEPT_ERRORS_MAX = 256;
const BACKGROUND_SECONDS = 60; // An error tracker sends its report after the hook has returned.

/** Logs an error that nothing else handles. */
export function logError(what, error) {
  process.stderr.write(`${what}: ${locatedFailure(error).traceback}\n`);
}

async function callHook(name, hook, ...args) {
  try {
    await hook?.(...args);
  } catch (error) {
    logError(`${name} failed`, error);
  }
}

const handlerOf = ({ entity_type: type, entity_key: key, method }) =>
  JSON.stringify([type, key, method]);

export class Hooks {
  #given;
  #entities;
  #errors = new Map(); // The error that the latest run of each handler has thrown.
  #reports = new Set(); // The promises of `onFailure`.
  #dropped = 0;
  #busyUntil = 0;
  #isExiting = false;

  /** `entities` has the `name` of each class, by its stored name. */
  constructor(given, entities) {
    for (const [name, hook] of Object.entries(given)) {
      if (hook === undefined || typeof hook === "function") continue;
      fail(`${name} is ${show(hook)}; expected a function`);
    }
    this.#given = given;
    this.#entities = entities;
    this.reportsFailures = Boolean(given.onFailure);
  }

  /** Whether `onFailure` may have work in progress, for which the event loop has to run. */
  get isBusy() {
    if (this.#busyUntil && process.uptime() > this.#busyUntil) this.#busyUntil = 0;
    return this.#reports.size > 0 || this.#busyUntil > 0;
  }

  /**
   * Runs `body` within `aroundTask`, which cannot change the result or hide a failure. Gives
   * `{ value }`, because `await` would take a result whose `then` cannot be read for an exception.
   */
  async wrap(attempt, body) {
    let outcome;
    const run = () => {
      if (this.reportsFailures) attempt.context = new AsyncResource("ovid.attempt");
      outcome = body();
      const ended = outcome.then(() => {});
      ended.catch(() => {}); // The wrapper need not await it.
      return ended;
    };
    const { aroundTask = run } = this.#given;
    await aroundTask(attempt.args[0], run);
    return outcome ?? fail("aroundTask returned without calling run");
  }

  /** Reports the attempt's timeout, and returns a function that reports an earlier error. */
  watch(attempt, request) {
    if (!this.reportsFailures) return () => {};
    const { signal } = attempt.args[0];
    const report = (error) => {
      const call = () => this.report({ ...request, name: attempt.task.name }, error);
      return attempt.context ? attempt.context.runInAsyncScope(call) : call();
    };
    signal.addEventListener("abort", () => {
      if (signal.reason.name === "TimeoutError") report(signal.reason);
    });
    return (error) => signal.aborted || report(error);
  }

  beginHandler(request) {
    if (this.#errors.size > 0) this.#errors.delete(handlerOf(request));
  }

  /** Only the box knows whether this run counts, and then sends a `failure` request. */
  keepError(request, error, outcome) {
    const isAnswered = ["call", "query"].includes(request.cause) || request.reply_to;
    if (!this.reportsFailures || (isAnswered && !outcome.error)) return;
    if (this.#errors.size >= KEPT_ERRORS_MAX) this.#errors.delete(this.#errors.keys().next().value);
    this.#errors.set(handlerOf(request), error);
  }

  /** Answers a `failure` request. */
  reportForBox(request) {
    const handler = handlerOf(request);
    this.report(request, this.#errors.get(handler) ?? new Error(request.reason));
    this.#errors.delete(handler);
  }

  /** Takes a `task` or `failure` request. */
  report({ name, entity_type: type, entity_key: key, task_id: taskId, attempt }, error) {
    if (!this.reportsFailures || this.#isExiting) return;
    if (this.#reports.size >= OPEN_REPORTS_MAX) {
      if (Number.isInteger(Math.log2(++this.#dropped))) {
        process.stderr.write(`the failure hook is too slow; dropped reports: ${this.#dropped}\n`);
      }
      return;
    }
    const entityType = this.#entities.get(type)?.name ?? type;
    const kind = taskId ? "task" : "handler";
    const details = { error, kind, name, entityType, key, taskId, attempt };
    const report = callHook("the failure hook", this.#given.onFailure, details).then(() => {
      this.#reports.delete(report);
      this.#busyUntil = process.uptime() + BACKGROUND_SECONDS;
    });
    this.#reports.add(report);
  }

  /** Waits for `onFailure`, and ignores later failures, which `onExit` may cause. */
  async exit(seconds) {
    this.#isExiting = true;
    await Promise.race([Promise.all(this.#reports), delay((seconds / 3) * 1000)]);
    await callHook("the exit handler", this.#given.onExit);
  }
}
