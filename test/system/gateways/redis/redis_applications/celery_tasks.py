"""Celery, with the store as its broker and its result backend. The argument is a timeout."""
import sys

import celery
from celery.contrib.testing.worker import start_worker

TIMEOUT = int(sys.argv[1])
app = celery.Celery("tasks", broker="redis://127.0.0.1:6381/0", backend="redis://127.0.0.1:6382/1")


@app.task(name="total")
def total(numbers):
    return sum(numbers)


with start_worker(app, perform_ping_check=False, shutdown_timeout=TIMEOUT):
    assert total.delay([1, 2]).get(timeout=TIMEOUT) == 3
    assert celery.chord(total.s([i, i]) for i in range(5))(total.s()).get(timeout=TIMEOUT) == 20
    assert app.control.ping(timeout=TIMEOUT, limit=1), "remote control uses Pub/Sub"
