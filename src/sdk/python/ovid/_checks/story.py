"""Stories: fixed lists of calls, with placeholders for the results of earlier ones."""
import contextlib
import contextvars
import copy
import dataclasses
import os
import random
import re
import sys
import typing
import uuid
from collections.abc import Callable, Iterator
from types import CodeType, NoneType
from typing import Any, Concatenate, NoReturn, TypeVar, overload

from .._applications.application import Application
from .._clients.request import check_idempotency_key, parse_exactly, refuse_options, request_of
from .._entities.entity import E, Entity
from .._entities.entity_step import Handler, handler_of
from .._values.annotations import _fields, _has_fields, _parts, choices_of, is_model, resolve
from .._values.conversion import _MAPS, Unresolved
from .._workflows.workflow import Awaited, W
from .world import P, is_lazy

R = TypeVar("R")
_Entity = TypeVar("_Entity", bound=Entity)
Selector = str | int
_NONCE = uuid.uuid4().int  # No text of a user has it. Digits also pass for a number.
# A sample is a first number, its step from call to call, and a format for all but integers. Its
# text has nothing that JSON escapes or that a format interprets.
_SAMPLES = ((7, 1, "{}"), (987654, -1, "{}"),
            (987654, -1, "{}Ab-cd_ef.gh:ij/kl mn@op+qr,st=uv#wx|yz"))
# An affix is no number, and survives the trimming of spaces and the joining of a path.
_AFFIX = re.compile(r"(?!\d+$)([-\w]+/|[-\w.:@+,=#|]+)", re.ASCII)
_AFFIXES_MAX = 32
_CONFIRMATIONS = 32


def _strings_in(value: object, names: dict[str, Any]) -> Iterator[str]:
    """Yields the string constants of code, and the strings among the globals that it names."""
    if isinstance(value, CodeType):
        yield from (names[name] for name in value.co_names if type(names.get(name)) is str)
        for each in value.co_consts:
            yield from [each] if isinstance(each, str) else _strings_in(each, names)


def _is_slot(text: str, strings: set[str]) -> bool:
    """Returns whether another string may be a template, in which the story replaces this one."""
    slot = re.compile(r"\b" * text[0].isalnum() + re.escape(text) + r"(?!\w)")
    return any(slot.search(each) for each in strings if each != text)


def _samples_from(function: Any) -> list[tuple[int, int, str]]:
    """Returns samples that begin and end with a string of the function, which it may replace."""
    if not hasattr(function, "__globals__"):
        return []
    strings = set(_strings_in(function.__code__, function.__globals__))
    found = [each for each in strings if _AFFIX.fullmatch(each) and not _is_slot(each, strings)]
    # Punctuation at an end tells a prefix or a suffix from a key.
    ranked = sorted(found, key=lambda text: ((text[0] + text[-1]).isalnum(), len(text), text))
    return [(7, 1, text + "{}" + text.rstrip("/")) for text in ranked[:_AFFIXES_MAX]]


def _selected(hint: Any, selector: Selector) -> tuple[Selector, Any]:
    """Returns where the JSON of a value has this field or item, and the annotation of that.

    Raises LookupError if the annotation has none.
    """
    choices = [each for each in choices_of(resolve(hint)) if each is not NoneType]
    cls, arguments = _parts(choices[0] if len(choices) == 1 else NoneType)
    if cls in (Any, object):
        return selector, Any
    if is_model(cls):
        field = cls.model_fields[selector]
        return field.alias or selector, field.annotation
    if hasattr(cls, "_fields"):
        name = cls._fields[selector] if isinstance(selector, int) else selector
        found = _fields(cls)[name]
        return cls._fields.index(name), found
    if isinstance(selector, str) and _has_fields(cls):
        return selector, _fields(cls)[selector]
    if isinstance(selector, str) and cls in _MAPS:
        return selector, arguments[1] if arguments[1:] else Any
    if isinstance(selector, int) and cls in (list, tuple):
        is_fixed = cls is tuple and arguments and ... not in arguments
        return selector, arguments[selector] if is_fixed else (*arguments, Any)[0]
    raise LookupError


