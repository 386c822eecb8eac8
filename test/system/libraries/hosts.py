"""The two places in which the entity of a case lives: a library's sandbox, and its workers.

Each public method is a command of the table, and returns the fields that a step can expect. For the
entity, those are the end of its last handler, VIEW, `exists`, and the `delays` left to its timers.
A sandbox also has the `entries` of its fake ledger.

The commands that begin with `shelf` are for a second entity, which has tables. They return the
stored entries of its table `words`. A worker also has the numbers of the step's `reads` and
`writes`, and the names of the `tables` that have entries.

After the command `workflow`, the entity is the workflow `Flow`, which `call` starts. Its hidden
timers and sends are not in VIEW. It also has the keys of its open `calls`, and the text of what it
has `awaited` last. A worker also has its `record` without the checksums, the `hidden` sends so
far, and the `warnings` in its log.
"""
import contextlib
import dataclasses
import json
import math
import os
import socket
import subprocess
from collections.abc import Sequence
from typing import Any

from stored_tables import Reads, Tables, changed
from support import TIMEOUT
from table import FAILURES, Fields

FEATURES = ("cancel_tasks", "task_limits", "retry_after", "unstorable_results", "tables",
            "workflows")
LEVEL = 6
VIEW = ("notes", "log", "sends", "timers", "tasks")
ENTITY = {"entity_type": "Subject", "entity_key": "k"}
SHELF = {"entity_type": "Shelf", "entity_key": "k"}
FLOW = {"entity_type": "Flow", "entity_key": "k"}
PARENT = {"entity_type": "Flow", "entity_key": "p", "context": '[3,"x"]'}
PLAN = {"price": 9, "left": 1}
MARKERS = dict.fromkeys(("words", "numbers", "pairs"), "<table>")
ENDS = ("result", "refusal", "not_yet", "invalid", "error", "unstorable", "postponed")
TEXT_CHARACTERS_MAX = 2**20


class Process:
    """A child that exchanges lines of JSON at descriptor 3, as in the worker protocol."""

    def __init__(self, command: Sequence[Any], **environment: str) -> None:
        self._socket, theirs = socket.socketpair()
        self._socket.settimeout(TIMEOUT)
        self._lines = self._socket.makefile("rb")
        self._last_id = 0
        self._replies: dict[int, Fields] = {}
        self.reads: dict[int, Reads] = {}  # by the id of each request that may read tables
        with theirs:
            self._child = subprocess.Popen(["sh", "-c", 'exec "$@" 3<&0 <&-', "sh", *command],
                                           stdin=theirs, env=os.environ | environment)

    def send(self, **request: Any) -> int:
        self._last_id += 1
        self._socket.sendall(json.dumps({"id": self._last_id, **request}).encode() + b"\n")
        return self._last_id

    def receive(self, request_id: int) -> Fields:
        while request_id not in self._replies:
            line = self._lines.readline()
            assert line, "the process has exited"
            reply = json.loads(line.decode())
            assert reply["id"] not in self._replies, "a request has two replies"
            if "table_read" in reply:
                answer = self.reads[reply["id"]].answer(reply["table_read"])
                self.send(type="entries", id=reply["id"], **answer)
                continue
            self._replies[reply["id"]] = {k: v for k, v in reply.items() if v is not None}
        return self._replies.pop(request_id)

    def ask(self, **request: Any) -> Fields:
        return self.receive(self.send(**request))

    def close(self) -> None:
        self._lines.close()
        self._socket.close()
        self._child.kill()
        self._child.wait()


class Library:
    """The commands of one language's programs, and the processes that its cases share."""

    def __init__(self, worker: Sequence[Any], sandbox: Sequence[Any]) -> None:
        self.worker_command, self._sandbox_command = worker, sandbox
        self._processes: dict[str, Process] = {}
        self.description: Fields = {}

    def process(self, role: str) -> Process:
        if role not in self._processes:
            command = self._sandbox_command if role == "sandbox" else self.worker_command
            process = self._processes[role] = Process(command)
            if role != "sandbox":
                hello = process.ask(type="hello", protocol=1, role=role, features=FEATURES)
                assert "error" not in hello, hello
                # Python's worker sends no description, because its box imports the module.
                self.description = (hello if "tasks" in hello
                                    else self.process("sandbox").ask(type="describe"))
        return self._processes[role]

    def variant(self, name: str) -> list[Any]:
        """Returns the worker's command for a variant of the application; see Worker.hello."""
        return ["env", f"VARIANT={name}", *self.worker_command]

    def close(self) -> None:
        while self._processes:
            self._processes.popitem()[1].close()


