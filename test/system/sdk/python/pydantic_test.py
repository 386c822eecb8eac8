"""The models of pydantic 2 as the values of entities."""
import copy
import dataclasses
import importlib
import json
import os
import shutil
import sys
import uuid
import warnings
from datetime import date, datetime, time
from decimal import Decimal
from typing import Annotated, Generic, Literal, TypeVar
from zoneinfo import ZoneInfo

import ovid
import pytest
from ovid._clients.request import request_of
from ovid._entities.signature import InvalidCall
from ovid._native import End
from ovid._values.changes import Storage, warn_in_python
from ovid._values.json_form import Form
from ovid._values.unset import MARK, unmarked
from random_models import IMPORTS, Models
from support import LONG, ROOT, TIMEOUT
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


PLACES = """
seen = {}  # by place: the latest value that has arrived there

@ovid.task(timeout=1)
def echo(task: ovid.Task, value: Outer) -> Outer: return value

class Store(ovid.Entity):
    field: Outer | None = None
    rows: ovid.Table[int, Outer]

    @ovid.public
    def put(self, value: Outer) -> Outer:
        self.field, self.rows[1] = value, value.model_copy(deep=True)
        self.send(Store.take, "other", value)
        self.run(echo, value).then(self.take)
        return value

    @ovid.public
    def remind(self, value: Outer) -> None:
        self.after(1, self.take, value)

    @ovid.public
    def forget(self, value: Outer) -> None:
        self.cancel(self.take, value)
        self.cancel(echo, value)

    def take(self, value: Outer) -> Outer:
        seen["handler"] = value
        return value

class Flow(ovid.Workflow):
    @ovid.public
    async def begin(self, value: Outer) -> Outer:
        seen["start"] = value
        seen["signal"] = await self.receive(self.give, timeout=600)
        seen["task's result"] = await self.run(echo, value)
        seen["call's result"] = await self.call(Store.take, "k", value)
        return value

    @ovid.signal
    def give(self, value: Outer) -> Outer: return value
"""
SEEDS = range(200 if LONG else 20)


def application_of(load, source):
    load(source + PLACES)
    return sys.modules["app"]


def generated(load, seed):
    """Returns an application, and some values for it that pydantic has accepted."""
    models = Models(seed)
    print(models.source)
    app = application_of(load, models.source)
    return app, [app.Outer.model_validate_json(json.dumps(models.draw())) for _ in range(3)]


def contents(value, fields=lambda model: model.model_fields_set):
    """Returns what must come back of a value: its classes, its values, and some names of fields."""
    if isinstance(value, pydantic.BaseModel):
        return type(value), contents(dict(value), fields), fields(value)
    if dataclasses.is_dataclass(value):
        return type(value), contents({each.name: getattr(value, each.name)
                                      for each in dataclasses.fields(value)}, fields)
    if isinstance(value, dict):
        return {key: contents(each, fields) for key, each in value.items()}
    if isinstance(value, (list, tuple)):
        return type(value), [contents(each, fields) for each in value]
    return type(value), value


def values(value):
    return contents(value, lambda _: None)


def as_compared(value):
    """Returns a copy without what the manual lets one-way aliases change in compared arguments."""
    parts, fields = [value := copy.deepcopy(value)], []
    for part in parts:
        if isinstance(part, pydantic.BaseModel):
            fields += [(part, *each) for each in type(part).model_fields.items()
                       if each[1].serialization_alias or each[1].validation_alias]
        if isinstance(part, pydantic.BaseModel) or dataclasses.is_dataclass(part):
            part = vars(part)
        parts += (part.values() if isinstance(part, dict) else
                  part if isinstance(part, (list, tuple)) else ())
    if all(field.serialization_alias == field.validation_alias for *_, field in fields):
        return value
    for model, name, field in fields:
        if getattr(model, name) == field.get_default(call_default_factory=True):
            for key in name, field.serialization_alias:
                (model.model_extra or {}).pop(key, None)
                model.model_fields_set.discard(key)
    return value


