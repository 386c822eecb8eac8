// Tests src/sdk/js/ovid.mjs without Ovid: through its sandbox, and in the role of a box.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { fileURLToPath } from "node:url";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";
import { THROWN, UNSTORABLE } from "./hostile.mjs";
import { start } from "./worker.mjs";

const PROGRAM = fileURLToPath(new URL("program.mjs", import.meta.url));
const HOSTILE = fileURLToPath(new URL("hostile.mjs", import.meta.url));
const LIBRARY = new URL("../../../../src/sdk/js/ovid.mjs", import.meta.url);

const cart = { entity_type: "Basket", entity_key: "a", state: null, state_version: 2 };

test("the process for handlers", async (t) => {
  const worker = await start(t, "handlers", PROGRAM);
  const { ask, hello } = worker;
  const call = (method, args = "[]", more = {}) =>
    ask({ type: "handle", cause: "call", ...cart, method, arguments: args, ...more });

  await t.test("describes the application", () => {
    const [{ name, stored_name: storedName, methods }] = hello.types;
    assert.deepEqual([name, storedName, hello.code_version], ["Cart", "Basket", 2]);
    const served = methods.filter(({ access }) => access === "public").map(({ name }) => name);
    assert.deepEqual(served, ["addItem", "attach", "cancel", "draw", "fail", "print"]);
    const { place, ...check } = hello.checks[2];
    assert.deepEqual(check, { name: "ends", kind: "at_end", further_calls: false });
    assert.match(place, /^program\.mjs:\d+$/);
    const { description, parameters } = methods.find(({ name }) => name === "attach");
    assert.deepEqual([hello.types[0].description, description], ["Holds items.", "Adds a note."]);
    assert.deepEqual(parameters[0].schema, {
      description: "to keep",
      "x-ovid-type": { name: "Note", description: "Anything." },
    });
  });

  await t.test("stores any key as data, in sorted order, and shares no default", async () => {
    let { state } = await call("attach", '[{"b":1,"a":2}]');
    assert.equal(state, '{"counts":{},"remarks":[{"a":2,"b":1}]}');
    state = null;
    for (const name of ["constructor", "__proto__", "__proto__"]) {
      ({ state } = await call("addItem", `["${name}"]`, { state }));
    }
    assert.equal(state, '{"counts":{"__proto__":2,"constructor":1},"remarks":[]}');
  });

  await t.test("lets clients call only declared methods, with fitting arguments", async () => {
    for (const method of ["constructor", "__proto__", "toString", "delete", "_helper", "buy"]) {
      assert.ok((await call(method)).invalid, method);
    }
    assert.match((await call("addItem", "[]")).invalid, /name is missing/);
    const { invalid } = await call("attach", '[{"a":[9007199254740993]}]');
    assert.match(invalid, /: \w+\.a\[0\] is 9007199254740993, .* to 9007199254740991$/);
    assert.match((await call("addItem", '["a",1e16]')).invalid, /safe integer/);
    const exact = '["\\"9007199254740993",9007199254740991,0.12345678901234568]';
    assert.ok((await call("attach", `[${exact}]`)).state.includes(exact));
  });

  await t.test("rejects a number that a double would change", async () => {
    for (const number of ["1234.000000000000000001", "9007199254740993.0", "1e-400", "-1e400"]) {
      const { invalid } = await call("attach", `[{"a:":"1,","b":[0,${number}]}]`);
      assert.ok(invalid.startsWith(`Cart.attach: data.b[1] is ${number}, which`), invalid);
    }
    assert.match((await call("addItem", '["a",1.00000000000000001]')).invalid, /round to 1$/);
    const exact =
      "[[0.10000000000000001,1.50000000000000000000,1e300,5e-324,0.000000000000000000]]";
    assert.match((await call("attach", exact)).state, /\[0.1,1.5,1e\+300,5e-324,0\]/);
  });

  await t.test("takes no object of a client for a Date, a Map or a Set", async () => {
    assert.match((await call("attach", '[{"$ovid":-0.0,"$set":[]}]')).error, /\$ovid is -0/);
  });

  await t.test("reports effects under their stored names", async () => {
    const { sends, timers, tasks } = await call("buy", "[]", { cause: "send" });
    assert.deepEqual(sends, [
      { entity_type: "Basket", entity_key: "other", method: "addItem", arguments: '["tea"]' },
    ]);
    assert.deepEqual(timers, [{ method: "remind", arguments: '["soon"]', delay: 60 }]);
    const then = { method: "remind", context: "[7]" };
    const otherwise = { method: "remind", context: "[]" };
    assert.deepEqual(tasks, [{ name: "repeat", arguments: '["ok"]', then, otherwise }]);
    const plain = await call("addItem", '["tea"]');
    assert.deepEqual(Object.keys(plain).sort(), ["id", "result", "state"]);
    const cancelled = await call("cancel");
    assert.deepEqual([cancelled.deletes, cancelled.timers[0].delay], [true, undefined]);
  });

  await t.test("reports draws, the use of time and the log", async () => {
    const reply = await call("draw", "[]", { choices: [4, 1], now: 2.5 });
    assert.deepEqual([reply.result, reply.choices, reply.used_time], ["[4,8,2.5]", [6, 2], true]);
    assert.deepEqual(reply.log, [{ severity: "debug", text: "drawing" }]);
  });

  await t.test("fails one call at an exception, with well-formed text", async () => {
    const { error, traceback } = await call("fail", '["🍵"]');
    assert.match(error, /^RangeError: \ufffd \(program\.mjs:\d+\)$/);
    assert.match(traceback, /Cart\.fail .*program\.mjs:\d+/);
  });

  await t.test("fails a handler that defers work", async () => {
    for (const method of ["later", "eventually", "tick", "microtask"]) {
      assert.match((await call(method, "[]", { cause: "send" })).error, /a promise or a timer/);
    }
  });

  await t.test("fails a step in which a callback uses an entity too late", async () => {
    const send = (method) => call(method, "[]", { cause: "send" });
    const late = /Cart\.notes is used after the end of its handler/;
    assert.match((await send("stream")).error, late);
    assert.equal((await send("listen")).result, "null");
    assert.match((await send("emit")).error, late);
  });

  await t.test("moves the clock for a repeated request", async () => {
    const state = async (repeats) =>
      (await call("deadline", "[]", { cause: "send", repeats })).state;
    assert.match(await state(true), /\[false,false,5,false,false\]/);
    assert.match(await state(false), /\[true,true,5,true,true\]/);
  });

  await t.test("lets a query wait, but not write", async () => {
    assert.equal((await call("pending", "[]", { cause: "query" })).not_yet, "");
    assert.match((await call("touch", "[]", { cause: "query" })).error, /changed the field notes/);
    assert.match((await call("wait", "[]", { cause: "send" })).error, /Cart\.wait .* only a query/);
  });

  await t.test("upgrades an old state, and names an unknown field", async () => {
    const state = '{"item":"tea"}';
    const old = await call("peek", "[]", { cause: "query", state, state_version: 1 });
    assert.equal(old.result, '{"tea":1}');
    assert.match((await ask({ type: "decode", ...cart, state })).error, /stored field item/);
    assert.match((await ask({ type: "decode", ...cart, entity_type: "Cart" })).error, /storedAs/);
  });

  await t.test("checks stored arguments, and runs nothing", async () => {
    const error = async (target) =>
      (await ask({ type: "decode_arguments", entity_type: "Basket", ...target })).error;
    assert.equal(hello.decodes_arguments, true);
    assert.equal(await error({ method: "fail", arguments: '["text"]' }), undefined);
    assert.match(await error({ method: "addItem", arguments: "[1]" }), /name is 1/);
    assert.equal(await error({ method: "remind", arguments: "[]" }), undefined); // It is optional.
    assert.match(await error({ method: "peek", arguments: "[]" }), /the query Cart\.peek/);
    assert.match(await error({ method: "", arguments: "[]" }), /has no method/);
    assert.equal(await error({ method: "remind", context: "[]" }), undefined);
    assert.equal(await error({ method: "addItem", context: "[2]" }), undefined);
    assert.match(await error({ method: "addItem", context: '["tea"]' }), /count is/);
    assert.match(await error({ method: "draw", context: "[]" }), /expects 0 arguments, not 1/);
    assert.equal(await error({ name: "repeat", arguments: '["throw"]' }), undefined);
    assert.match(await error({ name: "echo", arguments: "[]" }), /unknown task echo/);
  });

  await t.test("runs fakes, checks and the workload", async () => {
    const fake = (choices) => ask({ type: "fake", name: "repeat", arguments: '["ok"]', choices });
    assert.equal((await fake([0])).result, '"ok"');
    assert.equal((await fake([1])).refusal, "declined");
    const check = (index, world = {}) => ask({ type: "check", check: index, world });
    assert.deepEqual([(await check(0)).holds, (await check(2)).holds], [true, false]);
    const failed = await check(0, { entities: [{ ...cart, state: "{}" }] });
    assert.match(failed.error, /^Error: too many \(program\.mjs:\d+\)$/);
    assert.deepEqual(failed.read, ["entities"]);
    const calls = [{ ...cart, method: "addItem", arguments: '["tea"]', result: "null" }];
    const liveness = await check(1, { calls });
    assert.deepEqual([liveness.holds, liveness.goal_holds], [true, false]);
    const round = (round) => ask({ type: "workload", caller: 3, round, choices: [2] });
    const [first] = (await round(1)).calls;
    assert.deepEqual([first.entity_key, first.arguments], ["3.1.1", '["tea",2]']);
    assert.deepEqual((await round(2)).calls, []);
  });

  await t.test("takes long lines, loses no output, and exits with its socket", async () => {
    const text = "é🍵".repeat(100_000);
    assert.ok((await call("attach", `["${text}"]`)).state.includes(text));
    for (let count = 0; count < 3; count++) assert.equal((await call("print")).result, "null");
    worker.socket.end();
    assert.deepEqual(await once(worker.child, "close"), [0, null]);
    assert.equal(worker.output.match(/^x{1000,}\n/gm).join("").length, 3 * (2 ** 20 + 1));
    assert.match(worker.output, /uncaught exception: TypeError: Cart\.notes is used after/);
  });
});

