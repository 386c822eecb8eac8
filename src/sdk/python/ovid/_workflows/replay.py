"""Runs the function of a workflow against its journal, and turns new entries into effects."""
import enum
import functools
import math
import os
import random
import sys
import types
import warnings
import weakref
from collections.abc import Callable, Coroutine, Generator, Mapping, MutableMapping, Sequence
from datetime import date, timedelta
from typing import Any, Generic, NoReturn, TypeVar, cast

from .._base.features import STOPPING_LEVEL
from .._base.package import DIRECTORY
from .._base.step import StepError
from .._entities.entity import delay_ns
from .._entities.entity_step import Environment, Handler, Step, TaskStart, check_key, handler_of
from .._entities.hazards import note_hazard, stop_watching, watch_calls
from .._entities.signature import MissingArgument, Signature
from .._entities.task import Refused, TaskFunction
from .._native import Question
from .._values.codec import DecodeError
from .._values.json_form import Form, to_json
from .await_places import note_await
from .journal import Entry, Journal, Outcome
from .outcomes import CANCEL, REPLY, TIMEOUT, Cancelled, GaveUp, TimedOut, outcome_of, value_of
from .verified_arguments import Arguments, VerifiedArguments

R = TypeVar("R", covariant=True)
Time = float | timedelta | date
_Steps = Generator["Replay", None, Any]
_Place = tuple[str, int]  # a file and a line
_UNWINDINGS_MAX = 1000
_NAMES_SHOWN_MAX = 4
_AWAITS_MAX = 20_000  # A loop over handles that have ended adds no entry to the journal.
_SPINS_MAX = 2  # A loop that polls several handles may come to one again in its last round.
_KIND_OF_QUESTION = {Question.NOW: "now", Question.UNIX_TIME: "unix_time",
                     Question.CHOOSE: "random"}
_muted_random = random.Random(0)
_FOREIGN = ("a workflow can await only its own handles, sleep, receive, gather and first; use "
            "those in place of asyncio's, and a task for other work")
_UNRETURNED = "restart needs `return` before it"


class _State(enum.Enum):
    """The states of a replay, which Ovid's docs/internals/workflows.md describes."""

    RUNNING = enum.auto()
    WAITING = enum.auto()
    FAILED = enum.auto()
    UNWINDING = enum.auto()
    ENDED = enum.auto()


# A replay tests its state at each use, and a global is faster to read than a member of an enum.
_RUNNING, _WAITING, _FAILED, _UNWINDING, _ENDED = tuple(_State)


def _journal_seconds(nanoseconds: int) -> float:
    """Returns a time for the journal. Reading it rounds twice, and must give no earlier time."""
    seconds = nanoseconds / 10**9
    is_read_early = round(seconds * 1e9) / 10**9 < seconds
    return math.nextafter(seconds, math.inf) if is_read_early else seconds


class _Unwinding(BaseException):
    """Ends a function that cannot go on, so that its `finally` blocks run while they are muted."""


class PlaceNeeded(BaseException):
    """An error must name a line, so the step has to run again with `Step.notes_places`."""


def _place(depth: int = 2) -> _Place:
    """Returns where the author's code has called into this package, at least so many frames up."""
    frame = sys._getframe(depth)
    # Each reading of `f_code` calls the audit hook.
    while (file := frame.f_code.co_filename).startswith(DIRECTORY) and frame.f_back:
        frame = frame.f_back
    return file, frame.f_lineno


def _at(text: str, place: _Place | None) -> str:
    if not place:
        raise PlaceNeeded
    return f"{text} ({place[0].rpartition(os.sep)[2]}:{place[1]})"


def _listed(subjects: list[str], word: str) -> str:
    names = subjects[:_NAMES_SHOWN_MAX]
    if len(subjects) > len(names):
        names.append(f"{len(subjects) - len(names)} more")
    return f"{', '.join(names[:-1])} {word} {names[-1]}" if names[1:] else names[0]


