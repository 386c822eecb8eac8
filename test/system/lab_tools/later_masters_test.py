"""Masters with the habits of those of three-phase commit and Paxos, in their folders, with the real node.

What these masters do is a strain on nodes: standard output that cannot be written, no process groups,
readers that spin at the end of a connection, ports that move between nodes, and a stopall that is
still at work when the next run begins. Each prints every answer that it gets; one too many shows.
"""
import os
import sys
import unittest

from support.ports import free_ports
import foreign_master_test

# Arguments: the year, two ports, and the lines of the script. `1 start 3 0` is node 1 of 3 on port 0.
MASTER = '''
import os, signal, socket, subprocess, sys, threading, time, traceback
year, ports, script = sys.argv[1], sys.argv[2:4], sys.argv[4:]
heard, nodes, talks = [], {}, {}

def read(node, sock):
    data = b""
    try:
        while True:  # also at the end of the connection
            data += sock.recv(1024)
            while year == "2019" and b"-" in data:
                length, _, text = data.partition(b"-")
                if len(text) < int(length):
                    break
                heard.append((node, text[:int(length)].decode()))
                data = text[int(length):]
            while year != "2019" and b"\\n" in data:
                line, _, data = data.partition(b"\\n")
                heard.append((node, line.decode()))
    except Exception:
        traceback.print_exc(file=sys.stdout)

def start(node, n, port):
    unwritable = os.open(os.devnull, os.O_RDONLY)
    nodes[node] = subprocess.Popen(["./process", node, n, ports[int(port)]], stdout=unwritable,
                                   stderr=unwritable, preexec_fn=None if year == "2016" else os.setsid)
    while True:
        try:
            talks[node] = socket.create_connection(("127.0.0.1", int(ports[int(port)])))
            break
        except ConnectionRefusedError:
            assert nodes[node].poll() is None
            time.sleep(0.02)
    threading.Thread(target=read, args=(node, talks[node]), daemon=True).start()
    settle()

def settle():
    """Replaces the masters' fixed delays. Polls on separate connections."""
    running = sorted(node for node in nodes if nodes[node].poll() is None)
    for node in running:
        with socket.create_connection(talks[node].getpeername()) as probe:
            while True:
                probe.sendall(b"settled\\n")
                if probe.recv(1024).decode().strip().endswith("settled " + ",".join(running)):
                    break
                time.sleep(0.02)

for line in script:
    node, verb, *rest = line.split()
    if verb == "start":
        start(node, *rest)
        continue
    before = len(heard)
    more = "\\nget song" if verb == "crash" else ""  # unread, it would reset the connection
    talks[node].sendall((" ".join([verb, *rest]) + more + "\\n").encode())
    if verb == "crash":
        nodes[node].wait()
        settle()
        continue
    for attempt in range(5000):
        if any(not text.startswith("coordinator") for _, text in heard[before:]):
            break
        time.sleep(0.01)
time.sleep(0.1)
for node, line in heard:
    print(node, line)
sys.stdout.flush()
if year != "2016":
    for node in nodes.values():
        try:
            os.killpg(node.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
subprocess.Popen(["./stopall"], stdout=subprocess.DEVNULL)
time.sleep(0.1)
os._exit(0)
'''


@unittest.skipUnless(foreign_master_test.MESON, "needs meson")
class LaterMastersTest(foreign_master_test.RealNodesTest):
    def run_master(self, lab: str, year: str, *script: str) -> str:
        path = self.checkout / "python" / lab / year / "foreign.py"
        path.write_text(MASTER)
        ports = free_ports(2)
        return self.run_command(sys.executable, path.name, year, *ports, *script, cwd=path.parent,
                                env={**os.environ, "OVID_HOME": sys.base_prefix})

    def test_three_phase_commit(self) -> None:
        self.run_command(self.checkout / "python" / "threephase" / "build")
        for year in ("2016", "2019", "2017"):  # the second finds the nodes of the first
            with self.subTest(year=year):
                output = self.run_master(
                    "threephase", year, "0 start 3 0", "1 start 3 1", "0 get song",
                    "0 add song URL1", "1 crash", "2 start 3 1", "2 get song")
                self.assertEqual(output, "0 coordinator 0\n0 resp NONE\n0 ack commit\n2 resp URL1\n")

    def test_paxos(self) -> None:
        self.run_command(self.checkout / "python" / "paxos" / "build")
        for year in ("2016", "2019", "2017"):
            with self.subTest(year=year):
                output = self.run_master(
                    "paxos", year, "0 start 2 0", "1 start 2 1", "0 msg 7 hello", "1 crash",
                    "0 crash", "0 start 2 1", "1 start 2 0", "1 get chatLog")
                self.assertRegex(output, r"\A0 ack 7 \d+\n1 chatLog hello\n\Z")


if __name__ == "__main__":
    unittest.main()
