"""Generates small applications from a seed, with their checks and the bounds of a search.

A handler starts work only for handlers after it in `HANDLERS`, so only timers and `spin` recur.
"""
import dataclasses
import random
import textwrap

# An application has one of these ways to fail, so that no failure hides another.
KINDS = ("invariant", "memory", "handler", "at_end", "eventually", "leads_to", "endless")
CLASSES = ("Left", "Right")
HANDLERS = {
    "go": "@ovid.public\ndef go(self, flag: bool) -> int:\n    n = int(flag)",
    "undo": "@ovid.public\ndef undo(self) -> int:\n    n = 2",
    "tick": "def tick(self, n: int) -> None:",
    "relay": "def relay(self, n: int) -> None:",
    "done": "def done(self, n: int) -> None:",
    "failed": "def failed(self, reason: str) -> None:\n    n = 2",
    "take": "def take(self, n: int) -> None:",
}
PUBLIC = ("Left.go", "Left.undo", "Right.go")
FEATURES = ("sends", "timers", "faked", "limited", "charge", "deletion", "clock", "random")
TASKS = ("faked", "limited", "charge")
PRELUDE = """\
import ovid

code_version = {version}


class FakeBank(ovid.Fake):
    last: str = ""
    total: int = 0

    def pay(self, key: str) -> int:
        if {is_new}:
            self.last, self.total = key, (self.total + 1) % 3
        return self.total


bank = ovid.outside(object, fake=FakeBank)


@ovid.task(timeout=1, fake=[0, 1])
def faked(task: ovid.Task, n: int) -> int:
    raise NotImplementedError


@ovid.task(timeout=1, attempts=2, fake=[1, ovid.Refused("no")])
def limited(task: ovid.Task, n: int) -> int:
    raise NotImplementedError


@ovid.task(timeout=1, uses=[bank]{limit})
def charge(task: ovid.Task, n: int) -> int:
    return bank.pay({key})
"""
# A search starts again, with a new World, when it learns that calls or the clock are read. Replays
# and settling run the checks too, but on schedules that depend on the order of the search.
LOGGER = """
def log(world, *seen):
    if not hasattr(world, "log"):
        is_search = isinstance(world._running.__self__, ovid._testing.search.Search)
        world.log = is_search and open("worlds.log", "w", buffering=1)
    if world.log:
        print(repr(seen), file=world.log)


def states(world, cls):
    return [(key, each.x, each.stamp) for key, each in world.entities(cls).items()]


def listed(invocations):
    return [(each.type.__name__, each.key, each.name, *each.arguments.values(), each.result,
             each.sender) for each in invocations]
"""


@dataclasses.dataclass(frozen=True)
class Application:
    kind: str
    source: str
    previous: str | None  # the source for --upgrade-from
    options: tuple[str, ...]
    sometimes: tuple[str, ...]  # the names of those checks
    has_constraint: bool


def indented(lines):
    return textwrap.indent("\n".join(lines), "    ")


def check(decorator, name, *lines):
    return f"@ovid.{decorator}\ndef {name}(world):\n{indented(lines)}\n"


