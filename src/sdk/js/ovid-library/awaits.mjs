// Runs an async function so that each of its awaits is known, and only one is open at a time.
//
// An await is answered only after the microtask queue has drained. By then the function has done
// all that it can do by itself, so a second await or a foreign one shows in every replay alike.
// V8's promise hooks tell which promises are the function's, and how it uses them.

import { promiseHooks } from "node:v8";

import { watch } from "./entity.mjs";
import { fail, failure, GaveUp, isInstance, Refused } from "./errors.mjs";
import { stackOf } from "./exemptions.mjs";
import { noteHazard } from "./hazards.mjs";
import { placeIn } from "./sources.mjs";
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
  promiseHooks.createHook({
    init(promise, parent) {
      if (!current) return;
      promise[OWNER] = current;
      current.notePromise(promise, parent);
      newest = parent && promise;
    },
    before: (promise) => enter(promise[OWNER], promise),
    after: () => enter(undefined),
  });
}

/** Within a microtask, this resolves once there are no further ones. */
const drained = () => new Promise((resolve) => nextTick(resolve));

/** Captures the stack. Most of the cost of a stack is in its text, which is made on demand. */
function siteHere() {
  const site = {};
  Error.captureStackTrace(site);
  return site;
}

function settled(action) {
  try {
    return { value: action() };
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
  #open = [];
  #unawaited = new Map(); // The site of each wait and promise that nothing has awaited.
  #unheard = new Set(); // The derived promises of new code that have no handler.
  #sites = []; // The first awaits of the microtasks since the latest answer.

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
    return this.#isTraced ? siteHere() : undefined;
  }

  /** Returns a text such as " (trip.mjs:31)". */
  placeOf(site) {
    this.lacksPlace ||= !site;
    return site ? placeIn(site.stack) : "";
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

  notePromise(promise, parent) {
    if (this.#state === State.ENDED) return;
    if (!parent) return void this.#unawaited.set(promise, siteHere());
    this.#unawaited.delete(parent);
    this.#unheard.delete(parent);
    if (this.isLive) this.#unheard.add(promise);
    if (!newest && (this.isLive || this.#isTraced)) this.#sites.push(siteHere());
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
    const site = !wait.isReady && this.isLive ? siteHere() : this.site();
    const end = wait.isReady && settled(wait.read);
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
  async run(body) {
    installHooks();
    await undefined; // `drained` needs a microtask.
    let end;
    enter(this);
    const promise = body();
    enter(undefined);
    this.#unawaited.delete(promise);
    promise.then(
      (value) => (end = { value }),
      (error) => (end = { error }),
    );
    try {
      for (;;) {
        await drained();
        this.#check(end);
        const open = this.#open.pop();
        if (!open?.end) await this.#checkRejections();
        if (end) return "error" in end ? { refusal: end.error } : end;
        if (!open.end) return open;
        this.#answer(open);
      }
    } finally {
      this.#end();
    }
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
    this.#sites.length = 0;
    wait.onRead?.();
    if ("error" in end) reject(end.error);
    else resolve(end.value);
  }

  /** Throws unless the function has ended properly, or has exactly one open await. */
  #check(end) {
    if (this.#state === State.FAILED) throw this.step.mistake;
    if (this.step.hazard) throw this.step.hazard;
    const named = ({ wait, site }) => `${wait.describe()}${this.placeOf(site)}`;
    const [open, second] = this.#open;
    if (second) {
      this.#fail(`has two awaits at once, for ${named(open)} and ${named(second)}; ${ONE_AWAIT}`);
    }
    if (open && !open.isAwaited) {
      const hints =
        "write await before it, even after return, and use try in place of then and catch";
      this.#fail(`uses ${named(open)} as a promise; ${hints}; to wait for several, ${COMBINE}`);
    }
    if (end && isInstance(end.error, GaveUp)) {
      const hint = "the work may have happened, so the function must handle ovid.GaveUp";
      end.error.message = `${hint}: ${end.error.message}`;
    }
    if (end && "error" in end && !isInstance(end.error, Refused)) throw end.error;
    if (this.step.deferral || (!end && !open)) {
      const site = this.#sites.findLast(({ stack }) => placeIn(stack));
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
      this.#fail(`has ended while a helper waits for ${named(open)}; ${ONE_AWAIT}`);
    }
  }

  #fail(problem) {
    fail(`${this.#label} ${problem}`, Error);
  }
}
