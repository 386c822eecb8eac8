"""Keeps what agents print from choosing its priority in systemd's journal."""
import io
from typing import Any

from .. import _native
from .._base.step import SEVERITIES

_UNFINISHED_BYTES_MAX = 1 << 16


class _Lines(io.FileIO):
    """Holds back an unfinished line, which would swallow the priority of the box's next entry."""

    _unfinished = b""

    def write(self, data: Any) -> int:
        lines, end, self._unfinished = (self._unfinished + bytes(data)).rpartition(b"\n")
        self._emit(lines + end)
        if len(self._unfinished) > _UNFINISHED_BYTES_MAX:
            self._finish_line()
        return len(data)

    def close(self) -> None:
        self._finish_line()
        super().close()

    def _finish_line(self) -> None:
        line, self._unfinished = self._unfinished, b""
        self._emit(line)

    def _emit(self, text: bytes) -> None:
        rest = _native.for_stream(2, SEVERITIES["info"], text) if text else b""
        while rest:
            rest = rest[super().write(rest):]


def open_journal() -> io.TextIOWrapper:
    """Returns a replacement for sys.stderr, whose lines have the priority `info`."""
    return io.TextIOWrapper(io.BufferedWriter(_Lines(2, "w", closefd=False)), "utf-8",
                            "backslashreplace", line_buffering=True)
