// When and where a client makes its next attempt. The clients of all languages have this policy.
// All times are seconds.

const PATIENCE = 2; // The wait for the reply of a box that may be frozen.
const WAIT_SLICE_MAX = 10; // After each slice of a wait, the box shows that it is alive.
const FIRST_PAUSE = 0.05;
const PAUSE_MAX = 1;
const LAST_ATTEMPT_MIN = 0.2; // An attempt with less time would only make the outcome unknown.
const REJECTION_MARGIN = 1.25; // A box that was slow to say "not executed" will be as slow again.
const OPEN_ATTEMPTS_MAX = 4; // There may be more if there are more addresses.
const RETRIES_MAX = 10;
const RETRIES_PER_CALL = 0.2;
const PROBE_INTERVAL = 1;

export const now = () => performance.now() / 1000;

/** Returns a random time, so that calls do not repeat in step. */
export const between = (least, most) => least + Math.random() * (most - least);

/** Limits the retries of one client, so that they cannot prolong an overload. */
export class RetryBudget {
  #retries = RETRIES_MAX;
  #probeAt = 0;

  refund(retries) {
    this.#retries = Math.min(this.#retries + retries, RETRIES_MAX);
  }

  get isEmpty() {
    return this.#retries < 1;
  }

  take() {
    if (this.isEmpty) return false;
    this.#retries--;
    return true;
  }

  /** Once a second, a rejected call may be retried for free, to notice an outage's end. */
  takeProbe() {
    if (now() < this.#probeAt) return false;
    this.#probeAt = now() + PROBE_INTERVAL;
    return true;
  }
}

/**
 * The attempts of one call. A frozen box looks like a slow handler, so a silent attempt stays open
 * while the next one is made, and the first answer counts.
 */
export class Schedule {
  due = now(); // The time of the next attempt, or Infinity.
  open = new Set();
  #gateways;
  #times;
  #place; // The search for the next address begins at this index.
  #failed = new Set(); // These addresses have failed since the last pause.
  #pause = FIRST_PAUSE;
  #retryAt = 0; // Retry-After forbids retrying a failed address before this time.
  #needed; // A new attempt needs this much time to get a definite reply.
  #isRejected = false; // A server has replied to the attempt that has failed last.

  /** Until `holdEnd`, a gateway may hold the request. */
  constructor(gateways, { timeout, holdEnd, deadline }) {
    this.#gateways = gateways;
    this.#times = { timeout, holdEnd, deadline };
    this.#place = gateways.urls.indexOf(gateways.preferred);
    this.#needed = Math.min(LAST_ATTEMPT_MIN, timeout / 4);
    gateways.budget.refund(RETRIES_PER_CALL);
  }

  /**
   * Makes the attempt that is due, unless that has to wait. `send` gets the address and the time
   * for which a gateway may hold the request. The attempt is to be cut off at its `end`.
   */
  start(send) {
    const { budget, urls } = this.#gateways;
    const { timeout, holdEnd, deadline } = this.#times;
    for (const silent of this.open) this.#gateways.leave(silent.url);
    this.due = Infinity;
    const [url, began] = [this.#nextUrl(), now()];
    if (!url) return;
    if (this.#failed.has(url) && began < this.#retryAt) return this.#backOff(this.#retryAt);
    const isPaid = this.#isRejected ? !budget.takeProbe() : this.open.size > 0;
    if (isPaid && !budget.take()) return this.#backOff(began);
    const isProbe = this.#isRejected && !isPaid;
    // A held attempt would keep its retry from the other calls that wait for the budget.
    const owesRetry = isPaid || (isProbe && budget.isEmpty);
    const slice = owesRetry ? 0 : Math.max(0, Math.min(holdEnd - began, WAIT_SLICE_MAX));
    const end = Math.min(deadline, began + slice + timeout);
    const heldUntil = began + slice;
    this.open.add(Object.assign(send(url, slice), { heldUntil, end, isPaid, isProbe }));
    [this.#place, this.#isRejected] = [urls.indexOf(url) + 1, false];
    const due = began + slice + Math.min(PATIENCE, timeout / 2) * between(1, 1.25);
    if (due < this.#lastStart) this.due = due;
  }

  noteAnswer(winner) {
    // These retries have bypassed a failure, so they have added no load.
    if (winner.isPaid) this.#gateways.budget.refund([...this.open].filter((a) => a.isPaid).length);
    // The outage is over, and the waiting calls need a retry that they can pass on.
    if (winner.isProbe) this.#gateways.budget.refund(1);
    this.open.delete(winner);
    this.#gateways.preferred = winner.url;
  }

  /** Plans the next attempt. A rejection is a server's reply that suggests no wrong address. */
  noteFailure(attempt, { isRejection, isDefinite }) {
    this.open.delete(attempt);
    this.#gateways.leave(attempt.url);
    this.#failed.add(attempt.url);
    this.#isRejected = isRejection;
    if (attempt.isPaid && !attempt.isSent) this.#gateways.budget.refund(1);
    if (attempt.retryAfter > 0) {
      this.#retryAt = Math.max(this.#retryAt, now() + attempt.retryAfter * between(1, 1.5));
    }
    if (isDefinite) {
      this.#needed = Math.max(this.#needed, REJECTION_MARGIN * (now() - attempt.heldUntil));
    }
    if (now() >= this.#lastStart) {
      this.due = Infinity;
    } else if (this.#failed.has(this.#nextUrl())) {
      this.#backOff(this.#retryAt);
      // After a Retry-After, each further attempt follows a pause.
      if (!this.#retryAt) this.#failed.clear();
    } else {
      this.due = now();
    }
  }

  get #lastStart() {
    return this.#times.deadline - this.#needed;
  }

  /** If all addresses are silent, one is asked again, since a proxy may choose another box. */
  #nextUrl() {
    const { urls } = this.#gateways;
    const busy = new Set(Array.from(this.open, ({ url }) => url));
    const inTurn = urls.map((_, offset) => urls[(this.#place + offset) % urls.length]);
    const again = this.open.size < OPEN_ATTEMPTS_MAX ? inTurn[0] : undefined;
    return inTurn.find((url) => !busy.has(url)) ?? again;
  }

  #backOff(earliest) {
    const due = Math.min(now() + between(this.#pause / 2, this.#pause), this.#lastStart);
    this.#pause = Math.min(2 * this.#pause, PAUSE_MAX);
    this.due = Math.max(now(), earliest) < this.#lastStart ? Math.max(earliest, due) : Infinity;
  }
}
