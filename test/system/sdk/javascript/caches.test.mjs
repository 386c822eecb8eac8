// What a worker keeps between the steps of workflows, and how it writes a journal.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

import { Cache } from "../../../../src/sdk/js/ovid-library/cache.mjs";
import { VerifiedArguments } from "../../../../src/sdk/js/ovid-library/checksums.mjs";
import { Journal, textOf } from "../../../../src/sdk/js/ovid-library/journal.mjs";
import { parseState, prefixes } from "../../../../src/sdk/js/ovid-library/settled.mjs";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc");

function usedBytes() {
  collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

const entryOf = (result) => `{"kind":"task","name":"t","outcome":{"result":${result}},"sum":1}`;
const OPEN = '{"kind":"task","name":"t","sum":1}';
const stateOf = (entries, args = "") =>
  `{"#workflow":{"arguments":[${args}],"format":1,"journal":[${entries.join()}]}}`;

test("text has sorted keys and keeps -0, wherever in a value they are", () => {
  for (const [given, expected = given] of [
    ['[1,{"a":[]},"é\\n",null]'],
    ['[-0.0,1,2,-0.0,-0.0,{"a":{"b":-0.0},"c":1},3]'],
    ['{"":1,"10":2,"9":3,"__proto__":4,"toJSON":5}'],
    ['[1,{"b":1,"a":[{"d":1.0,"c":1e999}]}]', '[1,{"a":[{"c":null,"d":1}],"b":1}]'],
  ]) {
    assert.equal(textOf(JSON.parse(given)), expected);
  }
  assert.equal(textOf([{ a: undefined }, { c: 1, b: undefined }]), '[{},{"c":1}]');
});

test("a state is parsed and written alike after any other state of its workflow", () => {
  const [one, two] = [entryOf(1), entryOf(2)];
  const states = [
    ...[[], [OPEN], [one], [one, OPEN], [one, two, OPEN], [two, one], [OPEN, one]].map((each) =>
      stateOf(each),
    ),
    ...["1.0", "1e999", "null", "-0.0", '"\\u00e9"', '"é"', '{"b":1,"a":2}'].map((result) =>
      stateOf([one, entryOf(result)]),
    ),
    stateOf([one, '{"kind":"send","name":"A.b"}', "null", two]),
    stateOf([one, ` ${two}`]),
    stateOf([two], `{"journal":[${one}]}`),
    stateOf([entryOf("1e999")], `{"journal":[${entryOf("null")}]}`),
    stateOf([one]).replace("]}}", `],"journal":[${two}]}}`),
    `{"journal":[${one}]}`,
    ...[stateOf([one, ""]), stateOf([one + two]), stateOf([one, two]).slice(0, -1)],
  ];
  const outcomeOf = (parse) => {
    try {
      const { parsed, prefix } = parse();
      return [parsed, new Journal(parsed["#workflow"], [], prefix).encode()];
    } catch (error) {
      return error.message;
    }
  };
  for (const earlier of states) {
    for (const state of states) {
      prefixes.delete("k");
      outcomeOf(() => parseState("k", earlier));
      const expected = outcomeOf(() => ({ parsed: JSON.parse(state) }));
      assert.deepEqual(
        outcomeOf(() => parseState("k", state)),
        expected,
        `${state} after ${earlier}`,
      );
    }
  }
});

test("steps share the settled entries at the start of a journal, and no others", () => {
  const state = stateOf([entryOf(1), OPEN, entryOf(2)]);
  const [first, second] = [1, 2].map(() => parseState("s", state).parsed["#workflow"].journal);
  assert.deepEqual(
    first.map((entry, at) => entry === second[at]),
    [true, false, false],
  );
});

test("a cache stays within its bytes, and serves a part of a cycle that exceeds them", () => {
  const cache = new Cache(100_000);
  let hits = 0;
  for (let turn = 0; turn < 1000; turn++) {
    const key = `${turn % 100}`;
    if (cache.get(key) === key) hits++;
    cache.set(key, key, 1000);
    assert(cache.bytes <= 100_000);
  }
  assert(hits > 300, `${hits} hits`);
  cache.set("large", "large", 30_000);
  assert.equal(cache.get("large"), undefined);
  for (let key = 0; key < 100; key++) cache.delete(`${key}`);
  assert.equal(cache.bytes, 0);
});

test("the cache of journals counts at least its real memory, and keeps no state alive", () => {
  const many = (itemOf) => `[${Array.from({ length: 1000 }, (_, at) => itemOf(at))}]`;
  const shapes = {
    numbers: () => stateOf(Array(300).fill(entryOf(0.5))),
    text: () => stateOf([entryOf(`"${"€".repeat(50_000)}"`)]),
    arrays: () => stateOf([entryOf(many(() => "[[[]]]"))]),
    names: (id) => stateOf([entryOf(many((at) => `{"${id} ${at}":0.5}`))]),
    indexes: () => stateOf([entryOf(many(() => '{"33":{"33":{"33":{}}}}'))]),
    "large arguments": () => stateOf([entryOf(many(String))], `"${"x".repeat(900_000)}"`),
  };
  for (const [shape, make] of Object.entries(shapes)) {
    const ids = Array.from({ length: 20 }, (_, at) => `${shape} ${at}`);
    const [used, counted] = [usedBytes(), prefixes.bytes];
    for (const id of ids) parseState(id, make(id));
    const real = usedBytes() - used;
    assert(real <= prefixes.bytes - counted, `${shape}: ${real} of ${prefixes.bytes - counted}`);
    for (const id of ids) prefixes.delete(id);
  }
  const state = shapes.text();
  for (let id = 0; id < 400; id++) parseState(`${id}`, state);
  assert(prefixes.bytes > 60 * 2 ** 20 && prefixes.bytes <= 64 * 2 ** 20);
});

test("the cache of verified arguments is bounded in bytes", () => {
  const [verified, text] = [new VerifiedArguments(), "x".repeat(1100)];
  const keyOf = (at) => `${at}`.padEnd(1000, "€");
  const entry = { name: "task", sum: 2 ** 32 - 1 };
  const used = usedBytes();
  for (let at = 0; at < 12_000; at++) verified.add(keyOf(at >> 1), at % 2, entry, [text], text);
  const { bytes } = verified.workflows;
  assert(usedBytes() - used <= bytes && bytes > 15 * 2 ** 20 && bytes <= 16 * 2 ** 20);
  assert(verified.has(keyOf(5999), 1, entry, [text]));
  assert(!verified.has(keyOf(5999), 1, { ...entry, sum: 1 }, [text]));
});
