"""Distributed services from deterministic agents: run, simulate, replicate and shard them.

Subclass `Agent`, name the class in a service file as ``type = "python:module.Class"``, test it with
`simulate`, start it with ``ovid grid FILE``, and call it with `Client`.
"""
from ._agent import Agent, Keys, Message, Saved, ShardedAgent
from ._client import CallError, Client, NotExecuted, OutcomeUnknown
from ._cluster import Cluster, cluster
from ._codec import DecodeError, Payload
from ._durable import Durable
from ._entity_view import Invocation
from ._explore import Exploration, explore
from ._handlers import on
from ._native import VERSION
from ._peer import Peer
from ._search import constraint, leads_to, sometimes
from ._simulate import SimulationFailure, simulate
from ._step import StepError
from ._world import (Call, Caller, Operation, World, assert_linearizable, at_end, eventually,
                     invariant)

__version__ = VERSION
__all__ = [
    "Cluster", "Peer", "cluster", "on", "Exploration", "constraint", "explore", "sometimes",
    "Agent", "Call", "CallError", "Caller", "Client", "DecodeError", "Keys", "Message",
    "NotExecuted", "Operation", "OutcomeUnknown", "Payload", "Saved", "ShardedAgent",
    "SimulationFailure", "StepError", "World", "assert_linearizable", "at_end", "eventually",
    "Invocation", "invariant", "leads_to", "simulate", "Durable",
]
