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

const PROBLEM_PREFIX = "urn:ovid:problem:";
const RETRIED_STATUSES = [408, 429, 503, 504];
// All durations are seconds.
const FIRST_PATIENCE = 2;
const FIRST_PAUSE = 0.05;
const PAUSE_MAX = 1;
const WAIT_SLICE_MAX = 10;
const LAST_ATTEMPT_MIN = 0.25;
const REJECTION_MARGIN = 1.25; // The next rejection may take this much longer than an earlier one.

export const now = () => performance.now() / 1000;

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
function explanationOf({ body }, { status, name, detail }) {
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
  #open = new Set(); // These attempts have not ended.
  #final; // This attempt has a reply that is not retried.
  #failureCount = 0;
  #reasons = new Map(); // This has the `latest` failure of each address, and Ovid's last `answer`.
  #foreign = new Set(); // These addresses have replied as if they led to no gateway.
  #rejectionSeconds = 0; // This is the longest time that a box has taken to say "not executed".
  #isInDoubt = false; // An attempt that has ended may have been executed.
  #onChange;

  /** The abort of any of the `signals` ends the exchange with that signal's reason. */
  constructor(gateways, request, timeout, signals) {
    this.#gateways = gateways;
    this.#request = request;
    this.#timeout = timeout;
    this.#signals = signals.filter(Boolean);
  }

  /** Returns the JSON of a method's result. */
  async call() {
    try {
      return this.#resultOf(await this.reply(now() + this.#timeout));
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

  /** Returns the JSON of a query's result. A wait has slices, so that a frozen box is noticed. */
  async query(wait) {
    const waitEnd = now() + wait;
    // Until a box has said "not yet", requests do not wait, so silence soon reveals a frozen box.
    let sliceMax = 0;
    const slice = () => Math.min(sliceMax, Math.max(0, waitEnd - now()));
    for (;;) {
      const sliceEnd = Math.min(now() + WAIT_SLICE_MAX, waitEnd);
      try {
        return this.#resultOf(await this.reply(sliceEnd + this.#timeout, slice));
      } catch (error) {
        this.#aborted?.throwIfAborted();
        const hasNextSlice = !this.#final && sliceEnd < waitEnd;
        if (!(error instanceof NotYet ? now() < waitEnd : hasNextSlice)) throw error;
        if (error instanceof NotYet && sliceMax === 0) {
          sliceMax = WAIT_SLICE_MAX;
          continue;
        }
      }
      // A reply that comes before the end of its slice must not cause a busy loop.
      await this.#sleep(Math.min(FIRST_PAUSE, sliceEnd - now()));
    }
  }

  /**
   * Returns the first attempt whose reply is not retried, or throws NotExecuted by the deadline.
   * A silent attempt stays open beside the later ones, because its handler may merely be slow.
   * `slice` returns the seconds that an attempt asks the gateway to wait.
   */
  async reply(deadline, slice = () => 0) {
    const { urls, preferred } = this.#gateways;
    // An attempt that the deadline interrupts would only make the outcome unknown.
    const least = Math.min(LAST_ATTEMPT_MIN, this.#timeout / 4);
    const hasTime = () =>
      deadline - now() > Math.max(least, REJECTION_MARGIN * this.#rejectionSeconds);
    let patience = urls.length > 1 ? Math.min(FIRST_PATIENCE, this.#timeout / 2) : Infinity;
    let url = preferred;
    const isOver = () => this.#final || this.#aborted;
    this.#final = undefined;
    this.#foreign.clear();
    this.#aborted?.throwIfAborted();
    try {
      do {
        const attempt = this.#send(url, slice());
        const hasEnded = () => isOver() || !this.#open.has(attempt);
        await this.#sleep(Math.min(slice() + patience, deadline - now()), hasEnded);
        if (isOver()) break;
        if (this.#open.has(attempt)) {
          patience *= 2;
          this.#explain(url, "no reply");
        }
        url = this.#nextAfter(url);
        await this.#sleep(Math.min(this.#nextPause(), deadline - now()), isOver);
      } while (!isOver() && hasTime());
      await this.#sleep(deadline - now(), () => isOver() || this.#open.size === 0);
      return this.#final ?? this.#giveUp();
    } finally {
      // In this order, the client does not come back to the address that was silent the longest.
      for (const attempt of [...this.#open].reverse()) {
        if (!this.#final) this.#gateways.leave(attempt.url);
        this.#isInDoubt ||= attempt.isSent;
        attempt.abandon();
      }
      this.#open.clear();
    }
  }

  /** Leaves the address at which a stream has ended, and throws NotExecuted at the deadline. */
  async leave(url, why, { deadline, hasLasted }) {
    this.#explain(url, why);
    if (hasLasted) this.#failureCount = 0;
    this.#gateways.leave(url);
    await this.#sleep(Math.min(this.#nextPause(), deadline - now()));
    if (now() >= deadline) this.#giveUp();
  }

  /** Leaves an address. It skips those that still owe a reply, unless all of them do. */
  #nextAfter(failed) {
    const silent = new Set(Array.from(this.#open, ({ url }) => url));
    const canSkip = silent.size < this.#gateways.urls.length;
    let next = this.#gateways.leave(failed);
    while (canSkip && silent.has(next)) next = this.#gateways.leave(next);
    return next;
  }

  /** Counts a failure. The pause is 0 until all addresses have failed. */
  #nextPause() {
    const rounds = ++this.#failureCount / this.#gateways.urls.length;
    if (!Number.isInteger(rounds)) return 0;
    return Math.min(PAUSE_MAX, FIRST_PAUSE * 2 ** (rounds - 1)) * (0.5 + Math.random() / 2);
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
    if (wait > 0) request.target += `${separator}wait=${Math.ceil(wait * 1e3) / 1e3}`;
    const due = now() + wait;
    const attempt = this.#gateways.send(url, request, () => this.#note(attempt, now() - due));
    this.#open.add(attempt);
    return attempt;
  }

  /** Takes note of an attempt that has ended, `seconds` after the end of its wait. */
  #note(attempt, seconds) {
    if (this.#final) return;
    const { url, error } = attempt;
    const problem = problemIn(attempt);
    this.#open.delete(attempt);
    if (error) {
      this.#isInDoubt ||= attempt.isSent;
      this.#explain(url, error.message || error.code);
    } else if (problem) {
      this.#isInDoubt ||= leavesDoubt(problem);
      this.#explain(url, explanationOf(this.#request, problem), Boolean(problem.name));
    }
    if (problem?.name === "not-executed" && !this.#request.isStream) {
      this.#rejectionSeconds = Math.max(this.#rejectionSeconds, seconds);
    }
    if (!error && !(problem && isTemporary(problem))) {
      if (problem && !problem.name) {
        if (this.#foreign.add(url).size === this.#gateways.urls.length) this.#final = attempt;
        this.#gateways.leave(url);
      } else {
        this.#final = attempt;
        this.#gateways.preferred = url;
      }
    }
    this.#onChange?.();
  }

  #resultOf(attempt) {
    const problem = problemIn(attempt);
    if (problem) throw errorOf(this.#request, problem);
    return attempt.body;
  }

  /** It asks `isOver` again whenever an attempt ends or a signal aborts. */
  async #sleep(seconds, isOver = () => this.#aborted) {
    if (seconds <= 0 || isOver()) return;
    let timer, removals;
    await new Promise((resolve) => {
      this.#onChange = () => isOver() && resolve();
      timer = setTimeout(resolve, Math.ceil(seconds * 1000));
      removals = this.#signals.map((signal) => onAbort(signal, this.#onChange));
    });
    clearTimeout(timer);
    for (const remove of removals) remove();
  }
}
