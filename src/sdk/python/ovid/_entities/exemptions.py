"""Decides which hazards are harmless: those of loggers, and those that a comment accepts."""
import contextlib
import functools
import inspect
import itertools
import linecache
import os
import re
import tokenize
import types
from typing import Literal, NamedTuple

from .._base.package import DIRECTORY, is_authors_file
from .._base.step import is_probing
from .entity import Addressed
from .taint import is_logging_name, is_only_logged

Source = Literal["clock", "random"]
# These wrap the clocks in a search.
_WRAPPERS = (DIRECTORY + "_agents/determinism.py", DIRECTORY + "_testing/hidden_state.py")
_HANDLER_CALLERS = ("apply", "_resume")
_LOGGING_PACKAGE = re.compile(r"logg(er|ing)|(^|_)(struct|sys)?log(uru|book|zero|stash)?($|_)")
_WAITING_PACKAGES = ("threading", "queue")  # Their readings of the clock stay inside.
_COMMENT = re.compile(r"#\s*ovid:\s*(.*?)\s*(?: -- .*|#.*)?$")
_ACCEPTANCE = re.compile(r"accept (clock|random)(?: in (\S+))?")


class _Comment(NamedTuple):
    text: str
    place: str
    line: int  # The line to which it applies.
    source: str | None  # None if the comment is malformed.
    package: str | None


@functools.cache
def _comments_in(file: str) -> list[_Comment]:
    comments = []
    with contextlib.suppress(SyntaxError, tokenize.TokenError):  # The file may have changed.
        for token in tokenize.generate_tokens(iter(linecache.getlines(file)).__next__):
            if token.type == tokenize.COMMENT and (found := _COMMENT.search(token.string)):
                line, valid = token.start[0], _ACCEPTANCE.fullmatch(found[1])
                source, package = valid.groups() if valid else (None, None)
                comments.append(_Comment(found[1], f"{os.path.basename(file)}:{line}",
                                         line + (token.line.lstrip()[0] == "#"), source, package))
    return comments


@functools.cache
def is_logging_package(module: str) -> bool:
    return bool(_LOGGING_PACKAGE.search(module.partition(".")[0]))


def _module_of(frame: types.FrameType) -> str:
    return str(frame.f_globals.get("__name__", ""))


def _package_of(frame: types.FrameType) -> str:
    return _module_of(frame).partition(".")[0]


def _is_library(frame: types.FrameType) -> bool:
    return not is_authors_file(frame.f_code.co_filename)


class Stack:
    """The running frames that Ovid has called, innermost first."""

    def __init__(self, frame: types.FrameType | None) -> None:
        self.frames: list[types.FrameType] = []
        while frame and ((file := frame.f_code.co_filename) in _WRAPPERS
                         or not file.startswith(DIRECTORY)):
            self.frames += [] if file in _WRAPPERS else [frame]
            frame = frame.f_back
        self._own = list(itertools.filterfalse(_is_library, self.frames))
        self._called = list(itertools.takewhile(_is_library, self.frames))
        # A handler may be part of an installed package.
        self.is_handlers = bool(
            self._own or self.frames and frame and frame.f_code.co_name in _HANDLER_CALLERS)

    def _lines(self) -> list[tuple[str, int]]:
        """A library's decorator has no frame of the author, so it counts as the decorated code."""
        for frame in [] if self._own else reversed(self.frames):
            for value in frame.f_locals.values():
                if issubclass(type(value), types.FunctionType):
                    code = getattr(inspect.unwrap(value), "__code__", value.__code__)
                    if is_authors_file(code.co_filename):
                        return [(code.co_filename, code.co_firstlineno)]
        return [(each.f_code.co_filename, each.f_lineno) for each in self._own or self.frames[-1:]]

    def place(self) -> str:
        file, line = self._lines()[0]
        return f"{os.path.basename(file)}:{line}"

    def _libraries(self) -> list[str]:
        """Names the running modules, without those that only decorate a handler or a task."""
        modules = []
        for frame in self.frames:
            if _is_library(frame):
                modules.append(_module_of(frame))
            elif issubclass(type(frame.f_locals.get("self")), Addressed) or (
                    frame is self._own[-1] and _package_of(self.frames[-1]) != "threading"):
                break
        return modules

    def is_in_logging_package(self) -> bool:
        return any(map(is_logging_package, self._libraries()))

    def is_harmless(self, source: Source | None) -> bool:
        """Without a source, no comment applies."""
        return (any(_package_of(each) in ("logging", *_WAITING_PACKAGES) for each in self._called)
                or any(is_logging_package(each) or is_logging_name(each)
                       or each.partition(".")[0] == "importlib" for each in self._libraries())
                or bool(source and (is_probing.get() or self._is_accepted(source)))
                or is_only_logged(self._own))

    def _comments(self) -> list[tuple[int, _Comment]]:
        return [(line, comment) for file, line in self._lines() for comment in _comments_in(file)]

    def _is_accepted(self, source: Source) -> bool:
        # A package that calls back into the author's code does not cover that code.
        modules = [_module_of(each) + "." for each in self._called + self._own[:1]]
        return any(any(each.startswith(comment.package + ".") for each in modules)
                   if comment.package else comment.line == line
                   for line, comment in self._comments() if comment.source == source)

    def advice(self, source: Source) -> str:
        """Says how to accept the running call, or why a comment has failed to."""
        comments = [each for _, each in self._comments()]
        for each in comments:
            if not each.source:
                return (f"invalid comment `ovid: {each.text}` ({each.place}); expected `ovid: "
                        "accept clock` or `ovid: accept random`, and optionally `in PACKAGE`")
        text = f"if it is harmless, add `# ovid: accept {source}` to that line"
        if (self._called and "-packages" in self._called[-1].f_code.co_filename
                and is_authors_file(self._lines()[0][0])):
            text += f", or `# ovid: accept {source} in {_package_of(self._called[-1])}` to its file"
        others = sorted({each.package for each in comments
                         if each.package and each.source == source})
        return text + (f" (it is not in {' or '.join(others)})" if others else "")
