// A bank whose handlers hang or crash on request, as long as the file `armed` exists.
import { existsSync } from "node:fs";
import * as ovid from "./ovid.mjs";

function misbehave(fault) {
  if (!fault || !existsSync("armed")) return;
  if (fault === "hang") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  process.exit(3);
}

class Account extends ovid.Entity {
  static api = {
    pay: ovid.public(
      ["to", ovid.string],
      ["cents", ovid.integer],
      ["fault", ovid.string],
      ["later", ovid.string],
    ),
    balance: ovid.query().returns(ovid.integer),
  };

  cents = 0;

  pay(to, cents, fault, later) {
    this.cents -= cents;
    this.send(Account, to).credit(cents, later);
    misbehave(fault);
  }

  credit(cents, fault) {
    this.cents += cents;
    misbehave(fault);
  }

  balance() {
    return this.cents;
  }
}

ovid.serve(import.meta.url, { entities: { Account } });