test("tasks run concurrently, harm no other, and end with the socket", async (t) => {
  const worker = await start(t, "tasks", PROGRAM);
  const attempt = { task_id: "9", entity_key: "a", attempt: 2, timeout: 5 };
  const run = (mode) =>
    worker.ask({ type: "task", name: "repeat", arguments: `["${mode}"]`, ...attempt });
  run("hang");
  assert.equal((await run("stray")).result, '{"attempt":2,"id":"9","key":"a","timeout":5}');
  assert.equal((await run("refuse")).refusal, "declined");
  assert.match((await run("throw")).error, /^RangeError: broken \(program\.mjs:\d+\)$/);
  assert.match((await run("set")).error, /echo\.tags is an instance of WeakSet/);
  worker.socket.end();
  assert.deepEqual(await once(worker.child, "close"), [0, null]);
  assert.match(worker.output, /stray rejection[^]*SyntaxError/);
});

test("nothing that a task returns, throws or leaves behind ends the worker", async (t) => {
  const worker = await start(t, "tasks", HOSTILE, ["retry_after", "unstorable_results"]);
  const task = { type: "task", name: "act", task_id: "9", attempt: 2, timeout: 60 };
  const run = (args, more) => worker.ask({ ...task, arguments: JSON.stringify(args), ...more });
  const isShortText = (text) => text.length > 0 && text.length < 20_000 && !/\p{Cs}/u.test(text);

  await t.test("a value that JSON cannot hold is unstorable", async () => {
    for (const name of Object.keys(UNSTORABLE)) {
      const { unstorable } = await run(["return", name]);
      assert.match(unstorable, /^the result of act\b/, name);
      assert.ok(isShortText(unstorable), name);
    }
  });

  await t.test("an object that a result has twice becomes copies", async () => {
    assert.equal((await run(["share"])).result, "[[1],[1]]");
  });

  await t.test("any thrown value is an error, and a refusal stays one", async () => {
    for (const name of Object.keys(THROWN)) {
      const { error, traceback } = await run(["throw", name]);
      assert.ok(isShortText(error) && isShortText(traceback), name);
    }
    assert.equal((await run(["refuse"])).refusal, "the reason cannot be shown");
    assert.match((await run(["recurse"])).error, /^RangeError/);
  });

  await t.test("a delay that is no number of seconds is a plain error", async () => {
    assert.equal((await run(["delay", 0])).retry_after, 0);
    for (const seconds of ["30", null, -1]) {
      const reply = await run(["delay", seconds]);
      assert.match(reply.error, /the delay is .*; expected 0 seconds/);
      assert.equal(reply.retry_after, undefined);
    }
  });

  await t.test("a stray failure does not take the place of a result", async () => {
    for (const name of Object.keys(THROWN)) {
      assert.equal((await run(["stray", name])).result, '"done"', name);
    }
  });

  await t.test("a late result counts after a stray failure", async () => {
    for (const kind of ["timer", "promise"]) {
      assert.equal((await run(["late", kind], { timeout: 0.05 })).result, '"late"');
    }
  });

  await t.test("the signal tells a cancellation from a timeout", async () => {
    worker.socket.cork(); // The worker reads these requests at once.
    const replies = [run(["watch"]), run(["watch"]), run(["wait"], { task_id: "8", timeout: 1e9 })];
    worker.ask({ type: "cancel", task_id: "9" });
    worker.socket.uncork();
    const results = (await Promise.all(replies)).map(({ result }) => result);
    assert.deepEqual(results, ['"AbortError"', '"AbortError"', "false"]);
    assert.equal((await run(["watch"], { timeout: 0.01 })).result, '"TimeoutError"');
  });

  worker.socket.end();
  assert.deepEqual(await once(worker.child, "close"), [0, null]);
  assert.match(worker.output, /uncaught exception.*: Error: bad listener/);
  assert.match(worker.output, /exception: Error: lost timer[^]*rejection: Error: lost promise/);
});

