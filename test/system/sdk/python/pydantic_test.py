"""The models of pydantic 2 as the values of entities."""
import dataclasses
import importlib
import json
import sys
import uuid
from datetime import datetime, time
from decimal import Decimal
from typing import Generic, Literal, TypeVar
from zoneinfo import ZoneInfo

import ovid
import pytest
from ovid._clients.request import request_of
from ovid._entities.signature import InvalidCall
from ovid._native import End
from ovid._values.json_form import Form
from ovid._values.unset import MARK
from support import LONG, ROOT
from support.stack import SITE, require_stack

if LONG:
    require_stack()
    sys.path.insert(0, str(SITE))
    assert importlib.import_module("pydantic").VERSION >= "2"
REASON = "it needs pydantic 2, which is downloaded for the test in suite long"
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


@pytest.mark.parametrize("name", ["_cache", "_request_id"])
def test_a_lost_private_attribute_is_a_warning(name):
    with pytest.warns(RuntimeWarning, match=f"Shop.order.{name} .* is lost"):
        run(ovid.Sandbox(Shop, "k"), lambda self: setattr(self.order, name, 1))


def test_a_generic_model_fits_whatever_parameters_its_class_has():
    item = TypeVar("item")

    class Page(pydantic.BaseModel, Generic[item]):
        items: list[item]

    form, page = Form(Page[Line]), Page(items=[Line(itemName="tea")])
    assert form.read(form.write(page)) == page
    with pytest.raises(ValueError, match="items.0"):
        form.write(Page(items=[1]))


class Patch(pydantic.BaseModel, extra="forbid"):
    name: str | None = None
    phone: str | None = pydantic.Field(None, alias="phone number")
    tags: list[str] = []


class Cat(pydantic.BaseModel):
    kind: Literal["cat"] = "cat"
    name: str = None  # It may be left out, but cannot be null.


class Dog(pydantic.BaseModel):
    kind: Literal["dog"] = "dog"


@dataclasses.dataclass
class Envelope:
    patch: Patch


class Batch(pydantic.BaseModel, extra="allow"):
    id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)
    first: Patch = pydantic.Field(default_factory=Patch)
    by_number: dict[int, tuple[Patch, Envelope]] = {}
    rest: pydantic.RootModel[list[Patch]] | None = None
    pet: Cat | Dog = pydantic.Field(Dog(), discriminator="kind")


@ovid.task(timeout=1)
def save(task: ovid.Task, patch: Patch) -> Patch: ...


class Profile(ovid.Entity):
    draft: Patch = Patch()
    rows: ovid.Table[int, Patch]
    plain: dict = {}

    @ovid.public
    def act(self) -> None:
        ACTION(self)

    @ovid.public
    def edit(self, patch: Patch = Patch()) -> Patch:
        self.draft = patch
        return patch

    @ovid.public
    def edit_all(self, batch: Batch) -> None: ...

    def keep_plain(self, patch: dict) -> None:
        self.plain = patch


def profile_after(*actions):
    global ACTION
    profile = ovid.Sandbox(Profile, "k")
    for ACTION in actions:
        profile.call(Profile.act)
    return profile


def test_nested_models_keep_their_unset_fields_in_storage_and_from_a_client():
    batch = Batch(by_number={7: (Patch(name=None), Envelope(Patch(tags=[])))}, pet=Cat(),
                  rest=[Patch(name="a"), Patch()], extra=1)
    expected = batch.model_dump(exclude_unset=True)
    stored = Form(Batch).read(json.loads(json.dumps(Form(Batch).write(batch))))
    assert stored == batch and stored.model_dump(exclude_unset=True) == expected
    body = request_of(Profile.edit_all, "k", [batch], {}).body
    [sent] = Profile.edit_all._ovid_handler.signature.decode(body)
    assert MARK not in body and sent == batch
    needed = {"id": batch.id, "pet": {"kind": "cat"}}
    assert sent.model_dump(exclude_unset=True) == expected | needed


