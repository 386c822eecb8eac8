// The application of `ovid-bench http`, in JavaScript.
import * as ovid from "./ovid.mjs";

class Counter extends ovid.Entity {
  static api = {
    add: ovid.public(["amount", ovid.integer]).returns(ovid.integer),
    value: ovid.query().returns(ovid.integer),
  };

  count = 0;

  /** @param {number} amount */
  add(amount) {
    this.count += amount;
    return this.count;
  }

  value() {
    return this.count;
  }
}

ovid.serve(import.meta.url, { entities: { Counter } });