def through_storage(app, value):
    """Returns what each place in the first row of the manual's table gives back."""
    store, flow = ovid.Sandbox(app.Store, "k"), ovid.Sandbox(app.Flow, "k")
    store.call(app.Store.put, value)
    found = {"field": store.state.field, "table": store.state.rows[1], "send": store.sends[0][2],
             "entity's task": store.tasks[0][1]}
    store.finish(app.echo, value)
    flow.call(app.Flow.begin, value)
    flow.call(app.Flow.give, value)
    found["workflow's task"] = flow.tasks[0][1]
    flow.finish(app.echo, value)
    found["call"] = flow.calls[0][2]
    flow.answer(app.Store.take, "k", value)
    assert values(flow.result(app.Flow.begin)) == values(value)
    return found | app.seen


@pytest.fixture
def caught():
    """The texts of the warnings so far."""
    with warnings.catch_warnings():
        warnings.simplefilter("always")
        texts = []
        warnings.showwarning = lambda text, kind, *_: (
            kind is RuntimeWarning and texts.append(str(text)))
        yield texts


@pytest.mark.parametrize("seed", SEEDS)
def test_any_model_comes_back_from_storage_as_it_was(load, caught, seed):
    app, drawn = generated(load, seed)
    for value in drawn:
        found = through_storage(app, value)
        assert len(found) == 11
        assert contents(as_compared(found.pop("entity's task"))) == contents(as_compared(value))
        for place, each in found.items():
            assert contents(each) == contents(value), place
    assert all("clients do not get" in each or each.startswith("task echo: the argument")
               and "is set to its default" in each for each in caught)


@pytest.mark.parametrize("seed", SEEDS)
def test_any_model_passes_between_a_client_and_a_handler(load, seed):
    def given(model):  # A client also sends the defaults that a function or a validator has made.
        fields = type(model).model_fields
        return {name for name in model.model_fields_set if name not in fields or (
            fields[name].default_factory in (None, list)
            and not (fields[name].validate_default and getattr(model, name) == "ann"))}

    def sent(model):
        return {name for name, each in type(model).model_fields.items() if not each.exclude}

    app, drawn = generated(load, seed)
    signature = app.Store.put._ovid_handler.signature
    for value in drawn:
        request = request_of(app.Store.put, "k", [value], {})
        [arrived] = signature.decode(request.body)
        assert contents(as_compared(arrived), given) == contents(as_compared(value), given)
        result = signature.encode_result(value)
        assert MARK not in result and len(json.loads(result)) == len(
            sent(value) | (value.model_extra or {}).keys())
        assert values(signature.decode_result(result)) == values(value)


@pytest.mark.parametrize("seed", SEEDS)
def test_any_model_is_the_argument_of_a_timer_and_cancels_it(load, caught, seed):
    app, drawn = generated(load, seed)
    for value in drawn:
        store = ovid.Sandbox(app.Store, "k")
        store.call(app.Store.put, value)
        store.call(app.Store.remind, value)
        assert values(as_compared(store.timers[0][2])) == values(as_compared(value))
        store.call(app.Store.forget, value)
        assert store.timers == store.tasks == []


RECEIPT = IMPORTS + """
class Outer(BaseModel):
    user_name: str = Field(validation_alias="userName")
    cents: Decimal = Field(Decimal(0), validation_alias=AliasPath("price", 0))
    coupon: str = Field("", min_length=4)
    note: str | None = None
"""


def test_a_model_is_stored_as_json_that_pydantic_and_so_earlier_releases_read(load):
    Outer = application_of(load, RECEIPT).Outer
    assert Form(Outer).write(Outer(userName="a")) == {
        "userName": "a", "price": ["0"], "note": None, MARK: "cents note"}


def test_a_client_sends_aliases_and_valid_values_and_gets_names(load):
    signature = application_of(load, RECEIPT).Store.put._ovid_handler.signature
    [value] = signature.decode('[{"userName": "a", "price": [1234.000000000000000001]}]')
    result = signature.encode_result(value)
    assert json.loads(result) == {"user_name": "a", "cents": "1234.000000000000000001",
                                  "coupon": "", "note": None}
    assert signature.decode_result(result).model_fields_set == {*json.loads(result)}
    given, returned = signature.parameters[0].form.schema, signature.result.schema_for_client()
    assert (given["required"], returned["required"]) == (["userName"], ["user_name"])
    assert given["x-ovid-type"] != returned["x-ovid-type"]
    assert returned["properties"].keys() == json.loads(result).keys()
    for wrong in '{"user_name": "a"}', '{"userName": "a", "coupon": ""}':
        with pytest.raises(InvalidCall):
            signature.decode(f"[{wrong}]")


