"""The entity classes and tasks of a module, as application.cpp and the workers use them."""
import contextlib
import functools
import json
import os
import sys
import types
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from .._base.errors import explain, reason_of, text_of
from .._base.features import STOPPING_LEVEL
from .._base.importing import LoadError, import_module
from .._base.ownership import is_foreign_module, names_foreign_class
from .._base.source import hash_of, sources_of, version_of
from .._base.step import StepError
from .._entities.entity import Addressed, NotYet
from .._entities.entity_step import Continuation, Environment, Handler, Step, storage_of
from .._entities.entity_type import EntityType, by_stored_name
from .._entities.fake import FakeType, fake_type
from .._entities.hazards import isolated
from .._entities.refusal_classes import class_names
from .._entities.signature import InvalidCall
from .._entities.table import Read
from .._entities.task import Refused, Task, TaskFunction
from .._native import Access, End, Question
from .._values.changes import Warn, log_once
from .._values.json_form import description_of
from .._workflows.await_places import awaits_of, reached_awaits
from .._workflows.module_variables import (Variable, changed_among, dependence_text, initial_values,
                                           repeating_choices, variables_of)
from .._workflows.outcomes import QueueFull
from .._workflows.replay import PlaceNeeded
from .._workflows.workflow_type import WorkflowType, entity_type, is_served
from .attempt import Attempt, AttemptRun
from .comparisons import Comparison
from .constants import constants_of
from .import_record import ImportRecord, NamedCode
from .outcome import Outcome
from .task_result import TaskResult, raised, returned

_REASON_CHARACTERS_MAX = 16384  # The box shortens a reason further, and marks the cut.


def _utf8(text: str) -> bytes:
    return text.encode(errors="backslashreplace")


def _named(continuation: Continuation | None) -> tuple[str, str] | None:
    return continuation and (continuation[0].stored_name, continuation[1])


def _log_of(step: Step) -> list[tuple[int, bytes]]:
    return [(level, _utf8(text)) for level, text in step.log]


def _outcome_of(step: Step, result: str, state: str, table_changes: str) -> Outcome:
    # The constructor of a named tuple takes twice as long, and an empty comprehension is a call.
    return tuple.__new__(Outcome, (
        End.RETURNED, result, state, step.deletes,
        [(owner, target, to.stored_name, encoded, context)
         for to, target, encoded, context, owner in step.sends] if step.sends else (),
        [(to.stored_name, encoded, delay)
         for to, encoded, delay in step.timers] if step.timers else (),
        [(each.task.stored_name, each.arguments, _named(each.then), _named(each.otherwise))
         for each in step.tasks] if step.tasks else (),
        [(task.stored_name, encoded, position)
         for task, encoded, position in step.cancellations] if step.cancellations else (),
        _log_of(step) if step.log else (), table_changes, step.awaited, step.sends_before_restart,
        False, "", "", step.final_record))


def _described_method(method: Handler) -> dict[str, Any]:
    described = {"name": method.name, "stored_name": method.stored_name,
                 "access": method.access.name.lower(), "starts_workflow": method.starts_workflow}
    return described if method.access == Access.INTERNAL else described | {
        "parameters": [{"name": name, "schema": schema}
                       for name, schema in method.signature.schema()["properties"].items()],
        "result": method.signature.result.schema_for_client(),
        "description": description_of(method.function)}


def _described_type(kind: EntityType) -> dict[str, Any]:
    retention = getattr(kind.cls, "_ovid_retention_ns", None)
    return {"name": kind.name, "stored_name": kind.stored_name, "workflow": kind.is_workflow,
            "description": description_of(kind.cls), "retention": retention and retention / 1e9,
            "methods": list(map(_described_method, kind.handlers.values()))}


def _described_task(task: TaskFunction[..., Any]) -> dict[str, Any]:
    return {"name": task.name, "stored_name": task.stored_name, "timeout": task.timeout,
            "concurrency": task.concurrency, "attempts": task.attempts,
            "give_up_after": task.give_up_after_ns and task.give_up_after_ns / 1e9,
            "uses": task.uses and [service._ovid.fake.__name__ for service in task.uses]}


