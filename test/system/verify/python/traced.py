"""A primary and a backup with a bug: the primary answers a write before the backup has it."""
import enum
from dataclasses import dataclass

import ovid


class Role(enum.Enum):
    PRIMARY = 1
    BACKUP = 2


@dataclass
class Update:
    version: tuple[int, Role]
    value: str


class Register(ovid.Agent):
    def __init__(self, delay_ms: int = 0):
        self.delay_ms = delay_ms

    def on_start(self, saved):
        self.value, self.version = "", 0

    def on_message(self, message):
        if not message.is_call:
            self.value = message.decode(Update).value
            assert self.value != "last", "the end"
        elif message.text == "read":
            message.reply(self.value)
        else:
            self.value = message.text.removeprefix("write ")
            self.version += 1
            self.set_timer("flush", self.delay_ms / 1000)
            message.reply("ok")

    def on_timer(self, name):
        self.send(1, Update((self.version, Role.PRIMARY), self.value))

    @staticmethod
    def workload(caller):
        if caller.agent == "primary":
            yield from [b"write <script>\xff\n", "write last"]


class Chatter(ovid.Agent):
    """Always has a step on its way to the disk."""

    def on_start(self, saved):
        self.broadcast(Update((0, Role.PRIMARY), ""))

    @ovid.on
    def update(self, update: Update, sender):
        self.checkpoint(update)
        self.set_timer("answer", 0.02)

    def on_timer(self, name):
        self.on_start(None)
