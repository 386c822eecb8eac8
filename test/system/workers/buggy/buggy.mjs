// A handler, a workflow and a task that fail within a library.
import * as ovid from "ovid-agents";

function parse(text) {
  new URL(text);
}

const fetch = ovid.task({ run: async (task, key) => parse(key), timeout: 60, attempts: 1 });

class Item extends ovid.Entity {
  static api = { start: ovid.public() };

  start() {
    this.send(Item, this.key).settle();
    this.run(fetch, this.key);
  }

  settle() {
    this.log("settling");
    parse(this.key);
  }
}

class Flow extends ovid.Workflow {
  static api = { start: ovid.public() };

  async start() {
    await this.sleep(0.01);
    parse(this.key);
  }
}

ovid.serve(import.meta.url, { entities: { Item, Flow }, tasks: { fetch } });
