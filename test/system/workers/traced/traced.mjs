// This is traced.py in JavaScript.
import * as ovid from "ovid-agents";

const work = ovid.task({
  async run(task, step) {
    if (step === "charge" && task.attempt === 1) throw new Error("no route");
    if (step === "relay") {
      const client = ovid.connect("127.0.0.1:8081");
      const headers = { relayed: task.traceparent, broken: "a\r\nHost: b" };
      for (const [key, traceparent] of Object.entries(headers)) {
        await client.call(Ledger, key, { traceparent }).add(key);
      }
      client.close();
    }
    ovid.log(task, "hidden detail", "debug");
    ovid.log(task, `step=${step},${task.traceparent ?? ""},${task.traceId ?? ""};`, "warning");
  },
  timeout: 60,
  fake: [null],
});

class Ledger extends ovid.Entity {
  static api = { add: ovid.public(["step", ovid.string]), total: ovid.query() };
  add(step) {
    this.log("adding");
    this.run(work, step);
  }
  total() {
    throw new Error("no total");
  }
}

class Order extends ovid.Workflow {
  static api = { place: ovid.public(["step", ovid.string]), approve: ovid.signal() };
  async place(step) {
    await this.run(work, step);
    if (step !== "charge") return this.log("ending");
    await this.receive(this.approve, { timeout: 3600 });
    await this.run(work, "approved");
    await this.sleep(0.01);
    this.send(Ledger, "sent").add("sent");
    await this.call(Order, "child").place("child");
    return this.restart("restarted");
  }
  approve() {}
}

ovid.serve(import.meta.url, { entities: { Ledger, Order }, tasks: { work } });
