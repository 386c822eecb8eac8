"""What checks see of an application's entities, and the requests of its workloads."""
import dataclasses
from collections.abc import Mapping
from typing import Any


@dataclasses.dataclass(frozen=True)
class Invocation:
    """A call, a message, a timer or a task, as a check sees it."""

    __module__ = "ovid"
    type: type
    """The class of the entity that gets the call or the message, or that has the timer or task."""
    key: str
    """The key of that entity."""
    name: str
    """The name of the method or the task."""
    arguments: Mapping[str, Any]
    """By name, including defaults."""
    result: Any = None
    """What a call has returned, or the reason of its refusal."""
    sender: str | None = None
    """The entity that has sent a message, such as "Order/17"."""
