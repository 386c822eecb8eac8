import ovid


class Dispenser(ovid.Agent):
    """Answers each request with the next number."""

    def on_start(self, saved: ovid.Saved) -> None:
        self.last = saved.checkpoint.decode(int) if saved.checkpoint else 0

    def on_message(self, message: ovid.Message) -> None:
        self.last += 1
        self.checkpoint(self.last)
        message.reply(self.last)


@ovid.invariant
def each_ticket_once(world: ovid.World) -> None:
    for ticket in world.replies[-1:]:
        assert world.replies.count(ticket) == 1, f"ticket {ticket} was issued twice"