test("nothing that a handler throws ends the worker", async (t) => {
  const { ask } = await start(t, "handlers", HOSTILE);
  const send = { type: "handle", cause: "send", entity_type: "Thrower", entity_key: "a" };
  for (const name of Object.keys(THROWN)) {
    const { error, log } = await ask({ ...send, method: "go", arguments: `["${name}"]` });
    assert.ok(error.length > 0 && error.length < 5000, name);
    assert.equal(log[0].text, "before");
  }
});

test("the code includes the modules that it may load by computed names", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "ovid-test-"));
  t.after(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, "p/b"), { recursive: true });
  const names = ["near.mjs", "p/a.js", "p/a.test.js", "p/b/index.js", "p/de.json"];
  for (const name of names) writeFileSync(join(directory, name), "1");
  for (const [code, expected] of [
    ['// import(x)\n x.require(x), import("node:fs"), "p"', []],
    ['x({ target: "./near.mjs" })', ["near.mjs"]],
    ["import(`./p/${x}.js`)", ["p/a.js"]],
    ["require(`./p/${x}.json`)", ["p/de.json"]],
    ['require("./p/" + x)', ["p/a.js", "p/b/index.js"]],
    ["import(process.env.SETTINGS)", ["near.mjs"]],
    ['import(join(here, "p", x))', ["near.mjs", "p/a.js", "p/b/index.js"]],
  ]) {
    writeFileSync(
      join(directory, "main.mjs"),
      `import { Entity, serve } from "${LIBRARY}"; function late(x) {\n${code} }
      serve(import.meta.url, { entities: { A: class extends Entity {} } });`,
    );
    const { files } = (await start(t, "handlers", join(directory, "main.mjs"))).hello;
    const found = names.filter((name) => files.some(({ path }) => path.endsWith(`/${name}`)));
    assert.deepEqual(found, expected, code);
  }
  const hello = async (sources) =>
    (await start(t, "tasks", join(directory, "main.mjs"), undefined, sources)).hello;
  const first = await hello();
  writeFileSync(join(directory, "near.mjs"), "2");
  assert.notEqual((await hello()).code_hash, first.code_hash);
  assert.equal((await hello(first.sources)).code_hash, first.code_hash);
});

