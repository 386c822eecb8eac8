"""The application of tracing_test.py. Each task logs its step and the trace that it sees."""
import ovid


@ovid.task(timeout=60, fake=[None])
def work(task: ovid.Task, step: str) -> None:
    if step == "charge" and task.attempt == 1:
        raise ConnectionError("no route")
    if step == "relay":
        with ovid.connect("127.0.0.1:8081") as client:
            for key, header in ("relayed", task.traceparent), ("broken", "a\r\nHost: b"):
                client.with_options(traceparent=header).call(Ledger.add, key, key)
    task.log("hidden detail", "debug")
    task.log(f"step={step},{task.traceparent},{task.trace_id};", "warning")


class Ledger(ovid.Entity):
    @ovid.public
    def add(self, step: str) -> None:
        self.log("adding")
        self.run(work, step)

    @ovid.public
    def poll(self) -> None:
        self.run(work, "first").then(self.polled)

    def polled(self, _: None) -> None:
        self.after(0, self.add, "second")

    @ovid.query
    def total(self) -> int:
        raise LookupError("no total")


class Order(ovid.Workflow):
    @ovid.public
    async def place(self, step: str) -> None:
        await self.run(work, step)
        if step != "charge":
            self.log("ending")
            return
        await self.receive(self.approve, timeout=3600)
        await self.run(work, "approved")
        await self.sleep(0.01)
        self.send(Ledger.add, "sent", "sent")
        await self.call(Order.place, "child", "child")
        return self.restart("restarted")

    @ovid.signal
    def approve(self) -> None:
        pass
