"""Distributed services from deterministic agents: run, simulate, replicate and shard them.

For an application, subclass `Entity` in a module, and name that in a service file as
``type = "python:module"``. A `Workflow` is an entity that awaits. `Sandbox` tests one entity, and
`connect` returns a client that calls them.

For a protocol, subclass `Agent`, name the class as ``type = "python:module.Class"``, test it with
`simulate`, start it with ``ovid grid FILE``, and call it with `Client`.

For messages between processes of your own, without agents, see `ovid.mesh`.
"""
TYPE_CHECKING = False
if TYPE_CHECKING:
    from . import mesh as mesh  # noqa: F401
    from ._api import *  # noqa: F401, F403
    from ._api import __version__ as __version__  # noqa: F401
else:
    def __getattr__(name: str) -> object:
        """Loads all public names at once. The command restarts before it needs any of them."""
        if name == "mesh":  # It needs none of them.
            from importlib import import_module
            return import_module("ovid.mesh")
        if not name.startswith("_") or name in ("__all__", "__version__"):
            __dir__()
        if name not in globals():
            raise AttributeError(f"module 'ovid' has no attribute {name!r}")
        return globals()[name]

    def __dir__() -> list[str]:
        from . import _api
        globals().update({name: getattr(_api, name)
                          for name in (*_api.__all__, "__all__", "__version__")})
        return sorted(globals())

    from ._public_modules import AliasFinder
    AliasFinder(__dir__).install()
    del AliasFinder
del TYPE_CHECKING
