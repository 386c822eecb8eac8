"""The public names of the package, which __init__.py loads when the first one is used."""
from ._agent import Agent, Keys, Message, Saved, ShardedAgent
from ._call_errors import CallError, HandlerFailed, NotExecuted, OutcomeUnknown
from ._client import Client
from ._cluster import Cluster, cluster
from ._codec import DecodeError, Payload
from ._durable import Durable
from ._entity_view import Invocation
from ._entity import Entity, NotYet, Started, public, query, stored_as
from ._entity_client import ApplicationClient, AsyncApplicationClient, connect, connect_async
from ._explore import Exploration, explore
from ._fake import Fake, outside
from ._handlers import on
from ._native import VERSION
from ._peer import Peer
from ._outcomes import Cancelled, GaveUp, TimedOut
from ._replay import Handle
from ._sandbox import Sandbox
from ._search import constraint, leads_to, sometimes
from ._signature import InvalidCall
from ._simulate import SimulationFailure, simulate
from ._step import StepError
from ._streams import AsyncStream, Stream
from ._table import Table
from ._task import Refused, RetryAfter, Task, TaskFunction, task
from ._workflow import Workflow, signal
from ._workflow_status import WorkflowStatus
from ._world import (Call, Caller, Operation, World, assert_linearizable, at_end, eventually,
                     invariant)

__version__ = VERSION
__all__ = [
    "Cluster", "Peer", "cluster", "on", "Exploration", "constraint", "explore", "sometimes",
    "Agent", "Call", "CallError", "Caller", "Client", "DecodeError", "Keys", "Message",
    "NotExecuted", "Operation", "OutcomeUnknown", "Payload", "Saved", "ShardedAgent",
    "SimulationFailure", "StepError", "World", "assert_linearizable", "at_end", "eventually",
    "Invocation", "invariant", "leads_to", "simulate", "Durable",
    "ApplicationClient", "Entity", "HandlerFailed", "InvalidCall", "NotYet", "Refused", "Sandbox",
    "RetryAfter", "Started", "Task", "TaskFunction", "public", "query", "stored_as", "task",
    "Fake", "outside", "Table", "Workflow", "Handle", "Cancelled", "GaveUp", "TimedOut", "signal",
    "AsyncApplicationClient", "AsyncStream", "Stream", "connect", "connect_async",
    "WorkflowStatus",
]
