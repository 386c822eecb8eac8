// Runs an async function so that each of its awaits is known, and only one is open at a time.
//
// An await is answered only after the microtask queue has drained. By then the function has done
// all that it can do by itself, so a second await or a foreign one shows in every replay alike.
// V8's promise hooks tell which promises are the function's, and how it uses them.

import { types } from "node:util";
import { promiseHooks } from "node:v8";

import { observePromises, watch } from "./entity.mjs";
import { fail, failure, GaveUp, isInstance, Refused } from "./errors.mjs";
import { stackOf } from "./exemptions.mjs";
import { noteHazard } from "./hazards.mjs";
import { placeOfError } from "./tracebacks.mjs";

const AWAITS_MAX = 20_000; // A loop over handles that have ended adds no entry to the journal.
const MISTAKES_MAX = 1000;
const COMBINE = "start the work with run or call, and await this.gather(...) or this.first(...)";
const ONE_AWAIT = `await each async helper, and in place of Promise.all and race, ${COMBINE}`;
const OWNER = Symbol("the Thread that has created this promise");
const { nextTick } = process; // A test framework may replace it later.

/** The states of a replay in Ovid's docs/internals/workflows.md that occur here. */
const State = Object.freeze({ RUNNING: "running", FAILED: "failed", ENDED: "ended" });

let current; // The Thread whose code runs now.
let job; // The promise of the running microtask.
let newest; // The latest promise that this microtask has derived from another.
let hasHooks = false;

function enter(thread, promise) {
  if (thread || current) watch(thread?.step);
  current = thread;
  job = promise;
  newest = undefined;
}

function installHooks() {
  if (hasHooks) return;
  hasHooks = true;
  observePromises((promise, parent) => {
    if (!current) return;
    promise[OWNER] = current;
    current.notePromise(promise, parent);
    newest = parent && promise;
  });
  promiseHooks.createHook({
    before(promise) {
      promise[OWNER]?.noteJob();
      enter(promise[OWNER], promise);
    },
    after: () => enter(undefined),
  });
}

/**
 * Captures the stack from the caller of `method` on. Most of the cost of a stack is in its text,
 * which is made on demand.
 */
function siteOf(method) {
  const site = {};
  Error.captureStackTrace(site, method);
  return site;
}

function endOf(wait) {
  try {
    return { value: wait.read() };
  } catch (error) {
    return { error };
  }
}

/**
 * One run of an async function. It awaits *waits*, each of which has:
 *
 * - `describe()`, which returns a text such as "the task charge";
 * - `isReady`, which does not change during the run;
 * - `read()`, which returns the result or throws, and an optional `onRead()`.
 */
export class Thread {
  passed = 0; // The number of awaits that have been answered.
  lacksPlace = false; // Its error would name a line if the run were repeated with `isTraced`.
  #label;
  #replayed;
  #isTraced;
  #state = State.RUNNING; // Only markFailed and #end change it.
  #mistakes = 0;
  #expectsOwnPromise = false; // The next promise is the function's own, which needs no site.
  #open = [];
  #unawaited = new Map(); // The site of each wait and promise that nothing has awaited.
  #unheard = new Set(); // The derived promises of new code that have no handler.
  #sites = []; // The first awaits of the microtasks since the latest answer.
  #onDrained; // After an answer, what must run once the microtask queue has drained again.

  /** Earlier steps have begun `replayed` awaits. `isTraced` keeps the site of everything. */
  constructor(step, label, { replayed, isTraced }) {
    this.step = step;
    this.#label = label;
    this.#replayed = replayed;
    this.#isTraced = isTraced;
    if (step.mistake) this.markFailed();
  }

