"""The base classes of agents, and the arguments of their handlers."""
import abc
import dataclasses
import functools
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from operator import attrgetter
from random import Random
from typing import TYPE_CHECKING, Any, ClassVar, Literal

from .. import _native
from .._base.step import StepError, severity_of
from .._checks.world import Caller
from .._native import FIRST_CALL_PORT, MESSAGE_BYTES_MAX, TIMER_NS_MAX, VALUE_BYTES_MAX, hash_slot
from .._values.codec import Payload, T, encode, encode_at_most
from .._values.peer import Directory, Peer
from .context import (APPEND, CANCEL_TIMER, CHECKPOINT, COUNT, LOG, SEND, SET_TIMER, Context,
                      StepSeconds)


class Message(Payload):
    """A payload and the `port` on which it arrived."""

    __slots__ = ("port", "_context", "_effects")

    def __init__(self, data: bytes, port: int, context: Context) -> None:
        self.data = data
        self.port = port
        self._skips_fields = port < FIRST_CALL_PORT
        self._context = context
        self._effects = context.effects

    @property
    def is_call(self) -> bool:
        """Whether it comes from a caller outside the service, who waits for one reply."""
        return self.port >= FIRST_CALL_PORT

    @property
    def sender(self) -> Peer:
        """The agent or caller that sent it."""
        return self._context.directory.sender(self.port)

    def reply(self, value: object) -> None:
        """Answers a call, or else sends to the route with the number of `port`.

        A reply to an agent that is no peer is dropped unless the file connects that route.
        Raises `StepError` in a later step.
        """
        if self._effects is None or self._effects is not self._context.effects:
            raise StepError("this message was kept beyond its step; to reply later, keep "
                            "message.port and call self.send(port, value)")
        self._context.send(self.port, encode_at_most(value, MESSAGE_BYTES_MAX))


@dataclasses.dataclass(frozen=True)
class Saved:
    """An agent's durable state: its last checkpoint, and the values appended after it."""

    checkpoint: Payload | None
    appended: list[Payload]


@functools.lru_cache(typed=True)
def _nanoseconds(seconds: float, seconds_max: float | None) -> tuple[int, int]:
    first, last = seconds * 1e9, (seconds if seconds_max is None else seconds_max) * 1e9
    if not 0 <= first <= last <= TIMER_NS_MAX:
        raise ValueError("expected 0 <= seconds <= seconds_max <= one year")
    return round(first), round(last)


class _OfInstance:
    """An attribute that only instances of a set have. An agent may assign its own instead."""

    def __init__(self, value: Callable[[Directory], object]) -> None:
        self._value = value

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __get__(self, agent: "Agent | None", owner: type) -> Any:
        if agent is None or not agent._ovid.directory.instances:
            raise AttributeError(f"{owner.__name__} has no attribute {self._name!r}; Ovid provides "
                                 "it if the service file sets `instances`")
        return self._value(agent._ovid.directory)


class _ObjectMethod:
    """A method that the class does not show, because a dataclass would take it for a default."""

    def __init__(self, function: Any) -> None:
        self._function, self.__doc__ = function, function.__doc__

    def __get__(self, agent: "Agent | None", owner: type) -> Any:
        if agent is None:
            raise AttributeError(f"call {self._function.__name__} on self or on super()")
        return self._function.__get__(agent, owner)


