"""A cluster that runs a service file."""
import json
import shutil
import tomllib

from support import wait_until
from support.cluster import Cluster
from support.resp import Redis

SERVICE = "service.toml"


def toml(settings):
    """The text of a service file with these settings."""
    def pairs(table):
        return [f"{key} = {inline(value)}" for key, value in table.items()]

    def inline(value):
        if isinstance(value, dict):
            return "{ " + ", ".join(pairs(value)) + " }"
        return json.dumps(value)

    top = dict(settings)
    tables = {"boxes": top.pop("boxes")}
    for section in ("agents", "gateways"):
        tables.update({f"{section}.{name}": table for name, table in top.pop(section, {}).items()})
    lines = pairs(top)
    for name, table in tables.items():
        lines += ["", f"[{name}]", *pairs(table)]
    return "\n".join(lines) + "\n"


class Service(Cluster):
    """Takes the text of a service file, or its settings (configurations.store_service)."""

    file = SERVICE

    def configure(self, settings, file=SERVICE):
        draft = self.directory / f"{file}.new"  # a box may be reading the file
        draft.write_text(settings if isinstance(settings, str) else toml(settings))
        draft.replace(self.directory / file)

    def settings(self):
        return tomllib.loads((self.directory / self.file).read_text())

    def start_all(self):
        """Starts the boxes that are down, and waits until the grid is healthy."""
        self.start(*(box for box in self.settings()["boxes"] if box not in self.processes))
        self.wait_healthy()

    def healthy(self, *options):
        return self.run("status", self.file, *options).returncode == 0

    def wait_healthy(self):
        def ready():
            for box in self.settings()["boxes"]:
                assert box not in self.processes or self.processes[box].poll() is None, \
                    f"box {box} has exited"
            return self.healthy("--wait", "5")

        try:
            wait_until(ready, "ovid status to succeed")
        except TimeoutError as error:
            status = self.run("status", self.file)
            raise TimeoutError(f"{error}:\n{status.stdout}{status.stderr}") from None

    def status(self):
        return json.loads(self.run("status", self.file, "--json").stdout)

    def check(self, *arguments):
        """Runs an `ovid` command that must succeed, and returns its output."""
        result = self.run(*arguments)
        assert result.returncode == 0, result
        return result.stdout

    def call(self, agent, text):
        return self.check("call", self.file, agent, text).removesuffix("\n")

    def data(self, box):
        return self.directory / "ovid-data" / self.settings()["name"] / box

    def save(self, box, name):
        """Copies the data of the box to the directory `name`, while the box is stopped."""
        self.stop(box)
        shutil.copytree(self.data(box), self.directory / name)
        self.start_all()

    def place(self, agent, boxes):
        """Gives the agent one shard, with a single replica, on each of these boxes."""
        settings = self.settings()
        settings["agents"][agent].update(replicas=1, shards=len(boxes), boxes=list(boxes))
        self.configure(settings)
        self.check("apply", self.file, "--yes")

    def wipe(self, *boxes):
        """Kills the boxes and deletes their data."""
        self.kill(*(box for box in boxes if box in self.processes))
        for box in boxes:
            shutil.rmtree(self.data(box))

    def gateway(self, box, name="redis"):
        host, port = self.settings()["gateways"][name]["listen"][box].rsplit(":", 1)
        return host.strip("[]"), int(port)

    def redis(self, box, gateway="redis"):
        """Connects to a box's gateway as soon as it listens."""
        def connect():
            try:
                with self.on_machine(box):
                    return Redis(*self.gateway(box, gateway))
            except ConnectionRefusedError:
                return None

        return self.enter_context(wait_until(connect, f"the gateway of {box}"))
