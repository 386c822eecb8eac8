"""Answers `handle` and `decode` requests, in the process that __main__.py serves."""
import operator
import random
import threading
import time
from collections.abc import Callable
from typing import Any

from .._applications.application import Application
from .._applications.outcome import Outcome
from .._base.errors import handler_stack, write
from .._base.features import Features
from .._entities.entity_step import Environment
from .._native import End, Question
from .failure_reporter import is_reporting

_RELEASED_LEVEL = 4  # that of a box of 0.5.0, which sends none
_TICK_SECONDS = 0.5
_SLOW_TICKS = 2
_KEPT_ERRORS_MAX = 256
_handler_of = operator.itemgetter("entity_type", "entity_key", "method")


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
        self._errors: dict[object, BaseException] = {}  # of each handler's latest run
        if not is_tested and is_reporting():
            application.on_raised = self._keep_error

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
        if self._errors:
            self._errors.pop(_handler_of(request), None)
        outcome = self._application.handle(
            request["entity_type"], request["entity_key"], request["method"],
            request["arguments"].encode(errors="surrogateescape"), request["state"],
            request["state_version"], self._ask, self.read, request.get("reply_to"),
            request.get("pending", ()))
        self._request = {}
        if outcome.cancellations and (
                lack := self._features.lack("cancel_tasks", "cancelling a task")):
            outcome = Outcome(End.FAILED, lack, log=outcome.log)
        envelope = f'"id":{request["id"]},' + ('"used_time":true,' if self._used_time else "")
        if self._bounds:
            envelope += f'"choices":{self._bounds},'
            self._bounds = []
        return f"{outcome.line(envelope)}\n".encode()

    def _keep_error(self, error: BaseException, end: End) -> None:
        """Only the box knows whether this run counts, and then sends a `failure` request."""
        request = self._request
        if end == End.FAILED or request.get("cause") not in ("call", "query") and not (
                end == End.REFUSED and request.get("reply_to")):
            if len(self._errors) >= _KEPT_ERRORS_MAX:
                del self._errors[next(iter(self._errors))]
            self._errors[_handler_of(request)] = error

    def take_error(self, request: dict[str, Any]) -> BaseException:
        """Returns the exception that a `failure` request refers to."""
        return self._errors.pop(_handler_of(request), RuntimeError(request["reason"]))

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
