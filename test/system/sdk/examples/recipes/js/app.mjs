// This application uses the modules that recipes_test.py takes from the manual.
import * as ovid from "ovid-agents";
import { record } from "./database.mjs";
import { aroundTask, log } from "./logs.mjs";
import { onExit, onFailure } from "./reporting.mjs";

const charge = ovid.task({
  async run(task) {
    if (task.attempt === 1) throw new Error("no route");
    log.info({ cents: 500 }, "paid");
  },
  timeout: 60,
  fake: [null],
});

class Sale extends ovid.Entity {
  static api = { pool: ovid.public(), pay: ovid.public(), price: ovid.public() };
  pool() {
    this.run(record, this.key);
  }
  pay() {
    log.info("paying");
    this.run(charge);
  }
  price() {
    throw new Error("no price");
  }
}

function story(caller) {
  caller.call(Sale, "1").pool();
  caller.call(Sale, "1").pay();
}

const hooks = { aroundTask, onFailure, onExit };
ovid.serve(import.meta.url, { entities: { Sale }, tasks: { record, charge }, story, ...hooks });
