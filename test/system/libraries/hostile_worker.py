"""Checks that a worker's reply depends only on its request, whatever the worker has cached.

Between the requests of a workflow, the worker gets others whose outcomes are discarded. Each reply
must equal that of a reference worker, which never sees the same key twice.
"""
import ast
import collections
import random
import re
from collections.abc import Callable, Sequence
from typing import Any

from hosts import FEATURES, Process
from table import Fields

# Takes the name of a reply's member, its value and that of the reference. Accepts their difference.
Excuse = Callable[[str, Any, Any], bool]
# A value or a label of random_workflows.py. Another letter gives a text of the same length.
LETTER = re.compile(r'(?<=[" ~])[abx](?=["~])')
OTHER_LETTER = {"a": "b", "b": "a", "x": "y"}
# The share of requests that a new reference answers, because a cache may not go by the key.
FRESH_SHARE = 0.0005


def _ask(process: Process, request: Fields, suffix: str) -> Callable[[], Fields]:
    """Sends the request for a key with that suffix. The result waits for the reply."""
    sent = process.send(**request | {"entity_key": request["entity_key"] + suffix})

    def reply() -> Fields:
        fields = process.receive(sent)
        del fields["id"]
        if suffix and suffix in (text := repr(fields)):
            return ast.literal_eval(text.replace(suffix, ""))
        return fields
    return reply


def _difference(name: str, seen: Any, expected: Any) -> str:
    one, other = repr(seen), repr(expected)
    at = next(at for at in range(len(one) + 1) if one[at:at + 1] != other[at:at + 1])
    start = max(at - 200, 0)
    return f"{name} from {start} on: {one[start:]:.1000}\nin the reference: {other[start:]:.1000}"


def _compare(request: Fields, seen: Fields, expected: Fields,
             is_excused: Excuse = lambda *_: False) -> None:
    members = ((name, seen.get(name), expected.get(name)) for name in sorted(seen | expected))
    if found := [_difference(*each) for each in members
                 if each[1] != each[2] and not is_excused(*each)]:
        raise AssertionError("\n".join(["a reply differs from the reference:", *found,
                                        f"the request: {request!r:.4000}"]))


class HostileWorker(Process):
    """A handler worker, with the reference that checks it."""

    def __init__(self, command: Sequence[Any], reference: Sequence[Any], seed: int,
                 is_excused: Excuse) -> None:
        super().__init__(command)
        self._greeted(self)
        self._reference_command, self._is_excused = reference, is_excused
        self._reference = self._greeted(Process(reference))
        self._draw = random.Random(seed)
        # The latest requests and their replies, also of earlier workflows, which had the same key.
        self._history: collections.deque[tuple[Fields, Fields]] = collections.deque(maxlen=100)

    @staticmethod
    def _greeted(process: Process) -> Process:
        hello = Process.ask(process, type="hello", protocol=1, role="handlers", features=FEATURES)
        assert "error" not in hello, hello
        return process

    def close(self) -> None:
        self._reference.close()
        super().close()

    def ask(self, **request: Any) -> Fields:
        has_journal = '"journal"' in (request["state"] or "")
        while self._history and self._draw.random() < (0.3 if has_journal else 0.05):
            self._draw.choice((self._repeat, self._branch, self._branch))(request)
        self._history.append((request, reply := self._checked(request)))
        return reply

    def _repeat(self, _: Fields) -> None:
        """Repeats some earlier requests in their order, possibly as those of another workflow."""
        draw, count = self._draw, len(self._history)
        start = max(count - draw.choice((1, 1, 2, 5, draw.randint(1, count))), 0)
        suffix = draw.choice(("", "", "-other-"))
        for request, reply in list(self._history)[start:start + 2]:
            _compare(request, _ask(self, request, suffix)(), reply)

    def _branch(self, request: Fields) -> None:
        """Runs this step or the previous one with other values, and may go on from its outcome."""
        draw = self._draw
        step = draw.choice((request, self._history[-1][0]))
        if draw.random() < 0.2:
            step = step | {"type": "handle", "cause": "call", "method": "tell", "choices": [],
                           "arguments": '["a"]', "now": 0, "unix_time": 0}
        texts = {name: step.get(name) or "" for name in ("arguments", "state")}
        name = "arguments" if LETTER.search(texts["arguments"]) and draw.random() < 0.6 else "state"
        # Another label in the stored script acts like changed code, which the journal contradicts.
        if found := list(LETTER.finditer(text := texts[name])):
            at = draw.choice(found).start()
            step = step | {name: text[:at] + OTHER_LETTER[text[at]] + text[at + 1:]}
        if (state := self._checked(step).get("state")) and draw.random() < 0.5:
            version = request["state_version"] or 1
            self._checked(request | {"state": state, "state_version": version})

    def _checked(self, request: Fields) -> Fields:
        if self._draw.random() < FRESH_SHARE:
            self._reference.close()
            self._reference = self._greeted(Process(self._reference_command))
        seen = _ask(self, request, "")
        expected = _ask(self._reference, request, f"-unique-{self._last_id}-")
        _compare(request, reply := seen(), expected(), self._is_excused)
        return reply
