// Tests what the table of cases in ../../libraries leaves out about JavaScript's tables.

import assert from "node:assert/strict";
import test from "node:test";
import { fileURLToPath } from "node:url";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";
import { OpenTable, TableSession } from "../../../../src/sdk/js/ovid-library/table.mjs";
import { seeded } from "./seeded.mjs";
import { start } from "./worker.mjs";

const ROOM = fileURLToPath(new URL("room.mjs", import.meta.url));

/** Returns a sandbox, and a function that runs its argument as a handler. */
function sandboxWithTable() {
  let action;
  class A extends ovid.Entity {
    table = new ovid.Table();
    other = {};
    go() {
      action(this.table, this);
    }
  }
  const sandbox = new ovid.Sandbox(A, "a");
  return [sandbox, (given) => ((action = given), sandbox.call.go())];
}

test("a table behaves like a sorted Map, through steps that commit or refuse", () => {
  const below = seeded(91);
  const [sandbox, step] = sandboxWithTable();
  const sorted = (map) => [...map].sort(([a], [b]) => a - b);
  let stored = new Map();
  for (let count = 0; count < 1000; count++) {
    const map = structuredClone(stored);
    const isRefused = below(4) === 0;
    const act = (table) => {
      const [key, before, limit] = [below(12) - 3, below(12), below(5)];
      const selected = sorted(map).filter(([each]) => each >= key && each < before);
      const both = (action) => assert.deepEqual(action(table), action(map));
      [
        () => both((each) => each.set(key, [count]).size),
        () => both((each) => void each.set(key, [count])),
        () => both((each) => each.delete(key)),
        () => both((each) => each.has(key)),
        () => both((each) => each.get(key)?.push(count)),
        () => below(5) === 0 && both((each) => each.clear()),
        () => assert.equal(table.count({ start: key, before }), selected.length),
        () =>
          assert.deepEqual(
            table.entries({ start: key, before, limit, reverse: true }),
            selected.reverse().slice(0, limit),
          ),
      ][below(8)]();
    };
    const run = () =>
      step((table) => {
        for (let left = below(10); left > 0; left--) act(table);
        if (isRefused) throw new ovid.Refused();
      });
    if (isRefused) assert.throws(run, ovid.Refused);
    else run();
    if (!isRefused) stored = map;
    assert.deepEqual([...sandbox.state.table], sorted(stored));
  }
});

test("a misuse of a table is named, and changes nothing", () => {
  const [sandbox, step] = sandboxWithTable();
  const text = "x".repeat(2 ** 20 - 2);
  for (const [message, action] of [
    ...[1.5, 2 ** 53, true, null, undefined, [[1]], new Array(1), new Date(0)].map((key) => [
      /invalid key .* of A\.table/,
      (table) => table.set(key, 1),
    ]),
    [/unknown option after/, (table) => table.keys({ after: 1 })],
    [/is an object, such as/, (table) => table.values(10)],
    [/not extensible/, (table) => (table.a = 1)],
    [/cannot be replaced; use its clear/, (_, entity) => (entity.table = new ovid.Table())],
    [/A\.other is a Table/, (table, entity) => (entity.other = table)],
    [/arguments\[0\] is a Table/, (table, entity) => entity.after(1, entity.go, table)],
    [/A\.other is "<table>"/, (_, entity) => (entity.other = "<table>")],
    [/starts empty/, () => new ovid.Table([[1, 2]])],
    [/A\.table\[1\]\.a is NaN/, (table) => table.set(1, { a: NaN })],
    [/A\.table\[1\] has over 1 MiB/, (table) => table.set(1, `${text}x`)],
    [/at most 8 MiB/, (table) => [..."abcdefgh"].forEach((key) => table.set(key, text))],
  ]) {
    assert.throws(() => step(action), message);
  }
  assert.equal(sandbox.exists, false);
});

test("a key is copied, so changing it changes no entry", () => {
  const [sandbox, step] = sandboxWithTable();
  step((table) => {
    const key = [1, "a"];
    table.set(key, 1);
    key[0] = table.keys()[0][0] = 2;
  });
  assert.deepEqual([...sandbox.state.table], [[[1, "a"], 1]]);
});