class Generator:
    def __init__(self, seed):
        self._random = random.Random(seed)
        self._kind = KINDS[seed % len(KINDS)]
        self._features = self._random.sample(FEATURES, self._random.randint(2, 4))
        if "clock" in self._features or self._chance(0.3):
            self._features.append(self._any("sends", "timers"))
        self._tasks = [each for each in TASKS if each in self._features]

    def _any(self, *options):
        return self._random.choice(options)

    def _chance(self, probability):
        return self._random.random() < probability

    def _condition(self):
        options = [f"self.x == {self._any(0, 1, 2)}", "self.x != n", "n == 1", 'self.key == "a"']
        if "clock" in self._features:
            options += ["self.now - self.stamp > 5"] * 2
        if "random" in self._features:
            options += ["self.random.randrange(2)"]
        return self._any(*options)

    def _send(self, method):
        key = self._any("self.key", "self.key", '"a"', '"b"')
        return f"self.send({self._any(*CLASSES)}.{method}, {key}, {self._any('n', 'self.x', 1)})"

    def _effect(self, handler):
        later = list(HANDLERS)[list(HANDLERS).index(handler) + 1:]
        argument = self._any(0, 0, "n")
        options = ["self.x = (self.x + 1) % 3", "self.x = (self.x + n) % 3", "self.x = n"]
        if "sends" in self._features:
            options += [self._send(each) for each in ("relay", "take", "take") if each in later]
        if "timers" in self._features:
            options += [f"self.after({self._any(2, 5)}, self.tick, {argument})"] * 2
            options += [f"self.cancel(self.tick, {argument})"]
        for task in self._tasks:
            start = f"self.run({task}, {argument})"
            if "done" in later:
                options += [start, *[start + ".then(self.done).otherwise(self.failed)"] * 2]
            options += [f"self.cancel({task}, {argument})"]
        if "deletion" in self._features:
            options += ["self.delete()"]
        if "clock" in self._features:
            options += ["self.stamp = int(self.now)"]
        return self._any(*options)

    def _body(self, handler):
        lines = []
        is_public = handler in ("go", "undo")
        if is_public and self._chance(0.4):
            lines += [f"if {self._condition()}:", '    raise ovid.Refused("no")']
        for _ in range(self._random.randint(1, 2) + is_public):
            effect = self._effect(handler)
            if "self.after" in effect and any("self.delete" in each for each in lines):
                effect = "self.x = n"  # A timer after `delete` is an error.
            is_plain = self._chance(0.6)
            lines += [effect] if is_plain else [f"if {self._condition()}:", f"    {effect}"]
        return lines + ["return self.x"] * is_public

    def _hazard(self):
        """Returns the lines that make a handler fail, or start messages that may never end."""
        effect = "raise ValueError" if self._kind == "handler" else self._send("spin")
        return [f"if self.x == {self._any(1, 2)} and {self._condition()}:", f"    {effect}"]

    def _classes(self, bodies):
        for cls in CLASSES:
            methods = [f"{HANDLERS[name]}\n{indented(body)}\n"
                       for (owner, name), body in bodies.items() if owner == cls]
            methods += ["def spin(self, n: int) -> None:\n    if self.x != n:\n"
                        f"        self.send({cls}.spin, self.key, n)\n"] * (self._kind == "endless")
            yield f"class {cls}(ovid.Entity):\n" + indented(["x: int = 0\nstamp: int = 0\n",
                                                             *methods])

    def _workload(self):
        def calls():
            for _ in range(3):
                method = self._any(*PUBLIC)
                caller = self._any("caller", "caller", 'caller.with_options(idempotency_key="k")')
                flag = f", {self._chance(0.5)}" if method.endswith("go") else ""
                yield f'    yield {caller}.call({method}, "{self._any("a", "a", "b")}"{flag})'

        return "def workload(caller):\n" + indented(
            ['if caller.unique() == "1.1":', *calls(), "else:", *calls()]) + "\n"

    def _list(self):
        """Returns an expression for a list of invocations."""
        cls, method = self._any(*CLASSES), self._any(*PUBLIC)
        options = [f"calls_to({method})", f"calls_to({method}, refused={self._chance(0.5)})"]
        if "sends" in self._features:
            options += ["messages()", f"messages({cls}.{self._any('relay', 'take')})"]
        if "timers" in self._features:
            options += ["timers()", f"timers({cls}.tick)"]
        if self._tasks:
            options += ["tasks()", f"tasks({self._any(*self._tasks)})"]
        return "world." + self._any(*options)

    def _fact(self):
        """Returns a predicate that is false at the start."""
        field = f'world.entities({self._any(*CLASSES)})["{self._any("a", "a", "b")}"].x'
        options = [f"{field} == 1", f"{field} == 2", f"{field} > 0", f"len({self._list()}) > 0",
                   f"len({self._list()}) > 1"]
        if "charge" in self._features:
            options += [f"world.outside(FakeBank).total == {self._any(1, 2)}"]
        return self._any(*options)

    def _predicate(self):
        """`and` reads its second operand only in some states."""
        second = f" and {self._any('', 'not ')}{self._fact()}"
        return self._fact() + second * self._chance(0.6)

    def _log(self, label):
        """Returns a call that logs some parts of the world, some of them only in some states."""
        parts = [f"states(world, {each})" for each in CLASSES if self._chance(0.8)]
        parts += [f"listed({self._list()})" for _ in range(self._random.randint(1, 3))]
        if "charge" in self._features:
            parts += ["(world.outside(FakeBank).last, world.outside(FakeBank).total)"]
        parts = [f"{self._fact()} and {each}" if self._chance(0.3) else each for each in parts]
        return f'log(world, "{label}", world.memory,\n    ' + ",\n    ".join(parts) + ")"

    def _checks(self):
        kind = self._kind
        yield check("invariant", "logs_steps", self._log("step"))
        if kind in ("at_end", "eventually"):
            yield check(f"{kind}(further_calls=False)", "subject",
                        f"assert not ({self._predicate()})")
        else:
            yield check("at_end(further_calls=False)", "logs_ends", self._log("end"))
        if kind == "invariant":
            yield check(kind, "subject", f"assert not ({self._predicate()})")
        if kind == "memory":
            yield check("invariant", "subject", 'steps = world.memory.get("steps", 0)',
                        f"assert not (steps == 2 and {self._fact()})", f"if {self._fact()}:",
                        '    world.memory["steps"] = min(steps + 1, 2)')
        if kind == "leads_to":
            fact = self._fact()
            goal = self._any(f"not {fact}", self._fact(), "not world.messages() + world.tasks()")
            yield ("def cause(world):\n" + indented([self._log("cause"), f"return {fact}\n"])
                   + f"\n\nsubject = ovid.leads_to(cause, lambda world: {goal})\n")

    def _options(self, has_workload):
        # The default workload and the attempts of `charge` each multiply the states.
        options = ["--calls", 2 + has_workload - ("charge" in self._features),
                   "--timers", self._any(1, 2, 2, 3), "--jumps", self._any(0, 1, 1),
                   "--callers", self._any(1, 2, 2)]
        options += ["--in-flight", 1] * self._chance(0.1) + ["--ordered-timers"] * self._chance(0.1)
        return tuple(map(str, options))

    def application(self):
        bodies = {(cls, name): self._body(name) for cls in CLASSES for name in HANDLERS
                  if name != "undo" or cls == "Left"}
        mutated = bodies | {key: self._body(key[1])
                            for key in self._random.sample(list(bodies), len(bodies) // 3)}
        if self._kind in ("handler", "endless"):
            for key in self._random.sample(list(bodies), 4):
                bodies[key] = self._hazard() + bodies[key]
        tasks = {"is_new": self._any("key != self.last", "key != self.last", "True",
                                     "key != self.last and self.random.randrange(2)"),
                 "key": self._any("task.id", "task.id", "task.key"),
                 "limit": self._any("", ", attempts=2")}
        workload = [self._workload()] * self._chance(0.6)

        def source(version, handlers, *checks):
            return "\n\n".join([PRELUDE.format(version=version, **tasks), *self._classes(handlers),
                                *workload, *checks])

        sometimes = ("first", "second") * self._chance(0.3)
        checks = [LOGGER, *self._checks()]
        checks += [check("sometimes", each, f"return {self._predicate()}") for each in sometimes]
        if has_constraint := self._chance(0.3):
            checks += [check("constraint", "is_small", f"return not ({self._predicate()})")]
        return Application(self._kind, source(2, bodies, *checks),
                           source(1, mutated) if self._chance(0.2) else None,
                           self._options(bool(workload)), sometimes, has_constraint)