class _Listing:
    """One run of a story. The placeholders with the label `probed` have a sample as their text."""

    def __init__(self, probed: str = "", sample: tuple[int, int, str] = _SAMPLES[0]) -> None:
        self.probed, self.sample = probed, sample
        self.calls: list[dict[str, Any]] = []
        self.origins: list[tuple[Handler, str]] = []  # the method and the line of each call
        self.placeholders: list[dict[str, Any]] = []
        self.texts: dict[str, dict[str, int]] = {}  # by label, the call of each marker in a text
        self.samples: dict[int, str] = {}  # by call

    def sample_for(self, label: str, call: int, hint: Any) -> str:
        """Notes that the story has taken a placeholder's text. Empty unless that is probed."""
        self.texts.setdefault(label, {})
        if label != self.probed:
            return ""
        first, step, form = self.sample
        is_integer = all(each in (int, NoneType) for each in choices_of(resolve(hint)))
        number = first + step * len(self.samples)
        return self.samples.setdefault(call, str(number) if is_integer else form.format(number))

    def differences(self, position: int, probe: "_Listing") -> set[str]:
        """Names the parts in which a probe's call differs, once samples replace the markers."""
        if position >= min(len(self.calls), len(probe.calls)):
            return {"method"}
        expected, found = dict(self.calls[position]), probe.calls[position]
        for marker, call in self.texts.get(probe.probed, {}).items():
            for name, text in expected.items():
                expected[name] = text.replace(marker, probe.samples.get(call, marker))
        names = {name for name in expected if expected[name] != found[name]}
        if "arguments" in names:
            names.remove("arguments")
            for name, form, _ in self.origins[position][0].signature.parameters:
                with contextlib.suppress(Exception):
                    one, other = (parse_exactly(each["arguments"]).get(name)
                                  for each in (expected, found))
                    # Reading orders a set, and repeats what the validators of a class have done.
                    if one == other or form.read(one) == form.read(other):
                        continue
                names.add(f"argument {name}")
        return names


class _Placeholder(Unresolved):
    """Its attributes are private, so that they hide no field of a result."""

    def __init__(self, listing: _Listing, call: int, label: str, hint: Any,
                 path: tuple[Selector, ...] = ()) -> None:
        self.__listing, self.__call, self.__label = listing, call, label
        self.__hint, self.__path = hint, path

    def __getitem__(self, selector: Selector) -> "_Placeholder":
        if not isinstance(selector, (str, int)) or str(_NONCE) in str(selector):
            raise TypeError(f"{self.__label} needs a constant str or int as its index")
        try:
            position, hint = _selected(self.__hint, selector)
        except LookupError:
            raise TypeError(f"{self.__label} has no field or item {selector!r} that a placeholder "
                            "can select") from None
        return _Placeholder(self.__listing, self.__call, f"{self.__label}[{selector!r}]", hint,
                            (*self.__path, position))

    def __getattr__(self, name: str) -> "_Placeholder":
        if name.startswith("_"):
            raise AttributeError(name)
        return self[name]

    def _marker(self, as_text: bool = False) -> str:
        if self.__hint is NoneType:
            raise TypeError(f"{self.__label} is always None in a story; use a query's result")
        marker = f"{_NONCE}{len(self.__listing.placeholders):06}"
        self.__listing.placeholders.append({"marker": marker, "call": self.__call,
                                            "path": self.__path, "as_text": as_text})
        return marker

    def __sample(self) -> str:
        return self.__listing.sample_for(self.__label, self.__call, self.__hint)

    def __str__(self) -> str:
        marker, sample = self._marker(as_text=True), self.__sample()
        self.__listing.texts[self.__label][marker] = self.__call
        return sample or marker

    def __format__(self, specification: str) -> str:
        return self.__refuse() if specification else str(self)

    def __add__(self, other: object) -> str:
        return f"{self}{other}" if isinstance(other, str) else self.__refuse()

    def __radd__(self, other: object) -> str:
        return f"{other}{self}" if isinstance(other, str) else self.__refuse()

    def __repr__(self) -> str:
        return f"<{self.__label}{self.__sample()}>"

    def __deepcopy__(self, memo: object) -> "_Placeholder":
        return self

    def __refuse(self, *_: object) -> NoReturn:
        raise TypeError(f"{self.__label} is a placeholder, because a story lists its calls before "
                        "any of them runs; pass it to a later call, alone or in an f-string")

    __bool__ = __eq__ = __lt__ = __le__ = __gt__ = __ge__ = __iter__ = __len__ = __refuse
    __sub__ = __rsub__ = __mul__ = __rmul__ = __floordiv__ = __truediv__ = __mod__ = __refuse
    __neg__ = __int__ = __call__ = __refuse
    __hash__ = object.__hash__


def _as_text(value: Any) -> Any:
    return str(value) if isinstance(value, _Placeholder) else value


