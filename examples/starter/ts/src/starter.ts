import * as ovid from "../ovid.mjs";

/** Each key has an account of its own, whose fields Ovid stores. */
export class Account extends ovid.Entity {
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

const sum = (numbers: number[]) => numbers.reduce((a, b) => a + b, 0);

// `ovid explore` and `ovid sim` check it after every step.
const moneyIsConserved = ovid.invariant((world) => {
  const deposited = sum(world.callsTo(Account, "deposit").map(({ args: [cents] }) => cents));
  const held = sum(world.entities(Account).map((account) => account.cents));
  const inFlight = sum(world.messages(Account, "receive").map(({ args: [cents] }) => cents));
  return held + inFlight === deposited;
});

ovid.serve(import.meta.url, { entities: { Account }, checks: { moneyIsConserved } });
