"""The clients of the soak, and the ledger that they keep of their replies."""
import asyncio
import collections
import functools
import itertools
import time

import ovid

from bank import APPROVAL_SECONDS, Account, Order, is_declined
from support import wait_until

SAVERS = [f"saver-{number}" for number in range(8)]
TRADERS = [f"trader-{number}" for number in range(50)]
CLIENTS = 6
MAX_OPEN_ORDERS = 200


def savings(deposits):
    """Returns the totals of a saver, who deposits 1, 2, 3 cents and so on."""
    return deposits, deposits * (deposits + 1) // 2


class Customers:
    """Every call must succeed within half of `lifetime`, so that no retry outlives its key."""

    def __init__(self, random, rate, lifetime, stopping):
        self.random, self.rate, self.stopping = random, rate, stopping
        self.patience = lifetime / 2
        self.ledger = dict.fromkeys(SAVERS + TRADERS, (0, 0))
        self.paid = set()
        self.counts = collections.Counter()
        self.streamed = dict.fromkeys(SAVERS, (0, 0))
        self.clients = []
        self.abort = lambda: None

    async def run(self, addresses, token):
        """Keeps up the load until `stopping` is set, and then awaits the open orders."""
        self.abort = functools.partial(asyncio.get_running_loop().call_soon_threadsafe,
                                       asyncio.current_task().cancel)
        clients = [ovid.connect_async(addresses, token=token) for _ in range(CLIENTS)]
        self.clients = [client.with_options(timeout=self.patience) for client in clients]
        try:
            async with asyncio.TaskGroup() as tasks:
                for saver in SAVERS:
                    saving = tasks.create_task(self._save(saver))
                    tasks.create_task(self._watch(saver, saving))
                slots = asyncio.Semaphore(MAX_OPEN_ORDERS)
                async for number in self._paced(self.rate):
                    await slots.acquire()
                    order = tasks.create_task(self._order(f"order-{number}"))
                    order.add_done_callback(lambda _: slots.release())
        finally:
            self.abort = lambda: None
            for client in clients:
                await client.close()

    def await_streams(self):
        """Waits until the streams have caught up. Otherwise the next fault could revive one."""
        ledger = dict(self.ledger)
        wait_until(lambda: all(self.streamed[saver] >= ledger[saver] for saver in SAVERS),
                   "the streams to catch up")

    async def _paced(self, rate):
        for number in itertools.count(1):
            if self.stopping.is_set():
                return
            due = time.monotonic() + self.random.expovariate(rate)
            yield number
            await asyncio.sleep(due - time.monotonic())

    def _client(self, **options):
        return self.random.choice(self.clients).with_options(**options)

    def _post(self, account, cents):
        postings, balance = self.ledger[account]
        self.ledger[account] = postings + 1, balance + cents

    async def _save(self, saver):
        async def deposit(cents):
            once = self._client(idempotency_key=str(cents))
            reply = await once.call(Account.post, saver, cents)
            assert reply == cents, f"deposit {cents} of {saver} has become posting {reply}"

        recent = collections.deque()
        async for number in self._paced(4 * self.rate / len(SAVERS)):
            recent.append((time.monotonic(), number))
            await deposit(number)
            self._post(saver, number)
            self.counts["deposits"] += 1
            while recent and recent[0][0] < time.monotonic() - 0.9 * self.patience:
                recent.popleft()
            if recent and number % 4 == 0:
                await deposit(self.random.choice(recent)[1])
                self.counts["repeated deposits"] += 1

    async def _watch(self, saver, saving):
        """One stream lasts for the whole run. It must never go back, and must reach the end."""
        changed = time.monotonic()
        async with self._client().stream(Account.totals, saver) as stream:
            while not (saving.done() and self.streamed[saver] == self.ledger[saver]):
                latest = self.streamed[saver]
                try:
                    totals = await stream.next(timeout=5)
                except TimeoutError:
                    assert time.monotonic() < changed + 2 * self.patience, \
                        f"the stream of {saver} has stalled at {latest}"
                    continue
                assert latest <= totals == savings(totals[0]), \
                    f"the stream of {saver} gave {totals} after {latest}"
                self.streamed[saver], changed = totals, time.monotonic()
                self.counts["streamed results"] += 1

    async def _order(self, key):
        payer, payee = self.random.sample(TRADERS, 2)
        cents = self.random.randrange(1, 10**9)  # Two errors will not cancel each other out.
        action = self.random.choices([Order.approve, Order.cancel, None], [8, 1, 1])[0]
        began = time.monotonic()
        await self._client().call(Order.place, key, payer, payee, cents)
        if action:
            await asyncio.sleep(self.random.random())
            await self._client().call(action, key)
        expected = {{Order.approve: "Refused" if is_declined(cents) else "Paid",
                     Order.cancel: "Cancelled", None: "TimedOut"}[action]}
        if time.monotonic() - began >= APPROVAL_SECONDS:
            expected.add("TimedOut")
        outcome = await self._outcome(key)
        assert outcome in expected, f"{key} has ended as {outcome}, and not as one of {expected}"
        assert outcome != "TimedOut" or time.monotonic() - began >= APPROVAL_SECONDS, \
            f"{key} has timed out early"
        self._post(payer, -cents)
        self._post(payee if outcome == "Paid" else payer, cents)
        if outcome == "Paid":
            self.paid.add(key)
        self.counts[f"orders ({outcome})"] += 1

    async def _outcome(self, key):
        if self.random.random() < 0.5:
            return await self._client(wait=2 * self.patience).result(Order.place, key)
        self.counts["short streams"] += 1
        async with self._client().stream_by_name("Order", key, "result") as stream:
            return await stream.next(timeout=2 * self.patience)
