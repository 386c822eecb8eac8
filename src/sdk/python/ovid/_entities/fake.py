"""Declares outside services, and the fakes that stand in for them in tests."""
import inspect
from collections.abc import Callable
from random import Random
from typing import Any, TypeVar, overload

from .._native import Question
from .entity_step import Choices, Step
from .entity_type import Record, check_constant
from .outside import Layout, Outside, Service

T = TypeVar("T")
F = TypeVar("F", bound="Fake")


class Fake(Layout):
    """A model of an outside service, which exists only in tests. See `outside`.

    It has fields like those of an `Entity`, and those methods of the real object that the tasks
    call. A method is ``async`` if the real one is. It may raise, and its writes stay even then. A
    failed assertion fails the test. An application has one instance of each fake.

    Arguments and results may have any type. A task cannot read the fake's fields, so give the fake
    a property for that. Define the classes and constants that tasks use, as in
    ``except bank.CardError``, within the fake's class. Two fakes of an application cannot have the
    same class name.
    """

    _ovid: Step

    def __init__(self, *_: object, **__: object) -> None:
        name = type(self).__name__
        raise TypeError(f"Ovid constructs {name} itself; pass the class to ovid.outside, and read "
                        f"it with world.outside({name}) or sandbox.outside({name})")

    def __repr__(self) -> str:
        fields = ", ".join(f"{name}={value!r}" for name, value in vars(self).items())
        return f"{type(self).__name__}({fields})"

    @property
    def now(self) -> float:
        """Elapsed seconds, as for `Entity.now`. It is constant during an attempt."""
        return self._ovid.check("now")(Question.NOW, 0) / 1e9

    @property
    def unix_time(self) -> float:
        """Seconds since 1970, as for `Entity.unix_time`."""
        return self._ovid.check("unix_time")(Question.UNIX_TIME, 0) / 1e9

    @property
    def random(self) -> Random:
        """A generator, as for `Entity.random`. `ovid explore` tries its alternatives."""
        self._ovid.check("random")
        return Choices(self._ovid)


class FakeType(Record):
    """Get one from `fake_type`."""

    _remedy_for_type = _remedy_for_name = "a fake must be able to read what it has stored"

    def __init__(self, cls: type[Fake]) -> None:
        super().__init__(cls, Fake)
        for base in cls.__mro__:
            for name, member in vars(base).items() if Fake in base.__mro__[1:] else ():
                if name in ("__new__", "__post_init__", "__slots__", "__dataclass_fields__") or (
                        name == "__init__" and member.__module__ != "typing"):
                    raise TypeError(f"{self.name} cannot have {name}, or be a dataclass; declare "
                                    "its fields with defaults in the class body")
                if name not in self.hints and name != "_is_protocol":
                    check_constant(cls, name, member)
        try:
            object.__setattr__(object.__new__(cls), "__class__", Outside)
        except TypeError as error:
            raise TypeError(f"{self.name} cannot be a fake: {error}") from None

    def member(self, name: str) -> Any:
        """Returns a method or a constant as the class body has it. Raises AttributeError."""
        member = inspect.getattr_static(self.cls, name)
        if name in self.names or member is vars(Fake).get(name, self) or not any(
                name in vars(base) for base in self.cls.__mro__):
            raise AttributeError(name)
        return member


_types: dict[type, FakeType] = {}


def fake_type(cls: type) -> FakeType:
    """Raises TypeError with the reason why a class is invalid."""
    return _types.get(_checked(cls)) or _types.setdefault(cls, FakeType(cls))


def _checked(cls: object) -> type[Fake]:
    if not isinstance(cls, type) or not issubclass(cls, Fake) or cls is Fake:
        raise TypeError(f"expected a subclass of ovid.Fake, not {cls!r:.80}")
    return cls


@overload
def outside(real: Callable[[], T], /, *, fake: type[Fake]) -> T: ...
@overload
def outside(real: T, /, *, fake: type[Fake]) -> T: ...


def outside(real: object, /, *, fake: type[Fake]) -> object:
    """Declares an outside service: ``bank = ovid.outside(payments, fake=FakeBank)``.

    A task that names the result in ``@ovid.task(uses=[bank])`` calls it as it would call `real`. On
    a box, those calls reach `real`. In `ovid explore`, `ovid sim` and `Sandbox.attempt`, they reach
    the fake, and `real` is never touched. Any other use, such as in a handler, raises `StepError`.

    Type checkers give the result the type of the real object. If that is a module, mypy does not
    check its members.

    Args:
        real: A module or an object; or a function or a class that creates the object without
            arguments. That is called on first use, once in each process that runs tasks.
        fake: A subclass of `Fake`.
    """
    return Outside(Service(real, _checked(fake)))
