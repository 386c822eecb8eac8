import * as ovid from "ovid-agents";

import { Account } from "./entities.js";

const DAY = 86400; // Durations are in seconds.

/** Waits up to a week for a payer, and then moves the money. A crash loses no progress. */
export class Invoice extends ovid.Workflow {
  static servedAs = "Invoice";
  static retention = 30 * DAY;
  static api = {
    issue: ovid.public(["payee", ovid.string], ["cents", ovid.integer]).returns(ovid.string),
    accept: ovid.signal(["payer", ovid.string]),
  };

  async issue(payee: string, cents: number): Promise<string> {
    const payer = await this.receive(this.accept, { timeout: 7 * DAY });
    await this.call(Account, payer).transfer(payee, cents);
    return `paid by ${payer}`;
  }

  accept(payer: string): string {
    if (!this.isOpen) throw new ovid.Refused("no such invoice");
    return payer;
  }
}