def test_an_invalid_value_is_blamed_and_not_an_alias_or_a_default(load):
    Outer = application_of(load, RECEIPT).Outer
    with pytest.raises(ValueError, match="^Outer.note: "):
        Form(Outer).write(Outer(userName="a").model_copy(update={"note": 1}))


def test_an_equal_model_with_an_invalid_default_cancels_whichever_fields_are_set(load, caught):
    app = application_of(load, RECEIPT)
    store = ovid.Sandbox(app.Store, "k")
    for method in app.Store.put, app.Store.remind:
        store.call(method, app.Outer(userName="a"))
    store.call(app.Store.forget, app.Outer(userName="a", note=None))
    assert store.timers == store.tasks == []


def test_checksums_timers_and_tasks_keep_the_keys_that_0_8_0_has_written(load):
    app = application_of(load, IMPORTS + "class Outer(BaseModel):\n"
                         "    size: int = Field(5, validation_alias='Size')")
    signature, arguments, released = app.echo.signature, [app.Outer(Size=5)], '[{"size":5}]'
    assert next(signature.journal_forms(arguments, {})) == released
    assert signature.timer_form(arguments, {}, warns=False) == released
    assert unmarked(signature.task_form(arguments, {})) == released
    assert released in map(unmarked, signature.task_forms(arguments, {}))


@pytest.mark.parametrize("field, make, released", [
    ("Field(5, validation_alias='Size')", "Outer(Size=5)", '{"size":5}'),
    ("Field('5', validate_default=True)", "Outer()", '{"size":5}'),
], ids=["one-way alias", "validated default"])
def test_a_request_has_the_body_that_0_8_0_has_sent(load, field, make, released):
    app = application_of(load, f"{IMPORTS}class Outer(BaseModel):\n    size: int = {field}")
    body = request_of(app.Store.put, "k", [eval(make, vars(app))], {}).body
    assert body == f'{{"value":{released}}}'


def test_an_extra_under_a_serialization_alias_is_read_as_by_0_8_0_and_hides_no_field():
    class Open(pydantic.BaseModel, extra="allow"):
        size: int = pydantic.Field(1, validation_alias="in", serialization_alias="out")

    form = Form(Open)
    value = form.read({"out": 1})
    assert value.model_extra == {"out": 1}
    value.size = 7
    assert form.write(value) == {"in": 7, "out": 1} and form.write_for_client(value)["size"] == 7


def test_an_extra_with_the_name_of_a_field_does_not_replace_it():
    class User(pydantic.BaseModel, extra="allow"):
        name: str = pydantic.Field(validation_alias="login")

    user, plain = User(login="ann", name="Ann Lee"), {"login": "ann", "name": "Ann Lee"}
    if User.model_validate_json(json.dumps(plain)).model_extra:  # It depends on pydantic's release.
        assert Form(User).write(user) == plain
        assert Form(User).write_for_client(user) == {"name": "ann"}
    else:
        with pytest.raises(ValueError, match=r"User.model_extra\['name'\] has the name of a field"):
            Form(User).write(user)


def test_a_checksum_stays_where_0_8_0_has_stored_a_field_as_an_extra(load):
    app = application_of(load, IMPORTS + "class Outer(BaseModel, extra='allow'):\n"
                         "    size: int = Field(5, validation_alias='Size')\n"
                         "    check = model_validator(mode='before')(lambda cls, data: data)")
    signature, arguments = app.echo.signature, [app.Outer(Size=7)]
    assert signature.decode(signature.timer_form(arguments, {}, warns=False))[0].size == 7
    assert next(signature.journal_forms(arguments, {})) == '[{"size":7}]'


@pytest.mark.parametrize("kind", ["day", "days", "nested"])
def test_an_invalid_default_that_varies_keeps_its_value_or_is_an_error(kind):
    today = date(2020, 1, 1)

    class Day(pydantic.BaseModel):
        day: pydantic.FutureDate = pydantic.Field(default_factory=lambda: today)

    class Days(pydantic.BaseModel):
        days: list[date] = pydantic.Field(default_factory=lambda: [today], min_length=2)

    class Nested(pydantic.BaseModel):
        inner: Day = pydantic.Field(default_factory=Day)

    value = {"day": Day, "days": Days, "nested": Nested}[kind]()
    form = Form(type(value))
    stored, result = form.write(value), form.write_for_client(value)
    with Storage(lambda: 6), pytest.raises(ValueError, match="in the future|at least 2"):
        form.write(value)
    today = date(2020, 1, 2)
    assert contents(form.read(stored)) == contents(value)
    assert values(form.read_as_client(result)) == values(value)


