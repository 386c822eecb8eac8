"""Converts the models of pydantic 2 through their own methods, so Ovid never imports pydantic."""
import contextlib
import dataclasses
import functools
import itertools
import json
import sys
import zlib
from collections.abc import Callable, Container, Iterator, Sequence
from datetime import datetime
from decimal import Decimal
from typing import Any, NamedTuple
from urllib.parse import quote

from .._base.step import probing
from .annotations import _generic_of, is_model
from .changes import Storage, changes, storage
from .model_keys import (Path, at, classes_within, default_of, hints_of, is_literal, jsonable,
                         keys_of, records_in, rekey, remove, stored_fields, unread_keys,
                         visit_records)
from .times import ZONED, zoned_time
from .unset import MARK, Unset, unset_keys

# The keywords of JSON Schema whose value is a schema or a list of them, or a map of them.
_SUBSCHEMAS = ("items", "prefixItems", "additionalProperties", "propertyNames", "anyOf", "oneOf",
               "allOf", "not", "contentSchema")
_SUBSCHEMA_MAPS = ("properties", "patternProperties")
_Field = tuple[type, str]


class _Place(NamedTuple):
    record: int  # its position in `records_in`
    key: str
    field: _Field


def constant_default(field: Any) -> Any:
    """Returns the default of one of `fields_of`, or MISSING if only the user's code can tell it."""
    if (factory := field.default_factory) in (list, dict, set):
        return factory()
    return dataclasses.MISSING if callable(factory) else field.default


def _has_default(record: Any, name: str, plain: Any, calls_functions: bool) -> bool:
    """Whether the field, which has this JSON, is unset and still has its default."""
    field = keys_of(record.__class__)[name].field
    if name in getattr(record, "model_fields_set", ()) or (
            _has_function(field) and not calls_functions):
        return False
    if is_model(record.__class__) and not field.default_factory and _is_scalar(plain) and (
            field.validate_default or record.model_config.get("validate_default")):
        return True
    return not any(changes(default_of(field, record), getattr(record, name)))


def _is_scalar(plain: Any) -> bool:
    """Unlike a list, a scalar cannot change while its field stays unset."""
    return type(plain) not in (dict, list)


def _has_function(field: Any) -> bool:
    """Such a default may be another one at the next call, or on another machine."""
    return callable(field.default_factory) and not isinstance(field.default_factory, type)


def _is_tag(field: Any, plain: Any) -> bool:
    """Whether a union may choose its member by this field."""
    return is_literal(getattr(field, "annotation", None) or getattr(field, "type", None), plain)


def _marked_name(name: str, path: Path) -> str:
    return name if path[1:] else str(path[0])


def _marked_fields(model: Any, members: dict[str, Any]) -> Iterator[tuple[str, str]]:
    """Yields the name of each field in a model's JSON, and what a mark calls it."""
    for name, path in stored_fields(model.__class__, members) if is_model(model.__class__) else ():
        yield name, _marked_name(name, path)


def _marked(outer: Any, plain: Any) -> Any:
    """Adds the marks in place."""
    for model, members in records_in(outer, plain, is_dump=False):
        if unset := [key for name, key in _marked_fields(model, members)
                     if name not in model.model_fields_set]:
            members[MARK] = " ".join(key if key.isidentifier() else quote(key) for key in unset)
    return plain


def _apply_marks(outer: Any, plain: Any) -> Any:
    for model, members in records_in(outer, plain, is_dump=False):
        if (unset := unset_keys(members)) and is_model(model.__class__):
            model.model_fields_set.difference_update(
                name for name, key in _marked_fields(model, members) if key in unset)
    return outer


def _has_marks(plain: Any) -> bool:
    if type(plain) is dict:
        return MARK in plain or any(map(_has_marks, plain.values()))
    return type(plain) is list and any(map(_has_marks, plain))


def _without_marks(plain: Any, keeps_nulls: bool) -> Any:
    if type(plain) is list:
        return [_without_marks(each, keeps_nulls) for each in plain]
    if type(plain) is not dict:
        return plain
    unset = set() if keeps_nulls else unset_keys(plain)
    return {key: _without_marks(each, keeps_nulls) if type(each) in (dict, list) else each
            for key, each in plain.items() if key != MARK and not (each is None and key in unset)}


