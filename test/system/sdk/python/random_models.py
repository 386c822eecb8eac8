"""Generates the source of pydantic models, and inputs that pydantic accepts for them."""
import random
from typing import Any, Callable, NamedTuple

IMPORTS = """
import dataclasses, enum, uuid
from datetime import date, datetime
from decimal import Decimal
from typing import *
import pydantic
from pydantic import *
from pydantic.alias_generators import to_camel
T = TypeVar("T")
class Color(enum.Enum):
    RED = "red"
class Page(BaseModel, Generic[T]):
    content: T
    cursor: str = Field("", min_length=2)
"""
REQUIRED = ""


class Kind(NamedTuple):
    annotation: str
    default: str  # as arguments of Field
    draw: Callable[[], Any]  # It returns an input as JSON.
    method: str = ""  # NAME stands for the field.


def _validator(mode, body):
    handler = ", handler" * (mode == "wrap")
    return (f"@field_validator('NAME', mode='{mode}')\n@classmethod\n"
            f"def check_NAME(cls, value{handler}): return {body}")


# Each has an annotation, a default, inputs and perhaps a method.
PLAIN = [
    ("int", REQUIRED, [1, 2]),
    ("str | None", "None", ["a", None]),
    ("int", "5", [5, 6]),
    ("list[int]", "[]", [[], [1]]),
    ("Decimal", "Decimal(0)", ["1.50"]),
    ("Color | None", "None", ["red"]),
    ("tuple[int, str]", "(0, '')", [[1, "a"]]),
    ("uuid.UUID", "default_factory=uuid.uuid4", ["12345678-1234-5678-1234-567812345678"]),
    ("str", "default_factory=lambda: uuid.uuid4().hex", ["a"]),
    ("datetime | None", "None", ["2031-03-29T09:00:00+01:00"]),
    ("str", "'Ann', validate_default=True", ["Bob"], _validator("after", "value.lower()")),
    ("int", "0, frozen=True", [1]),
    ("int", "0, exclude=True", []),
    ("int", "255", [16], "@field_serializer('NAME')\ndef write_NAME(self, value): return str(value)"
     "\n" + _validator("before", "int(value)")),
]
INVALID_DEFAULTS = [
    ("str", "'', min_length=4", ["SAVE10"]),
    ("int", "0, gt=0", [3]),
    ("str", "None", ["a"]),
    ("Literal['a', 'b']", "None", ["a"]),
    ("list[int]", "default_factory=list, min_length=1", [[1]]),
    ("list[int]", "default_factory=lambda: [0], min_length=2", [[1, 2]]),
    ("str", "default_factory=lambda: '', pattern='^a'", ["ab"]),
    ("Annotated[str | None, AfterValidator(str.lower)]", "None", ["A"]),
    ("str | None", "None", ["A@b"], _validator("after", "value.lower()")),
    ("str | None", "None", [" a "], _validator("before", "value.strip()")),
    ("str | None", "None", ["A"], _validator("wrap", "handler(value).lower()")),
    ("str", "'Ann'", ["Bob"], _validator("after", "value.lower()")),
    ("date | None", "None", ["2031-03-29"],
     "@field_serializer('NAME')\ndef write_NAME(self, value): return str(value or '')"),
    # In early releases of pydantic, a plain validator has no JSON Schema of its own.
    ("Annotated[str | None, PlainValidator(lambda value: value.lower()), WithJsonSchema({})]",
     "None", ["A"]),
]
# Each has arguments of Field, and where an input has the field.
ALIASES = [("", ["NAME"])] * 4 + [
    ("alias='NAME both'", ["NAME both"]),
    ("validation_alias='NAME_in'", ["NAME_in"]),
    ("serialization_alias='NAME_out'", ["NAME"]),
    ("validation_alias='NAME_in', serialization_alias='NAME_out'", ["NAME_in"]),
    ("validation_alias=AliasChoices('NAME_1', 'NAME_2')", ["NAME_2"]),
    ("validation_alias=AliasPath('shared', 'NAME')", ["shared", "NAME"]),
    ("validation_alias=AliasChoices(AliasPath('NAME_list', 0))", ["NAME_list", 0]),
]
CONFIGS = ["", "", "extra='forbid'", "extra='allow'", "frozen=True", "strict=True",
           "populate_by_name=True", "validate_assignment=True", "alias_generator=to_camel"]
