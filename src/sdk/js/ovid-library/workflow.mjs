// Workflows: the class that applications extend, and the steps in which their events run.

import { VerifiedArguments } from "./checksums.mjs";
import {
  Entity,
  EntityType,
  Method,
  readClock,
  Step,
  stepOf,
  steps,
  TYPE_CLASS,
} from "./entity.mjs";
import {
  fail,
  isDelay,
  own,
  Refused,
  RESULT_BYTES_MAX,
  shortened,
  show,
  stackTrace,
} from "./errors.mjs";
import { installGuards } from "./hazards.mjs";
import { abridged, ENTRIES_MAX, Journal, RECORD_NAME, textOf } from "./journal.mjs";
import { Replay } from "./replay.mjs";
import { boolean, json, publicMethod, query } from "./schema.mjs";
import { parseState, prefixes } from "./settled.mjs";
import { Table } from "./table.mjs";
import { decode, decodeParsed, encode, encodeArguments } from "./values.mjs";

const RETENTION_SECONDS = 24 * 3600;
const EARLY_SIGNAL_SECONDS = 3600;
const RESTARTS_MAX = 100; // The limit in a row, within a step and without taking a signal.
const WARNING_ENTRIES = 800;
const WARNING_STATE_BYTES = 512 * 1024;

const RESULT_DESCRIPTION = "Returns the result of the workflow, or repeats its refusal.";
const CANCEL = publicMethod()
  .returns(boolean)
  .describe("Cancels the workflow, and returns whether it was open.");

function replayOf(workflow, action) {
  const { replay } = stepOf(workflow, action, { writes: false });
  if (!replay) fail(`a signal or a query cannot use ${action}; only the workflow's function can`);
  replay.thread.checkUse(action);
  return replay;
}

/** Only the function's readings are journaled, because signals and queries are not replayed. */
function timeOf(workflow, clock, kind) {
  const read = () => readClock(workflow, clock);
  return steps.get(workflow)?.replay
    ? replayOf(workflow, clock).number(kind, undefined, read)
    : read();
}

function refuseUse(workflow, action, hint) {
  replayOf(workflow, action).thread.guarded(() => fail(`a workflow cannot use ${action}; ${hint}`));
}

const journalOf = (workflow) =>
  steps.get(workflow)?.journal ?? fail("a workflow has no journal while it is being constructed");

/** The stack of a class's first construction shows where that class is declared. */
const declarations = new WeakMap();

export class Workflow extends Entity {
  constructor() {
    super();
    if (!declarations.has(new.target)) declarations.set(new.target, stackTrace());
  }

  static get [TYPE_CLASS]() {
    return WorkflowType;
  }

  get now() {
    return timeOf(this, "now", "now");
  }

  get unixTime() {
    return timeOf(this, "unixTime", "unix_time");
  }

  get random() {
    return replayOf(this, "random").random();
  }

  get version() {
    return journalOf(this).version ?? steps.get(this).codeVersion;
  }

  get isOpen() {
    return journalOf(this).isOpen;
  }

  result() {
    return journalOf(this).result();
  }

  log(text, level) {
    if (steps.get(this)?.replay?.thread.isLive !== false) super.log(text, level);
  }

  send(Class, key) {
    return replayOf(this, "send").send(Class, key);
  }

  call(Class, key) {
    return replayOf(this, "call").call(Class, key);
  }

  run(task, ...args) {
    return replayOf(this, "run").run(task, args);
  }

  gather(...handles) {
    return replayOf(this, "gather").gather(handles);
  }

  first(...args) {
    return replayOf(this, "first").first(args);
  }

  sleep(when) {
    return replayOf(this, "sleep").sleep(when);
  }

  receive(signal, options) {
    return replayOf(this, "receive").receive(signal, options);
  }

  restart(...args) {
    return replayOf(this, "restart").restart(args);
  }

  after() {
    refuseUse(this, "after", "await this.sleep(seconds)");
  }

  cancel() {
    refuseUse(this, "cancel", "to cancel a workflow, write this.send(Type, key).cancel()");
  }

  delete() {
    refuseUse(this, "delete", "it is forgotten when its retention has passed");
  }
}

/**
 * A method that changes the journal, and replays if that lets the function go on. The `record` of a
 * subclass does the first, and returns the result for the caller.
 */
