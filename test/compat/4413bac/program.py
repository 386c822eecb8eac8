"""A user's module for release 4413bac. It must work unchanged with every later release."""
import dataclasses
import enum
from collections.abc import Hashable, Iterator

import ovid


class Colour(enum.Enum):
    RED = 1


@dataclasses.dataclass(frozen=True)
class Count:
    name: str
    value: int
    token: int
    # The stored encodings of these types must stay readable.
    colour: Colour = Colour.RED
    raw: bytes = b"\xff\0"
    pair: tuple[int, float] = (1, 0.5)
    tags: frozenset[str] = frozenset({"a"})
    table: dict[int, str | None] = dataclasses.field(default_factory=lambda: {1: None, 2: "é"})


@dataclasses.dataclass
class Tick:
    pass


class Counters(ovid.ShardedAgent):
    """Named counters. The requests are "add NAME" and "get NAME"."""

    def __init__(self, increment: int = 1) -> None:
        self.increment = increment

    def on_start(self, saved: ovid.Saved) -> None:
        counts = saved.checkpoint.decode(list[Count]) if saved.checkpoint else []
        counts += [each.decode(Count) for each in saved.appended]
        assert all(each == Count(each.name, each.value, each.token) for each in counts)
        self.counts = {each.name: each for each in counts}

    def on_message(self, message: ovid.Message) -> None:
        name = self.key_of(message)
        value = self.counts[name].value if name in self.counts else 0
        if not self.is_read_only(message):
            value += self.increment
            self.counts[name] = Count(name, value, self.random.getrandbits(32))
            self.append(self.counts[name])
            self.count_state("added")
        message.reply(value)

    @staticmethod
    def key_of(request: ovid.Payload) -> str:
        return request.text.partition(" ")[2]

    @staticmethod
    def is_read_only(request: ovid.Payload) -> bool:
        return not request.data.startswith(b"add ")

    def export_keys(self, keys: ovid.Keys) -> Iterator[list[Count]]:
        yield [each for name, each in self.counts.items() if name in keys]

    def import_keys(self, piece: ovid.Payload) -> None:
        self.counts |= {each.name: each for each in piece.decode(list[Count])}
        self.checkpoint(list(self.counts.values()))

    def drop_keys(self, keys: ovid.Keys) -> None:
        self.counts = {name: each for name, each in self.counts.items() if name not in keys}
        self.checkpoint(list(self.counts.values()))

    @staticmethod
    def workload(caller: ovid.Caller) -> Iterator[str]:
        while True:
            yield f"add name{caller.random.randrange(4)}"


class Ticker(ovid.Agent):
    """Sends ticks to itself, and replies to a call once one has arrived."""

    routes = {"itself": 1}
    durable = False

    def on_start(self, saved: ovid.Saved) -> None:
        self.callers: list[int] = []

    def on_reach(self, route: str | int, agents: int) -> None:
        self.log(f"{route} reaches {agents}", level="debug")

    def on_timer(self, name: Hashable) -> None:
        assert name == ("tick", 1)
        self.send("itself", Tick())
        self.set_timer(name, 1)

    def on_message(self, message: ovid.Message) -> None:
        if message.is_call:
            self.callers.append(message.port)
            self.set_timer(("tick", 1), seconds=0.01, seconds_max=0.02)
        elif message.decode(Tick | Count) == Tick():
            self.cancel_timer(("tick", 1))
            while self.callers:
                self.send(self.callers.pop(), "tick")


@ovid.invariant
def never_negative(world: ovid.World) -> None:
    for agent in world.all(Counters):
        assert all(each.value >= 0 for each in agent.counts.values()), "a negative count"
    world.memory["replies"] = len(world.replies)


@ovid.at_end
def calls_end_after_they_begin(world: ovid.World) -> bool:
    return all(call.ended is None or call.began <= call.ended for call in world.calls)


def simulate(file: str) -> str:
    """Returns the summary, or the message of the failure."""
    def reads(caller: ovid.Caller) -> Iterator[str]:
        while True:
            yield "add " + caller.agent
            yield "get " + caller.unique()

    try:
        return ovid.simulate(file, seeds=range(1, 3), faults=["crash"], seconds=8, options=[],
                             invariants=[lambda world: len(world.agents) < 9],
                             workloads={"counters": reads}, expect_replies=True)
    except ovid.SimulationFailure as failure:
        assert failure.seed in (1, 2) and failure.replay and failure.diagram
        return str(failure)


def call(file: str, agent: str, request: str) -> str:
    with ovid.Client(file, key="", box="") as client:
        try:
            return client.call(agent, request, timeout=30).text
        except (ovid.NotExecuted, ovid.OutcomeUnknown) as error:
            assert isinstance(error, ovid.CallError)
            return type(error).__name__


def reads_its_write(read: str) -> bool:
    put = ovid.Call("kv", ovid.Payload(b""), 1, ovid.Payload(b""), 2)
    get = ovid.Call("kv", ovid.Payload(b""), 3, ovid.Payload(b""), 4)
    try:
        ovid.assert_linearizable([ovid.Operation(put, "put", "key", "written"),
                                  ovid.Operation(get, "get", "key", read)])
    except AssertionError:
        return False
    return True


ERRORS = ovid.DecodeError, ovid.StepError
VERSION: str = ovid.__version__
