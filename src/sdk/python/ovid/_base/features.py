"""What the box of a worker supports. A box ignores the fields of a reply that it does not know."""
from typing import Any

TABLES_LEVEL = ZONES_LEVEL = 5  # From this level on, a shard stores tables and time zones.
# From this level on, a record may have `gather`, the class of a refusal, and what stops work.
STOPPING_LEVEL = 6
# From this level on, a stored model names its unset fields, and checksums leave out its nulls.
MODELS_LEVEL = 7


class Features:
    """A worker may be newer than its box, because an upgrade replaces the package on the disk."""

    def __init__(self, hello: dict[str, Any]) -> None:
        self.names = frozenset(hello.get("features") or ())

    def lack(self, feature: str, use: str) -> str:
        """Returns the error for this use of a feature, or nothing if the box has the feature."""
        return "" if feature in self.names else f"{use} needs Ovid 0.6.0 or later; upgrade the box"
