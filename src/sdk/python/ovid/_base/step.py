"""What the steps of agents and of entities have in common."""
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

SEVERITIES = {"debug": 1, "info": 2, "warning": 3, "error": 4}  # as in base::Severity
is_probing = ContextVar("is_probing", default=False)


class StepError(RuntimeError):
    """An agent or a message was used outside its step, or a read-only step changed something."""


def severity_of(level: str) -> int:
    if level not in SEVERITIES:
        raise ValueError(f"unknown level {level!r}; expected one of {', '.join(SEVERITIES)}")
    return SEVERITIES[level]


@contextmanager
def probing() -> Iterator[None]:
    """Within it, the user's code may read clocks and draw numbers, since Ovid discards them."""
    token = is_probing.set(True)
    try:
        yield
    finally:
        is_probing.reset(token)
