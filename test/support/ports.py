"""Free ports below the ephemeral range, for tests that may share a network namespace."""
import random
import socket
from typing import Iterable, List

HOST = "127.0.0.1"
NODES_MAX = 16


class Ports:
    """A block of free ports below the ephemeral range, which only one grid uses while the block
    exists. An abstract Unix socket named after the block keeps other tests out."""

    BLOCK = 2 * NODES_MAX

    def __init__(self) -> None:
        for _ in range(1000):
            self.base = random.randrange(11008 // self.BLOCK, 31700 // self.BLOCK) * self.BLOCK
            self.lock = socket.socket(socket.AF_UNIX)
            try:
                self.lock.bind(f"\0ovid-test-ports-{self.base}")
            except OSError:
                self.lock.close()
                continue
            if all(is_free(port) for port in range(self.base, self.base + self.BLOCK)):
                return
            self.lock.close()
        raise RuntimeError("no block of free ports")

    def mesh(self, node: int) -> int:
        return self.base + node

    def master(self, node: int) -> int:
        return self.base + NODES_MAX + node

    def close(self) -> None:
        self.lock.close()


def is_free(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((HOST, port))
            return True
        except OSError:
            return False


def free_of(base: int, nodes: Iterable[int]) -> int:
    """The first of these nodes whose mesh port is free."""
    return next(node for node in nodes if is_free(base + node))


def free_ports(count: int) -> List[int]:
    """Consecutive ports that are free now. They are not reserved."""
    assert count <= Ports.BLOCK
    block = Ports()
    block.close()
    return list(range(block.base, block.base + count))
