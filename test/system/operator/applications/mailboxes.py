"""An application whose work gets stuck on request, for the tests of its operation."""
import os

import ovid


@ovid.task(timeout=1, fake=[1])
def wait_for(task: ovid.Task, path: str) -> int:
    return os.stat(path).st_size


@ovid.task(timeout=10, fake=[1])
def weigh(task: ovid.Task) -> int:
    with open("weighings", "a") as file:
        file.write(".")
    return 7 if os.path.exists("repaired") else "heavy"  # type: ignore[return-value]


class Mailbox(ovid.Entity):
    letters: list[str] = []
    size: int = -1
    origin: float | None = None

    @ovid.public
    def post(self, to: str, text: str) -> int:
        if not text:
            raise ovid.Refused("empty letter")
        self.letters.append("sent " + text)
        self.send(Mailbox.receive, to, text)
        return len(self.letters)

    def receive(self, text: str) -> None:
        assert text != "bad" or os.path.exists("repaired"), "a bad letter"
        self.letters.append(text)

    @ovid.public
    def remind(self, seconds: float, text: str) -> None:
        self.after(seconds, self.receive, text)

    @ovid.public
    def echo(self, to: str, copies: int) -> None:
        for _ in range(copies):
            self.send(Mailbox.echo, to, self.key, copies)

    @ovid.public
    def measure(self, path: str) -> None:
        self.run(wait_for, path).then(self.measured)

    @ovid.public
    def ship(self, path: str = "") -> None:
        started = self.run(wait_for, path) if path else self.run(weigh)
        started.then(self.measured).otherwise(self.receive)

    def measured(self, size: int) -> None:
        self.size = size

    @ovid.public
    def lag(self) -> float:
        """Returns how far `now` has fallen behind the Unix time since the first call."""
        if self.origin is None:
            self.origin = self.unix_time - self.now
        return self.unix_time - self.now - self.origin

    @ovid.public
    def crash(self) -> None:
        self.letters.append("never")
        raise RuntimeError("boom")

    @ovid.query
    def read(self, at_least: int = 0) -> list[str]:
        if len(self.letters) < at_least:
            raise ovid.NotYet
        return self.letters
