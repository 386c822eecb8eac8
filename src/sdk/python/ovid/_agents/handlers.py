"""Chooses the method that handles a message by the message's type."""
import dataclasses
import inspect
import json
import re
import typing
from collections.abc import Callable
from typing import Any, NamedTuple, TypeVar

from .._checks.world import is_lazy
from .._native import FIRST_CALL_PORT
from .._values.annotations import RECORDS, choices_of
from .._values.codec import DecodeError, decode, decode_message
from .agent import Agent, Message
from .context import Context

Method = TypeVar("Method", bound=Callable[..., None])
_CLASS_NAME = re.compile(rb'\s*\{\s*("[^"]+")')


def on(method: Method) -> Method:
    """Marks a method ``(self, message: Type, sender: Peer)`` as the handler of that type.

    The type is a dataclass or a union of them. A handler of `str` or `bytes` gets all other
    messages. `sender` may be left out.

    A subclass inherits the handlers, and may replace them. A caller can send any type, so check
    ``sender.is_call`` where callers are not trusted.
    """
    if not callable(method) or not hasattr(method, "__code__"):
        raise TypeError("write @ovid.on without arguments, and annotate the method's first "
                        "parameter with the type of the message")
    setattr(method, "_ovid_on", True)
    return method


class Handler(NamedTuple):
    method: str
    type: Any
    takes_sender: bool


def _declared(name: str, method: Any) -> list[Handler]:
    """Raises TypeError with the reason why it is no handler."""
    parameters = list(inspect.signature(method).parameters)[1:]
    if name in vars(Agent):
        raise TypeError(f"would replace ovid.Agent.{name}; rename it")
    if is_lazy(method):
        raise TypeError("uses async or yield, so it would never run")
    if len(parameters) not in (1, 2):
        raise TypeError("must take a message, and may take its sender")
    types = choices_of(typing.get_type_hints(method).get(parameters[0]))
    if not all(each in (str, bytes) or dataclasses.is_dataclass(each) for each in types):
        raise TypeError(f"needs a dataclass, str or bytes as the annotation of {parameters[0]}")
    return [Handler(name, each, len(parameters) == 2) for each in types]


def is_default(method: object, default: object) -> bool:
    """Whether this bound method is the empty one of `Agent`. An object may replace it too."""
    return getattr(method, "__func__", None) is default


def _type_of(data: bytes, noun: str) -> str:
    """Leaves out the contents, so that a campaign has few different warnings."""
    named = _CLASS_NAME.match(data)
    name = named[1][1:-1].decode(errors="replace") if named else ""
    return f"{noun} of type {name}" if name in RECORDS else noun


class Handlers:
    """The methods of one class that are marked with `on`. Raises TypeError if one is invalid."""

    def __init__(self, cls: type[Agent]) -> None:
        self.by_name: dict[bytes, Handler] = {}  # as JSON writes it; empty for str and bytes
        self._has_fallback = cls.on_message is not Agent.on_message
        for base in reversed(cls.__mro__):
            own: dict[bytes, Handler] = {}
            for name, method in vars(base).items():
                if inspect.isfunction(method) and hasattr(method, "_ovid_on"):
                    try:
                        self._add(own, _declared(name, method))
                    except TypeError as error:
                        raise TypeError(f"handler {base.__name__}.{name} {error}") from None
            self.by_name |= own
        self._by_prefix = {b"{" + name: each for name, each in self.by_name.items() if name}

    @staticmethod
    def _add(table: dict[bytes, Handler], handlers: list[Handler]) -> None:
        for each in handlers:
            key = b"" if each.type in (str, bytes) else json.dumps(each.type.__name__).encode()
            if table.setdefault(key, each) is not each:
                raise TypeError(f"takes the same messages as {table[key].method}")

    def dispatch(self, agent: Agent, data: bytes, port: int, context: Context) -> str | None:
        """Returns a warning if the step continues, but has dropped the message or a field of it."""
        own = self._by_prefix.get(data[:data.find(b":")])  # as `encode` writes it
        if not own and self.by_name and (named := _CLASS_NAME.match(data)):
            own = self.by_name.get(named[1])
        problem = None
        skipped: list[str] = []
        for handler in (own, self.by_name.get(b"")):
            if not handler:
                continue
            method, expected, takes_sender = handler
            try:
                # A caller can be told of an unknown field, but a message would be lost.
                value = (decode(data, expected) if port >= FIRST_CALL_PORT
                         else decode_message(data, expected, skipped))
            except DecodeError as error:
                problem = str(error)
                continue
            if takes_sender:
                getattr(agent, method)(value, context.directory.sender(port))
            else:
                getattr(agent, method)(value)
            return f"skipped the unknown field {skipped[0]} of a message" if skipped else None
        message = Message(data, port, context)
        if self._has_fallback or not self.by_name:
            # A call without a reply has a warning of its own.
            is_dropped = is_default(agent.on_message, Agent.on_message) and not message.is_call
            agent.on_message(message)
            return (f"dropped {_type_of(data, 'a message')}, which no handler takes; define "
                    "on_message, or mark a method with @ovid.on") if is_dropped else None
        expected = " or ".join(each.type.__name__ for each in self.by_name.values())
        problem = problem or f"no handler for {message.data[:80]!r}; expected {expected}"
        if not message.is_call:
            raise DecodeError(f"message from {message.sender.name}: {problem}")
        agent.log(f"refused a call: {problem}", "warning")  # a caller must not restart the agent
        message.reply(f"error: {problem}")
        return f"refused {_type_of(data, 'a call')}, which no handler takes; expected {expected}"
