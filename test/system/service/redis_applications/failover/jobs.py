"""A producer and a worker for redis_failover_test.py, on the library that the argument names."""
import contextlib
import itertools
import os
import select
import sys
import time

import redis
import redis.sentinel

SENTINELS = [("127.0.0.1", port) for port in (6381, 6382, 6383)]
client = redis.sentinel.Sentinel(SENTINELS).master_for("kv")


def job(number):
    os.write(1, b"done %d\n" % number)


def with_redis():
    client.xgroup_create("jobs", "workers", mkstream=True)

    def work():
        for position in ("0", ">"):  # first what a lost reply has left pending
            for _, entries in client.xreadgroup("workers", "one", {"jobs": position}, block=0):
                for name, fields in entries:
                    job(int(fields[b"number"]))
                    client.xack("jobs", "workers", name)

    return lambda number: client.xadd("jobs", {"number": number}), work


def with_rq():
    import rq
    queue = rq.Queue(connection=client)
    return (lambda number: queue.enqueue("jobs.job", number),
            lambda: rq.Worker([queue], connection=client).work(logging_level="ERROR"))


def with_celery():
    import celery
    app = celery.Celery(broker=";".join(f"sentinel://{host}:{port}" for host, port in SENTINELS))
    app.conf.update(broker_transport_options={"master_name": "kv"})
    return app.task(job).delay, lambda: app.worker_main(["worker", "--concurrency", "1"])


if __name__ == "__main__":
    add, work = globals()["with_" + sys.argv[1]]()
    if os.fork() == 0:
        for number in itertools.count():
            if select.select([0], [], [], 0.04)[0]:
                os._exit(0)
            with contextlib.suppress(Exception):  # then it is not acknowledged
                add(number)
                os.write(1, b"added %d\n" % number)
    while True:  # as a process manager would
        with contextlib.suppress(redis.RedisError):
            work()
        time.sleep(0.01)
