"""A page in Chromium without a window, driven by chromedriver (W3C WebDriver)."""
import base64
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import urllib.request
from typing import Any, Callable, Dict, List

from support import TIMEOUT, wait_until


class Browser:
    """Must be closed."""

    def __init__(self, width: int = 1280, height: int = 860) -> None:
        self._folder = tempfile.TemporaryDirectory()
        self._driver = subprocess.Popen(
            ["chromedriver", "--port=0"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, text=True, start_new_session=True,
            env={**os.environ, "TMPDIR": self._folder.name})
        self._address = f"http://127.0.0.1:{self._port()}/session"
        arguments = ["--headless=new", "--no-sandbox", "--disable-gpu", "--hide-scrollbars",
                     f"--window-size={width},{height}"]
        try:
            session = self._call("POST", "", {"capabilities": {"alwaysMatch": {
                "goog:loggingPrefs": {"browser": "ALL"},
                "goog:chromeOptions": {"args": arguments}}}})
        except OSError:
            self._end()
            raise
        self._address += "/" + session["sessionId"]

    def _port(self) -> int:
        for line in self._driver.stdout:
            if "started successfully on port" in line:
                return int(line.rstrip(". \n").rpartition(" ")[2])
        raise OSError("chromedriver does not start")

    def _call(self, method: str, path: str, body: Any = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self._address + path, data, method=method)
        with urllib.request.urlopen(request, timeout=TIMEOUT) as answer:
            return json.load(answer)["value"]

    def close(self) -> None:
        try:
            self._call("DELETE", "")
        finally:
            self._end()

    def _end(self) -> None:
        """Ends the driver, and the browser with it, whatever state they are in."""
        os.killpg(self._driver.pid, signal.SIGKILL)
        self._driver.wait()
        self._driver.stdout.close()
        self._folder.cleanup()

    def worked(self) -> Dict[int, float]:
        """Milliseconds for which the main threads of pages had a processor, by process. Other
        programs do not change that much."""
        worked = {}
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                if (os.getsid(int(process.name)) == self._driver.pid
                        and b"--type=renderer" in (process / "cmdline").read_bytes()):
                    nanoseconds = (process / "schedstat").read_text(encoding="ascii").split()[0]
                    worked[int(process.name)] = int(nanoseconds) / 1e6
            except OSError:  # it has just ended
                pass
        return worked

    def visit(self, address: str) -> None:
        self._call("POST", "/url", {"url": address})

    def reload(self) -> None:
        self._call("POST", "/refresh", {})

    def open(self, path: pathlib.Path) -> None:
        """Returns when the page has drawn its run."""
        self.visit(path.as_uri())
        self.wait(lambda: self.run("return typeof page === 'object' && page.frames.length > 0"))

    def wait(self, condition: Callable[[], bool]) -> None:
        wait_until(condition, "the page", pause=0.02)

    def run(self, script: str, *arguments: Any) -> Any:
        """Returns what the JavaScript returns."""
        return self._call("POST", "/execute/sync", {"script": script, "args": arguments})

    def text(self, element: str) -> str:
        """What can be read in the element of this id."""
        return self.run("return document.getElementById(arguments[0]).innerText", element)

    def point(self, x: float, y: float, click: bool = False) -> None:
        """Moves the mouse to a place of the page."""
        actions: List[Any] = [{"type": "pointerMove", "x": round(x), "y": round(y), "duration": 0}]
        if click:
            actions += [{"type": "pointerDown", "button": 0}, {"type": "pointerUp", "button": 0}]
        self._call("POST", "/actions", {"actions": [
            {"type": "pointer", "id": "mouse", "actions": actions}]})

    def press(self, keys: str) -> None:
        """Each of them is one character; those of U+E000 and above are special keys."""
        self._call("POST", "/actions", {"actions": [{"type": "key", "id": "keys", "actions": [
            {"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]}]})

    def emulate(self, width: int, height: int, scheme: str = "light") -> None:
        """Sets the size of the viewport, and the preferred color scheme."""
        for command, parameters in {
            "setDeviceMetricsOverride": {"width": width, "height": height, "deviceScaleFactor": 1,
                                         "mobile": False},
            "setEmulatedMedia": {"features": [{"name": "prefers-color-scheme", "value": scheme}]},
        }.items():
            self._call("POST", "/goog/cdp/execute",
                       {"cmd": f"Emulation.{command}", "params": parameters})

    def errors(self) -> List[str]:
        """What the console has said since the last call."""
        return [entry["message"] for entry in self._call("POST", "/se/log", {"type": "browser"})]

    def screenshot(self, path: pathlib.Path) -> None:
        path.write_bytes(base64.b64decode(self._call("GET", "/screenshot")))

    def printed(self) -> bytes:
        """The page on paper, as PDF."""
        return base64.b64decode(self._call("POST", "/print", {}))