class Event extends Method {
  async run(step, args, stored) {
    const { type } = this;
    const latest = type.decode(step, stored);
    const entriesBefore = step.journal.entries.length;
    const value = this.record(step, args, stored) ?? null;
    const { journal } = step;
    const fields = journal.mayGoOn ? await type.proceed(step) : type.encode(latest);
    step.deletes ||= !journal.hasStarted && journal.signals.length === 0;
    const rest = fields === "{}" ? "}" : `,${fields.slice(1)}`;
    const state = `{"${RECORD_NAME}":${journal.encode()}${rest}`;
    const warn = (problem) => {
      const text = `${problem}; empty it with \`return this.restart(...)\``;
      step.log.push({ severity: "warning", text });
    };
    const isLarge = (text) => Buffer.byteLength(text ?? "") > WARNING_STATE_BYTES;
    if (entriesBefore <= WARNING_ENTRIES && journal.entries.length > WARNING_ENTRIES) {
      warn(`the journal has ${journal.entries.length} of at most ${ENTRIES_MAX} entries`);
    } else if (journal.isOpen && isLarge(state) && !isLarge(stored.state)) {
      warn("the state with its journal has over 512 KiB of at most 1 MiB");
    }
    return { value, result: JSON.stringify(value), state, tableChanges: [] };
  }
}

/** One of the handlers whose names begin with "#". It gets its arguments as parsed JSON. */
class HiddenEvent extends Event {
  isHidden = true;

  argumentsOf(text) {
    return JSON.parse(text);
  }

  record(step, args) {
    this.body(step, ...args);
  }
}

/** The handler `#reply`. An outcome that makes the state too large is replaced. */
class Reply extends HiddenEvent {
  record(step, [outcome, position]) {
    step.journal.recordReply(position, outcome);
  }

  async run(step, [outcome, position], stored) {
    const end = await super.run(step, [outcome, position], stored);
    const isTooLarge = step.journal.isOpen && Buffer.byteLength(end.state) > RESULT_BYTES_MAX;
    const substitute = isTooLarge && abridged(outcome);
    if (!substitute) return end;
    Object.assign(step, { sends: [], timers: [], tasks: [], cancellations: [], log: [] });
    step.awaited = step.sendsBeforeRestart = undefined;
    return super.run(step, [substitute, position], stored);
  }
}

/** The method of the workflow's function. */
class Start extends Event {
  startsWorkflow = true;
  describedResult = this.describedResult && { type: "null" };

  argumentsOf(text, isFromClient) {
    super.argumentsOf(text, isFromClient);
    return this.recorded(isFromClient ? this.inputsOfClient(text) : decode(text));
  }

  /** The record has the arguments with their defaults, and each replay applies their transforms. */
  recorded(args) {
    const full = this.parameters?.map((each, at) => each.withDefaults(args[at])) ?? args;
    return JSON.parse(encodeArguments(full, `${this.label}: arguments`));
  }

  record(step, args) {
    const { journal } = step;
    if (journal.hasStarted) {
      const name = `${step.names.nameOf(this.type.Class)}/${step.key}`;
      throw new Refused(`${name} has already ${journal.isOpen ? "started" : "finished"}`);
    }
    if (journal.signals.length > 0) this.type.forgetIn(step, undefined);
    journal.begin(args, step.codeVersion);
    journal.parent = step.replyTo;
  }

  outcomeOf(value) {
    const text = encode(this.resultOf(value), `the result of ${this.label}`, { copies: true });
    return { result: JSON.parse(text) };
  }
}

class Signal extends Event {
  isSignal = true;
  access = "public";
  #handler = new Method(this.type, this.property, this.body, { access: "query", result: json });