test("the hash covers imported modules, and an invalid class fails the greeting", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "ovid-test-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const write = (name, text) => writeFileSync(join(directory, name), text);
  write(
    "main.mjs",
    `import { serve } from "${LIBRARY}"; import A from "./a.mjs";
    serve(import.meta.url, { entities: { A } });`,
  );
  const hello = async (members, inner) => {
    write(
      "a.mjs",
      `import { Entity } from "${LIBRARY}"; import "./b.cjs";
      export default class A extends Entity { ${members} }`,
    );
    write("b.cjs", inner);
    return (await start(t, "handlers", join(directory, "main.mjs"))).hello;
  };
  assert.notEqual((await hello("", "1")).code_hash, (await hello("", "2")).code_hash);
  assert.match((await hello("async pay() {}", "")).error, /A\.pay is async/);
});

test("mistakes in the options of a CommonJS program fail the greeting", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "ovid-test-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const program = join(directory, "main.cjs");
  for (const [options, message] of [
    ["invariants: {}", /unknown option invariants of ovid\.serve/],
    ['codeVersion: "2"', /codeVersion is '2'/],
  ]) {
    const source = `import("${LIBRARY}").then((ovid) => ovid.serve(__filename, { ${options} }));`;
    writeFileSync(program, source);
    assert.match((await start(t, "handlers", program)).hello.error, message);
  }
});