@pytest.mark.parametrize("source, make", [
    ("""class Outer(BaseModel):
    status: Annotated[Literal['new', 'paid'], AfterValidator(lambda each: {'paid': each}[each])
                      ] = 'new'
    name: str = Field('', min_length=1)""", "Outer()"),
    ("""class Cat(BaseModel): kind: str = 'cat'; age: int = Field(0, gt=0)
class Dog(BaseModel): kind: str = 'dog'; name: str = Field('', min_length=1)
class Outer(BaseModel):
    pets: list[Annotated[Annotated[Cat, Tag('cat')] | Annotated[Dog, Tag('dog')],
                         Discriminator(lambda pet: dict(pet).get('kind'))]]""",
     "Outer(pets=[Cat(), Dog()])"),
    ("""class Outer(BaseModel):
    first: str = Field(validation_alias=AliasPath('names', 0))
    last: str = Field(validation_alias=AliasPath('names', -1))""", "Outer(names=['a', 'b', 'c'])"),
    ("""class Chain(BaseModel, Generic[T]):
    item: T
    rest: 'Chain[T] | None' = None
Outer = Chain[Page[int]]""", "Outer(item={'content': 1}, rest={'item': {'content': 2}})"),
    ("""class Outer(BaseModel, strict=True):
    day: Annotated[date, BeforeValidator(lambda each: each)]""", "Outer(day=date(2030, 1, 1))"),
], ids=["rejected literal", "callable discriminator", "last item", "recursive generic", "strict"])
def test_a_model_that_rejects_its_own_dump_comes_back(load, source, make):
    app = application_of(load, IMPORTS + source)
    value = eval(make, vars(app))
    for place, each in through_storage(app, value).items():
        assert contents(each) == contents(value), place
    assert values(ovid.Sandbox(app.Store, "k").call(app.Store.put, value)) == values(value)


def test_a_strict_model_converts_nothing_for_a_client():
    class Strict(pydantic.BaseModel, strict=True):
        size: int

    for wrong in "1", 1.0, True:
        with pytest.raises(ValueError, match="Strict.size"):
            Form(Strict).read({"size": wrong})


def test_a_strict_model_with_a_before_validator_stores_a_set_in_any_order():
    class Tagged(pydantic.BaseModel, strict=True):
        tags: set[str]

        @pydantic.model_validator(mode="before")
        @classmethod
        def unchanged(cls, given):
            return given

    for count in range(2, 40):
        tagged = Tagged(tags={f"tag{each}" for each in range(count)})
        assert Form(Tagged).read(Form(Tagged).write(tagged)) == tagged


def test_a_set_field_that_comes_back_unset_is_a_warning():
    class Hidden(pydantic.BaseModel):
        size: int = pydantic.Field(0, exclude=True)

    with Storage(lambda: 7, warn_in_python), pytest.warns(RuntimeWarning, match="size is set to"):
        Form(Hidden).write(Hidden(size=0))


def test_an_invalid_assignment_fails_without_a_validation_for_each_default():
    sizes = []
    Wide = pydantic.create_model(
        "Wide", **{f"field{each}": (int, 0) for each in range(40)},
        size=(Annotated[int, pydantic.Field(gt=0), pydantic.BeforeValidator(
            lambda size: sizes.append(size) or size)], ...))
    with pytest.raises(ValueError, match="Wide.size"):
        Form(Wide).write(Wide(size=1).model_copy(update={"size": 0}))
    assert len(sizes) < 20


def test_a_stored_default_opens_after_its_field_has_got_a_validator():
    class Customer(pydantic.BaseModel):
        id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)
        email: Annotated[str | None, pydantic.AfterValidator(str.lower)] = None

    old = uuid.uuid4()
    customer = Form(Customer).read({"id": str(old), "email": None, MARK: "id email"})
    assert (customer.id, customer.email, customer.model_fields_set) == (old, None, set())


