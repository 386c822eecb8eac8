// The library's errors, and how it inspects and describes the values of an application.

import { createHash } from "node:crypto";
import { inspect } from "node:util";

export const ERROR_LENGTH_MAX = 4096;
const TRACEBACK_LENGTH_MAX = 16384;
const CAUSES_MAX = 10;
export const RESULT_BYTES_MAX = 2 ** 20;
const DELAY_SECONDS_MAX = 100 * 365 * 86400;

// A process may have several copies of this library, which recognize each other's errors by these
// two keys. No release may change their meaning.
const KIND = Symbol.for("ovid.errorKind"); // Each error class of the library has its name here.
const STORED_CLASSES = Symbol.for("ovid.storedClasses"); // A refusal from a journal has these names.
const RELEASED_CLASS =
  /^class (\w+) extends (\w+) \{\n {2}name = "\1";\n(?:\}$|\n {2}constructor\()/;

const storedNameOf = (Class) => own(Class, "storedAs") ?? Class.name;
const { isPrototypeOf } = Object.prototype;

/** Returns the classes of a value, with its own first. */
function classesOf(value) {
  const prototype = isObject(value) && Object.getPrototypeOf(value);
  if (!prototype) return [];
  const Class = own(prototype, "constructor");
  return [...(typeof Class === "function" ? [Class] : []), ...classesOf(prototype)];
}

/** Returns the name of an error class of any copy of the library, and undefined for other classes. */
function kindOf(Class) {
  if (KIND in Class) return own(Class, KIND);
  // The classes of Ovid 0.6.0 and earlier have no mark, so only their source identifies them.
  const [, kind, base] = RELEASED_CLASS.exec(Function.prototype.toString.call(Class)) ?? [];
  const Twin = own(ERROR_CLASSES, kind);
  return Twin && base === (Object.getPrototypeOf(Twin)[KIND] ?? "Error") ? kind : undefined;
}

/** Implements `instanceof` for the library's errors and their subclasses. */
function hasInstance(value) {
  if (isPrototypeOf.call(this.prototype, value)) return true;
  const kind = kindOf(this);
  if (kind) return classesOf(value).some((Class) => kindOf(Class) === kind);
  // JavaScript cannot list subclasses, so a stored refusal gets its class when code names that.
  const isNamed = value?.[STORED_CLASSES]?.includes(storedNameOf(this));
  if (!isNamed || !isPrototypeOf.call(Refused, this)) return false;
  Object.setPrototypeOf(value, this.prototype);
  return true;
}

export class Refused extends Error {
  name = "Refused";
}

export class TimedOut extends Refused {
  name = "TimedOut";
}
// This is no field, so that tests still find two errors with one message equal.
Object.defineProperty(TimedOut.prototype, "isOwn", { value: false, writable: true });

export class Cancelled extends Refused {
  name = "Cancelled";
}

/** Refuses a signal for which a workflow has no room. A box lets a send of it wait. */
export class QueueFull extends Refused {}

/** Returns the stored names of the author's classes that a refusal has, with its own first. */
export function classNamesOf(refusal) {
  const classes = classesOf(refusal);
  const names = classes.slice(0, Math.max(0, classes.findIndex(kindOf))).map(storedNameOf);
  return (refusal[STORED_CLASSES] ?? names).filter(Boolean).join(" ") || undefined;
}

/** Gives a refusal the classes that `classNamesOf` has returned, and runs no constructor. */
export function withClasses(refusal, names) {
  if (!names) return refusal;
  Object.defineProperty(refusal, STORED_CLASSES, { value: names.split(" ") });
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

const ERROR_CLASSES = {
  ...{ Refused, TimedOut, Cancelled, QueueFull, GaveUp, NotYet, RetryAfter, Mismatch, Unstorable },
  ...{ CallError, InvalidCall, HandlerFailed, NotExecuted, OutcomeUnknown },
};
for (const [kind, Class] of Object.entries(ERROR_CLASSES)) {
  Object.defineProperty(Class, KIND, { value: kind });
  Object.defineProperty(Class, Symbol.hasInstance, { value: hasInstance });
}

export const OTHER_COPY =
  "another copy of Ovid's library; import the same installation of ovid-agents in all modules";

/** Returns advice for a value that is no instance of `Class`, if it has a class of that name. */
export function copyAdvice(value, Class) {
  const isTwin = (each) => each !== Class && each.name === Class.name;
  return classesOf(value).some(isTwin) ? `; it seems to come from ${OTHER_COPY}` : "";
}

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

/** Returns a thrown value, and after it those that have caused it. */
export function withCauses(error) {
  const chain = new Set([error]);
  for (const each of chain) {
    if (chain.size >= CAUSES_MAX || !(each instanceof Error)) continue;
    const members = each instanceof AggregateError ? each.errors.slice(0, CAUSES_MAX) : [];
    for (const cause of [each.cause, ...members]) if (cause !== undefined) chain.add(cause);
  }
  return [...chain];
}

/** Leaves out an error's other properties, since those of an HTTP client have its credentials. */
function stacksOf(error) {
  const stackOf = (each) => {
    if (!(each instanceof Error)) return inspect(each, { depth: 0 });
    return `${each.stack ?? each}${each.code === undefined ? "" : `\n  code: ${show(each.code)}`}`;
  };
  return withCauses(error).map(stackOf).join("\ncaused by ");
}

/** Describes any thrown value, and never throws. `reduce` can remove parts of the traceback. */
export function failure(error, reduce = (traceback) => traceback) {
  const details = unlessThrown(() => (error instanceof Error ? stacksOf(error) : inspect(error)));
  const summary = unlessThrown(() =>
    error instanceof Error ? `${error.name}: ${error.message}` : undefined,
  );
  const text = summary || details || "a value that cannot be shown was thrown";
  return {
    error: shortened(text, ERROR_LENGTH_MAX),
    traceback: shortened(reduce(details || text), TRACEBACK_LENGTH_MAX),
  };
}

export function reasonOf(error) {
  const reason = unlessThrown(() => String(error.message)) ?? "the reason cannot be shown";
  return reason.length > RESULT_BYTES_MAX ? shortened(reason, ERROR_LENGTH_MAX) : reason;
}

/** From this level on, a record may have `gather`, the class of a refusal, and what stops work. */
export const STOPPING_LEVEL = 6;

export function refusalOrFailure(error, level = STOPPING_LEVEL, describe = failure) {
  if (!isInstance(error, Refused)) return describe(error);
  return {
    refusal: reasonOf(error),
    refusal_class: level >= STOPPING_LEVEL ? unlessThrown(() => classNamesOf(error)) : undefined,
    queue_full: isInstance(error, QueueFull) || undefined,
  };
}

export const needsNewerBox = (what) => `${what} needs Ovid 0.6.0 or later`;
