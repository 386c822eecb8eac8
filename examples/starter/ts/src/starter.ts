import * as ovid from "ovid-agents";

import { Account } from "./entities.js";

const sum = (numbers: number[]) => numbers.reduce((a, b) => a + b, 0);

// `ovid explore` and `ovid sim` check it after every step.
const moneyIsConserved = ovid.invariant((world) => {
  const deposited = sum(world.callsTo(Account, "deposit").map(({ args: [cents] }) => cents));
  const held = sum(world.entities(Account).map((account) => account.cents));
  const inFlight = sum(world.messages(Account, "receive").map(({ args: [cents] }) => cents));
  return held + inFlight === deposited;
});

ovid.serve(import.meta.url, { entities: { Account }, checks: { moneyIsConserved } });
