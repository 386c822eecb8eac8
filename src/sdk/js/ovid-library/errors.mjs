// The library's errors, and how it inspects and describes the values of an application.

import { createHash } from "node:crypto";
import { inspect } from "node:util";

export const ERROR_LENGTH_MAX = 4096;
const TRACEBACK_LENGTH_MAX = 16384;
export const RESULT_BYTES_MAX = 2 ** 20;
const DELAY_SECONDS_MAX = 100 * 365 * 86400;

// This has the names of the classes of each refusal that has come from a journal.
const storedClasses = new WeakMap();
const storedNameOf = (Class) => own(Class, "storedAs") ?? Class.name;
const { isPrototypeOf } = Object.prototype;

export class Refused extends Error {
  name = "Refused";

  /** JavaScript cannot list subclasses, so a stored refusal gets its class when code names that. */
  static [Symbol.hasInstance](value) {
    if (isPrototypeOf.call(this.prototype, value)) return true;
    if (!isAuthors(this) || !storedClasses.get(value)?.includes(storedNameOf(this))) return false;
    Object.setPrototypeOf(value, this.prototype);
    return true;
  }
}

export class TimedOut extends Refused {
  name = "TimedOut";
}

export class Cancelled extends Refused {
  name = "Cancelled";
}

/** Refuses a signal for which a workflow has no room. A box lets a send of it wait. */
export class QueueFull extends Refused {}

const isAuthors = (Class) => ![Refused, TimedOut, Cancelled, QueueFull].includes(Class);

/** Returns the stored names of the author's classes that a refusal has, with its own first. */
export function classNamesOf(refusal) {
  const names = [];
  for (let each = refusal.constructor; isAuthors(each); each = Object.getPrototypeOf(each)) {
    names.push(storedNameOf(each));
  }
  return (storedClasses.get(refusal) ?? names).filter(Boolean).join(" ") || undefined;
}

/** Gives a refusal the classes that `classNamesOf` has returned, and runs no constructor. */
export function withClasses(refusal, names) {
  if (!names) return refusal;
  storedClasses.set(refusal, names.split(" "));
  return Object.assign(refusal, { name: names.split(" ")[0] });
}

export class GaveUp extends Error {
  name = "GaveUp";
}

export class NotYet extends Error {
  name = "NotYet";
}

export class RetryAfter extends Error {
  name = "RetryAfter";

  constructor(seconds, reason, options) {
    checkDelay(seconds);
    super(reason ?? `the task has asked for a delay of ${seconds} s`, options);
    Object.defineProperty(this, "seconds", { value: seconds, enumerable: true });
  }
}

export class CallError extends Error {
  name = "CallError";
}

export class InvalidCall extends CallError {
  name = "InvalidCall";
}

export class HandlerFailed extends CallError {
  name = "HandlerFailed";
}

export class NotExecuted extends CallError {
  name = "NotExecuted";
}

export class OutcomeUnknown extends CallError {
  name = "OutcomeUnknown";

  constructor(message, idempotencyKey, options) {
    super(message, options);
    this.idempotencyKey = idempotencyKey;
  }
}

/** A method is unknown, or the arguments do not fit it. */
export class Mismatch extends TypeError {}

/** A value cannot be stored. The message names its path. */
export class Unstorable extends TypeError {}

export const show = (value) =>
  inspect(value, { depth: 0, maxStringLength: 40, breakLength: Infinity });
export const isObject = (value) => typeof value === "object" && value !== null;
export const isRecord = (value) =>
  isObject(value) && [null, Object.prototype].includes(Object.getPrototypeOf(value));
export const own = (object, key) => (Object.hasOwn(object, key) ? object[key] : undefined);
export const unlessEmpty = (list) => (list.length > 0 ? list : undefined);
export const digest32 = (text) => createHash("sha256").update(text).digest().readUInt32BE();

export const mapValues = (object, change) =>
  Object.fromEntries(Object.entries(object).map(([key, value]) => [key, change(value, key)]));

/** Returns the path that these names and indexes lead along, such as ".lines[0]". */
export const pathThrough = (keys) =>
  keys.map((key) => (typeof key === "number" ? `[${key}]` : `.${String(key)}`)).join("");

export function fail(message, Type = TypeError) {
  throw new Type(message);
}

export function rejectOptions(options, owner) {
  for (const name of Object.keys(options)) fail(`unknown option ${name} of ${owner}`);
}

/** Returns undefined if `read` throws, as any look at a value of the application can. */
export function unlessThrown(read) {
  try {
    return read();
  } catch {
    return undefined;
  }
}

export const isInstance = (value, Class) => unlessThrown(() => value instanceof Class);
export const isDelay = (value) =>
  typeof value === "number" && value >= 0 && value <= DELAY_SECONDS_MAX;

export function checkDelay(seconds) {
  if (isDelay(seconds)) return;
  fail(`the delay is ${show(seconds)}; expected 0 seconds to 100 years`, RangeError);
}

export function synchronous(label, result) {
  if (!(result instanceof Promise)) return result;
  result.catch(() => {});
  fail(`${label} has returned a promise; only a task may be async`);
}

export function stackTrace() {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 50;
  const stack = String(new Error().stack);
  Error.stackTraceLimit = stackTraceLimit;
  return stack;
}

export const shortened = (text, length) =>
  text.length > length ? `${text.slice(0, length)}...` : text;

/** Describes any thrown value, and never throws. */
export function failure(error) {
  const details = unlessThrown(() => inspect(error));
  const summary = unlessThrown(() =>
    error instanceof Error ? `${error.name}: ${error.message}` : undefined,
  );
  const text = summary || details || "a value that cannot be shown was thrown";
  return {
    error: shortened(text, ERROR_LENGTH_MAX),
    traceback: shortened(details || text, TRACEBACK_LENGTH_MAX),
  };
}

export function reasonOf(error) {
  const reason = unlessThrown(() => String(error.message)) ?? "the reason cannot be shown";
  return reason.length > RESULT_BYTES_MAX ? shortened(reason, ERROR_LENGTH_MAX) : reason;
}

/** From this level on, a record may have `gather`, the class of a refusal, and what stops work. */
export const STOPPING_LEVEL = 6;

export function refusalOrFailure(error, level = STOPPING_LEVEL) {
  if (!isInstance(error, Refused)) return failure(error);
  return {
    refusal: reasonOf(error),
    refusal_class: level >= STOPPING_LEVEL ? unlessThrown(() => classNamesOf(error)) : undefined,
    queue_full: isInstance(error, QueueFull) || undefined,
  };
}

export const needsNewerBox = (what) => `${what} needs Ovid 0.6.0 or later`;
