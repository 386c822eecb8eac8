// Tests that a value comes back as it was stored, or fails with its path.

import assert from "node:assert/strict";
import test from "node:test";
import { inspect } from "node:util";

import { decodeOrdinary, encode } from "../../../../src/sdk/js/ovid-library/values.mjs";
import * as ovid from "../../../../src/sdk/js/ovid.mjs";
import { seeded } from "./seeded.mjs";

const TEXTS = ["", "<table>", "$ovid", "$date", "$map", "$set", "__proto__", "7", "жук🐝\n\0"];
const SCALARS = [null, true, false, 0, -0, -1.5, 2 ** 53, 1e21, 5e-324, 0.1 + 0.2, ...TEXTS];

function generated(below, depth = 0) {
  const pick = (items) => items[below(items.length)];
  const inner = () => generated(below, depth + 1);
  const many = (make) => Array.from({ length: below(4) }, make);
  const member = () => [pick(TEXTS), inner() ?? null];
  const isStorable = ([key, value]) => key !== "$ovid" || !Object.is(value, -0);
  const leaves = [
    () => pick(SCALARS),
    () => undefined,
    () => new Date(pick([0, -1, 2e12, 8.64e15])),
  ];
  const branches = [
    () => many(inner),
    () => new Set(many(inner)),
    () => new Map(many(() => [inner(), inner()])),
    () => Object.fromEntries(many(member).filter(isStorable)),
  ];
  return pick(depth < 3 ? [...leaves, ...branches] : leaves)();
}

/** Shows the order of maps and sets, which deepEqual ignores, and no prototypes of objects. */
function shown(value) {
  if (value instanceof Map || value instanceof Set) return [value.constructor, shown([...value])];
  if (Array.isArray(value)) return value.map(shown);
  if (typeof value !== "object" || value === null || value instanceof Date) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, shown(item)]));
}

test("generated values come back from fields, tables, messages, contexts and results", () => {
  const below = seeded(91);
  const task = ovid.task({ run() {}, timeout: 1 });
  let value, seen;
  class Box extends ovid.Entity {
    field = "default";
    optional;
    table = new ovid.Table();
    store(given) {
      [this.field, this.optional] = [structuredClone(value), structuredClone(value)];
      this.table.set(1, given);
      this.send(Box, "b").store(value);
      this.run(task).onResult(this.look, value);
    }
    look([result], context) {
      seen = [this.field, this.optional, this.table.get(1), result, context];
    }
  }
  for (let count = 0; count < 1000; count++) {
    value = generated(below);
    const box = new ovid.Sandbox(Box, "a");
    box.call.store(value);
    box.finish(task, [value]);
    for (const each of [...seen, box.sends[0][3], box.state.field]) {
      assert.deepEqual(shown(each), shown(value), inspect(value, { depth: null }));
    }
  }
});

test("plain JSON keeps the text that 0.5.0 wrote, even if it resembles a mark", () => {
  for (const text of [
    '{"$date":"2030-01-02T03:04:05.000Z","$ovid":0}',
    '[{"$map":[["a",1]]},{"$ovid":0,"$set":[]},{"$ovid":null},1e+21,"жук"]',
  ]) {
    assert.deepEqual(decodeOrdinary(text), JSON.parse(text));
    assert.equal(encode(decodeOrdinary(text), ""), text);
  }
});

test("what is undefined or omitted is the same, also for timers and tasks", () => {
  const task = ovid.task({ run: (_, text, note) => text + note, timeout: 1 });
  class Room extends ovid.Entity {
    last;
    add(text, note) {
      this.last = { text, note };
      this.after(1, this.add, { text, note }, 0, note);
      this.run(task, text);
    }
    stop(text) {
      this.cancel(this.add, { text }, -0);
      this.cancel(task, text, undefined);
    }
  }
  const room = new ovid.Sandbox(Room, "a");
  assert.deepEqual(room.state, { last: undefined });
  room.call.add("hi");
  assert.deepEqual([room.state, room.timers.length], [{ last: { text: "hi" } }, 1]);
  room.call.stop("hi");
  assert.deepEqual([room.timers, room.tasks], [[], []]);
});

test("two places can share only a Date or a frozen object", () => {
  const store = (value) => {
    class Game extends ovid.Entity {
      current;
      players = new ovid.Table();
      join() {
        this.players.set("ann", new Map([["a", (this.current = value)]]));
      }
    }
    new ovid.Sandbox(Game, "a").call.join();
  };
  for (const value of [new Date(0), Object.freeze({ a: Object.freeze([]) })]) store(value);
  for (const value of [{}, [], new Set(), Object.freeze(new Map()), Object.freeze({ a: [] })]) {
    assert.throws(() => store(value), /Game\.current\S* and Game\.players\["ann"\]\["a"\]\S* are/);
  }
});

test("a client's JSON becomes dates, maps and sets, and so do results become JSON", () => {
  const plan = ovid.object({
    due: ovid.date,
    seats: ovid.map(ovid.integer, ovid.set(ovid.string)),
    note: ovid.optional(ovid.string),
  });
  class Trip extends ovid.Entity {
    static api = { echo: ovid.public(["plan", plan]).returns(plan) };
    echo(plan) {
      return plan;
    }
  }
  const { echo } = new ovid.Sandbox(Trip, "a").call;
  const expected = {
    due: new Date("2030-01-02T02:04:05.123Z"),
    seats: new Map([[7, new Set("a")]]),
  };
  assert.deepEqual(echo({ due: "2030-01-02t03:04:05.1234+01:00", seats: { 7: ["a"] } }), expected);
  assert.deepEqual(echo(expected), expected);
  for (const due of ["2030-02-30T00:00:00Z", "2030-01-02T03:04:05", "2030-01-02", 5]) {
    assert.throws(() => echo({ due, seats: {} }), /plan\.due is .*expected a date and time/);
  }
  assert.throws(() => echo({ ...expected, seats: { "07": [] } }), /a key of .*seats is '07'/);
  assert.throws(
    () => echo({ ...expected, due: new Date(8e15) }),
    /due is a Date outside the years/,
  );
});

test("dates are stored while a test framework has replaced Date", () => {
  const [RealDate, earlier] = [Date, new Date(5)];
  const expected = encode([earlier, earlier], "dates");
  globalThis.Date = class extends RealDate {
    static [Symbol.hasInstance] = (value) => value instanceof RealDate;
  };
  try {
    const faked = Object.defineProperty(new Date(5), "constructor", { value: RealDate });
    assert.equal(encode([earlier, faked], "dates"), expected);
  } finally {
    globalThis.Date = RealDate;
  }
});