test("mistakes in a schema or a task are named", () => {
  const task = (options) => ovid.task({ run() {}, timeout: 1, ...options });
  assert.throws(() => ovid.public(["ids", ovid.array(ovid.int)]), /ids\.items is undefined/);
  assert.throws(() => ovid.query().returns(ovid.object({ id: String })), /id is .*String/);
  assert.throws(() => ovid.named(ovid.string), /named expects a name and a schema/);
  assert.throws(() => ovid.withDescription("text", ovid.string), /expects a schema first/);
  assert.throws(() => ovid.query().describe(7), /a description is a string, not 7/);
  assert.throws(() => task({ stored_as: "old" }), /unknown option stored_as/);
  assert.throws(() => task({ fake: "paid" }), /fake is 'paid'/);
  for (const value of [0, -1, "3", null, NaN, Infinity, 2 ** 32, 3n]) {
    assert.throws(() => task({ attempts: value }), /attempts is .*; expected/);
    assert.throws(() => task({ giveUpAfter: value }), /giveUpAfter is .*; expected/);
  }
  assert.throws(() => task({ attempts: 1.5 }), /attempts is 1\.5/);
});

test("a program that is run by hand says what it is for", () => {
  const { status, stderr } = spawnSync(process.execPath, [PROGRAM], { encoding: "utf8" });
  assert.equal(status, 2);
  assert.match(stderr, /type = "worker:program.mjs"/);
});

test("what JSON would drop or change is an error with its path", () => {
  const cycle = [];
  cycle.push(cycle);
  const scalars = [1n, NaN, Infinity, () => {}, Symbol("s")];
  const instances = [
    /a/,
    new Date(NaN),
    new (class Money {})(),
    new (class extends Map {})(),
    Buffer.alloc(1),
    Object.assign(new Set(), { name: "a" }),
  ];
  const partial = [cycle, new Array(1), "a".match(/a/), { [Symbol("s")]: 1 }];
  const surrogates = ["🍵"[0], { ["🍵"[1]]: 1 }];
  const computed = {
    get total() {
      return 1;
    },
  };
  for (const value of [...scalars, ...instances, ...partial, ...surrogates, computed]) {
    class Box extends ovid.Entity {
      static api = { read: ovid.query() };
      data = {};
      store() {
        this.data.list = [0, value];
      }
      pass() {
        this.send(Box, "b").store({ value });
      }
      read() {
        return { value };
      }
    }
    const { call } = new ovid.Sandbox(Box, "a");
    assert.throws(call.store, /Box\.data\.list\[1\].*JSON cannot store/);
    assert.throws(call.pass, /Box\.store: arguments\[0\]\.value.*JSON cannot store/);
    assert.throws(call.read, /result of Box\.read\.value.*JSON cannot store/);
  }
});

