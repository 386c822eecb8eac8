// The application that the table's cases drive. ../python/subject.py explains the actions.

import assert from "node:assert";
import { setTimeout } from "node:timers/promises";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";
import { Desk, Flow, flowTasks } from "./flow.mjs";
import { traps } from "./traps.mjs";

const limits = (given) => (process.env.VARIANT === "unlimited" ? {} : given);
const number = (word) => (word === "inf" ? Infinity : Number(word));

function text(word) {
  const [part, count = 1] = word.split("*");
  return part.replace("<broken>", "a\ud800b").repeat(count);
}

function oddity(kind) {
  const cycle = [];
  cycle.push(cycle);
  const ownCause = new Error("down");
  ownCause.cause = ownCause;
  const trap = () => {
    throw hostile;
  };
  const hostile = new Proxy({}, { get: trap, getPrototypeOf: trap, ownKeys: trap });
  if (kind === "overflow") oddity(kind);
  return { nothing: undefined, value: 42, hostile, cycle, own_cause: ownCause }[kind];
}

function common([verb, word, ...rest]) {
  if (verb === "return") return text(word);
  if (verb === "refuse") throw new ovid.Refused(text(word));
  if (verb === "fail") throw new Error(text(word));
  if (verb === "throw") throw oddity(word);
  if (verb === "not_yet") throw new ovid.NotYet();
  if (verb === "retry") throw new ovid.RetryAfter(number(word), ...rest.map(text));
  process.exit(2);
}

const gate = { openings: 0, waiting: [] };

const perform = ovid.task({
  async run(task, script) {
    let result = "";
    for (const action of script) {
      const [verb, word] = action;
      if (verb === "identify") result = `${task.id} ${task.key} ${task.attempt}`;
      else if (verb === "enter") {
        if (gate.openings-- <= 0) await new Promise((resolve) => gate.waiting.push(resolve));
      } else if (verb === "open") {
        if (gate.openings++ < 0) gate.waiting.shift()();
      } else if (verb === "look") result = task.signal.aborted ? "cancelled" : "wanted";
      else if (verb === "sleep") {
        result = await setTimeout(word * 1000, "slept", task).catch(() => "woken");
      } else result = common(action);
    }
    return result;
  },
  timeout: 600,
  fake: (task, script) => script.map(common).at(-1),
});

const produce = ovid.task({
  run(task, kind) {
    let value = { number: ["nan", "inf"].includes(kind) ? number(kind) : 1.5 };
    if (kind === "cycle") value.next = value;
    for (let depth = 0; kind === "deep" && depth < 100_000; depth++) value = { next: value };
    return kind === "foreign" ? { next: new WeakSet() } : value;
  },
  timeout: 600,
});

const echo = (options) => ovid.task({ run: (task, label) => label, timeout: 5, ...options });

export class FakeLedger extends ovid.Fake {
  entries = [];
  keys = [];

  add(entry) {
    this.entries.push(entry);
    assert(entry !== "wrong", "wrong entry");
    if (entry === "full") throw new Error("full");
  }
  addOnce(key) {
    if (this.keys.includes(key)) return;
    this.keys.push(key);
    this.entries.push("once");
  }
}

const ledger = ovid.outside(() => process.exit(2), { fake: FakeLedger });
const unlisted = ovid.outside(() => process.exit(2), { fake: FakeLedger });

const post = ovid.task({
  async run(task, words) {
    for (const word of words.split(",")) {
      if (word === "refuse" || word === "fail") common([word, "no"]);
      else if (word === "once") await ledger.addOnce(task.id);
      else if (word === "unlisted") await Promise.allSettled([(async () => unlisted.add(word))()]);
      else if (word === "endless") for (;;) await ledger.addOnce(word);
      else await ledger.add(word === "number" ? String(task.attempt) : word);
    }
    return "posted";
  },
  timeout: 5,
  uses: [ledger],
  ...limits({ attempts: 2 }),
});

export const tasks = {
  charge: echo(),
  mail: echo({ concurrency: 7, ...limits({ attempts: 3 }) }),
  hold: echo(limits({ giveUpAfter: 60 })),
  ship: echo({ timeout: 0.25, ...limits({ attempts: 1, giveUpAfter: 30.5 }) }),
  pack: echo(),
  post,
};
Object.assign(flowTasks, tasks);

const argument = (task, word) =>
  task === "pack" ? Object.fromEntries(word.split(",").map((key) => [key, 1])) : text(word);

const script = ["script", ovid.array(ovid.array(ovid.string))];

let kept; // An entity or a table that has outlived its handler.

function tableKey(table, word) {
  if (table !== "pairs") return table === "numbers" ? Number(word) : text(word);
  const [first, ...rest] = word.split(",");
  return [Number(first), ...rest];
}

function selection(table, words) {
  const option = ([name, value]) => [
    name,
    name === "reverse" || (name === "limit" ? Number(value) : tableKey(table, value)),
  ];
  return Object.fromEntries(words.map((word) => option(word.split("="))));
}

