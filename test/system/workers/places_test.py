"""An error names the user's line: in each language and kind of function, and for each cause."""
import json
import pathlib
import re
import shutil
import subprocess

import pytest
from support import ROOT, wait_until
from support.javascript import TSC
from support.service import Service

SOURCES = pathlib.Path(__file__).with_name("causes")
CAUSES = ["runtime", "explicit", "library", "deep", "lines", "long"]
OF_NODE = [*CAUSES, "package", "value"]
HOME = "my app (1)"
# The agent's type, the source that errors name, and the causes. A "value" has no stack.
LANGUAGES = {
    "python": ("python:causes", "causes.py", [*CAUSES, "syntax"]),
    "go": ("worker:causes", "causes.go", [*CAUSES, "value"]),
    "javascript": (f"worker:{HOME}/causes.mjs", f"{HOME}/causes.mjs", OF_NODE),
    "compiled": (f"worker:{HOME}/dist/causes.mjs", f"{HOME}/causes.mts", OF_NODE),
    "stripped": (f"worker:{HOME}/main.mjs", f"{HOME}/causes.mts", OF_NODE),
}
PACKAGE = """export function descendInPackage(depth) {
  if (depth) descendInPackage(depth - 1);
  throw new Error("bottom");
}
"""


def write_for_node(language, directory):
    shutil.copytree(ROOT / "src/sdk/js", directory / "node_modules/ovid-agents")
    (package := directory / "node_modules/recursive").mkdir()
    (package / "package.json").write_text('{"type": "module", "main": "index.js"}')
    (package / "index.js").write_text(PACKAGE)
    (home := directory / HOME).mkdir()
    text = (SOURCES / "causes.mjs").read_text()
    if language != "javascript":  # The compiler drops these lines, so all others move.
        text = "interface Unused {\n  a: 1;\n}\n" + re.sub(
            r"(go\(waits|\(task, cause)\)", r"\1: any)", text)
    if language == "stripped":  # Node.js runs the TypeScript, which an agent's type cannot name.
        text = text.replace("ovid.serve(import.meta.url, ", "export default (")
        (home / "main.mjs").write_text(
            'import { serve } from "ovid-agents";\nimport definition from "./causes.mts";\n'
            "serve(import.meta.url, definition);\n")
    (directory / LANGUAGES[language][1]).write_text(text)
    if language == "compiled":
        subprocess.run([TSC, "--noCheck", "--inlineSourceMap", "--target", "es2022", "--module",
                        "nodenext", "--outDir", "dist", "causes.mts"], cwd=home, check=True)


@pytest.fixture(scope="module", params=LANGUAGES)
def service(request):
    language = request.param
    kind, source, causes = LANGUAGES[language]
    for tool in {"python": [], "go": ["go"], "compiled": ["node", TSC]}.get(language, ["node"]):
        if not shutil.which(tool):
            pytest.skip(f"{tool} is not installed")
    with Service({"name": "test", "boxes": {"a": "127.0.0.1:5401"},
                  "agents": {"it": {"type": kind}}}) as made:
        if language in ("python", "go"):
            shutil.copy(SOURCES / source, made.directory)
        else:
            write_for_node(language, made.directory)
        if language == "go":
            subprocess.run(["go", "build", "-buildvcs=false", "-o", made.directory],
                           cwd=SOURCES, check=True)
        made.source, made.causes = made.directory / source, causes
        yield made


def place(service, cause, function=""):
    """Returns the place of the line that has the cause, or else the function, in a comment."""
    mark = function if cause == "value" else cause
    (number, name), = [
        (number, found[1]) for number, line in enumerate(service.source.read_text().split("\n"), 1)
        if (found := re.search(rf"(?i)(?:#|//|/\*) ({mark})(?: \*/|$)", line))]
    return f"({f'in {name}, ' * (cause == 'value')}{service.source.name}:{number})"


def test_a_service_shows_the_line(service):
    def call(*words):
        return service.run("call", service.file, "it", *words)

    def errors(kind, entity):
        listed = json.loads(service.check("entities", service.file, "it", "show", entity, "--json"))
        return [each["error"] for each in listed[kind] if each["error"]]

    def expect(error, *where):
        assert place(service, *where) in error.partition("\n")[0], (where, error[:600])

    service.start_all()
    for cause in service.causes:
        for method in "change", "read":
            expect(call(f"Item/{cause}/{method}").stderr, cause, f"Item.{method}")
        expect(call(f"Flow/{cause}/go [false]").stderr, cause, "Flow.go")
        service.call("it", f"Flow/{cause}/go [true]")
        service.call("it", f"Item/{cause}/start")
    for cause in service.causes:
        for kind, entity, function in [("parked", "Item", "Item.ring"),
                                       ("parked", "Flow", "Flow.go"),
                                       ("tasks", "Item", "task work")]:
            error, = wait_until(lambda: errors(kind, f"{entity}/{cause}"), f"{function} to fail")
            expect(error, cause, function)
    for shown in service.check("entities", service.file, "it", "parked"), service.log("a"):
        assert place(service, "runtime") in shown
    if service.causes is OF_NODE:
        expect(call("Flow/rejected/go [false]").stderr, "promise")
        service.call("it", "Item/rejected/start")
        expect(*wait_until(lambda: errors("tasks", "Item/rejected"), "the rejection"), "rejected")


@pytest.mark.parametrize("command, cause", [
    ("explore", "library"), ("explore", "lines"), ("explore", "false"), ("explore", "value"),
    ("sim", "runtime"), ("sim", "false")])
def test_a_report_shows_the_line_of_a_check(service, command, cause):
    if cause not in (*service.causes, "false"):
        cause = "runtime"  # Python can raise no value without a traceback.
    service.configure(service.settings() | {"environment": {"CAUSE": cause}}, "check.toml")
    options = "--seeds 1..1 --seconds 4 --faults none" if command == "sim" else "--exhaustive"
    report = json.loads(service.run(command, "check.toml", "--json", *options.split()).stdout)
    expected = place(service, "false" if cause == "value" else cause)
    assert "holds" in report["violation"] and expected in report["violation"].partition("\n")[0]
