import * as bank from "./bank.mjs";
import * as ovid from "ovid-agents";

export const charge = ovid.task({
  /** @type {(attempt: ovid.Attempt, order: string, cents: number) => Promise<boolean>} */
  run: (attempt, order, cents) => bank.charge({ cents, idempotencyKey: `charge-${order}` }),
  timeout: 10,
  fake: [true, false],
});

export class Stock extends ovid.Entity {
  static api = {
    add: ovid.public(["count", ovid.integer]).describe("Makes more items available."),
  };

  free = 0;

  /** @param {number} count */
  add(count) {
    if (count < 0) throw new ovid.Refused("the count must not be negative");
    this.free += count;
  }

  /** @param {string} order */
  reserve(order) {
    this.send(Order, order).reserved(this.free > 0);
    this.free = Math.max(0, this.free - 1);
  }
}

export class Order extends ovid.Entity {
  static api = {
    place: ovid
      .public(["item", ovid.string], ["cents", ovid.integer])
      .describe("Reserves one item, and charges for it."),
    result: ovid.query().returns(ovid.string).describe("Says how the order has ended."),
  };

  status = "new";
  item = "";
  cents = 0;

  /**
   * @param {string} item
   * @param {number} cents
   */
  place(item, cents) {
    if (this.status !== "new") throw new ovid.Refused("exists");
    this.status = "reserving";
    this.item = item;
    this.cents = cents;
    this.send(Stock, item).reserve(this.key);
    this.after(900, this.expire);
  }

  expire() {
    if (this.status === "reserving") this.status = "expired";
  }

  /** @param {boolean} ok */
  reserved(ok) {
    if (this.status === "reserving") {
      this.status = ok ? "charging" : "sold out";
      if (ok) this.run(charge, this.key, this.cents).onResult(this.charged);
    } else if (ok) {
      this.send(Stock, this.item).add(1);
    }
  }

  /** @param {boolean} ok */
  charged(ok) {
    this.status = ok ? "paid" : "declined";
    if (!ok) this.send(Stock, this.item).add(1);
  }

  result() {
    if (["new", "reserving", "charging"].includes(this.status)) throw new ovid.NotYet();
    return this.status;
  }
}

const noItemIsLost = ovid.atEnd((world) => {
  const added = world.callsTo(Stock, "add").reduce((sum, { args: [count] }) => sum + count, 0);
  const free = world.entities(Stock).reduce((sum, stock) => sum + stock.free, 0);
  const sold = world.entities(Order).filter((order) => order.status === "paid").length;
  if (added !== free + sold) throw new Error(`${added} added, ${free} free, ${sold} sold`);
});

ovid.serve(import.meta.url, {
  entities: { Stock, Order },
  tasks: { charge },
  checks: { noItemIsLost },
});