def script(words: Sequence[str]) -> list[list[str]]:
    actions: list[list[str]] = [[]]
    for word in words:
        if word == ";":
            actions.append([])
        else:
            actions[-1].append(word)
    return list(filter(None, actions))


def shown(view: Fields) -> Fields:
    """Turns each pending item, which is a name and an argument, into a text such as "ring a".

    Go lists them for one name at a time, so only their order within a name is kept.
    """
    def text(name: str, argument: Any) -> str:
        return f"{name} {','.join(sorted(argument)) if isinstance(argument, dict) else argument}"

    return view | {field: [text(*each) for each in sorted(view[field], key=lambda each: each[0])]
                   for field in ("sends", "timers", "tasks")}


class Sandbox(contextlib.ExitStack):
    """Passes each command to the language's program that holds a real sandbox."""

    def __init__(self, library: Library) -> None:
        super().__init__()
        self._process = library.process("sandbox")
        self.given()

    def _ask(self, command: str, **more: Any) -> Fields:
        return shown(self._process.ask(type=command, **more))

    def given(self, *notes: str) -> Fields:
        """As a case's first command, gives the entity a state."""
        return self._ask("new", notes=notes, words={})

    def shelf_given(self, *words: str) -> Fields:
        """As a case's first command, gives the table `words` these keys and values."""
        return self._ask("new", notes=[], words={key: [value] for key, value
                                                 in zip(words[::2], words[1::2])})

    def workflow(self) -> Fields:
        """As a case's first command, makes the entity a `Flow`."""
        return self._ask("new", notes=[], words={}, workflow=True)

    def trap(self, name: str) -> Fields:
        """Starts one of the workflows in python/traps.py, apart from the case's entity."""
        return self._ask("trap", text=name, plan=PLAN)

    def tell(self, text: str) -> Fields:
        return self._ask("tell", text=text)

    def cancel(self) -> Fields:
        return self._ask("cancel")

    def result(self) -> Fields:
        return self._ask("result")

    def answer(self, key: str, result: str) -> Fields:
        """Ends the oldest open call to that key, which may have started a child."""
        return self._ask("answer", key=key, text=result)

    def deny(self, key: str, reason: str) -> Fields:
        return self._ask("deny", key=key, text=reason)

    def shelf(self, *words: str) -> Fields:
        return self._ask("shelf_call", script=script(words))

    def shelf_query(self, *words: str) -> Fields:
        return self._ask("shelf_query", script=script(words))

    def call(self, *words: str) -> Fields:
        return self._ask("call", script=script(words))

    def query(self, *words: str) -> Fields:
        return self._ask("query", script=script(words))

    def advance(self, seconds: str) -> Fields:
        return self._ask("advance", seconds=float(seconds))

    def finish(self, task: str, result: str, index: str = "0") -> Fields:
        part, _, count = result.partition("*")
        return self._ask("finish", task=task, text=part * int(count or 1), index=int(index))

    def refuse(self, task: str, reason: str, index: str = "0") -> Fields:
        return self._ask("refuse", task=task, text=reason, index=int(index))

    def give_up(self, task: str, error: str, index: str = "0") -> Fields:
        return self._ask("give_up", task=task, text=error, index=int(index))

    def post(self, way: str, index: str = "0") -> Fields:
        """Runs the body of the task `post`. `way` is `counted`, `lost` or `late`."""
        return self._ask(way, index=int(index))

    def cut_off(self, calls: str) -> Fields:
        return self._ask("cut_off", calls=int(calls))


