"""A chatroom as a student might write it: student_chatroom.py TRAITS ID N PORT

TRAITS is a list of names with commas. Each selects a liberty that the handout allows, or a fault.
handout_test.py lists them.
"""
import os
import select
import socket
import sys
import time

TRAITS = sys.argv[1].split(",")
ME, NODES, MASTER_PORT = map(int, sys.argv[2:])
BASE_PORT = MASTER_PORT - ME + 10000 if "derives_ports" in TRAITS else 20000
DELAY = 1.5 if "delivers_late" in TRAITS else 0.6 if "unhurried" in TRAITS else 0.05


def listen(port):
    listener = socket.socket()
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, "cannot_rebind" not in TRAITS)
    listener.bind(("127.0.0.1", port))
    listener.listen()
    return listener


def send(connection, line):
    try:
        connection.sendall(line.encode() + b"\n")
    except OSError:
        pass  # The next read notices it.


class Chatroom:
    def __init__(self):
        self.listeners = [listen(MASTER_PORT), listen(BASE_PORT + ME)]
        self.unread, self.peers, self.crashed_at = {}, {}, {}
        self.log, self.outbox, self.due = [], [], 0
        if "keeps_its_log" in TRAITS and os.path.exists(f"log{ME}"):
            with open(f"log{ME}") as file:
                self.log = file.read().split()
        for peer in set(range(ME if "dials_lower_ids" in TRAITS else NODES)) - {ME}:
            connection = socket.socket()
            if connection.connect_ex(("127.0.0.1", BASE_PORT + peer)) == 0:
                self.unread[connection], self.peers[connection] = "", peer
                send(connection, f"hello {ME}")
        if "awaits_the_master" in TRAITS and not select.select(self.listeners[:1], [], [], 5)[0]:
            sys.exit("the master has not connected")

    def alive(self):
        lag = 2 if "detects_late" in TRAITS else 0.5 if "unhurried" in TRAITS else 0
        ids = {peer for peer, at in self.crashed_at.items() if time.monotonic() < at + lag}
        ids.update(self.peers.values(), [] if "omits_its_id" in TRAITS else [ME])
        return sorted(map(str, ids), key=str if "sorts_ids_as_text" in TRAITS else int)

    def deliver(self, text):
        if not ("deduplicates" in TRAITS and text in self.log):
            self.log.append(text)
        if "sorts_its_log" in TRAITS:
            self.log.sort()
        if "keeps_its_log" in TRAITS:
            with open(f"log{ME}", "a") as file:
                print(text, file=file)

    def handle(self, connection, line):
        verb, _, text = line.partition(" ")
        if verb == "hello":
            self.peers[connection] = int(text)
            for old in self.log if "catches_up" in TRAITS else []:
                send(connection, f"msg {old}")
        elif verb == "msg" and not ("reserves_ping" in TRAITS and text == "ping"):
            self.deliver(text)
        elif verb == "broadcast" and text.isascii() and text.isalnum():
            self.due = self.due if self.outbox else time.monotonic() + DELAY
            self.outbox.append(text)
        elif verb == "get":
            send(connection, f"messages {','.join(self.log)}".strip())
        elif verb == "alive":
            send(connection, f"alive {','.join(self.alive())}")

    def flush(self):
        while self.outbox and time.monotonic() >= self.due:
            text = self.outbox.pop(-1 if "reverses_bursts" in TRAITS else 0)
            if "skips_itself" not in TRAITS:
                self.deliver(text)
            for connection in self.peers:
                send(connection, f"msg {text}")
            self.due += 0.2 if "sends_five_a_second" in TRAITS else 0

    def read(self, connection):
        try:
            data = connection.recv(1024).decode()
        except OSError:
            data = ""
        *lines, self.unread[connection] = (self.unread[connection] + data).split("\n")
        for line in lines:
            self.handle(connection, line)
        if not data:
            del self.unread[connection]
            connection.close()
            if connection in self.peers:
                self.crashed_at[self.peers.pop(connection)] = time.monotonic()
                if "forgets_at_a_crash" in TRAITS:
                    self.log.clear()
                if "dies_with_a_peer" in TRAITS:
                    sys.exit("a peer has crashed")

    def serve(self):
        while True:
            timeout = max(0, self.due - time.monotonic()) if self.outbox else None
            for ready in select.select([*self.listeners, *self.unread], [], [], timeout)[0]:
                if ready in self.listeners:
                    self.unread[ready.accept()[0]] = ""
                else:
                    self.read(ready)
            self.flush()


if "survives_sigkill" in TRAITS:
    if os.fork():
        os.wait()
    os.setsid()
time.sleep(4 if "starts_late" in TRAITS else 1.5 if "unhurried" in TRAITS else 0)
Chatroom().serve()
