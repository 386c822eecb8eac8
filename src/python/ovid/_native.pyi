from collections.abc import Callable

VERSION: str
MESSAGE_BYTES_MAX: int
VALUE_BYTES_MAX: int
TIMER_NS_MAX: int
FIRST_CALL_PORT: int
FIRST_PEER_ROUTE: int
HELD_MESSAGES_MAX: int

def run_program(arguments: list[bytes], runtime: object, /) -> int: ...
def find_conflict(
    operations: list[tuple[int, str, str, str | None, int, int | None]], /
) -> str | None: ...
def connect(
    file: bytes, key: bytes, box: str, /
) -> Callable[[str, bytes, int], tuple[bool, bool, bytes]]: ...
def hash_slot(key: bytes, /) -> int: ...
def flush() -> None: ...
def exit_with_parent() -> None: ...
