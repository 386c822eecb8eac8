// The linter tsc compiles this file, and fails if it accepts a line that is marked as an error.

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

type Same<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
/** `typed<T>()(value, true)` compiles only if the value has exactly that type, and not `any`. */
declare function typed<Wanted>(): <Given>(value: Given, isSame: Same<Given, Wanted>) => void;

const charge = ovid.task({ run: async (_, cents: number) => `receipt ${cents}`, timeout: 1 });
const find = ovid.task({ run: (_, name: string) => (name ? new Date() : undefined), timeout: 1 });

class Seats extends ovid.Entity {
  static api = { free: ovid.query().returns(ovid.integer) };
  taken = new Set<string>();
  free() {
    return 9 - this.taken.size;
  }
  reserve(name: string) {
    this.send(Trip, name).book("LH1");
    this.send(Trip, name).approve(5);
    this.send(Trip, name).cancel();
    // @ts-expect-error: The signal takes a number.
    this.send(Trip, name).approve("5");
    // @ts-expect-error: A query gets no sends.
    this.send(Trip, name).result();
    return this.taken.add(name);
  }
}

class Sum extends ovid.Workflow {
  async run_(count: number): Promise<number> {
    if (count > 100) return this.restart(100);
    return count && count + (await this.call(Sum, `${count}`).run_(count - 1));
  }
}

class Trip extends ovid.Workflow {
  static api = {
    book: ovid.public(["flight", ovid.string]).returns(ovid.string),
    approve: ovid.signal(["cents", ovid.integer]).describe("Accepts the price."),
    progress: ovid.query(),
  };
  static retention = 7 * 86400;
  status = "new";

  async book(flight: string): Promise<string> {
    const [seat, paid] = [this.call(Seats, flight).reserve(this.key), this.run(charge, 1)] as const;
    typed<Set<string>>()(await seat, true);
    typed<string>()(await paid.within(new Date()), true);
    typed<boolean>()(await paid.succeeded(), true);
    typed<Date | null>()(await this.run(find, "ann"), true);
    typed<number>()(await this.call(Seats, flight).free(), true);
    typed<number>()(await this.call(Sum, "s").run_(3), true);
    typed<number>()(await this.call(Sum, "s").result(), true);
    typed<boolean>()(await this.call(Sum, "s").cancel(), true);
    typed<boolean>()(await this.call(Trip, "t").approve(5), true);
    typed<{ cents: number }>()(await this.receive(this.approve, { timeout: 60 }), true);
    const both = await this.gather(seat, paid);
    typed<[Set<string>, string]>()(both, true);
    const all = await this.gather(...[1, 2].map((cents) => this.run(charge, cents)));
    typed<string[]>()(all, true);
    const { handle, index } = await this.first(seat, paid, { timeout: 5 });
    typed<string | Set<string>>()(await handle, true);
    typed<number>()(index, true);
    const race = await this.first(paid, this.approve, this.cancel, { timeout: 5 });
    if (race.handle === this.approve || race.handle === this.cancel) paid.cancel();
    if ((await this.first(seat, paid)).handle === paid) await this.sleep(5);
    // @ts-expect-error: The task takes a number.
    this.run(charge, "1");
    // @ts-expect-error: The method takes a string.
    this.call(Seats, flight).reserve(1);
    // @ts-expect-error: The child takes a number.
    this.call(Sum, "s").run_();
    // @ts-expect-error: The signal takes a number.
    this.call(Trip, "t").approve("5");
    // @ts-expect-error: A helper cannot be called.
    this.call(Trip, "t")._pay();
    // @ts-expect-error: The timeout is required.
    this.receive(this.approve);
    // @ts-expect-error: A helper gives no handle.
    this.gather(this._pay());
    // @ts-expect-error: A sleep is no handle.
    this.first(paid, this.sleep(5));
    // @ts-expect-error: The condition lacks an await.
    if (paid.succeeded()) this.status = "paid";
    // @ts-expect-error: A workflow has no timers.
    this.after(5, this.progress);
    return await this._pay();
  }
  async _pay() {
    return await this.run(charge, 1);
  }
  approve(cents: number) {
    return { cents };
  }
  progress() {
    return this.isOpen ? this.status : "";
  }
}

class Inferred extends ovid.Workflow {
  static api = { go: ovid.public().returns(ovid.integer), poke: ovid.signal() };
  async go() {
    await this.receive(this.poke, { timeout: 1 });
    return (await this.call(Trip, "t").book("LH1")).length;
  }
  poke() {}
}

ovid.serve(import.meta.url, {
  entities: { Seats, Sum, Trip, Inferred },
  tasks: { charge, find },
  checks: {
    ends: ovid.atEnd((world) => {
      typed<string>()(world.entity(Trip, "a").result(), true);
      typed<number>()(world.entity(Inferred, "a").result(), true);
      typed<boolean>()(world.callsTo(Trip, "approve")[0].result, true);
      typed<null>()(world.callsTo(Trip, "book")[0].result, true);
      return world.entities(Trip).every((trip) => !trip.isOpen);
    }),
  },
  workload(caller) {
    caller.call(Trip, "a").approve(5);
    caller.call(Trip, "a").cancel();
    caller.call(Trip, "a").result();
    // @ts-expect-error: The start is internal.
    caller.call(Sum, "a").run_(1);
  },
});

const trip = new ovid.Sandbox(Trip, "17");
typed<Promise<null>>()(trip.call.book("LH1"), true);
typed<Promise<boolean>>()(trip.call.approve(5), true);
typed<Promise<string>>()(trip.call.result(), true);
typed<Promise<void>>()(trip.advance(5), true);
typed<string>()(trip.state.status, true);
typed<void>()(new ovid.Sandbox(Seats, "LH1").advance(5), true);
await trip.answer(Seats, "LH1", "free", 3);
// @ts-expect-error: The query returns a number.
await trip.answer(Seats, "LH1", "free", "3");

class WithOtherResult extends ovid.Workflow {
  static api = { go: ovid.public().returns(ovid.integer) };
  async go() {
    return "one";
  }
}
class WithUnstorableResult extends ovid.Workflow {
  async go() {
    return 1n;
  }
}
class WithTable extends ovid.Workflow {
  rows = new ovid.Table<string, number>();
  async go() {}
}
// @ts-expect-error: The result differs from its declaration.
ovid.serve(import.meta.url, { entities: { WithOtherResult } });
// @ts-expect-error: The result cannot be stored.
ovid.serve(import.meta.url, { entities: { WithUnstorableResult } });
// @ts-expect-error: A workflow has no tables.
ovid.serve(import.meta.url, { entities: { WithTable } });
// @ts-expect-error: The caller of a signal gets true or false.
ovid.signal().returns(ovid.integer);
