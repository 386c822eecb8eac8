// The linter tsc compiles this file, and fails if it accepts a line that is marked as an error.

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

type Same<A, B> = [A, B] extends [B, A] ? (0 extends 1 & A ? false : true) : false;
/** `is<T>()(value, true)` compiles only if the value has exactly that type. */
declare function is<Expected>(): <Actual>(value: Actual, same: Same<Actual, Expected>) => void;

class Stock extends ovid.Entity {
  static api = {
    add: ovid.public(["count", ovid.integer], ["note", ovid.optional(ovid.string)]),
    take: ovid.public(["count", ovid.withDefault(ovid.integer, 1)]).returns(ovid.integer),
    due: ovid.query().returns(ovid.optional(ovid.date)),
    report: ovid.query(),
    anything: ovid.query(),
  };
  add(count: number, note?: string) {}
  take(count: number) {
    return count;
  }
  due(): Date | undefined {
    return undefined;
  }
  report() {
    return { at: new Date(), tags: new Set<string>(), days: new Map<number, Date[]>() };
  }
  anything(): ovid.Json {
    return null;
  }
  internal() {}
}

class Trip extends ovid.Workflow {
  static api = {
    book: ovid.public(["flight", ovid.string]).returns(ovid.date),
    approve: ovid.signal(["cents", ovid.integer]),
  };
  async book(flight: string) {
    return new Date(flight);
  }
  approve(cents: number) {
    return cents;
  }
  async _helper() {
    return 1;
  }
}

class Child extends ovid.Workflow {
  async work() {
    return new Date(0);
  }
}

declare const token: string | undefined; // This is the type of process.env.TOKEN.
const client = ovid.connect(["127.0.0.1:8081"], { token, tls: { ca: "" } });
const stock = client.call(Stock, "tea", { wait: 1, signal: new AbortController().signal });
is<null>()(await stock.add(1), true);
is<number>()(await stock.take(1), true);
is<Date | null>()(await stock.due(), true);
is<ovid.Json>()(await stock.anything(), true);
is<{ at: string; tags: string[]; days: Record<string, string[]> }>()(await stock.report(), true);
// @ts-expect-error: The argument has another type.
await stock.add("1");
// @ts-expect-error: The method is internal.
await stock.internal();
// @ts-expect-error: The option is unknown.
client.call(Stock, "tea", { idempotency_key: "a" });

const trip = client.call(Trip, "17");
is<null>()(await trip.book("LH1"), true);
is<boolean>()(await trip.approve(1), true);
is<boolean>()(await trip.cancel(), true);
is<Date>()(await trip.result(), true);
is<string>()(await client.call(Child, "1").result(), true);
// @ts-expect-error: Only entities and workflows can start it.
await client.call(Child, "1").work();

const status = await client.startAndWait(Trip, "17", { wait: 30 }).book("LH1");
is<Date>()(status.result(), true);
// @ts-expect-error: A signal starts no workflow.
await client.startAndWait(Trip, "17", { wait: 30 }).approve(1);
// @ts-expect-error: The wait is required.
client.startAndWait(Trip, "17", {});

for await (const due of client.stream(Stock, "tea").due()) is<Date | null>()(due, true);
for await (const date of client.stream(Trip, "17").result()) is<Date>()(date, true);
// @ts-expect-error: Only a query has a stream.
client.stream(Stock, "tea").take(1);
// @ts-expect-error: A stream takes no wait.
client.stream(Stock, "tea", { wait: 1 });
