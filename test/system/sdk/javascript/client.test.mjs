// Tests what only JavaScript's client has; ../../libraries/clients_test.py has the common rules.
// The arguments are the address of a gateway of mirror.mjs, a timeout in seconds that only a
// failing test reaches, and a certificate and its key.

import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import test from "node:test";
import { inspect } from "node:util";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";
import { CASES, Mirror, Reminder } from "./mirror.mjs";

const [address, seconds, ...files] = process.argv.slice(2);
const TIMEOUT = Number(seconds);
const [cert, key] = files.map((file) => readFileSync(file));
const real = ovid.connect(address, { timeout: TIMEOUT });

/** Returns the address of a mock gateway, which ends with the test. */
async function serve(context, handle, server = http.createServer()) {
  server.on("request", (_, response) => response.setHeader("Content-Type", "application/json"));
  await once(server.on("request", handle).listen(0, "127.0.0.1"), "listening");
  context.after(() => {
    server.close();
    server.closeAllConnections();
  });
  return `127.0.0.1:${server.address().port}`;
}

/** Returns a client whose gateway emits `request` and `close`, and writes only the events. */
async function held(context, events) {
  const gateway = new EventEmitter();
  const address = await serve(context, (_, response) => {
    if (events) response.writeHead(200, { "Content-Type": "text/event-stream" }).write(events);
    response.on("close", () => gateway.emit("close"));
    gateway.emit("request");
  });
  return [ovid.connect(address, { timeout: TIMEOUT }), gateway];
}

test("every typed value arrives and returns exactly", async () => {
  for (const [name, [, values]] of Object.entries(CASES)) {
    for (const method of [`query_${name}`, `public_${name}`]) {
      for (const value of values) {
        assert.deepEqual((await real.call(Mirror, "k")[method](value)).value, value, method);
      }
    }
  }
  assert.deepEqual(await real.call(Mirror, "k").query_count(), { value: 7 });
  assert.equal(await real.call(Mirror, "k").cancel_(), "cancelled");
});

test("every key arrives exactly", async () => {
  for (const key of [".", "..", "a/../b", "/", "%2F", "a?b#c", "\\", " é+ "]) {
    assert.equal(await real.call(Mirror, key).ownKey(), key);
  }
});

test("idempotency keys that differ stay different", async () => {
  for (const idempotencyKey of ["a", '"a"', " a", "a ", "é", "ǩ"]) {
    const mirror = real.call(Mirror, "keys", { idempotencyKey });
    assert.deepEqual(await mirror.public_text(idempotencyKey), { value: idempotencyKey });
    await assert.rejects(mirror.public_text("other"), ovid.InvalidCall);
  }
});

test("a workflow is started, signalled, cancelled and waited for", async () => {
  const reminder = real.call(Reminder, "1", { wait: TIMEOUT });
  assert.equal(await reminder.begin(), null);
  const result = reminder.result();
  assert.equal(await reminder.set(new Date(5)), true);
  assert.deepEqual(await result, new Date(5));
  const cancelled = real.call(Reminder, "2", { wait: TIMEOUT });
  await cancelled.begin();
  assert.equal(await cancelled.cancel(), true);
  await assert.rejects(cancelled.result(), ovid.Refused);
});

test("what cannot arrive exactly is not sent", async (context) => {
  const client = ovid.connect(await serve(context, () => assert.fail("a request has arrived")));
  const mirror = client.call(Mirror, "k");
  for (const [call, message] of [
    [() => mirror.nullableText(null), /value is null, which a URL cannot express/],
    [() => mirror.public_text(1), /value is 1; expected string/],
    [() => mirror.query_text("\ud800"), /^Mirror.query_text: value has a lone surrogate/],
    [() => mirror.public_text({ f: NaN }), /^Mirror.public_text: value.f is NaN/],
    [() => mirror.public_text("a".repeat(2 ** 20)), /exceed 1 MiB/],
    [() => mirror.internal(), /no client can call it/],
    [() => client.call(Mirror, "").ownKey(), /invalid key/],
    [() => client.queryByName("A", "k", "b", { c: null }), /c is null/],
    [() => client.queryByName("A", "k", "b", { wait: 1 }), /pass it as an option/],
  ]) {
    await assert.rejects(call, { name: "InvalidCall", message });
  }
});

