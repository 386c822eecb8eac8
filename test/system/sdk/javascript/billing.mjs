// Charges a card. The variable BUG selects a wrong idempotency key.

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

export class FakeBank extends ovid.Fake {
  keys = {};
  moved = 0;
  receipts = 0;
  isDown = false;

  charge(cents, key) {
    if (this.isDown) throw new Error("down");
    if (!this.keys[key]) this.moved += cents;
    return (this.keys[key] = true);
  }
  async mailReceipt() {
    this.receipts++;
  }
}

const bank = ovid.outside(() => process.exit(3), { fake: FakeBank });

export const charge = ovid.task({
  async run(task, cents) {
    if (cents > 5000) throw new ovid.Refused("too much");
    const keys = { "key of the attempt": `${task.id}-${task.attempt}`, "key of the amount": cents };
    const ok = await bank.charge(cents, keys[process.env.BUG] ?? task.id);
    await bank.mailReceipt();
    return ok;
  },
  timeout: 10,
  uses: [bank],
});

export class Customer extends ovid.Entity {
  static api = { bill: ovid.public(["cents", ovid.integer]) };
  paid = 0;

  bill(cents) {
    this.run(charge, cents).onResult(this.charged, cents).onRefusal(this.declined);
  }
  charged(ok, cents) {
    if (ok) this.paid += cents;
  }
  declined() {}
}

const bankAgrees = ovid.atEnd((world) => {
  const { moved } = world.outside(FakeBank);
  const paid = world.entities(Customer).reduce((sum, each) => sum + each.paid, 0);
  if (moved !== paid) throw new Error(`the bank has moved ${moved} for ${paid}`);
});

ovid.serve(import.meta.url, { entities: { Customer }, tasks: { charge }, checks: { bankAgrees } });
