#!/usr/bin/env python3
"""A chat on ovid.mesh and asyncio: `chat.py ID NODES`. Its peers may also be `mesh-chat`."""
import asyncio
import sys

from ovid import mesh


async def readable(descriptor: int) -> None:
    loop, ready = asyncio.get_running_loop(), asyncio.Event()
    try:
        loop.add_reader(descriptor, ready.set)
        await ready.wait()
    except PermissionError:
        pass  # epoll refuses a regular file, which is always readable.
    finally:
        loop.remove_reader(descriptor)


def describe(event: mesh.Event) -> str:
    match event:
        case mesh.Message(peer, data):
            return f"{peer}: {data.decode(errors='replace')}"
        case mesh.PeerUp(peer):
            return f"{peer} has joined"
        case mesh.PeerDown(peer, reason, unconfirmed, skipped):
            return (f"{peer} has left ({reason}), and may have missed "
                    f"{unconfirmed + skipped} of your lines")


async def show_events(node: mesh.Node, changed: asyncio.Event) -> None:
    while True:
        await readable(node.fileno())  # An event waits, or an outbox has room again.
        while event := node.receive(timeout=0):
            print(describe(event), flush=True)
        changed.set()


async def send_lines(node: mesh.Node, changed: asyncio.Event) -> None:
    with open(0, "rb", buffering=0) as lines:  # A line in a buffer would not wake the loop.
        while True:
            await readable(lines.fileno())
            if not (line := lines.readline()):
                return
            while node.broadcast(line.removesuffix(b"\n"), timeout=0) is not mesh.Sent.Queued:
                changed.clear()  # The line waits for a listener, or for room.
                await changed.wait()


async def chat(id: int, nodes: int) -> bool:
    """Returns whether the peers have confirmed all lines."""
    changed = asyncio.Event()
    with mesh.Node(id=id, nodes=nodes) as node:
        async with asyncio.TaskGroup() as tasks:
            showing = tasks.create_task(show_events(node, changed))
            await send_lines(node, changed)
            confirmed = await asyncio.to_thread(node.flush, timeout=10)
            showing.cancel()
    return confirmed


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit("usage: chat.py ID NODES")
    try:
        sys.exit(0 if asyncio.run(chat(int(sys.argv[1]), int(sys.argv[2]))) else 1)
    except (RuntimeError, ValueError) as error:
        sys.exit(str(error))
    except KeyboardInterrupt:
        sys.exit(130)
