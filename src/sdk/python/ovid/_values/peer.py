"""The address of an agent or a caller, and what an agent knows of its peers."""
from collections.abc import Mapping
from typing import Any

from .._native import FIRST_CALL_PORT, FIRST_PEER_ROUTE


class Peer(int):
    """An agent or a caller that one can send to. It may be kept, to answer in a later step.

    As a number, an instance is its id, and anything else is its port. Instances of different sets
    are never equal. A Peer is sent and saved as that number, except in the field of a dataclass
    that is annotated with `Peer`.

    `group` is the name of its set or of a single agent, and is otherwise empty.
    """

    group: str
    """The name of its set, or of a single agent. Empty for a caller or a numbered port."""

    def __new__(cls, number: int, group: str = "") -> "Peer":
        peer = int.__new__(cls, number)
        peer.group = group
        return peer

    @property
    def name(self) -> str:
        """As in the service file and in ``world.agents``, such as "node2"."""
        if not self.group:
            return f"{'caller' if self.is_call else 'port'} {self}"
        return self.group if self >= FIRST_PEER_ROUTE else f"{self.group}{self}"

    @property
    def is_call(self) -> bool:
        """Whether it is a caller outside the service, who waits for one reply."""
        return self >= FIRST_CALL_PORT

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Peer) and self.group != other.group:
            return False
        return int.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = int.__hash__

    def __str__(self) -> str:
        return int.__repr__(self)

    def __repr__(self) -> str:
        return self.name

    def __reduce__(self) -> tuple[Any, ...]:
        return Peer, (int(self), self.group)

    def __deepcopy__(self, memo: object) -> "Peer":
        return self


class Directory:
    """The peers of one agent, from the attributes that ovid/agent/peers.hpp names. Immutable."""

    def __init__(self, attributes: Mapping[str, Any]) -> None:
        self.by_route = {route: Peer(number or route, group) for group, number, route in zip(
            *(attributes.get(f"ovid.peer_{key}", ()) for key in ("sets", "ids", "routes")))}
        self.routes: dict[Peer, int] = {peer: route for route, peer in self.by_route.items()}
        self.by_name: dict[str, tuple[Peer, ...]] = {}  # of sets, and of their instances
        for peer in self.routes:
            for name in dict.fromkeys([peer.group, peer.name]):
                self.by_name[name] = (*self.by_name.get(name, ()), peer)
        self.instances = self.by_name.get(attributes.get("ovid.set", ""), ())
        self.id = self.instances[attributes["ovid.instance"] - 1] if self.instances else None
        self.others = tuple(each for each in self.instances if each != self.id)
        self.majority = len(self.instances) // 2 + 1
        self.routes_to_others = [self.routes[each] for each in self.others]

    def sender(self, port: int) -> Peer:
        return self.by_route.get(port) or Peer(port)

    def find(self, name: str | None) -> tuple[Peer, ...]:
        """None stands for the agent's own set."""
        if name is None:
            if not self.instances:
                raise ValueError("the agent needs `instances` in the service file")
            return self.instances
        if name not in self.by_name:
            raise ValueError(f'not connected to {name!r}; add connect = "{name}" to the agent')
        return self.by_name[name]

    def route_to(self, target: int) -> int:
        if isinstance(target, Peer):
            if not target.group:
                return int(target)
            return self.routes.get(target) or self.routes[self.find(target.name)[0]]
        if 1 <= target <= len(self.instances):
            return self.routes[self.instances[target - 1]]
        return target

    def __deepcopy__(self, memo: object) -> "Directory":
        return self
