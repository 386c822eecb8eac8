"""Checks and converts the arguments and results of handlers and tasks."""
import contextlib
import copy
import inspect
import typing
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from .._base.call_errors import CallError
from .._base.features import MODELS_LEVEL
from .._native import JSON_BYTES_MAX
from .._values.changes import Storage, storage, warn_of_sharing, without_zones
from .._values.defaults import without_defaults
from .._values.json_form import (MISMATCHES, Form, escaped, exact_numbers, from_json, object_schema,
                                 scalars_writer, to_json)
from .._values.unset import MARK, Unset, drop_marks, unmarked

LARGE_LENGTH = 1024  # A replay need not check an argument with longer JSON twice.
_TIMER_BYTES_MAX = 2**16


class InvalidCall(CallError, ValueError):
    """A call has had no effect, and repeating it would not help.

    Its type or method is unknown, its key or arguments do not fit, or its idempotency key was used
    for another call. A wrong token raises it too.
    """


class MissingArgument(TypeError):
    def with_key(self, key: object) -> str:
        """Returns the message for a call or a send, whose key is easily forgotten."""
        return f"{self}; {key!r:.40} was taken as the entity's key, which precedes the arguments"


class Parameter(NamedTuple):
    name: str
    form: Form
    default: str | None  # as JSON, so that each call gets its own copy

    def stored_default(self) -> str:
        """Returns the default for the current `Storage`."""
        if self.default and self.form.has_times:
            return to_json(self.form.canonical(from_json(self.default)))
        return self.default or ""


def _refuse_foreign_marks(plain: Any) -> None:
    """A client's keys arrive sorted, so a mark that it has sent precedes the fields."""
    bare = unmarked(to_json(plain))
    if f'{{"{MARK}":' in bare or f',"{MARK}":' in bare:
        raise ValueError(f"the key {MARK} is reserved")


