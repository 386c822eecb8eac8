"""Runs searches and simulations, and has the sources that several tests search."""
import os
import pathlib
import subprocess
import sys

import ovid
import pytest
import support

HERE = pathlib.Path(__file__).parent
SERVICE = 'name = "s"\nboxes.a = "127.0.0.1:5401"\nagents.shop = { type = "python:shop" }\n'
BANK = """
class FakeBank(ovid.Fake):
    log: list[str] = []

    def write(self, entry: str) -> int:
        self.log.append(entry)
        return len(self.log)

    def has(self, entry: str) -> bool:
        return entry in self.log

bank = ovid.outside(object, fake=FakeBank)
"""
ONE_SEED = "--seeds 1..1 --seconds 4 --faults none --no-shrink"
ALL_END = """
@ovid.at_end
def all_end(world):
    assert not any(each.is_open for each in world.all(Flow))
"""


def written(tmp_path, text, name="service.toml"):
    (tmp_path / name).write_text(text)
    return tmp_path / name


def start(*arguments):
    return subprocess.Popen(
        [sys.executable, "-m", "ovid", "explore", *map(str, arguments)], text=True,
        env=os.environ | {"PYTHONPATH": f"{os.environ['PYTHONPATH']}:{HERE}"},
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def failure_of(*arguments, **options):
    """The search is exhaustive by default, so that no time limit can hide the failure."""
    options.setdefault("exhaustive", not options.keys() & {"walks", "replay"})
    with pytest.raises(ovid.SimulationFailure) as caught:
        ovid.explore(*arguments, **options)
    return caught.value


def box(body, before=""):
    """Returns an application whose only public method, `poke`, has this body."""
    return f"""
{before}
class Box(ovid.Entity):
    count: int = 0

    def got(self, value: int) -> None:
        self.count = 10 * self.count + value

    def failed(self, reason: str) -> None:
        self.count = -1

    def fail(self) -> None:
        raise KeyError("boom")

    def refuse(self) -> None:
        raise ovid.Refused("no")

    def forget(self) -> None:
        self.delete()

    @ovid.public
    def poke(self) -> None:
        {body}

def workload(caller):
    yield caller.call(Box.poke, "a")
"""


def final_counts(service, body, before="", **options):
    """Returns the values of Box/a's count in all states without pending work."""
    log = service().with_name("counts")
    check = f"""
@ovid.invariant
def note(world):
    if world.calls_to(Box.poke) and not (world.messages() or world.timers() or world.tasks()):
        with open({str(log)!r}, "a") as file:
            print(getattr(world.entities(Box).get("a"), "count", None), file=file)
"""
    log.write_text("")
    found = ovid.explore(service(box(body, before), check), exhaustive=True, calls=1, **options)
    assert found.complete
    return set(map(eval, log.read_text().split()))


def line_of(file, text):
    return next(number for number, line in
                enumerate(file.with_name("shop.py").read_text().splitlines(), 1) if text in line)


def sim(file, options):
    done = subprocess.run([support.OVID, "sim", file, *options.split()], text=True,
                          capture_output=True, timeout=10 * support.TIMEOUT)
    return done.returncode, done.stdout + done.stderr


def flow(body, rest="", retention=""):
    return f"""
class Flow(ovid.Workflow{retention}):
    @ovid.public
    async def go(self{rest}) -> None:
        {body}

    @ovid.signal
    def poke(self) -> None:
        pass
"""
