// The attempts of one call: failover, deadlines, cancellation, and what is known of the outcome.

import {
  fail,
  HandlerFailed,
  InvalidCall,
  NotExecuted,
  NotYet,
  OutcomeUnknown,
  Refused,
  unlessThrown,
} from "./errors.mjs";
import { now, Schedule } from "./retries.mjs";

const PROBLEM_PREFIX = "urn:ovid:problem:";
const RETRIED_STATUSES = [408, 429, 503, 504];
// All durations are seconds.
const FIRST_POLL_PAUSE = 0.005; // The pause after a "not yet" that has come early.
const POLL_PAUSE_MAX = 0.2;
const HELD_START_MAX = 1; // A held request hides a frozen box.

/** Returns the `status`, `name` and `detail` of a reply. Only Ovid's problems have a name. */
export function problemOf(body, httpStatus) {
  const { type, detail, status } = unlessThrown(() => JSON.parse(body)) ?? {};
  if (typeof type !== "string" || !type.startsWith(PROBLEM_PREFIX)) {
    const what = httpStatus ? `the reply has status ${httpStatus}, and` : "an event";
    return { status: httpStatus, detail: `${what} is not from an Ovid gateway` };
  }
  const name = type.slice(PROBLEM_PREFIX.length);
  return { status: httpStatus ?? status, name, detail: String(detail ?? name) };
}

/** Returns the problem of an attempt whose reply is neither a result nor a stream. */
export function problemIn({ error, stream, status, isJson, body }) {
  return error || stream || (status === 200 && isJson) ? undefined : problemOf(body, status);
}

/** A proxy that sends a reply of its own may have passed the request on, whatever the status. */
const leavesDoubt = ({ status, name }) => status === 504 || !name;

/** Returns whether a retry may succeed. A gateway may be configured to say "not yet" with 429. */
export const isTemporary = ({ status, name }) =>
  (RETRIED_STATUSES.includes(status) && name !== "not-yet") || (!name && status >= 500);

/** A gateway words some problems in terms of HTTP, which a client's user does not see. */
function explanationOf({ body, isTyped }, { status, name, detail }) {
  if (name === "not-found" && isTyped) {
    return `${detail}; if a bundler has renamed the class, declare its \`static servedAs\``;
  }
  if (name === "method-not-allowed") {
    return body
      ? "it is a query; use queryByName, or a class that declares it with ovid.query"
      : "it is no query; use callByName, or a class that declares it with ovid.public";
  }
  const text = name === "unauthorized" ? "the token is missing or wrong" : detail;
  return status === 401 || status === 403 ? `${text}; check the token of ovid.connect` : text;
}

/** Returns the error for a final problem, as if no earlier attempt could have been executed. */
export function errorOf(request, problem) {
  const [{ label }, { name, detail }] = [request, problem];
  if (name === "refused") return new Refused(detail);
  if (name === "not-yet") return new NotYet(detail);
  if (name === "handler-failed") return new HandlerFailed(`${label} has failed: ${detail}`);
  return new InvalidCall(`${label}: ${explanationOf(request, problem)}`);
}

const abortActions = new WeakMap();

/**
 * Runs the action when the signal aborts, and returns a function that removes the action.
 * A signal gets only one listener, because Node.js warns of more than ten.
 */
export function onAbort(signal, action) {
  if (!abortActions.has(signal)) {
    const all = new Set();
    abortActions.set(signal, all);
    signal.addEventListener("abort", () => all.forEach((each) => each()));
  }
  abortActions.get(signal).add(action);
  return () => abortActions.get(signal).delete(action);
}

/**
 * Sends one request until a reply is final. A request has a `label` for errors, a `target` and
 * `headers`. That of a method also has a `body` and an `idempotencyKey`, and a stream's `isStream`.
 */
export class Exchange {
  #gateways;
  #request;
  #timeout;
  #signals;
  #schedule; // The attempts of the latest `reply`.
  #final; // This attempt has a reply that is not retried.
  #reasons = new Map(); // The `latest` failure of each address, and Ovid's last `answer`.
  #foreign = new Set(); // These addresses have replied as if they led to no gateway.
  #isInDoubt = false; // An attempt that has ended may have been executed.
  #onChange;

  /** The abort of any of the `signals` ends the exchange with that signal's reason. */
  constructor(gateways, request, timeout, signals) {
    this.#gateways = gateways;
    this.#request = request;
    this.#timeout = timeout;
    this.#signals = signals.filter(Boolean);
  }

