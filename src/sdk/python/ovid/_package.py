"""Knows where this package is, and so tells its code from that of its user."""
import os
import types

DIRECTORY = os.path.dirname(__file__) + os.sep  # The names of its files begin with this.


def is_in_package(frame: types.FrameType) -> bool:
    """Goes by the frame's module, so it includes the code that dataclasses generate."""
    return str(frame.f_globals.get("__package__")).partition(".")[0] == "ovid"
