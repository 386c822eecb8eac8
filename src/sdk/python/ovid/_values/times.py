"""The texts of a duration, and of a time with its zone."""
import functools
import re
from datetime import datetime, timedelta, tzinfo
from decimal import Decimal

_DURATION = re.compile(
    r"(?=.{,99}$)(-?)P(?=.)(?:(\d+)W)?(?:(\d+)D)?"
    r"(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d{1,6})?)S)?)?", re.ASCII)
_UNIT_SECONDS = (7 * 86400, 86400, 3600, 60, 1)
# As in RFC 9557, the zone and other details follow the time in brackets.
ZONED = re.compile(r"(\d[^\[]*)(?=\[)(?:\[([^\]=]+)\])?(\[_fold=1\])?")


def duration_text(duration: timedelta) -> str:
    """Returns ISO 8601, such as "P1DT2H0.5S"."""
    size = abs(duration)
    seconds = f"{size.seconds % 60}.{size.microseconds:06}".rstrip("0").rstrip(".")
    time = "".join(f"{count}{unit}" for count, unit in (
        (size.seconds // 3600, "H"), (size.seconds // 60 % 60, "M"), (seconds, "S"))
        if str(count) != "0")
    text = "P" + f"{size.days}D" * (size.days > 0) + f"T{time}" * bool(time)
    return "-" * (duration.days < 0) + text if size else "PT0S"


def duration_of(text: str) -> timedelta:
    """Raises ValueError or ArithmeticError. Years and months have no fixed length."""
    if not (found := _DURATION.fullmatch(text)):
        raise ValueError(text)
    sign, *counts = found.groups("0")
    size = sum(int(Decimal(f"{count}e6")) * unit for count, unit in zip(counts, _UNIT_SECONDS))
    return timedelta(microseconds=-size if sign else size)


@functools.lru_cache(maxsize=1024)
def _zone(name: str) -> tzinfo:
    from zoneinfo import ZoneInfo  # Most programs never need it.
    try:
        return ZoneInfo(name)
    except (KeyError, OSError, ValueError):
        raise ValueError(f"unknown time zone {name!r:.80}; each box needs the time zone database, "
                         "such as the package tzdata") from None


def zone_suffixes(time: datetime) -> tuple[str, str]:
    """Returns the texts for the zone, if `zoned_time` can restore it, and for the fold."""
    name = getattr(time.tzinfo, "key", None)
    try:
        is_known = type(name) is str and (time.tzinfo is (zone := _zone(name))
                                          or zone.utcoffset(time) == time.utcoffset())
    except ValueError:
        is_known = False
    return f"[{name}]" * is_known, "[_fold=1]" * time.fold


def zoned_time(time: datetime, found: re.Match[str]) -> datetime:
    """Adds the suffix of a match of ZONED to its time. Raises ValueError for an unknown zone.

    If the zone's rules have changed since, the time of day stays and the offset changes.
    """
    time = time.replace(fold=int(bool(found[3])))
    if not found[2]:
        return time
    if found[1].endswith("Z"):  # RFC 9557: only the instant is known.
        return time.astimezone(_zone(found[2]))
    local = time.replace(tzinfo=_zone(found[2]))
    later = local.replace(fold=1)
    return later if local.utcoffset() != time.utcoffset() == later.utcoffset() else local
