"""Limits the repeated attempts of one client, so that they cannot prolong an overload."""
import time

_REPEATS_MAX = 10.0
_REPEATS_PER_CALL = 0.2
_PROBE_SECONDS = 1.0


class RetryBudget:
    """Threads share it without a lock, because a lost update only shifts one repeat."""

    def __init__(self) -> None:
        self._repeats, self._probe_at = _REPEATS_MAX, 0.0

    def note_call(self) -> None:
        self.refund(_REPEATS_PER_CALL)

    def refund(self, repeats: float) -> None:
        self._repeats = min(self._repeats + repeats, _REPEATS_MAX)

    def take(self) -> bool:
        if has_one := self._repeats >= 1:
            self._repeats -= 1
        return has_one

    def take_probe(self) -> bool:
        """Once a second, a rejected call may be repeated for free, to notice an outage's end."""
        if is_due := (now := time.monotonic()) >= self._probe_at:
            self._probe_at = now + _PROBE_SECONDS
        return is_due
