// An application whose tasks and handlers return, throw and leave behind what JavaScript allows.

import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

function raise(value) {
  throw value;
}

function revoked() {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return proxy;
}

function nested(depth, wrap) {
  let value = [];
  while (depth--) value = wrap(value);
  return value;
}

const withGetter = (object, name, thrown) =>
  Object.defineProperty(object, name, { get: () => raise(thrown), enumerable: true });

export const UNSTORABLE = {
  bigint: () => 1n,
  cycle: () => ((list) => (list.push(list), list))([]),
  deep: () => nested(1e5, (inner) => [inner]),
  exponential: () => nested(50, (inner) => [inner, inner]),
  getter: () => withGetter([], 0, new ovid.Refused("not a refusal")),
  then: () => withGetter({}, "then", null),
  toJSON: () => ({ toJSON: () => raise(null) }),
  proxy: revoked,
  surrogate: () => "🍵"[0],
  longKey: () => ({ ["k".repeat(1e6)]: NaN }),
  wide: () => "é".repeat(2 ** 19),
};

export const THROWN = {
  null: () => null,
  undefined: () => undefined,
  symbol: () => Symbol("s"),
  bare: () => Object.create(null),
  proxy: revoked,
  unprintable: () => ({ toString: () => raise(null), [inspect.custom]: () => raise(revoked()) }),
  empty: () => ({ [inspect.custom]: () => "" }),
  message: () => withGetter(new Error(), "message", revoked()),
  huge: () => new Error("🍵".repeat(2e6)),
};

const recurse = async () => recurse();

const ACTIONS = {
  return: (_, name) => UNSTORABLE[name](),
  share: () => Array(2).fill([1]),
  throw: (_, name) => raise(THROWN[name]()),
  refuse: () => raise(withGetter(new ovid.Refused(), "message", null)),
  delay: (_, seconds) => raise(new ovid.RetryAfter(seconds, "busy")),
  recurse,
  async stray(_, name) {
    Promise.reject(THROWN[name]());
    setTimeout(() => raise(THROWN[name]()));
    return sleep(1, "done");
  },
  async late({ signal }, kind) {
    if (kind === "timer") setTimeout(() => raise(new Error("lost timer")));
    else Promise.reject(new Error("lost promise"));
    await once(signal, "abort");
    return sleep(20, "late");
  },
  async watch({ signal }) {
    signal.addEventListener("abort", () => raise(new Error("bad listener")));
    await once(signal, "abort");
    return signal.reason.name;
  },
  wait: async ({ signal }) => sleep(20).then(() => signal.aborted),
};

const act = ovid.task({
  run: (attempt, action, detail) => ACTIONS[action](attempt, detail),
  timeout: 60,
});

class Thrower extends ovid.Entity {
  go(name) {
    this.log("before");
    throw THROWN[name]();
  }
}

ovid.serve(import.meta.url, { entities: { Thrower }, tasks: { act } });
