// This is app.py in JavaScript.
import { SpanStatusCode, trace } from "@opentelemetry/api";
import * as ovid from "ovid-agents";
import { exportSpans, traceparent } from "./tracing.mjs";

const hooks = exportSpans({
  export(spans, done) {
    for (const span of spans) {
      const { traceId, spanId } = span.spanContext();
      const isOk = span.status.code !== SpanStatusCode.ERROR;
      console.log("span", span.name, traceId, spanId, span.parentSpanContext?.spanId, isOk);
    }
    done({ code: 0 });
  },
  async shutdown() {},
});

const checkout = ovid.task({
  async run({ key }) {
    const shop = ovid.connect("127.0.0.1:8081");
    await shop.call(Order, key, { traceparent: traceparent() }).place();
    shop.close();
  },
  timeout: 60,
  fake: [null],
});

const charge = ovid.task({
  async run(task) {
    if (task.attempt === 1) throw new Error("no route");
    trace.getTracer("bank").startSpan("request").end();
  },
  timeout: 60,
  fake: [null],
});

class Sale extends ovid.Entity {
  static api = { pay: ovid.public() };
  pay() {
    this.run(checkout);
  }
}

class Order extends ovid.Workflow {
  static api = { place: ovid.public() };
  async place() {
    await this.sleep(0.01);
    await this.run(charge);
    this.log("paid");
  }
}

ovid.serve(import.meta.url, { entities: { Sale, Order }, tasks: { checkout, charge }, ...hooks });
