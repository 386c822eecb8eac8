"""What a handler has done, and its JSON in the worker protocol, which a simulation reads too."""
import json
from collections.abc import Sequence
from typing import Any, NamedTuple

from .._base.step import SEVERITIES
from .._native import End
from .._values.conversion import _to_json

_LINE_BYTES_MAX = 64 * 2**20
_FIELD_OF_END = {End.RETURNED: "result", End.REFUSED: "refusal", End.NOT_YET: "not_yet",
                 End.INVALID: "invalid", End.FAILED: "error"}
_quoted = getattr(json.encoder, "encode_basestring_ascii")
_NAME_OF_SEVERITY = {number: name for name, number in SEVERITIES.items()}


class Outcome(NamedTuple):
    """What a handler has done, as in entities::Outcome. All names in it are stored names."""

    end: End
    text: str | bytes
    state: str = ""
    deletes: bool = False
    # These have the type, the key, the method, the arguments, and the context of a call or nothing.
    sends: Sequence[tuple[str, str, str, str, str]] = ()
    timers: Sequence[tuple[str, str, int | None]] = ()  # the method, arguments and nanoseconds
    # These have the name, the arguments, `then` and `otherwise`.
    tasks: Sequence[tuple[str, str, tuple[str, str] | None, tuple[str, str] | None]] = ()
    cancellations: Sequence[tuple[str, str, int | None]] = ()  # the name, arguments and position
    log: Sequence[tuple[int, bytes]] = ()  # the severity and the text
    table_changes: str = ""  # JSON, or nothing
    awaited: str | None = None
    sends_before_restart: int | None = None
    queue_full: bool = False
    refusal_class: str = ""
    traceback: str = ""
    final_record: str = ""

    def line(self, envelope: str = "") -> str:
        """Returns the reply to `handle`. `envelope` has its other members, each with a comma."""
        _, text, state, deletes, sends, timers, tasks, cancellations, log, changes = self[:10]
        # json.dumps would take longer than most handlers do.
        if self.end == End.RETURNED and isinstance(text, str) and self.awaited is None and not (
                deletes or sends or timers or tasks or cancellations or log):
            more = f',"table_changes":{changes}' if changes else ""
            line = f'{{{envelope}"result":{_quoted(text)},"state":{_quoted(state)}{more}}}'
        else:
            line = "{" + envelope + _to_json(_fields(self))[1:]
        if len(line) <= _LINE_BYTES_MAX:
            return line
        error = f"its state, result, effects and log have {len(line)} bytes, far over the limits"
        return f'{{{envelope}"error":"{error}"}}'


def _continuation(given: tuple[str, str] | None) -> dict[str, str] | None:
    return {"method": given[0], "context": given[1]} if given else None


def _fields(outcome: Outcome) -> dict[str, Any]:
    """Leaves out what is empty, which the box would have to parse."""
    end, text, state, deletes, sends, timers, tasks, cancellations, log, changes = outcome[:10]
    fields: dict[str, Any] = {_FIELD_OF_END[end]: text if isinstance(text, str) else text.decode(),
                              "state": state}
    if deletes:
        fields["deletes"] = True
    if sends:
        fields["sends"] = [{"entity_type": kind, "entity_key": key, "method": method,
                            "arguments": arguments, **({"context": context} if context else {})}
                           for kind, key, method, arguments, context in sends]
    if timers:
        fields["timers"] = [{"method": method, "arguments": arguments,
                             "delay": None if delay is None else delay / 1e9}
                            for method, arguments, delay in timers]
    if tasks:
        fields["tasks"] = [{"name": name, "arguments": arguments, "then": _continuation(then),
                            "otherwise": _continuation(otherwise)}
                           for name, arguments, then, otherwise in tasks]
    if cancellations:
        fields["cancellations"] = [{"name": name, "arguments": arguments, "position": position}
                                   for name, arguments, position in cancellations]
    if log:
        fields["log"] = [{"severity": _NAME_OF_SEVERITY[severity], "text": line.decode()}
                         for severity, line in log]
    if changes:
        fields["table_changes"] = json.loads(changes)
    if outcome.awaited is not None:
        fields["awaited"] = outcome.awaited
    if outcome.sends_before_restart is not None:
        fields["sends_before_restart"] = outcome.sends_before_restart
    if outcome.final_record:
        fields["final_record"] = outcome.final_record
    if outcome.queue_full:
        fields["queue_full"] = True
    if outcome.refusal_class:
        fields["refusal_class"] = outcome.refusal_class
    if outcome.traceback:
        fields["traceback"] = outcome.traceback
    return fields
