// The driver of JavaScript's client. ../clients_test.py describes its commands.

import { createInterface } from "node:readline";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

class Counter extends ovid.Entity {
  static api = {
    add: ovid.public(["count", ovid.integer]).returns(ovid.integer),
    total: ovid.query(["least", ovid.integer]).returns(ovid.integer),
    echo: ovid
      .query(["text", ovid.string], ["words", ovid.array(ovid.string)])
      .returns(ovid.array(ovid.string)),
  };
  add() {}
  total() {}
  echo() {}
}

class Nap extends ovid.Workflow {
  static api = { take: ovid.public(["seconds", ovid.integer]).returns(ovid.integer) };
  async take() {}
}

const KINDS = {
  refused: ovid.Refused,
  "not-yet": ovid.NotYet,
  invalid: ovid.InvalidCall,
  "handler-failed": ovid.HandlerFailed,
  "not-executed": ovid.NotExecuted,
  "outcome-unknown": ovid.OutcomeUnknown,
};

const inOrder = (method, args) => Counter.api[method].parameters.map(({ name }) => args[name]);

const kindOf = (error) =>
  Object.keys(KINDS).find((name) => error instanceof KINDS[name]) ?? "other";

let client, stream;

const commands = {
  connect({ addresses, token }) {
    client?.close();
    client = ovid.connect(addresses, { token });
  },
  async call({ method, key, arguments: args, by_name: isByName, cancel, ...others }) {
    const signal = cancel && AbortSignal.timeout(Math.round(cancel * 1000));
    const { idempotency_key: idempotencyKey, wait, timeout } = others;
    const options = { idempotencyKey, wait, timeout, signal };
    if (others.streams) {
      for await (const first of client.stream(Counter, key, { timeout }).total(0)) return first;
    }
    if (!isByName) return client.call(Counter, key, options)[method](...inOrder(method, args));
    return client[method === "add" ? "callByName" : "queryByName"](
      "Counter",
      key,
      method,
      args,
      options,
    );
  },
  async burst(command) {
    const calls = Array.from({ length: command.count }, () => commands.call(command));
    return (await Promise.allSettled(calls)).filter(({ status }) => status === "fulfilled").length;
  },
  async start({ key, arguments: args, by_name: isByName, idempotency_key, wait, timeout }) {
    const options = { idempotencyKey: idempotency_key, wait, timeout };
    const { isOpen, result } = await (isByName
      ? client.startAndWaitByName("Nap", key, "take", args, options)
      : client.startAndWait(Nap, key, options).take(args.seconds));
    try {
      return { is_open: isOpen, result: result() };
    } catch (error) {
      return { is_open: isOpen, error: kindOf(error) };
    }
  },
  stream({ method, key, arguments: args, by_name: isByName, timeout }) {
    stream?.return();
    stream = isByName
      ? client.streamByName("Counter", key, method, args, { timeout })
      : client.stream(Counter, key, { timeout })[method](...inOrder(method, args));
  },
  async next() {
    return (await stream.next()).value;
  },
  async close() {
    await stream.return();
  },
};

async function answerTo(command) {
  try {
    return { result: await commands[command.op](command) };
  } catch (error) {
    return { error: kindOf(error), text: error.message, idempotency_key: error.idempotencyKey };
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await answerTo(JSON.parse(line))));
}
client?.close();
