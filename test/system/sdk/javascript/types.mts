// The linter tsc compiles this file, and fails if it accepts a line that is marked as an error.

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

const charge = ovid.task({
  run: async (attempt, order: string, cents: number) => attempt.key === order && cents > 0,
  timeout: 1,
  fake: [true, new ovid.Refused("declined")],
});
ovid.task({ run: async (_, cents: number) => cents, timeout: 1, fake: (_, cents) => cents });
ovid.task({ run: async () => {}, timeout: 1, fake: [undefined] });
// @ts-expect-error: The fake has another type than the result.
ovid.task({ run: async () => true, timeout: 1, fake: ["yes"] });
ovid.task({
  run({ signal }) {
    signal.throwIfAborted();
    throw new ovid.RetryAfter(30, "rate limited", { cause: signal.reason });
  },
  timeout: 1,
  attempts: 3,
  giveUpAfter: 60,
});

const size = ovid.withDescription(ovid.oneOf("S", "L"), "of the cup");
const line = ovid.named("Line", ovid.object({ item: ovid.string, size }), "One item.");

class Stock extends ovid.Entity {
  static api = {
    add: ovid.public(["count", ovid.withDefault(ovid.integer, 1)]).returns(ovid.integer),
    fill: ovid.public(["lines", ovid.array(line)], ["note", ovid.nullable(ovid.string)]),
    level: ovid.query().describe("Counts the free items."),
  };
  free = 0;
  add(count: number) {
    return (this.free += count);
  }
  fill(lines: ovid.Infer<typeof line>[], note: string | null) {
    this.log([lines[0].size, note]);
  }
  level() {
    return this.free;
  }
  _helper() {}
}

class Order extends ovid.Entity {
  expire() {}
  remind(count: number) {
    this.log(count);
  }
  charged(ok: boolean, cents: number) {
    this.log([ok, cents]);
  }
  failed(reason: string) {
    this.log(reason);
  }

  right() {
    this.send(Stock, "tea").add(1);
    this.send(Order, "17").expire();
    this.after(1, this.remind, 2);
    this.cancel(this.expire);
    this.cancel(charge, "17", 450);
    this.run(charge, "17", 450).onResult(this.charged, 450).onRefusal(this.failed);
    this.run(charge, "17", 450).onResult(this.expire);
  }

  wrong() {
    const stock = this.send(Stock, "tea");
    // @ts-expect-error: The method is unknown.
    stock.ad(1);
    // @ts-expect-error: The argument has another type.
    stock.add("1");
    // @ts-expect-error: The argument is missing.
    stock.add();
    // @ts-expect-error: A query cannot be sent.
    stock.level();
    // @ts-expect-error: A helper is no handler.
    stock._helper();
    // @ts-expect-error: A method of Entity is no handler.
    stock.delete();
    // @ts-expect-error: A send has no result.
    stock.add(1).toFixed();
    // @ts-expect-error: The argument has another type.
    this.after(1, this.remind, "2");
    // @ts-expect-error: The handler has no parameter.
    this.after(1, this.expire, 2);
    // @ts-expect-error: The argument is missing.
    this.cancel(this.remind);
    // @ts-expect-error: A task is cancelled with all its arguments.
    this.cancel(charge, "17");
    // @ts-expect-error: The arguments are swapped.
    this.run(charge, 450, "17");
    // @ts-expect-error: There are too many arguments.
    this.run(charge, "17", 450, 1);
    const started = this.run(charge, "17", 450);
    // @ts-expect-error: The handler takes another type than the result.
    started.onResult(this.failed);
    // @ts-expect-error: The context is missing.
    started.onResult(this.charged);
    // @ts-expect-error: The reason is a string.
    started.onRefusal(this.remind);
  }
}

ovid.serve(import.meta.url, {
  entities: { Stock, Order },
  tasks: { charge },
  checks: {
    right: ovid.invariant((world) => world.callsTo(Stock, "add").every((call) => call.result > 0)),
    open: ovid.sometimes((world) => world.tasks(charge).some(({ args }) => args[1] > 0)),
    // @ts-expect-error: Clients cannot call this method.
    wrong: ovid.invariant((world) => void world.callsTo(Order, "expire")),
  },
  workload(caller) {
    caller.call(Stock, caller.unique()).level();
    caller.call(Stock, "tea", { idempotencyKey: "once" }).add(1);
    // @ts-expect-error: Clients cannot call this method.
    caller.call(Order, "17").expire();
  },
});

