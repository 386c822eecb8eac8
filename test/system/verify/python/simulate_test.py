import os
import pathlib
import signal
import subprocess
import sys

import ovid
import pytest
from support import TIMEOUT, wait_until

QUICK = {"seeds": 1, "faults": "none", "seconds": 8}


def failure_of(file, **options):
    with pytest.raises(ovid.SimulationFailure) as caught:
        ovid.simulate(file, **{**QUICK, **options})
    return caught.value


@ovid.invariant
def few_rolls(world):
    assert all(dice.rolls < 3 for dice in world.agents.values()), "too many"


def test_a_failure_has_a_diagram_and_a_replay_that_stops_at_breakpoints(service):
    file = service.define("Dice", replicas=3)
    file = file.rename(file.with_name("it's a file.toml"))
    failure = failure_of(file, invariants=[few_rolls], seeds="7", faults="all")
    assert failure.seed == 7 and "<html" in failure.diagram.read_text()
    for part in ("too many", "faults needed, 0 of", "in few_rolls", str(failure.diagram)):
        assert part in str(failure)
    recording = failure.diagram.with_suffix(".ovr")
    for command in (failure.replay, f"{failure.replay.split()[0]} ovid replay {recording}"):
        replay = subprocess.run(command, shell=True, input="p self.rolls + 41\nq\n", text=True,
                                capture_output=True, timeout=TIMEOUT)
        assert "(Pdb) 42" in replay.stderr and "rolling" in replay.stderr


def test_an_exception_shows_only_the_users_frames(service):
    text = str(failure_of(service.define("Evaluator"), workloads={"it": lambda _: ["1 / 0"]}))
    assert "ZeroDivisionError" in text and "message.reply(eval(" in text and "_host" not in text


def test_a_workload_that_raises_or_a_worker_that_exits_fails_the_campaign(service):
    file = service.define("Evaluator")
    assert "KeyError" in str(failure_of(file, workloads={"it": lambda _: {}[0]}))
    assert "status 9" in str(failure_of(file, invariants=[lambda _: os._exit(9)]))


@pytest.mark.parametrize("use", [lambda it: it.send(1, ""), lambda it: it.kept.randrange(6)])
def test_an_agent_and_its_generator_raise_between_steps(service, use):
    failure = failure_of(service.define("Evaluator"),
                         workloads={"it": lambda _: ["setattr(self, 'kept', self.random)"]},
                         invariants=[ovid.at_end(lambda world: use(world.agents["it"]))])
    assert "StepError" in str(failure)


def test_closures_can_drive_and_check_a_cpp_agent(service):
    file, value = service.define("Dice", {"kv": {"type": "kvs"}}), "blue"

    def workload(caller):
        while True:
            yield from (f"put colour {value}", "get colour")

    def never_read(world):
        assert not any(value in reply for reply in world.replies)

    assert "never_read" in str(
        failure_of(file, workloads={"kv": workload}, invariants=[ovid.at_end(never_read)]))


@pytest.mark.parametrize("source, replicas",
                         [("random", 1), ("clock", 1), ("module", 1), ("random", 3)])
def test_nondeterminism_is_named_with_its_first_step(service, source, replicas):
    failure = failure_of(service.define("Dice", attrs={"source": source}, replicas=replicas))
    assert "it (subjects.Dice) is not deterministic: its step 2 (on_message)" in str(failure)


def test_the_seeded_generator_agrees_on_all_replicas_and_workers(service):
    file = service.define("Dice", replicas=3)
    fresh = ovid.at_end(lambda world: len(set(world.replies)) == len(world.replies))
    reports = {ovid.simulate(file, seeds=8, invariants=[fresh], options=["--jobs", jobs])
               for jobs in "12"}
    assert len(reports) == 1 and "rolling" not in reports.pop()


def test_invariants_never_see_a_replica_that_lags_behind_the_replies(service):
    def up_to_date(world):
        for call in world.calls[-3:]:
            for shard in world.agents.values():
                count = shard.counts.get(call.request.text[4:])
                assert count is None or count >= call.reply.decode(int)

    file = service.define("counters.Counters", shards=2, replicas=3)
    assert "up_to_date" in ovid.simulate(file, seeds=20, invariants=[up_to_date])


def test_invariants_see_every_shard(service):
    both = ovid.at_end(lambda world: sorted(world.agents) == ["it", "it/shard2"])
    file = service.define("counters.Counters", shards=2, replicas=3)
    assert "each_add_counts_once" in ovid.simulate(file, invariants=[both], **QUICK)


@pytest.mark.parametrize("options, error", [
    ({"faults": ["flood"]}, "flood"), ({"seeds": 0}, "at least one"),
    ({"workloads": {"typo": lambda _: []}}, "unknown agent typo"),
])
def test_invalid_arguments_are_no_failures(service, options, error):
    with pytest.raises(ValueError, match=error):
        ovid.simulate(service.define("Dice"), **options)


def test_a_campaign_shows_progress_and_obeys_ctrl_c(service):
    def children(pid):
        return pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()

    script = (f"import os, ovid, signal; os.login_tty(0)\n"
              f"signal.signal({signal.SIGINT}, signal.default_int_handler)\n"
              f"ovid.simulate({str(service.define('Dice'))!r}, seeds=10**6)")
    terminal, theirs = os.openpty()
    with subprocess.Popen([sys.executable, "-c", script], stdin=theirs) as test:
        try:
            os.close(theirs)
            assert b" of 1000000 seeds" in os.read(terminal, 1000)
            workers = children(*children(test.pid))
            assert len(workers) == len(os.sched_getaffinity(0))
            os.write(terminal, b"\x03")
            assert test.wait(TIMEOUT) == -signal.SIGINT
            wait_until(lambda: not any(os.path.exists(f"/proc/{pid}/exe") for pid in workers),
                       "the workers to exit")
        finally:
            test.kill()
            os.close(terminal)
