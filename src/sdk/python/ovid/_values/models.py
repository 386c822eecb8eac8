"""Converts the models of pydantic 2 through their own methods, so Ovid never imports pydantic."""
import contextlib
import dataclasses
import functools
import itertools
import json
import sys
import zlib
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from datetime import datetime
from decimal import Decimal
from types import CodeType, FunctionType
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


def _has_default(record: Any, name: str) -> bool:
    return not any(changes(default_of(keys_of(record.__class__)[name].field, record),
                           getattr(record, name)))


def _client_omits(record: Any, name: str, _: object) -> bool:
    """The rule of 0.8.0 must stay, since a retry with an idempotency key needs the same body."""
    return not _has_function(keys_of(record.__class__)[name].field) and _has_default(record, name)


def _is_restorable(record: Any, name: str, plain: Any) -> bool:
    """Whether validation will always fill in this value of an unset field, which has this JSON."""
    if _may_vary(field := keys_of(record.__class__)[name].field):
        return False
    if is_model(record.__class__) and not field.default_factory and _is_scalar(plain) and (
            field.validate_default or record.model_config.get("validate_default")):
        return True
    return _has_default(record, name)


def _is_scalar(plain: Any) -> bool:
    """Unlike a list, a scalar cannot change while its field stays unset."""
    return type(plain) not in (dict, list)


def _has_function(field: Any) -> bool:
    """Such a default may be another one at the next call, or on another machine."""
    return callable(field.default_factory) and not isinstance(field.default_factory, type)


def _may_vary(field: Any) -> bool:
    """Only a function that uses no names, such as `lambda: [0]`, is known to be constant."""
    if isinstance(factory := field.default_factory, type):
        return any(_has_function(keys.field) and _may_vary(keys.field)
                   for cls in classes_within(factory) for keys in keys_of(cls).values())
    if not isinstance(factory, FunctionType):
        return callable(factory)
    return bool(factory.__code__.co_names or factory.__closure__ or factory.__defaults__
                or CodeType in map(type, factory.__code__.co_consts))


def _keeps_stored_value(field: Any, plain: Any) -> bool:
    """Whether an unset field gets its stored value, even if that is not its default now."""
    return _may_vary(field) or _has_function(field) and _is_scalar(plain)


@functools.cache
def _is_tag(cls: type, name: str) -> bool:
    """Whether the field's default is a Literal, by which a union may choose its member."""
    field = keys_of(cls)[name].field
    return is_literal(getattr(field, "annotation", None) or getattr(field, "type", None),
                      jsonable(constant_default(field)))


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
    """Removes the members that are defaults, or may have come from a function.

    Without `fields`, those that a mark names may go, and those of a dataclass, apart from tags.
    """
    unset = unset_keys(members)
    for name, path in reversed(list(stored_fields(cls, members))):
        field, plain = keys_of(cls)[name].field, at(members, path)
        if fields is None:
            may_go = not _is_tag(cls, name) and (
                not is_model(cls) or _marked_name(name, path) in unset)
        else:
            may_go = (cls, name) in fields
        if may_go and (_keeps_stored_value(field, plain) or _without_marks(plain, True) in (
                jsonable(default_of(field)), _dumped_defaults(cls).get(name, dataclasses.MISSING))):
            remove(members, path)


@functools.cache
def _dumped_defaults(cls: Any) -> dict[str, Any]:
    """Returns the defaults of a model as its own serializers write them."""
    try:
        return dict(cls.model_construct().model_dump(mode="json", by_alias=False, round_trip=True,
                                                     warnings=False))
    except Exception:  # It is a dataclass, or the user's code misses the required fields.
        return {}


def _rekey_record(record: Any, members: dict[str, Any], by_name: bool) -> None:
    """In a dump, an extra replaces a field with the same key. In a result, the field prevails."""
    extra = getattr(record, "model_extra", None) or {}
    hidden = {key: name for key, name in unread_keys(record.__class__, members).items()
              if key in extra}
    extras = {key: members[key] for key in hidden}
    members.update({key: jsonable(getattr(record, name)) for key, name in hidden.items()})
    rekey(record.__class__, members, by_name)
    for key, each in extras.items():
        members.setdefault(key, each)


def _large_omissions(fields: list[_Field]) -> Iterator[list[_Field]]:
    """Yields all fields but the tags. Then it adds some tags, since a validator may reject them."""
    yield [each for each in fields if not _is_tag(*each)]
    names = dict.fromkeys(name for cls, name in fields if _is_tag(cls, name))
    for name in names:
        yield [each for each in fields if not _is_tag(*each) or each[1] == name]
    if len(names) > 1:
        yield fields


