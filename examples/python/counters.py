"""Named counters that can be sharded. The requests are "add NAME" and "get NAME"."""
from collections.abc import Iterator

import ovid


class Counters(ovid.ShardedAgent):
    counts: ovid.Durable[dict[str, int]] = {}

    def on_message(self, message: ovid.Message) -> None:
        name = self.key_of(message)
        if not self.is_read_only(message):
            self.counts[name] = self.counts.get(name, 0) + 1
        message.reply(self.counts.get(name, 0))

    @staticmethod
    def key_of(request: ovid.Payload) -> str:
        return request.text.partition(" ")[2]

    @staticmethod
    def is_read_only(request: ovid.Payload) -> bool:
        return not request.text.startswith("add ")

    def export_keys(self, keys: ovid.Keys) -> Iterator[dict[str, int]]:
        yield {name: count for name, count in self.counts.items() if name in keys}

    def import_keys(self, piece: ovid.Payload) -> None:
        self.counts |= piece.decode(dict[str, int])

    def drop_keys(self, keys: ovid.Keys) -> None:
        self.counts = {name: count for name, count in self.counts.items() if name not in keys}

    @staticmethod
    def workload(caller: ovid.Caller) -> Iterator[str]:
        while True:
            yield f"{caller.random.choice(['add', 'get'])} {caller.random.choice('abcdef')}"


@ovid.at_end
def each_add_counts_once(world: ovid.World) -> None:
    counts: dict[ovid.Payload, int] = {}
    for call in world.calls:
        if call.reply and not Counters.is_read_only(call.request):
            counts[call.request] = counts.get(call.request, 0) + 1
            assert call.reply.decode(int) == counts[call.request], call
