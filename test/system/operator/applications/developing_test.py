"""`ovid grid` while the code is being edited, and the warnings about code that does not run."""
import json
import os
import shutil
import signal
import subprocess
import urllib.request

import pytest
from support import ROOT, TIMEOUT, wait_until
from support.watched_project import APPLICATION, Project


def test_grid_prints_urls_and_the_log_of_handlers_and_fresh_deletes_only_unused_data():
    with Project() as project:
        settings = project.settings()
        settings["security"] = "none"
        settings["gateways"]["web"]["listen"]["a"] = "0.0.0.0:8401"
        project.configure(settings)
        project.launch()
        project.wait_healthy()
        assert "gateway web: http://127.0.0.1:8401\n" in project.log("grid")
        with urllib.request.urlopen("http://127.0.0.1:8401/Counter/k/add", b"", TIMEOUT) as reply:
            assert json.load(reply) == "one 1"
        wait_until(lambda: "Counter/k: counted 1" in project.log("grid"), "the handler's line")
        assert project.log("grid").count(" info: ") == 1

        refused = project.run("grid", project.file, "--fresh")
        assert refused.returncode == 2 and "is in use by process" in refused.stderr
        assert project.add() == "one 2"
        project.stop("grid")
        others = [project.directory / "ovid-data" / each for each in ("dev/notes/x", "other/a/x")]
        for other in others:
            other.parent.mkdir(parents=True)
            other.touch()
        project.expect("deleted ovid-data/dev/a\n", project.launch, "--fresh", "--", "--log-level",
                       "warning")
        project.wait_healthy()
        assert project.add() == "one 1" and all(other.exists() for other in others)
        project.stop("grid")
        assert project.log("grid").count("counted 1") == 1


def test_the_log_format_does_not_change_the_level():
    with Project() as project:
        project.launch("--", "--log-format", "json")
        project.wait_healthy()
        project.expect("Counter/k: counted 1", project.add)
        assert project.log("grid").count('"severity":"info"') == 1


def test_watch_keeps_the_data_and_survives_errors():
    with Project(boxes="abc") as project:
        project.save_as("parts/wording.py", "\nWORD = (\n")
        assert "wording.py" in project.expect("waiting", project.launch, "--watch", "--fresh")
        project.reload(project.say, "one")
        assert project.add() == "one 1"

        project.expect("lingering", project.call, "it", "Counter/k/start")
        project.say("one")
        project.save_as("parts/new.py", "\nWORD = 1 / 0\n")
        printed = project.expect("previous code keeps running", project.save_as,
                                 "parts/wording.py", "from parts.new import WORD\n")
        assert "new.py:2" in printed and "restarting" not in project.log("grid")
        assert project.add() == "one 2"
        project.reload(project.save_as, "parts/new.py", "WORD = 'two'\n")
        assert project.add() == "two 3"

        project.expect("next change", os.kill, project.box_process(), signal.SIGKILL)
        project.reload((project.directory / "app.py").touch)
        assert project.add() == "two 4"
        project.processes["grid"].send_signal(signal.SIGINT)
        wait_until(lambda: "a second Ctrl-C" in project.log("grid")
                   or project.processes["grid"].poll() is not None, "the drain")
        project.processes["grid"].send_signal(signal.SIGINT)
        assert project.processes["grid"].wait(TIMEOUT) == 0


def test_watch_applies_the_service_file_and_explains_data_that_is_in_the_way():
    with Project() as project:
        project.reload(project.launch, "--watch")
        assert project.add() == "one 1"
        settings = {**project.settings(), "environment": {"MARK": "!"}}
        settings["gateways"]["web"]["listen"]["a"] = "127.0.0.1:8402"
        printed = project.reload(project.configure, settings)
        assert "http://127.0.0.1:8402" in printed and "applied revision 2" in printed
        assert project.add() == "one 2!"

        renamed = {**settings, "agents": {"other": settings["agents"]["it"]}, "gateways": {}}
        assert "--delete-data" in project.reload(project.configure, renamed)
        project.reload(project.configure, settings)
        raised = APPLICATION.replace("count: int = 0", "count: str = ''") + "code_version = 2\n"
        assert "--fresh" in project.expect("does not fit the code", project.save_as, "app.py",
                                           raised)
        assert "--fresh" in project.expect("version to 2 again", project.save_as, "app.py",
                                           APPLICATION)
        project.reload(project.save_as, "app.py", APPLICATION + "code_version = 2\n")
        assert project.add() == "one 3!"


@pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
def test_watch_builds_first_and_waits_for_a_program_that_is_being_written():
    source = """import * as ovid from "./ovid.mjs";
class Counter extends ovid.Entity {
  static api = { add: ovid.public().returns(ovid.string) };
  count = 0;
  add() { this.log("counting"); return `one ${++this.count}`; }
}
ovid.serve(import.meta.url, { entities: { Counter } });
"""
    with Project("worker:app.mjs") as project:
        shutil.copytree(ROOT / "src/sdk/js", project.directory, dirs_exist_ok=True)
        project.save_as("src/app.ts", source)
        project.reload(project.launch, "--watch", "--build",
                       "! grep -n wrong src/app.ts && cp src/app.ts app.mjs")
        project.expect("counting", project.add)
        assert "1:wrong" in project.expect("keeps running", project.save_as, "src/app.ts", "wrong")
        project.reload(project.save_as, "src/app.ts", source.replace("one", "two"))
        assert project.add() == "two 2" and project.log("grid").count("ovid: running !") == 3
        project.stop("grid")

        project.reload(project.launch, "--watch")
        with open(project.directory / "app.mjs", "w") as program:
            program.write(source[:60])
            program.flush()
            subprocess.run(["node", "-e", "setTimeout(() => {}, 500)"], check=True)
            program.write(source[60:].replace("one", "three"))
            project.reload(program.close)
        assert project.add() == "three 3" and "Error" not in project.log("grid")


@pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
def test_watch_restarts_for_a_package_of_the_workspace(tmp_path):
    (tmp_path / "package.json").write_text('{"exports": "./index.mjs"}')
    (tmp_path / "index.ts").write_text("export default 'one';")
    with Project("worker:app/app.mjs") as project:
        modules = project.directory / "app/node_modules"
        shutil.copytree(ROOT / "src/sdk/js", modules / "ovid-agents")
        (modules / "@our").mkdir()
        (modules / "@our/word").symlink_to(tmp_path)
        project.save_as("app/app.mjs", """import * as ovid from "ovid-agents";
import word from "@our/word";
class Counter extends ovid.Entity {
  static api = { add: ovid.public().returns(ovid.string) };
  add() { return word; }
}
ovid.serve(import.meta.url, { entities: { Counter } });
""")
        project.reload(project.launch, "--watch", "--build",
                       f"cd {tmp_path} && cp index.ts index.mjs")
        project.reload((tmp_path / "index.ts").write_text, "export default 'two';")
        assert project.add() == "two" and project.warnings() == ""
        assert project.log("grid").count("ovid: running cd") == 2


def test_watch_builds_after_an_edit_in_a_local_module_of_go():
    with Project() as project:
        for name, text in {"go.work": 'use (\n\t./app\n\t"./used one" // ./other\n)\n',
                           "app/go.mod": "replace a => ../replaced\n", "app/cmd/dev.toml": "",
                           "used one/go.mod": "", "replaced/go.mod": ""}.items():
            project.save_as(name, text)
        project.expect("waiting", project.spawn, "grid", "grid", "app/cmd/dev.toml", "--watch",
                       "--build", "cat */inner/*.go; false")
        for name in "app", "used one", "replaced":
            project.expect(f"edited {name}", project.save_as, f"{name}/inner/a.go",
                           f"edited {name}")


def test_status_and_apply_say_when_the_files_are_not_what_runs():
    with Project() as project:
        project.start_all()
        project.say("one")
        assert project.warnings() == "" and project.run("apply", project.file).stderr == ""
        project.say("two")
        assert "differ from the running code (parts/wording.py); restart" in project.warnings()
        applied = project.run("apply", project.file)
        assert project.healthy() and applied.returncode == 0 and "wording.py" in applied.stderr

        shutil.copytree(project.directory, project.directory / "workstation",
                        ignore=shutil.ignore_patterns("ovid-data", "workstation"))
        project.say("one")
        assert project.warnings() == ""
        applied = project.run("apply", f"workstation/{project.file}")
        assert applied.returncode == 0 and "differs from what runs on box a" in applied.stderr


def test_a_box_compares_the_files_that_are_deployed_and_those_outside_its_directory(tmp_path):
    with Project() as project:
        project.environment["PYTHONPATH"] = os.pathsep.join(
            filter(None, [str(tmp_path), os.environ.get("PYTHONPATH")]))
        (tmp_path / "far.py").touch()
        project.save_as("app.py", APPLICATION + "import far, pack\n")
        for name in "pack/__init__.py", "pack/member.py", "tool.py":
            project.save_as(name, "")
        project.start_all()
        project.save_as("tool.py", "EDITED = 1\n")
        assert project.warnings() == ""
        project.save_as("pack/member.py", "EDITED = 1\n")
        assert "(pack/member.py)" in project.warnings()
        (tmp_path / "far.py").write_text("EDITED = 1\n")
        assert f"({tmp_path}/far.py and 1 other file)" in project.warnings()


def test_a_box_compares_its_code_with_the_current_release():
    def install(release, word):
        project.save_as(f"ovid-releases/{release}/app.py", APPLICATION)
        project.save_as(f"ovid-releases/{release}/parts/wording.py", f"WORD = {word!r}\n")
        (releases / "next").symlink_to(release)
        (releases / "next").replace(releases / "current")

    with Project() as project:
        releases = project.directory / "ovid-releases"
        releases.mkdir()
        project.start_all()
        install("1", "two")
        assert "wording.py" in project.warnings()
        install("2", "one")  # It may differ in files that only `[deploy] include` names.
        assert "(another release is installed)" in project.warnings()
        project.stop("a")
        project.start_all()
        assert project.warnings() == ""
        install("3", "one")
        assert "(another release is installed)" in project.warnings()
        install("4", "two")
        assert "(parts/wording.py)" in project.warnings()
