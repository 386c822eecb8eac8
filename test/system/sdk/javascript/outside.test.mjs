// Tests what src/sdk/js/ovid.mjs gives a search: outside services and their fakes, and constants.

import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { fileURLToPath } from "node:url";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";
import { charge, Customer, FakeBank } from "./billing.mjs";
import { start } from "./worker.mjs";

const PROGRAM = fileURLToPath(new URL("outside.mjs", import.meta.url));
const LIBRARY = fileURLToPath(new URL("../../../../src/sdk/js", import.meta.url));

const request = (type, body, port = 0) => ({
  type,
  name: "act",
  arguments: JSON.stringify([body, port]),
  task_id: "9",
  attempt: 1,
  entity_key: "a",
});

/** Starts a server that counts its connections. */
async function listen(t) {
  const server = createServer((socket) => {
    server.count++;
    socket.destroy();
  });
  server.count = 0;
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server;
}

test("a worker runs bodies against fakes", async (t) => {
  const { ask, hello } = await start(t, "handlers", PROGRAM);
  const attempt = (body, more) => ask({ ...request("attempt", body), ...more });
  const items = ({ calls }) => calls.map(({ state }) => JSON.parse(state).items);

  await t.test("describes its uses, and tells an older Ovid what it needs", async () => {
    assert.deepEqual([hello.tasks[0].uses, hello.tasks[1].uses], [["FakeStore"], []]);
    assert.match((await ask(request("fake", "add"))).error, /task act.* needs Ovid 0\.6\.0/);
  });

  await t.test("reports each call, and keeps nothing", async () => {
    const { result, calls } = await attempt("chain", { fakes: { FakeStore: '{"items":[0]}' } });
    assert.equal(result, '"RangeError: full"');
    const fake = "FakeStore";
    assert.deepEqual(calls, [
      { fake, request: "add(1)", reply: "2", state: '{"items":[0,1]}' },
      { fake, request: "addAndFail(2)", reply: "RangeError: full", state: '{"items":[0,1,2]}' },
    ]);
    assert.deepEqual(items(await attempt("add")), [[1]]);
    assert.equal((await attempt("sync")).result, "2");
    assert.equal((await attempt("alias")).result, "[{},2]");
  });

  await t.test("gives each concurrent call a state, also after a failure", async () => {
    assert.deepEqual(items(await attempt("all")), [[1], [1, 2], [1, 2, 3]]);
    const failed = await attempt("fail");
    assert.match(failed.error, /^RangeError: full \(outside\.mjs:\d+\)$/);
    assert.equal(failed.mistake, undefined);
    assert.deepEqual(items(failed), [[1], [1, 2]]);
  });

  await t.test("takes the time and random numbers from the request", async () => {
    const reply = await attempt("draw", { choices: [3], now: 2, unix_time: 7 });
    assert.deepEqual([reply.result, reply.choices, reply.used_time], ["[3,2,7]", [5], true]);
    assert.deepEqual(items(await attempt("date", { repeats: true })), [[false]]);
    assert.deepEqual(items(await attempt("date")), [[true]]);
    assert.equal((await attempt("sleep")).result, "100000");
  });

  await t.test("names a mistake, even if the body catches it", async () => {
    for (const [body, text] of [
      ["unlisted", /FakeStore, which is not in its uses \(outside\.mjs:\d+\)$/],
      ["missing", /remove, but FakeStore has no such method/],
      ["field", /items, but FakeStore has no such method/],
      ["endless", /over 1,000 calls/],
      ["unstorable", /items\[0\] is an instance of WeakSet/],
      ["assertion", /assertion of FakeStore\.verify: .*empty/],
      ["nested", /a fake that uses the service/],
      ["unawaited", /has not awaited FakeStore\.add; .*sync: true/],
      ["stalled", /can never happen/],
      ["stalled", /can never happen/],
    ]) {
      assert.match((await attempt(body)).mistake, text);
    }
    const { mistake } = await attempt("add", { fakes: { FakeStore: '{"old":1}' } });
    assert.match(mistake, /lacks the stored field old/);
  });

  await t.test("keeps a body from the network and from processes", async (t) => {
    const server = await listen(t);
    for (const [text, ...bodies] of [
      [/has called fetch/, "fetch"],
      [/has opened a socket/, "earlyFetch", "http", "webSocket", "connect", "listen", "datagram"],
      [/has looked up a host/, "lookup"],
      [/has started a process/, "execFile", "execSync", "spawnSync", "execve"],
    ]) {
      for (const body of bodies) {
        const { mistake } = await ask(request("attempt", body, server.address().port));
        assert.match(String(mistake), text, body);
      }
    }
    assert.equal((await attempt("print")).result, "null");
    assert.equal(server.count, 0);
  });

  await t.test("keeps a handler from an outside service", async () => {
    const put = { entity_type: "Shelf", entity_key: "a", method: "place", arguments: "[1]" };
    const { error } = await ask({ type: "handle", cause: "call", ...put });
    assert.match(error, /only the body of a task can use/);
  });

  await t.test("shows fakes to checks, which cannot change them", async () => {
    const check = (index, world) => ask({ type: "check", check: index, world });
    const { holds, read, calls_read: callsRead } = await check(0, {});
    assert.deepEqual([holds, read, callsRead], [true, ["fakes"], undefined]);
    const fakes = [{ entity_type: "FakeStore", state: '{"items":[1]}' }];
    assert.equal((await check(0, { fakes })).holds, false);
    assert.match((await check(1, { fakes })).error, /not extensible/);
  });

  await t.test("says which calls a check reads, and omits those that no longer fit", async () => {
    const call = { entity_type: "Shelf", method: "place", arguments: "[1]", result: "null" };
    const changes = [{}, { method: "gone" }, { entity_type: "Gone" }, { arguments: '["1"]' }];
    const calls = changes.map((change) => ({ ...call, ...change }));
    const reply = await ask({ type: "check", check: 2, world: { calls } });
    assert.equal(reply.holds, true);
    assert.deepEqual(reply.calls_read, [{ entity_type: "Shelf", method: "place", refused: false }]);
  });

  await t.test("passes on a workload's idempotency key", async () => {
    const round = (round) => ask({ type: "workload", caller: 1, round });
    assert.equal((await round(1)).calls[0].idempotency_key, "once");
    assert.match((await round(2)).error, /invalid idempotency key ''/);
  });
});

