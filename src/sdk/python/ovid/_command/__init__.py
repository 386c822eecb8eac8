"""The Python side of an `ovid` command."""
