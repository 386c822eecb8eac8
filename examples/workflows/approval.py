"""An approval: the approver gets a request, two days later a reminder, and then two more days."""
from datetime import timedelta

import ovid

PATIENCE = timedelta(days=2)


@ovid.task(timeout=10, fake=[None])
def mail(task: ovid.Task, to: str, subject: str) -> None:
    print(f"To {to}: {subject}", flush=True)


class Expense(ovid.Workflow, retention=timedelta(days=30)):
    requests: int = 0

    @ovid.public
    async def submit(self, approver: str, cents: int) -> str:
        """Asks for a decision. The result is "approved" or "rejected"."""
        for subject in "Please decide", "Reminder":
            self.requests += 1
            # A decision that arrives during this task is queued for `receive`.
            await self.run(mail, approver, f"{subject}: {self.key}, {cents} cents")
            try:
                approved = await self.receive(self.decide, timeout=PATIENCE)
            except ovid.TimedOut:
                continue
            return "approved" if approved else "rejected"
        raise ovid.Refused("nobody has decided")

    @ovid.signal
    def decide(self, approved: bool) -> bool:
        if self.requests == 0:
            raise ovid.Refused("nothing has been submitted")
        return approved


@ovid.invariant
def at_most_one_reminder(world: ovid.World) -> None:
    assert all(expense.requests <= 2 for expense in world.entities(Expense).values())