def _partial_omissions(fields: list[_Field]) -> Iterator[list[_Field]]:
    """Yields subsets without tags, since a union may choose its member by any default."""
    fields = [each for each in fields if not _is_tag(*each)]
    for kept in dict.fromkeys(name for _, name in fields):
        yield [each for each in fields if each[1] != kept]
    yield from ([each] for each in fields)


def _causes(error: Exception | None) -> set[object]:
    """Returns each error that pydantic has found, or else the error's text."""
    if not (errors := getattr(error and error.__context__, "errors", None)):
        return {str(error)}
    return {(each["loc"], each["msg"]) for each in errors()}


def _fewest(fields: list[_Field], suffices: Callable[[set[_Field]], bool]) -> set[_Field]:
    """Returns a subset that still suffices. It tries to remove the first fields first."""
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


def _unordered_text(plain: Any) -> str:
    """Returns JSON with sorted keys and sorted arrays, since an array may stand for a set."""
    if type(plain) is dict:
        members = (f"{json.dumps(key)}:{_unordered_text(each)}" for key, each in plain.items())
        return "{" + ",".join(sorted(members)) + "}"
    if type(plain) is list:
        return "[" + ",".join(sorted(map(_unordered_text, plain))) + "]"
    return json.dumps(plain)


class _Draft(NamedTuple):
    """A dump of a model, from which the candidates for its JSON are made."""

    model: Any
    dump: Any
    by_alias: bool
    is_rekeyed: bool = False  # Its fields move to the keys that validation reads.

    def unset_fields(self, accepts: Callable[[Any, str, Any], bool]) -> list[_Place]:
        """Returns the outer ones first. `accepts` gets a record, a field's name and its JSON."""
        return [_Place(index, key, (record.__class__, name))
                for index, (record, members) in enumerate(records_in(self.model, self.dump))
                for name, (key, *_) in stored_fields(record.__class__, members)
                if name not in getattr(record, "model_fields_set", ())
                and accepts(record, name, members[key])]

    def requests(self) -> Iterator[Any]:
        """Yields the JSON without the defaults of the models that could have marks.

        The second one keeps the tags.
        """
        models = {id(members) for record, members
                  in records_in(self.model, self.dump, is_dump=False) if is_model(record.__class__)}
        records = records_in(self.model, self.dump)
        omitted = [each for each in self.unset_fields(_client_omits)
                   if id(records[each.record][1]) in models]
        yield self.plain(Unset.OMITTED, omitted)
        yield self.plain(Unset.OMITTED, [each for each in omitted if not _is_tag(*each.field)])

    def plain(self, unset: Unset, omitted: Sequence[_Place] = (), by_name: bool = False) -> Any:
        plain = self.dump
        if omitted or self.is_rekeyed or unset is Unset.MARKED:
            plain = _copy(plain)
        records = records_in(self.model, plain) if omitted or self.is_rekeyed else []
        for index, key, _ in omitted:
            records[index][1].pop(key, None)
        for record, members in records if self.is_rekeyed else ():
            _rekey_record(record, members, by_name)
        return _marked(self.model, plain) if unset is Unset.MARKED else plain

    def has_unread_keys(self) -> bool:
        """Whether validation would ignore a field. That may pass, while it has its default."""
        return not self.is_rekeyed and any(unread_keys(record.__class__, members)
                                           for record, members in records_in(self.model, self.dump))