def _copy(plain: Any) -> Any:
    return json.loads(json.dumps(plain))


def _drop_defaults(fields: Container[_Field] | None, cls: Any, members: dict[str, Any]) -> None:
    """Removes the members that are defaults, or may have come from a function, apart from tags.

    Without `fields`, those that a mark names may go, and those of a dataclass.
    """
    unset = unset_keys(members)
    for name, path in reversed(list(stored_fields(cls, members))):
        field, plain = keys_of(cls)[name].field, at(members, path)
        if _is_tag(field, plain) or ((cls, name) not in fields if fields is not None
                                     else is_model(cls) and _marked_name(name, path) not in unset):
            continue
        if _has_function(field) and _is_scalar(plain) or _without_marks(plain, True) in (
                jsonable(default_of(field)), _dumped_defaults(cls).get(name, dataclasses.MISSING)):
            remove(members, path)


@functools.cache
def _dumped_defaults(cls: Any) -> dict[str, Any]:
    """Returns the defaults of a model as its own serializers write them."""
    try:
        return dict(cls.model_construct().model_dump(mode="json", by_alias=False, round_trip=True,
                                                     warnings=False))
    except Exception:  # It is a dataclass, or the user's code misses the required fields.
        return {}


def _drop_echoes(model: Any) -> None:
    """A field under a key that validation overlooks would also come back as an extra."""
    for name, keys in keys_of(model.__class__).items():
        for key in {name, keys.written} & model.model_extra.keys():
            if model.model_extra[key] == jsonable(getattr(model, name)):
                del model.model_extra[key]
                model.model_fields_set.discard(key)


def _omissions(fields: list[_Field]) -> Iterator[list[_Field]]:
    """Yields the fields, and some subsets, since a union may choose its member by any default."""
    yield fields
    yield from ([each for each in fields if each != kept] for kept in fields)
    yield from ([each] for each in fields)


def _fewest(fields: list[_Field], suffices: Callable[[set[_Field]], bool]) -> set[_Field]:
    """Returns a subset that still suffices. It tries to spare the first fields first."""
    needed, parts = set(fields), [fields]
    while parts:
        if len(part := parts.pop()) < len(needed) and suffices(needed.difference(part)):
            needed.difference_update(part)
        elif middle := len(part) // 2:
            parts += part[middle:], part[:middle]
    return needed


def _patched(plain: Any, dumped: Any, patch: Callable[[Any, Any], Any]) -> Any:
    """Replaces each scalar of parsed JSON, given the object in its place in `dumped`."""
    if type(plain) is dict:
        others = dumped if isinstance(dumped, dict) else {}
        if any(type(key) is not str for key in others):  # JSON has made strings of the keys.
            others = dict(zip(plain, others.values()))
        return {key: _patched(each, others.get(key), patch) for key, each in plain.items()}
    if type(plain) is list:
        fits = isinstance(dumped, (list, tuple)) and len(dumped) == len(plain)
        return [_patched(*each, patch)
                for each in zip(plain, dumped if fits else [None] * len(plain))]
    return patch(plain, dumped)


def _with_zone(plain: Any, _: object) -> Any:
    try:
        found = type(plain) is str and ZONED.fullmatch(plain)
        return zoned_time(datetime.fromisoformat(found[1]), found) if found else plain
    except ValueError:
        return plain


