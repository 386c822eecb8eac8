// The program that workflows.test.mjs runs as a worker.

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

const IS_LATER = process.env.VARIANT === "later";

const charge = ovid.task({ run: (_, cents) => cents, timeout: 1 });

class Ledger extends ovid.Entity {
  static api = {
    read: ovid.query(["name", ovid.string]),
    labels: ovid.public().returns(ovid.set(ovid.string)),
    put: ovid.public(["counts", ovid.json], ["times", ovid.withDefault(ovid.integer, 1)]),
  };
  rows = new ovid.Table();

  read(name) {
    return new Map([[name, this.rows.get(name)]]);
  }
  labels() {
    return new Set(["a"]);
  }
  put() {}
  dates() {
    return new Map([[1, new Date(0)]]);
  }
  unstorable() {
    return /a/;
  }
}

class Order extends ovid.Workflow {
  static api = { place: ovid.public(["day", ovid.date]).returns(ovid.date) };
  static upgradeState = ({ runs }) => ({ runs: runs + 100 });
  runs = 0;

  async place(day) {
    if (this.runs++ === 0) return this.restart(day);
    const pairs = Object.entries({ a: 1, b: 2 });
    if (IS_LATER) this.send(Ledger, "l").put(new Map(pairs.reverse()), 1);
    else this.send(Ledger, "l").put(new Map(pairs));
    const paid = this.run(charge, 4321);
    await (IS_LATER && this.key === "raced" ? Promise.race([paid, this.sleep(1)]) : paid);
    await this.sleep(1);
    return day;
  }
}

class Pinned extends ovid.Workflow {
  async go() {
    const ledger = this.send(Ledger, "l");
    ledger.put([-(2 ** 53 - 1), 1, 0.1, -0, 1e21, 1e-7], 2);
    ledger.put('é€😀<"\n\u2028');
    ledger.put([new Map(Object.entries({ é: 1, a: 2 })), new Set(["é", "a"])]);
    ledger.put(new Date("2026-07-01T02:03:04.005Z"));
    await this.run(charge, { name: "tea", count: 2 });
  }
}

class Chat extends ovid.Workflow {
  async go(history, tone) {
    await this.run(charge, history, tone);
  }
}

const wrapping = IS_LATER ? { isGift: ovid.withDefault(ovid.boolean, false) } : {};
const cart = ovid.object({ count: ovid.withDefault(ovid.integer, 1), ...wrapping });

class Checkout extends ovid.Workflow {
  static api = { go: ovid.public(["carts", ovid.array(cart)]) };
  async go(carts) {
    await this.run(charge, { carts });
  }
}

ovid.serve(import.meta.url, {
  entities: { Ledger, Order, Pinned, Chat, Checkout },
  tasks: { charge },
  checks: {
    hasEnded: ovid.invariant((world) => {
      const order = world.entity(Order, "k");
      return !order.isOpen && order.result().getTime() === 0 && world.timers().length === 0;
    }),
  },
  codeVersion: IS_LATER ? 2 : 1,
});
