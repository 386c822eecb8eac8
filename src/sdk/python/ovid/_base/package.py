"""Knows where this package is, and so tells its code from that of its user."""
import os
import types

DIRECTORY = os.path.dirname(os.path.dirname(__file__)) + os.sep  # with which its files' names begin
_STANDARD = os.path.dirname(types.__file__) + os.sep


def is_in_package(frame: types.FrameType) -> bool:
    """Goes by the frame's module, so it includes the code that dataclasses generate."""
    return str(frame.f_globals.get("__package__")).partition(".")[0] == "ovid"


def is_authors_file(file: str) -> bool:
    """Returns whether a file is outside Ovid, the standard library and the installed packages."""
    return not file.startswith((DIRECTORY, _STANDARD, "<")) and "-packages" + os.sep not in file
