"""The public names of the package, which __init__.py loads when the first one is used."""
from ._agents.agent import Agent, Keys, Message, Saved, ShardedAgent
from ._agents.durable import Durable
from ._agents.handlers import on
from ._base.call_errors import CallError, HandlerFailed, NotExecuted, OutcomeUnknown
from ._base.step import StepError
from ._checks.entity_view import Invocation
from ._checks.story import StoryCaller, story
from ._checks.world import (Call, Caller, Operation, World, assert_linearizable, at_end, eventually,
                            invariant)
from ._clients.client import Client
from ._clients.entity_client import (ApplicationClient, AsyncApplicationClient, connect,
                                     connect_async)
from ._clients.streams import AsyncStream, Stream
from ._clients.workflow_status import WorkflowStatus
from ._entities.entity import Entity, NotYet, Started, public, query, stored_as
from ._entities.fake import Fake, outside
from ._entities.hooks import Failure, around_task, on_failure
from ._entities.signature import InvalidCall
from ._entities.table import Table
from ._entities.task import Refused, RetryAfter, Task, TaskFunction, task
from ._native import VERSION
from ._public_modules import assign_aliases
from ._testing.cluster import Cluster, cluster
from ._testing.explore import Exploration, explore
from ._testing.sandbox import Sandbox
from ._testing.search import constraint, leads_to, sometimes
from ._testing.simulate import SimulationFailure, simulate
from ._values.codec import DecodeError, Payload
from ._values.peer import Peer
from ._workflows.outcomes import Cancelled, GaveUp, TimedOut
from ._workflows.replay import Handle
from ._workflows.workflow import Workflow, signal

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
    "WorkflowStatus", "StoryCaller", "story", "Failure", "around_task", "on_failure",
]
assign_aliases(globals()[name] for name in __all__)
