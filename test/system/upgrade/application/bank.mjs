// These are the orders of bank.py, for a project that the previous release has created.
import { existsSync } from "node:fs";
import * as ovid from "ovid-agents";

const DAY = 86400;

const poll = ovid.task({
  run(task, path) {
    if (!existsSync(path)) throw new ovid.RetryAfter(2);
    return 3;
  },
  timeout: 10,
  fake: [3],
});

class Gate extends ovid.Entity {
  static api = { unlock: ovid.public() };
  unlocked = false;

  unlock() {
    this.unlocked = true;
  }
  enter() {
    if (!this.unlocked) throw new Error("the gate is locked");
    return 4;
  }
}

class Ledger extends ovid.Entity {
  static api = { page: ovid.query(["start", ovid.string]) };
  amounts = new ovid.Table();

  book({ order, amount }) {
    this.amounts.set(order, [...(this.amounts.get(order) ?? []), amount]);
  }
  page(start) {
    return new Map(this.amounts.entries({ start, limit: 100 }));
  }
}

class Order extends ovid.Workflow {
  static api = {
    place: ovid
      .public(
        ["kind", ovid.string],
        ["amount", ovid.integer],
        ["seconds", ovid.integer],
        ["path", ovid.string],
      )
      .returns(ovid.integer),
    add: ovid.signal(["amount", ovid.integer]),
  };
  total = 0;

  async place(kind, amount, seconds, path) {
    this.total += amount;
    await this.call(Ledger, "all").book({ order: this.key, amount });
    let value;
    try {
      value = await this._wait(kind, seconds, path);
    } catch (error) {
      if (error instanceof ovid.TimedOut) value = -1;
      else if (error instanceof ovid.Cancelled) value = -2;
      else throw error;
    }
    if (kind === "restart" && value > 0) return this.restart(kind, value, seconds, path);
    this.send(Ledger, "all").book({ order: this.key, amount: value });
    return this.total + value;
  }

  async _wait(kind, seconds, path) {
    switch (kind) {
      case "signal":
      case "restart":
        return await this.receive(this.add, { timeout: seconds });
      case "sleep":
        await this.sleep(seconds);
        return 0;
      case "task":
        return await this.run(poll, path).within(DAY);
      case "call":
        return await this.call(Gate, this.key).enter();
    }
    const child = this.call(Order, `${this.key}-child`).place("restart", 1, seconds, path);
    if (kind === "child") return await child;
    const values = await this.gather(child, this.run(poll, path), this.run(poll, "/"));
    return values[0] + values[1] + values[2];
  }

  add(amount) {
    return amount;
  }
}

ovid.serve(import.meta.url, { entities: { Gate, Ledger, Order }, tasks: { poll } });