test("a key has no negative zero", () => {
  sandboxWithTable()[1]((table) => {
    table.set(-0, 1).set([-0, "a"], 2);
    assert.deepEqual(table.keys(), [0, [0, "a"]]);
  });
});

test("a read carries only the last change of each key", () => {
  const reads = [];
  const session = new TableSession(Object, { read: (read) => ({ count: reads.push(read) }) });
  const table = new OpenTable(session, { name: "t", storedName: "t" });
  table.set("a", 1);
  table.clear();
  for (const value of [2, 3]) table.set("a", value);
  table.count();
  assert.deepEqual(reads[0].changes, [["t"], ["t", "a", "null"]]);
});

test("a worker with tables", async (t) => {
  const worker = await start(t, "handlers", ROOM, ["tables"]);
  const room = { entity_type: "Room", entity_key: "a", state: "{}", state_version: 2, level: 5 };
  const handle = (method, more) =>
    worker.ask({ type: "handle", cause: "send", method, arguments: "[]", ...room, ...more });

  await t.test("loads a former Map or object, unless the type of its keys is unclear", async () => {
    const state = '{"names":{"$map":[[1,2]],"$ovid":-0.0},"posts":{"-7":"a"}}';
    const changes = [["names"], ["names", 1, "2"], ["posts"], ["posts", -7, '"a"']];
    assert.deepEqual((await handle("touch", { state })).table_changes, changes);
    const { error } = await handle("touch", { state: '{"names":{"7":1}}' });
    assert.match(error, /Room\.names .*new ovid\.Table\(ovid\.integer\)/);
    const twice = await handle("touch", { state: '{"names":[[1,2],[1,3]]}' });
    assert.match(twice.error, /Room\.names .*key 1 twice/);
  });

  await t.test("tells a former table from a string that resembles its marker", async () => {
    assert.match((await handle("touch", { state: '{"seen":"<table>"}' })).error, /as a table/);
    assert.equal((await handle("touch", { state: '{"title":"<table>"}' })).result, "null");
  });

  await t.test(
    "fails at an entry that it cannot upgrade, or whose key has another type",
    async () => {
      worker.answer = ({ table }) => ({ entries: table === "posts" ? [[1, "{}", 1]] : [] });
      const failed = /upgradeEntry has failed for Room\.messages\[1\]/;
      assert.match((await handle("careless")).error, failed);
      assert.match((await worker.ask({ type: "decode", ...room })).error, failed);
      worker.answer = () => ({ entries: [["a", "1", 2]] });
      assert.match((await worker.ask({ type: "decode", ...room })).error, /invalid key 'a'/);
    },
  );

  await t.test("keeps a field undefined through an upgrade", async () => {
    const { state } = await handle("touch", {
      state: '{"title":{"$ovid":-0.0}}',
      state_version: 1,
    });
    assert.match(state, /"title":\{"\$ovid":-0.0\}/);
  });

  await t.test("lets a check read, and not write", async () => {
    const reads = [];
    worker.answer = (read) => ({ count: reads.push(read) });
    const check = (check, entities) => worker.ask({ type: "check", check, world: { entities } });
    assert.deepEqual([(await check(0, [])).holds, (await check(0, [room])).holds], [true, false]);
    assert.deepEqual(reads, [
      { table: "posts", count: true, entity_type: "Room", entity_key: "a" },
    ]);
    assert.match((await check(1, [room])).error, /cannot use clear/);
  });

  await t.test("gives clients plain JSON, and tells an omitted argument from null", async () => {
    const dates = async (args) =>
      JSON.parse(
        (await handle("dates", { cause: "query", arguments: JSON.stringify(args) })).result,
      );
    const defaults = worker.hello.types[0].methods[0].parameters.map(
      ({ schema }) => schema.default,
    );
    const map = { 1: "1970-01-01T00:00:00.000Z" };
    assert.deepEqual(await dates(defaults), [map, "no tags", "undefined"]);
    assert.deepEqual(await dates([["a"], null]), [map, ["a"], "null"]);
  });
});
