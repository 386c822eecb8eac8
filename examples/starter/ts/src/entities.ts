// A back end can import these classes, and call them through `ovid.connect`.

import * as ovid from "ovid-agents";

/** Each key has an account of its own, whose fields Ovid stores. */
export class Account extends ovid.Entity {
  static servedAs = "Account"; // Clients need this name even if a bundler renames the class.
  static api = {
    // curl localhost:8081/Account/alice/deposit --json '{"cents": 500}'
    deposit: ovid.public(["cents", ovid.integer]),
    transfer: ovid.public(["to", ovid.string], ["cents", ovid.integer]),
    // curl localhost:8081/Account/alice/balance
    balance: ovid.query().returns(ovid.integer),
  };

  cents = 0;

  deposit(cents: number): void {
    if (cents <= 0) throw new ovid.Refused("the amount must be positive");
    this.cents += cents;
  }

  transfer(to: string, cents: number): void {
    if (cents <= 0 || cents > this.cents) {
      throw new ovid.Refused(`cannot transfer ${cents} of ${this.cents} cents`);
    }
    this.cents -= cents;
    this.send(Account, to).receive(cents); // takes effect once, whatever fails
  }

  receive(cents: number): void {
    this.cents += cents;
  }

  balance(): number {
    return this.cents;
  }
}
