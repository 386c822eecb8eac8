"""Limits the retries of one client, so that they cannot prolong an overload."""
import time

_RETRIES_MAX = 10.0
_RETRIES_PER_CALL = 0.2
_PROBE_SECONDS = 1.0


class RetryBudget:
    """Threads share it without a lock, because a lost update only shifts one retry."""

    def __init__(self) -> None:
        self._retries, self._probe_at = _RETRIES_MAX, 0.0

    def note_call(self) -> None:
        self.refund(_RETRIES_PER_CALL)

    def refund(self, retries: float) -> None:
        self._retries = min(self._retries + retries, _RETRIES_MAX)

    def is_empty(self) -> bool:
        return self._retries < 1

    def take(self) -> bool:
        if has_one := not self.is_empty():
            self._retries -= 1
        return has_one

    def take_probe(self) -> bool:
        """Once a second, a rejected call may be retried for free, to notice an outage's end."""
        if is_due := (now := time.monotonic()) >= self._probe_at:
            self._probe_at = now + _PROBE_SECONDS
        return is_due