@dataclasses.dataclass(eq=False)
class OpenTask:
    name: str
    arguments: str
    deadline: float
    continuations: Fields  # `then` and `otherwise`

    def is_cancelled_by(self, cancelled: Fields) -> bool:
        if (position := cancelled.get("position")) is not None:
            return bool(json.loads(self.continuations["then"]["context"])[0] == position)
        return (self.name, json.loads(self.arguments)) == (cancelled["name"],
                                                           json.loads(cancelled["arguments"]))


class Worker(contextlib.ExitStack):
    """Plays the box. It stores effects by the rules of agents/entities, but its time is virtual."""

    def __init__(self, library: Library) -> None:
        super().__init__()
        self._library = library
        self._own_processes: dict[str, Process] = {}
        self._attempts: dict[str, int] = {}  # the id of each request, by the case's name for it
        self._now = 0.0
        self._state: str | None = None
        self._log: list[str] = []
        self._sends: list[tuple[str, str]] = []
        self._timers: dict[tuple[str, str], float] = {}  # the deadlines
        self._tasks: list[OpenTask] = []
        self._code_version = 1
        self._shelf: Fields = {"state": None, "state_version": 0}
        self._tables: Tables = {}
        self._entity = ENTITY
        self._state_version = 0
        self._calls: list[Fields] = []  # the open ones
        self._hidden: list[list[Any]] = []  # each with the key, the method and the arguments
        self._warnings: list[str] = []
        self._awaited = ""
        self._level = LEVEL
        self._in_test = False
        self._pending: Fields = {}

    def _process(self, role: str) -> Process:
        return self._own_processes.get(role) or self._library.process(role)

    def _checked(self, reply: Fields) -> Fields:
        """Asserts what holds for every outcome, and parses its result."""
        assert len(reply.keys() & ENDS) == 1, f"{reply!r:.600} must have exactly one end"
        for name in reply.keys() & {*ENDS, "traceback"}:
            assert len(reply[name]) <= TEXT_CHARACTERS_MAX, f"the {name} is too long"
        json.dumps(reply, ensure_ascii=False).encode()  # A box rejects a lone surrogate.
        assert reply.get("error") != "" and reply.get("unstorable") != ""
        return reply | {"result": json.loads(reply.get("result", "null"))}

    def _viewed(self, reply: Fields) -> Fields:
        def argument(arguments: str) -> Any:
            return json.loads(arguments)[0]

        return reply | shown({
            "notes": json.loads(self._state)["notes"] if self._state else [],
            "exists": self._state is not None,
            "delays": sorted(deadline - self._now for deadline in self._timers.values()),
            "log": list(self._log),
            "sends": [(key, argument(arguments)) for key, arguments in self._sends],
            "timers": [(method, argument(arguments))
                       for method, arguments in sorted(self._timers, key=self._timers.__getitem__)
                       if not method.startswith("#")],
            "tasks": [(each.name, argument(each.arguments)) for each in self._tasks],
            "calls": [each["entity_key"] for each in self._calls], "awaited": self._awaited,
            "is_new_await": "awaited" in reply, "hidden": list(self._hidden),
            "warnings": list(self._warnings), "record": self._record()})

    def _record(self) -> Fields | None:
        record: Fields | None = json.loads(self._state or "{}").get("#workflow")
        for entry in (record or {}).get("journal", ()):
            if entry["kind"] in ("task", "call", "child", "send"):
                assert 0 <= entry.pop("sum", 0) < 2**32
        return record

    def _store(self, reply: Fields) -> None:
        self._awaited = reply.get("awaited", self._awaited)
        for each in reply.get("sends", ()):
            if each.get("context"):
                self._calls.append(each)
            elif each["method"].startswith("#"):
                self._hidden.append([each["entity_key"], each["method"],
                                     *json.loads(each["arguments"])])
            else:
                self._sends.append((each["entity_key"], each["arguments"]))
        for cancelled in reply.get("cancellations", ()):
            self._tasks = [each for each in self._tasks if not each.is_cancelled_by(cancelled)]
        for each in reply.get("tasks", ()):
            limit = self.describe(each["name"]).get("give_up_after") or math.inf
            self._tasks.append(OpenTask(each["name"], each["arguments"], self._now + limit, each))
        for each in reply.get("timers", ()):
            self._timers.pop((each["method"], each["arguments"]), None)
            if each.get("delay") is not None:
                self._timers[each["method"], each["arguments"]] = self._now + max(each["delay"], 0)
        if reply.get("deletes"):
            self._state, self._timers = None, {}
            for task in self._tasks:
                task.continuations = {}
        else:
            self._state, self._state_version = reply["state"], self._code_version

    def event(self, cause: str, method: str, arguments: str, **more: Any) -> Fields:
        """Runs any handler, with arguments as they arrive or as they are stored."""
        reply = self._checked(self._process("handlers").ask(
            type="handle", cause=cause, **self._entity, method=method, arguments=arguments,
            state=self._state, state_version=self._state_version if self._state else 0, choices=[],
            now=self._now, unix_time=self._now, level=self._level, in_test=self._in_test,
            **self._pending, **more))
        self._warnings += [each["text"] for each in reply.get("log", ())
                           if each["severity"] == "warning"]
        self._log += [each["text"] for each in reply.get("log", ()) if each["severity"] == "info"]
        if reply.keys() & ENDS == {"result"}:
            if cause == "query":
                assert not any(map(reply.get, ("deletes", "sends", "timers", "tasks",
                                               "cancellations"))), "a query has effects"
            else:
                self._store(reply)
        return self._viewed(reply)

    def given(self, *notes: str) -> Fields:
        return self.stored(json.dumps({"notes": notes}))

    def stored(self, state: str) -> Fields:
        """Replaces the state, as code of version 1 has stored it."""
        self._state, self._state_version = state, 1
        return self._viewed({})

    def workflow(self) -> Fields:
        self._entity = FLOW
        return self._viewed({})

    def level(self, number: str) -> Fields:
        self._level = int(number)
        return {}

    def pending(self, *members: str) -> Fields:
        """Tells the further steps that these events have arrived, and have yet to run."""
        self._pending = {"pending": members} if members else {}
        return {}

    def tested(self) -> Fields:
        """Makes the further steps those of a test, in a worker of their own."""
        self._in_test = True
        return self.hello("handlers", "+unknown")

    def answer_class(self, key: str, names: str) -> Fields:
        return self._reply(key, {"refusal": "no", "class": names})

    def answer_with(self, key: str, outcome: str) -> Fields:
        return self._reply(key, json.loads(outcome))

    def answer_long(self, key: str, end: str, length: str) -> Fields:
        """`end` is `result` or `refusal`."""
        return self._reply(key, {end: "x" * int(length)})

    def tell(self, text: str, times: str = "1") -> Fields:
        return [self.event("call", "tell", json.dumps([text])) for _ in range(int(times))][-1]

    def tell_long(self, length: str) -> Fields:
        """The signal's value has 7 + 2 * length bytes of JSON."""
        return self.tell("é" * int(length))

    def refuse_long(self, length: str) -> Fields:
        """Starts a workflow that refuses at once, for a reason of 1 + 2 * length bytes."""
        end = self.call("refuse", "a" + "é" * int(length))["record"]["end"]
        return {"reason_bytes": len(end["refusal"].encode())}

    def cancel(self) -> Fields:
        return self.event("call", "cancel", "[]")

    def result(self) -> Fields:
        return self.event("query", "result", "[]")

    def _reply(self, key: str, outcome: Fields) -> Fields:
        self._calls.remove(call := next(each for each in self._calls if each["entity_key"] == key))
        return self.event("send", "#reply", json.dumps([outcome, *json.loads(call["context"])]))

    def answer(self, key: str, result: str) -> Fields:
        return self._reply(key, {"result": result})

    def deny(self, key: str, reason: str) -> Fields:
        return self._reply(key, {"refusal": reason})

    def adopt(self, *words: str) -> Fields:
        """Starts the workflow as the child of PARENT."""
        return self.event("send", "act", json.dumps([script(words)]), reply_to=PARENT)

    def desk(self, method: str, arguments: str) -> Fields:
        """Calls a new `Desk` for PARENT."""
        return self._viewed(self._checked(self._process("handlers").ask(
            type="handle", cause="send", entity_type="Desk", entity_key="k", method=method,
            arguments=arguments, state=None, state_version=0, choices=[], now=0, unix_time=0,
            level=LEVEL, reply_to=PARENT)))

    def trap(self, name: str, key: str = "k") -> Fields:
        reply = self._checked(self._process("handlers").ask(
            type="handle", cause="send", entity_type=name, entity_key=key, method="act",
            arguments=json.dumps([PLAN]), state=None, state_version=0, choices=[], now=0,
            unix_time=0, level=LEVEL, in_test=self._in_test))
        return reply | {"warnings": [each["text"] for each in reply.get("log", ())
                                     if each["severity"] == "warning"]}

    def decode(self) -> Fields:
        return self._viewed(self._process("handlers").ask(
            type="decode", **self._entity, state=self._state, state_version=self._state_version))

    def call(self, *words: str) -> Fields:
        return self.event("call", "act", json.dumps([script(words)]))

    def query(self, *words: str) -> Fields:
        return self.event("query", "peek", json.dumps([script(words)]))

    def _ask_shelf(self, copies: int = 1, **request: Any) -> Fields:
        """Sends all copies of a request before it answers a read."""
        process = self._process("handlers")
        sent = {process.send(**request, **SHELF, **self._shelf):
                Reads(self._tables, self._code_version) for _ in range(copies)}
        process.reads = sent
        replies = [process.receive(each) | {"id": 0, "reads": sent[each].count} for each in sent]
        assert replies == replies[:1] * copies
        return replies[0]

    def _shelf_event(self, cause: str, method: str, words: Sequence[str],
                     copies: int = 1) -> Fields:
        reply = self._checked(self._ask_shelf(
            copies, type="handle", cause=cause, method=method, choices=[], now=0, unix_time=0,
            arguments=json.dumps([script(words)]), level=LEVEL))
        changes = reply.get("table_changes", [])
        if reply.keys() & ENDS == {"result"}:
            if cause == "query":
                assert not changes, "a query has effects"
            elif reply.get("deletes"):
                self._shelf, self._tables = {"state": None, "state_version": 0}, {}
            else:
                assert json.loads(reply["state"]) == MARKERS
                self._shelf = {"state": reply["state"], "state_version": self._code_version}
                self._tables = changed(self._tables, changes, self._code_version)
        return self._viewed(reply) | {
            "writes": len(changes), "tables": sorted(filter(self._tables.get, self._tables)),
            "words": [f"{key}={json.loads(value)[0]}"
                      for key, (value, _) in sorted(self._tables.get("words", {}).items())]}

    def shelf_given(self, *words: str) -> Fields:
        self.shelf_state(json.dumps(MARKERS))
        for key, value in zip(words[::2], words[1::2]):
            self.shelf_entry(json.dumps(["words", key]), json.dumps([value]))
        return self.shelf_query()

    def shelf_state(self, state: str) -> Fields:
        """Replaces the state, as code of version 1 has stored it."""
        self._shelf = {"state": state, "state_version": 1}
        return {}

    def shelf_entry(self, table_and_key: str, value: str) -> Fields:
        """Adds an entry, as code of version 1 has stored it."""
        self._tables = changed(self._tables, [[*json.loads(table_and_key), value]], 1)
        return {}

    def shelf(self, *words: str) -> Fields:
        return self._shelf_event("call", "act", words)

    def shelf_query(self, *words: str) -> Fields:
        return self._shelf_event("query", "peek", words)

    def shelf_pipelined(self, *words: str) -> Fields:
        return self._shelf_event("call", "act", words, copies=3)

    def shelf_decode(self) -> Fields:
        return self._ask_shelf(type="decode")

    def advance(self, seconds: str) -> Fields:
        """Stops at a handler that fails, whose event a box would park."""
        end = round(self._now + float(seconds), 9)
        while True:
            due: dict[Any, float] = {**self._timers, **{t: t.deadline for t in self._tasks}}
            if not due or due[first := min(due, key=due.__getitem__)] > end:
                self._now = end
                return self._viewed({})
            self._now = due[first]
            if isinstance(first, OpenTask):
                outcome = self._end(first, "gave_up", "gave up at its deadline")
            else:
                del self._timers[first]
                outcome = self.event("timer", *first)
            if outcome.keys() & FAILURES:
                return outcome

    def _open(self, task: str, index: str) -> OpenTask:
        return [each for each in self._tasks if each.name == task][int(index)]

    def _end(self, task: OpenTask, end: str, text: str) -> Fields:
        self._tasks.remove(task)
        if not (continuation := task.continuations.get("then" if end == "result" else "otherwise")):
            return self._viewed({})
        first = {end: text} if continuation["method"] == "#reply" else text
        arguments = json.dumps([first, *json.loads(continuation["context"])])
        return self.event("result", continuation["method"], arguments)

    def finish(self, task: str, result: str, index: str = "0") -> Fields:
        return self._end(self._open(task, index), "result", result)

    def refuse(self, task: str, reason: str, index: str = "0") -> Fields:
        return self._end(self._open(task, index), "refusal", reason)

    def give_up(self, task: str, error: str, index: str = "0") -> Fields:
        count = self.describe(task).get("attempts") or 1
        reason = f"gave up after {count} failed attempt{'s' * (count > 1)}: {error}"
        return self._end(self._open(task, index), "gave_up", reason)

    def describe(self, task: str) -> Fields:
        self._library.process("handlers")
        return next(each for each in self._library.description["tasks"] if each["name"] == task)

    def hello(self, role: str, features: str, variant: str = "") -> Fields:
        """Starts a worker for the rest of the case.

        `features` is `-NAME` or `+NAME` for a change of FEATURES, or `none` as from Ovid 0.5.0.
        With the variant `unlimited`, no task of the application has limits, and it has no `Shelf`
        and no `Flow`. With the variant `later`, its `code_version` is 2.
        """
        listed = {} if features == "none" else {"features": sorted({*FEATURES} ^ {features[1:]})}
        process = self._own_processes[role] = Process(self._library.worker_command, VARIANT=variant)
        self.callback(process.close)
        self._code_version = 2 if variant == "later" else 1
        return process.ask(type="hello", protocol=1, role=role, **listed)

    def constants(self, wanted: str) -> Fields:
        """Starts a worker for handlers. `wanted` is `true`, `false`, or `null` as from 0.6.0."""
        said = {} if wanted == "null" else {"wants_constants": json.loads(wanted)}
        with contextlib.closing(Process(self._library.worker_command)) as process:
            hello = process.ask(type="hello", protocol=1, role="handlers", features=FEATURES,
                                **said)
        return hello | {"found": [name for name in ("constants", "comparisons") if hello.get(name)]}

    def _request(self, kind: str, name: str, arguments: str, task_id: str) -> int:
        return self._process("handlers" if kind == "fake" else "tasks").send(
            type=kind, name=name, arguments=arguments, task_id=task_id, **ENTITY, attempt=2,
            timeout=600, choices=[])

    def task(self, name: str, arguments: str) -> Fields:
        """Runs one attempt of any task."""
        request = self._request("task", name, arguments, "t")
        return self._checked(self._process("tasks").receive(request))

    def attempt(self, *words: str) -> Fields:
        return self.task("perform", json.dumps([script(words)]))

    def fake(self, *words: str) -> Fields:
        request = self._request("fake", "perform", json.dumps([script(words)]), "t")
        return self._checked(self._process("handlers").receive(request))

    def begin(self, name: str, *words: str) -> Fields:
        """Starts an attempt, and does not wait. `a` and `a/2` are two attempts of the task `a`."""
        self._attempts[name] = self._request("task", "perform", json.dumps([script(words)]),
                                             name.partition("/")[0])
        return {}

    def signal(self, task_id: str) -> Fields:
        return self._process("tasks").ask(type="cancel", task_id=task_id)

    def join(self, name: str) -> Fields:
        return self._checked(self._process("tasks").receive(self._attempts.pop(name)))

    def request(self, role: str, kind: str) -> Fields:
        """Sends a request that has only a type."""
        return self._process(role).ask(type=kind)
