"""Answers the requests that only `ovid explore` sends, in the process that __main__.py serves."""
import itertools
from collections.abc import Iterator
from typing import Any

from .._applications.application import Application
from .._base.errors import explain
from .._base.features import Features
from .._checks.world import Caller
from .._testing.run import requests_of
from .handler_worker import HandlerWorker
from .task_worker import fields_of

_GENERATORS_MAX = 256


class _Generator:
    """The requests of one caller. `rounds` counts those that were taken."""

    def __init__(self, application: Application, caller: Caller) -> None:
        self.rounds = 0
        self._requests: Iterator[bytes] = requests_of(application.workload, caller)
        self._caller, self._unused_random = caller, caller.random.getstate()

    def reply(self, wanted: int) -> dict[str, Any]:
        data = next(itertools.islice(self._requests, wanted - self.rounds - 1, None), None)
        self.rounds = wanted
        fields = {} if data is None else {"request": data.decode(errors="replace")}
        return {"used_random": self._caller.random.getstate() != self._unused_random, **fields}


class TestWorker:
    """Each public method takes the request of its name, and returns the fields of the reply."""

    def __init__(self, application: Application, features: Features,
                 handlers: HandlerWorker) -> None:
        self._application, self._features, self._handlers = application, features, handlers
        self._generators: dict[tuple[str, int, int], _Generator] = {}  # the latest is last

    def fake(self, request: dict[str, Any]) -> dict[str, Any]:
        result = self._application.fake(*self._task_in(request), self._handlers.begin(request))
        return fields_of(result, self._features) | self._handlers.end()

    def attempt(self, request: dict[str, Any]) -> dict[str, Any]:
        result, calls, mistake = self._application.run_with_fakes(
            *self._task_in(request), request.get("fakes") or {}, self._handlers.begin(request))
        return fields_of(result, self._features) | self._handlers.end() | {
            "calls": [each._asdict() for each in calls], "mistake": mistake}

    @staticmethod
    def _task_in(request: dict[str, Any]) -> tuple[str, str, str, str, int]:
        return (request["name"], request["arguments"], request["task_id"], request["entity_key"],
                request["attempt"])

    def story(self, request: dict[str, Any]) -> dict[str, Any]:
        try:
            return dict(self._application.workload.description())
        except BaseException as error:
            return dict(zip(("error", "traceback"), explain(error)))

    def workload(self, request: dict[str, Any]) -> dict[str, Any]:
        """A generator only saves time: without it, the workload runs again from its start."""
        key = request["agent"], request["caller"], request["seed"]
        generator = self._generators.pop(key, None)
        if not generator or generator.rounds >= request["round"]:
            generator = _Generator(self._application, Caller(*key))
        try:
            fields = generator.reply(request["round"])
        except BaseException as error:
            return dict(zip(("error", "traceback"), explain(error)))
        if len(self._generators) >= _GENERATORS_MAX:
            del self._generators[next(iter(self._generators))]
        self._generators[key] = generator
        return fields