class _Draft(NamedTuple):
    """A dump of a model, from which the candidates for its JSON are made."""

    model: Any
    dump: Any
    by_alias: bool
    is_rekeyed: bool = False  # Its fields move to the keys that validation reads.

    def defaults(self, keeps_tags: bool, calls_functions: Callable[[Any], bool]) -> list[_Place]:
        """Returns the fields that validation would fill in as they are, the outer ones first."""
        return [_Place(index, key, (record.__class__, name))
                for index, (record, members) in enumerate(records_in(self.model, self.dump))
                for name, (key, *_) in stored_fields(record.__class__, members)
                if _has_default(record, name, members[key], calls_functions(members[key])) and not (
                    keeps_tags and _is_tag(keys_of(record.__class__)[name].field, members[key]))]

    def unset_defaults(self, keeps_tags: bool) -> list[_Place]:
        """Returns what a client leaves out: only fields of the models that could have marks."""
        models = {id(members) for record, members in records_in(self.model, self.dump, False)
                  if is_model(record.__class__)}
        records = records_in(self.model, self.dump)
        return [each for each in self.defaults(keeps_tags, lambda _: False)
                if id(records[each.record][1]) in models]

    def plain(self, unset: Unset, omitted: Sequence[_Place] = (), by_name: bool = False) -> Any:
        plain = self.dump
        if omitted or self.is_rekeyed or unset is Unset.MARKED:
            plain = _copy(plain)
        records = records_in(self.model, plain) if omitted or self.is_rekeyed else []
        for index, key, _ in omitted:
            records[index][1].pop(key, None)
        for record, members in records if self.is_rekeyed else ():
            rekey(record.__class__, members, by_name)
        return _marked(self.model, plain) if unset is Unset.MARKED else plain

    def is_overlooked(self) -> bool:
        """Whether validation would overlook a field. That may pass, while it has its default."""
        return not self.is_rekeyed and any(unread_keys(record.__class__, members)
                                           for record, members in records_in(self.model, self.dump))


