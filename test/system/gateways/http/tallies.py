"""An application for the tests of the HTTP gateway."""
import dataclasses
import enum
import time
from datetime import date, datetime
from decimal import Decimal
from typing import Literal
from uuid import UUID

import ovid


class Tally(ovid.Entity):
    count: int = 0

    @ovid.public
    def add(self, count: int) -> int:
        if count < 0:
            raise ovid.Refused("negative")
        self.count += count
        return self.count

    @ovid.public
    def add_and_forward(self, to: str) -> int:
        self.send(Tally.receive, to)
        return self.add(1)

    def receive(self) -> None:
        self.count += 1

    @ovid.public
    def fail(self) -> None:
        self.count += 1
        raise RuntimeError("a secret of the method")

    @ovid.query
    def fail_to_read(self) -> None:
        raise RuntimeError("a secret of the query")

    @ovid.query
    def total(self, at_least: int = 0) -> int:
        if self.count < at_least:
            raise ovid.NotYet
        return self.count

    @ovid.query
    def name(self, times: int = 1) -> str:
        return self.key * times


class Colour(enum.Enum):
    RED = "red"
    BLUE = "blue"


@dataclasses.dataclass
class Card:
    number: str
    holder: str | None = None


@dataclasses.dataclass
class Cash:
    cents: int


@dataclasses.dataclass
class Sample:
    """It has every kind of annotation that entities support."""

    text: str
    number: int
    ratio: float
    flag: bool
    data: bytes
    nothing: None
    moment: datetime
    day: date
    price: Decimal
    identifier: UUID
    colour: Colour
    size: Literal["small", 2]
    cards: list[Card]
    pair: tuple[int, str]
    row: tuple[int, ...]
    tags: set[str]
    by_name: dict[str, int]
    by_number: dict[int, str]
    payment: Card | Cash | None


class Mirror(ovid.Entity):
    @ovid.public
    def reflect(self, sample: Sample) -> Sample:
        return sample

    @ovid.query
    def lists(self, days: set[date], colours: tuple[Colour, ...] | None = None) -> list[str]:
        return [*sorted(map(str, days)), *(each.name for each in colours or ())]

    @ovid.query
    def slowly(self, due: float) -> None:
        is_early = self.unix_time < due
        time.sleep(0.8)
        if is_early:
            raise ovid.NotYet

    @ovid.query
    def describe(self, text: str, number: int, flag: bool, day: date, colour: Colour,
                 row: list[int], card: Card, note: str | None = None) -> str:
        return f"{text!r} {number} {flag} {day:%d.%m.} {colour.name} {row} {card.number} {note!r}"
