// A query's latest results, from server-sent events, as an async iterator.

import { setImmediate } from "node:timers/promises";

import { errorOf, Exchange, isTemporary, onAbort, problemIn, problemOf } from "./exchange.mjs";
import { REPLY_BYTES_MAX } from "./gateways.mjs";
import { between, now } from "./retries.mjs";

const SILENCE_MS_MAX = 15_000;
const REOPEN_SECONDS = [0.1, 0.3]; // The bounds of the time from one opening to the next.

/** Yields the `name` and the `data` of each complete event, until the response ends or breaks. */
async function* eventsOf(response) {
  const silence = setTimeout(() => response.destroy(), SILENCE_MS_MAX);
  let [partial, name, data] = ["", "", undefined];
  try {
    for await (const text of response.setEncoding("utf8")) {
      silence.refresh();
      const lines = text.split("\n");
      lines[0] = partial + lines[0];
      partial = lines.pop();
      for (const line of lines) {
        const [, field, value] = /^(event|data): ?([^\r]*)/.exec(line) ?? [];
        if (field === "event") name = value;
        if (field === "data") data = data === undefined ? value : `${data}\n${value}`;
        if (line !== "" && line !== "\r") continue;
        if (data !== undefined) yield { name, data };
        [name, data] = ["", undefined];
      }
      if (partial.length + (data?.length ?? 0) > REPLY_BYTES_MAX) return;
    }
  } catch {
    // A broken connection is an end like any other.
  } finally {
    clearTimeout(silence);
  }
}

/**
 * It reads on while its consumer is busy, and keeps only the latest result. It is no generator,
 * because the `return` of a generator would wait for the next result.
 */
export class Stream {
  #gateways;
  #request;
  #options;
  #stop = new AbortController();
  #isFollowing = false; // The first `next` sets it.
  #latest; // JSON, like `yielded`.
  #yielded;
  #failure; // The `error` that the consumer has yet to get.
  #turn = Promise.resolve(); // Each `next` waits for the previous one.
  #onChange;

  /** `closed` is the signal of the client, and `signal` that of the caller. */
  constructor(gateways, request, { timeout, closed, signal, decode }) {
    this.#gateways = gateways;
    this.#request = request;
    this.#options = { timeout, closed, signal, decode };
  }

  [Symbol.asyncIterator]() {
    return this;
  }

  next() {
    if (!this.#isFollowing) this.#follow();
    this.#isFollowing = true;
    const result = this.#turn.then(() => this.#take());
    this.#turn = result.catch(() => this.#end());
    return result;
  }

  async return() {
    this.#end();
    return { done: true, value: undefined };
  }

  /** Closes the connection, and drops a result that the consumer has not taken. */
  #end(failure) {
    this.#latest = this.#yielded;
    this.#failure = failure;
    this.#stop.abort();
    this.#onChange?.();
  }

  async #take() {
    // The event loop polls between these turns, and so reads what has arrived in the meantime.
    await setImmediate();
    await setImmediate();
    while (this.#latest === this.#yielded) {
      if (this.#failure) throw this.#failure.error;
      if (this.#stop.signal.aborted) return { done: true, value: undefined };
      await new Promise((resolve) => (this.#onChange = resolve));
      await setImmediate();
    }
    this.#yielded = this.#latest;
    return { done: false, value: this.#options.decode(this.#yielded) };
  }

  async #follow() {
    const { timeout, closed, signal } = this.#options;
    const stop = this.#stop.signal;
    const removals = [onAbort(closed, () => this.#end())];
    if (signal) removals.push(onAbort(signal, () => this.#end({ error: signal.reason })));
    const exchange = new Exchange(this.#gateways, this.#request, timeout, [stop, closed, signal]);
    try {
      for (let deadline = now() + timeout; ;) {
        const attempt = await exchange.reply(deadline);
        const reopening = now() + between(...REOPEN_SECONDS);
        const { why, hasServed } = await this.#read(attempt, deadline);
        stop.throwIfAborted();
        if (hasServed) deadline = now() + timeout;
        await exchange.leave(attempt.url, why, { reopening, deadline });
      }
    } catch (error) {
      if (!stop.aborted) this.#failure = { error };
      this.#onChange?.();
    } finally {
      for (const remove of removals) remove();
    }
  }

  /**
   * Throws the problem that ends the stream for good, or returns why another box is needed.
   * The first event is due at the deadline.
   */
  async #read(attempt, deadline) {
    const { stream } = attempt;
    if (!stream) {
      const problem = problemIn(attempt);
      if (problem && problem.name !== "not-yet") throw errorOf(this.#request, problem);
      return { why: "the gateway is too old for streams" };
    }
    const stop = this.#stop.signal;
    const remove = onAbort(stop, () => stream.destroy());
    if (stop.aborted) stream.destroy();
    const overdue = setTimeout(() => stream.destroy(), Math.max(0, deadline - now()) * 1000);
    let hasServed = false;
    try {
      for await (const { name, data } of eventsOf(stream)) {
        if (stop.aborted) break;
        if (name === "problem") {
          const problem = problemOf(data);
          if (problem.name && !isTemporary(problem)) throw errorOf(this.#request, problem);
          return { why: problem.detail, hasServed };
        }
        hasServed = true;
        clearTimeout(overdue);
        if (name !== "") continue;
        this.#latest = data;
        this.#onChange?.();
      }
      return { why: "the stream has ended or fallen silent", hasServed };
    } finally {
      clearTimeout(overdue);
      remove();
    }
  }
}
