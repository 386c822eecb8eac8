"""The workload of `chaos.py locks`: clients of all boxes contend for a lock, and pass jobs through
a queue. All run on one machine, so they share a monotonic clock."""
import collections
import time

from support import has_scripts
from support.chaos.clients import RepeatingClients
from support.resp import ReplyError

LEASE_S = 1.5
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"
QUEUE = "{jobs}queue"


class LocksAndJobs(RepeatingClients):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.holdings = []  # (from, until, token)
        self.pushes = {}  # by job: True if acknowledged, False if refused, None if unknown
        self.taken = []  # (job, list)

    def steps(self):
        return self.hold_lock, self.push_job, self.take_job

    def hold_lock(self, client, box, rng):
        """The lease counts from the request. Every other holder lets it run out, and without
        scripts all do."""
        token, asked = f"{box}{next(self.numbers)}", time.monotonic()
        if not client("SET", "lock", token, "NX", "PX", int(LEASE_S * 1000)):
            return
        granted, until = time.monotonic(), asked + LEASE_S
        releases = rng.random() < 0.5 and has_scripts()
        if releases:
            self.stopping.wait(rng.uniform(0, 0.2))
            until = min(until, time.monotonic())
        if granted < until:
            self.holdings.append((granted, until, token))
        if releases:
            client("EVAL", RELEASE, 1, "lock", token)

    def push_job(self, client, _box, _rng):
        job = str(next(self.numbers))
        self.pushes[job] = None
        reply, = client.pipeline([("LPUSH", QUEUE, job)])
        if not isinstance(reply, ReplyError):
            self.pushes[job] = True
            return
        if not str(reply).startswith("TIMEOUT"):
            self.pushes[job] = False
        raise reply

    def take_job(self, client, box, _rng):
        if job := client("BLMOVE", QUEUE, "{jobs}" + box, "RIGHT", "LEFT", 5):
            self.taken.append((job, "{jobs}" + box))

    def check(self):
        holdings = sorted(self.holdings)
        for earlier, later in zip(holdings, holdings[1:]):
            assert earlier[1] <= later[0], f"two holders of the lock: {earlier} and {later}"
        names = [QUEUE, *("{jobs}" + box for box in self.gateways)]
        with self.connect(next(iter(self.gateways))) as client:
            lists = client.pipeline(
                [("MULTI",), *(("LRANGE", name, 0, -1) for name in names), ("EXEC",)])[-1]
        places = collections.defaultdict(list)
        for name, jobs in zip(names, lists):
            for job in jobs:
                places[job].append(name)
        assert places.keys() <= self.pushes.keys(), "a job that nobody pushed"
        for job, pushed in self.pushes.items():
            assert len(places[job]) in {True: [1], False: [0], None: [0, 1]}[pushed], \
                f"job {job} (acknowledged: {pushed}) is in {places[job]}"
        assert len(dict(self.taken)) == len(self.taken), "a job went to two clients"
        for job, name in self.taken:
            assert places[job] == [name], f"job {job} was moved to {name}, but is in {places[job]}"
        assert holdings and self.taken, "no lock or no job was ever taken"
        print(f"locks: {len(holdings)} holders, one at a time\n"
              f"jobs: {len(self.pushes)} pushed, {len(self.taken)} taken, each in one list")
