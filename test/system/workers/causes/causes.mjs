// This is causes.py in JavaScript. The test also turns it into TypeScript.
import { stat } from "node:fs/promises";

import * as ovid from "ovid-agents";
import { descendInPackage } from "recursive";

function descend(depth) {
  if (depth) descend(depth - 1);
  throw new Error("bottom"); // deep
}

function fail(cause) {
  if (cause === "runtime") return {}.receipt.id; // runtime
  if (cause === "explicit") throw new RangeError("no"); // explicit
  if (cause === "library") new URL("nothing"); // library
  if (cause === "package") descendInPackage(150); // package
  if (cause === "deep") descend(300);
  if (cause === "lines") throw new Error("no\n    at f (/other.mjs:1:1)\n/other.mjs:2:2"); // lines
  if (cause === "value") throw "no";
  throw new Error("x".repeat(5000)); // long
}

const work = ovid.task({
  run: async (task, cause) => /* task work */ {
    await task.sleep(0);
    if (cause === "rejected") await stat("/nothing"); // rejected
    fail(cause);
  },
  timeout: 60,
  fake: [null],
});

class Item extends ovid.Entity {
  static api = {
    start: ovid.public(),
    mark: ovid.public(),
    change: ovid.public(),
    read: ovid.query(),
  };

  start() {
    this.after(0, this.ring);
    this.run(work, this.key);
  }

  mark() {}

  change() /* Item.change */ {
    fail(this.key);
  }

  read() /* Item.read */ {
    fail(this.key);
  }

  ring() /* Item.ring */ {
    fail(this.key);
  }
}

class Flow extends ovid.Workflow {
  static api = { go: ovid.public(["waits", ovid.boolean]) };

  async go(waits) /* Flow.go */ {
    if (waits) await this.sleep(0.01);
    if (this.key === "rejected") await Promise.reject(new Error("no")); // promise
    fail(this.key);
  }
}

function isUnmarked(world) {
  const isMarked = world.callsTo(Item, "mark").length > 0;
  if (isMarked && process.env.CAUSE !== "false") fail(process.env.CAUSE);
  return !isMarked;
}

const holds = ovid.invariant(isUnmarked); // false

ovid.serve(import.meta.url, {
  entities: { Item, Flow },
  tasks: { work },
  checks: { holds },
  story: (caller) => void caller.call(Item, "k").mark(),
});
