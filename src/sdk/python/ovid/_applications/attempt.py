"""Runs the body of a task to its end against the fakes of outside services."""
import contextlib
import copy
import functools
import inspect
import os
import sys
import threading
import time
import traceback
import types
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from typing import Any, NamedTuple, NoReturn

from .._base.errors import explain, text_of
from .._base.package import is_in_package
from .._entities import outside
from .._entities.entity_step import Environment, Step
from .._entities.event_loop import completed
from .._entities.fake import FakeType, fake_type
from .._entities.hazards import isolated, outside_deed
from .._entities.outside import Outside, Service
from .._entities.task import Task, TaskFunction
from .._native import Question
from .._values.describe import shown_value
from .task_result import TaskResult, raised, returned

_CALLS_MAX = 1000
_TEXT_CHARACTERS_MAX = 500
_turn = threading.RLock()  # A process runs one attempt at a time.


class OutsideCall(NamedTuple):
    """An entities::OutsideCall."""

    fake: str
    request: str
    reply: str
    state: str
    overlaps: bool


class AttemptRun(NamedTuple):
    """An entities::AttemptRun."""

    result: TaskResult
    calls: list[OutsideCall]
    mistake: str


class Mistake(BaseException):
    """Unwinds a body that has failed the test. No `except Exception` may retry after it."""


def _printable(text: str) -> str:
    if len(text) > _TEXT_CHARACTERS_MAX:
        text = text[:_TEXT_CHARACTERS_MAX] + "..."
    return text if text.isprintable() else "".join(
        each if each.isprintable() else repr(each)[1:-1] for each in text)


def _shown(value: object) -> str:
    try:
        return shown_value(value)
    except Exception:
        return f"<{type(value).__name__}>"


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if (attempt := outside.attempt) and (deed := outside_deed(event, arguments)):
        if attempt.owns_thread():
            attempt.fail(f"{deed}; reach the outside world only through ovid.outside")


@functools.cache
def _install_audit_hook() -> None:
    """A hook cannot be removed, and slows the interpreter, so only the first attempt adds it."""
    sys.addaudithook(_audit)


def _place_in(variables: dict[str, Any]) -> str:
    """Names the innermost running line in the directory of the module that has these variables."""
    directory = os.path.dirname(variables.get("__file__") or "") + os.sep
    for frame, line in traceback.walk_stack(sys._getframe()):
        file = frame.f_code.co_filename
        if file.startswith(directory) and "-packages" + os.sep not in file[len(directory):] and (
                not is_in_package(frame)):
            return f" ({os.path.basename(file)}:{line})"
    return ""


