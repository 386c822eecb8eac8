import * as ovid from "ovid-agents";

import { Account } from "./entities.mjs";

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

// `ovid explore` and `ovid sim` check it after every step.
const moneyIsConserved = ovid.invariant((world) => {
  const deposited = sum(world.callsTo(Account, "deposit").map(({ args: [cents] }) => cents));
  const held = sum(world.entities(Account).map((account) => account.cents));
  const inFlight = sum(world.messages(Account, "receive").map(({ args: [cents] }) => cents));
  return held + inFlight === deposited;
});

/**
 * `ovid explore` tries every order of the messages, timers and tasks between these calls.
 * @param {ovid.StoryCaller} caller
 */
function story(caller) {
  caller.call(Account, "alice").deposit(500);
  caller.call(Account, "alice").transfer("bob", 200);
  caller.call(Account, "alice").transfer("bob", 400); // is refused, and the story goes on
  const cents = caller.call(Account, "bob").balance(); // a placeholder for the result, 0 or 200
  caller.call(Account, "bob").transfer("alice", cents);
}

ovid.serve(import.meta.url, { entities: { Account }, checks: { moneyIsConserved }, story });
