"""The public names have docstrings, and keep the `__module__` that earlier pickles have."""
import inspect
import os
import pickle
import shutil
import subprocess
import sys
import typing

import ovid
import pytest

MODULES = {
    "ovid": "Exploration Invocation SimulationFailure Table",
    "ovid._agent": "Agent Keys Message Saved ShardedAgent",
    "ovid._call_errors": "CallError HandlerFailed NotExecuted OutcomeUnknown",
    "ovid._client": "Client",
    "ovid._cluster": "Cluster cluster",
    "ovid._codec": "DecodeError Durable Payload",
    "ovid._entity": "Entity NotYet Started public query stored_as",
    "ovid._entity_client": "ApplicationClient AsyncApplicationClient connect connect_async",
    "ovid._explore": "explore",
    "ovid._fake": "Fake outside",
    "ovid._handlers": "on",
    "ovid._hooks": "Failure around_task on_failure",
    "ovid._outcomes": "Cancelled GaveUp TimedOut",
    "ovid._peer": "Peer",
    "ovid._replay": "Handle",
    "ovid._sandbox": "Sandbox",
    "ovid._search": "constraint leads_to sometimes",
    "ovid._signature": "InvalidCall",
    "ovid._simulate": "simulate",
    "ovid._step": "StepError",
    "ovid._story": "StoryCaller story",
    "ovid._streams": "AsyncStream Stream",
    "ovid._task": "Refused RetryAfter Task TaskFunction task",
    "ovid._workflow": "Workflow signal",
    "ovid._workflow_status": "WorkflowStatus",
    "ovid._world": "Call Caller Operation World assert_linearizable at_end eventually invariant",
}
MODULE_OF = {name: module for module, names in MODULES.items() for name in names.split()}
if typing.Annotated[int, ""].__module__ == "typing":  # Older Pythons take that of the first item.
    MODULE_OF["Durable"] = "typing"


def test_each_public_name_has_its_module():
    assert {name: getattr(ovid, name).__module__ for name in ovid.__all__} == MODULE_OF


def test_pickle_inspect_and_typing_find_each_class_and_function_through_its_module():
    for name in MODULE_OF.keys() - {"Durable"}:
        each = getattr(ovid, name)
        assert pickle.loads(pickle.dumps(each)) is each
        if each.__module__ != "ovid":
            assert f" {name}" in inspect.getsource(each)
    assert typing.get_type_hints(ovid.Call)["request"] is ovid.Payload


@pytest.mark.parametrize("has_old_file", [False, True])
def test_a_pickle_loads_before_any_import_of_the_package(tmp_path, has_old_file):
    shutil.copytree(ovid.__path__[0], tmp_path / "ovid", ignore=shutil.ignore_patterns("*.p"))
    if has_old_file:  # as `meson install` leaves it
        (tmp_path / "ovid/_task.py").write_text("raise SystemExit(1)")
    code = ("import pickle; loaded = pickle.loads(b'covid._task\\nRefused\\n(Vno\\ntR.')\n"
            "print(type(loaded).__module__, loaded.reason)\n"
            "import ovid; assert type(loaded) is ovid.Refused")
    assert subprocess.check_output([sys.executable, "-c", code], text=True,
                                   env={**os.environ, "PYTHONPATH": str(tmp_path)}
                                   ) == "ovid._task no\n"


def test_each_public_class_function_and_member_has_a_docstring():
    public = {name: getattr(ovid, name) for name in ovid.__all__ if name != "Durable"}
    for cls in filter(inspect.isclass, list(public.values())):
        for base in cls.__mro__:
            if base.__module__.partition(".")[0] == "ovid":
                public |= {f"{base.__name__}.{name}": member for name, member in vars(base).items()
                           if not name.startswith("_")
                           and (inspect.isroutine(member) or isinstance(member, property))}
    assert {"connect", "Workflow.sleep", "Addressed.key"} <= public.keys()
    # A dataclass or a named tuple without a docstring gets its signature as one.
    assert [name for name, each in public.items()
            if not each.__doc__ or each.__doc__.startswith(f"{name}(")] == []
