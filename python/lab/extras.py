"""Which scripts go beyond a lab's handout, as extras.txt beside them says."""
import pathlib
import re
from typing import Dict, List

from . import text
from .script import is_command

_YEARS = re.compile(r"(.*?)\s*\(required in ([0-9]{4}(?:[, ]+[0-9]{4})*)\)", re.IGNORECASE)


def read_extras(directory: pathlib.Path, dialect: str = "") -> Dict[str, str]:
    """For each extra script, what it requires beyond the handout of that year, or of all years."""
    path = directory / "extras.txt"
    try:
        lines = text.lines_of(path.read_bytes())
    except FileNotFoundError:
        return {}
    except text.Unreadable as error:
        raise OSError(f"{path}: {error}") from None
    extras = {}
    for line in filter(is_command, lines):
        name, _, reason = (part.strip() for part in line.decode(errors="replace").partition(":"))
        of_some_years = _YEARS.fullmatch(name)
        if not of_some_years:
            extras[name] = reason
        elif dialect not in re.findall("[0-9]+", of_some_years[2]):
            extras[of_some_years[1]] = f"{reason}; required in {of_some_years[2]}".lstrip("; ")
    return extras


def extras_among(scripts: List[pathlib.Path], dialect: str) -> Dict[str, str]:
    """Results go by name, so a name is an extra only if every script with that name is one."""
    listed = {folder: read_extras(folder, dialect)
              for folder in {script.parent for script in scripts}}
    required = {script.stem for script in scripts if script.stem not in listed[script.parent]}
    return {script.stem: listed[script.parent][script.stem] for script in scripts
            if script.stem not in required}
