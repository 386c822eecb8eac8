"""Converts the models of pydantic 2 through their own methods, so Ovid never imports pydantic."""
import json
import zlib
from collections.abc import Callable
from datetime import datetime
from decimal import Decimal
from typing import Any

from .changes import changes, storage
from .times import ZONED, zoned_time

# The keywords of JSON Schema whose value is a schema or a list of them, or a map of them.
_SUBSCHEMAS = ("items", "prefixItems", "additionalProperties", "propertyNames", "anyOf", "oneOf",
               "allOf", "not", "contentSchema")
_SUBSCHEMA_MAPS = ("properties", "patternProperties")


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


class Model:
    """Reads and writes one class of models.

    `digits_of` returns the text of a number that is being read, or None. `write_time` returns the
    text of a time.
    """

    def __init__(self, cls: Any, digits_of: Callable[[Any], str | None],
                 write_time: Callable[[datetime], str]) -> None:
        if not hasattr(cls, "model_validate_json"):
            raise TypeError(f"{cls.__name__} is a model of pydantic 1; use pydantic 2, or a "
                            "dataclass")
        self._cls, self._digits_of, self._write_time = cls, digits_of, write_time

    def read(self, plain: Any) -> Any:
        try:
            return self._validated(plain)
        except ValueError as error:
            if not hasattr(error, "errors"):
                raise
            first = error.errors()[0]
            path = "".join(f".{each}" for each in first["loc"])
            raise ValueError(f"{self._cls.__name__}{path:.200}: {first['msg']}") from None

    def _validated(self, plain: Any) -> Any:
        """The JSON of pydantic has no zones, and its numbers are floats."""
        try:
            model = self._cls.model_validate_json(json.dumps(plain))
        except ValueError:
            if (zoned := _patched(plain, None, _with_zone)) == plain:
                raise
            return self._cls.model_validate(zoned)
        if self._digits_of(plain) is None:
            return model
        exact = _patched(plain, self._dumped(model, "python", True), lambda number, each: (
            isinstance(each, Decimal) and self._digits_of(number) or number))
        return model if exact == plain else self._cls.model_validate_json(json.dumps(exact))

    def _dumped(self, model: Any, mode: str, by_alias: bool) -> Any:
        return model.model_dump(mode=mode, by_alias=by_alias, round_trip=True, warnings=False)

    def write(self, model: Any) -> Any:
        """Returns the first JSON that comes back as an equal model. Raises ValueError."""
        if not isinstance(model, self._cls):
            raise ValueError(f"expected {self._cls.__name__}, not {model!r:.40}")
        errors = []
        for by_alias in True, False:  # An alias may be only for writing.
            plain = self._dumped(model, "json", by_alias)
            zoned = _patched(plain, self._dumped(model, "python", by_alias), self._zoned_text)
            for each in [plain] if zoned == plain else [zoned, plain]:
                try:
                    return self._checked(model, each)
                except ValueError as error:
                    errors.append(error)
        raise errors[0]

    def _zoned_text(self, plain: Any, value: Any) -> Any:
        is_time = type(plain) is str and isinstance(value, datetime)
        return text if is_time and (text := self._write_time(value)).endswith("]") else plain

    def _checked(self, model: Any, plain: Any) -> Any:
        json.dumps(plain, allow_nan=False)
        for path, text, is_equal, _ in changes(model, self.read(plain), self._cls.__name__):
            if not is_equal:
                raise ValueError(f"{path} {text}")
            storage().has_doubts = True
        return plain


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
