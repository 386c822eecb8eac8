import ovid


class Node(ovid.Agent):
    """Votes once, for itself or for another node. Two votes of the three make a leader."""

    def on_start(self, saved: ovid.Saved) -> None:
        self.voted = self.leads = False
        self.set_timer("campaign", 1)

    def on_timer(self, name: object) -> None:
        if not self.voted:
            self.voted = True
            self.send(self.peers, "vote for me")

    def on_message(self, message: ovid.Message) -> None:
        if message.text == "yes":
            self.leads = True
        elif not self.voted:
            self.voted = True
            message.reply("yes")


@ovid.invariant
def one_leader(world: ovid.World) -> None:
    assert sum(node.leads for node in world.all(Node)) <= 1, "two leaders"
