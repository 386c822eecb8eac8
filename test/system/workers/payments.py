"""An application whose tasks call a provider on loopback, for draining_test.py."""
import http.client

import ovid

code_version = 1
PROVIDER = "127.0.0.1", 5480


def request(path: str) -> None:
    connection = http.client.HTTPConnection(*PROVIDER)
    try:
        connection.request("POST", path)
        connection.getresponse()
    finally:
        connection.close()


@ovid.task(timeout=3600)
def charge(task: ovid.Task, path: str) -> None:
    request(path)


@ovid.task(timeout=3600)
def watch(task: ovid.Task) -> None:
    request("/watching/0")
    if not task.sleep(3600):
        request("/cancelled/0")


class Payment(ovid.Entity):
    results: int = 0

    @ovid.public
    def pay(self, seconds: float | None) -> None:
        """The provider takes this long, or else until the test lets it reply."""
        self.run(charge, f"/{self.key}/{seconds}").then(self.count)

    @ovid.public
    def start_watching(self) -> None:
        self.run(watch).then(self.count)

    @ovid.public
    def stop_watching(self) -> None:
        self.cancel(watch)

    def count(self, result: None) -> None:
        self.results += 1

    @ovid.query
    def counted(self, at_least: int) -> int:
        if self.results < at_least:
            raise ovid.NotYet
        return self.results