class Agent:
    """A deterministic state machine. Override the ``on_*`` handlers; each call is one step.

    The parameters of ``__init__`` are the ``attrs`` of the service file. A handler must not block,
    perform I/O, read the clock, use the `random` module or keep state outside ``self``.

    A class attribute ``code_version``, an int from 1 (the default), numbers the code. Raise it when
    the behavior or the saved state changes; `on_start` must accept what earlier versions saved.

    An attribute of the service file is a str, int, float or bool, or a list of str, int or float.
    The class attribute `routes` names the numbers of routes, each of which the file must connect.
    Set ``durable = False`` in a class that never saves anything.

    ``term: ovid.Durable[int] = 0`` declares a field that is saved before the messages of a step
    leave, and recovered before `on_start`. Such fields may have 64 MiB together.

    `broadcast` sends to all instances of a set, `instances` lists them, and `choose` picks an
    option, of which a search tries each.

    Attributes:
        now: The seconds since an arbitrary origin. It is constant during a step.
        unix_time: The seconds since 1970, which are equal on all replicas.
        id, peers, majority: In a set of instances, this instance's `Peer`, the other instances, and
            the smallest number that is more than half of the set.
    """

    routes: ClassVar[Mapping[str, int]] = {}
    """Names for the numbers of routes. The service file must connect each of them."""

    durable: ClassVar[bool] = True
    """False if the agent never saves anything. A single replica then needs no disk."""

    now = StepSeconds(0)
    """Seconds since an arbitrary origin, for timeouts and leases. Constant during a step."""

    unix_time = StepSeconds(1)
    """Seconds since 1970. Like `now`, it is equal on all replicas and never decreases."""

    _ovid_has_handlers = True
    _ovid = Context("")  # replaced before on_start

    if TYPE_CHECKING:
        id: Peer
        """This instance: a number from 1 to the `instances` of the service file."""
        peers: tuple[Peer, ...]
        """The other instances of its set, by id."""
        majority: int
        """The smallest number of instances that is more than half of its set."""
    else:
        id = _OfInstance(attrgetter("id"))
        peers = _OfInstance(attrgetter("others"))
        majority = _OfInstance(attrgetter("majority"))

    def __init_subclass__(cls, **options: Any) -> None:
        """These names are younger than some agents, whose mixins must keep their meaning."""
        super().__init_subclass__(**options)
        for name in ("id", "peers", "majority", "instances", "broadcast", "now", "unix_time",
                     "choose"):
            owners = [base for base in cls.__mro__ if name in vars(base)]
            if len(owners) > 1 and owners[0] is Agent:
                setattr(cls, name, vars(owners[1])[name])

    def on_start(self, saved: Saved) -> None:
        """Runs first, and on a new object after each restart.

        Only `saved` and the `Durable` fields survive a restart.
        """

    def on_message(self, message: Message) -> None:
        """Handles a call or a message that no method with `on` takes."""

    def on_timer(self, name: Hashable) -> None:
        """Handles a timer that was set with this name."""

    def on_reach(self, route: str | int, agents: int) -> None:
        """Reports how many agents of a route are reachable; `route` is its name if it has one.

        For a peer, `route` is the `Peer`, and `agents` is 0 or 1.
        Messages to an agent that became unreachable may or may not have arrived.
        """

    @staticmethod
    def is_read_only(request: Payload) -> bool:
        """Whether handling this request does nothing but reply, and so needs no disk write.

        The handler of such a request must not change ``self``. Saving, timers and `random` raise
        `StepError` there.
        """
        return False

    @staticmethod
    def workload(caller: Caller) -> Iterable[object]:
        """Yields the requests of one simulated caller.

        By default these are unique words, and there are none if a route leads to the agent.
        """
        return iter(caller.unique, None)

    def send(self, route: str | int | Iterable[str | int], value: object) -> None:
        """Sends bytes, text, a dataclass or plain data to those receivers that are reachable.

        `route` is a `Peer`, the id of an instance of the same set, the name of a connected agent
        or set, the name or number of a route, or a collection of these.

        The encoded value may have 1 MiB. Raises TypeError if a field of a dataclass or a named
        tuple would not decode to an equal value.
        """
        context = self._ovid
        effects = context.current(False)
        if type(route) is Peer or type(route) is int and 0 <= route <= 65535:
            numbers = [context.directory.route_to(route)]
        elif route is context.directory.others:
            numbers = context.directory.routes_to_others
        else:
            numbers = self.__routes_to(route)
        data = encode_at_most(value, MESSAGE_BYTES_MAX)
        for number in numbers:
            if context.held:
                context.send(number, data)
            else:
                effects.append((SEND, data, number))

    def __routes_to(self, route: Any) -> list[int]:
        directory, routes, numbers = self._ovid.directory, type(self).routes, []
        if isinstance(route, (int, str)) or not hasattr(route, "__iter__"):
            route = [route]
        for to in route:
            if isinstance(to, int) and 0 <= to <= 65535:
                numbers.append(directory.route_to(to))
            elif isinstance(to, str) and to in routes:
                numbers.append(routes[to])
            elif isinstance(to, str) and to in directory.by_name:
                numbers += map(directory.route_to, directory.by_name[to])
            else:
                raise ValueError(f"unknown route {to!r}; expected a number from 0 to 65535 or a "
                                 f"name in {type(self).__name__}.routes or in `connect`")
        return numbers

    def broadcast(self, value: object) -> None:
        """Sends to all instances of this agent's set, itself included."""
        Agent.send(self, self._ovid.directory.find(None), value)

    def instances(self, name: str | None = None) -> tuple[Peer, ...]:
        """Returns all instances of this agent's set, or of a set that it is connected to."""
        return self._ovid.directory.find(name)

    def choose(self, options: Sequence[T]) -> T:
        """Returns any of the options. An exhaustive search tries each; otherwise it is random."""
        context = self._ovid
        context.current()
        if not isinstance(options, Sequence):
            raise TypeError(f"choose takes a list, tuple or range, not a {type(options).__name__}; "
                            "use sorted()")
        if not 0 < len(options) < 2**32:
            raise ValueError("choose needs at least one option, and fewer than 2**32")
        if context.is_explored:
            return options[_native.choose(len(options))]
        return context.random().choice(options)

    if not TYPE_CHECKING:
        broadcast, instances, choose = map(_ObjectMethod, (broadcast, instances, choose))

    def set_timer(self, name: Hashable, seconds: float, seconds_max: float | None = None) -> None:
        """Sets or replaces a one-shot timer. With `seconds_max`, the delay is random.

        Raises ValueError unless 0 <= `seconds` <= `seconds_max` <= one year.
        """
        context = self._ovid
        effects = context.current()
        try:
            first, last = _nanoseconds(seconds, seconds_max)
        except TypeError:
            raise TypeError("set_timer takes a name, then a number of seconds") from None
        while name not in context.timer_ids:
            context.last_timer = (context.last_timer + 1) % 2**31
            if context.last_timer not in context.timer_names:
                context.timer_ids[name] = context.last_timer
                context.timer_names[context.last_timer] = name
        effects.append((SET_TIMER, context.timer_ids[name], first, last))

    def cancel_timer(self, name: Hashable) -> None:
        """Cancels the timer, if it is set."""
        effects = self._ovid.current()
        if (number := self._ovid.timer_ids.pop(name, None)) is not None:
            del self._ovid.timer_names[number]
            effects.append((CANCEL_TIMER, number))

    def append(self, value: object) -> None:
        """Adds a value to the saved state. Later messages leave only when it is durable.

        The value may have 64 MiB. A class with `Durable` fields cannot call this method.
        """
        self.__save(APPEND, value)

    def checkpoint(self, value: object) -> None:
        """Replaces all saved state. Later messages leave only when it is durable.

        The limits of `append` apply.
        """
        self.__save(CHECKPOINT, value)

    def log(self, text: object,
            level: Literal["debug", "info", "warning", "error"] = "info") -> None:
        """Writes a line to the log of the box, or to the trace of a simulation."""
        self._ovid.current(False).append((LOG, encode(str(text)), severity_of(level)))

    def count_state(self, name: str) -> None:
        """Counts a visit to a rare state, for ``ovid sim --coverage``."""
        self._ovid.current(False).append((COUNT, name.encode()))

    @property
    def random(self) -> Random:
        """A generator that repeats with the seed and agrees on all replicas. Not for secrets."""
        return self._ovid.random()

    def __save(self, code: int, value: object) -> None:
        if not type(self).durable:
            raise ValueError(f"{type(self).__name__} cannot save, because `durable` is False")
        if self._ovid.has_durable_fields:
            raise ValueError(f"{type(self).__name__} has durable fields, which Ovid saves; it "
                             "cannot also use append or checkpoint")
        self._ovid.current().append((code, encode_at_most(value, VALUE_BYTES_MAX)))


@dataclasses.dataclass(frozen=True)
class Keys:
    """The keys that move to another shard. Test them with ``key in keys``."""

    slots: range

    def __contains__(self, key: str | bytes) -> bool:
        return hash_slot(encode(key)) in self.slots


class ShardedAgent(Agent, abc.ABC):
    """An agent whose state is partitioned by key, so that ``shards = N`` works."""

    @staticmethod
    @abc.abstractmethod
    def key_of(request: Payload) -> str | bytes:
        """Returns the key that a request is for. If it raises, the key is empty."""

    @abc.abstractmethod
    def export_keys(self, keys: Keys) -> Iterable[object]:
        """Yields the state of these keys in any number of pieces, and changes nothing."""

    @abc.abstractmethod
    def import_keys(self, piece: Payload) -> None:
        """Adds an exported piece to the state, and saves it."""

    def imported_time(self, time: float) -> float:
        """In `import_keys`: converts a time that is based on the other shard's `now`."""
        return time + self._ovid.time_shift

    @abc.abstractmethod
    def drop_keys(self, keys: Keys) -> None:
        """Removes these keys from the state, and saves that."""