METHODS = [
    "", "",
    "@computed_field\n@property\ndef total(self) -> int: return 1",
    "@model_validator(mode='after')\ndef check(self): return self",
    "@model_validator(mode='before')\n@classmethod\ndef check(cls, data): return data",
    "@model_validator(mode='wrap')\n@classmethod\ndef check(cls, data, inner): return inner(data)",
]


class Models:
    """`source` defines `Outer`, for which `draw` returns an input."""

    def __init__(self, seed):
        self._random, self._count, self.source = random.Random(seed), 0, IMPORTS
        self._is_strict = seed % 4 == 0
        self._aliases = ALIASES if seed % 3 else ALIASES[:5]
        name, self.draw = self._model(depth=2)
        self.source += f"Outer = {name}\n"

    def _name(self, stem):
        self._count += 1
        return f"{stem}{self._count}"

    def _model(self, depth, tag=""):
        """Returns the name of a new class, and a function that draws its input."""
        choice, name = self._random.choice, self._name("Model")
        # In strict mode, pydantic rejects the JSON that has passed through a model's validator.
        config = choice([each for each in CONFIGS if self._is_strict or "strict" not in each])
        lines = [f"kind: Literal['{tag}'] = '{tag}'"] if tag else []
        methods = [choice(METHODS[:4] if self._is_strict else METHODS)]
        fields = []
        for _ in range(self._random.randint(1, 4)):
            field, kind = self._name("my_field"), self._kind(depth)
            alias, path = ALIASES[0] if "generator" in config else choice(self._aliases)
            path = ["myField" + field[8:]] if "generator" in config else [
                each.replace("NAME", field) if each else each for each in path]
            arguments = ", ".join(filter(None, [kind.default, alias.replace("NAME", field)]))
            lines.append(f"{field}: {kind.annotation} = Field({arguments})")
            methods.append(kind.method.replace("NAME", field))
            fields.append((kind, path))
        body = "\n".join(filter(None, lines + methods)).replace("\n", "\n    ")
        self.source += f"class {name}(BaseModel, {config}):\n    {body}\n"

        def draw():
            given = {"kind": tag} if tag else {}
            for kind, (key, *deeper) in fields:
                if kind.draw and (kind.default == REQUIRED or self._random.random() < 0.5):
                    value = kind.draw()
                    given[key] = (value if not deeper else [value] if deeper == [0]
                                  else given.get(key, {}) | {deeper[0]: value})
            return given | ({"more": 1} if "allow" in config and choice([0, 1]) else {})

        return name, draw

    def _kind(self, depth):
        choice = self._random.choice
        if depth and self._random.random() < 0.4:
            return self._nested(depth - 1)
        annotation, default, inputs, *method = choice(choice([PLAIN, INVALID_DEFAULTS]))
        return Kind(annotation, default, inputs and (lambda: choice(inputs)), *method)

    def _nested(self, depth):
        choice = self._random.choice
        if self._random.random() < 0.25:
            start = len(self.source)
            (cat, draw_cat), (dog, draw_dog) = self._model(depth, "cat"), self._model(depth, "dog")
            # pydantic tries each member of a plain union, and a replay must draw no UUID.
            is_plain = choice([True, False]) and "uuid4" not in self.source[start:]
            union = "{} | {}" if is_plain else "Annotated[{} | {}, Field(discriminator='kind')]"
            return Kind(f"list[{union.format(cat, dog)}]", "[]", lambda: [draw_dog(), draw_cat()])
        inner, draw = self._model(depth)
        box = self._name("Box")
        annotation, default, wrap = choice([
            (inner, REQUIRED, draw),
            (f"{inner} | None", "None", draw),
            (f"list[{inner}]", "[]", lambda: [draw(), draw()]),
            (f"dict[int, {inner}]", "{}", lambda: {"1": draw(), "2": draw()}),
            (f"tuple[int, {inner}]", REQUIRED, lambda: [1, draw()]),
            (f"RootModel[list[{inner}]]", REQUIRED, lambda: [draw()]),
            (f"Page[{inner}]", REQUIRED, lambda: {"content": draw()}),
            (box, REQUIRED, lambda: {"in_box": draw()}),
        ])
        if annotation == box:
            self.source += (f"@pydantic.dataclasses.dataclass\nclass {box}:\n"
                            f"    content: {inner} = Field(validation_alias='in_box')\n"
                            "    size: int = Field(0, gt=0)\n")
        return Kind(annotation, default, wrap)
