"""Seeds of the cluster target: a sample of each message and log entry of a released level, with
one element in each list."""
import collections
import pathlib
import re
from typing import Dict, Iterator, List

FORMATS = pathlib.Path(__file__).resolve().parents[1] / "system/upgrade/formats"
LETTERS = ("p1a 9.1 1", "p2b 9.1 9.1 1", "decision 1 1:x", "ask 1 1", "heartbeat 9.1 1 1")
DEPTH_MAX = 5  # of records; deeper lists and options are empty, so that inputs stay short


def messages() -> Dict[str, bytes]:
    members: Dict[str, Dict[str, List[str]]] = collections.defaultdict(dict)
    variants: Dict[str, Dict[str, str]] = collections.defaultdict(dict)
    formats = "".join((FORMATS / f"level-{level}.txt").read_text() for level in (2, 3))
    for owner, kind, key, text in re.findall(r"(?m)^(\S+) (fields|added|alternative) (\S+): (.*)",
                                             formats):
        if kind == "alternative":
            variants[owner][key] = text
        else:
            members[owner].setdefault(kind, []).append(text.rpartition(" (")[0])

    def sample(text: str, depth: int = 0) -> str:
        text = re.sub(r"duration in \S+ s", "int64", text)
        return " ".join(take(iter(re.findall(r"list of|one of|[\w:]+|[()]", text)), depth))

    def take(tokens: Iterator[str], depth: int) -> List[str]:
        """The words of the next type; none at the end of a tuple."""
        token = next(tokens)
        if token in ("list of", "optional"):
            element = take(tokens, depth)
            return ["1", *element] if depth < DEPTH_MAX else ["0"]
        if token == "one of":
            tag, alternative = min(variants[next(tokens)].items())
            return [tag, sample(alternative, depth)]
        if token == "(":
            return sum(iter(lambda: take(tokens, depth), []), [])
        if token in members:
            return ["{", *(sample(each, depth + 1) for kind in ("fields", "added")
                           for each in members[token].get(kind, ())), "}"]
        return {")": [], "string": ["1:x"]}.get(token, ["1"])

    seeds = {f"{family}_{tag}": f"{tag} {sample(text)}"
             for family in ("message", "entry") for tag, text in variants[family].items()}
    for letter in LETTERS:
        seeds["letter_" + letter.split()[0]] = f"paxos {{ 2 1 0 {len(letter) + 2}:1 {letter} }}"
    seeds.update(malformed="{", fragment_of_fetch="fragment { 1 19:fetch { 2 2 0 1 0 } }")
    return {name: text.encode() for name, text in seeds.items()}