  /** Returns the JSON of a method's result. Only a request that `waitsForEnd` has a `wait`. */
  async call(wait = 0) {
    try {
      const holdEnd = now() + Math.min(wait, HELD_START_MAX);
      return this.#resultOf(await this.reply(holdEnd + this.#timeout, holdEnd));
    } catch (cause) {
      const isSettled = this.#final && cause instanceof Refused;
      if (isSettled || !this.#isInDoubt) throw cause;
      const { label, idempotencyKey } = this.#request;
      const why = [this.#aborted && "it was cancelled", this.#failureText].filter(Boolean);
      const advice = `repeat it only with the idempotency key ${idempotencyKey}`;
      const message = `${label} may have been executed (${why.join("; ")}); ${advice}`;
      throw new OutcomeUnknown(message, idempotencyKey, this.#aborted && { cause });
    }
  }

  /** Returns the JSON of a query's result. */
  async query(wait) {
    const waitEnd = now() + wait;
    const deadline = waitEnd + this.#timeout;
    // Until a box has said "not yet", requests do not wait, so silence soon reveals a frozen box.
    let holdEnd = 0;
    for (let pause = FIRST_POLL_PAUSE; ; pause = Math.min(2 * pause, POLL_PAUSE_MAX)) {
      const began = now();
      try {
        return this.#resultOf(await this.reply(deadline, holdEnd));
      } catch (error) {
        // A read from before the end of the wait may have missed a result.
        if (!(error instanceof NotYet) || began >= waitEnd || now() >= deadline) throw error;
      }
      holdEnd = waitEnd;
      await this.#sleepUntil(Math.min(began + pause, waitEnd));
    }
  }

  /**
   * Returns the first attempt whose reply is not retried, or throws NotExecuted by the deadline.
   * Until `holdEnd`, a gateway may hold the request.
   */
  async reply(deadline, holdEnd = 0) {
    const schedule = new Schedule(this.#gateways, { timeout: this.#timeout, holdEnd, deadline });
    const { open } = (this.#schedule = schedule);
    this.#final = undefined;
    this.#foreign.clear();
    try {
      while (!this.#final && !this.#aborted && (open.size > 0 || schedule.due < Infinity)) {
        const overdue = [...open].find(({ end }) => now() >= end);
        if (overdue) overdue.cutOff();
        else if (now() >= schedule.due) schedule.start((url, wait) => this.#send(url, wait));
        else await this.#sleepUntil(Math.min(schedule.due, ...Array.from(open, ({ end }) => end)));
      }
      return this.#final ?? this.#giveUp();
    } finally {
      for (const attempt of open) {
        this.#gateways.leave(attempt.url); // Its box may be frozen.
        this.#isInDoubt ||= attempt.isSent;
        attempt.abandon();
      }
    }
  }

  /** Leaves the address at which a stream has ended, and throws NotExecuted at the deadline. */
  async leave(url, why, { reopening, deadline }) {
    this.#explain(url, why);
    this.#gateways.leave(url);
    await this.#sleepUntil(Math.min(reopening, deadline));
    if (now() >= deadline) this.#giveUp();
  }

  #giveUp() {
    this.#aborted?.throwIfAborted();
    fail(`no box has served ${this.#request.label} in time (${this.#failureText})`, NotExecuted);
  }

  /** Records why an attempt has failed. A later silence does not hide what a box has answered. */
  #explain(url, latest, isAnswer) {
    this.#reasons.set(url, { latest, answer: isAnswer ? latest : this.#reasons.get(url)?.answer });
  }

  get #failureText() {
    const textOf = ([{ host }, { answer, latest }]) =>
      `${host}: ${answer && answer !== latest ? `${answer}, and later ` : ""}${latest}`;
    return Array.from(this.#reasons, textOf).join("; ");
  }

  get #aborted() {
    return this.#signals.find(({ aborted }) => aborted);
  }

  #send(url, wait) {
    const request = { ...this.#request };
    const separator = request.target.includes("?") ? "&" : "?";
    if (wait > 0 || request.waitsForEnd) {
      request.target += `${separator}wait=${Math.ceil(wait * 1e3) / 1e3}`;
    }
    const attempt = this.#gateways.send(url, request, () => this.#note(attempt));
    return attempt;
  }

  /** Takes note of an attempt that has ended. */
  #note(attempt) {
    if (this.#final) return;
    const { url, error } = attempt;
    const problem = problemIn(attempt);
    if (error) {
      this.#isInDoubt ||= attempt.isSent;
      this.#explain(url, error.message || error.code);
    } else if (problem) {
      this.#isInDoubt ||= leavesDoubt(problem);
      this.#explain(url, explanationOf(this.#request, problem), Boolean(problem.name));
    }
    const isRejection = Boolean(problem && isTemporary(problem));
    if (error || isRejection || (problem && !problem.name)) {
      const isDefinite = isRejection && !leavesDoubt(problem);
      this.#schedule.noteFailure(attempt, { isRejection, isDefinite });
      if (!error && !isRejection) this.#foreign.add(url);
      if (this.#foreign.size === this.#gateways.urls.length) this.#final = attempt;
    } else {
      this.#schedule.noteAnswer((this.#final = attempt));
    }
    this.#onChange?.();
  }

  #resultOf(attempt) {
    const problem = problemIn(attempt);
    if (problem) throw errorOf(this.#request, problem);
    return attempt.body;
  }

  /** It ends early if an attempt ends or a signal aborts. */
  async #sleepUntil(time) {
    if (time <= now() || this.#aborted) return;
    let timer, removals;
    await new Promise((resolve) => {
      this.#onChange = resolve;
      timer = setTimeout(resolve, Math.min(Math.ceil((time - now()) * 1000), 2 ** 31 - 1));
      removals = this.#signals.map((signal) => onAbort(signal, resolve));
    });
    clearTimeout(timer);
    for (const remove of removals) remove();
  }
}
