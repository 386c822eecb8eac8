"""A schedule: a report goes out each day at nine, local time, until its last day or `cancel`."""
from datetime import date, datetime, time, timedelta
from typing import Iterator
from zoneinfo import ZoneInfo

import ovid

ZONE = ZoneInfo("Europe/Berlin")


@ovid.task(timeout=60, fake=[None])
def publish(task: ovid.Task, report: str, day: date) -> None:
    print(f"The report {report} for {day}", flush=True)


class Report(ovid.Workflow):
    published: int = 0  # Fields survive a restart.

    @ovid.public
    async def schedule(self, day: date, last: date) -> int:
        """The result is the number of reports. Those for past days go out at once."""
        if day > last:
            return self.published
        await self.sleep(datetime.combine(day, time(9), ZONE))
        await self.run(publish, self.key, day)
        self.published += 1
        # A loop would add two entries to the journal each day. A restart empties it.
        return self.restart(day + timedelta(days=1), last)

    @ovid.query
    def count(self) -> int:
        return self.published


def workload(caller: ovid.Caller) -> Iterator[bytes]:
    yield caller.call(Report.schedule, "sales", date(2031, 3, 29), date(2031, 3, 31))
    yield caller.call(Report.cancel, "sales")


@ovid.invariant
def no_day_is_repeated(world: ovid.World) -> None:
    assert world.entities(Report)["sales"].published <= 3