  record(step, args, stored) {
    if (step.journal.end) return false;
    let result;
    try {
      ({ result } = this.#handler.run(step, args, stored, "signal"));
    } finally {
      step.isQuery = false;
    }
    step.journal.recordSignal(this.storedName, JSON.parse(result));
    if (!step.journal.isOpen) this.type.forgetIn(step, EARLY_SIGNAL_SECONDS);
    return true;
  }
}

/** The query `result`. Its value was checked when the workflow ended. */
class ResultQuery extends Method {
  resultOf(value) {
    return value;
  }
}

class Cancel extends Event {
  record(step) {
    for (const each of step.journal.recordCancellation()) this.type.cancelChildAt(step, each);
    if (!step.journal.hasStarted) dropSignals(step, "was cancelled before its start");
    return step.journal.isOpen;
  }
}

function forget(step) {
  step.deletes = !step.journal.isOpen;
  if (step.deletes) dropSignals(step, "has not started within an hour");
}

function dropSignals(step, cause) {
  const signals = step.journal.signals.splice(0);
  if (signals.length === 0) return;
  const names = [...new Set(signals.map(({ name }) => name))].join(", ");
  const text = `the workflow ${cause}, so ${signals.length} queued signal(s) are dropped: ${names}`;
  step.log.push({ severity: "warning", text });
}

function methodOf(type, property, body) {
  const label = `${type.Class.name}.${property}`;
  const { access } = own(type.Class.api ?? {}, property) ?? {};
  if (/^(result|cancel)_?$/.test(property)) fail(`${label} is taken, since every workflow has it`);
  type.checkName(property);
  const kind = body[Symbol.toStringTag];
  if (access === "signal" || access === "query") {
    if (kind) fail(`the ${access} ${label} is async or a generator; it cannot wait`);
    return new (access === "signal" ? Signal : Method)(type, property, body);
  }
  if (kind === "AsyncFunction") {
    const start = new Start(type, property, body);
    // A parent finds its child's type by cutting the journal's name at the last period.
    if (start.storedName.includes(".")) fail(`the stored name of ${label} cannot have a period`);
    return start;
  }
  const hint = 'declare it with ovid.signal or ovid.query, or begin its name with "#" or "_"';
  fail(`${label} is not the async function of its workflow; ${hint}`);
}

/** What is known about a subclass of Workflow. */
class WorkflowType extends EntityType {
  verified = new VerifiedArguments();
  isWorkflow = true;

  constructor(Class) {
    for (const [name, value] of Object.entries(new Class())) {
      if (!(value instanceof Table)) continue;
      const reason = "a replay would read other entries; keep it in an entity, and call that";
      fail(`${Class.name}.${name} is a table, which a workflow cannot have, because ${reason}`);
    }
    super(Class, Workflow);
    this.declaration = declarations.get(Class);
    if (this.storedFields.has(RECORD_NAME)) fail(`the name ${RECORD_NAME} is reserved`);
    this.retention = Class.retention ?? RETENTION_SECONDS;
    if (!isDelay(this.retention)) {
      const expected = "expected 0 seconds to 100 years";
      fail(`${Class.name}.retention is ${show(this.retention)}; ${expected}`, RangeError);
    }
  }

  /** The constructor of EntityType calls this. */
  createMethods() {
    const declared = [...this.bodies].map(([property, body]) => methodOf(this, property, body));
    const starts = declared.filter(({ startsWorkflow }) => startsWorkflow);
    if (starts.length !== 1) {
      const found = starts.map(({ property }) => property).join(" and ") || "none";
      const hint = 'the names of async helpers begin with "#" or "_"';
      fail(`the workflow ${this.Class.name} needs one async method, but has ${found}; ${hint}`);
    }
    const hidden = (name, body) => new HiddenEvent(this, name, body);
    const cancel = new Cancel(this, "cancel", Workflow.prototype.cancel, CANCEL);
    [this.start] = starts;
    this.reply = new Reply(this, "#reply", () => {});
    this.timeout = hidden("#timeout", ({ journal }, at) => journal.recordTimeout(at));
    this.forget = hidden("#forget", forget);
    this.cancelChild = hidden("#cancel", (step, ...parent) => {
      if (step.journal.isChildOf(...parent)) cancel.record(step);
    });
    const result = query()
      .returns(this.start.result ?? json)
      .describe(RESULT_DESCRIPTION);
    return [
      ...declared,
      new ResultQuery(this, "result", Workflow.prototype.result, result),
      ...[cancel, this.reply, this.timeout, this.cancelChild, this.forget],
    ];
  }

