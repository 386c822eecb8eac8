"""Agents that use the time of their steps, for time_test.py."""
import dataclasses

import ovid

LEASE = 1.5


class Leases(ovid.ShardedAgent):
    """Takes "take NAME" and "peek NAME"."""

    def on_start(self, saved):
        self.ends = saved.checkpoint.decode(dict[str, float]) if saved.checkpoint else {}

    def on_message(self, message):
        name = self.key_of(message)
        is_free = self.now >= self.ends.get(name, 0)
        if is_free and not self.is_read_only(message):
            self.ends[name] = self.now + LEASE
            self.checkpoint(self.ends)
        message.reply(f"{'free' if is_free else 'held'} {self.unix_time}")

    @staticmethod
    def key_of(request):
        return request.text.split()[1]

    @staticmethod
    def is_read_only(request):
        return request.text.startswith("peek")

    def export_keys(self, keys):
        yield {name: end for name, end in self.ends.items() if name in keys}

    def import_keys(self, piece):
        for name, end in piece.decode(dict[str, float]).items():
            self.ends[name] = self.imported_time(end)
        self.checkpoint(self.ends)

    def drop_keys(self, keys):
        self.ends = {name: end for name, end in self.ends.items() if name not in keys}
        self.checkpoint(self.ends)

    @staticmethod
    def workload(caller):
        while True:
            verb, name = caller.random.choice(["take", "peek"]), caller.random.choice("abc")
            yield f"{verb} {name} {caller.unique()}"


@dataclasses.dataclass
class OwnNow(ovid.Agent):
    """Has attributes with the names of the clocks."""

    now: int
    step: int

    def unix_time(self):
        return "mine"

    def on_message(self, message):
        self.now += self.step
        assert isinstance(self.now, int)
        message.reply(self.unix_time())