test("mistakes in a class are named", () => {
  const { Entity } = ovid;
  // prettier-ignore
  const mistakes = [
    [/A\.#count is a private field/, class A extends Entity { #count = 0; go() { return this.#count++; } }],
    [/to is parameter 2 of A\.go, but 1/, class A extends Entity { static api = { go: ovid.public(["to", ovid.string], ["from", ovid.string]) }; go(from = `${[1, 2]}`, /* , */ to) { return [from, to]; } }],
    [/A\.a\[0\] and A\.b are the same object/, class A extends Entity { a = [{}]; b; go() { this.b = this.a[0]; } }],
    [/invalid Date/, class A extends Entity { go() { this.after(new Date(NaN), this.go); } }],
    [/field A\.key hides/, class A extends Entity { key = ""; }],
    [/write cancel_/, class A extends Entity { cancel() {} }],
    [/A\.api\.og/, class A extends Entity { static api = { og: ovid.public() }; go() {} }],
    [/omits a parameter/, class A extends Entity { static api = { go: ovid.public() }; go(n) { return n; } }],
    [/with \.returns/, class A extends Entity { static api = { go: ovid.public() }; go() { return 1; } }],
    [/A\.typo is not a field/, class A extends Entity { go() { this.typo = 1; } }],
    [/A\.go has returned a promise/, class A extends Entity { go() { return Promise.reject(); } }],
    [/after expects a handler/, class A extends Entity { go() { this.after(1, () => {}); } }],
    [/invalid key 17/, class A extends Entity { go() { this.send(A, 17).go(); } }],
    [/query cannot use delete/, class A extends Entity { static api = { go: ovid.query() }; go() { this.delete(); } }],
  ];
  for (const [message, Class] of mistakes) {
    assert.throws(() => new ovid.Sandbox(Class, "a").call.go(), message);
  }
  class Fine extends Entity {
    static #step = 1;
    color = "#fff";
    #next() {
      return Fine.#step;
    }
    go() {
      this.color = `#${this.#next()}`;
    }
  }
  assert.equal(new ovid.Sandbox(Fine, "a").call.go(), null);
});

test("a timer sees its date, at whatever fraction of a microsecond it was set", () => {
  const due = new Date(1700000060000);
  class Alarm extends ovid.Entity {
    seen = 0;
    set() {
      this.after(due, this.ring);
    }
    ring() {
      this.seen = new Date(this.unixTime * 1000).getTime();
    }
    read() {
      return this.seen;
    }
  }
  for (let divisor = 1; divisor < 30; divisor++) {
    const sandbox = new ovid.Sandbox(Alarm, "a");
    sandbox.advance(2 / divisor);
    sandbox.call.set();
    sandbox.advance(60);
    assert.equal(sandbox.call.read(), due.getTime());
  }
});

test("a sandbox runs where performance.now is read-only", () => {
  const program = `import * as ovid from "${LIBRARY}";
    Object.defineProperty(Object.getPrototypeOf(performance), "now", { writable: false });
    new ovid.Sandbox(class Idle extends ovid.Entity { act() {} }, "k").call.act();`;
  const { status, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program]);
  assert.equal(status, 0, String(stderr));
});

test("a traceback has the causes of an error, and not the request that it carries", async () => {
  const { failure } = await import("../../../../src/sdk/js/ovid-library/errors.mjs");
  const cause = Object.assign(new Error("inner"), { code: "EPIPE", headers: { token: "s3cret" } });
  const { traceback } = failure((cause.cause = new Error("outer", { cause })));
  assert.match(traceback, /^Error: outer\n +at .*caused by Error: inner\n.*code: 'EPIPE'$/s);
  assert.doesNotMatch(traceback, /s3cret/);
});

test("a bracket in a literal or a comment does not hide the function around it", async () => {
  const { Script } = await import("../../../../src/sdk/js/ovid-library/taint.mjs");
  for (const statement of [
    "switch (true) { case /[(]/.test(a): }",
    "a++; /[{]/.test(a);",
    "x = a.of / 2; y = (b / 3);",
    "x = a?.in / (a / b);",
    "a = [/[(]/, a / 2, '{', (a) / 2]; // (\n",
    "a = `(${`[${{ a }.a}`}{${a}`; /* { */",
  ]) {
    const text = `function log(a) { ${statement} }`;
    const script = new Script(text);
    assert.equal(script.after(script.functionNamed("log").body), text.length, statement);
  }
});
