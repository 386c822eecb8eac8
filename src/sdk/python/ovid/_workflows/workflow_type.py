"""Validates a workflow class, and runs its steps: each records an event, and may then replay.

`entity_type` and `is_served` are here too, because they know both entities and workflows.
"""
import contextlib
import functools
import os
import sys
from typing import Any

from .._base.features import MODELS_LEVEL
from .._base.step import StepError, severity_of
from .._entities.entity import Addressed, Entity, NotYet
from .._entities.entity_step import Handler, Step
from .._entities.entity_type import EntityType, freeze
from .._entities.hazards import isolated, note_hazard
from .._entities.refusal_classes import class_objection
from .._entities.table import Read
from .._entities.task import Refused
from .._native import JSON_BYTES_MAX, Access, Question
from .._values.changes import storage
from .._values.codec import DecodeError
from .._values.json_form import from_json, to_json
from .._values.unset import MARK, unmarked
from .journal import ENTRIES_MAX, RECORD, SIGNAL_BYTES_MAX, SIGNALS_MAX, Journal, Outcome
from .journal_text import JournalText
from .outcomes import CANCEL, FORGET, REPLY, TIMEOUT, QueueFull, abridged, value_of
from .replay import Reading, Replay, Restart, cancel_child, watch_coroutines
from .verified_arguments import VerifiedArguments
from .workflow import StableMethod, Workflow, start_of, starts_in

_RESTARTS_MAX = 100  # in a row, within one step and without taking a signal
_SIGNAL_LIFETIME_NS = 3600 * 10**9  # before the start
_DEFAULT_RETENTION_NS = 86400 * 10**9
_MANY_ENTRIES, _MANY_BYTES = 800, JSON_BYTES_MAX // 2
_DRY_UNIX_TIME_NS = 1_800_000_000 * 10**9


def _dry_environment(question: Question, _: int) -> int:
    return {Question.LEVEL: MODELS_LEVEL, Question.UNIX_TIME: _DRY_UNIX_TIME_NS}.get(question, 0)


def _exceeds(text: str, size: int) -> bool:
    return len(text) > size // 4 and len(text.encode()) > size


def _is_near_limit(entries: int, state: str) -> bool:
    return entries > _MANY_ENTRIES or _exceeds(state, _MANY_BYTES)