test("a box creates the real service once, and a sleep ends at a cancellation", async (t) => {
  const { ask } = await start(t, "tasks", PROGRAM);
  const run = (body) => ask(request("task", body));
  assert.match((await run("add")).error, /^Error: not yet \(outside\.mjs:\d+\)$/);
  const replies = await Promise.all(["add", "add", "sync", "nap"].map(run));
  const results = replies.map(({ result }) => JSON.parse(result));
  assert.deepEqual(results, ["real 2", "real 2", 1, true]);
  const watched = run("watch");
  ask({ type: "cancel", task_id: "9" });
  assert.equal((await watched).result, "false");
});

test("a sandbox repeats an attempt, cuts it off, and runs it late", async () => {
  const customer = new ovid.Sandbox(Customer, "a");
  const seen = () => {
    const { moved, receipts } = customer.outside(FakeBank);
    return [moved, receipts, customer.state.paid, customer.tasks.length];
  };
  customer.call.bill(5);
  await assert.rejects(customer.lateAttempt(charge), /no ended run/);
  await customer.attempt(charge, { stopAfter: 0 });
  assert.deepEqual(seen(), [0, 0, 0, 1]);
  await customer.attempt(charge, { stopAfter: 1 });
  assert.deepEqual(seen(), [5, 0, 0, 1]);
  await customer.attempt(charge, { lost: true });
  assert.deepEqual(seen(), [5, 1, 0, 1]);
  assert.equal(await customer.attempt(charge), true);
  assert.deepEqual(seen(), [5, 2, 5, 0]);
  await customer.lateAttempt(charge);
  assert.deepEqual(seen(), [5, 3, 5, 0]);

  customer.call.bill(5);
  customer.outside(FakeBank, { isDown: true });
  await assert.rejects(customer.attempt(charge), /down/);
  customer.outside(FakeBank, { isDown: false });
  await customer.attempt(charge);
  assert.deepEqual(seen(), [10, 4, 10, 0]);
  customer.call.bill(9000);
  assert.ok((await customer.attempt(charge)) instanceof ovid.Refused);
  assert.throws(() => (customer.outside(FakeBank).keys.new = true), TypeError);
});

