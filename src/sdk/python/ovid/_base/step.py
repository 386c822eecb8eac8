"""What the steps of agents and of entities have in common."""

SEVERITIES = {"debug": 1, "info": 2, "warning": 3, "error": 4}  # as in base::Severity


class StepError(RuntimeError):
    """An agent or a message was used outside its step, or a read-only step changed something."""


def severity_of(level: str) -> int:
    if level not in SEVERITIES:
        raise ValueError(f"unknown level {level!r}; expected one of {', '.join(SEVERITIES)}")
    return SEVERITIES[level]
