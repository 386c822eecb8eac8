"""Knows where this package is, and so tells its code from that of its user."""
import os
import types

DIRECTORY = os.path.dirname(os.path.dirname(__file__)) + os.sep  # with which its files' names begin


def is_in_package(frame: types.FrameType) -> bool:
    """Goes by the frame's module, so it includes the code that dataclasses generate."""
    return str(frame.f_globals.get("__package__")).partition(".")[0] == "ovid"