def _fakes_of(tasks: Iterable[TaskFunction[..., Any]]) -> dict[str, FakeType]:
    fakes: dict[str, FakeType] = {}
    for kind in (fake_type(each._ovid.fake) for task in tasks for each in task.uses or ()):
        if fakes.setdefault(kind.name, kind) is not kind:
            raise TypeError(f"two fakes are named {kind.name}; rename one")
    return fakes


def _stories_in(modules: Iterable[types.ModuleType]) -> dict[Any, str]:
    return {each: name for module in modules for name, each in list(vars(module).items())
            if "_ovid_is_story" in vars(type(each))}


class Application:
    """Imports the module `path`, or raises LoadError or whatever the module raises.

    `directory`, that of the service file, must be on sys.path. `types` and `tasks` are by stored
    name, like the names in the arguments of all methods. `fakes` has those that the tasks use.
    """

    def __init__(self, path: str, directory: str, named: NamedCode | None = None) -> None:
        self.path, self.directory = path, directory
        self.is_tested = False  # Only then do hazards fail, and does a box ask for the constants.
        self.warn: Warn = log_once  # of values that come back changed
        self.on_raised: Callable[[BaseException, End], None] = lambda error, end: None
        self.import_record = ImportRecord(directory)
        self.module = import_module(path, "__name__", directory)
        # isinstance() would wake lazy proxies.
        self.classes: list[type[Addressed]] = list(dict.fromkeys(
            each for each in vars(self.module).values()
            if issubclass(type(each), type) and is_served(each)))
        if not self.classes:
            raise LoadError(f"module {path} has no subclass of ovid.Entity; to run an agent class, "
                            f"write python:{path}.CLASS")
        sources = sources_of([path, *(base.__module__ for cls in self.classes
                                      for base in cls.__mro__)])
        self.modules: list[types.ModuleType] = [self.module] + [
            sys.modules[name] for name in sorted(sources) if name in sys.modules and name != path]
        tasks: dict[TaskFunction[..., Any], None] = dict.fromkeys(
            each for module in self.modules for each in list(vars(module).values())
            if type(each) is TaskFunction)
        try:
            self.version = version_of(self.module)
            self.types = by_stored_name(map(entity_type, self.classes), "entity classes")
            self.tasks = by_stored_name((each for each in tasks if each.signature), "tasks")
            self.fakes = _fakes_of(tasks)
        except TypeError as error:
            raise LoadError(str(error)) from None
        self.sources = sources | sources_of([each.__module__ for each in tasks])
        named = named or self.import_record.find_named(self.sources)
        self.code_hash = hash_of(self.sources) ^ named.code_hash or 1
        self.sources |= self.import_record.named_sources
        workload = vars(self.module).get("workload")
        self.stories = _stories_in([self.module]) or (
            {} if callable(workload) else self._imported_stories())
        self.workload: Any = workload if callable(workload) else next(iter(self.stories), None)
        for module in filter(None, map(sys.modules.get, named.loaded)):
            self._add_named(module)
        self._members = {*self.classes, *tasks, *self.tasks.values()}

    def _add_named(self, module: types.ModuleType) -> None:
        """Skips a task that is invalid or whose name is taken, since nothing may ever start it."""
        self.modules.append(module)
        for task in (each for each in list(vars(module).values()) if type(each) is TaskFunction):
            with contextlib.suppress(TypeError):
                tasks = [each for each in (*self.tasks.values(), task) if each.signature]
                self.tasks, self.fakes = by_stored_name(tasks, "tasks"), _fakes_of(tasks)

    def _imported_stories(self) -> dict[Any, str]:
        stories = _stories_in(each for each in self.modules
                              if not is_foreign_module(each.__name__, self.classes))
        return {story: name for story, name in stories.items()
                if not names_foreign_class(story.function, self.classes)}

    def description(self, has_constants: bool) -> dict[str, Any]:
        """Returns the fields with which a reply to `hello` describes an application."""
        constants, comparisons = self.constants() if has_constants else ([], [])
        return {"types": list(map(_described_type, self.types.values())),
                "tasks": list(map(_described_task, self.tasks.values())), "constants": constants,
                "comparisons": [{"name": name, "value": json.loads(value), "assigned": is_assigned}
                                for name, value, is_assigned in comparisons],
                "workload": self.workload is not None,
                "story": any(each is self.workload for each in self.stories)}

    def schema(self) -> bytes:
        """Returns the description as JSON that C++ accepts.

        Its parser rejects a lone surrogate, and an integer that exceeds every double, which a
        default value may have. So the description replaces the first, and shortens the second.
        Handlers get the true defaults, because Python binds their arguments.
        """
        plain = json.loads(json.dumps(self.description(self.is_tested), allow_nan=False),
                           parse_int=lambda digits: int(digits[:sys.float_info.max_10_exp]))
        return json.dumps(plain, ensure_ascii=False).encode(errors="replace")

    def awaits(self) -> list[str]:
        return awaits_of([(each.cls, each.start.function) for each in self.types.values()
                          if isinstance(each, WorkflowType)], self.sources)

    reached_awaits = staticmethod(reached_awaits)

    def constants(self) -> tuple[list[float], list[Comparison]]:
        """Returns the numbers and comparisons of entities::Schema. It never raises."""
        bodies: list[object] = [each.function for each in self.tasks.values()
                                if each.uses is not None]
        modules = [each for each in self.modules if issubclass(type(each), types.ModuleType)]
        return constants_of([*self.classes], bodies, modules, self.sources)

    def worker_command(self) -> list[bytes]:
        return list(map(os.fsencode, [sys.executable, "-P", "-m", "ovid._worker", self.directory,
                                      self.path]))

    def worker_sources(self) -> str:
        return self.import_record.pack(self.sources)

    def _old(self, version: int) -> int | None:
        return version if 0 < version < self.version else None

    def _type(self, type_name: str) -> EntityType:
        if type_name not in self.types:
            raise InvalidCall(f"{self.path} has no entity class that is stored as {type_name}")
        return self.types[type_name]

    def entity(self, type_name: str, key: str, state: str | None, version: int, read: Read) -> Any:
        """Returns an object that can only be read. Raises if the state is unreadable."""
        return self._type(type_name).view(key, state, self._old(version), read, self.version)

    def decoding_error(self, type_name: str, key: str, state: str, version: int, read: Read) -> str:
        try:
            self._type(type_name).verify(key, state, self._old(version), read, self.version)
        except BaseException as error:
            return explain(error)[0]
        return ""

    def arguments_error(self, type_name: str | None, name: str, arguments: str | bytes,
                        is_context: bool = False) -> str:
        """Returns why the stored arguments do not fit a method, or without a type a task.

        The context of a continuation lacks the first argument. The result is empty if they fit.
        """
        try:
            signature = (self.tasks[name].signature if type_name is None
                         else self.types[type_name].handlers[name].signature)
            signature.decode(arguments, skip=int(is_context))
        except BaseException as error:
            return str(error) if isinstance(error, InvalidCall) else explain(error)[0]
        return ""

    def handle(self, type_name: str, key: str, method: str, arguments: bytes, state: str | None,
               version: int, environment: Environment, read: Read,
               reply_to: dict[str, str] | None = None, pending: Sequence[str] = (),
               notes_places: bool = False) -> Outcome:
        """Runs a handler. `version` is 0 if there is no state."""
        kind = self.types.get(type_name)
        handler = kind.handlers.get(method) if kind else None
        is_query = bool(handler and handler.access == Access.QUERY)
        notes_places |= self.is_tested
        first, again = (environment,) * 2 if notes_places else repeating_choices(environment)
        step = Step(key, first, is_query, self._members, reply_to, self.is_tested, pending, state,
                    notes_places)
        values = None
        try:
            if not kind or not handler:
                missing = f"{kind.name} has no method" if kind else f"{self.path} has no class"
                raise InvalidCall(f"{missing} {method if kind else type_name}; if it was renamed, "
                                  "keep its stored name with @ovid.stored_as")
            values = handler.signature.decode(arguments)
            if not reply_to:
                handler.warn_of_result(self.warn)
            with storage_of(environment, None if is_query else self.warn):
                text, after, changes = isolated(step, functools.partial(
                    kind.run, handler, values, step, state, self._old(version), read, self.version))
        except PlaceNeeded:
            pass
        except BaseException as error:
            end, text, trace = self._failure(error, step, has_begun=values is not None)
            self.on_raised(error, end)
            has_class = reply_to and environment(Question.LEVEL, 0) >= STOPPING_LEVEL
            return Outcome(end, _utf8(text[:_REASON_CHARACTERS_MAX]), log=_log_of(step),
                           queue_full=type(error) is QueueFull, traceback=trace,
                           refusal_class=class_names(error) if has_class else "")
        else:
            return _outcome_of(step, text, after, changes)
        second = self.handle(type_name, key, method, arguments, state, version, again, read,
                             reply_to, pending, notes_places=True)
        if second.end == End.FAILED:
            return second
        mistake = StepError("the function has left a handle unread or forgotten an await, but not "
                            "when it ran again; it must be deterministic")
        self.on_raised(mistake, End.FAILED)
        return Outcome(End.FAILED, _utf8(str(mistake)), log=_log_of(step))

    @functools.cached_property
    def _variables(self) -> list[Variable]:
        return variables_of((each.cls for each in self.types.values()
                             if isinstance(each, WorkflowType)), self.modules)

    def handle_watched(self, type_name: str, key: str, method: str, arguments: bytes,
                       state: str | None, version: int, environment: Environment, read: Read,
                       reply_to: dict[str, str] | None = None,
                       pending: Sequence[str] = ()) -> Outcome:
        """Also fails a workflow's step that would differ with the initial values of variables."""
        event = type_name, key, method, arguments, state, version
        # The first step of any class records the initial values.
        is_watched = self._variables and isinstance(self.types.get(type_name), WorkflowType)
        if not is_watched or not (changed := changed_among(self._variables)):
            return self.handle(*event, environment, read, reply_to, pending)
        first, again = repeating_choices(environment)
        outcome = self.handle(*event, first, read, reply_to, pending)
        with initial_values(changed):
            other = self.handle(*event, again, read, reply_to, pending)
        if outcome.end == End.FAILED or outcome._replace(log=()) == other._replace(log=()):
            return outcome
        return Outcome(End.FAILED, _utf8(dependence_text(changed)))

    @staticmethod
    def _failure(error: BaseException, step: Step, has_begun: bool) -> tuple[End, str, str]:
        """Returns the end, its text, and the traceback."""
        cls = type(error)  # isinstance() would run the error's own code.
        if issubclass(cls, Refused):
            return End.REFUSED, reason_of(error), ""
        if issubclass(cls, NotYet) and step.read_only:
            return End.NOT_YET, text_of(error), ""
        if issubclass(cls, NotYet):
            return (End.FAILED,
                    f"{explain(error)[0]}: only a method with @ovid.query may raise it", "")
        if issubclass(cls, InvalidCall) and not has_begun:
            return End.INVALID, text_of(error), ""
        summary, trace = explain(error, for_log=True)
        return End.FAILED, summary, trace if has_begun else ""

    def task(self, name: str) -> TaskFunction[..., Any]:
        if name not in self.tasks:
            raise InvalidCall(f"{self.path} has no task {name}; if it was renamed, keep its stored "
                              "name with @ovid.stored_as")
        return self.tasks[name]

    def fake(self, name: str, arguments: str, task_id: str, key: str, attempt: int,
             environment: Environment) -> TaskResult:
        """Runs the fake of a task in place of one attempt. It never raises."""
        try:
            task = self.task(name)
            faked = functools.partial(task.faked, functools.partial(environment, Question.CHOOSE))
            first = Task(id=task_id, attempt=attempt, key=key, timeout=task.timeout, name=task.name)
            value = task.signature.apply(faked, first, task.signature.decode(arguments))
        except BaseException as error:
            return raised(error)
        with storage_of(environment, self.warn):
            return returned(task, value)

    def run_with_fakes(self, name: str, arguments: str, task_id: str, key: str, attempt: int,
                       fakes: Mapping[str, str], environment: Environment,
                       resumptions: Mapping[int, Mapping[str, str]] | None = None) -> AttemptRun:
        """Runs the body of a task that has `uses`, from these states of fakes. It never raises."""
        try:
            task = self.task(name)
        except InvalidCall as error:
            return AttemptRun(raised(error), [], "")
        if task.uses is None:
            mistake = f"task {task.name} has no `uses`, so its body cannot run in a test"
            return AttemptRun(raised(TypeError(mistake)), [], mistake)
        running = Attempt(task, fakes, environment, resumptions)
        running.run(Task(id=task_id, attempt=attempt, key=key, timeout=task.timeout), arguments)
        with storage_of(environment, self.warn):
            return running.outcome()
