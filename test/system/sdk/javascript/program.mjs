// The application that library.test.mjs talks to.

import { EventEmitter } from "node:events";
import { PassThrough } from "node:stream";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

const echo = ovid.task({
  async run(attempt, mode) {
    if (mode === "refuse") throw new ovid.Refused("declined");
    if (mode === "throw") throw new RangeError("broken");
    if (mode === "hang") await new Promise((resolve) => setTimeout(resolve, 1e6));
    if (mode === "stray") {
      Promise.reject(new Error("stray rejection"));
      setTimeout(() => JSON.parse("stray timer"));
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    return mode === "set" ? { tags: new WeakSet() } : attempt;
  },
  timeout: 5,
  *fake(attempt, mode) {
    yield mode;
    yield new ovid.Refused("declined");
  },
  storedAs: "repeat",
});

const shared = [];
const events = new EventEmitter();
const note = ovid.named("Note", ovid.json, "Anything.");

class Cart extends ovid.Entity {
  static api = {
    addItem: ovid.public(["name", ovid.string], ["count", ovid.withDefault(ovid.integer, 1)]),
    attach: ovid.public(["data", ovid.withDescription(note, "to keep")]).describe("Adds a note."),
    cancel_: ovid.public(),
    draw: ovid.public().returns(ovid.array(ovid.number)),
    fail: ovid.public(["text", ovid.string]),
    print: ovid.public(),
    pending: ovid.query(),
    peek: ovid.query(),
    touch: ovid.query(),
  };
  static description = "Holds items.";
  static storedAs = "Basket";
  static storedNames = { notes: "remarks", checkOut: "buy" };

  static upgradeState({ item, ...state }, version) {
    return version < 2 ? { ...state, counts: { [item]: 1 } } : state;
  }

  notes = shared;
  counts = {};

  addItem(name, count) {
    this.counts[name] = (this.counts[name] ?? 0) + count;
  }
  attach(data) {
    this.notes.push(data);
  }
  cancel_() {
    this.cancel(this.remind, "soon");
    this.delete();
  }
  draw() {
    this.log("drawing", "debug");
    return [this.random.int(6), this.random.choice([7, 8]), this.now];
  }
  fail(text) {
    throw new RangeError(text.slice(0, 1));
  }
  print() {
    console.log("x".repeat(2 ** 20));
  }
  pending() {
    throw new ovid.NotYet();
  }
  wait() {
    this.pending();
  }
  later() {
    setTimeout(() => this.notes.push("late"));
  }
  eventually() {
    [1].forEach(async () => this.notes.push(await "late"));
  }
  tick() {
    const { notes } = this;
    process.nextTick(() => notes.push("late"));
  }
  microtask() {
    queueMicrotask(() => {});
  }
  stream() {
    new PassThrough().end("x").on("data", () => this.notes.push("late"));
  }
  listen() {
    events.once("event", () => (this.notes = []));
  }
  emit() {
    events.emit("event");
  }
  deadline() {
    this.notes.push(Date.now() > 1e12, new Date().getFullYear() > 2000, new Date(5).getTime());
    this.notes.push(Temporal.Now.plainDateISO().year > 2000);
    this.notes.push(Temporal.Now.instant().epochMilliseconds > 1e12);
  }
  peek() {
    return this.counts;
  }
  touch() {
    this.notes.push("seen");
  }
  checkOut() {
    this.send(Cart, "other").addItem("tea");
    this.after(60, this.remind, "soon");
    this.run(echo, "ok").onResult(this.remind, 7).onRefusal(this.remind);
  }
  remind(text) {
    this.notes.push(text);
  }
  _helper() {}
}

ovid.serve(import.meta.url, {
  entities: { Cart },
  tasks: { echo },
  codeVersion: 2,
  checks: {
    isSmall: ovid.invariant((world) => {
      if (world.entities(Cart).length > 0) throw new Error("too many");
    }),
    empties: ovid.leadsTo(
      (world) => world.callsTo(Cart, "addItem").some(({ args }) => args[1] === 1),
      (world) => world.entity(Cart, "a").notes.length > 0,
    ),
    ends: ovid.atEnd(() => false, { furtherCalls: false }),
  },
  workload(caller) {
    if (caller.round === 1) caller.call(Cart, caller.unique()).addItem("tea", caller.random.int(3));
  },
});
