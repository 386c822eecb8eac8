"""Answers `handle` and `decode` requests, in the process that __main__.py serves."""
import json
import random
import threading
import time
from collections.abc import Callable
from typing import Any

from .._applications.application import Application, Outcome
from .._base.errors import handler_stack, write
from .._base.features import Features
from .._base.step import SEVERITIES
from .._entities.entity_step import Environment
from .._native import End, Question
from .._values.conversion import _to_json

_LINE_BYTES_MAX = 64 * 2**20
_RELEASED_LEVEL = 4  # that of a box of 0.5.0, which sends none
_TICK_SECONDS = 0.5
_SLOW_TICKS = 2
_FIELD_OF_END = {End.RETURNED: "result", End.REFUSED: "refusal", End.NOT_YET: "not_yet",
                 End.INVALID: "invalid", End.FAILED: "error"}
_quoted = json.JSONEncoder().encode
_NAME_OF_SEVERITY = {number: name for name, number in SEVERITIES.items()}


def _continuation(given: tuple[str, str] | None) -> dict[str, str] | None:
    return {"method": given[0], "context": given[1]} if given else None


def _fields(outcome: Outcome) -> dict[str, Any]:
    """Leaves out what is empty, which the box would have to parse."""
    end, text, state, deletes, sends, timers, tasks, cancellations, log, changes = outcome[:10]
    fields: dict[str, Any] = {_FIELD_OF_END[end]: text if isinstance(text, str) else text.decode(),
                              "state": state}
    if deletes:
        fields["deletes"] = True
    if sends:
        fields["sends"] = [{"entity_type": kind, "entity_key": key, "method": method,
                            "arguments": arguments, **({"context": context} if context else {})}
                           for kind, key, method, arguments, context in sends]
    if timers:
        fields["timers"] = [{"method": method, "arguments": arguments,
                             "delay": None if delay is None else delay / 1e9}
                            for method, arguments, delay in timers]
    if tasks:
        fields["tasks"] = [{"name": name, "arguments": arguments, "then": _continuation(then),
                            "otherwise": _continuation(otherwise)}
                           for name, arguments, then, otherwise in tasks]
    if cancellations:
        fields["cancellations"] = [{"name": name, "arguments": arguments, "position": position}
                                   for name, arguments, position in cancellations]
    if log:
        fields["log"] = [{"severity": _NAME_OF_SEVERITY[severity], "text": line.decode()}
                         for severity, line in log]
    if changes:
        fields["table_changes"] = json.loads(changes)
    if outcome.awaited is not None:
        fields["awaited"] = outcome.awaited
    if outcome.sends_before_restart is not None:
        fields["sends_before_restart"] = outcome.sends_before_restart
    if outcome.queue_full:
        fields["queue_full"] = True
    if outcome.refusal_class:
        fields["refusal_class"] = outcome.refusal_class
    return fields


class HandlerWorker:
    """`read` takes the id of a request and a `table_read`, and returns the box's answer."""

    def __init__(self, application: Application, features: Features,
                 read: Callable[[int, str], str], is_tested: bool) -> None:
        self._application, self._features, self._is_tested = application, features, is_tested
        self._read_for = read
        self._random = random.Random()
        self._request: dict[str, Any] = {}  # empty between handlers
        self._used_time = False
        self._bounds: list[int] = []  # of the request's random numbers, if a test decides them

    def begin(self, request: dict[str, Any]) -> Environment:
        """Returns the environment of a request other than `handle`. Call `end` after it."""
        self._request, self._used_time = request, False
        return self._ask

    def end(self) -> dict[str, Any]:
        """Returns the fields of a reply that say what the code has taken from its environment."""
        self._request, bounds, self._bounds = {}, self._bounds, []
        return {"used_time": self._used_time, **({"choices": bounds} if bounds else {})}

    def answer(self, request: dict[str, Any]) -> bytes:
        """Runs the handler, and returns the line of the reply."""
        self._request, self._used_time = request, False
        self._application.is_tested = request.get("in_test", False)
        outcome = self._application.handle(
            request["entity_type"], request["entity_key"], request["method"],
            request["arguments"].encode(errors="surrogateescape"), request["state"],
            request["state_version"], self._ask, self.read, request.get("reply_to"))
        self._request = {}
        _, text, state, deletes, sends, timers, tasks, cancellations, log, changes = outcome[:10]
        if cancellations and (lack := self._features.lack("cancel_tasks", "cancelling a task")):
            outcome = Outcome(End.FAILED, lack, log=log)
        # Only a result is a str. json.dumps would take longer than most handlers do.
        if isinstance(text, str) and outcome.awaited is None and not (
                deletes or sends or timers or tasks or cancellations or log or self._bounds):
            more = ',"used_time":true' if self._used_time else ""
            if changes:
                more += f',"table_changes":{changes}'
            line = (f'{{"id":{request["id"]},"result":{_quoted(text)},"state":{_quoted(state)}'
                    f'{more}}}')
        else:
            line = _to_json({"id": request["id"], **self.end(), **_fields(outcome)})
        if len(line) > _LINE_BYTES_MAX:
            line = json.dumps({"id": request["id"], "used_time": self._used_time, "error": (
                f"its state, result, effects and log have {len(line)} bytes, far over the limits")})
        return f"{line}\n".encode()

    def decode(self, request: dict[str, Any]) -> dict[str, Any]:
        """Returns the fields of the reply."""
        self._request = request
        error = self._application.decoding_error(
            request["entity_type"], request["entity_key"], request["state"],
            request["state_version"], self.read)
        self._request = {}
        return {"error": error or None}

    def read(self, text: str) -> str:
        """Reads a table for the current request."""
        return self._read_for(self._request["id"], text)

    def _ask(self, question: Question, count: int) -> int:
        if question == Question.CHOOSE:
            return self._choose(count)
        if question == Question.LEVEL:
            return int(self._request.get("level", _RELEASED_LEVEL))
        self._used_time = True
        seconds: float = self._request["now" if question == Question.NOW else "unix_time"]
        return round(seconds * 1e9)

    def _choose(self, count: int) -> int:
        if self._is_tested:
            self._bounds.append(count)
            choices: list[int] = self._request["choices"]
            if len(self._bounds) <= len(choices):
                return choices[len(self._bounds) - 1]
        return self._random.randrange(count)

    def watch(self) -> None:
        """Starts a thread that prints where a slow handler is, since the box can only kill it."""
        threading.Thread(target=self._print_slow_handlers, name="watchdog", daemon=True).start()

    def _print_slow_handlers(self) -> None:
        watched, ticks = self._request, 0
        while True:
            time.sleep(_TICK_SECONDS)
            ticks = ticks + 1 if watched is self._request else 0
            watched = self._request
            if "method" in watched and ticks == _SLOW_TICKS:
                write(2, "{entity_type}/{entity_key}/{method}".format_map(watched)
                      + f" has blocked its application for over a second, at:\n{handler_stack()}")
