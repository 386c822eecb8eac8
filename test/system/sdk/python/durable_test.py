"""Fields that are declared with ovid.Durable."""
import random
from dataclasses import dataclass

import ovid
import pytest
from ovid._agents.context import CHECKPOINT, SEND
from ovid._agents.durable import Store, fields_of, set_defaults
from support import ROOT


@dataclass
class Row:
    cells: list[int]


@dataclass(eq=False)
class Opaque:
    count: int


class Ledger(ovid.Agent):
    term: ovid.Durable[int] = 0
    log: ovid.Durable[list[Row]] = []
    table: "ovid.Durable[dict[int, set[str]]]" = {}
    opaque: ovid.Durable[list[Opaque]] = [Opaque(0)]


def started(disk):
    agent, fields = Ledger(), FIELDS
    set_defaults(agent, fields)
    store = Store(agent, fields)
    payloads = list(map(ovid.Payload, disk))
    store.start(ovid.Saved(payloads[0] if disk else None, payloads[1:]))
    return agent, store


def save(store, disk):
    """Returns the number of bytes."""
    effects = [(SEND, b"", 1)]
    store.save(effects)
    assert effects.pop()[0] == SEND
    for code, data in effects:
        disk[0 if code == CHECKPOINT else len(disk):] = [data]
    return sum(len(data) for _, data in effects)


FIELDS = fields_of(Ledger)


@pytest.mark.parametrize("seed", range(5))
def test_every_change_survives_a_restart(seed):
    draw, disk = random.Random(seed).randrange, []
    agent, store = started(disk)
    for _ in range(400):
        match draw(9):
            case 0:
                agent.term += 1
            case 1 | 2:
                agent.log += [Row([draw(9)]) for _ in range(draw(9))]
            case 3:
                del agent.log[len(agent.log) - draw(5):]
            case 4 if agent.log:
                agent.log[draw(len(agent.log))].cells.append(1)
            case 5:
                agent.table.setdefault(draw(5), set()).add(str(draw(9)))
            case 6:
                agent.opaque[0].count += 1
            case 7 if draw(5) == 0:
                agent, store = started(disk)
        save(store, disk)
        assert save(store, disk) == 0
        again = started(disk)[0]
        assert (again.term, again.log, again.table) == (agent.term, agent.log, agent.table)
        assert again.opaque[0].count == agent.opaque[0].count
    assert (Ledger.log, Ledger.table, Ledger.opaque[0].count) == ([], {}, 0)


def test_a_growing_list_is_not_written_again_at_each_step():
    (agent, store), disk, total = started([]), [], 0
    for number in range(3000):
        agent.log.append(Row([number]))
        total += save(store, disk)
    assert total < 3000 * 200


def test_stored_fields_are_recovered_and_unknown_ones_kept():
    disk = (ROOT / "test/compat/durable-fields.txt").read_bytes().splitlines()
    agent, store = started(disk)
    assert (agent.term, agent.log, agent.table) == (2, [Row([1]), Row([3])], {1: {"a"}})
    save(store, disk)
    assert b'"gone":7' in disk[0]


def test_what_does_not_fit_is_an_error():
    with pytest.raises(ovid.DecodeError, match="earlier code"):
        started([b"42"])
    with pytest.raises(ovid.DecodeError, match="Ledger.term"):
        started([b'ovid.fields.1 {"term":"x"}'])
    agent, store = started([])
    agent.term = "x"
    with pytest.raises(TypeError, match="cannot save Ledger.term"):
        save(store, [])


def test_a_declaration_that_would_have_no_effect_is_refused():
    class InMethod(ovid.Agent):
        def __init__(self):
            self.term: ovid.Durable[int] = 0

    class InUnion(ovid.Agent):
        term: ovid.Durable[int] | None = None

    for cls in InMethod, InUnion:
        with pytest.raises(TypeError, match="term"):
            fields_of(cls)


@dataclass
class Quota:
    total: int
    left: int = 0

    def __post_init__(self):
        self.left = self.total

    def __eq__(self, other):
        return self.total == other.total


def test_a_change_that_recovery_would_undo_is_refused():
    class Spender(ovid.Agent):
        quota: ovid.Durable[Quota] = Quota(5)

    store = Store(Spender(), fields_of(Spender))
    save(store, [])
    Spender.quota.left -= 1
    with pytest.raises(TypeError, match="would be recovered as"):
        save(store, [])


def test_a_read_only_step_cannot_change_a_field():
    agent, store = started([])
    save(store, [])
    agent.term = 1
    with pytest.raises(ovid.StepError):
        store.save([], read_only=True)
