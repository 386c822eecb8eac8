"""An application for the tests of streams. Its query and its task use files beside this one."""
import pathlib
import time

import ovid

RUNS = pathlib.Path(__file__).with_name("runs")
HELD = pathlib.Path(__file__).with_name("held")


@ovid.task(timeout=3600, fake=[None])
def hold(task: ovid.Task) -> None:
    """Creates a file, and runs until the test has deleted it."""
    HELD.touch()
    while HELD.exists():
        time.sleep(0.02)


class Gauge(ovid.Entity):
    count: int = 0

    @ovid.public
    def add(self) -> int:
        self.count += 1
        return self.count

    @ovid.public
    def start_holding(self) -> None:
        self.run(hold)

    @ovid.query
    def value(self) -> int:
        return self.count

    @ovid.query
    def large(self) -> tuple[int, str]:
        return self.count, "x" * 900_000

    @ovid.query
    def positive(self) -> int:
        """Each run appends the count that it has seen to a file."""
        with RUNS.open("a") as runs:
            runs.write(f"{self.count}\n")
        if self.count == 0:
            raise ovid.NotYet
        return self.count

    @ovid.query
    def is_past(self, moment: float) -> bool:
        return self.unix_time >= moment

    @ovid.query
    def edition(self) -> str:
        return "first\u2028édition"

    @ovid.public
    def stall(self) -> None:
        """Creates a file, and blocks the application until the test has deleted it."""
        HELD.touch()
        while HELD.exists():
            time.sleep(0.02)


class Archive(ovid.Entity):
    pages: ovid.Table[int, str]

    @ovid.public
    def fill(self) -> None:
        for number in range(25):
            self.pages[number] = "x" * 20_000


class Vigil(ovid.Workflow):
    @ovid.public
    async def keep(self) -> None:
        await self.sleep(3600)
