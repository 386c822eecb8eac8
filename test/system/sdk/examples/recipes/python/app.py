"""Uses the modules that recipes_test.py takes from the manual."""
import orm  # noqa: F401
import ovid
import reporting  # noqa: F401
from database import record
from logs import log
from mysite.models import Row


@ovid.task(timeout=60, fake=[None])
def save(task: ovid.Task, sale: str) -> None:
    Row.objects.get_or_create(id=sale)


@ovid.task(timeout=60, fake=[None])
async def save_async(task: ovid.Task, sale: str) -> None:
    await Row.objects.aget_or_create(id=sale)


@ovid.task(timeout=60, fake=[None])
def charge(task: ovid.Task) -> None:
    if task.attempt == 1:
        raise ConnectionError("no route")
    log.info("paid", cents=500)


class Sale(ovid.Entity):
    @ovid.public
    def pool(self) -> None:
        self.run(record, self.key)

    @ovid.public
    def django(self) -> None:
        self.run(save, self.key)

    @ovid.public
    def django_async(self) -> None:
        self.run(save_async, self.key)

    @ovid.public
    def pay(self) -> None:
        log.info("paying")
        self.run(charge)

    @ovid.public
    def price(self) -> None:
        raise LookupError("no price")


@ovid.story
def sell(caller: ovid.StoryCaller) -> None:
    caller.call(Sale.pool, "1")
    caller.call(Sale.pay, "1")
