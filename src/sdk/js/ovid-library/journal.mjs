// The record of a workflow, and the rules by which events and replays change it. It is a stored
// format, which the manual's page "How workflows work" specifies.
//
// The record holds values as parsed JSON, with the marks of values.mjs still in place. The
// application only gets copies of them.

import {
  Cancelled,
  classNamesOf,
  fail,
  GaveUp,
  isInstance,
  isObject,
  NotYet,
  QueueFull,
  reasonOf,
  Refused,
  shortened,
  TimedOut,
  unlessEmpty,
  unlessThrown,
  withClasses,
} from "./errors.mjs";
import { decode } from "./values.mjs";

export const RECORD_NAME = "#workflow";
const FORMAT = 1;
export const ENTRIES_MAX = 1000;
const SIGNALS_MAX = 1000;
const SIGNAL_BYTES_MAX = 256 * 1024; // The limit for the JSON of all queued values.
const REASON_BYTES_MAX = 4096; // A box cuts the refusal of a call to the same size.
const SMALL_OUTCOME_BYTES = 1000;
const CUT_REASON_LENGTH = 150;
const LABEL_LENGTH_MAX = 200;
const HANDLE_KINDS = ["task", "call", "child"];
const EFFECT_KINDS = ["send", "cancel"]; // These never get an outcome.
const WAIT_KINDS = ["sleep", "receive", "first"];
const { hasOwnProperty } = Object.prototype; // V8 optimizes it within for-in, unlike Object.hasOwn.

/** The prefix of a journal of which no entry is known to be settled; see settled.mjs. */
export const NO_PREFIX = { entries: [], text: "", bytes: 0 };

/** Returns whether nothing can change an entry any more. */
export const isSettled = (entry) => Boolean(entry?.outcome) || EFFECT_KINDS.includes(entry?.kind);

/** Stands in an array for items whose text is known. */
class Written {
  constructor(text) {
    this.text = text;
  }
}

/** Turns parsed JSON back into text with sorted keys. `isUnordered` also sorts maps and sets. */
export const textOf = (value, isUnordered = false) =>
  specialTextOf(value, isUnordered) ?? JSON.stringify(value);

/**
 * Returns undefined if the text is that of JSON.stringify, which is several times faster. That
 * holds for nearly all of a journal that this library has written.
 */
function specialTextOf(value, isUnordered) {
  if (!isObject(value)) return Object.is(value, -0) ? "-0.0" : undefined;
  if (Array.isArray(value)) return specialTextOfArray(value, isUnordered);
  const items = isUnordered && Object.is(value.$ovid, -0) && (value.$map ?? value.$set);
  if (items) return `[${items.map((item) => textOf(item, true)).sort()}]`;
  let texts;
  let previous = "";
  for (const key in value) {
    if (!hasOwnProperty.call(value, key)) continue;
    const text = specialTextOf(value[key], isUnordered);
    if (text !== undefined || key < previous) (texts ??= new Map()).set(key, text);
    previous = key;
  }
  if (!texts) return undefined;
  let members = "";
  for (const key of Object.keys(value).sort()) {
    const text = texts.get(key) ?? JSON.stringify(value[key]);
    if (text !== undefined) members += `${members && ","}${JSON.stringify(key)}:${text}`;
  }
  return `{${members}}`;
}

function specialTextOfArray(items, isUnordered) {
  let written = "";
  let count = 0; // The number of the items in `written`.
  const plainUntil = (end) => JSON.stringify(items.slice(count, end)).slice(1, -1);
  for (let at = 0; at < items.length; at++) {
    const item = items[at];
    const text = item instanceof Written ? item.text : specialTextOf(item, isUnordered);
    if (text === undefined) continue;
    written += `${written && ","}${count < at ? `${plainUntil(at)},` : ""}${text}`;
    count = at + 1;
  }
  if (count === 0) return undefined;
  return `[${written}${count < items.length ? `,${plainUntil(items.length)}` : ""}]`;
}

const storable = (text, length) => shortened(text, length).replace(/\p{Cs}/gu, "\ufffd");

/** Returns the context of a task, a call or a timeout. */
export const contextOf = (position, label) =>
  JSON.stringify([position, storable(label, LABEL_LENGTH_MAX)]);

export function outcomeOfRefusal(error, keepsClass = true) {
  const reason = reasonOf(error);
  const { read } = new TextEncoder().encodeInto(reason, new Uint8Array(REASON_BYTES_MAX));
  return {
    refusal: storable(reason, read),
    class: keepsClass ? unlessThrown(() => classNamesOf(error)) : undefined,
    cancelled: isInstance(error, Cancelled) || undefined,
    timed_out: isInstance(error, TimedOut) || undefined,
  };
}

