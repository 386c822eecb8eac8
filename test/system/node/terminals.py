"""Commands of ovid at a terminal."""
import fcntl
import os
import pty
import struct
import subprocess
import termios
import threading
from typing import List

from support import OVID, PATIENCE, eventually

SIZES = (24, 80), (60, 200)  # rows and columns


class Terminal:
    """What the command shows is collected."""

    def __init__(self, arguments: List[str], rows: int = 24, columns: int = 80,
                 **environment: str) -> None:
        self.keys, screen = pty.openpty()
        self.resize(rows, columns)
        self.modes = termios.tcgetattr(screen)
        self.screen = screen  # open, so that the modes can be read when the command has ended
        self.shown = b""
        self.process = subprocess.Popen(
            [OVID, *arguments], stdin=screen, stdout=screen, stderr=screen,
            start_new_session=True, preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
            env={**os.environ, "TERM": "xterm", **environment})
        self.reader = threading.Thread(target=self._read)
        self.reader.start()

    def _read(self) -> None:
        try:
            while True:
                self.shown += os.read(self.keys, 1 << 16)
        except OSError:  # nobody has the terminal any more
            pass

    def resize(self, rows: int, columns: int) -> None:
        fcntl.ioctl(self.keys, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def type(self, keys: bytes) -> None:
        os.write(self.keys, keys)

    def shows(self, text: bytes) -> bool:
        return eventually(lambda: text in self.shown)

    def answers(self, keys: bytes, text: bytes) -> bool:
        """Whether this is shown after these keys."""
        begin = len(self.shown)
        self.type(keys)
        return eventually(lambda: text in self.shown[begin:])

    def end(self) -> int:
        """The exit status, once it ends by itself."""
        return self.process.wait(PATIENCE)

    def close(self) -> None:
        self.process.kill()
        self.process.wait(PATIENCE)
        os.close(self.screen)
        self.reader.join()
        os.close(self.keys)