class Model:
    """Reads and writes one class of models.

    What is stored is JSON that pydantic itself accepts, if there is any, so earlier releases can
    read it. Of those it is the one that they have written, since checksums and timers depend on it.

    `digits_of` returns the text of a number that is being read, or None. `write_time` returns the
    text of a time.
    """

    def __init__(self, cls: Any, digits_of: Callable[[Any], str | None],
                 write_time: Callable[[datetime], str]) -> None:
        if not hasattr(cls, "model_validate_json"):
            raise TypeError(f"{cls.__name__} is a model of pydantic 1; use pydantic 2, or a "
                            "dataclass")
        self._cls, self._digits_of, self._write_time = cls, digits_of, write_time

    @functools.cached_property
    def _has_one_way_aliases(self) -> bool:
        return any(not keys.reads(keys.written)
                   for each in classes_within(self._cls) for keys in keys_of(each).values())

    def read(self, plain: Any) -> Any:
        return self._read_result(plain) if storage().is_result else self._read_stored(plain)

    def _read_stored(self, plain: Any) -> Any:
        try:
            return self._restored(plain)
        except Exception:  # A validator may raise anything for a default.
            if _has_marks(plain):
                with contextlib.suppress(Exception):
                    return _apply_marks(self._with_defaults(plain, None), plain)
            raise

    def _read_result(self, plain: Any) -> Any:
        """A result has all fields, and does not say which of them are defaults."""
        def writes_back(model: Any) -> bool:
            return any(each.plain(Unset.IGNORED, by_name=True) == plain
                       for each in self._drafts(model))

        keyed, models, errors = _copy(plain), [], []
        if self._has_one_way_aliases:
            visit_records(self._cls, keyed, rekey)
        fields = [(cls, name) for cls in classes_within(self._cls) for name in keys_of(cls)]
        for omitted in itertools.chain([None], _omissions(fields)):
            try:
                models.append(self._with_defaults(keyed, omitted) if omitted
                              else self._restored(keyed))
                if writes_back(models[-1]):
                    return models[-1]
            except Exception as error:
                errors.append(error)
            if omitted and not errors:  # The server may have other fields, so none writes back.
                break
        if not models:
            raise errors[0]
        return models[0]

    def _restored(self, plain: Any) -> Any:
        try:
            if not _has_marks(plain):
                return self._validated(plain)
            try:
                outer = self._validated(_without_marks(plain, keeps_nulls=True))
            except ValueError:  # A field may be None only while unset, as in `name: str = None`.
                outer = self._validated(_without_marks(plain, keeps_nulls=False))
            return _apply_marks(outer, plain)
        except ValueError as error:
            if not hasattr(error, "errors"):
                raise
            first = error.errors()[0]
            path = "".join(f".{each}" for each in first["loc"])
            raise ValueError(f"{self._cls.__name__}{path:.200}: {first['msg']}") from None

    @probing()
    def _with_defaults(self, plain: Any, fields: Container[_Field] | None) -> Any:
        """Validates the JSON without its defaults. Those from functions are only converted."""
        visit_records(self._cls, given := _copy(plain), functools.partial(_drop_defaults, fields))
        outer = self._validated(_without_marks(given, keeps_nulls=True))
        for record, members in records_in(outer, plain, is_dump=False):
            given_names: set[str] = getattr(record, "model_fields_set", set())
            for name, path in stored_fields(record.__class__, members):
                field, stored = keys_of(record.__class__)[name].field, at(members, path)
                if name not in given_names and _has_function(field) and (
                        _is_scalar(stored) and stored != jsonable(getattr(record, name))):
                    vars(record)[name] = self._converted(stored, record, name)
                given_names.add(name)
        return outer

    def _converted(self, stored: Any, record: Any, name: str) -> Any:
        """Reads a scalar as the type of the field's new default, or else as its annotation."""
        def read_as(hint: Any) -> Any:
            root = sys.modules["pydantic"].RootModel[hint]
            return Model(root, self._digits_of, self._write_time)._validated(stored).root

        try:
            return read_as(type(getattr(record, name)))
        except ValueError:
            return read_as(hints_of(record.__class__)[name])

    def _validated(self, plain: Any) -> Any:
        """The JSON of pydantic has no zones, and its numbers are floats."""
        try:
            model = self._cls.model_validate_json(json.dumps(plain))
        except ValueError:
            if (zoned := _patched(plain, None, _with_zone)) == plain:
                raise
            return self._cls.model_validate(zoned)
        for record, _ in records_in(model, plain, False) if self._has_one_way_aliases else ():
            if is_model(record.__class__) and record.model_extra:
                _drop_echoes(record)
        if self._digits_of(plain) is None:
            return model
        dumped = self._dumped(model, "python", True)
        for record, members in records_in(model, dumped) if self._has_one_way_aliases else ():
            rekey(record.__class__, members)
        exact = _patched(plain, dumped, lambda number, each: (
            isinstance(each, Decimal) and self._digits_of(number) or number))
        return model if exact == plain else self._cls.model_validate_json(json.dumps(exact))

    def _dumped(self, model: Any, mode: str, by_alias: bool) -> Any:
        try:
            return model.model_dump(mode=mode, by_alias=by_alias, round_trip=True, warnings=False)
        except TypeError:
            if mode == "json":
                raise
            return None  # The models in a set would become dicts.

    @probing()
    def write(self, model: Any) -> Any:
        """Returns the first JSON that comes back as an equal model. Raises ValueError."""
        if not isinstance(model, _generic_of(self._cls)):
            raise ValueError(f"expected {self._cls.__name__}, not {model!r:.40}")
        place, errors = storage(), list[Exception]()

        def fits(plain: Any, is_lenient: bool = False) -> bool:
            try:
                json.dumps(plain, allow_nan=False)
                self._compare(model, (self._read_stored if is_lenient else self._restored)(plain))
            except Exception as error:  # A validator may raise anything for a default.
                errors.append(error)
                return False
            return True

        error = None
        for draft, plain, is_lenient in self._candidates(model, place, fits):
            if fits(plain, is_lenient):
                return draft.plain(Unset.IGNORED, by_name=True) if place.is_result else plain
            if draft.by_alias and not (is_lenient or draft.is_overlooked() and error):
                error = errors[-1]  # This one is the least likely to blame an alias or a default.
        assert error
        raise error

    def _drafts(self, model: Any) -> Iterator[_Draft]:
        first: list[Any] = []
        for by_alias in True, False:  # An alias may be only for writing.
            plain = self._dumped(model, "json", by_alias)
            if first[-1:] != [plain]:
                zoned = _patched(plain, self._dumped(model, "python", by_alias), self._zoned_text)
                dumps = [plain] if zoned == plain else [zoned, plain]
                first = first or dumps
                yield from (_Draft(model, each, by_alias) for each in dumps)
        if self._has_one_way_aliases:
            yield from (_Draft(model, each, by_alias=True, is_rekeyed=True) for each in first)

    def _candidates(self, model: Any, place: Storage,
                    fits: Callable[[Any], bool]) -> Iterator[tuple[_Draft, Any, bool]]:
        """Yields JSON with its draft, and whether only `_with_defaults` can read it."""
        unset, groups, tried = place.unset, [self._drafts(model)], list[_Draft]()
        if self._has_one_way_aliases and not (unset is Unset.IGNORED or place.is_compared):
            # A field that is overlooked would come back unset.
            drafts = sorted(self._drafts(model), key=_Draft.is_overlooked)
            groups = [iter([*each]) for _, each in itertools.groupby(drafts, _Draft.is_overlooked)]
        for group in groups:
            start = len(tried)
            for draft in group:
                tried.append(draft)
                for keeps_tags in (False, True) if unset is Unset.OMITTED else ():
                    yield draft, draft.plain(unset, draft.unset_defaults(keeps_tags)), False
                yield draft, draft.plain(unset), False
            for draft in tried[start:]:
                yield draft, self._without_invalid_defaults(draft, unset, fits), False
        for draft in tried if unset is Unset.MARKED or place.is_result else ():
            if not draft.is_overlooked():
                yield draft, draft.plain(Unset.MARKED), True

    def _without_invalid_defaults(self, draft: _Draft, unset: Unset,
                                  fits: Callable[[Any], bool]) -> Any:
        """Leaves out no more than it must, so that equal models have the same JSON."""
        # A mark can keep a scalar that a function has returned.
        defaults = draft.defaults(
            True, lambda plain: unset is not Unset.MARKED or not _is_scalar(plain))

        def without(fields: Container[_Field]) -> Any:
            return draft.plain(unset, [each for each in defaults if each.field in fields])

        fields = list(dict.fromkeys(each.field for each in defaults))
        for start in [fields] if draft.is_overlooked() else _omissions(fields):
            if fits(plain := without(start)):
                return plain if unset is Unset.OMITTED else without(
                    _fewest(start, lambda subset: fits(without(subset))))
        return without(fields)

    def _zoned_text(self, plain: Any, value: Any) -> Any:
        is_time = type(plain) is str and isinstance(value, datetime)
        return text if is_time and (text := self._write_time(value)).endswith("]") else plain

    def _compare(self, model: Any, copy: Any) -> None:
        for path, text, is_equal, _ in changes(model, copy, self._cls.__name__):
            if not is_equal:
                raise ValueError(f"{path} {text}")
            storage().has_doubts = True


