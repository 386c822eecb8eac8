// The workflows of the command `trap`. ../python/traps.py has the same.

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

const shape = () => ({ type: "object" });
const validate = (plan) => ({ value: { ...plan, price: plan.price * 100 } });
const price = {
  "~standard": { version: 1, validate, jsonSchema: { input: shape, output: shape } },
};
const api = { act: ovid.public(["plan", price]) };

class Instant extends ovid.Workflow {
  static api = api;
  async act(plan) {
    await this.sleep((Date.now() % 2) + plan.left);
  }
}

class Halt extends ovid.Workflow {
  static api = api;
  async act(plan) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, plan.left);
  }
}

class Logs extends ovid.Workflow {
  static api = api;
  async act(plan) {
    this.log(`${plan.left} at ${Date.now()}`);
  }
}

class Plan extends ovid.Workflow {
  static api = api;
  async act(plan) {
    return plan.left > 0 ? this.restart({ ...plan, left: 0 }) : undefined;
  }
}

export const traps = { Instant, Halt, Logs, Plan };
