"""The object through which tasks reach an outside service, or its fake in a test."""
import functools
import inspect
import os
import threading
import types
from collections.abc import Callable
from typing import Any, NoReturn, Protocol

from .._base.step import StepError

_TASKS_VARIABLE = "OVID_RUNS_TASKS"  # It reaches the processes that a task starts.
_FUNCTIONS = (types.FunctionType, types.MethodType, types.BuiltinFunctionType, type,
              functools.partial, type(functools.cache(len)))
_MISSING = object()
_is_real = _TASKS_VARIABLE in os.environ


class FakedAttempt(Protocol):
    """An attempt of a task in a test, which answers in place of the outside services."""

    def member(self, service: "Service", name: str) -> Any: ...

    def owns_thread(self) -> bool: ...

    def fail(self, deed: str) -> NoReturn: ...


attempt: FakedAttempt | None = None  # the one that is running


def use_real_services() -> None:
    """Only a process that runs the tasks of a box calls this."""
    global _is_real
    if not _is_real:
        _is_real, os.environ[_TASKS_VARIABLE] = True, "1"


def _check_factory(function: Any) -> None:
    if inspect.iscoroutinefunction(function):
        raise TypeError("the function that creates an outside service cannot be async")
    try:
        inspect.signature(function).bind()
    except ValueError:  # A built-in function may have no signature.
        pass
    except TypeError:
        raise TypeError(f"ovid.outside would call {function!r:.80} without arguments, to create "
                        "the service; pass its module, an object, or a lambda") from None


class Service:
    """Holds the real object, or the function that creates it, and the class of the fake."""

    def __init__(self, real: Any, fake: type) -> None:
        self.fake = fake
        self._create: Callable[[], object] | None = None
        self._real, self._lock = real, threading.RLock()
        if issubclass(type(real), _FUNCTIONS):  # isinstance() would wake lazy proxies.
            _check_factory(real)
            self._create, self._real = real, _MISSING
            os.register_at_fork(after_in_child=self._forget)

    def _forget(self) -> None:
        self._real, self._lock = _MISSING, threading.RLock()

    def real(self) -> Any:
        if not _is_real:
            raise StepError(f"only a task can use the outside service of {self.fake.__name__}; a "
                            "handler starts one with self.run, and a test with Sandbox.attempt")
        if self._create and self._real is _MISSING:
            with self._lock:
                if self._real is _MISSING:
                    self._real = self._create()
        return self._real


def _forwarded(name: str) -> Callable[..., Any]:
    def method(self: "Outside", /, *args: Any, **kwargs: Any) -> Any:
        found = attempt.member(self._ovid, name) if attempt else getattr(self._ovid.real(), name)
        return found(*args, **kwargs)

    return method


class Layout:
    """Outside and Fake share this base, so that an object of a fake can become an Outside."""

    __slots__ = ("_ovid", "__dict__", "__weakref__")


class Outside(Layout):
    """What `outside` returns. It has no public member, since that would hide one of the service."""

    _ovid: Service

    def __init__(self, service: Service) -> None:
        object.__setattr__(self, "_ovid", service)

    def __getattr__(self, name: str) -> Any:
        # Tools such as pytest probe the variables of a module for private marks.
        if name.startswith(("__", "_ovid")) or name[:1] == "_" and not (attempt or _is_real):
            raise AttributeError(name)
        return attempt.member(self._ovid, name) if attempt else getattr(self._ovid.real(), name)

    def __setattr__(self, name: str, value: object) -> None:
        if attempt:
            attempt.fail(f"set the attribute {name} of {self._ovid.fake.__name__}; configure the "
                         "real object in the function that creates it")
        setattr(self._ovid.real(), name, value)

    def __repr__(self) -> str:
        return f"<the outside service of {self._ovid.fake.__name__}>"

    def __bool__(self) -> bool:
        return True


for _name in ("call", "enter", "exit", "aenter", "aexit", "getitem", "setitem", "delitem",
              "contains", "len", "iter", "aiter"):
    setattr(Outside, f"__{_name}__", _forwarded(f"__{_name}__"))