/** Returns what stands in for an outcome that does not fit, unless the reserve takes it. */
export function abridged(outcome) {
  const size = Buffer.byteLength(textOf(outcome));
  if (size <= SMALL_OUTCOME_BYTES) return undefined;
  if ("result" in outcome) {
    return { gave_up: `its result of ${size} bytes does not fit into the workflow's state` };
  }
  const name = "gave_up" in outcome ? "gave_up" : "refusal";
  return { ...outcome, [name]: storable(outcome[name], CUT_REASON_LENGTH) };
}

/** Returns a copy of an outcome's result, or throws its error. `subject` is what has ended. */
export function resultOf(outcome, subject) {
  const { result } = outcome;
  if (result !== undefined) return isObject(result) ? decode(textOf(result)) : result;
  if ("gave_up" in outcome) throw new GaveUp(`${subject}: ${outcome.gave_up}`);
  const Class = outcome.cancelled ? Cancelled : outcome.timed_out ? TimedOut : Refused;
  const reason = outcome.cancelled ? "cancelled" : `timed out waiting for ${subject}`;
  const error = new Class(outcome.refusal ?? reason);
  const isOwn = outcome.timed_out && outcome.refusal === undefined;
  if (isOwn) Object.defineProperty(error, "isOwn", { value: true });
  throw withClasses(error, outcome.class);
}

function described({ kind, name, key }) {
  const details = [name, key !== undefined && `for the key ${key}`].filter(Boolean);
  return [kind, ...details].join(" ");
}

function checkQueue(signals) {
  if (signals.length > SIGNALS_MAX) {
    throw new QueueFull(`the workflow already has ${SIGNALS_MAX} signals that it has not received`);
  }
  if (Buffer.byteLength(signals.map(({ value }) => textOf(value)).join("")) > SIGNAL_BYTES_MAX) {
    const size = `${SIGNAL_BYTES_MAX / 1024} KiB`;
    throw new QueueFull(`the workflow would have over ${size} of signals that it has not received`);
  }
}

export class Journal {
  mayGoOn = false; // An event may have ended the open await, so the step needs a replay.
  #prefix; // The first `entries`, and their `text`.

  /** `record` is absent for a workflow that does not exist. `pending` is the request's. */
  constructor(record = { format: FORMAT }, pending = [], prefix = NO_PREFIX) {
    if (record.format !== FORMAT) {
      const hint = "renew the library with `ovid new --update`";
      fail(`the journal has format ${record.format}, but this library reads ${FORMAT}; ${hint}`);
    }
    this.arguments = record.arguments;
    this.version = record.version;
    this.fields = record.fields;
    this.parent = record.parent;
    this.entries = record.journal ?? [];
    this.awaits = record.awaits ?? 0;
    this.gather = record.gather ?? []; // The handles for which the open gather waits.
    this.signals = record.signals ?? [];
    this.isCancelled = record.cancelled ?? false;
    this.end = record.end;
    this.pending = pending;
    this.#prefix = prefix;
  }

  get isOpen() {
    return this.arguments !== undefined;
  }

  get hasStarted() {
    return this.isOpen || this.end !== undefined;
  }

  /** Returns the record as JSON. */
  encode() {
    if (this.end) return textOf({ format: FORMAT, end: this.end });
    const { entries, text } = this.#prefix;
    const journal = text
      ? [new Written(text), ...this.entries.slice(entries.length)]
      : this.entries;
    return textOf({
      format: FORMAT,
      arguments: this.arguments,
      version: this.version,
      fields: this.fields && Object.keys(this.fields).length > 0 ? this.fields : undefined,
      parent: this.parent,
      journal: unlessEmpty(journal),
      awaits: this.awaits || undefined,
      gather: unlessEmpty(this.gather),
      signals: unlessEmpty(this.signals),
      cancelled: this.isCancelled || undefined,
    });
  }

  result() {
    if (this.end) return resultOf(this.end);
    throw new NotYet(`the workflow has not ${this.isOpen ? "ended" : "started"}`);
  }

  /** Begins the first run, or with `fields` a later one. */
  begin(args, version, fields = undefined) {
    Object.assign(this, { arguments: args, version, fields, entries: [], awaits: 0 });
    this.#prefix = NO_PREFIX;
    this.pending = this.pending.filter((each) => each.startsWith("@")); // Positions begin anew.
    this.mayGoOn = true;
  }

  finish(outcome) {
    Object.assign(this, { arguments: undefined, entries: [], signals: [], end: outcome });
  }

  recordReply(position, outcome) {
    const entry = this.entries[position];
    if (!HANDLE_KINDS.includes(entry?.kind) || entry.outcome) return;
    entry.outcome = outcome;
    if (this.gather.length > 0) {
      this.gather = this.gather.filter((each) => each !== position);
      this.mayGoOn = this.gather.length === 0;
      return;
    }
    this.mayGoOn = !this.#openWait || this.#races(position);
  }