  /** Returns the workflow with the fields of its latest await, and gives the step its journal. */
  decode(step, stored) {
    const { parsed, prefix } = parseState(this.#idOf(step), stored.state ?? "{}");
    const { [RECORD_NAME]: record, ...fields } = parsed;
    const journal = (step.journal = new Journal(record, step.pending, prefix));
    if (stored.oldVersion && journal.fields) {
      const upgraded = super.decode(new Step(step.key), stored, decodeParsed(journal.fields));
      journal.fields = JSON.parse(this.encode(upgraded));
    }
    if (stored.oldVersion) journal.gather = []; // New code may wait for other handles.
    Object.assign(step, { codeVersion: stored.codeVersion, level: stored.level });
    return super.decode(step, stored, decodeParsed(fields));
  }

  /**
   * Rejects unless this code can go on with a decoded workflow, whose stored state is `state`.
   * `mentions` tells whether the program's source has a name.
   */
  async verify(step, workflow, state, mentions) {
    const { journal } = step;
    const { name: label } = this.Class;
    for (const { name } of journal.signals) {
      if (this.methods.some((each) => each.isSignal && each.storedName === name)) continue;
      fail(`${label} has a queued signal ${name}, but no method is stored so`);
    }
    if (!journal.isOpen) return;
    for (const [name] of journal.entries.map(({ outcome }) => outcome?.class?.split(" ") ?? [])) {
      if (!name || mentions(name)) continue;
      const hint = `import it by that name, or if it was renamed give it \`static storedAs = "${name}"\``;
      fail(`a stored refusal has the class ${name}, which the program lacks; ${hint}`);
    }
    const { awaits } = journal;
    const stored = JSON.parse(state);
    const before = JSON.parse(this.encode(workflow));
    journal.pending = journal.members; // Only a real step decides an open first.
    step.isDryRun = true;
    const after = JSON.parse(await this.proceed(step));
    // A field that the stored state lacks is new, and may have any value.
    for (const { name, storedName } of this.fields.filter((each) => each.storedName in stored)) {
      const [old, now] = [before, after].map((each) => textOf(each[storedName] ?? null, true));
      if (old === now || !journal.isOpen || journal.awaits !== awaits) continue;
      const change = `from ${shortened(old, 100)} to ${shortened(now, 100)}`;
      const hint = `raise codeVersion, and guard the change with \`this.version > ${journal.version}\``;
      fail(`a replay changes the field ${label}.${name} ${change}; ${hint}`, Error);
    }
  }

  #idOf({ key }) {
    return `${this.Class.name}/${key}`;
  }

  cancelChildAt(step, position) {
    const { name, key } = step.journal.entries[position];
    const args = JSON.stringify([step.names.storedNameOf(this.Class), step.key, position]);
    step.sends.push({ type: name.replace(/\.[^.]*$/, ""), key, method: this.cancelChild, args });
  }

  /** Sets the timer that deletes the workflow. Without a delay, it cancels that timer. */
  forgetIn(step, delay) {
    step.timers.push({ method: this.forget, args: "[]", delay });
  }

  /** Replays an open workflow until it waits or ends. Returns a promise of its fields as JSON. */
  async proceed(step) {
    const { journal } = step;
    for (let restarts = 0; restarts <= RESTARTS_MAX; restarts++) {
      const queued = journal.signals.length;
      journal.gather = [];
      const { fields, outcome, args } = await this.#replay(step);
      if (outcome) this.#finish(step, outcome);
      if (!args) return fields;
      journal.begin(this.start.recorded(decode(args)), step.codeVersion, JSON.parse(fields));
      step.sendsBeforeRestart = step.sends.length;
      if (journal.signals.length < queued) restarts = -1;
    }
    const problem = `has restarted more than ${RESTARTS_MAX} times in one step`;
    fail(`${this.start.label} ${problem}; each run must wait for something`, RangeError);
  }

  async #replay(step, isTraced = false) {
    const { journal, log } = step;
    const args = this.start.decodeArguments(textOf(journal.arguments));
    const workflow = super.decode(step, { state: journal.fields && textOf(journal.fields) });
    installGuards();
    const replay = new Replay(this, step, { isTraced });
    Object.assign(step, { replay, isOpen: true, hasReplayed: true });
    try {
      const end = await replay.perform(workflow, args);
      end.fields = this.encode(workflow);
      return end;
    } catch (error) {
      // Keeping the lines of all handles would slow every replay, so a failed one is repeated.
      if (isTraced || !replay.thread.lacksPlace) throw error;
      step.log = [];
      await this.#replay(step, true).finally(() => (step.log = log));
      throw error;
    } finally {
      Object.assign(step, { replay: undefined, isOpen: false });
      this.expire(workflow);
    }
  }

  #finish(step, outcome) {
    const { parent } = step.journal;
    if (parent) {
      const args = textOf([outcome, ...JSON.parse(parent.context)]);
      step.sends.push({
        type: parent.entity_type,
        key: parent.entity_key,
        method: this.reply,
        args,
      });
    }
    dropSignals(step, "has ended");
    step.finalRecord = step.journal.encode();
    step.journal.finish(outcome);
    prefixes.delete(this.#idOf(step));
    step.awaited = "";
    this.forgetIn(step, this.retention);
  }
}