class Handle(Generic[R]):
    """A task, a call or a child that a workflow has started.

    ``await handle`` gives its result, or raises its `Refused` or `GaveUp`, as often as it is asked.
    The workflow must read each handle before it ends or restarts: with ``await``, `succeeded`,
    `within`, `cancel` or `Workflow.gather`.

    mypy reports a dropped handle with ``--enable-error-code unused-awaitable``.
    """

    __slots__ = ("_replay", "_position", "_name", "_form")

    def __init__(self, replay: "Replay", position: int, name: str, form: Form) -> None:
        self._replay, self._position, self._name, self._form = replay, position, name, form
        replay.unread[position] = name, _place() if replay.notes_places else None

    def __repr__(self) -> str:
        return f"<handle of {self._name}>"

    def __hash__(self) -> int:
        return self._position  # A set of handles must have the same order in each replay.

    def __bool__(self) -> bool:
        raise self._replay.mistake(StepError(
            f"the handle of {self._name} is used as a bool; await it, or compare it with None"))

    def __await__(self) -> Generator[Any, None, R]:
        return self._replay.result(self)

    def succeeded(self) -> Coroutine[Any, Any, bool]:
        """Waits, and gives whether there is a result and not a refusal. It may raise `GaveUp`."""
        return self._replay.awaitable("succeeded", Replay.succeeded, self)

    def within(self, seconds: Time) -> Coroutine[Any, Any, R]:
        """Like ``await``, but raises `TimedOut` after that time. The work then goes on.

        The time is seconds, a timedelta or a date. After a timeout, the handle is still unread.
        A child may also end with `TimedOut`, so a loop must check `TimedOut.is_own`.
        """
        return self._replay.awaitable("within", Replay.within, self, seconds)

    def cancel(self) -> None:
        """Says that the outcome is no longer needed, and counts as reading it.

        Unless the outcome has arrived, a child is cancelled, and a task gets no further attempt.
        A running attempt may still succeed, so awaiting that task raises `GaveUp`. A call goes on.

        Awaiting a cancelled child or call gives its real outcome.
        """
        self._replay.cancel(self)


class _Awaitable:
    """Unlike a coroutine, it fails the step unless it is awaited exactly once."""

    __slots__ = ("replay", "name", "place", "function", "arguments")

    def __init__(self, replay: "Replay", name: str, function: Callable[..., _Steps],
                 arguments: Sequence[object]) -> None:
        self.replay, self.name, self.function, self.arguments = replay, name, function, arguments
        self.place = _place(4) if replay.notes_places else None

    def __repr__(self) -> str:
        return f"self.{self.name}(...)"

    def __bool__(self) -> bool:
        raise self.replay.mistake(StepError(f"{self.name} is used as a bool; await it"))

    def __await__(self) -> _Steps:
        if self not in self.replay.unawaited:
            raise self.replay.mistake(StepError(f"one {self.name} is awaited twice; call it again"))
        self.replay.unawaited.remove(self)
        return self.function(self.replay, *self.arguments)


def _remedy(action: str, given: object) -> str:
    """Returns what to write in place of an argument that is no handle."""
    if isinstance(given, (list, tuple, set, Generator)):
        return f"write self.{action}(*handles)"
    if action == "first" and isinstance(given, _Awaitable):
        if given.name == "sleep":
            return "use timeout= in place of a sleep"
        if given.name == "receive":
            return "pass the signal itself, as in self.first(self.approve, timeout=60)"
    return "a branch of several steps is a child workflow"


def cancel_child(step: Step, parent_type: str, position: int, child: Entry) -> None:
    step.sends.append((CANCEL, child["key"], to_json([parent_type, step.key, position]), "",
                       child["name"].partition(".")[0]))


class Restart:
    """What `Workflow.restart` returns. `arguments` is JSON."""

    def __init__(self, arguments: str) -> None:
        self.arguments = arguments


