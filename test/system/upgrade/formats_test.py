"""formats_test.py FORMATS [--write]: a service stores and sends what its level has recorded.

FORMATS is the program of formats.cpp. Each file in formats/ has what its level adds to the lower
ones. --write records that for the highest level, unless an earlier version of Ovid has released it.
"""
import difflib
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
DIRECTORIES = ["replication/cluster", "runtime/operator", "app/commands/operate"]
HEADER = "# The formats that level {} adds, which Ovid {} introduces. Written by formats_test.py.\n"
# A build that cannot run scripts prints none of these.
OF_SCRIPTS = re.compile(r"(script|command eval\w*) at level ")
LEVEL_MIN = 2
TOKEN = re.compile(r"\b(?:namespace|struct|class) ([\w:]+)[^;{(]*\{|[{}]"
                   r"|static auto (fields|added)\(auto&[^{]*\{([^}]*)\}")


def member_names():
    """By "record list index". The compiler cannot tell two members of one type apart."""
    names = {}
    for header in (each for name in DIRECTORIES for each in (ROOT / "src" / name).rglob("*.hpp")):
        scopes = []
        for token in TOKEN.finditer(re.sub(r"//.*|['\"][{}]['\"]", "", header.read_text())):
            if token[2]:
                record = "::".join(filter(None, scopes)).removeprefix("ovid::")
                for index, name in enumerate(re.findall(r"self\.(\w+)", token[3])):
                    names[f"{record} {token[2]} {index}"] = name
            elif token[0] == "}":
                scopes.pop()
            else:
                scopes.append(token[1])
    return names


def present_formats(program):
    first, *lines = subprocess.check_output([program], text=True).splitlines()
    names = member_names()
    facts = dict.fromkeys(lines)
    missing = names.keys() - {line.partition(": ")[0] for line in facts}
    if missing:
        sys.exit(f"no root in formats.cpp leads to {min(missing)}; add the record there")
    named = (f"{line} ({names[key]})" if (key := line.partition(": ")[0]) in names else line
             for line in facts)
    return int(first.split()[1]), sorted(named, key=in_numeric_order)


def in_numeric_order(line):
    return re.sub(r"\d+", lambda number: number[0].zfill(4), line)


def breaks(before, after, level):
    """What keeps a program with the formats `after` from serving at `level`, which has `before`."""
    records = {line.split()[0] for line in before if " fields " in line}
    commands = {line.split(":")[0] for line in before if line.startswith("command ")}
    found = [f"level {level} needs: {line}" for line in before if line not in after]
    for line in (each for each in after if each not in before):
        since = re.fullmatch(r"(command \S+): .* since (\d+)", line)
        if " fields " in line and line.split()[0] in records:
            found.append(f"a new member belongs in `added`: {line}")
        if line.startswith("omitted "):
            found.append(f"level {level} treats it as unknown: {line}")
        if since and since[1] not in commands and int(since[2]) <= level:
            found.append(f"a new command must name its level: {line}")
    return found


def main(program, option=None):
    level, facts = present_formats(pathlib.Path(program).resolve())
    version = re.search(r"version: '(.*)'", (ROOT / "meson.build").read_text())[1]
    has_scripts = any(map(OF_SCRIPTS.match, facts))
    if not has_scripts and option == "--write":
        return "--write needs a build that runs scripts"
    if not has_scripts:
        print("skipping the results of scripts, which this build cannot run")

    def read(path):
        lines = path.read_text().splitlines()[1:]
        return [line for line in lines if has_scripts or not OF_SCRIPTS.match(line)]

    *lower, path = (HERE / f"formats/level-{each}.txt" for each in range(LEVEL_MIN, level + 1))
    earlier = [line for each in lower for line in read(each)]
    if found := breaks(earlier, facts, level - 1):
        return "\n".join(found)
    added = [line for line in facts if line not in earlier]
    header = HEADER.format(level, version)
    is_open = not path.exists() or path.read_text().startswith(header)
    if option == "--write" and is_open:
        path.write_text(header + "".join(line + "\n" for line in added))
    recorded = read(path) if path.exists() else []
    if recorded == added:
        return 0
    print(*difflib.unified_diff(recorded, added, path.name, "this build", lineterm="", n=0),
          sep="\n")
    return (f"the formats of level {level} have changed. Add a level (docs/internals/levels.md)" +
            (f", or if {version} is not released yet, run this with --write" if is_open else ""))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
