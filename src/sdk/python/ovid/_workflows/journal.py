"""The record of a workflow, as docs/internals/workflows.md defines it. Nothing here has effects."""
import zlib
from collections.abc import Iterable, Sequence
from typing import Any

from .._base.step import StepError
from .._values.codec import DecodeError

RECORD = "#workflow"  # the name of the record in a state
FORMAT = 1
ENTRIES_MAX = 1000
SIGNALS_MAX = 1000
SIGNAL_BYTES_MAX = 256 * 1024  # for the JSON of all queued values
Entry = dict[str, Any]
Outcome = dict[str, Any]
_HANDLES = ("task", "call", "child")
_WAITS = ("sleep", "receive", "first")


def _entry(kind: str, name: str | None, key: str | None) -> Entry:
    entry = {"kind": kind}
    if name is not None:
        entry["name"] = name
    if key is not None:
        entry["key"] = key
    return entry


def _shown(entry: Entry) -> str:
    name = f" {entry['name']:.40}" if "name" in entry else ""
    key = f" to {entry['key']!r:.24}" if "key" in entry else ""
    return f"{entry['kind']}{name}{key}"


class Journal:
    """Changes a parsed record in place. A replay passes its entries in order, with `take`.

    `pending` is as in the worker protocol, and is not stored.
    """

    __slots__ = ("_record", "entries", "signals", "passed", "pending")

    def __init__(self, record: dict[str, Any] | None) -> None:
        self._record = record or {"format": FORMAT}
        if self._record["format"] > FORMAT:
            raise DecodeError(f"the workflow's record has format {self._record['format']}, and "
                              f"this version of Ovid reads only format {FORMAT}")
        self.entries: list[Entry] = self._record.get("journal", [])
        self.signals: list[dict[str, Any]] = self._record.get("signals", [])
        self.passed = 0
        self.pending: Sequence[str] = ()

    def stored(self) -> dict[str, Any]:
        """Returns the record. Equal ones have their members in the same order."""
        record = self._record | {"journal": self.entries, "signals": self.signals}
        return {name: record[name] for name in sorted(record)
                if record[name] or name == "arguments"}

    @property
    def is_open(self) -> bool:
        return "arguments" in self._record

    @property
    def is_cancelled(self) -> bool:
        return "cancelled" in self._record

    @property
    def end(self) -> Outcome | None:
        return self._record.get("end")

    @property
    def arguments(self) -> list[Any]:
        return list(self._record["arguments"])

    @property
    def version(self) -> int:
        return int(self._record.get("version", 0))

    @property
    def parent(self) -> dict[str, str] | None:
        return self._record.get("parent")

    @property
    def fields(self) -> dict[str, Any] | None:
        return self._record.get("fields")

    @fields.setter
    def fields(self, fields: dict[str, Any]) -> None:
        self._record["fields"] = fields

    @property
    def marks_defaults(self) -> bool:
        """Whether the models in the defaults of fields keep their unset fields."""
        return bool(self._record.get("marks_defaults"))

    @marks_defaults.setter
    def marks_defaults(self, marks: bool) -> None:
        self._record["marks_defaults"] = marks

    @property
    def awaits(self) -> int:
        return int(self._record.get("awaits", 0))

    @awaits.setter
    def awaits(self, count: int) -> None:
        self._record["awaits"] = count

    def set_gather(self, positions: list[int]) -> None:
        """Notes the handles for which the open `gather` waits. No earlier reply needs a replay."""
        self._record["gather"] = positions

    def begin(self, arguments: list[Any], version: int, parent: dict[str, str] | None) -> None:
        """Starts or restarts the workflow."""
        assert not self.end
        self._record.update(arguments=arguments, version=version, parent=parent, awaits=0)
        self.entries, self.passed = [], 0
        self.pending = [each for each in self.pending if each[0] == "@"]  # Positions begin anew.

    def finish(self, end: Outcome) -> None:
        self._record = {"format": FORMAT, "end": end}
        self.entries, self.signals = [], []

    def open_wait(self) -> Entry:
        """Returns the sleep, receive or first that has not ended, or else an empty dict."""
        last = self.entries[-1] if self.entries else None
        return last if last and last["kind"] in _WAITS and "outcome" not in last else {}

    # Each of the next three records an event, and returns whether the function may go on.

    def reply(self, position: int, outcome: Outcome) -> bool:
        entry = self.entries[position] if 0 <= position < len(self.entries) else None
        if not entry or entry["kind"] not in _HANDLES or "outcome" in entry:
            return False
        entry["outcome"] = outcome
        if gather := self._record.get("gather"):
            self.set_gather([each for each in gather if each != position])
            return not self._record["gather"]
        return not self.open_wait() or self._races(str(position))

    def time_out(self, position: int) -> bool:
        if not (wait := self.open_wait()) or position != len(self.entries) - 1:
            return False
        wait["outcome"] = ({"result": None} if wait["kind"] == "sleep" else
                           self.winner() or {"timed_out": True})
        return True

    def cancel(self) -> bool:
        self._record["cancelled"] = True
        return self.open_wait().get("kind") in ("sleep", "receive") or self._races("@cancel")

    def receives(self, signal: str) -> bool:
        """A `first` no longer awaits a ready member, or any to the right of one."""
        return self.open_wait() == {"kind": "receive", "name": signal} or (
            self._races(member := f"@{signal}") and not self.winner([member]))

    def members(self) -> list[str]:
        """Returns those of the open `first`, if there is one."""
        wait = self.open_wait()
        return str(wait["name"]).split(",") if wait.get("kind") == "first" else []

    def _races(self, member: str) -> bool:
        return member in self.members()

    def winner(self, pending: Sequence[str] = ()) -> Outcome | None:
        """Returns the leftmost ready member as an outcome, unless a pending one is further left."""
        for each in self.members():
            if self._is_ready(each):
                return {"result": each if each[0] == "@" else int(each)}
            if each in pending:
                break
        return None

    def _is_ready(self, member: str) -> bool:
        if member[0] != "@":
            return "outcome" in self.entries[int(member)]
        if member == "@cancel":
            return self.is_cancelled
        return any(each["name"] == member[1:] for each in self.signals)

    def open_children(self) -> list[tuple[int, Entry]]:
        return [(position, entry) for position, entry in enumerate(self.entries)
                if entry["kind"] == "child" and "outcome" not in entry]

    def resolution(self, wait: Entry, has_won: bool) -> Outcome | None:
        """Returns the outcome that a wait can have now. It takes a signal from the queue.

        `has_won` says that the previous await was a `first`, which this signal has won.
        """
        if wait["kind"] == "first":
            return self.winner(self.pending)
        if self.is_cancelled and not has_won:
            return {"cancelled": True}
        for index, signal in enumerate(self.signals):
            if signal["name"] == wait.get("name"):
                return {"result": self.signals.pop(index)["value"]}
        return None

    def take(self, kind: str, name: str | None = None, key: str | None = None, arguments: str = "",
             others: Iterable[str] = ()) -> Entry:
        """Passes the next entry, and returns it. If there is none, it adds one with these members.

        A new entry gets the checksum of `arguments`, and a known one may also have that of one of
        the `others`. Raises StepError if the entries differ, or if the journal is full.
        """
        if (position := self.passed) < len(self.entries):
            entry = self.entries[position]
            if entry["kind"] != kind or entry.get("name") != name or entry.get("key") != key:
                raise self.disagreement(f"has `{_shown(_entry(kind, name, key))}`")
            if arguments and entry["sum"] != zlib.crc32(arguments.encode()) and (
                    entry["sum"] not in map(zlib.crc32, map(str.encode, others))):
                raise self.disagreement("passes other arguments")
        elif position >= ENTRIES_MAX:
            raise StepError(f"a journal has at most {ENTRIES_MAX} entries; empty it earlier with "
                            "`return self.restart(...)`")
        else:
            self.entries.append(entry := _entry(kind, name, key))
            if arguments:
                entry["sum"] = zlib.crc32(arguments.encode())
        self.passed = position + 1
        return entry

    def disagreement(self, action: str) -> StepError:
        """Returns the error for code that does this in place of the next entry."""
        known = _shown(self.entries[self.passed])
        return StepError(f"entry {self.passed} of the journal is `{known}`, but the code {action}; "
                         "if it has changed, raise code_version and guard the change with "
                         f"`self.version > {self.version}`; otherwise it is not deterministic")