class _NoLoop:
    """Stands in for the event loop, so that a use of asyncio fails even if its error is caught."""

    def __init__(self, replay: "Replay") -> None:
        self._replay = replay

    def __getattr__(self, name: str) -> NoReturn:
        frame = sys._getframe(1)
        while frame.f_back and not _has_workflow(frame):
            frame = frame.f_back
        # The step fails with an error of its own, whose traceback does not end within asyncio.
        self._replay.mistake(StepError(_at(_FOREIGN, (frame.f_code.co_filename, frame.f_lineno))))
        raise StepError(_FOREIGN)


@functools.cache
def watch_coroutines() -> None:
    """Makes an async helper fail its step if it is dropped unawaited. Python would only warn."""
    warn = getattr(warnings, "_warn_unawaited_coroutine")

    def dropped(coroutine: "types.CoroutineType[Any, Any, Any]") -> None:
        for each in coroutine.cr_frame.f_locals.values():
            if hasattr(type(each), "_ovid") and type(replay := getattr(each, "_ovid", 0)) is Replay:
                cast(Replay, replay).mistake(StepError(_at(
                    f"{coroutine.__name__} is never awaited; write `await` before it", _place())))
                return
        warn(coroutine)

    setattr(warnings, "_warn_unawaited_coroutine", dropped)


class Reading(Step):
    """The step of a workflow's query or signal, or without an environment that of a check."""

    __slots__ = ("journal", "start", "bound_methods")

    def __init__(self, step: Step, journal: Journal, start: Handler) -> None:
        super().__init__(step.key, step.environment, True, step.members)
        self.notes_places = step.notes_places
        self.log, self.journal, self.start = step.log, journal, start
        self.bound_methods: MutableMapping[object, object] | None = None

    def check(self, action: str, changes_state: bool = True) -> Environment:
        if changes_state:
            self.replay(action)
        return super().check(action, False)

    def replay(self, action: str) -> "Replay":
        """Returns this step if it is that of the function, and otherwise raises StepError."""
        super().check(action, False)
        raise StepError(f"a query or a signal cannot use {action}; only {self.start.label} can")