export class Shelf extends ovid.Entity {
  static api = {
    act: ovid.public(script).returns(ovid.array(ovid.string)),
    peek: ovid.query(script).returns(ovid.array(ovid.string)),
  };

  static upgradeState(state) {
    delete state.dropped;
    const { former, ...rest } = state;
    return former ? { ...rest, words: former } : rest;
  }
  static upgradeEntry(table, key, value, version) {
    return [`${value[0]}/${table}/${key}/${version}`];
  }

  words = new ovid.Table();
  numbers = new ovid.Table(ovid.integer);
  pairs = new ovid.Table();

  act(script) {
    return script.flatMap((action) => this._perform(action) ?? []);
  }
  peek(script) {
    return this.act(script);
  }

  _perform(action) {
    const [verb, name, ...words] = action;
    const table = this[name];
    const key = () => tableKey(name, words[0]);
    if (verb === "put") table.set(key(), [text(words[1])]);
    else if (verb === "edit") table.get(key())[0] = words[1];
    else if (verb === "remove") table.delete(key());
    else if (verb === "clear") table.clear();
    else if (verb === "get") return table.get(key())?.[0] ?? "-";
    else if (verb === "list") {
      const entries = table.entries(selection(name, words));
      return entries.map(([key, value]) => `${key}=${value[0]}`).join(" ");
    } else if (verb === "count") return String(table.count(selection(name, words)));
    else if (verb === "edit_all") this.words.forEach((value) => (value[0] = name));
    else if (verb === "fill") for (let at = 0; at < name; at++) this.numbers.set(at, ["x"]);
    else if (verb === "keep") kept = this.words;
    else if (verb === "use_kept") kept.set("late", ["x"]);
    else if (verb === "try") assert.throws(() => this._perform(action.slice(1)));
    else if (verb === "delete") this.delete();
    else common(action);
    return undefined;
  }
}

export class Subject extends ovid.Entity {
  static api = {
    act: ovid.public(script).returns(ovid.string),
    peek: ovid.query(script).returns(ovid.string),
    add: ovid.public(["count", ovid.integer]).returns(ovid.integer),
  };

  notes = [];
  reactions = {};
  due;
  first;
  second;
  counts = new Map();

  act(script) {
    return this._perform(script);
  }
  peek(script) {
    return this._perform(script);
  }
  add(count) {
    return count + 1;
  }
  ring(label) {
    this._react(`ring ${label} at ${this.now}`, label);
  }
  chime(label) {
    this._react(`chime ${label} at ${this.now}`, label);
  }
  done(result, label) {
    this._react(`done ${label}: ${result}`, label);
  }
  failed(reason, label) {
    this._react(`failed ${label}: ${reason}`, label);
  }
  bare(result) {
    this.notes.push(`bare: ${result}`);
  }

  _react(note, label) {
    this.notes.push(note);
    this._perform(this.reactions[label] ?? []);
  }

  _perform(script) {
    let result = "";
    for (const action of script) {
      const [verb, first, second, third] = action;
      if (verb === "note") this.notes.push(text(first));
      else if (verb === "read") result = [this.key, ...this.notes].join();
      else if (verb === "clock") this.notes.push(`at ${this.now}`);
      else if (verb === "log") this.log(text(first));
      else if (verb === "on") (this.reactions[first] ??= []).push(action.slice(2));
      else if (verb === "send") this.send(Subject, text(first)).ring(text(second));
      else if (verb === "after") this.after(number(first), this[second], text(third));
      else if (verb === "cancel") this.cancel(tasks[first] ?? this[first], argument(first, second));
      else if (verb === "run") {
        this._continue(this.run(tasks[first], argument(first, second)), action.slice(3));
      } else if (verb === "delete") this.delete();
      else result = this._useValue(action) ?? result;
    }
    return result;
  }

  _useValue(action) {
    const [verb, first, second, third] = action;
    if (verb === "at") {
      this.after(new Date((this.unixTime + Number(first)) * 1000), this[second], text(third));
    } else if (verb === "due") this.due = new Date(`${first}Z`);
    else if (verb === "when") return this.due.toISOString().replace("T", " ").slice(0, -1);
    else if (verb === "share") this.first = this.second = { points: 1 };
    else if (verb === "twins") [this.first, this.second] = [{ points: 1 }, { points: 1 }];
    else if (verb === "keep") kept = this;
    else if (verb === "late") kept.send(Subject, first).ring(second);
    else if (verb === "count") {
      return String(this.counts.set(first, (this.counts.get(first) ?? 0) + 1).get(first));
    } else if (verb === "uncount") this.counts.delete(first);
    else return common(action);
    return undefined;
  }

  _continue(started, [way, label, ...rest]) {
    if (!way) return;
    if (way === "otherwise") started.onRefusal(this.failed, label);
    else if (label === "-") started.onResult(this.bare);
    else started.onResult(this.done, label);
    this._continue(started, rest);
  }
}

ovid.serve(import.meta.url, {
  entities: { Subject, ...limits({ Shelf, Desk, Flow, ...traps }) },
  tasks: { perform, produce, ...tasks },
  codeVersion: process.env.VARIANT === "later" ? 2 : 1,
});
