// Tests Standard Schemas in an `api`, with the zod of .ci/package.json.

import assert from "node:assert/strict";
import test from "node:test";

import { z } from "../../../../build-tools/npm/node_modules/zod/index.js";
import { Application } from "../../../../src/sdk/js/ovid-library/application.mjs";
import * as ovid from "../../../../src/sdk/js/ovid.mjs";

/** Returns the description of a method that returns its argument, and a client of that method. */
function echoOf(schema, result = undefined) {
  const signature = ovid.query(["value", schema]);
  class A extends ovid.Entity {
    static api = { echo: result ? signature.returns(result) : signature };
    echo(value) {
      return value === undefined && !result ? "omitted" : value;
    }
  }
  const application = new Application({ entities: { A } });
  const [method] = JSON.parse(JSON.stringify(application.greet())).types[0].methods;
  const described = method.parameters[0].schema;
  const request = {
    type: "handle",
    cause: "query",
    entity_type: "A",
    entity_key: "a",
    method: "echo",
  };
  const call = (value = described.default) => {
    const reply = application.reply({ ...request, arguments: JSON.stringify([value]) });
    return reply.result ? JSON.parse(reply.result) : reply;
  };
  return { described, result: method.result, call };
}

test("refinements and transforms apply, also within Ovid's schemas", () => {
  const even = z
    .int()
    .positive()
    .refine((count) => count % 2 === 0, "must be even");
  const { call, described } = echoOf(
    ovid.array(z.object({ count: even.transform((n) => n * 100) })),
  );
  assert.deepEqual(call([{ count: 2 }]), [{ count: 200 }]);
  assert.equal(call([{ count: 3 }]).invalid, "A.echo: value[0].count: must be even");
  assert.equal(described.items.properties.count.minimum, 1);
});

test("a transform applies once to a message or a timer", () => {
  class A extends ovid.Entity {
    static api = { pay: ovid.public(["euros", z.number().transform((euros) => euros * 100)]) };
    cents = [];
    pay(cents) {
      if (this.cents.push(cents) === 1) this.after(1, this.pay, 3);
    }
  }
  const sandbox = new ovid.Sandbox(A, "a");
  sandbox.call.pay(2);
  sandbox.advance(1);
  assert.deepEqual(sandbox.state.cents, [200, 300]);
  assert.throws(() => sandbox.call.pay("2"), /A\.pay: euros: /);
});

test("a client can omit what is optional or has a default", () => {
  assert.equal(echoOf(z.string().optional()).call(), "omitted");
  const nullish = echoOf(z.string().nullish());
  assert.deepEqual([nullish.call(), nullish.call(null)], ["omitted", null]);
  assert.equal(echoOf(z.int().default(3)).described.default, 3);
  assert.equal(echoOf(z.string().min(3).default("")).call(), "");
  assert.equal(
    echoOf(
      z
        .int()
        .transform((n) => n * 2)
        .default(3),
    ).call(),
    3,
  );
  assert.equal("default" in echoOf(z.string()).described, false);
  assert.deepEqual(echoOf(ovid.object({ a: z.int().optional(), b: z.int() })).described.required, [
    "b",
  ]);
});

test("a result passes through its schema", () => {
  const { call, result } = echoOf(ovid.json, z.object({ name: z.string() }));
  assert.deepEqual(call({ name: "ann", secret: 1 }), { name: "ann" });
  assert.match(call({}).error, /the result of A\.echo\.name: /);
  assert.deepEqual(result.required, ["name"]);
});

test("named and recursive schemas have no references", () => {
  const node = z
    .object({
      id: z.string(),
      get children() {
        return z.array(node);
      },
    })
    .meta({ id: "Node" });
  const { described } = echoOf(z.array(node));
  const type = described.items["x-ovid-type"];
  assert.equal(type.name, "Node");
  assert.deepEqual(described.items.properties, {
    id: { type: "string" },
    children: { type: "array", items: { "x-ovid-type": type } },
  });
  assert.doesNotMatch(JSON.stringify(echoOf(z.json()).described), /\$ref/);
});

test("an async schema, and one without a JSON Schema, are errors", () => {
  assert.match(echoOf(z.string().refine(async () => true)).call("a").error, /value is async/);
  assert.throws(() => echoOf(z.date()), /value gives no JSON Schema: Date .*ovid\.date/);
  const bare = { "~standard": { version: 1, validate: (value) => ({ value }) } };
  assert.throws(() => echoOf(bare), /must implement Standard JSON Schema/);
});

test("a workflow stores the default of a parameter, and transforms an argument once", async () => {
  let fallback = 1;
  const count = z.number().default(() => fallback);
  class Flow extends ovid.Workflow {
    static api = {
      go: ovid
        .public(["word", z.string().transform((word) => `${word}!`)], ["count", count])
        .returns(ovid.json),
    };
    async go(word, count) {
      if (word === "first!") return this.restart("second");
      await this.sleep(1);
      return [word, count];
    }
  }
  const sandbox = new ovid.Sandbox(Flow, "k");
  await sandbox.call.go("first");
  fallback = 2;
  await sandbox.advance(1);
  assert.deepEqual(await sandbox.call.result(), ["second!", 1]);
});