  /** Mutes the function after a mistake, whose error its step keeps. */
  markFailed() {
    if (this.#state === State.RUNNING) this.#state = State.FAILED;
  }

  #end() {
    this.#state = State.ENDED;
    // The failure of a forgotten helper must not end the process of a test.
    for (const each of [...this.#unawaited.keys(), ...this.#unheard]) {
      if (each instanceof Promise) each.catch(() => {});
    }
  }

  /** Returns whether the code that runs now has never run before. */
  get isLive() {
    return this.passed >= this.#replayed;
  }

  site() {
    return this.#isTraced ? siteOf(this.site) : undefined;
  }

  /** Returns a text such as " (trip.mjs:31)". */
  placeOf(site) {
    this.lacksPlace ||= !site;
    return site ? stackOf(String(site.stack)).place : "";
  }

  /** Returns a text such as "the task charge (trip.mjs:31)". */
  named({ wait, site }) {
    // JSON.stringify starts over, on a slower path, at a string that V8 has only concatenated.
    return [wait.describe(), this.placeOf(site)].join("");
  }

  /** Throws unless the code that runs now is this thread's. */
  checkUse(what) {
    if (current === this && this.#state !== State.ENDED) return;
    const error = new TypeError(`${what} is used outside of the step of ${this.#label}`);
    (current ?? this).step.noteMistake(error);
    throw error;
  }

  /**
   * Returns the result of `action`. If that throws, the step fails at the next await, and until
   * then the function goes on with `fallback`. An exception could be caught in an endless loop.
   */
  guarded(action, fallback = undefined) {
    try {
      if (this.#state !== State.FAILED) return action();
    } catch (error) {
      this.step.noteMistake(error);
    }
    if (++this.#mistakes > MISTAKES_MAX) throw this.step.mistake;
    return fallback;
  }

  /** Makes it a mistake if this wait is not the next one that the function awaits. */
  expect(wait) {
    this.#unawaited.set(wait, this.site());
    return wait;
  }

  /** A tick that a microtask asks for runs once there are no further microtasks. */
  noteJob() {
    if (this.#onDrained) nextTick(this.#onDrained);
    this.#onDrained = undefined;
  }

  notePromise(promise, parent) {
    if (this.#state === State.ENDED) return;
    if (this.#expectsOwnPromise) return void (this.#expectsOwnPromise = false);
    if (!parent) return void this.#unawaited.set(promise, siteOf(this.notePromise));
    this.#unawaited.delete(parent);
    if (this.isLive) {
      this.#unheard.delete(parent);
      this.#unheard.add(promise);
    }
    if (!newest && (this.isLive || this.#isTraced)) this.#sites.push(siteOf(this.notePromise));
  }

  /**
   * Returns the `then` of a wait. JavaScript reads that property within the await, so the stack
   * still has the author's line, and calls it in a later microtask.
   */
  thenOf(wait) {
    this.checkUse("a handle");
    // `await` has just derived a promise, and that microtask resolves it. `return`, Promise.all
    // and the like resolve other promises.
    const derived = newest;
    const site = !wait.isReady && this.isLive ? siteOf(this.thenOf) : this.site();
    const end = wait.isReady && endOf(wait);
    return (resolve, reject) => {
      const isAwaited = derived !== undefined && derived === job;
      this.#unawaited.delete(wait);
      this.#open.push({ wait, site, end, resolve, reject, isAwaited });
    };
  }

  /**
   * Returns a promise of the function's `value`, of its `refusal`, or of the `wait` at which it
   * stops and that await's `site`. A function that stops is never resumed, so it runs no `finally`.
   */
  async run(body, self, args) {
    installHooks();
    await undefined; // A tick would otherwise precede the microtasks.
    let end;
    this.#expectsOwnPromise = types.isAsyncFunction(body); // A Proxy may create others first.
    enter(this);
    const promise = body.apply(self, args);
    enter(undefined);
    this.#unawaited.delete(promise);
    promise.then(
      (value) => (end = { value }),
      (error) => (end = { error }),
    );
    try {
      await this.#answerWhileReady(() => end);
      this.#check(end);
      const [open] = this.#open;
      await this.#checkRejections();
      if (end) return "error" in end ? { refusal: end.error } : end;
      return open;
    } finally {
      this.#end();
    }
  }

  /** Resolves once the function cannot go on. It makes no promise for each await, which is slow. */
  #answerWhileReady(hasEnded) {
    return new Promise((resolve, reject) => {
      const proceed = () => {
        if (hasEnded() || !this.#open[0]?.end) return resolve();
        try {
          this.#check();
          this.#answer(this.#open.pop());
          this.#onDrained = proceed;
        } catch (error) {
          reject(error);
        }
      };
      nextTick(proceed);
    });
  }

  async #checkRejections() {
    const rejections = [];
    for (const each of this.#unheard) each.catch((error) => rejections.push(error));
    this.#unheard.clear();
    await undefined; // The handlers of the rejected promises run first.
    if (rejections.length === 0) return;
    const { error } = failure(rejections[0]);
    const place = placeOfError(rejections[0]);
    const remedy = "write await before the helper, and use try in place of then";
    noteHazard(this.step, `left a rejection unhandled, ${error}`, place, remedy);
    if (this.step.hazard) throw this.step.hazard;
  }

  #answer({ wait, site, end, resolve, reject }) {
    if (++this.passed > AWAITS_MAX) {
      this.#fail(`has awaited ${AWAITS_MAX} times in one step, at last${this.placeOf(site)}`);
    }
    if (this.#sites.length > 0) this.#sites = [];
    wait.onRead?.();
    if ("error" in end) reject(end.error);
    else resolve(end.value);
  }

  /** Throws unless the function has ended properly, or has exactly one open await. */
  #check(end) {
    if (this.#state === State.FAILED) throw this.step.mistake;
    if (this.step.hazard) throw this.step.hazard;
    const open = this.#open[0];
    if (this.#open.length > 1) {
      const both = this.#open.slice(0, 2).map((each) => this.named(each));
      this.#fail(`has two awaits at once, for ${both.join(" and ")}; ${ONE_AWAIT}`);
    }
    if (open && !open.isAwaited) {
      const hints =
        "write await before it, even after return, and use try in place of then and catch";
      this.#fail(
        `uses ${this.named(open)} as a promise; ${hints}; to wait for several, ${COMBINE}`,
      );
    }
    if (end && isInstance(end.error, GaveUp)) {
      const hint = "the work may have happened, so the function must handle ovid.GaveUp";
      end.error.message = `${hint}: ${end.error.message}`;
    }
    if (end && "error" in end && !isInstance(end.error, Refused)) throw end.error;
    if (this.step.deferral || (!end && !open)) {
      const site = this.#sites.findLast((each) => this.placeOf(each));
      const deed = end || open ? "leaves work to a callback or a timer" : "has a foreign await";
      const hint = "a workflow can await only its own handles, sleep and receive, so use a task";
      const { place, advice = "" } =
        end || open ? this.step.deferral : { place: this.placeOf(site) };
      this.#fail(`${deed}${place}; ${hint}${advice}`);
    }
    for (const [wait, site] of this.#unawaited) {
      if (wait instanceof Promise && stackOf(String(site.stack)).defersLogging) {
        this.#unawaited.delete(wait);
        continue;
      }
      const what = wait instanceof Promise ? "an async helper or a promise" : wait.describe();
      this.#fail(`does not await ${what}${this.placeOf(site)}; write await before it`);
    }
    if (end && open) {
      this.#fail(`has ended while a helper waits for ${this.named(open)}; ${ONE_AWAIT}`);
    }
  }

  #fail(problem) {
    fail(`${this.#label} ${problem}`, Error);
  }
}
