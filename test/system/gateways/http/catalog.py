"""An application with the kinds of types and descriptions that an OpenAPI document must convey."""
import dataclasses
import enum
from typing import NamedTuple

import ovid


class Size(enum.Enum):
    """The size of a cup."""

    SMALL = "S"
    LARGE = "L"


class Rank(enum.IntEnum):
    LOW = 1


class Place(NamedTuple):
    row: int
    column: str


@dataclasses.dataclass
class Item:
    """Something to sell.

    Text such as */, {braces} and "quotes" stays as it is.
    """

    title: str
    size: Size = Size.SMALL
    place: Place | None = None
    rank: Rank = Rank.LOW


@dataclasses.dataclass
class Gift(Item):
    pass


@dataclasses.dataclass
class Category:
    name: str
    children: list["Category"]


@dataclasses.dataclass
class Problem:
    code: int


class Legacy:
    @dataclasses.dataclass
    class Item:
        number: int


class Shelf(ovid.Entity):
    """Holds items."""

    items: list[Item] = []

    @ovid.public
    def put(self, item: Item, count: int = 1) -> int:
        """Adds copies of an item."""
        if count < 1:
            raise ovid.Refused("too few")
        self.items += [item] * count
        return len(self.items)

    @ovid.public
    def clear(self) -> None:
        self.items = []

    @ovid.public
    def file(self, categories: list[Category]) -> list[Category]:
        return categories

    @ovid.public
    def complain(self, about: Legacy.Item, gift: Gift | None) -> Problem:
        return Problem(about.number)

    @ovid.query
    def first(self) -> Item:
        if not self.items:
            raise ovid.NotYet
        return self.items[0]

    @ovid.query
    def echo(self, words: list[str], sizes: list[Size] | None = None, limit: int | None = None,
             like: Item | None = None) -> str:
        return f"{self.key} {words} {[each.name for each in sizes or []]} {limit} " \
               f"{like and like.title}"


class Hidden(ovid.Entity):
    def run_once(self) -> None:
        """Clients never see this."""
