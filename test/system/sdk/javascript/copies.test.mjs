// Usage: copies.test.mjs CURRENT RELEASED; tests the library together with two further copies,
// whose ovid.mjs these arguments name.

import assert from "node:assert/strict";
import test from "node:test";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";
import { Application } from "../../../../src/sdk/js/ovid-library/application.mjs";
import { refusalOrFailure } from "../../../../src/sdk/js/ovid-library/errors.mjs";

const [current, released] = await Promise.all(process.argv.slice(2).map((path) => import(path)));
const ERRORS = Object.keys(ovid).filter((name) => ovid[name].prototype instanceof Error);
const OTHER_COPY = /copy of Ovid's library/;

for (const [age, other] of Object.entries({ current, released })) {
  test(`the errors of a ${age} copy have the same classes`, () => {
    assert.notEqual(other.Refused, ovid.Refused);
    for (const thrown of ERRORS) {
      class Derived extends other[thrown] {
        name = "Derived";
      }
      for (const caught of ERRORS) {
        const expected = thrown === caught || Object.getPrototypeOf(ovid[thrown]) === ovid[caught];
        for (const error of [new other[thrown](1), new Derived(1)]) {
          assert.equal(error instanceof ovid[caught], expected, `${thrown} as ${caught}`);
          assert.ok(!(error instanceof class extends ovid[caught] {}));
        }
      }
    }
  });

  test(`a refusal of a ${age} copy is stored with its author's classes`, () => {
    class Declined extends other.Refused {}
    class Expired extends Declined {}
    assert.equal(refusalOrFailure(new Expired("no")).refusal_class, "Expired Declined");
    assert.deepEqual(
      refusalOrFailure(new other.TimedOut("no")),
      refusalOrFailure(new ovid.TimedOut("no")),
    );
  });

  test(`an application rejects the parts of a ${age} copy, and says why`, () => {
    const definition = { run() {}, timeout: 1 };
    class Foreign extends other.Entity {}
    class ForeignFake extends other.Fake {}
    class WithTable extends ovid.Entity {
      rows = new other.Table();
    }
    class WithSignature extends ovid.Entity {
      static api = { act: other.public() };
      act() {}
    }
    class WithTask extends ovid.Entity {
      act() {
        this.run(other.task(definition));
      }
    }
    const service = other.outside({}, { fake: ForeignFake });
    for (const Class of [Foreign, WithTable, WithSignature]) {
      assert.throws(() => new Application({ entities: { Class } }), OTHER_COPY);
    }
    assert.throws(() => new ovid.Sandbox(WithTask, "k").call.act(), OTHER_COPY);
    assert.throws(() => new Application({ tasks: { task: other.task(definition) } }), OTHER_COPY);
    assert.throws(() => ovid.outside({}, { fake: ForeignFake }), OTHER_COPY);
    assert.throws(() => ovid.task({ ...definition, uses: [service] }), OTHER_COPY);
  });
}

test("a name alone makes no refusal", () => {
  class Refused extends Error {}
  class Cancelled extends Error {
    name = "Cancelled";
  }
  const named = Object.assign(new Refused(), { name: "Refused" });
  for (const value of [named, new Cancelled(), { name: "Refused" }, Object.create(null), null, 1]) {
    assert.ok(!(value instanceof ovid.Refused || value instanceof ovid.Cancelled));
  }
});

test("a workflow catches a stored refusal by the classes of another copy", async () => {
  class Declined extends current.Refused {}
  const charge = ovid.task({ run() {}, timeout: 1 });
  class Order extends ovid.Workflow {
    async place() {
      try {
        await this.run(charge);
      } catch (error) {
        return [current.Refused, Declined, ovid.Refused].every((Class) => error instanceof Class);
      }
    }
  }
  const order = new ovid.Sandbox(Order, "k");
  await order.call.place();
  await order.finish(charge, new Declined("no"));
  assert.equal(await order.call.result(), true);
});

test("a schema of another copy keeps its meaning, or is rejected", () => {
  class Diary extends ovid.Entity {
    static api = { year: ovid.query(["day", current.optional(current.date)]) };
    year(day) {
      return day?.getUTCFullYear() ?? 0;
    }
  }
  const { call } = new ovid.Sandbox(Diary, "k");
  assert.deepEqual([call.year(new Date(0)), call.year()], [1970, 0]);
  assert.throws(() => ovid.query(["days", ovid.array(released.date)]), OTHER_COPY);
});

test("a client checks arguments by the class of another copy, even a minified one", async () => {
  class Point extends current.Entity {
    static api = { move: current.public(["x", current.integer], ["y", current.integer]) };
    move(y, x) {
      this.log([y, x]);
    }
  }
  const client = ovid.connect("127.0.0.1:1");
  client.close();
  await assert.rejects(client.call(Point, "k").move("1", 2), /InvalidCall: Point.move: x is '1'/);
  assert.throws(() => client.call(class extends released.Entity {}, "k"), OTHER_COPY);
});
