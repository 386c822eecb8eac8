"""The replicated key-value store of the demo: three boxes in a temporary directory."""
import json
import os
import pathlib
import signal
import subprocess
import time
from typing import Any, Dict, Iterator

from lab import checkout, child

FILE = "store.toml"
BOXES = ("a", "b", "c")
AGENT = ("[agents.kv]", 'type = "kvs"', "replicas = 3")
_SECONDS_MAX = 60.0


class Failed(Exception):
    """The store does not work; the text has the cause."""


class Store:
    """The boxes listen on consecutive ports, and never outlive this process."""

    def __init__(self, directory: pathlib.Path, first_port: int) -> None:
        self._directory = directory
        self._environment = {name: value for name, value in os.environ.items()
                             if not name.startswith("OVID_")}
        self._boxes: Dict[str, "subprocess.Popen[bytes]"] = {}
        addresses = [f'{box} = "{checkout.HOST}:{port}"'
                     for port, box in enumerate(BOXES, first_port)]
        lines = ['name = "store"', "[boxes]", *addresses, *AGENT, ""]
        (directory / FILE).write_text("\n".join(lines), encoding="utf-8")

    def start(self, box: str) -> None:
        with (self._directory / f"{box}.log").open("wb") as log:
            self._boxes[box] = subprocess.Popen(
                [checkout.OVID, "run", FILE, box, "--no-feed"], cwd=self._directory,
                env=self._environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True, preexec_fn=child.dies_with_parent(signal.SIGKILL))

    def kill(self, box: str) -> int:
        """Returns the id of the killed process."""
        process = self._boxes.pop(box)
        process.kill()
        process.wait()
        return process.pid

    def close(self) -> None:
        for box in list(self._boxes):
            self.kill(box)

    def call(self, request: str) -> str:
        return self._run("call", FILE, "kv", request)

    def await_health(self) -> None:
        next(status for status in self._poll("a healthy store") if status["healthy"])

    def leader(self, other_than: str = "") -> str:
        return next(str(group["leader"]) for status in self._poll("a leader")
                    for group in status["groups"]
                    if group["name"] == "kv" and group["leader"] not in (None, other_than))

    def _poll(self, awaited: str) -> Iterator[Dict[str, Any]]:
        """Yields the output of `ovid status` until a box exits or the time is up."""
        deadline = time.monotonic() + _SECONDS_MAX
        while time.monotonic() < deadline:
            for box, process in self._boxes.items():
                if process.poll() is not None:
                    log = (self._directory / f"{box}.log").read_text("utf-8", "replace")
                    raise Failed("\n".join([f"box {box} has exited:", *log.splitlines()[-3:]]))
            yield json.loads(self._run("status", FILE, "--json"))
            time.sleep(0.02)
        raise Failed(f"timed out waiting for {awaited}")

    def _run(self, *arguments: str) -> str:
        try:
            done = subprocess.run([checkout.OVID, *arguments], cwd=self._directory,
                                  env=self._environment, stdin=subprocess.DEVNULL,
                                  capture_output=True, encoding="utf-8", errors="replace",
                                  timeout=_SECONDS_MAX, check=False)
        except subprocess.TimeoutExpired:
            raise Failed(f"`ovid {arguments[0]}` timed out") from None
        if not done.stdout:
            raise Failed(f"`ovid {arguments[0]}` failed: {done.stderr}")
        return done.stdout.rstrip("\n")
