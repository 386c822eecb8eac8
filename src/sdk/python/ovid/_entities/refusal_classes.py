"""Stores the class of a refusal in an outcome, and finds that class again."""
from collections.abc import Iterator

from .task import Refused

_PLAIN_TEXTS = {"__str__": BaseException.__str__, "__repr__": BaseException.__repr__,
                "reason": vars(Refused)["reason"]}
_copies: dict[type[Refused], type[Refused]] = {}


def _is_authors(cls: type) -> bool:
    return (issubclass(cls, Refused) and cls.__module__.partition(".")[0] != "ovid"
            and "_ovid_is_copy" not in vars(cls))


def _subclasses(base: type[Refused]) -> Iterator[type[Refused]]:
    for each in base.__subclasses__():
        yield each
        yield from _subclasses(each)


def _short_name(cls: type) -> str:
    return str(vars(cls).get("_ovid_stored_name", cls.__name__))


def _full_name(cls: type) -> str:
    return f"{cls.__module__}.{cls.__qualname__}"


def _named(name: str) -> dict[str, type[Refused]]:
    """Returns the classes by their full names. A class hides an earlier definition of itself."""
    return {_full_name(each): each for each in _subclasses(Refused)
            if _is_authors(each) and name in (_short_name(each), _full_name(each))}


def class_names(refusal: BaseException) -> str:
    """Returns the stored names of the author's classes that it has, with its own first."""
    return " ".join(_short_name(each) if len(_named(_short_name(each))) == 1 else _full_name(each)
                    for each in type(refusal).__mro__ if _is_authors(each))


def class_objection(names: str) -> str:
    """Returns why this code cannot find the first of these classes; empty if it can."""
    name = names.partition(" ")[0]
    if len(found := _named(name)) == 1:
        return ""
    return (f"a stored refusal has the class {name}, but "
            + (f"that may be {' or '.join(found)}; rename the new one" if found else
               f'no subclass of ovid.Refused is stored so; import it in the '
               f'application\'s module, or use @ovid.stored_as("{name}")'))


def _with_plain_texts(cls: type[Refused]) -> type[Refused]:
    """The class's own texts may need attributes that only its constructor sets."""
    if all(getattr(cls, name) is plain for name, plain in _PLAIN_TEXTS.items()):
        return cls
    if cls not in _copies:
        _copies[cls] = type(cls.__name__, (cls,),
                            {**_PLAIN_TEXTS, "__module__": cls.__module__, "_ovid_is_copy": True})
    return _copies[cls]


def revived(names: str, reason: str) -> Refused | None:
    """Returns a refusal of the first class that this code has. It runs no constructor."""
    for name in names.split():
        for found in _named(name).values():
            cls = _with_plain_texts(found)
            refusal: Refused = (OSError if issubclass(cls, OSError) else Exception).__new__(cls)
            object.__setattr__(refusal, "args", (reason,))
            return refusal
    return None
