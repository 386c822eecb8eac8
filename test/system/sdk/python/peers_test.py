"""`instances`, peers, typed handlers and clusters."""
import copy
import pathlib
import pickle
import shutil
from dataclasses import dataclass

import ovid
import pytest
from members import Asker, Greeter, Older
from ovid._values.codec import encode
from support import wait_until

GREETERS = {"type": "python:members.Greeter", "instances": 3}


@pytest.fixture
def service(service):
    shutil.copy(pathlib.Path(__file__).with_name("members.py"), service.directory)
    return service


def calmly(file, check, **options):
    return ovid.simulate(file, seeds=1, faults="none", seconds=7, invariants=[ovid.at_end(check)],
                         **options)


@pytest.mark.parametrize("n, replicas", [(1, 1), (5, 1), (3, 3)])
def test_a_broadcast_at_the_start_reaches_all_instances(n, replicas):
    def check(world):
        assert sorted(each.id for each in world.all(Greeter)) == list(range(1, n + 1))
        for name, each in world.agents.items():
            assert not each.unheard and name == each.id.name and each.majority == n // 2 + 1
            assert (each.timeout, each.weights) == (0.1 + 0.2, [1.0, 1e-9])

    calmly(ovid.cluster(Greeter, n, replicas=replicas, timeout=0.1 + 0.2, weights=[1, 1e-9]), check)


def all_are_answered(world):
    assert world.all(Asker)
    for each in world.all(Asker):
        assert each.answers == [("greeter3", 3)] * 3


def test_sets_talk_to_each_other_and_pass_peers_on():
    calmly(ovid.cluster(Greeter, n=3) + ovid.cluster(Asker, n=2), all_are_answered)


def test_clients_are_answered_without_a_reverse_route(service):
    file = service.define("members.Asker", {
        "greeter": GREETERS,
        "routed": {"type": "python:members.Routed", "routes": {"servers": "greeter"}},
        "set": {"type": "python:members.Routed", "routes": {"servers": "greeter"}, "instances": 2},
    }, connect="greeter")
    calmly(file, all_are_answered)


def test_a_workload_may_name_a_set_or_one_instance():
    def check(world):
        assert {(each.agent, each.reply.text) for each in world.calls} == {
            ("greeter1", "1"), ("greeter2", "2")}

    calmly(ovid.cluster(Greeter, n=2), check,
           workloads={"greeter": lambda caller: ["1"], "greeter2": lambda caller: ["2"]})


def test_a_call_without_a_handler_gets_an_error_and_a_message_without_one_fails():
    def check(world):
        assert world.replies[0] == "error: no handler for b'what'; expected Answer"

    both = ovid.cluster(Greeter, n=1) + ovid.cluster(Asker, n=1)
    calmly(both, check, workloads={"asker": lambda caller: ["what"], "greeter": lambda caller: []})
    with pytest.raises(ovid.SimulationFailure, match="message from greeter1: no handler"):
        calmly(both, len, workloads={"greeter": lambda caller: ["self.send('asker', 'what')"]})


def test_a_field_of_later_code_is_skipped_in_a_message_and_refused_in_a_call():
    def check(world):
        assert ("greeter1", 77) in world.all(Asker)[0].answers
        assert any("Answer has no field 'later'" in reply for reply in world.replies)

    later = '{"Answer":{"later":true,"number":77}}'
    calmly(ovid.cluster(Greeter, n=1) + ovid.cluster(Asker, n=1), check,
           workloads={"asker": lambda caller: [later],
                      "greeter": lambda caller: [f"self.send('asker', {later!r})"]})


def test_agents_keep_their_own_use_of_the_names(service):
    def check(world):
        assert world.replies[0] == "x 7 of the mixin of the mixin"

    attributes = {"instances": 1, "id": "x", "majority": 7}
    calmly(service.define("members.Older", attrs=attributes), check)
    assert not hasattr(Asker(), "id") and Older(1, "x", 7).id == "x"


