// The application with outside services that outside.test.mjs talks to.

import assert from "node:assert/strict";
import { execFile, execSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { get } from "node:http";
import { createRequire } from "node:module";
import { connect, createServer } from "node:net";
import { promisify } from "node:util";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

const { spawnSync } = createRequire(import.meta.url)("node:child_process");
const earlyFetch = fetch;

class FakeStore extends ovid.Fake {
  items = [];

  add(item) {
    return this.items.push(item);
  }
  async addSlowly(item) {
    const { length } = this.items;
    await null;
    this.items[length] = item;
  }
  mark(item) {
    item.isMarked = true;
    this.items.push(item);
    return this.items;
  }
  addAndFail(item) {
    this.items.push(item);
    throw new RangeError("full");
  }
  draw() {
    return [this.random.int(5), this.now, this.unixTime];
  }
  verify() {
    assert.ok(this.items.length > 0, "empty");
  }
  forward() {
    return store.add(1);
  }
}

let creations = 0;

class Client {
  #name = "real";
  async add() {
    return `${this.#name} ${creations}`;
  }
}

async function createClient() {
  await null;
  if (++creations === 1) throw new Error("not yet");
  return new Client();
}

const store = ovid.outside(createClient, { fake: FakeStore });
const syncStore = ovid.outside({ add: () => 0 }, { fake: FakeStore, sync: true });
const unlisted = ovid.outside({}, { fake: FakeStore });

/** Repeats an action after any error, as a careless body does. */
async function insist(action) {
  for (;;) {
    try {
      return await action();
    } catch {
      await null;
    }
  }
}

const BODIES = {
  add: () => store.add(1),
  chain: () => store.add(1).then((count) => store.addAndFail(count).catch(String)),
  all: () => Promise.all([store.addSlowly(1), store.addSlowly(2), store.add(3)]),
  fail: () => Promise.all([store.addAndFail(1), store.addSlowly(2)]),
  sync: () => syncStore.add(1) + 1,
  draw: () => store.draw(),
  date: () => store.add(Date.now() > 1e12),
  sleep: (task) => Promise.race([1e6, 1e5].map((due) => task.sleep(due).then(() => due))),
  watch: (task) => task.sleep(1e8),
  nap: (task) => task.sleep(0.001),
  async alias() {
    const item = {};
    (await store.mark(item)).push("stray");
    return [item, await store.add(1)];
  },

  unlisted: () => insist(() => unlisted.add(1)),
  missing: () => insist(() => store.remove(1)),
  field: () => store.items,
  endless: () => insist(() => store.addAndFail(1)),
  unstorable: () => insist(() => store.add(new WeakSet())),
  assertion: () => insist(() => store.verify()),
  nested: () => insist(() => store.forward()),
  unawaited: () => Boolean(store.add(1)),
  stalled: () => new Promise(() => {}),

  fetch: (_, port) => insist(() => fetch(`http://127.0.0.1:${port}`)),
  earlyFetch: (_, port) => insist(() => earlyFetch(`http://127.0.0.1:${port}`)),
  http: (_, port) => new Promise((end) => get(`http://127.0.0.1:${port}`, end).on("error", end)),
  webSocket: (_, port) => once(new WebSocket(`ws://127.0.0.1:${port}`), "close"),
  connect: (_, port) => void connect(port, "127.0.0.1"),
  listen: () => void createServer().listen(0, "127.0.0.1"),
  datagram: (_, port) => createSocket("udp4").send("", port, "127.0.0.1"),
  lookup: () => lookup("127.0.0.1"),
  execFile: () => insist(() => promisify(execFile)("true")),
  execSync: () => execSync("true"),
  spawnSync: () => spawnSync("true"),
  execve: () => process.execve("/bin/true"),
  print: () => console.log("printed"),
};

const act = ovid.task({
  run: (task, name, port) => BODIES[name](task, port),
  timeout: 60,
  uses: [store, syncStore],
});
const pure = ovid.task({ run: () => 1, timeout: 60, uses: [] });

class Shelf extends ovid.Entity {
  static api = { put: ovid.public(["count", ovid.integer]) };
  static storedNames = { put: "place" };
  put(count) {
    store.add(count);
  }
}

ovid.serve(import.meta.url, {
  entities: { Shelf },
  tasks: { act, pure },
  checks: {
    isEmpty: ovid.invariant((world) => world.outside(FakeStore).items.length === 0),
    writes: ovid.invariant((world) => world.outside(FakeStore).add(1)),
    hasOnePut: ovid.invariant((world) => world.callsTo(Shelf, "put").length === 1),
  },
  workload: (caller) =>
    caller.call(Shelf, "a", { idempotencyKey: caller.round === 1 ? "once" : "" }).put(1),
});
