import pathlib
import shutil
import time

import ovid
import pytest
from support.seeds import reach


@pytest.fixture
def define(service):
    shutil.copy(pathlib.Path(__file__).with_name("leases.py"), service.directory)
    return service.define


@pytest.mark.parametrize("replicas", [1, 3])
def test_leases_end_in_a_simulation_with_wrong_clocks(define, replicas):
    @ovid.at_end
    def a_lease_is_taken_again(world):
        taken = [call.request.text.split()[1] for call in world.calls if call.reply
                 and call.request.text.startswith("take") and call.reply.text.startswith("free")]
        assert len(taken) > len(set(taken))

    file = define("leases.Leases", replicas=replicas)
    reach({"time used while a box has a wrong clock"}, lambda seeds: ovid.simulate(
        file, seeds=seeds, faults=["drift", "pause"], invariants=[a_lease_is_taken_again],
        options=["--coverage"]), seeds=4)


def test_an_agent_keeps_its_own_attributes_of_these_names(define):
    @ovid.at_end
    def replies_are_its_own(world):
        assert {call.reply.text for call in world.calls if call.reply} == {"mine"}

    ovid.simulate(define("leases.OwnNow", attrs={"now": 0, "step": 1}), seeds=1, faults="none",
                  seconds=8, invariants=[replies_are_its_own])


def test_real_boxes_have_the_time(service):
    file = service.define("Evaluator", replicas=3)
    service.start_all()
    client = service.enter_context(ovid.Client(file))
    client.call("it", "self.now")
    before = time.time()
    first, unix_time = client.call("it", "[self.now, self.unix_time] # read").decode(list[float])
    second = client.call("it", "self.now").decode(float)
    assert before - 0.001 <= unix_time <= time.time()
    assert 0 <= second - first <= time.time() - before + 0.001