  recordTimeout(position) {
    const entry = this.entries[position];
    if (!WAIT_KINDS.includes(entry?.kind) || entry.outcome) return;
    if (entry.kind === "sleep") entry.outcome = { result: null };
    else entry.outcome = this.winner() ?? { timed_out: true };
    this.mayGoOn = true;
  }

  recordSignal(name, value) {
    const wait = this.#openWait;
    // A first no longer awaits a ready member, or any to the right of one.
    const mayWin = this.#races(`@${name}`) && !this.winner([`@${name}`]);
    this.mayGoOn = mayWin || (wait?.kind === "receive" && wait.name === name);
    const signals = [...this.signals, { name, value }];
    if (!this.mayGoOn) checkQueue(signals);
    this.signals = signals;
  }

  /** Returns the positions of the children that must be cancelled too. */
  recordCancellation() {
    if (!this.isOpen || this.isCancelled) return [];
    this.isCancelled = true;
    this.mayGoOn = ["sleep", "receive"].includes(this.#openWait?.kind) || this.#races("@cancel");
    return this.entries.flatMap(({ kind, outcome }, at) =>
      kind === "child" && !outcome ? at : [],
    );
  }

  isChildOf(type, key, position) {
    const { entity_type, entity_key, context } = this.parent ?? {};
    return entity_type === type && entity_key === key && JSON.parse(context)[0] === position;
  }

  /**
   * Compares what the code does with the entry at this position, or appends it.
   * Returns whether it is new. `place` gives the line of the code, for an error. `hadSum` tells
   * whether earlier code may have had a checksum for the same arguments.
   */
  pass(position, wanted, place, hadSum = () => false) {
    const entry = this.entries[position];
    if (!entry) {
      if (position < ENTRIES_MAX) return Boolean(this.entries.push(wanted));
      const hint = "begin a new one with `return this.restart(...)`, about every 100 entries";
      fail(`the journal is full${place()}, with ${ENTRIES_MAX} entries; ${hint}`, RangeError);
    }
    const isSame = entry.kind === wanted.kind && entry.name === wanted.name;
    if (!isSame || entry.key !== wanted.key) {
      this.disagree(position, `has ${described(wanted)}${place()}`);
    }
    if (entry.sum !== wanted.sum && !hadSum(entry.sum)) {
      this.disagree(position, `passes other arguments${place()}`);
    }
    return false;
  }

  /** Throws, because the code does `deed` at the position of an entry. */
  disagree(position, deed) {
    const problem = `entry ${position} is ${described(this.entries[position])}`;
    const guard = `raise codeVersion and guard the change with \`this.version > ${this.version}\``;
    const hint = `if it has changed, ${guard}; otherwise it is not deterministic`;
    fail(
      `the code disagrees with the journal: ${problem}, but the code now ${deed}; ${hint}`,
      Error,
    );
  }

  /**
   * Gives an open sleep, receive or first its outcome, if it can have one without its timer.
   * `hasWon` says that the previous await was a first, won by this signal.
   */
  settle(entry, { hasWon }) {
    if (entry.kind === "first") {
      entry.outcome = this.winner(this.pending);
    } else if (this.isCancelled && !hasWon) {
      entry.outcome = { cancelled: true };
    } else if (entry.kind === "receive") {
      const at = this.signals.findIndex(({ name }) => name === entry.name);
      if (at >= 0) entry.outcome = { result: this.signals.splice(at, 1)[0].value };
    }
  }

  /** Returns the arguments of a timeout. They depend only on its entry, so new code finds it. */
  timeoutOf(position) {
    const { kind, name } = this.entries[position];
    return contextOf(position, kind === "receive" ? name : kind);
  }

  /** The members of the open first, if there is one. */
  get members() {
    const wait = this.#openWait;
    return wait?.kind === "first" ? wait.name.split(",") : [];
  }

  /** Returns the leftmost ready member as an outcome, unless a pending one is further left. */
  winner(pending = []) {
    const member = this.members.find((each) => this.#isReady(each) || pending.includes(each));
    if (!member || !this.#isReady(member)) return undefined;
    return { result: member.startsWith("@") ? member : Number(member) };
  }

  #races(member) {
    return this.members.includes(`${member}`);
  }

  #isReady(member) {
    if (!member.startsWith("@")) return Boolean(this.entries[member].outcome);
    if (member === "@cancel") return this.isCancelled;
    return this.signals.some(({ name }) => `@${name}` === member);
  }

  /** The sleep, receive or first that has not ended, if there is one. */
  get #openWait() {
    return this.entries.find(({ kind, outcome }) => !outcome && WAIT_KINDS.includes(kind));
  }
}
