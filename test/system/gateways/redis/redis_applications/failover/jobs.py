"""A producer and a worker for redis_failover_test.py, on the library that the argument names."""
import contextlib
import itertools
import os
import re
import select
import sys
import time

import redis
import redis.sentinel

SENTINELS = [("127.0.0.1", port) for port in (6381, 6382, 6383)]
client = redis.sentinel.Sentinel(SENTINELS).master_for("kv")


def job(number):
    os.write(1, b"done %d\n" % number)


def report_pops():
    """Prints each pop of this process, and its reply."""
    send, read = redis.Connection.send_command, redis.Connection.read_response

    def send_command(self, *words, **options):
        send(self, *words, **options)
        self.is_popping = words[0] in ("BLPOP", "BRPOP")
        if self.is_popping:
            os.write(1, b"pop %d\n" % int(self.port))

    def read_response(self, *arguments, **options):
        was_popping, self.is_popping = getattr(self, "is_popping", False), False
        reply = read(self, *arguments, **options)
        if was_popping:
            found = re.search(rb"job-(\d+)", repr(reply).encode())
            os.write(1, b"took %b\n" % (found[1] if found else b""))
        return reply

    redis.Connection.send_command, redis.Connection.read_response = send_command, read_response


def repeat_bookkeeping():
    """Both libraries drop a job that they have received if the next command fails. Repeating that
    command leaves the pop as the only way to lose one."""
    def repeating(method):
        def call(self, *arguments, **options):
            queued = list(getattr(self, "command_stack", ()))
            while True:
                try:
                    return method(self, *arguments, **options)
                except redis.ConnectionError:
                    if arguments[:1] == ("SENTINEL MASTERS",):
                        raise  # so that the next sentinel is asked
                    self.command_stack = list(queued)
                    time.sleep(0.01)
        return call

    redis.Redis.execute_command = repeating(redis.Redis.execute_command)
    redis.client.Pipeline.execute = repeating(redis.client.Pipeline.execute)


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
    return (lambda number: queue.enqueue("jobs.job", number, job_id=f"job-{number}"),
            lambda: rq.Worker([queue], connection=client).work(logging_level="ERROR"))


def with_celery():
    import celery
    app = celery.Celery(broker=";".join(f"sentinel://{host}:{port}" for host, port in SENTINELS))
    app.conf.update(broker_transport_options={"master_name": "kv"})
    task = app.task(job)
    return (lambda number: task.apply_async([number], task_id=f"job-{number}"),
            lambda: app.worker_main(["worker", "--concurrency", "1"]))


if __name__ == "__main__":
    add, work = globals()["with_" + sys.argv[1]]()
    pause = 0.15 if sys.argv[1] == "rq" else 0.04  # RQ forks for each job
    if os.fork() == 0:
        for number in itertools.count():
            if select.select([0], [], [], pause)[0]:
                os._exit(0)
            with contextlib.suppress(Exception):  # then it is not acknowledged
                add(number)
                os.write(1, b"added %d\n" % number)
    if sys.argv[1] != "redis":
        report_pops()
        repeat_bookkeeping()
    while True:  # as a process manager would
        with contextlib.suppress(redis.RedisError):
            work()
        time.sleep(0.01)