@pytest.mark.filterwarnings("error")
def test_unset_fields_survive_fields_tables_sends_and_tasks():
    def action(self):
        self.draft.name = "a"
        self.draft.tags.append("kept")
        self.rows[1] = Patch(name="a")
        self.send(Profile.edit, "other", self.draft)
        self.run(save, self.draft).then(self.edit)

    profile = profile_after(action, lambda self: None)
    for each in profile.state.draft, profile.sends[0][2], profile.tasks[0][1]:
        assert (each.model_fields_set, each.tags) == ({"name"}, ["kept"])
    assert profile.state.rows[1].model_fields_set == {"name"}
    profile.finish(save, Patch(tags=[]))
    assert profile.state.draft.model_fields_set == {"tags"}


def test_no_mark_reaches_a_client_or_a_dict_and_no_client_can_send_one():
    whole, signature = Patch().model_dump(by_alias=True), Profile.edit._ovid_handler.signature
    assert json.loads(signature.encode_result(Patch())) == whole
    assert signature.schema()["properties"]["patch"]["default"] == {}  # A box passes this on.
    profile = profile_after(lambda self: self.run(save, Patch()).then(self.keep_plain))
    profile.finish(save, Patch())
    assert profile.state.plain == whole
    profile.call(Profile.keep_plain, own := {"a": "b", MARK: "c"})
    assert profile.state.plain == own
    with pytest.raises(InvalidCall, match="is reserved"):
        signature.decode(json.dumps([{MARK: "name", "name": "a"}]))


def test_an_equal_model_cancels_a_task_or_a_timer_whichever_fields_are_set():
    def start(self):
        self.run(save, Patch(name="a"))
        self.after(1, self.edit, Patch(name="a"))

    def cancel(self):
        for each in save, self.edit:
            self.cancel(each, Patch(name="a", tags=[]))

    with pytest.warns(RuntimeWarning, match="Profile.edit: the argument patch has unset fields"):
        profile = profile_after(start, cancel)
    assert profile.tasks == profile.timers == []


# It has a program, and the state of its open workflow at levels 6 and 7.
FIXTURE = json.loads((ROOT / "test/compat/services-7/models.json").read_text())


def state_after(application, level, method, arguments, state=None):
    outcome = application.handle("Edit", "k", method, json.dumps(arguments).encode(), state,
                                 int(bool(state)), lambda *_: level, None)
    assert outcome.end == End.RETURNED, outcome.text
    return outcome.state


@pytest.mark.parametrize("level", [6, 7])
def test_each_level_stores_what_its_fixture_has(load, level):
    application = load("\n".join(FIXTURE["program"]))
    assert state_after(application, level, "apply", FIXTURE["arguments"]) == FIXTURE[str(level)]


@pytest.mark.parametrize("default", ["None", "'a'"])
def test_the_checksum_of_a_stored_model_does_not_depend_on_its_defaults(load, default):
    def with_host(host):
        return load("\n".join(FIXTURE["program"]).replace("patch, self.latest", "patch")
                    .replace("# more", f"host: str | None = {host}"))

    state = state_after(with_host(default), 7, "apply", [{}])
    assert '"end"' in state_after(with_host("'b'"), 7, "#reply", [{"result": None}, 0, ""], state)


@pytest.mark.parametrize("added", ["", "note: str | None = None; sizes: list[int] = [1]",
                                   "notes: list[int] = pydantic.Field(default_factory=lambda: [])"])
@pytest.mark.parametrize("level, phones", [(6, [True] * 3), (7, [False] * 3)])
def test_an_open_workflow_of_each_level_survives_new_optional_fields(load, level, phones, added):
    source, state = "\n".join(FIXTURE["program"]).replace("# more", added), FIXTURE[str(level)]
    assert not load(source).decoding_error("Edit", "k", state, 1, None)
    ended = state_after(load(source), 7, "#reply", [{"result": None}, 0, ""], state)
    assert json.loads(ended)["#workflow"]["end"] == {"result": phones}
    for argument, is_equal in ("others=[]", True), ("others=[Patch()]", False):
        changed = load(source.replace('name="made"', f'name="made", {argument}'))
        error = changed.decoding_error("Edit", "k", state, 1, None)
        assert not error if is_equal else "other arguments" in error
