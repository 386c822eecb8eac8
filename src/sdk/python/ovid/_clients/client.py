"""Calls the agents of a running service."""
import functools
import math
import os
from collections.abc import Callable

from .. import _native
from .._base.call_errors import NotExecuted, OutcomeUnknown
from .._values.codec import Payload, received, encode_at_most
from .entity_client import ApplicationClient


def _agents_in(file: str) -> list[str]:
    """Returns no names unless the file is still there, as TOML in UTF-8. Then the boxes decide."""
    import tomllib  # Few programs need it, and all would pay for importing it.
    try:
        with open(file, encoding="utf-8-sig") as stream:
            agents = tomllib.loads(stream.read()).get("agents", {})
    except (OSError, ValueError):
        return []
    return [f"{name}{number}" for name, table in agents.items()
            for number in range(1, table.get("instances", 0) + 1) or [""]]


class Client:
    """Connections to the boxes of a service file, which needs no gateway.

    `key` is the file of an operator's secret key, and `box` restricts the client to one box.
    Threads that share a client take turns. A forked process may close or drop the client that it
    has inherited, but needs a new one for its calls. Raises ValueError if a file is invalid.
    """

    def __init__(self, file: str | os.PathLike[str], *, key: str | os.PathLike[str] = "",
                 box: str = "") -> None:
        self._process, self._file = os.getpid(), os.path.abspath(file)
        try:
            self._call: Callable[[str, bytes, int], tuple[bool, bool, bytes]] | None = (
                _native.connect(os.fsencode(file), os.fsencode(key), box))
        except RuntimeError as error:
            raise ValueError(str(error)) from None

    def call(self, agent: str, request: object, *, timeout: float = 10) -> Payload:
        """Executes a request at most once, and waits up to `timeout` seconds for the reply.

        Raises `NotExecuted` or `OutcomeUnknown`.

        Ctrl-C takes effect only when the call returns.
        """
        if self._call is None or self._process != os.getpid():
            raise ValueError("the client is closed, or belongs to the parent process")
        if not 0 < timeout <= 3600:
            raise ValueError("timeout must be positive, and at most 3600 seconds")
        replied, unknown, data = self._call(
            agent, encode_at_most(request, _native.MESSAGE_BYTES_MAX), math.ceil(timeout * 1000))
        if not replied:
            raise (OutcomeUnknown if unknown else NotExecuted)(data.decode(errors="replace"))
        return received(data)

    def application(self, name: str) -> ApplicationClient:
        """Returns an object that calls the entities of the application with this agent name.

        Raises ValueError if the service file has no such agent.

        Unlike a client from `connect`, it makes no idempotency keys, so it retries after an unknown
        outcome only if you have given a key. Its queries can raise `OutcomeUnknown` too. A query
        that waits polls, up to 0.2 s apart, and `stream` raises `InvalidCall`.
        """
        if (names := _agents_in(self._file)) and name not in names:
            raise ValueError(f"{self._file} has no agent {name!r}; expected {' or '.join(names)}")
        return ApplicationClient(functools.partial(self.call, name))

    def close(self) -> None:
        """Closes the connections."""
        self._call = None

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