class WorkflowType(EntityType):
    """`handlers` includes the hidden ones."""

    is_workflow = True

    def __init__(self, cls: type[Workflow]) -> None:
        self.start = start_of(cls)
        super().__init__(cls, Workflow)
        if self.start.access == Access.QUERY:
            raise TypeError(f"the query {self.start.label} cannot be async; use @ovid.public")
        for each in self.handlers.values():
            if not (each.starts_workflow or each.is_signal or each.access == Access.QUERY
                    or each.name == "cancel"):
                raise TypeError(f"{each.label} is a handler, which a workflow cannot have; declare "
                                "it with @ovid.signal or @ovid.query, or begin its name with _")
            each.returned  # It raises for an annotation that cannot be stored.
        for name, member in list(vars(cls).items()):
            if name == "cancel" or hasattr(member, "_ovid_is_signal"):
                setattr(cls, name, StableMethod(member))
        self.handlers |= {each.stored_name: each for each in (REPLY, TIMEOUT, CANCEL, FORGET)}
        self.verified = VerifiedArguments()
        self.marked_defaults = self._unmark_defaults()
        watch_coroutines()

    def _unmark_defaults(self) -> dict[str, Any]:
        """Returns the defaults that had marks, which only a run with `marks_defaults` gets.

        A run that began below level 7 has seen all their fields as set, and so must its replays.
        """
        marked = {name: each for name, each in self.fields.items() if MARK in each.default}
        for name, field in marked.items():
            with contextlib.suppress(Exception):  # No such run has a default that needs its mark.
                field.form.read(from_json(default := unmarked(field.default)))
                self.fields[name] = field._replace(default=default)
        return {name: from_json(each.default) for name, each in marked.items()}

    def load(self, stored: dict[str, Any], old_version: int | None) -> tuple[str, Journal]:
        """Splits a parsed state into the fields as JSON and the journal, and upgrades both."""
        journal = Journal(stored.pop(RECORD, None))
        fields = to_json(stored) if stored else "{}"
        if old_version is not None:
            journal.set_gather([])  # New code may wait for other handles.
            fields = self.encode(self.decode(Step(""), fields, old_version))
            if journal.fields:
                journal.fields = from_json(self.encode(
                    self.decode(Step(""), to_json(journal.fields), old_version)))
        return fields, journal

    def view(self, key: str, state: str | None, old_version: int | None, read: Read,
             version: int) -> Any:
        fields, journal = self.load(from_json(state) if state else {}, old_version)
        return self.decode(Reading(Step(key), journal, self.start), fields)

    def verify(self, key: str, state: str, old_version: int | None, read: Read,
               version: int) -> None:
        """Also replays an open workflow, and discards the effects."""
        super().verify(key, state, old_version, read, version)
        step = _WorkflowStep(self, Step(key, _dry_environment), state, old_version, version)
        if (end := step.journal.end) and "result" in end:
            value_of(end, self.start.returned)
        for each in step.journal.signals:
            if not (handler := self.handlers.get(each["name"])) or not handler.is_signal:
                raise DecodeError(f"{self.name} has a queued signal {each['name']}, but no method "
                                  "is stored so")
            value_of({"result": each["value"]}, handler.returned)
        if step.journal.is_open:
            for entry in step.journal.entries:
                if (names := entry.get("outcome", {}).get("class")) and (
                        objection := class_objection(names)):
                    raise DecodeError(objection)
            self._verify_replay(step, from_json(state))

    def _verify_replay(self, step: "_WorkflowStep", stored: dict[str, Any]) -> None:
        """A field that the stored state lacks is new, and may have any value."""
        before = from_json(unmarked(self.encode(self.decode(Step(""), step.fields))))
        awaits = step.journal.awaits
        step.journal.pending = step.journal.members()  # Only a real step decides an open `first`.
        step.verified = None
        step.replay()
        after = from_json(unmarked(step.fields))
        for name, stored_name, _, _ in self.fields.values():
            old, new = before[stored_name], after[stored_name]
            if stored_name in stored and old != new and step.journal.awaits == awaits:
                raise DecodeError(
                    f"a replay changes the field {self.name}.{name} from {to_json(old):.100} to "
                    f"{to_json(new):.100}; raise code_version, and guard the change with "
                    f"`self.version > {step.journal.version}`")

    def run(self, handler: Handler, values: list[Any], step: Step, state: str | None,
            old_version: int | None, read: Read, version: int) -> tuple[str, str, str]:
        try:
            running = _WorkflowStep(self, step, state, old_version, version)
            if handler.access == Access.QUERY:
                return running.query(handler, values), state or "{}", ""
            entries = len(running.journal.entries)
            result, after = running.handle(handler, values), running.state()
            if (handler is REPLY and running.journal.is_open and _exceeds(after, JSON_BYTES_MAX)
                    and (substitute := abridged(values[0]))):
                step.discard_effects()
                running = _WorkflowStep(self, step, state, old_version, version)
                result, after = running.handle(REPLY, [substitute, *values[1:]]), running.state()
        finally:
            step.environment = None
        if (running.journal.is_open and _is_near_limit(len(running.journal.entries), after)
                and not _is_near_limit(entries, state or "")):
            step.write_log(severity_of("warning"), (
                f"the workflow has {len(running.journal.entries)} of at most {ENTRIES_MAX} journal "
                f"entries, and {len(after.encode()) >> 10} of at most {JSON_BYTES_MAX >> 10} KiB "
                "of state; empty the journal with `return self.restart(...)`"))
        return result, after, ""