class Model:
    """Reads and writes one class of models.

    It stores JSON that pydantic itself accepts, if there is any, so earlier releases can read it.
    If several forms work, it prefers the one that those releases have written, because checksums,
    `cancel` and idempotency keys compare the text.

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

    @functools.cached_property
    def _is_strict(self) -> bool:
        return any(is_model(each) and each.model_config.get("strict")
                   for each in classes_within(self._cls))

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
        for omitted in itertools.chain([None], _large_omissions(fields),
                                       _partial_omissions(fields)):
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
                if name not in given_names and _keeps_stored_value(field, stored) and (
                        _without_marks(stored, True) != jsonable(getattr(record, name))):
                    vars(record)[name] = self._converted(stored, record, name)
                given_names.add(name)
        return outer

    def _converted(self, stored: Any, record: Any, name: str) -> Any:
        """Reads a scalar as the type of the field's new default, and the rest as its annotation."""
        def read_as(hint: Any) -> Any:
            root = sys.modules["pydantic"].RootModel[hint]
            return Model(root, self._digits_of, self._write_time)._read_stored(stored).root

        if _is_scalar(stored):
            with contextlib.suppress(ValueError):
                return read_as(type(getattr(record, name)))
        return read_as(hints_of(record.__class__)[name])

    def _validated(self, plain: Any) -> Any:
        """The JSON of pydantic has no zones, and its numbers are floats."""
        try:
            model = self._cls.model_validate_json(json.dumps(plain))
        except ValueError:
            if (zoned := _patched(plain, None, _with_zone)) != plain:
                return self._cls.model_validate(zoned)
            if not self._is_strict or (model := self._from_own_dump(plain)) is None:
                raise
            return model
        if self._digits_of(plain) is None:
            return model
        dumped = self._dumped(model, "python", True)
        for record, members in records_in(model, dumped) if self._has_one_way_aliases else ():
            rekey(record.__class__, members)
        exact = _patched(plain, dumped, lambda number, each: (
            isinstance(each, Decimal) and self._digits_of(number) or number))
        return model if exact == plain else self._cls.model_validate_json(json.dumps(exact))

    def _from_own_dump(self, plain: Any) -> Any:
        """In strict mode, pydantic rejects even its own JSON once a `before` validator has seen it.

        Returns None for any other JSON, so the model stays strict for clients.
        """
        with contextlib.suppress(ValueError):
            model = self._cls.model_validate_json(json.dumps(plain), strict=False)
            own = model.model_dump(mode="json", by_alias=True, round_trip=True, exclude_unset=True)
            if _unordered_text(own) == _unordered_text(plain):
                return model
        return None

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
        place, reported = storage(), None
        for draft, plain, is_lenient in self._candidates(model, place):
            if not (error := self._round_trip_error(model, plain, is_lenient=is_lenient)):
                return draft.plain(Unset.IGNORED, by_name=True) if place.is_result else plain
            # A later candidate has fewer defaults to blame, but its error must not blame an alias.
            if not reported or draft.by_alias and not is_lenient and not draft.has_unread_keys():
                reported = error
        assert reported
        raise reported

    def _round_trip_error(self, model: Any, plain: Any, *,
                          is_lenient: bool = False) -> Exception | None:
        try:
            json.dumps(plain, allow_nan=False)
            self._compare(model, (self._read_stored if is_lenient else self._restored)(plain))
        except Exception as error:  # A validator may raise anything for a default.
            return error
        return None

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

    def _candidates(self, model: Any, place: Storage) -> Iterator[tuple[_Draft, Any, bool]]:
        """Yields JSON with its draft, and whether only `_with_defaults` can read it."""
        unset, groups, tried = place.unset, [self._drafts(model)], list[_Draft]()
        if self._has_one_way_aliases and unset is Unset.MARKED and place.prefers_read_keys:
            # A field that validation ignores would come back unset.
            drafts = sorted(self._drafts(model), key=_Draft.has_unread_keys)
            groups = [iter([*each])
                      for _, each in itertools.groupby(drafts, _Draft.has_unread_keys)]
        for group in groups:
            start = len(tried)
            for draft in group:
                tried.append(draft)
                if unset is Unset.OMITTED:
                    yield from ((draft, each, False) for each in draft.requests())
                yield draft, draft.plain(unset), False
            for draft in tried[start:]:
                yield draft, self._without_invalid_defaults(draft, unset), False
        for draft in tried if unset is Unset.MARKED or place.is_result else ():
            if not draft.has_unread_keys():
                yield draft, draft.plain(Unset.MARKED), True

    def _without_invalid_defaults(self, draft: _Draft, unset: Unset) -> Any:
        """Leaves out no more than it must, so that equal models have the same JSON."""
        defaults = draft.unset_fields(_is_restorable)
        fields = list(dict.fromkeys(each.field for each in defaults))

        def without(omitted: Container[_Field]) -> Any:
            return draft.plain(unset, [each for each in defaults if each.field in omitted])

        @functools.cache
        def error_without(omitted: frozenset[_Field]) -> Exception | None:
            return self._round_trip_error(draft.model, without(omitted))

        def fits(omitted: Iterable[_Field]) -> bool:
            return not error_without(frozenset(omitted))

        def omissions() -> Iterator[list[_Field]]:
            yield from _large_omissions(fields)
            # If an error occurs with and without the defaults, then none of them is its cause.
            if not draft.has_unread_keys() and _causes(error_without(frozenset())).isdisjoint(
                    _causes(error_without(frozenset(untagged)))):
                yield from _partial_omissions(fields)

        untagged = next(_large_omissions(fields))
        if (found := next(filter(fits, omissions()), None)) is None:
            return without(set(untagged))
        return without(found if unset is Unset.OMITTED else _fewest(found, fits))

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