def test_ids_stay_with_their_data_when_the_set_changes(service):
    def ask(agent, expression):
        try:
            return client.call(agent, expression).text
        except ovid.CallError:
            return None

    file = service.define("members.Greeter", instances=2)
    service.start_all()
    client = service.enter_context(ovid.Client(file))
    wait_until(lambda: ask("it2", "self.unheard") == "set()", "the greetings")
    service.define("members.Greeter", instances=3)
    applied = service.run("apply", service.file, "--yes")
    assert applied.returncode == 0 and "from 2 to 3 instances" in applied.stdout
    assert "create it3 on c" in applied.stdout and "move" not in applied.stdout
    for id in 1, 2, 3:
        wait_until(lambda: ask(f"it{id}", "self.first_id + 0, self.id + 0, len(self.peers)")
                   == f"({id}, {id}, 2)", "the new set")
    service.define("members.Greeter", instances=2)
    refused = service.run("apply", service.file, "--yes")
    assert refused.returncode != 0 and "data of it3 would be deleted" in refused.stderr
    route = ask("it1", "self._ovid.directory.route_to(2)")
    service.define("members.Greeter", instances=3, routes={route: "it1"})
    refused = service.run("apply", service.file, "--yes")
    assert refused.returncode != 0 and f"of it2 know it as route {route}" in refused.stderr


@pytest.mark.parametrize("settings, others, error", [
    ({"instances": 0}, {}, "instances: got 0; expected an integer, 1 to 64"),
    ({"instances": 4}, {}, "4 instances need 4 boxes"),
    ({"instances": 2, "shards": 2}, {}, "conflicts with `instances`"),
    ({"instances": 2, "connect": "nobody"}, {}, "connect: unknown agent nobody"),
    ({"instances": 2, "attrs": {"timeout": "1"}}, {}, "expected a number"),
    ({"instances": 2}, {"it2": {"type": "kvs"}}, "the name it2 of an instance is taken"),
    ({"instances": 2, "routes": {2: "kv"}}, {"kv": {"type": "kvs"}}, "also the id of an instance"),
])
def test_an_invalid_set_gets_one_error(service, settings, others, error):
    checked = service.run("check", service.define("members.Greeter", others, **settings))
    assert checked.returncode == 1 and (checked.stdout + checked.stderr).count(error) == 1


@pytest.mark.parametrize("methods, error", [
    (["f(self, m)"], "needs a dataclass, str or bytes as the annotation of m"),
    (["f(self)"], "must take a message"),
    (["append(self, m: str)"], "would replace ovid.Agent.append"),
    (["f(self, m: str)", "g(self, m: bytes)"], "takes the same messages as f"),
])
def test_an_invalid_handler_is_named(service, methods, error):
    (service.directory / "mine.py").write_text("import ovid\nclass A(ovid.Agent):\n" + "".join(
        f" @ovid.on\n def {each}: pass\n" for each in methods))
    with pytest.raises(ValueError, match=f"handler A.\\w+ {error}"):
        ovid.simulate(service.define("mine.A"), seeds=1)


@dataclass
class Addresses:
    ballot: tuple[int, int]
    leader: ovid.Peer | None
    votes: dict[ovid.Peer, int]


def test_a_peer_is_a_number_that_keeps_its_set_where_it_is_annotated():
    one, other = ovid.Peer(1, "node"), ovid.Peer(1, "client")
    assert one == 1 and one != other and len({one, other}) == 2 and f"{one} {one!r}" == "1 node1"
    assert pickle.loads(pickle.dumps(one)).name == copy.deepcopy(one).name == "node1"
    decoded = ovid.Payload(encode(Addresses((3, one), other, {one: 1, other: 2}))).decode(Addresses)
    assert repr(decoded) == "Addresses(ballot=(3, 1), leader=client1, votes={node1: 1, client1: 2})"
    with pytest.raises(ovid.DecodeError, match="annotated with Peer"):
        ovid.Payload(encode([one])).decode(list[ovid.Peer])