class StoryCaller:
    """The one client of a `story`."""

    def __init__(self) -> None:
        self._listing = _Listing()
        self._idempotency_key: str | None = None

    def with_options(self, *, idempotency_key: str | None = None) -> "StoryCaller":
        """Returns a copy whose calls have this key, as `ApplicationClient.with_options` does."""
        check_idempotency_key(key := _as_text(idempotency_key))
        other = copy.copy(self)
        other._idempotency_key = key or self._idempotency_key
        return other

    @overload
    def call(self, method: Callable[Concatenate[_Entity, P], R], key: str, /,
             *arguments: P.args, **keywords: P.kwargs) -> R: ...

    @overload
    def call(self, method: Callable[Concatenate[W, P], Awaited[object]], key: str, /,
             *arguments: P.args, **keywords: P.kwargs) -> None: ...

    @overload
    def call(self, method: Callable[Concatenate[E, P], R], key: str, /,
             *arguments: P.args, **keywords: P.kwargs) -> R: ...

    def call(self, method: object, key: str, /, *arguments: Any, **keywords: Any) -> Any:
        """Adds a call of a public method or a query, and returns a placeholder for its result.

        Later calls may use the placeholder, or a field or an item of it, as a key, within their
        arguments, or in an f-string. Such a call is skipped where this one was refused or skipped,
        or where its result lacks that item. The start of a workflow has no result. It is an error
        to compute with a placeholder or with its text.
        """
        refuse_options(method, {"idempotency_key"}.intersection(keywords))
        key, handler = _as_text(key), handler_of(method)
        request = contextvars.copy_context().run(request_of, method, key, arguments, keywords)
        listing, frame = self._listing, sys._getframe(1)
        listing.calls.append({"entity_type": handler.type_name, "entity_key": key,
                              "method": handler.stored_name, "arguments": request.body,
                              "idempotency_key": self._idempotency_key or ""})
        listing.origins.append(
            (handler, f"{os.path.basename(frame.f_code.co_filename)}:{frame.f_lineno}"))
        hint = (NoneType if handler.starts_workflow else bool if handler.is_signal
                else typing.get_type_hints(handler.function).get("return", Any))
        return _Placeholder(listing, len(listing.calls) - 1, f"the result of {handler.label}", hint)


@dataclasses.dataclass(frozen=True)
class Story:
    function: Callable[[StoryCaller], object]
    _ovid_is_story = True

    def __call__(self, caller: Any) -> Any:
        """Lets one story begin with another, and lets a story stand wherever a workload does."""
        if not isinstance(caller, StoryCaller):
            raise TypeError("a story can only be the whole workload of an application")
        return self.function(caller)

    def description(self) -> dict[str, Any]:
        """Runs the function, and returns the fields of a reply to `story`."""
        self(caller := StoryCaller())
        if not (listing := caller._listing).calls:
            raise ValueError("it makes no call")
        samples = *_SAMPLES, *_samples_from(self.function)
        for label in list(listing.texts):
            for sample in samples:
                self._check(listing, label, sample)
        return {"calls": listing.calls, "placeholders": listing.placeholders}

    def _changes(self, listing: _Listing, probe: _Listing) -> set[tuple[int, str]]:
        """Runs the function again, and returns the parts that differ, with their calls' indexes."""
        caller = StoryCaller()
        caller._listing = probe
        try:
            self(caller)
            count = max(len(listing.calls), len(probe.calls))
        except Exception:  # A validator may reject the sample.
            count = len(probe.calls)
        return {(at, name) for at in range(count) for name in listing.differences(at, probe)}

    def _check(self, listing: _Listing, label: str, sample: tuple[int, int, str]) -> None:
        """Raises TypeError if the story does more with a placeholder's text than to pass it on."""
        changes = self._changes(listing, probe := _Listing(label, sample))
        # A counter, a clock or a random number also changes calls, but does not follow a coin.
        for _ in range(_CONFIRMATIONS):
            if not changes:
                return
            if random.SystemRandom().getrandbits(1):
                changes &= self._changes(listing, _Listing(label, sample))
            else:
                changes -= self._changes(listing, _Listing())
        if changes:
            position = min(changes)[0]
            handler, place = (listing if position < len(listing.calls) else probe).origins[position]
            raise TypeError(f"the placeholder for {label} is used in a way that changes call "
                            f"{position + 1} ({handler.label}) ({place}); a story can pass a "
                            "placeholder on, but cannot compare it or compute with it")


def story(function: Callable[[StoryCaller], object]) -> Story:
    """Marks a function that lists the calls of one client, which `explore` searches to their end.

    The calls keep their order, and all else may happen between them. The story in an application's
    module is its workload; among several, ``workload = NAME`` chooses. Ovid may run the function
    several times, to find a computation with a placeholder. For example::

        @ovid.story
        def one_order(caller: ovid.StoryCaller) -> None:
            order = caller.call(Cart.check_out, "ann")
            caller.call(Order.cancel, order.id)
    """
    if not callable(function) or is_lazy(function):
        raise TypeError("a story must be a function without async or yield")
    return Story(function)


def check_choice(application: Application) -> None:
    """Raises TypeError if the module leaves open which of its workloads is to run."""
    if isinstance(chosen := vars(application.module).get("workload"), Story):
        return
    if len(names := [*application.stories.values(), *["workload"] * callable(chosen)]) > 1:
        raise TypeError(f"the module has {' and '.join(names)}, but only one can run; "
                        f"remove the others, or choose a story with `workload = {names[0]}`")