@pytest.mark.parametrize("source, make", [
    ("time: AwareDatetime = Field(default_factory=lambda: datetime.now())", "Outer()"),
    ("a: int = 0; b: int = 0\n    @model_validator(mode='after')\n    def one(self):\n"
     "        assert len(self.model_fields_set) == 1\n        return self", "Outer(a=1)"),
    ("sizes: list[int] = Field([], max_length=1); name: str = Field('', min_length=1)",
     "(lambda made: made.sizes.append(1) or made)(Outer())"),
    ("pet: Cat | Dog; name: str = Field('', min_length=1)", "Outer(pet=Dog())"),
], ids=["varying default", "validator of set fields", "changed default", "union without tags"])
def test_an_unset_field_that_validation_would_reject_keeps_its_value(load, source, make):
    pets = "class Cat(BaseModel): lives: int = 9\nclass Dog(BaseModel): tricks: int = 0\n"
    app = application_of(load, f"{IMPORTS}{pets}class Outer(BaseModel):\n    {source}")
    value = eval(make, vars(app))
    for place, each in through_storage(app, value).items():
        assert contents(each) == contents(value), place


def test_the_models_in_a_set_may_have_aliases_and_invalid_defaults(load, caught):
    app = application_of(load, RECEIPT.replace("Outer(BaseModel", "Item(BaseModel, frozen=True")
                         + "class Outer(BaseModel):\n    items: set[Item]")
    value = app.Outer(items=[{"userName": "a"}, {"userName": "b", "coupon": "SAVE"}])
    store = ovid.Sandbox(app.Store, "k")
    assert {*map(repr, store.call(app.Store.put, value).items)} == {
        *map(repr, store.state.field.items)} == {*map(repr, value.items)}
    with Storage(lambda: 7, warn_in_python):
        Form(app.Outer).write(value)
    assert len(caught) == 1 and "items[*] has unset fields, which come back as set" in caught[0]


def test_a_dataclass_of_pydantic_may_have_aliases_and_invalid_defaults():
    @pydantic.dataclasses.dataclass
    class Receipt:
        cents: int = pydantic.Field(validation_alias="amount", gt=0)
        coupon: str = pydantic.Field("", min_length=4)

    form, plain = Form(Receipt), {"cents": 1, "coupon": ""}
    assert form.write(Receipt(amount=1)) == plain and form.read(plain) == Receipt(amount=1)
    for wrong in {"cents": 0}, {"coupon": "a"}:
        with pytest.raises(ValueError):
            form.read(plain | wrong)


@pytest.mark.parametrize("field", [
    "int = Field(exclude=True)", "Annotated[int, AfterValidator(lambda each: each * 2)]"])
def test_a_model_that_its_own_json_cannot_restore_is_not_stored(load, field):
    app = application_of(load, f"{IMPORTS}class Outer(BaseModel):\n    size: {field}")
    with pytest.raises(TypeError, match="Outer.size"):
        ovid.Sandbox(app.Store, "k").call(app.Store.put, app.Outer(size=1))


UNSEEN = RECEIPT + """
    line_count: int = Field(1, serialization_alias="lineCount")
    item: str = Field("", alias="itemName")
    @computed_field
    @property
    def total(self) -> int: return 1
"""


def test_a_result_warns_of_what_clients_do_not_get(load, caught):
    app = application_of(load, UNSEEN)
    store = ovid.Sandbox(app.Store, "k")
    store.call(app.Store.take, app.Outer(userName="a"))
    assert caught == []
    store.call(app.Store.put, app.Outer(userName="a"))
    assert [each.partition(", which")[0] for each in caught] == [
        "Store.put: the result has the serialization alias lineCount of Outer.line_count",
        "Store.put: the result has the computed field Outer.total"]


def test_a_service_keeps_unset_fields_and_logs_what_clients_do_not_get(load, service):
    service.environment["PYTHONPATH"] = os.path.dirname(pydantic.__path__[0])
    app = application_of(load, UNSEEN + """
class Round(ovid.Workflow):
    @ovid.public
    async def begin(self, value: Outer) -> list[str]:
        value = await self.call(Store.take, "k", await self.run(echo, value))
        return sorted(value.model_fields_set)
""")
    shutil.copy(app.__file__, service.directory)
    service.configure(ovid.cluster(app, n=1).toml)
    service.start_all()
    value = app.Outer(userName="a", note=None)
    with ovid.Client(service.directory / service.file) as client:
        it = client.application("app").with_options(wait=TIMEOUT)
        it.call(app.Round.begin, "k", value)
        assert it.result(app.Round.begin, "k") == ["note", "user_name"]
        assert values(it.call(app.Store.put, "k", value)) == values(value)
    service.await_log("the computed field Outer.total", box="app1")