class Signature:
    """The parameters of a function, apart from the first one, and its result.

    Arguments are stored as a JSON array, so later code may rename a parameter, and may add one
    with a default at the end. The constructor raises TypeError for an invalid declaration.

    `keeps_marks` says that the arguments have JSON whose type is known only later.
    """

    def __init__(self, function: Callable[..., Any], label: str, has_result: bool,
                 is_task: bool = False, may_await: bool = False, keeps_marks: bool = False) -> None:
        self.label, self._is_task, self._keeps_marks = label, is_task, keeps_marks
        for layer in function, inspect.unwrap(function):
            yields = inspect.isgeneratorfunction(layer) or inspect.isasyncgenfunction(layer)
            if is_task and yields:
                raise TypeError(f"{label} uses yield, so it would never run; return one result")
            if not is_task and (yields or inspect.iscoroutinefunction(layer) and not may_await):
                raise TypeError(f"{label} uses async or yield, so it would never run; a handler "
                                "starts a task for what takes time, and a task or the function of "
                                "an ovid.Workflow may be async")
        declared = list(inspect.signature(function).parameters.values())
        if not declared or any(each.kind in (each.VAR_POSITIONAL, each.VAR_KEYWORD)
                               for each in declared):
            raise TypeError(f"{label} needs self, or a task, as its first parameter, and cannot "
                            "have *args or **kwargs")
        try:
            hints = typing.get_type_hints(function)
        except Exception as error:
            raise TypeError(f"cannot evaluate the annotations of {label}: {error}") from None
        self.parameters = [self._parameter(each, hints) for each in declared[1:]]
        self._names = [each.name for each in self.parameters]
        self._has_decimals = any(each.form.has_decimals for each in self.parameters)
        self._has_records = any(each.form.has_records for each in self.parameters)
        self._exact_types = [each.form.exact for each in self.parameters]
        self._has_defaults = any(each.default for each in self.parameters)
        # Small scalar arguments have a single journal form. For all others, this returns None.
        self.small_form = scalars_writer([None] if self._has_defaults else self._exact_types,
                                         LARGE_LENGTH)
        self._has_objects = not all(each.form.exact for each in self.parameters)
        self._positional = sum(each.kind != each.KEYWORD_ONLY for each in declared[1:])
        result = hints.get("return", Any) if has_result else Any
        if is_task and typing.get_origin(result) in (Awaitable, Coroutine):
            result = (Any, *typing.get_args(result))[-1]
        try:
            self.result = Form(result, f"{label}: the result")
        except TypeError as error:
            raise TypeError(f"the result of {label}: {error}") from None

    def _parameter(self, declared: inspect.Parameter, hints: dict[str, Any]) -> Parameter:
        try:
            if declared.name not in hints:
                raise TypeError("it needs a type annotation")
            form = Form(hints[declared.name], f"{self.label}: the argument {declared.name}")
            return Parameter(declared.name, form, None if declared.default is declared.empty
                             else to_json(form.canonical(form.write(declared.default))))
        except MISMATCHES as error:
            raise TypeError(f"parameter {declared.name} of {self.label}: {error}") from None

    def schema(self) -> dict[str, Any]:
        """Returns the JSON Schema of the arguments by name."""
        with without_zones(unset=Unset.OMITTED):
            members = {each.name: each.form.schema if each.default is None else
                       each.form.schema | {"default": from_json(each.stored_default())}
                       for each in self.parameters}
        return object_schema(members,
                             [each.name for each in self.parameters if each.default is None])

    def are_plain(self, values: Sequence[Any]) -> bool:
        """Whether these are all the arguments, and are scalars that need no conversion."""
        return list(map(type, values)) == self._exact_types

    def bind(self, values: Sequence[Any], named: Mapping[str, Any], skip: int) -> dict[str, Any]:
        """Returns the given arguments by name, for the parameters from position `skip` on."""
        names = self._names[skip:]
        given = dict(zip(names, values))
        excess = skip + len(values) - len(self._names)
        if excess == 0 and not named:
            return given
        error = TypeError
        if excess > 0:
            problem = f"too many arguments ({skip + len(values)})"
        elif wrong := [name for name in named if name in given or name not in names]:
            problem = f"{'repeated' if wrong[0] in given else 'unknown'} argument {wrong[0]!r:.80}"
        elif missing := [name for name, _, default in self.parameters[skip:]
                         if default is None and name not in given and name not in named]:
            error, problem = MissingArgument, f"missing argument {missing[0]}"
        else:
            return {**given, **named}
        raise error(f"{self.label}({', '.join(self._names)}): {problem}")

    def by_name(self, values: Sequence[Any], named: Mapping[str, Any], skip: int = 0,
                ignored: Sequence[str] = ()) -> dict[str, Any]:
        """Returns the given arguments as parsed JSON, with None for the `ignored` ones.

        Raises TypeError if they do not fit.
        """
        given, plain = self.bind(values, named, skip), {}
        for name, form, _ in self.parameters:
            try:
                if name in given:
                    plain[name] = None if name in ignored else form.write(given[name])
            except MISMATCHES as error:
                raise TypeError(f"argument {name} of {self.label}: {error}") from None
        if self._has_objects and not ignored:
            warn_of_sharing(given, subject=f"{self.label}: the arguments ")
        return plain

    def encode(self, values: Sequence[Any], named: Mapping[str, Any], skip: int = 0) -> str:
        """Returns the arguments as a JSON array. Raises TypeError if they do not fit."""
        if not (named or skip) and self.are_plain(values):
            return to_json(values)
        given = self.by_name(values, named, skip)
        return to_json([given[each.name] if each.name in given else from_json(each.stored_default())
                        for each in self.parameters[skip:]])

    def canonical_forms(self, values: Sequence[Any], named: Mapping[str, Any],
                        sorts: bool = True) -> list[str]:
        """Like `encode`, but equal arguments give equal text. Only `sorts` reorders dicts.

        The first form has all arguments. Each further one leaves out another default at the end,
        as code without that parameter would. So the last stays the same when a parameter is added.
        """
        given = self.by_name(values, named)
        texts = [each.stored_default() if each.name not in given else
                 to_json(given[each.name] if each.form.exact
                         else each.form.canonical(given[each.name], sorts))
                 for each in self.parameters]
        forms = [f"[{','.join(texts)}]"]
        # A default that is only compared deserves no warning.
        with Storage(storage().level, unset=storage().unset, is_checksum=storage().is_checksum):
            while texts and unmarked(texts.pop()) == unmarked(
                    self.parameters[len(texts)].stored_default()):
                forms.append(f"[{','.join(texts)}]")
        return forms

    def journal_forms(self, values: Sequence[Any], named: Mapping[str, Any]) -> Iterator[str]:
        """Yields the text for a new checksum, and then those that earlier code may have had."""
        if not (named or self._has_defaults) and self.are_plain(values):
            yield to_json(values)
            return
        if not self._has_records:
            yield from reversed(self.canonical_forms(values, named))
            return
        with Storage(storage().level, is_checksum=True):  # It is `encode` that warns.
            forms = self.canonical_forms(values, named)
        for plain in without_defaults(self.decode(forms[0]), from_json(unmarked(forms[0])),
                                      is_former=storage().level() < MODELS_LEVEL):
            for count in reversed(range(len(forms))):
                yield to_json(plain[:len(plain) - count])

    def timer_form(self, values: Sequence[Any], named: Mapping[str, Any], warns: bool) -> str:
        """Returns the arguments of a timer.

        A box compares their bytes. So they stay in ASCII, as from Ovid 0.5.0, while that fits. They
        have no zones, because a time that has only its offset must find the timer too. They have
        no marks, because an equal model must find it.
        """
        with without_zones(storage().warn if warns else None):
            text = self.canonical_forms(values, named)[-1]
        return old if len(old := escaped(text)) <= _TIMER_BYTES_MAX else text

    def task_form(self, values: Sequence[Any], named: Mapping[str, Any]) -> str:
        """Returns the arguments of an entity's new task, which like a timer's have no zones."""
        with without_zones(storage().warn, storage().unset):
            return self.canonical_forms(values, named, sorts=False)[0]

    def task_forms(self, values: Sequence[Any], named: Mapping[str, Any]) -> list[str]:
        """Returns each text that an open task with these arguments may have.

        Earlier code may have had fewer parameters, and a box cannot sort a dict that is stored as a
        list of pairs. Ovid 0.5.0 has stored 1 for the float 1.0, and has escaped all but ASCII.
        """
        with without_zones(unset=storage().unset):
            forms = [*self.canonical_forms(values, named),
                     *self.canonical_forms(values, named, sorts=False), self.encode(values, named)]
        return list(dict.fromkeys(
            forms + [each for each in map(escaped, forms) if len(each) <= JSON_BYTES_MAX]))

    def decode(self, arguments: str | bytes, skip: int = 0) -> list[Any]:
        """Returns a value for each parameter from position `skip` on, from a JSON array or object.

        Raises InvalidCall.
        """
        if not self._has_decimals:
            return self._decode(arguments, skip, from_json)
        with exact_numbers() as parse:
            return self._decode(arguments, skip, parse)

    def _decode(self, arguments: str | bytes, skip: int, parse: Callable[[str], Any]) -> list[Any]:
        try:
            plain = parse(text := arguments.decode() if isinstance(arguments, bytes) else arguments)
            if type(plain) not in (list, dict):
                raise ValueError(f"expected an object or an array, not {plain!r:.40}")
        except MISMATCHES as error:
            raise InvalidCall(f"malformed JSON arguments for {self.label}: {error}") from None
        if type(plain) is dict or skip + len(plain) != len(self.parameters):
            plain = self._completed(plain, skip)
        values, has_marks = [], MARK in text and not self._keeps_marks
        for (name, form, _), value in zip(self.parameters[skip:], plain):
            try:
                if has_marks and form.has_models:
                    _refuse_foreign_marks(value)
                elif has_marks:  # A handler may take the model that a task returns as a dict.
                    drop_marks(value)
                values.append(value if type(value) is form.exact else form.read(value))
            except MISMATCHES as error:
                raise InvalidCall(f"argument {name} of {self.label}: {error}") from None
        return values

    def _completed(self, plain: Any, skip: int) -> list[Any]:
        """Returns parsed arguments in the order of the parameters, with the missing defaults."""
        try:
            given = (self.bind(plain, {}, skip) if type(plain) is list
                     else self.bind((), plain, skip))
        except TypeError as error:
            raise InvalidCall(str(error)) from None
        return [given[name] if name in given else from_json(default or "")
                for name, _, default in self.parameters[skip:]]

    def decode_leniently(self, arguments: bytes) -> dict[str, Any]:
        """Returns the arguments of a call of earlier code by name, or by position if they lack one.

        Those that no longer fit stay parsed JSON.
        """
        plain = from_json(arguments.decode())
        given = plain if type(plain) is dict else dict(
            zip([*self._names, *map(str, range(len(self._names), len(plain)))], plain))
        found = {}
        for name, form, default in self.parameters:
            if name in given or default is not None:
                found[name] = given.pop(name) if name in given else from_json(default or "")
                with contextlib.suppress(Exception):
                    found[name] = form.read(copy.deepcopy(found[name]))
        return found | given

    def apply(self, function: Callable[..., Any], first: object, values: list[Any]) -> Any:
        """Calls a function of this signature with what `decode` has returned."""
        if (count := self._positional) == len(values):
            return function(first, *values)
        return function(first, *values[:count], **dict(zip(self._names[count:], values[count:])))

    def encode_result(self, value: object) -> str:
        """Returns JSON, which only for a task has zones. Raises TypeError if it does not fit."""
        try:
            if not self._is_task:
                return to_json(self.result.write_for_client(value))
            plain = self.result.write(value)
            warn_of_sharing({"result": value}, subject=f"{self.label}: ")
            return to_json(plain)
        except MISMATCHES as error:
            raise TypeError(f"the result of {self.label}: {error}") from None

    def decode_result(self, text: str) -> Any:
        """Raises ValueError if the JSON does not fit."""
        try:
            return self.result.read_as_client(from_json(text))
        except MISMATCHES as error:
            raise ValueError(f"the result of {self.label}: {error}") from None