class WrongParameter extends ovid.Entity {
  static api = { add: ovid.public(["count", ovid.string]) };
  add(count: number) {
    this.log(count);
  }
}
class WrongName extends ovid.Entity {
  static api = { ad: ovid.public() };
  add() {}
}
class Async extends ovid.Entity {
  static api = { add: ovid.public() };
  async add() {}
}
// @ts-expect-error: The method disagrees with its declaration.
ovid.serve(import.meta.url, { entities: { WrongParameter } });
// @ts-expect-error: The declared method does not exist.
ovid.serve(import.meta.url, { entities: { WrongName } });
// @ts-expect-error: The method returns a promise.
ovid.serve(import.meta.url, { entities: { Async } });

const sandbox = new ovid.Sandbox(Stock, "tea", { free: 1 });
sandbox.call.add(sandbox.state.free).toFixed();
// @ts-expect-error: The field is unknown.
new ovid.Sandbox(Stock, "tea", { fre: 1 });
// @ts-expect-error: The task has another result.
sandbox.finish(charge, "yes");
sandbox.giveUp(charge, "down");

class Payments {
  #url = "";
  async charge(cents: number, key: string) {
    return this.#url + key + cents === "";
  }
  async refund(key: string) {
    this.#url = key;
  }
  isOpen() {
    return true;
  }
}
class FakeBank extends ovid.Fake {
  moved = 0;
  charge(cents: number) {
    this.moved += cents + this.now;
    return this.random.choice([true, false]);
  }
  async refund() {}
}
class WrongArgument extends ovid.Fake {
  charge = (cents: string) => cents === "";
}
class WrongResult extends ovid.Fake {
  charge = async () => "paid";
}
class FakeDoor extends ovid.Fake {
  isOpen() {
    return false;
  }
}
const bank = ovid.outside(new Payments(), { fake: FakeBank });
const lazy: Payments = ovid.outside(async () => new Payments(), { fake: FakeBank });
ovid.outside(() => lazy, { fake: FakeDoor, sync: true });
ovid.outside({} as any, { fake: FakeBank });
// @ts-expect-error: The fake takes another argument.
ovid.outside(new Payments(), { fake: WrongArgument });
// @ts-expect-error: The fake has another result.
ovid.outside(() => new Payments(), { fake: WrongResult });
// @ts-expect-error: A test would give the body a promise.
ovid.outside(new Payments(), { fake: FakeDoor });
// @ts-expect-error: A test would give the body no promise.
ovid.outside(new Payments(), { fake: FakeBank, sync: true });
// @ts-expect-error: The class is no fake.
ovid.outside(new Payments(), { fake: Payments });
// @ts-expect-error: The outside object has the type of the real one.
bank.charge("450", "key");

const pay = ovid.task({
  async run(task, cents: number) {
    return (await task.sleep(1)) && bank.charge(cents, task.id);
  },
  timeout: 1,
  uses: [bank],
});
// @ts-expect-error: A task has either a fake or uses.
ovid.task({ run: () => true, timeout: 1, uses: [bank], fake: [true] });
// @ts-expect-error: A task uses outside objects, and not fakes.
ovid.task({ run: () => true, timeout: 1, uses: [FakeBank] });
ovid.atEnd((world) => world.outside(FakeBank).moved === 0);
// @ts-expect-error: A check cannot change a fake.
ovid.atEnd((world) => void (world.outside(FakeBank).moved = 1));
await sandbox.attempt(pay, { lost: true });
await sandbox.lateAttempt(pay, { stopAfter: 1 });
sandbox.finish(pay, await sandbox.attempt(pay));
sandbox.outside(FakeBank, { moved: 1 }).moved.toFixed();
// @ts-expect-error: The field is unknown.
sandbox.outside(FakeBank, { move: 1 });

interface Message {
  author: string;
  note?: string;
  sent: Date;
  replies: Message[];
  readers: Map<string, Set<number>>;
}
declare const cents: ovid.StandardSchema<number, string>;
const draft = ovid.object({ author: ovid.string, note: ovid.optional(ovid.string) });

class Room extends ovid.Entity {
  static api = {
    post: ovid.public(["draft", draft], ["at", ovid.optional(ovid.date)]),
    pay: ovid.public(["amount", cents], ["tip", ovid.optional(cents)]),
    tags: ovid.query().returns(ovid.map(ovid.string, ovid.set(ovid.integer))),
    latest: ovid.query(["before", ovid.nullable(ovid.integer)]),
  };
  messages = new ovid.Table<number, Message>();
  ranking = new ovid.Table<[number, string], null>();
  topic?: string;
  last: Message | null = null;
  extra: ovid.Json = {};
  anything: any;
  pair: [string, Date?] = [""];