class Attempt:
    """`run` sets `value` or `error`, as the body has ended, and `calls` and `mistake`.

    After as many calls as a key of `resumptions` says, the fakes have the states under that key.
    """

    def __init__(self, task: TaskFunction[..., Any], states: Mapping[str, str],
                 environment: Environment,
                 resumptions: Mapping[int, Mapping[str, str]] | None = None) -> None:
        self.value: Any = None
        self.error: BaseException | None = None
        self.calls: list[OutsideCall] = []
        self.mistake = ""
        self._task, self._states, self._environment = task, dict(states), environment
        self._resumptions = resumptions or {}
        self._variables = getattr(inspect.unwrap(task.function), "__globals__", {})
        self._services = [each._ovid for each in task.uses or ()]
        self._thread = threading.current_thread()
        self._other_threads = set(threading.enumerate()) - {self._thread}
        self._lock = threading.RLock()  # The body may call fakes from several threads.
        self._begun = 0
        self._active: dict[str, list[Any]] = {}  # a fake's object, once for each call in progress
        self._is_over = False

    def run(self, first: Task, arguments: str) -> None:
        """It never raises."""
        signature = self._task.signature
        vars(first).update(_is_simulated=True, name=self._task.name)
        _install_audit_hook()

        def body() -> Any:
            return completed(signature.apply(self._task.function, first,
                                             signature.decode(arguments)))

        with _turn, self._installed():
            try:
                self.value = isolated(Step(first.key), body)
            except BaseException as error:
                self.error = error

    def outcome(self) -> AttemptRun:
        result = returned(self._task, self.value) if self.error is None else raised(self.error)
        return AttemptRun(result, self.calls, self.mistake)

    @contextlib.contextmanager
    def _installed(self) -> Iterator[None]:
        outer, real_sleep = outside.attempt, time.sleep

        def sleep(seconds: float) -> None:
            real_sleep(min(seconds, 0) if self.owns_thread() else seconds)

        owners = [each for each in (vars(time), self._variables) if each.get("sleep") is real_sleep]
        outside.attempt = self
        for each in owners:
            each["sleep"] = sleep
        try:
            yield
        finally:
            outside.attempt, self._is_over = outer, True
            for each in owners:
                each["sleep"] = real_sleep

    def owns_thread(self) -> bool:
        """Whether the current thread is that of the body, or was started since."""
        return threading.current_thread() not in self._other_threads

    def fail(self, deed: str) -> NoReturn:
        """Fails the test, even if the body catches the exception."""
        self._fail_with(f"task {self._task.name} has {deed}{_place_in(self._variables)}")

    def _fail_with(self, mistake: str) -> NoReturn:
        self.mistake = self.mistake or _printable(mistake)
        raise Mistake(self.mistake)

    def member(self, service: Service, name: str) -> Any:
        """Returns what the body gets for an attribute of an outside service."""
        kind = fake_type(service.fake)
        if service not in self._services:
            self.fail(f"used the outside service of {kind.name}, which is not in its `uses`")
        try:
            member = kind.member(name)
        except AttributeError:
            self.fail(f"used the field {kind.name}.{name} outside a call of that fake; give the "
                      "fake a method or a property for it" if name in kind.names else
                      f"used {kind.name}.{name}, which that fake lacks")
        if isinstance(member, property):
            return self._call(service, name, member.__get__)
        if issubclass(type(member), type) or not hasattr(type(member), "__get__"):
            return member
        return self._method(service, name, member)

    def _method(self, service: Service, name: str, member: Any) -> Callable[..., Any]:
        def prepared(args: Any, kwargs: Any) -> tuple[Service, str, Callable[[Any], Any]]:
            request = "{}({})".format(name, ", ".join(
                [*map(_shown, args), *(f"{key}={_shown(each)}" for key, each in kwargs.items())]))

            def invoke(fake: Any) -> Any:
                try:
                    return member.__get__(fake, type(fake))(*args, **kwargs)
                except TypeError as error:
                    if error.__traceback__ and not error.__traceback__.tb_next:
                        self.fail(f"called a method with arguments that do not fit: {error}")
                    raise

            return service, request, invoke

        async def items(*args: Any, **kwargs: Any) -> AsyncIterator[Any]:
            for each in await self._call_async(*prepared(args, kwargs)):
                yield each

        function = getattr(member, "__func__", member)
        if inspect.isasyncgenfunction(function):
            return items
        if inspect.iscoroutinefunction(inspect.unwrap(function)):
            async def call(*args: Any, **kwargs: Any) -> Any:
                return await self._call_async(*prepared(args, kwargs))

            return call
        return lambda *args, **kwargs: self._call(*prepared(args, kwargs))

    def _call(self, service: Service, request: str, invoke: Callable[[Any], Any]) -> Any:
        with self._lock, self._recorded(service, request) as (fake, reply):
            value = invoke(fake)
            is_lazy = isinstance(value, types.GeneratorType)
            value = reply(list(value) if is_lazy else value)
        return (each for each in value) if is_lazy else value

    async def _call_async(self, service: Service, request: str,
                          invoke: Callable[[Any], Any]) -> Any:
        with self._recorded(service, request) as (fake, reply):
            made = invoke(fake)
            return reply([each async for each in made] if inspect.isasyncgen(made) else await made)

    @contextlib.contextmanager
    def _recorded(self, service: Service, request: str) -> Iterator[tuple[Any, Any]]:
        """Yields the fake's object, and a function through which the result must pass.

        Only calls that overlap share an object, so nothing that the body keeps aliases the state.
        """
        kind, text = fake_type(service.fake), ""
        self._begun += 1
        if self._begun > _CALLS_MAX:
            self.fail(f"made over {_CALLS_MAX:,} calls of fakes in one attempt")
        active = self._active.setdefault(kind.name, [])
        active.append(fake := active[0] if active else self._decoded(kind))

        def reply(value: Any) -> Any:
            nonlocal text
            text = kind.name if value is fake else _shown(value)
            if len(active) > 1:
                with contextlib.suppress(Exception):
                    return copy.deepcopy(value, {id(fake): fake})
            return value

        try:
            yield fake, reply
        except BaseException as error:
            text = f"raised {type(error).__name__}: {text_of(error)}".removesuffix(": ")
            if isinstance(error, AssertionError):
                self._fail_with(f"{kind.name}.{request:.200} failed an assertion: "
                                + explain(error)[0])
            raise
        finally:
            active.pop()
            if not self._is_over:
                self._store(kind, fake, request, text)
            if not active:  # If the body has got hold of the object, its calls are recorded too.
                object.__setattr__(fake, "__class__", Outside)
                object.__setattr__(fake, "_ovid", service)
                vars(fake).clear()

    def _decoded(self, kind: FakeType) -> Any:
        try:
            return kind.decode(Step(kind.name, self._ask), self._states.get(kind.name))
        except Exception as error:
            self._fail_with(f"cannot read the state of {kind.name}: {text_of(error)}")

    def _store(self, kind: FakeType, fake: Any, request: str, reply: str) -> None:
        try:
            self._states[kind.name] = state = kind.encode(fake)
        except Exception as error:
            self._fail_with(f"after {kind.name}.{request:.200}: {text_of(error)}")
        self.calls.append(OutsideCall(kind.name, _printable(request), _printable(reply), state,
                                      any(self._active.values())))
        if len(self.calls) in self._resumptions:
            self._states = dict(self._resumptions[len(self.calls)])

    def _ask(self, question: Question, count: int) -> int:
        if threading.current_thread() is not self._thread:
            self.fail("called a fake that uses random or the time from another thread")
        return self._environment(question, count)
