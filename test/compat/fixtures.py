"""Finds the frozen files, and starts the nodes that open the fixtures of JSON configurations.

A fixture is an archive of a working directory. Its expected.json maps read requests to the replies
that follow from the writes that the release acknowledged."""
import pathlib

from support import configurations, wait_until

HERE = pathlib.Path(__file__).resolve().parent

CLIENT, *REPLICAS = configurations.loopback(4)


def frozen(name, prefix=""):
    """The lines with this prefix of every release's file of this name."""
    return [line for path in sorted(HERE.glob("*/" + name))
            for line in path.read_text().splitlines() if line and line.startswith(prefix)]


def start_lab(cluster, agent):
    """Starts three nodes and returns their master connections once they have settled."""
    for node in range(3):
        cluster.spawn(str(node), "node", str(node), "3", str(10000 + node), "--agent", agent,
                      "--data", "ovid-data")
    masters = [cluster.connect(10000 + node) for node in range(3)]
    settle(masters)
    return masters


def start_echo(cluster):
    cluster.spawn("0", "node", "0", "1", "10000", "--agent", "echo", "--data", "ovid-data")
    return cluster.connect(10000)


def settle(masters):
    wait_until(lambda: all(ask_lab(each, "settled") == "settled 0,1,2" for each in masters),
               "the nodes to settle")


def ask_lab(master, request):
    reply = master.ask(request)
    while reply.startswith("coordinator "):
        reply = master.receive()
    return reply
