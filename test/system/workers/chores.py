"""An application whose tasks misbehave, for workers_test.py."""
import os
import pathlib
import subprocess  # noqa: F401
import sys  # noqa: F401
import time

import ovid

EDITION = "first"


def wait_for(name: str) -> None:
    while not pathlib.Path(name).exists():
        time.sleep(0.02)


@ovid.task(timeout=50)
def evaluate(task: ovid.Task, expression: str) -> str:
    return str(eval(expression))


@ovid.task(timeout=0.2, concurrency=256)
def hang(task: ovid.Task, expression: str) -> None:
    eval(expression)


def refuse(reason: str) -> None:
    raise ovid.Refused(reason)


def open_descriptors() -> list[int]:
    return [each for each in range(256) if os.path.lexists(f"/proc/self/fd/{each}")]


class Chore(ovid.Entity):
    results: list[str] = []

    @ovid.public
    def start(self, expression: str) -> None:
        self.run(evaluate, expression).then(self.note).otherwise(self.note_refusal)

    @ovid.public
    def start_hanging(self, expression: str, count: int) -> None:
        for _ in range(count):
            self.run(hang, expression)

    @ovid.public
    def tell(self, keys: list[str], text: str) -> None:
        for key in keys:
            self.send(Chore.note, key, text)

    def note(self, text: str) -> None:
        assert text != "poison"
        self.results.append(text)

    def note_refusal(self, reason: str) -> None:
        self.results.append(f"refused: {reason}")

    @ovid.query
    def noted(self, count: int) -> list[str]:
        if len(self.results) < count:
            raise ovid.NotYet
        return self.results
