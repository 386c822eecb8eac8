"""Reads type annotations: aliases, unions, and the fields of the classes that have some."""
import dataclasses
import functools
import inspect
import types
import typing
from collections.abc import Callable, Mapping, Sequence, Set
from typing import Any, TypeVar

_UNIONS = (typing.Union, types.UnionType)
_CONCRETE: dict[Any, Any] = {Sequence: list, Mapping: dict, Set: set}
RECORDS: dict[str, Any] = {}  # by name: the classes that were encoded or decoded, for traces


def _is_alias(hint: Any) -> bool:
    """Whether it was made by the `type` statement of Python 3.12, or is such an alias[T]."""
    return type(typing.get_origin(hint) or hint).__name__ == "TypeAliasType"


def resolve(hint: Any) -> Any:
    """Removes aliases, NewType and Annotated from the outside of an annotation."""
    if _is_alias(hint):
        alias = typing.get_origin(hint) or hint
        value, given = alias.__value__, dict(zip(alias.__type_params__, typing.get_args(hint)))
        if isinstance(value, TypeVar):
            value = given.get(value, Any)
        elif typing.get_origin(value) and (variables := getattr(value, "__parameters__", ())):
            value = value[tuple(given.get(each, Any) for each in variables)]
        return resolve(value)
    if typing.get_origin(hint) is typing.Annotated:
        return resolve(typing.get_args(hint)[0])
    if hasattr(hint, "__supertype__"):
        return resolve(hint.__supertype__)
    return type(None) if hint is None else hint


def choices_of(hint: Any) -> tuple[Any, ...]:
    """Returns the members of a union, including those of the unions that its aliases name."""
    if _is_alias(hint):
        hint = resolve(hint)
    if typing.get_origin(hint) not in _UNIONS:
        return (hint,)
    return tuple(choice for each in typing.get_args(hint) for choice in choices_of(each))


@functools.cache
def _parts(hint: Any) -> tuple[Any, tuple[Any, ...]]:
    """Returns the class or construct that an annotation stands for, and its arguments."""
    hint = resolve(hint)
    origin = typing.get_origin(hint) or hint
    if origin in _UNIONS:
        return origin, choices_of(hint)
    return _CONCRETE.get(origin, origin), typing.get_args(hint)


@functools.cache
def is_model(cls: Any) -> bool:
    """Whether it is a model of any version of pydantic, which this never imports."""
    return isinstance(cls, type) and any(
        each.__name__ == "BaseModel" and each.__module__.startswith("pydantic.")
        for each in cls.__mro__)


@functools.cache
def fields_of(cls: Any) -> dict[str, Any]:
    """Returns the declarations of a model's or a dataclass's fields, and none for other classes."""
    if is_model(cls):
        return dict(cls.model_fields)
    declared = dataclasses.fields(cls) if dataclasses.is_dataclass(cls) else ()
    return {each.name: each for each in declared}


def is_pydantic_dataclass(cls: Any) -> bool:
    return dataclasses.is_dataclass(cls) and "__pydantic_fields__" in vars(cls)


def _is_typed_dict(cls: Any) -> bool:
    """Unlike `typing.is_typeddict`, it also knows those of typing_extensions."""
    return isinstance(cls, type) and issubclass(cls, dict) and hasattr(cls, "__required_keys__")


@functools.cache
def _fields(cls: Any) -> dict[str, Any]:
    """Returns the annotations of a dataclass, named tuple or TypedDict, if they construct it."""
    hints = typing.get_type_hints(cls)
    if _is_typed_dict(cls):
        return hints
    if issubclass(cls, tuple):
        return {name: hints.get(name, Any) for name in getattr(cls, "_fields")}
    fields = dataclasses.fields(cls)
    RECORDS[cls.__name__] = cls
    try:
        if not is_pydantic_dataclass(cls) or len(fields) < len(cls.__pydantic_fields__):
            inspect.signature(cls).bind(**{each.name: None for each in fields if each.init})
    except TypeError as error:
        raise TypeError(f"cannot construct a {cls.__name__} from its fields: {error}") from None
    return {each.name: hints[each.name] for each in fields}


@functools.cache
def _required_keys(cls: Any) -> list[str]:
    """A TypedDict's own list overlooks Required and NotRequired in an annotation that is text."""
    def is_required(name: str, hint: Any) -> bool:
        if (origin := typing.get_origin(hint)) is typing.Annotated:
            return is_required(name, typing.get_args(hint)[0])
        return origin is typing.Required or (
            origin is not typing.NotRequired and name in cls.__required_keys__)

    return [name for name, hint in typing.get_type_hints(cls, include_extras=True).items()
            if is_required(name, hint)]


def _mentions(hint: Any, test: Callable[[Any], bool], depth: int = 8) -> bool:
    """`depth` ends the search in a recursive alias."""
    hint = resolve(hint)
    return test(hint) or depth > 0 and any(
        _mentions(each, test, depth - 1) for each in typing.get_args(hint))


def _generic_of(cls: Any) -> Any:
    """pydantic makes Page[Item] a subclass of Page, whose instances may equal those of Page."""
    return getattr(cls, "__pydantic_generic_metadata__", {}).get("origin") or cls


def _has_fields(cls: Any) -> bool:
    return dataclasses.is_dataclass(cls) or hasattr(cls, "_fields") or _is_typed_dict(cls)