class Replay(Reading):
    """One run of the function from its top. It adds the effects of new entries to `step`.

    An await that cannot go on yields this object. The fields are then copied, and the function is
    unwound while the replay is muted: effects do nothing, and every await yields again.

    Only `_stop_at`, `mistake` and `_unwind` change the state.
    """

    __slots__ = ("unawaited", "_state", "_awaited", "_error", "_step", "_awaits", "_logged_awaits",
                 "_known", "unread", "_restart", "_tasks", "_winner", "_is_timed", "_spins",
                 "_verified", "_checked")

    def __init__(self, step: Step, journal: Journal, start: Handler,
                 verified: VerifiedArguments | None) -> None:
        super().__init__(step, journal, start)
        self._verified = verified  # Without it, every argument is checked.
        self.environment, self.read_only = self._ask, False
        self.unawaited: list[_Awaitable] = []
        self._state = _RUNNING
        self._awaited: str | None  # WAITING has this; it is None unless the await is new.
        self._error: BaseException  # FAILED has this.
        self._step = step
        self._awaits, self._logged_awaits = 0, journal.awaits
        self._known = len(journal.entries)  # Entries from this position on are new.
        self.unread: dict[int, tuple[str, _Place | None]] = {}  # by position
        self._restart: tuple[weakref.ref[Restart], _Place] | None = None
        self._tasks: dict[int, TaskFunction[..., Any]] = {}  # by position
        # The tasks that `check_task` has accepted, with their stored names and labels.
        self._checked: dict[object, tuple[str, str, Signature]] = {}
        self._winner: tuple[int, object] = 0, None  # with the number of its await
        self._is_timed = False  # whether that `first` had a timeout
        self._spins: dict[int, int] = {}  # by position; see `_result_of`

    def execute(self, coroutine: Coroutine[Any, Any, Any],
                copy_fields: Callable[[], str]) -> tuple[str, Outcome | Restart | None]:
        """Returns the fields, and how the function has ended, or None if it waits."""
        asyncio: Any = sys.modules.get("asyncio.events")
        if asyncio:
            loop = asyncio._get_running_loop()
            asyncio._set_running_loop(_NoLoop(self))
        try:
            end = self._advance(coroutine)
            return copy_fields(), end
        finally:
            self._unwind(coroutine)
            if asyncio:
                asyncio._set_running_loop(loop)
            if self._state is not _ENDED:
                raise StepError(_at(
                    f"{self.start.label} catches the end of a replay in a loop; write `except "
                    "ovid.Refused` in place of a bare `except` or `except BaseException`",
                    _place_of(coroutine)))

    def _advance(self, coroutine: Coroutine[Any, Any, Any]) -> Outcome | Restart | None:
        try:
            if self._resume(coroutine) is not self:
                self.mistake(StepError(_at(_FOREIGN, _place_of(coroutine))))
        except StopIteration as stop:
            value = stop.value
        except Refused as refusal:
            self._check_end(refusal)
            return outcome_of(refusal, self._has_level())
        except Exception as error:
            if self._state is _FAILED:  # The function may have turned it into another error.
                raise self._error
            if isinstance(error, GaveUp):
                error.args = ("the work may have happened, so the function must handle "
                              f"ovid.GaveUp: {error}",)
            raise
        else:
            self._check_stop()
            if self.journal.passed < self._known:
                raise self.journal.disagreement(_at("waits before it", _place_of(coroutine)))
            self.journal.awaits = self._awaits
            self._step.awaited = self._awaited
            return None
        self._check_end(value)
        return value if type(value) is Restart else {"result": self.start.stored_result(value)}

    def _resume(self, coroutine: Coroutine[Any, Any, Any]) -> object:
        """Only code that has never run is watched, because that slows it down."""
        try:
            if self._logged_awaits == 0:
                watch_calls()
            return coroutine.send(None)
        finally:
            stop_watching()

    def _has_level(self) -> bool:
        return self._step.check("level")(Question.LEVEL, 0) >= STOPPING_LEVEL

    def _require_level(self, use: str) -> None:
        if self.journal.passed >= self._known and not self._has_level():
            raise self.mistake(StepError(f"{use} needs level {STOPPING_LEVEL}; run `ovid upgrade` "
                                         "once every box has this release"))

    def _check_stop(self) -> None:
        if self._state is _FAILED:
            raise self._error
        for each in self.unawaited:
            raise StepError(_at(f"{each.name} is never awaited; write `await` before it",
                                each.place))
        if self._restart and not self._restart[0]():
            raise StepError(_at(_UNRETURNED, self._restart[1]))

    def _check_end(self, value: object) -> None:
        if self._state is _WAITING:
            self._refuse_second_await()
        self._check_stop()
        if self._restart and self._restart[0]() is not value:
            raise StepError(_at(_UNRETURNED, self._restart[1]))
        if self.journal.passed < self._known:
            raise self.journal.disagreement(f"of {self.start.label} ends before it")
        for name, place in self.unread.values():
            how = ("restarts" if self._restart else
                   f"ends with {value!r:.80}" if isinstance(value, Refused) else "ends")
            raise StepError(f"{self.start.label} {how}, but has not read the outcome of "
                            f"{_at(name, place)}; await its handle or handle.succeeded(), or call "
                            "handle.cancel()")

    def _unwind(self, coroutine: Any) -> None:
        """Leaves the replay UNWINDING for ever if the function will not end.

        `close` would turn a muted await in a helper's `finally` into a RuntimeError.
        """
        self._state = _UNWINDING
        for _ in range(_UNWINDINGS_MAX):
            if coroutine.cr_frame is None:
                self._state, self.environment = _ENDED, None
                self.unawaited.clear()
                return
            try:
                coroutine.throw(_Unwinding)
            except (Exception, _Unwinding):
                pass

    def mistake(self, error: BaseException) -> BaseException:
        """Returns the error, which fails the step even if the function catches it."""
        if self._state in (_RUNNING, _WAITING):
            self._state, self._error = _FAILED, error
        return error

    def _refuse_second_await(self) -> None:
        self.mistake(StepError("a workflow has one await at a time; start tasks and calls, and "
                               "pass their handles to self.gather or self.first"))

    def check(self, action: str, changes_state: bool = True) -> Environment:
        if self.environment is None:
            raise StepError(self.reported(f"a workflow can use {action} only during its step"))
        if self._state is _WAITING:
            self._refuse_second_await()
        return self.environment

    def replay(self, action: str) -> "Replay":
        if self._state is not _RUNNING:
            self.check(action)
        return self

    def write_log(self, severity: int, text: str) -> None:
        if self._awaits >= self._logged_awaits and self._state is not _UNWINDING:
            super().write_log(severity, text)

    def _take(self, kind: str, name: str | None = None) -> tuple[Entry, bool]:
        """Passes an entry without a checksum. Returns it, and whether it is new."""
        try:
            return self.journal.take(kind, name), self.journal.passed > self._known
        except StepError as error:
            raise self.mistake(error)

    def _adds(self, kind: str, name: str, key: str | None, signature: Signature,
              values: Sequence[Any], named: Mapping[str, Any]) -> bool:
        """Passes an entry that has a checksum, and returns whether it is new."""
        journal = self.journal
        if not named and (text := signature.small_form(values)):
            journal.take(kind, name, key, text)
            return journal.passed > self._known
        arguments, position = Arguments(signature, values, named), journal.passed
        if verified := self._verified if position < self._known else None:
            identity = self.key, position, name, journal.entries[position].get("sum", -1)
            if verified.has(identity, arguments):
                journal.take(kind, name, key)
                return False
        forms = signature.journal_forms(values, named)
        journal.take(kind, name, key, text := next(forms), forms)
        if verified:
            verified.add(identity, arguments, text)
        return position >= self._known

    def _ask(self, question: Question, count: int) -> int:
        if self._state is _UNWINDING:  # A constant could keep a loop from ending.
            return _muted_random.randrange(count) if count else 0
        kind, is_draw = _KIND_OF_QUESTION[question], question == Question.CHOOSE
        entry, is_new = self._take(kind, str(count) if is_draw else None)
        if is_new:
            answer = self._step.check(kind)(question, count)
            entry["outcome"] = {"result": answer if is_draw else _journal_seconds(answer)}
        number: float = entry["outcome"]["result"]
        return round(number if is_draw else number * 1e9)

    def run(self, task: TaskFunction[..., Any], values: Sequence[Any],
            named: Mapping[str, Any]) -> Handle[Any]:
        if self._state is _UNWINDING:
            return Handle(self, -1, "", self.start.returned)
        # Nothing is watched before the latest logged await.
        was_watching = self._awaits >= self._logged_awaits and stop_watching()
        position = self.journal.passed
        try:
            if not (type(task) is TaskFunction and (known := self._checked.get(task))):
                self.check_task(task)
                known = self._checked[task] = (task.stored_name, f"the task {task.name}",
                                               task.signature)
            stored_name, name, signature = known
            if self._adds("task", stored_name, None, signature, values, named):
                reply = REPLY, to_json([position, task.name])
                self._step.tasks.append(TaskStart(task, signature.encode(values, named),
                                                  reply, reply, position))
            self._tasks[position] = task
            return Handle(self, position, name, signature.result)
        except Exception as error:
            raise self.mistake(error)
        finally:
            if was_watching:
                watch_calls()

    def send(self, method: object, key: str, values: Sequence[Any],
             named: Mapping[str, Any]) -> None:
        self.check("send")
        if self._state is _UNWINDING:
            return
        was_watching = stop_watching()
        try:
            self._send("send", self.target("send", method), key, values, named, "")
        except Exception as error:
            raise self.mistake(error)
        finally:
            if was_watching:
                watch_calls()

    def call(self, method: object, key: str, values: Sequence[Any],
             named: Mapping[str, Any]) -> Handle[Any]:
        if self._state is _UNWINDING:
            return Handle(self, -1, "", self.start.returned)
        was_watching = stop_watching()
        try:
            handler = handler_of(method)
            self.check_member(handler.owner, handler.owner.__name__)
            form = handler.signature.result if handler.is_signal else handler.returned
            label = f"{handler.owner.__name__}/{key!s:.100}/{handler.name}"
            self._send("child" if handler.starts_workflow else "call", handler, key, values, named,
                       label)
            return Handle(self, self.journal.passed - 1, label, form)
        except Exception as error:
            raise self.mistake(error)
        finally:
            if was_watching:
                watch_calls()

    def _send(self, kind: str, handler: Handler, key: str, values: Sequence[Any],
              named: Mapping[str, Any], label: str) -> None:
        try:
            handler.signature.bind(values, named, 0)
        except MissingArgument as error:
            raise TypeError(error.with_key(key)) from None
        if self._adds(kind, f"{handler.type_name}.{handler.stored_name}", key := check_key(key),
                      handler.signature, values, named):
            self._step.sends.append((
                handler, key, handler.signature.encode(values, named),
                label and to_json([self.journal.passed - 1, label]), handler.type_name))

    def cancel(self, handle: Handle[Any]) -> None:
        self.check("cancel")
        if self._state is _UNWINDING:
            return
        self._require_level("cancelling a handle")
        position, step = handle._position, self._step
        self.unread.pop(position, None)
        entry = self.journal.entries[position]
        _, is_new = self._take("cancel", str(position))
        if not is_new or "outcome" in entry:
            return
        if entry["kind"] == "child":
            cancel_child(step, self.start.type_name, position, entry)
        elif entry["kind"] == "task":
            entry["outcome"] = {"gave_up": "it was cancelled"}
            step.tasks = [each for each in step.tasks if each.position != position]
            if position < self._known:
                step.cancellations.append((self._tasks[position], "[]", position))

    def restart(self, values: Sequence[Any], named: Mapping[str, Any]) -> Restart:
        try:
            if self._restart and self._state is not _UNWINDING:
                raise StepError(_UNRETURNED)
            restart = Restart(self.start.signature.encode(values, named))
        except Exception as error:
            raise self.mistake(error)
        self._restart = weakref.ref(restart), _place()
        return restart

    def awaitable(self, name: str, function: Callable[..., _Steps],
                  *arguments: object) -> Coroutine[Any, Any, Any]:
        """The type makes mypy report a forgotten await."""
        self.check(name)
        self.unawaited.append(made := _Awaitable(self, name, function, arguments))
        return cast(Coroutine[Any, Any, Any], made)

    # The other methods implement the awaits. No await is resumed after it has yielded.

    def _begin(self, name: str, handles: Sequence[Handle[Any]] = ()) -> bool:
        """Returns false if the await must yield at once."""
        if self._state is not _RUNNING:
            self.check(name)
            return False
        for each in handles:
            if type(each) is not Handle or each._replay is not self:
                raise self.mistake(TypeError(
                    f"{name} expects the handles that self.run and self.call have returned, not "
                    f"{each!r:.80}; {_remedy(name, each)}"))
        self._awaits += 1
        if self._awaits < self._logged_awaits:
            return True
        if self._awaits == self._logged_awaits:
            watch_calls()
        elif self._step.is_tested:
            note_await()
        if self._awaits > _AWAITS_MAX:
            raise self.mistake(StepError(
                f"{self.start.label} has awaited {_AWAITS_MAX} times in one step"))
        return True

    def _stop_at(self, describe: Callable[[], str]) -> "Replay":
        stop_watching()
        is_new = self._awaits != self._logged_awaits or self.journal.passed > self._known
        self._awaited = _at(describe(), _place(3)) if is_new else None
        if self._state is _RUNNING:
            self._state = _WAITING
        return self

    def _settle(self, name: str, handles: Sequence[Handle[Any]]) -> _Steps:
        """Waits for all handles, and reads them."""
        if not self._begin(name, handles):
            yield self
        entries = self.journal.entries
        if waiting := [each for each in handles if "outcome" not in entries[each._position]]:
            if len(handles) > 1 and self._has_level():
                self.journal.set_gather(list(dict.fromkeys(each._position for each in waiting)))
            yield self._stop_at(lambda: _listed([each._name for each in waiting], "and"))
        self._read(handles)

    def _read(self, handles: Sequence[Handle[Any]]) -> None:
        reason = None
        for each in handles:
            self.unread.pop(each._position, None)
            if not reason and "gave_up" in (outcome := self._outcome(each)):
                reason = f"{each._name}: {outcome['gave_up']}"
        if reason:
            raise GaveUp(reason)

    def _outcome(self, handle: Handle[Any]) -> Outcome:
        outcome: Outcome = self.journal.entries[handle._position]["outcome"]
        return outcome

    def _value(self, outcome: Outcome, form: Form) -> Any:
        try:
            return value_of(outcome, form)
        except DecodeError as error:
            raise self.mistake(error)

    def result(self, handle: Handle[Any]) -> _Steps:
        """This is `_settle` for one handle, since a replay spends most of its time here."""
        if not self._begin("await"):
            yield self
        if "outcome" not in (entry := self.journal.entries[handle._position]):
            yield self._stop_at(lambda: handle._name)
        if type(plain := entry["outcome"].get("result", ...)) is handle._form.exact:
            self.unread.pop(handle._position, None)
            return plain
        return self._result_of(handle, self._awaits - 1)

    def _result_of(self, handle: Handle[Any], raced_at: int) -> Any:
        """Reads a handle that has ended, and which may have won the await with this number.

        A *spin* is a wait with a timeout that gives the handle's `TimedOut` in place of its own.
        """
        self._read((handle,))
        try:
            return self._value(self._outcome(handle), handle._form)
        except TimedOut:
            if self._is_timed and self._winner == (raced_at, position := handle._position):
                self._spins[position] = self._spins.get(position, 0) + 1
                if self._spins[position] > _SPINS_MAX and self._awaits >= self._logged_awaits:
                    note_hazard(self._step, _at(
                        f"{self.start.label} keeps waiting for a handle that has itself ended with "
                        "TimedOut", _place()) + "; that is not the timeout of within or first, so "
                        "wait again only if error.is_own")
            raise

    def succeeded(self, handle: Handle[Any]) -> _Steps:
        yield from self._settle("succeeded", (handle,))
        return "result" in self._outcome(handle)

    def gather(self, handles: Sequence[Handle[Any]]) -> _Steps:
        yield from self._settle("gather", handles)
        return tuple([self._value(self._outcome(each), each._form) for each in handles])

    def _wait(self, action: str, kind: str, name: str | None, timeout: object,
              subject: Callable[[], str], is_optional: bool = False) -> _Steps:
        """Returns the outcome of a sleep, a receive or a first, unless that is an exception."""
        entry, is_new = self._take(kind, name)
        if "outcome" not in entry:
            delay = None
            if not (is_optional and timeout is None):
                try:
                    delay = delay_ns(self._step, timeout, action)
                except Exception as error:
                    raise self.mistake(error)
            # The label must not change with the code, since a timer's arguments identify it.
            label = name if kind == "receive" else kind
            timer = to_json([self.journal.passed - 1, label])
            has_won = self._winner == (self._awaits - 1, f"@{label}") and kind == "receive"
            if not (outcome := self.journal.resolution(entry, has_won)):
                if self.journal.winner():  # It wins if the pending events are refused.
                    self._step.timers.append((TIMEOUT, timer, 0))
                elif is_new and delay is not None:
                    self._step.timers.append((TIMEOUT, timer, delay))
                time = "" if delay is None else f"{delay / 1e9:.12g} s"
                yield self._stop_at(lambda: " for ".join(filter(None, (subject(), time))))
            entry["outcome"] = outcome
            if not is_new:
                self._step.timers.append((TIMEOUT, timer, None))
        if kind != "first" or "timed_out" in entry["outcome"]:
            self._spins.clear()  # A loop that pauses does not spin.
        if "timed_out" in entry["outcome"]:
            raise _own_timeout(subject())
        if "cancelled" in entry["outcome"]:
            raise Cancelled
        return entry["outcome"]

    def sleep(self, seconds: object) -> _Steps:
        if not self._begin("sleep"):
            yield self
        yield from self._wait("sleep", "sleep", None, seconds, lambda: "")

    def receive(self, workflow: object, signal: object, timeout: object) -> _Steps:
        if not self._begin("receive"):
            yield self
        handler = getattr(signal, "_ovid_handler", None)
        if not (isinstance(handler, Handler) and handler.is_signal
                and handler.owner is type(workflow)):
            raise self.mistake(TypeError("receive expects a method of this workflow with "
                                         f"@ovid.signal, not {signal!r:.80}"))
        name = handler.name
        outcome = yield from self._wait("receive", "receive", handler.stored_name, timeout,
                                        lambda: f"the signal {name}")
        return self._value(outcome, handler.returned)

    def first(self, members: Sequence[Any], timeout: object, is_within: bool = False) -> _Steps:
        """Each member is a handle, or a bound method for a signal or for the cancellation."""
        name = "within" if is_within else "first"
        events = [self._event_of(each) for each in members]
        handles = [each for each, event in zip(members, events) if not event]
        if not self._begin(name, handles):
            yield self
        if not handles and (timeout is None or not members):
            raise self.mistake(TypeError(
                "first needs a timeout unless it has a handle, because a signal may never come"
                if members else "first needs at least one handle or signal"))
        if any(events):
            self._require_level("first with a signal or with cancel")
        stored = [f"@{event.stored_name}" if event else each._position
                  for each, event in zip(members, events)]
        outcome = yield from self._wait(
            name, "first", ",".join(map(str, stored)), timeout,
            lambda: _listed([each._name if not event else "the cancellation" if not event.is_signal
                             else f"the signal {event.name}"
                             for each, event in zip(members, events)], "or"),
            is_optional=not is_within)
        self._winner, self._is_timed = (self._awaits, outcome["result"]), timeout is not None
        return members[stored.index(outcome["result"])]

    def _event_of(self, member: object) -> Handler | None:
        """Returns the handler if this is a signal or `cancel` of the running workflow."""
        handler: Handler | None = getattr(member, "_ovid_handler", None)
        if isinstance(handler, Handler) and handler.owner is self.start.owner:
            return handler if handler.is_signal or handler.name == "cancel" else None
        return None

    def within(self, handle: Handle[Any], seconds: object) -> _Steps:
        yield from self.first((handle,), seconds, is_within=True)
        return self._result_of(handle, self._awaits)


def _own_timeout(subject: str) -> TimedOut:
    error = TimedOut(f"timed out waiting for {subject}")
    error.is_own = True
    return error


def _has_workflow(frame: types.FrameType) -> bool:
    return any(hasattr(type(each), "_ovid") for each in frame.f_locals.values())


def _place_of(coroutine: Any) -> _Place:
    """Returns the innermost line of a suspended function that has the workflow as a variable."""
    place = "", 0
    while frame := getattr(coroutine, "cr_frame", None):
        if not place[0] or _has_workflow(frame):
            place = frame.f_code.co_filename, frame.f_lineno
        coroutine = coroutine.cr_await
    return place
