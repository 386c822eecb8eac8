import * as ovid from "ovid-agents";

import { Account } from "./entities.mjs";
import { Invoice } from "./invoice-workflow.mjs";

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

// `ovid explore` and `ovid sim` check it after every step.
const moneyIsConserved = ovid.invariant((world) => {
  const deposited = sum(world.callsTo(Account, "deposit").map(({ args: [cents] }) => cents));
  const held = sum(world.entities(Account).map((account) => account.cents));
  const inFlight = sum(world.messages(Account, "receive").map(({ args: [cents] }) => cents));
  const total = held + inFlight;
  if (total !== deposited) throw new Error(`${total} cents exist, but ${deposited} were deposited`);
});

/**
 * `ovid explore` tries every order of the messages, timers and tasks between these calls.
 * @param {ovid.StoryCaller} caller
 */
function story(caller) {
  caller.call(Account, "alice").deposit(500);
  caller.call(Account, "alice").transfer("bob", 200);
  const cents = caller.call(Account, "bob").balance(); // a placeholder for the result, 0 or 200
  caller.call(Account, "bob").transfer("alice", cents);
  caller.call(Invoice, "1").issue("bob", 100);
  caller.call(Invoice, "1").accept("alice"); // may come after the timeout
}

ovid.serve(import.meta.url, {
  entities: { Account, Invoice },
  checks: { moneyIsConserved },
  story,
});
