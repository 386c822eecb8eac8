// A saga: a trip gets both its seats and is paid for, or it gives everything back.

import assert from "node:assert";

import * as ovid from "ovid-agents";
import * as payments from "./payments.mjs";

/** Stands in for the module `payments` in tests. */
export class FakePayments extends ovid.Fake {
  /** @type {Record<string, number>} */
  charges = {};
  /** @type {Record<string, boolean>} */
  closed = {};

  /**
   * @param {string} key
   * @param {number} cents
   */
  charge(key, cents) {
    if (this.closed[key] || (!(key in this.charges) && this.random.choice([false, true]))) {
      this.closed[key] = true;
      return null;
    }
    this.charges[key] ??= cents;
    return `receipt-${key}`;
  }

  /** @param {string} key */
  refund(key) {
    this.closed[key] = true;
    delete this.charges[key];
  }
}

const provider = ovid.outside(payments, { fake: FakePayments });

export const charge = ovid.task({
  /** @type {(attempt: ovid.Attempt, trip: string, cents: number) => Promise<string>} */
  run: async (attempt, trip, cents) => {
    const receipt = await provider.charge(trip, cents); // The trip's key is the idempotency key.
    if (receipt === null) throw new ovid.Refused("declined");
    return receipt;
  },
  timeout: 10,
  attempts: 3,
  uses: [provider],
});

export const refund = ovid.task({
  /** @type {(attempt: ovid.Attempt, trip: string) => Promise<void>} */
  run: (attempt, trip) => provider.refund(trip),
  timeout: 10,
  uses: [provider],
});

export class Seats extends ovid.Entity {
  static description = "The seats of a flight, or the rooms of a hotel.";
  static api = {
    resize: ovid.public(["total", ovid.integer]),
    free: ovid.query().returns(ovid.integer),
  };

  total = 1;
  taken = 0;

  /** @param {number} total */
  resize(total) {
    if (total < this.taken) throw new ovid.Refused("more are taken");
    this.total = total;
  }

  free() {
    return this.total - this.taken;
  }

  reserve() {
    if (this.taken === this.total) throw new ovid.Refused("sold out");
    this.taken += 1;
  }

  release() {
    this.taken -= 1;
  }
}

export class Trip extends ovid.Workflow {
  static api = {
    book: ovid
      .public(["flight", ovid.string], ["hotel", ovid.string])
      .returns(ovid.string)
      .describe(
        "Reserves both, waits an hour for approval, and charges. The result is the receipt.",
      ),
    approve: ovid.signal(["cents", ovid.integer]).describe("Accepts the price."),
  };

  status = "new";
  /** @type {string[]} */
  seats = [];
  cents = 0;

  /**
   * @param {string} flight
   * @param {string} hotel
   */
  async book(flight, hotel) {
    this.status = "open";
    this.seats = [flight, hotel];
    const legs = this.seats.map((key) => this.call(Seats, key).reserve());
    try {
      await this.gather(...legs);
      this.cents = await this.receive(this.approve, { timeout: 3600 });
      const receipt = await this.#pay();
      this.status = "booked";
      return receipt;
    } catch (error) {
      if (!(error instanceof ovid.Refused)) throw error; // TimedOut and Cancelled are Refused.
      for (const [index, leg] of legs.entries()) {
        if (await leg.succeeded()) this.send(Seats, this.seats[index]).release();
      }
      this.status = "failed";
      throw error;
    }
  }

  async #pay() {
    try {
      return await this.run(charge, this.key, this.cents);
    } catch (error) {
      if (!(error instanceof ovid.GaveUp)) throw error;
      await this.run(refund, this.key); // An attempt may have charged the card all the same.
      throw new ovid.Refused("the payment failed");
    }
  }

  /** @param {number} cents */
  approve(cents) {
    if (this.status !== "open") throw new ovid.Refused(this.status);
    return cents;
  }
}

const nothingIsOverbooked = ovid.invariant((world) => {
  for (const { key, taken, total } of world.entities(Seats)) {
    assert(taken >= 0 && taken <= total, `${key}: ${taken} of ${total}`);
  }
});

const seatsAndChargesAreExact = ovid.atEnd((world) => {
  const trips = world.entities(Trip);
  const held = trips.flatMap(({ status, seats }) => (status === "failed" ? [] : seats));
  const taken = world.entities(Seats).flatMap(({ key, taken }) => Array(taken).fill(key));
  assert.deepEqual(held.sort(), taken.sort());
  const booked = trips.filter(({ status }) => status === "booked");
  const owed = Object.fromEntries(booked.map(({ key, cents }) => [key, cents]));
  assert.deepEqual(world.outside(FakePayments).charges, owed);
});

ovid.serve(import.meta.url, {
  entities: { Seats, Trip },
  tasks: { charge, refund },
  checks: { nothingIsOverbooked, seatsAndChargesAreExact },
});