def model_schema(cls: Any) -> dict[str, Any]:
    """Returns pydantic's JSON Schema, with `x-ovid-type` in place of its references."""
    try:
        root = cls.model_json_schema()
    except Exception as error:
        raise TypeError(f"{cls.__name__} has no JSON Schema: {error}") from None
    definitions = root.pop("$defs", {})

    def named(schema: dict[str, Any], outer: tuple[int, ...]) -> dict[str, Any]:
        number = zlib.crc32(json.dumps(schema, sort_keys=True).encode())
        own = dict(schema)
        name = {"x-ovid-type": {"name": own.pop("title", cls.__name__), "id": number,
                                "description": own.pop("description", "")}}
        rest: dict[str, Any] = {} if number in outer else inlined(own, (*outer, number))
        return name | rest

    def inlined(schema: Any, outer: tuple[int, ...]) -> Any:
        if type(schema) is not dict:
            return [inlined(each, outer) for each in schema] if type(schema) is list else schema
        found: dict[str, Any] = {}
        for keyword, each in schema.items():
            if keyword == "$ref":
                found = named(definitions[each.rpartition("/")[2]], outer) | found
            elif keyword in _SUBSCHEMA_MAPS:
                found[keyword] = {name: inlined(member, outer) for name, member in each.items()}
            elif keyword != "discriminator":  # It consists of references.
                found[keyword] = inlined(each, outer) if keyword in _SUBSCHEMAS else each
        return found

    schema: dict[str, Any] = inlined(root, ()) if "$ref" in root else named(root, ())
    return schema
