// Prints what its hooks see. The key of an entity says what its task and the hooks do.
import { AsyncLocalStorage } from "node:async_hooks";
import { existsSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import * as ovid from "ovid-agents";

const HOUR = 3_600_000;
const scope = new AsyncLocalStorage();
const note = (...words) => console.log("note:", ...words);

class Bug extends Error {
  name = "Bug";
}

const hooks = {
  async aroundTask(task, run) {
    try {
      await scope.run(task.key, run);
    } catch {
      if (task.key === "translates") throw new ovid.Refused("translated");
    } finally {
      note("left", task.name, task.key);
    }
  },
  async onFailure({ key, kind, name, entityType, attempt, error }) {
    if (key === "hook-hangs") await delay(HOUR);
    if (key === "hook-throws") throw new Bug();
    const word = { Bug: "bug", TimeoutError: "timeout", Refused: "refusal" }[error.name] ?? "other";
    const words = [key, kind, name.split(" ")[0], entityType, attempt, word];
    // Like an error tracker, this sends its report after the hook has returned.
    setTimeout(() => note("failed", ...words, scope.getStore() ?? "none"), 10);
  },
  async onExit() {
    await delay(1);
    note("exited");
    if (existsSync("exit-hangs")) await delay(HOUR);
  },
};

function finish(key) {
  if (key === "crashes") process.exit(1);
  if (key === "returns") return scope.getStore();
  throw key === "refuses" ? new ovid.Refused("no") : new Bug();
}

const work = ovid.task({
  async run(task) {
    if (task.key === "waits") {
      note("waiting");
      await task.sleep(3600);
    }
    return finish(task.key);
  },
  timeout: 600,
  attempts: 1,
});
const hang = ovid.task({ run: () => delay(HOUR), timeout: 0.05, attempts: 1, concurrency: 64 });

class Item extends ovid.Entity {
  static api = { do: ovid.public(["what", ovid.string]), peek: ovid.query() };

  do(what) {
    if (what === "work") this.run(work).onResult(this.done).onRefusal(this.done);
    else if (what === "cancel") this.cancel(work);
    else if (what === "hang") this.run(hang);
    else if (what === "send") this.send(Item, this.key).do("refuses");
    else finish(what);
  }

  done(text) {
    this.log(`note: done ${this.key} ${text}`);
  }

  peek() {
    throw new Bug(String(this.now));
  }
}

class Flow extends ovid.Workflow {
  static api = { start: ovid.public() };

  async start() {
    await this.sleep(0.01);
    throw new Bug();
  }
}

ovid.serve(import.meta.url, { entities: { Item, Flow }, tasks: { work, hang }, ...hooks });
