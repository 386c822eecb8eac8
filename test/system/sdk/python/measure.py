#!/usr/bin/python3
"""Compares the Python dispenser with the C++ one in alternating runs, and times Raft."""
import argparse
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

import zmq

import support
from support import ROOT, isolate
from support.service import Service, toml

EXAMPLES = ROOT / "examples"


def settings(agent_type, replicas):
    def ports(first):
        return {box: f"127.0.0.1:{port}" for port, box in enumerate("abc", first)}

    return toml({"name": "tickets", "boxes": ports(5401),
                 "agents": {"it": {"type": agent_type, "replicas": replicas}},
                 "gateways": {"zmq": {"protocol": "zmq", "to": "it", "listen": ports(7401)}}})


def seeds_per_second(file, seeds):
    began = time.monotonic()
    subprocess.run([support.OVID, "sim", file, "--seeds", f"1..{seeds}"], check=True,
                   stdout=subprocess.DEVNULL)
    return seeds / (time.monotonic() - began)


def requests_per_second(service, in_flight, seconds=2):
    service.start_all()
    [leader] = [each["leader"] for each in service.status()["groups"] if each["name"] == "it"]
    with zmq.Context() as context, context.socket(zmq.DEALER) as socket:
        socket.linger, socket.rcvtimeo = 0, 10_000
        socket.connect("tcp://%s:%d" % service.gateway(leader, "zmq"))
        for _ in range(in_flight):
            socket.send(b"please")
        count, began = 0, time.monotonic()
        while time.monotonic() - began < seconds:
            count += 1
            assert int(socket.recv()) == count
            socket.send(b"please")
        return count / (time.monotonic() - began)


def compare(title, programs, pairs, replicas, measure):
    rates = {agent_type: [] for agent_type in programs}
    for agent_type in list(programs) * pairs:
        support.OVID = programs[agent_type]
        with Service(settings(agent_type, replicas)) as service:
            shutil.copy(EXAMPLES / "python/tickets/tickets.py", service.directory)
            rates[agent_type].append(measure(service))
    cpp, python = map(statistics.median, rates.values())
    print(f"{title}: C++ {cpp:.0f}, Python {python:.0f}, ratio {python / cpp:.2f}", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=os.path.abspath, help="with libovid and the Python package")
    parser.add_argument("--pairs", type=int, default=3, help="the medians are printed")
    parser.add_argument("--seeds", type=int, default=1000, help="of Raft; half for the dispenser")
    options = parser.parse_args()
    isolate()
    os.environ["PYTHONPATH"] = f"{options.build}/src/python"
    with tempfile.TemporaryDirectory(prefix="ovid-measure-") as directory:
        cpp, python = pathlib.Path(directory, "tickets"), pathlib.Path(directory, "ovid")
        subprocess.run(["c++", "-std=c++23", "-O2", f"-I{ROOT}/include", "-o", cpp,
                        EXAMPLES / "tickets/main.cpp", f"-L{options.build}/share", "-lovid",
                        f"-Wl,-rpath,{options.build}/share"], check=True)
        python.write_text(f'#!/bin/sh\nexec "{sys.executable}" -m ovid "$@"\n')
        python.chmod(0o755)
        programs = {"dispenser": str(cpp), "python:tickets.Dispenser": str(python)}
        compare("seeds/s", programs, options.pairs, 1, lambda service: seeds_per_second(
            service.directory / service.file, options.seeds // 2))
        for in_flight in (1, 64):
            compare(f"requests/s, 3 replicas, {in_flight} in flight", programs, options.pairs, 3,
                    lambda service: requests_per_second(service, in_flight))
        rate = seeds_per_second(EXAMPLES / "python/raft.toml", options.seeds)
        print(f"{options.seeds} seeds of Raft: {options.seeds / rate:.1f} s")


if __name__ == "__main__":
    main()
