"""Uses the recipe for OpenTelemetry. The task `checkout` stands for a back end."""
import ovid
from opentelemetry import trace
from opentelemetry.sdk.trace.export import ConsoleSpanExporter
from tracing import export_spans, traceparent

export_spans(ConsoleSpanExporter(formatter=lambda span: (
    f"span {span.name} {span.context.trace_id} {span.context.span_id} "
    f"{span.parent and span.parent.span_id} {'true' if span.status.is_ok else 'false'}\n")))


@ovid.task(timeout=60, fake=[None])
def checkout(task: ovid.Task) -> None:
    with ovid.connect("127.0.0.1:8081") as shop:
        shop.with_options(traceparent=traceparent()).call(Order.place, task.key)


@ovid.task(timeout=60, fake=[None])
async def charge(task: ovid.Task) -> None:
    if task.attempt == 1:
        raise ConnectionError("no route")
    trace.get_tracer("bank").start_span("request").end()


class Sale(ovid.Entity):
    @ovid.public
    def pay(self) -> None:
        self.run(checkout)


class Order(ovid.Workflow):
    @ovid.public
    async def place(self) -> None:
        await self.sleep(0.01)
        await self.run(charge)
        self.log("paid")