  post(message: ovid.Infer<typeof draft>, at?: Date) {
    this.after(at ?? -1, this.post, { author: message.author });
    this.send(Room, "b").post({ author: "ann" });
    this.send(Room, "b").pay("1.50");
    // @ts-expect-error: A caller passes what the schema takes, and not what it makes of that.
    this.send(Room, "b").pay(150);
    // @ts-expect-error: The key has another type.
    this.messages.get("1");
    // @ts-expect-error: Numbers have no prefix.
    this.messages.keys({ prefix: 1 });
    // @ts-expect-error: The bound has another type.
    this.ranking.count({ before: ["ann"] });
  }
  pay(amount: number, tip?: number) {
    this.ranking.set([-amount, "ann"], null).count({ before: [tip ?? 0], prefix: [1] });
  }
  tags() {
    return new Map([["a", new Set([1])]]);
  }
  latest(before: number | null) {
    return this.messages.values({ before, reverse: true, limit: 50 });
  }
  _sorted(order: (a: Message, b: Message) => number) {
    return this.messages.values().sort(order);
  }
}
ovid.serve(import.meta.url, { entities: { Room } });
const room = new ovid.Sandbox(Room, "a", { ranking: [[[1, "ann"], null]], topic: "tea" });
room.call.pay("1.50");
room.state.messages.get(1)?.sent.getTime();

class Money {
  cents = 0;
  add() {}
}
class WithInstance extends ovid.Entity {
  lines: { price?: Money }[] = [];
}
class WithBigint extends ovid.Entity {
  totals = new Map<string, bigint>();
}
class WithArgument extends ovid.Entity {
  run_(done: () => void) {}
}
class WithResult extends ovid.Entity {
  static api = { read: ovid.query() };
  read() {
    return { pattern: /a/ };
  }
}
class WithEntry extends ovid.Entity {
  files = new ovid.Table<string, Uint8Array>();
}
class WithInnerTable extends ovid.Entity {
  inner = { table: new ovid.Table<string, number>() };
}
// @ts-expect-error: An instance would lose its methods.
ovid.serve(import.meta.url, { entities: { WithInstance } });
// @ts-expect-error: A bigint cannot be stored.
ovid.serve(import.meta.url, { entities: { WithBigint } });
// @ts-expect-error: The argument cannot be stored.
ovid.serve(import.meta.url, { entities: { WithArgument } });
// @ts-expect-error: The result cannot be stored.
ovid.serve(import.meta.url, { entities: { WithResult } });
// @ts-expect-error: The values of the table cannot be stored.
ovid.serve(import.meta.url, { entities: { WithEntry } });
// @ts-expect-error: A table is only a field.
ovid.serve(import.meta.url, { entities: { WithInnerTable } });
// @ts-expect-error: The key is no string, number or tuple.
new ovid.Table<boolean, number>();
// @ts-expect-error: The argument of the task cannot be stored.
ovid.task({ run: (_, price: Money) => price.cents, timeout: 1 });
// @ts-expect-error: The result of the task cannot be stored.
ovid.task({ run: async () => new Money(), timeout: 1 });
ovid.task({ run: async (_, at?: Date) => new Set([at]), timeout: 1 });

class Till extends ovid.Entity {
  static api = {
    open: ovid.public().returns(ovid.object({ id: ovid.integer, lines: ovid.array(line) })),
    note: ovid.public(["anything", ovid.json]),
  };
  open() {
    return { id: 1, lines: [] };
  }
  note(anything: ovid.Infer<typeof ovid.json>) {
    this.log(anything);
  }
}

export function story(caller: ovid.StoryCaller) {
  const { id, lines } = caller.call(Till, "a").open();
  const stock = caller.call(Stock, lines[0].item, { idempotencyKey: id });
  stock.add(stock.add(1));
  stock.fill(lines, `bill-${id}`);
  stock.fill([lines.at(-1), { item: "tea", size: lines[1].size }], null);
  caller.call(Till, id).note({ lines });
  // @ts-expect-error: The placeholder stands for a string.
  stock.add(lines[0].item);
  // @ts-expect-error: A story cannot compute with a placeholder.
  stock.add(id + 1);
  // @ts-expect-error: The result has no such property.
  stock.add(lines[0].count);
  // @ts-expect-error: An array is not a key.
  caller.call(Stock, lines);
}
