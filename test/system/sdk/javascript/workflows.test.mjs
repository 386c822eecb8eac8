// What is particular to workflows in JavaScript. ../../libraries has the cases of all languages.

import assert from "node:assert/strict";
import { randomUUIDv7 } from "node:crypto";
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { setImmediate, setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

import * as trips from "../../../../examples/trip/js/trip.mjs";
import * as ovid from "../../../../src/sdk/js/ovid.mjs";
import { start } from "./worker.mjs";

const FILE = fileURLToPath(import.meta.url);
const PROGRAM = fileURLToPath(new URL("flows.mjs", import.meta.url));
const FEATURES = ["tables", "workflows"];

const charge = ovid.task({ run: (_, cents) => cents, timeout: 1 });
ovid.serve(PROGRAM, { tasks: { charge } }); // This only names the task.

/** Returns a sandbox of a workflow whose function passes itself to `body`. */
function sandboxOf(body) {
  class Flow extends ovid.Workflow {
    static api = { tell: ovid.signal(["value", ovid.json]) };
    notes = [];
    async go(...args) {
      return await body(this, ...args);
    }
    tell(value) {
      return value;
    }
    async _pay(cents) {
      return await this.run(charge, cents);
    }
    async _check() {
      throw new ovid.Refused("no");
    }
  }
  return new ovid.Sandbox(Flow, "k");
}

/** Returns the text of the last line of this file that an error or a wait names. */
function lineIn(text) {
  const [, line] = [...text.matchAll(/\(workflows\.test\.mjs:(\d+)\)/g)].at(-1) ?? [];
  return readFileSync(FILE, "utf8").split("\n")[line - 1] ?? `no line in: ${text}`;
}

const SEVERAL = /this\.gather.*this\.first/;
const MISTAKES = [
  [SEVERAL, async (w) => await Promise.all([w.run(charge, 1), w.run(charge, 2)])],
  [SEVERAL, async (w) => await Promise.all([w.run(charge, 1)])],
  [SEVERAL, async (w) => await Promise.race([w.run(charge, 1), w.sleep(5)])],
  [SEVERAL, async (w) => await Promise.any([w.sleep(5), Promise.resolve()])],
  [SEVERAL, async (w) => await Promise.allSettled([1, 2].map(async (n) => await w.sleep(n)))],
  [SEVERAL, async (w) => [1, 2].forEach(async (n) => await w.run(charge, n))],
  [SEVERAL, async (w) => [1].forEach(async (n) => await w.run(charge, n))],
  [/even after return/, async (w) => w.run(charge, 1)],
  [/even after return/, async (w) => w.sleep(1)],
  [/try in place of then/, async (w) => await w.run(charge, 1).then(String)],
  [/try in place of then/, async (w) => await w.run(charge, 1).catch(String)],
  [/does not await a sleep/, async (w) => void w.sleep(5)],
  [/does not await the task charge/, async (w) => (w.run(charge, 1).succeeded() ? 1 : 2)],
  [/does not await an async helper/, async () => void (async () => {})()],
  [/has not read the task charge/, async (w) => void w.run(charge, 1)],
  [/foreign await/, async () => await new Promise(() => {})],
  [/foreign await/, async () => await new Promise((resolve) => setTimeout(resolve, 0))],
  [/foreign await/, async () => await new Promise(process.nextTick)],
  [/foreign await/, async () => await delay(0)],
  [/foreign await/, async () => await readFile(FILE)],
  [/foreign await/, async () => await { then() {} }],
  [/write this.gather\(\.\.\.handles\)/, async (w) => await w.gather([w.run(charge, 1)])],
  [/call a child workflow/, async (w) => await w.gather(w.run(charge, 1), w.sleep(5))],
  [/wait for 5 s.*use { timeout }/, async (w) => await w.first(w.run(charge, 1), w.sleep(5))],
  [/pass the signal itself/, async (w) => await w.first(w.receive(w.tell, { timeout: 1 }))],
  [/the task charge is used as a string/, async (w) => `id-${w.run(charge, 1)}`],
  [/return this.restart/, async (w) => void w.restart()],
  [/clock with Temporal.Now.instant/, async () => Temporal.Now.instant().toString()],
  [/clock with Temporal.Now.plainDateISO/, async () => Temporal.Now.plainDateISO("UTC").day],
  [/random value with randomUUIDv7/, async () => randomUUIDv7()],
];

for (const [message, body] of MISTAKES) {
  test(`a mistake fails the step, and its line is named: ${body}`, async () => {
    const flow = sandboxOf((w) => body(w).catch(() => "caught"));
    await assert.rejects(flow.call.go(), (error) => {
      assert.match(error.message, message);
      assert(lineIn(error.message).includes(String(body)), error.message);
      return true;
    });
    assert(!flow.exists);
  });
}

test("the stack of a handle leaves most of its frames to the author's packages", async (t) => {
  const { stackTraceLimit } = Error;
  t.after(() => Object.assign(Error, { stackTraceLimit }));
  Error.stackTraceLimit = 4;
  const body = async (w) => void w.run(charge, 1);
  await assert.rejects(sandboxOf(body).call.go(), ({ message }) => {
    assert(lineIn(message).includes(String(body)), message);
    return true;
  });
});

test("an answer and the result keep the type of a refusal", async () => {
  for (const Class of [ovid.TimedOut, ovid.Cancelled, ovid.Refused]) {
    const flow = sandboxOf(async (w) => await w.call(w.constructor, "child").go());
    await flow.call.go();
    await flow.answer(flow.calls[0][0], "child", "go", new Class("why"));
    await assert.rejects(flow.call.result(), { constructor: Class, message: "why" });
  }
});

test("an answer may have one object twice, as the result of a real call may", async () => {
  const flow = sandboxOf(async (w) => await w.call(w.constructor, "child").go());
  await flow.call.go();
  const seat = { row: 7 };
  await flow.answer(flow.calls[0][0], "child", "go", [seat, seat]);
  assert.deepEqual(await flow.call.result(), [{ row: 7 }, { row: 7 }]);
});

test("helpers that overlap or lack an await fail the step", async () => {
  for (const [message, body] of [
    [SEVERAL, async (w) => await Promise.all([w._pay(1), w._pay(2)])],
    [SEVERAL, async (w) => await Promise.race([w._pay(1), Promise.resolve()])],
    [/await each async helper/, async (w) => void w._pay(1)],
    [/await each async helper/, async (w) => w._pay(1) && (await w.sleep(1))],
    [/does not await an async helper/, async (w) => w._check() && (await w.sleep(1))],
    [/callback or a timer/, async (w) => await Promise.race([w._pay(1), delay(0)])],
    [/callback or a timer/, async (w) => await Promise.race([w._pay(1), readFile(FILE)])],
    [/callback or a timer/, async (w) => void setTimeout(() => w, 0)],
  ]) {
    await assert.rejects(sandboxOf(body).call.go(), message);
  }
});

test("two awaits are found even if both have their outcomes, however far apart", async () => {
  const flow = sandboxOf(async (w) => {
    const paid = w.run(charge, 1);
    const after = async (microtasks) => {
      for (let count = 0; count < microtasks; count++) await null;
      await paid;
    };
    await paid;
    await Promise.all([after(0), after(500)]);
  });
  await flow.call.go();
  await assert.rejects(flow.finish(charge, 1), SEVERAL);
});

test("helpers, generators and promises that need no I/O are fine", async () => {
  const flow = sandboxOf(async (w) => {
    async function* payments() {
      for (const cents of [1, 2]) yield await w._pay(cents);
    }
    const handleOf = (cents) => w.run(charge, cents);
    const passOn = async () => w._pay(4);
    for await (const paid of payments()) w.notes.push(paid);
    w.notes.push(await handleOf(3), await passOn(), await Promise.resolve(5));
    w.notes.push(await w._check().catch(({ message }) => message), await w.gather());
  });
  await flow.call.go();
  for (const cents of [1, 2, 3, 4]) await flow.finish(charge, cents);
  assert.deepEqual(flow.state.notes, [1, 2, 3, 4, 5, "no", []]);
  assert.equal(await flow.call.result(), null);
});

test("a promise that a decorator leaves before the function begins is a mistake", async () => {
  class Flow extends ovid.Workflow {
    async go() {}
  }
  const apply = (...call) => (new Promise(() => {}), Reflect.apply(...call));
  Flow.prototype.go = new Proxy(Flow.prototype.go, { apply });
  await assert.rejects(new ovid.Sandbox(Flow, "k").call.go(), ({ message }) => {
    return /does not await/.test(message) && /const apply/.test(lineIn(message));
  });
});

test("a loop that catches everything fails, and does not hang", async () => {
  const repeated = (action) => async (w) => {
    const paid = w.run(charge, 1);
    await paid.succeeded();
    for (;;) {
      try {
        await action(w, paid);
      } catch {
        continue;
      }
    }
  };
  for (const [message, body] of [
    [/needs a timeout/, repeated((w) => w.receive(w.tell))],
    [/invalid key/, repeated((w) => w.call(trips.Seats, "").reserve())],
    [/cannot use after/, repeated((w) => w.after(1) ?? w.sleep(1))],
    [/journal is full.*restart/, repeated((w) => w.sleep(1))],
    [/times in one step/, repeated((w, paid) => paid)],
  ]) {
    const flow = sandboxOf(body);
    await flow.call.go();
    await flow.call.cancel();
    await assert.rejects(flow.finish(charge, 1), message);
  }
  const spinning = sandboxOf(async (w) => {
    while (w.now < 1);
  });
  await assert.rejects(spinning.call.go(), /journal is full/);
});

test("a wait, an unread handle of an earlier step and GaveUp name their lines", async () => {
  const flow = sandboxOf(async (w) => {
    w.run(charge, 77);
    await w.sleep(new Date(1.7e12 + 60_000));
  });
  await flow.call.go();
  assert.match(flow.awaited, /^60 s /);
  assert.match(lineIn(flow.awaited), /await w.sleep/);
  await assert.rejects(flow.advance(60), ({ message }) => /charge, 77/.test(lineIn(message)));

  const limited = ovid.task({ run() {}, timeout: 1, attempts: 1 });
  const giving = sandboxOf(async (w) => await w.run(limited));
  await giving.call.go();
  await assert.rejects(giving.giveUp(limited), (error) => {
    const place = /workflows\.test\.mjs:\d+/.exec(error.stack);
    return error instanceof ovid.GaveUp && /w.run\(limited/.test(lineIn(`(${place})`));
  });
});

test("results and arguments keep their classes, and no change reaches the journal", async () => {
  const flow = sandboxOf(async (w, days) => {
    const paid = w.run(charge, 1);
    days.add(days.size);
    (await paid).set("a", (await paid).size);
    const told = await w.receive(w.tell, { timeout: 5 });
    told.push(told.length);
    await w.sleep(1);
    return [days, await paid, told];
  });
  await flow.call.go(new Set([new Date(0)]));
  await flow.finish(charge, new Map([[-0.5, undefined]]));
  await flow.call.tell([-0]);
  await flow.advance(1);
  const expected = [new Set([new Date(0), 1]), new Map([[-0.5, undefined]]), [-0, 1]];
  assert.deepEqual(await flow.call.result(), expected);
});

test("a field that is undefined stays so after a restart", async () => {
  const flow = sandboxOf(async (w, isSecond) => {
    if (isSecond) return await w.sleep(1);
    w.notes = undefined;
    return w.restart(true);
  });
  await flow.call.go();
  await flow.advance(1);
  assert.deepEqual(flow.state, { notes: undefined });
});

test("a handle cannot be used in a later step", async () => {
  let kept;
  const flow = sandboxOf(async (w) => {
    const paid = w.run(charge, 1);
    kept ??= paid;
    try {
      await kept;
    } catch {
      await paid;
    }
  });
  await flow.call.go();
  await assert.rejects(flow.finish(charge, 1), /a handle is used outside of the step/);
});

test("a dropped replay can be collected", async () => {
  setFlagsFromString("--expose-gc");
  const references = [];
  const flow = sandboxOf(async (w) => {
    const local = {};
    references.push(new WeakRef(w), new WeakRef(local));
    for (let count = 0; count < 5; count++) await w._pay(count);
    return local;
  });
  await flow.call.go();
  for (let count = 0; count < 3; count++) await flow.finish(charge, count);
  await setImmediate();
  runInNewContext("gc")();
  assert.deepEqual(
    references.map((each) => each.deref()),
    Array(8).fill(undefined),
  );
});

test("sandboxes run side by side, but the steps of one must be awaited", async () => {
  const flows = [1, 2, 3].map((cents) => sandboxOf((w) => w._pay(cents)));
  await Promise.all([delay(1), ...flows.map((flow) => flow.call.go())]);
  await Promise.all(flows.map((flow, index) => flow.finish(charge, index)));
  assert.deepEqual(await Promise.all(flows.map((flow) => flow.call.result())), [0, 1, 2]);
  const hasty = sandboxOf((w) => w._pay(1));
  const begun = hasty.call.go();
  await assert.rejects(hasty.call.cancel(), /await it first/);
  await begun;
});

test("a trip whose charge gives up is refunded, and releases its seats", async () => {
  const { charge, FakePayments, refund, Seats, Trip } = trips;
  const trip = new ovid.Sandbox(Trip, "17");
  await trip.call.book("LH1", "H7");
  assert.deepEqual(trip.calls, [
    [Seats, "LH1", "reserve"],
    [Seats, "H7", "reserve"],
  ]);
  for (const key of ["H7", "LH1"]) await trip.answer(Seats, key, "reserve");
  assert.match(trip.awaited, /^the signal approve for 3600 s \(trip.mjs:\d+\)$/);
  assert.equal(await trip.call.approve(450), true);
  trip.outside(FakePayments, { charges: { 17: 450 } });
  await trip.giveUp(charge);
  await trip.attempt(refund);
  assert.deepEqual(trip.outside(FakePayments).charges, {});
  assert.deepEqual(trip.sends, [
    [Seats, "LH1", "release"],
    [Seats, "H7", "release"],
  ]);
  await assert.rejects(trip.call.result(), new ovid.Refused("the payment failed"));
});

test("an invalid class is rejected with the reason", () => {
  class Base extends ovid.Workflow {
    async go() {}
  }
  const classes = [
    [/needs one async method, but has none/, class extends ovid.Workflow {}],
    [
      /but has also and go/,
      class extends Base {
        async also() {}
      },
    ],
    [
      /cannot have a period/,
      class extends Base {
        static storedNames = { go: "old.go" };
      },
    ],
    [
      /ovid.signal or ovid.query/,
      class extends Base {
        plain() {}
      },
    ],
    [
      /every workflow has it/,
      class extends Base {
        cancel_() {}
      },
    ],
    [
      /hides a member of Workflow/,
      class extends Base {
        version = 1;
      },
    ],
    [
      /is a table/,
      class extends Base {
        rows = new ovid.Table();
      },
    ],
    [
      /retention/,
      class extends Base {
        static retention = "1d";
      },
    ],
    [
      /it cannot wait/,
      class extends Base {
        static api = { go: ovid.signal() };
      },
    ],
    [
      /only a workflow has signals/,
      class extends ovid.Entity {
        static api = { a: ovid.signal() };
        a() {}
      },
    ],
  ];
  for (const [message, Class] of classes)
    assert.throws(() => new ovid.Sandbox(Class, "k"), message);
});

const request = (entity_type, method, args, more) => ({
  ...{ type: "handle", cause: "send", entity_type, entity_key: "k", method, level: 5 },
  ...{ arguments: JSON.stringify(args), state: null, state_version: 1, now: 0, unix_time: 0 },
  ...more,
});
const placing = request("Order", "place", ["1970-01-01T00:00:00Z"], { cause: "call" });
const paying = (state) => request("Order", "#reply", [{ result: 1 }, 1, ""], { state });

test("a worker answers in order, while replays and reads of tables alternate", async (t) => {
  const worker = await start(t, "handlers", PROGRAM, FEATURES);
  assert(worker.hello.constants.includes(4321));
  worker.answer = ({ key }) => ({ entries: [[key, "7", 1]] });
  const reading = request("Ledger", "read", ["a"], { cause: "query", state: '{"rows":"<table>"}' });
  const replies = [];
  const requests = Array.from({ length: 60 }, (_, at) => (at % 2 ? reading : placing));
  await Promise.all(requests.map(async (each) => replies.push(await worker.ask(each))));
  assert.deepEqual(
    replies.map(({ id, result }) => [id, result]),
    requests.map((_, at) => [at + 1, at % 2 ? '{"a":7}' : "null"]),
  );
});

test("a call gets a stored value, and a send ignores what is returned", async (t) => {
  const worker = await start(t, "handlers", PROGRAM, FEATURES);
  worker.answer = ({ key }) => ({ entries: [[key, "7", 1]] });
  const reply_to = { entity_type: "Order", entity_key: "k", context: '[0,""]' };
  const call = (method, ...args) => worker.ask(request("Ledger", method, args, { reply_to }));
  const date = '{"$date":"1970-01-01T00:00:00.000Z","$ovid":-0.0}';
  assert.equal((await call("dates")).result, `{"$map":[[1,${date}]],"$ovid":-0.0}`);
  assert.equal((await call("labels")).result, '{"$ovid":-0.0,"$set":["a"]}');
  assert.equal((await call("read", "a")).result, '{"$map":[["a",7]],"$ovid":-0.0}');
  assert.match((await call("unstorable")).error, /result of Ledger.unstorable/);
  assert.equal((await worker.ask(request("Ledger", "unstorable", []))).result, "null");
  assert.match((await worker.ask(request("Ledger", "read", ["a"]))).invalid, /cannot reach/);
});

test("new code replays with upgraded fields, reordered maps and explicit defaults", async (t) => {
  const { state } = await (await start(t, "handlers", PROGRAM, FEATURES)).ask(placing);
  process.env.VARIANT = "later";
  const later = await start(t, "handlers", PROGRAM, FEATURES);
  delete process.env.VARIANT;
  const paid = await later.ask(paying(state));
  const { runs, "#workflow": record } = JSON.parse(paid.state);
  assert.deepEqual([runs, record.fields, record.version], [102, { runs: 101 }, 1]);

  const raced = { ...paying(state), entity_key: "raced" };
  assert.match((await later.ask(raced)).error, SEVERAL);
  assert.match((await later.ask({ ...raced, type: "decode" })).error, SEVERAL);

  const timeout = { entity_type: "Order", entity_key: "k", method: "#timeout", arguments: "[2]" };
  const end = await later.ask(
    request("Order", "#timeout", [2], { state: paid.state, state_version: 2 }),
  );
  const asked = request("Order", "result", [], { cause: "query", state: end.state });
  assert.equal((await later.ask(asked)).result, '"1970-01-01T00:00:00.000Z"');
  const holdsFor = async ({ state }) => {
    const entities = [{ entity_type: "Order", entity_key: "k", state, state_version: 2 }];
    return (await later.ask({ type: "check", check: 0, world: { entities, timers: [timeout] } }))
      .holds;
  };
  assert.deepEqual([await holdsFor(paid), await holdsFor(end)], [false, true]);
});

test("the checksums of stored journals stay the same", async (t) => {
  const worker = await start(t, "handlers", PROGRAM, FEATURES);
  const { state } = await worker.ask(request("Pinned", "go", []));
  const sums = JSON.parse(state)["#workflow"].journal.map(({ sum }) => sum);
  assert.deepEqual(sums, [3012231030, 1544402559, 1240083283, 1489571454, 3754136797]);
});

test("a worker skips only the large arguments that it has verified", async (t) => {
  const worker = await start(t, "handlers", PROGRAM, FEATURES);
  const { state } = await worker.ask(request("Chat", "go", ["large".repeat(300), "small"]));
  const errorAfter = async (changed, more) => {
    const other = { state: state.replace(changed, "other"), ...more };
    return (await worker.ask(request("Chat", "#reply", [{ result: 1 }, 0, ""], other))).error;
  };
  assert.match(await errorAfter("large"), /other arguments/);
  assert.equal(await errorAfter("nothing"), undefined);
  assert.equal(await errorAfter("large"), undefined);
  assert.match(await errorAfter("small"), /other arguments/);
  for (const more of [{ entity_key: "j" }, { in_test: true }, { type: "decode" }]) {
    assert.match(await errorAfter("large", more), /other arguments/);
  }
});

test("an object in a schema may gain a property with a default", async (t) => {
  const worker = await start(t, "handlers", PROGRAM, FEATURES);
  const { state } = await worker.ask(request("Checkout", "go", [[{}]]));
  process.env.VARIANT = "later";
  const later = await start(t, "handlers", PROGRAM, FEATURES);
  delete process.env.VARIANT;
  const replay = (state) =>
    later.ask(request("Checkout", "#reply", [{ result: 1 }, 0, ""], { state }));
  assert.equal((await replay(state)).error, undefined);
  assert.match((await replay(state.replace('"count":1', '"count":2'))).error, /other arguments/);
});

test("a changed default does not reach a workflow that has started or restarted", async () => {
  for (const args of [[], [true]]) {
    const size = ovid.withDefault(ovid.integer, 1);
    const options = ovid.withDefault(ovid.object({ size }), {});
    class Sized extends ovid.Workflow {
      static api = {
        go: ovid
          .public(["again", ovid.optional(ovid.boolean)], ["count", size], ["options", options])
          .returns(ovid.json),
      };
      async go(again, count, options) {
        if (again) return this.restart();
        await this.sleep(1);
        return [again === undefined, count, options];
      }
    }
    const sandbox = new ovid.Sandbox(Sized, "k");
    await sandbox.call.go(...args);
    size.default = 2;
    await sandbox.advance(1);
    assert.deepEqual(await sandbox.call.result(), [true, 1, { size: 1 }]);
  }
});

test("an existing parameter may gain a default", async () => {
  const one = ovid.withDefault(ovid.integer, 1);
  const deskWith = (count) =>
    class Desk extends ovid.Entity {
      static api = { add: ovid.public(["count", count], ["times", one]) };
      add() {}
    };
  const replayWith = async (...later) => {
    let [Desk, args] = [deskWith(ovid.integer), [1]];
    const sandbox = sandboxOf(async (w) => {
      w.send(Desk, "d").add(...args);
      await w.sleep(1);
    });
    await sandbox.call.go();
    [Desk, args] = [deskWith(one), later];
    await sandbox.advance(1);
  };
  for (const args of [[], [1], [1, 1]]) await replayWith(...args);
  for (const args of [[2], [1, 2]]) await assert.rejects(replayWith(...args), /other arguments/);
});

test("a restart may not pass an argument that its schema would transform again", async () => {
  const shape = () => ({ type: "object" });
  const validate = (plan) => ({ value: { ...plan, price: plan.price * 100 } });
  const standard = { version: 1, validate, jsonSchema: { input: shape, output: shape } };
  const billed = async (next) => {
    class Plan extends ovid.Workflow {
      static api = { bill: ovid.public(["plan", { "~standard": standard }]) };
      async bill(plan) {
        return plan.left > 0 ? this.restart(next(plan)) : undefined;
      }
    }
    await new ovid.Sandbox(Plan, "k").call.bill({ price: 9, left: 1 });
  };
  await billed((plan) => ({ price: plan.price / 100, left: 0 }));
  await assert.rejects(
    billed((plan) => ({ ...plan, left: 0 })),
    /own argument plan to restart \(workflows.test.mjs:\d+\); its schema would transform it again/,
  );
});