test("a sandbox guards only the body, and gives up after the last attempt", async (t) => {
  class Starter extends ovid.Entity {
    reason = "";
    go() {
      this.run(task).onRefusal(this.failed);
    }
    failed(reason) {
      this.reason = reason;
    }
  }
  let body = ({ attempt }) => Promise.reject(new Error(`number ${attempt}`));
  const task = ovid.task({ run: (attempt) => body(attempt), timeout: 1, attempts: 2, uses: [] });
  const sandbox = new ovid.Sandbox(Starter, "a");
  sandbox.call.go();
  await assert.rejects(sandbox.attempt(task), /number 1/);
  await assert.rejects(sandbox.attempt(task), /number 2/);
  assert.equal(sandbox.state.reason, "gave up after 2 failed attempts: Error: number 2");

  const socket = connect((await listen(t)).address().port, "127.0.0.1");
  t.after(() => socket.destroy());
  await once(socket, "connect");
  body = () => socket.write("charge");
  const late = sandbox.lateAttempt(task);
  await Promise.all([
    assert.rejects(sandbox.lateAttempt(task), /await it first/),
    assert.rejects(late, /has written to a socket/),
  ]);
});

test("mistakes in the declaration of a service are named", () => {
  const bank = ovid.outside({}, { fake: FakeBank });
  const task = (options) => ovid.task({ run() {}, timeout: 1, ...options });
  assert.throws(() => ovid.outside({}), /expected a subclass of ovid\.Fake/);
  assert.throws(() => ovid.outside("url", { fake: FakeBank }), /expects an object/);
  assert.throws(() => task({ uses: [FakeBank] }), /results of ovid\.outside/);
  assert.throws(() => task({ uses: [bank], fake: [true] }), /both/);
  assert.throws(() => bank.charge, /only the body of a task/);
});

test("the constants are the numbers of the application's own code", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "ovid-test-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const write = (name, text) => writeFileSync(join(directory, name), text);
  cpSync(LIBRARY, directory, { recursive: true });
  write(
    "main.mjs",
    `import * as ovid from "./ovid.mjs";
    import { DAY } from "./units.mjs";
    class FakeBank extends ovid.Fake { limit = 901; }
    const bank = ovid.outside({}, { fake: FakeBank });
    const pay = ovid.task({ run: (_, cents) => cents > 5_000, timeout: 902, uses: [bank] });
    const mail = ovid.task({ run: () => 903, timeout: 1, fake: [904] });
    const helper = (x1) => [x1 / 4 * 3, x1 - 7, -8, .5, 0x10, 2 ** 10, 1e999]; // 905
    class A extends ovid.Entity {
      go(x) { /* 906 */
        this.after(30 * DAY, this.go, "907 \\" 908", '909', /910["'/]/,
          \`911 \${{ a: 12 }.a} 912\`);
        return x / 13 / x;
      }
    }
    const small = ovid.invariant(() => 913 > 0);
    function workload() { return 914; }
    ovid.serve(import.meta.url, {
      entities: { A }, tasks: { pay, mail }, checks: { small }, workload, codeVersion: 915 });`,
  );
  const constants = async (more) => {
    write("units.mjs", `export const DAY = 24 * 60 * 60; ${more}`);
    return (await start(t, "handlers", join(directory, "main.mjs"))).hello.constants;
  };
  const expected = [-8, 0.5, 3, 4, 7, 12, 13, 16, 1024, 5000, 86400, 2592000];
  assert.deepEqual(await constants(""), expected);
  const many = await constants(`[${Array.from({ length: 300 }, (_, at) => at + 0.25)}]`);
  assert.equal(many.length, 200);
  assert.ok(expected.every((each) => many.includes(each)));
});
