"""The models of pydantic 2 as the values of entities."""
import json
from datetime import datetime, time
from decimal import Decimal
from typing import Literal
from zoneinfo import ZoneInfo

import ovid
import pytest
from ovid._entities.signature import InvalidCall
from ovid._values.json_form import Form

REASON = "it needs pydantic 2, which newest_runtimes.py has in suite long"
pydantic = pytest.importorskip("pydantic", reason=REASON)
if pydantic.VERSION.startswith("1."):
    pytest.skip(REASON, allow_module_level=True)
NINE = datetime(2031, 3, 29, 9, tzinfo=ZoneInfo("Europe/Berlin"))


class Line(pydantic.BaseModel):
    """One item."""

    item: str = pydantic.Field(alias="itemName")
    count: int = pydantic.Field(1, gt=0)
    price: Decimal = Decimal(0)


class Order(pydantic.BaseModel):
    lines: list[Line] = []
    dates: dict[int, datetime] = {}
    opens: time = time(9)
    title: Literal["order"] = "order"
    previous: "Order | None" = None
    secret: pydantic.SecretStr | None = None
    _cache: int = 0


ACTION = None  # What Shop.act does with its entity.


class Shop(ovid.Entity):
    order: Order = Order()
    last: Line | Order | None = None

    @ovid.public
    def act(self) -> Order:
        ACTION(self)
        return self.order

    @ovid.public
    def add(self, lines: list[Line]) -> None: ...


def run(shop, action):
    global ACTION
    ACTION = action
    return shop.call(Shop.act)


@pytest.mark.filterwarnings("error")
def test_a_model_comes_back_with_its_zones():
    def action(self):
        self.order.lines.append(Line(itemName="чай", price=Decimal("1.50")))
        self.order.dates[1] = NINE
        self.last = Order(previous=Order())

    shop = ovid.Sandbox(Shop, "k")
    assert run(shop, action).dates[1].isoformat() == NINE.isoformat()
    assert run(shop, lambda self: None).dates[1].tzinfo is not NINE.tzinfo  # A client gets none.
    state = shop.state
    assert state.order.dates[1].tzinfo is NINE.tzinfo and state.last == Order(previous=Order())
    assert (state.order.lines[0].item, str(state.order.lines[0].price)) == ("чай", "1.50")


@pytest.mark.parametrize("action, error", [
    (lambda self: self.order.lines.append(Line.model_construct(item="tea", count=0)),
     "Shop.order: Order.lines.0.count: Input should be greater than 0"),
    (lambda self: setattr(self.order, "secret", pydantic.SecretStr("a")), "Order.secret comes"),
    (lambda self: setattr(self.order, "_cache", 1), "Order._cache comes back"),
    (lambda self: setattr(self, "order", {}), "Shop.order"),
])
def test_a_model_that_would_change_is_not_stored(action, error):
    with pytest.raises(TypeError, match=error):
        run(ovid.Sandbox(Shop, "k"), action)


def test_a_model_that_two_fields_share_gets_a_warning():
    with pytest.warns(RuntimeWarning, match="Shop.order and Shop.last are one Order"):
        run(ovid.Sandbox(Shop, "k"), lambda self: setattr(self, "last", self.order))


def test_a_model_validates_the_arguments_of_a_client():
    decode = Shop.add._ovid_handler.signature.decode
    [[line]] = decode('[[{"itemName": "tea", "price": 1234.000000000000000001}]]')
    assert str(line.price) == "1234.000000000000000001"
    with pytest.raises(InvalidCall, match="lines of Shop.add: item 0: Line.count: Input should be"):
        decode('[[{"itemName": "tea", "count": 0}]]')


def test_the_schema_of_a_model_has_names_in_place_of_references():
    schema = Form(Order).schema
    line = schema["properties"]["lines"]["items"]
    assert "$ref" not in json.dumps(schema) and "title" in schema["properties"]
    assert schema["properties"]["previous"]["anyOf"][0] == {"x-ovid-type": schema["x-ovid-type"]}
    assert line == Form(Line).schema and line["x-ovid-type"]["description"] == "One item."
    assert line["properties"]["count"]["exclusiveMinimum"] == 0
