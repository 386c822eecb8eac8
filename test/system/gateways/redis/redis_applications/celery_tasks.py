"""Celery, with the store as its broker and its result backend."""
import celery
from celery.contrib.testing.worker import start_worker

app = celery.Celery("tasks", broker="redis://127.0.0.1:6381/0", backend="redis://127.0.0.1:6382/1")


@app.task(name="total")
def total(numbers):
    return sum(numbers)


with start_worker(app, perform_ping_check=False, shutdown_timeout=60):
    assert total.delay([1, 2]).get(timeout=60) == 3
    assert celery.chord(total.s([i, i]) for i in range(5))(total.s()).get(timeout=60) == 20
    assert app.control.ping(timeout=60, limit=1), "remote control uses Pub/Sub"