test("a call by name keeps big integers, and a typed one new properties", async (context) => {
  const client = ovid.connect(await serve(context, (request, response) => request.pipe(response)));
  const args = { big: [-(2n ** 64n)], text: "12345678901234567890", real: 1e20, small: 1 };
  assert.deepEqual(await client.callByName("A", "k", "b", args), args);
  class A extends ovid.Entity {
    static api = { b: ovid.public(["c", ovid.integer]).returns(ovid.object({})) };
    b() {}
  }
  assert.deepEqual(await client.call(A, "k").b(1), { c: 1 });
});

test("an abort closes the connection, and leaves only a sent call unknown", async (context) => {
  const [client, gateway] = await held(context);
  const early = client.call(Mirror, "k", { signal: AbortSignal.abort() }).cancel_();
  await assert.rejects(early, { name: "AbortError" });
  for (const [method, expected] of [
    ["cancel_", { name: "OutcomeUnknown", idempotencyKey: "mine" }],
    ["ownKey", { name: "AbortError" }],
  ]) {
    const controller = new AbortController();
    const options = { signal: controller.signal, idempotencyKey: "mine", wait: Infinity };
    gateway.once("request", () => controller.abort());
    const call = client.call(Mirror, "k", options)[method]();
    await Promise.all([assert.rejects(call, expected), once(gateway, "close")]);
  }
});

test("the call after an abort avoids the address that has not replied", async (context) => {
  for (const method of ["cancel_", "ownKey"]) {
    const [controller, hosts] = [new AbortController(), []];
    const handle = ({ headers }, response) =>
      hosts.push(headers.host) === 1 ? controller.abort() : response.end('"k"');
    const client = ovid.connect([await serve(context, handle), await serve(context, handle)]);
    await assert.rejects(client.call(Mirror, "k", { signal: controller.signal })[method]());
    assert.equal(await client.call(Mirror, "k")[method](), "k");
    assert.notEqual(hosts[1], hosts[0]);
  }
});

test("errors speak of the client's functions and options", async () => {
  for (const [call, message] of [
    [() => real.callByName("Mirror", "k", "ownKey"), /^Mirror.ownKey: .* use queryByName/],
    [() => real.queryByName("Mirror", "k", "cancel"), /^Mirror.cancel: .* use callByName/],
    [() => real.call(Mirror, "k", 5).ownKey(), /Mirror.ownKey expects an object with options/],
    [async () => real.stream(Mirror, "k", null).ownKey(), /expects an object with options/],
    [() => real.call(Mirror, "k", { timeout: "5" }).ownKey(), /timeout is '5'/],
    [async () => ovid.connect([8081]), /address 1 is invalid/],
  ]) {
    await assert.rejects(call, { message });
  }
});

test("a stream that waits for a result can be ended in three ways", async (context) => {
  const [client, gateway] = await held(context, 'data: "k"\r\n\r\n');
  const controller = new AbortController();
  for (const [end, expected] of [
    [(stream) => stream.return(), "done"],
    [() => controller.abort(), "AbortError"],
    [() => client.close(), "done"],
  ]) {
    const signal = controller.signal.aborted ? undefined : controller.signal;
    const stream = client.stream(Mirror, "k", { signal }).ownKey();
    assert.equal((await stream.next()).value, "k");
    const outcome = stream.next().then(
      ({ done }) => done && "done",
      ({ name }) => name,
    );
    end(stream);
    assert.equal((await Promise.all([outcome, once(gateway, "close")]))[0], expected);
  }
  await assert.rejects(client.call(Mirror, "k").cancel_(), ovid.NotExecuted);
});

test("a slow reply counts although later attempts have begun", async (context) => {
  const responses = [];
  const handle = (_, response) => responses.push(response) === 2 && responses[0].end('"first"');
  const client = ovid.connect([await serve(context, handle), await serve(context, handle)]);
  assert.equal(await client.call(Mirror, "k").ownKey(), "first");
});

test("a call to a server with an untrusted certificate is not executed", async (context) => {
  const handle = ({ headers }, response) => response.end(JSON.stringify(headers.authorization));
  const url = `https://${await serve(context, handle, https.createServer({ cert, key }))}`;
  const call = ovid.connect(url, { timeout: 2 }).call(Mirror, "k").cancel_();
  await assert.rejects(call, { name: "NotExecuted", message: /certificate/ });
  const client = ovid.connect(url, { token: "secret", tls: { ca: cert } });
  assert.equal(await client.call(Mirror, "k").cancel_(), "Bearer secret");
  assert.doesNotMatch(inspect(client, { depth: 9, showHidden: true }), /secret/);
});
