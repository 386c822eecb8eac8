"""The boxes of a configuration: their names, and where they listen for each other.

A script may address them instead of numbered nodes. `ovid check FILE` finds the mistakes of a file;
here only the boxes are read.
"""
import argparse
import contextlib
import ipaddress
import json
import os
import pathlib
import shutil
import socket
import tempfile
from typing import Dict, Iterator

from . import arguments, tool
from .checkout import BOXES_DIR, PORT_MAX, PYTHON_DIR, Address

DATA_DIR = "OVID_DATA_DIR"  # the environment variable that tells ./process where durable values go

Boxes = Dict[str, Address]  # by name


class Unusable(Exception):
    """Not a configuration with boxes; the message is the reason."""


def read(file: pathlib.Path) -> Boxes:
    """The boxes, named as `alive` names them; raises OSError and Unusable."""
    try:
        agents = json.loads(file.read_bytes())
    except (ValueError, RecursionError) as error:
        raise Unusable(f"{file} is not JSON: {error}") from None
    names: Dict[Address, str] = {}
    try:
        for agent in agents.values():
            host, _, port = agent["box"].lower().rpartition(":")
            host = host.strip("[]")
            listens = _address(host), arguments.whole_number(port, 1, PORT_MAX)
            # An address may be written in several ways. Names of hosts do not end in a number.
            name = listens[0] if ":" in host or host.rpartition(".")[2].isdigit() else host
            names.setdefault(listens, f"{f'[{name}]' if ':' in name else name}:{listens[1]}")
    except (AttributeError, KeyError, TypeError):
        raise Unusable(f"{file} has an agent without a box; see ovid check") from None
    except (OSError, ValueError):
        raise Unusable(f"{file}: the box {agent['box']} is not <address or host>:<port>"
                       ) from None
    if not names:
        raise Unusable(f"{file} has no agents")
    return {name: listens for listens, name in names.items()}


def _address(host: str) -> str:
    """Raises OSError or UnicodeError if this machine does not know the host."""
    if not host:
        raise OSError("no host")
    if ":" in host:
        return str(ipaddress.IPv6Address(host))
    return socket.gethostbyname(host)


@contextlib.contextmanager
def durable_for_a_while() -> Iterator[None]:
    """Meanwhile boxes keep durable values in a temporary folder, unless the environment names one.

    So they survive crashes within a script, and the next run begins without them.
    """
    if os.environ.get(DATA_DIR):
        yield
        return
    os.environ[DATA_DIR] = tempfile.mkdtemp(prefix="ovid-data-")
    try:
        yield
    finally:
        shutil.rmtree(os.environ.pop(DATA_DIR), ignore_errors=True)


def add_arguments(parser: arguments.Parser) -> None:
    """What is started as a node, and where nodes listen for each other."""
    parser.add_argument("--config", metavar="FILE", type=pathlib.Path,
                        help="start the boxes of this configuration instead of numbered nodes")
    parser.add_argument("--process", metavar="DIR",
                        help="directory containing the executable `process` (default: Ovid's "
                             "implementation of the lab)")
    arguments.add_base_port(parser)


def settle(parser: arguments.Parser, options: argparse.Namespace, builds: bool = False) -> None:
    """Sets `process` to a folder, and `boxes` to those of the configuration or to None."""
    default = BOXES_DIR if options.config else PYTHON_DIR
    options.process = arguments.process_folder(
        parser, str(default) if options.process is None else options.process, builds)
    options.boxes = None
    if not options.config:
        arguments.settle_base_port(parser, options)
        return
    if options.base_port is not None:
        parser.error(f"--base-port: {options.config} already sets the box addresses")
    try:
        options.config = pathlib.Path(os.path.abspath(options.config))
        options.boxes = read(options.config)
    except (OSError, Unusable) as error:
        parser.error(f"--config: {tool.reason(error)}")