class _WorkflowStep:
    """One step of a workflow. `fields`, the state and the results are JSON."""

    def __init__(self, kind: WorkflowType, step: Step, state: str | None, old_version: int | None,
                 version: int) -> None:
        self._kind, self._step, self._version = kind, step, version
        self._text = JournalText(state, None if step.is_tested else f"{kind.name}/{step.key}")
        self.fields, self.journal = kind.load(self._text.stored, old_version)
        self.journal.pending = step.pending
        self.verified = None if step.is_tested else kind.verified

    def state(self) -> str:
        comma = "" if self.fields == "{}" else ","
        return f'{self.fields[:-1]}{comma}"{RECORD}":{self._text.write(self.journal)}}}'

    def query(self, handler: Handler, values: list[Any]) -> str:
        if handler.name != "result":
            return handler.reply(self._read(handler, values, "query"), self._step)
        if not self.journal.end:  # Clients that wait ask often, so this decodes no fields.
            raise NotYet
        return handler.reply(value_of(self.journal.end, handler.returned), self._step)

    def _read(self, handler: Handler, values: list[Any], role: str) -> Any:
        """Runs a query or a signal, and returns what it has returned."""
        kind, reading = self._kind, Reading(self._step, self.journal, self._kind.start)
        workflow = kind.decode(reading, self.fields)
        try:
            result = handler.signature.apply(handler.function, workflow, values)
        finally:
            reading.environment = None
        if (after := kind.encode(workflow)) != self.fields:
            self.fields = kind.encode(kind.decode(reading, self.fields))
            if name := kind.changed_field(self.fields, after):
                raise StepError(f"the {role} {handler.label} has changed the field {name}; only "
                                f"{kind.start.label} can")
        return result

    def handle(self, handler: Handler, values: list[Any]) -> str:
        journal, result = self.journal, "null"
        if handler is REPLY:
            may_go_on = journal.reply(values[1], values[0])
        elif handler is TIMEOUT:
            may_go_on = journal.time_out(values[0])
        elif handler is FORGET:
            self._forget()
            may_go_on = False
        elif handler is CANCEL:
            may_go_on = self._is_child_of(*values) and self._cancel()
        elif handler.starts_workflow:
            self._start(values)
            may_go_on = True
        elif handler.is_signal:
            result = "false" if journal.end else "true"
            may_go_on = not journal.end and self._signal(handler, values)
        else:
            result = "true" if journal.is_open else "false"
            may_go_on = journal.is_open and self._cancel()
            if not journal.is_open:
                self._drop_signals("was cancelled before its start")
        if may_go_on:
            self.replay()
        self._step.deletes |= not (journal.is_open or journal.end or journal.signals)
        return result

    def _start(self, values: list[Any]) -> None:
        if self.journal.is_open or self.journal.end:
            raise Refused(f"{self._kind.name}/{self._step.key} has already "
                          + ("finished" if self.journal.end else "started"))
        if self.journal.signals:
            self._step.timers.append((FORGET, "[]", None))
        self.journal.begin(from_json(self._kind.start.signature.encode(values, {})), self._version,
                           self._step.reply_to and dict(sorted(self._step.reply_to.items())))
        if self._kind.marked_defaults and storage().level() >= MODELS_LEVEL:
            self.journal.marks_defaults = True

    def _signal(self, handler: Handler, values: list[Any]) -> bool:
        journal = self.journal
        is_awaited = journal.receives(handler.stored_name)
        value = handler.stored_result(self._read(handler, values, "signal"))
        if not is_awaited:
            if len(journal.signals) >= SIGNALS_MAX:
                raise QueueFull(f"the workflow has {SIGNALS_MAX} signals that it has not received")
            queued = [value, *(each["value"] for each in journal.signals)]
            if sum(len(to_json(each).encode()) for each in queued) > SIGNAL_BYTES_MAX:
                raise QueueFull(f"the workflow would have over {SIGNAL_BYTES_MAX >> 10} KiB of "
                                "signals that it has not received")
        journal.signals.append({"name": handler.stored_name, "value": value})
        if not journal.is_open:
            self._step.timers.append((FORGET, "[]", _SIGNAL_LIFETIME_NS))
        return is_awaited

    def _is_child_of(self, type_name: str, key: str, position: int) -> bool:
        parent = self.journal.parent
        return parent is not None and (type_name, key, position) == (
            parent["entity_type"], parent["entity_key"], from_json(parent["context"])[0])

    def _cancel(self) -> bool:
        if self.journal.is_cancelled:
            return False
        for position, child in self.journal.open_children():
            cancel_child(self._step, self._kind.stored_name, position, child)
        return self.journal.cancel()

    def _forget(self) -> None:
        self._step.deletes = not self.journal.is_open
        if self._step.deletes:
            self._drop_signals("has not started within an hour")

    def _drop_signals(self, cause: str) -> None:
        if signals := self.journal.signals:
            names = ", ".join(dict.fromkeys(each["name"] for each in signals))
            self._step.write_log(severity_of("warning"), (
                f"the workflow {cause}, so {len(signals)} queued signal(s) are dropped: {names}"))
            signals.clear()

    def replay(self) -> None:
        restarts = 0
        while restarts <= _RESTARTS_MAX:
            queued = len(self.journal.signals)
            if not isinstance(end := isolated(self._step, self._run_function, True), Restart):
                if end:
                    self._finish(end)
                return
            self.journal.begin(from_json(end.arguments), self._version, self.journal.parent)
            self.journal.fields = from_json(self.fields)
            self._step.sends_before_restart = len(self._step.sends)
            restarts = restarts + 1 if len(self.journal.signals) == queued else 0
        raise StepError(f"{self._kind.start.label} restarts more than {_RESTARTS_MAX} times in one "
                        "step; await something before each restart")

    def _run_function(self) -> Outcome | Restart | None:
        kind, start, journal = self._kind, self._kind.start, self.journal
        journal.set_gather([])
        replay = Replay(self._step, journal, start, self.verified)
        fields = journal.fields or journal.marks_defaults and kind.marked_defaults
        workflow = kind.decode(replay, to_json(fields) if fields else None)
        references = sys.getrefcount(workflow)
        if not start.signature.are_plain(values := journal.arguments):
            values = start.signature.decode(to_json(values))
            if not journal.entries:
                self._check_transforms(values)
        self.fields, end = replay.execute(start.signature.apply(start.function, workflow, values),
                                          functools.partial(kind.encode, workflow))
        if sys.getrefcount(workflow) > references:  # A thread or a callback may still have it.
            freeze(workflow, "code that outlives its step", "use a task or a signal")
        return end

    def _check_transforms(self, values: list[Any]) -> None:
        """A validator that changes an argument each time would do so again at each restart."""
        start = self._kind.start
        try:
            once = start.signature.encode(values, {})
            transforms = from_json(once) != self.journal.arguments and (
                start.signature.encode(start.signature.decode(once), {}) != once)
        except Exception:  # These extra runs of the validator must not fail the step.
            return
        if transforms:
            code = start.function.__code__
            note_hazard(self._step, (
                f"{start.label} gets an argument that its type transforms again whenever it is "
                f"stored, as by a restart ({os.path.basename(code.co_filename)}:"
                f"{code.co_firstlineno}); convert it in the function instead"))

    def _finish(self, end: Outcome) -> None:
        if parent := self.journal.parent:
            arguments = to_json([end, *from_json(parent["context"])])
            self._step.sends.append((REPLY, parent["entity_key"], arguments, "",
                                     parent["entity_type"]))
        self._drop_signals("has ended")
        self._step.final_record = self._text.write(self.journal)
        self.journal.finish(end)
        retention = self._kind.cls._ovid_retention_ns
        self._step.timers.append(
            (FORGET, "[]", _DEFAULT_RETENTION_NS if retention is None else retention))
        self._step.awaited = ""


def is_served(cls: type) -> bool:
    """Whether a class in an application's module has entities. A base of workflows has none."""
    if issubclass(cls, Workflow):
        return cls is not Workflow and bool(starts_in(cls) or not cls.__subclasses__())
    return issubclass(cls, Entity) and cls is not Entity


_types: dict[type, EntityType] = {}


def entity_type(cls: type[Addressed]) -> EntityType:
    """Raises TypeError with the reason why a class is invalid."""
    if not (isinstance(cls, type) and issubclass(cls, (Entity, Workflow))) or cls is Entity:
        raise TypeError(f"expected a subclass of ovid.Entity or ovid.Workflow, not {cls!r}")
    return _types.get(cls) or _types.setdefault(
        cls, WorkflowType(cls) if issubclass(cls, Workflow) else EntityType(cls, Entity))
