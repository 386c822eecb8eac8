"""Reads redis_sessions.txt."""
import hashlib
import pathlib
import re


def sessions() -> list[list[list[str]]]:
    """Each is a list of commands."""
    text = pathlib.Path(__file__).with_suffix(".txt").read_text()
    text = re.sub(r"SHA1\((\S+)\)", lambda found: hashlib.sha1(found[1].encode()).hexdigest(), text)
    return [[command.split() for command in paragraph.split(";")]
            for paragraph in text.split("\n\n")[1:]]
