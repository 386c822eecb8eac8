"""redis-py's Lock and transaction, from clients of different boxes. The argument is a timeout."""
import concurrent.futures
import sys

import redis

TIMEOUT = int(sys.argv[1])
clients = [redis.Redis("127.0.0.1", port) for port in (6381, 6382, 6383)]
with clients[0].lock("lock", timeout=TIMEOUT) as lock:
    assert not clients[1].lock("lock").acquire(blocking=False)
    assert lock.extend(TIMEOUT) and lock.reacquire() and lock.owned()
assert clients[1].lock("lock", timeout=0.05).acquire(blocking=False)
assert clients[2].lock("lock").acquire(blocking_timeout=TIMEOUT / 2), "the lease ends"


def increment(pipeline):
    value = int(pipeline.get("counter") or 0)
    pipeline.multi()
    pipeline.set("counter", value + 1)


with concurrent.futures.ThreadPoolExecutor(3) as threads:
    list(threads.map(lambda client: client.transaction(increment, "counter"), clients * 10))
assert clients[0].get("counter") == b"30"
