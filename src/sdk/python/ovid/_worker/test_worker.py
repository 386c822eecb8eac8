"""Answers the requests that only `ovid explore` sends, in the process that __main__.py serves."""
import itertools
import json
from collections.abc import Iterator
from typing import Any

from .._applications.application import Application
from .._base.errors import explain
from .._base.features import Features
from .._checks.world import Caller
from .._native import Access
from .._testing.run import requests_of
from .handler_worker import HandlerWorker
from .task_worker import fields_of

_GENERATORS_MAX = 256


def description_of(application: Application) -> dict[str, Any]:
    """Returns the fields with which a reply to `hello` describes an application."""
    def method(name: str, stored_name: str, access: Access, parameters: str, result: str,
               _: str, starts_workflow: bool) -> dict[str, Any]:
        described = {"name": name, "stored_name": stored_name, "access": access.name.lower(),
                     "starts_workflow": starts_workflow}
        return described if access == Access.INTERNAL else described | {
            "result": json.loads(result),
            "parameters": [{"name": key, "schema": schema}
                           for key, schema in json.loads(parameters)["properties"].items()]}

    types = [{"name": name, "stored_name": stored_name, "workflow": is_workflow,
              "methods": list(itertools.starmap(method, methods)),
              "retention": (time := application.retention_ns(stored_name)) and time / 1e9}
             for name, stored_name, methods, _, is_workflow in application.schema()[0]]
    tasks = [{"name": each.name, "stored_name": each.stored_name, "timeout": each.timeout,
              "concurrency": each.concurrency, "attempts": each.attempts,
              "give_up_after": each.give_up_after_ns and each.give_up_after_ns / 1e9,
              "uses": each.uses and [service._ovid.fake.__name__ for service in each.uses]}
             for each in application.tasks.values()]
    constants, comparisons = application.constants()
    return {"types": types, "tasks": tasks, "constants": constants,
            "comparisons": [{"name": name, "value": json.loads(value), "assigned": is_assigned}
                            for name, value, is_assigned in comparisons],
            "workload": application.workload is not None}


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
