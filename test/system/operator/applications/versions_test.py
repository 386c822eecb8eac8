"""Changes the code of a Python agent while its boxes run."""
import importlib
import json

import ovid
import pytest
from ovid._base.source import hash_of, sources_of_class, version_of
from support import PATIENCE, TIMEOUT, wait_until

COUNTER = '''
import ovid
from wording import REPLY


class Counter(ovid.ShardedAgent):
    code_version = {version}

    def on_start(self, saved):
        self.counts = {{}}
        if saved.checkpoint:
            saved_by, self.counts = saved.checkpoint.decode(tuple[int, dict[str, int]])
            assert saved_by in {reads}, f"unknown format {{saved_by}}"

    def on_message(self, message):
        self.counts[message.text] = self.counts.get(message.text, 0) + 1
        self.checkpoint((self.code_version, self.counts))
        message.reply(f"{{REPLY}} {{self.counts[message.text]}} v{{self.code_version}}")

    @staticmethod
    def key_of(request):
        return request.text

    def export_keys(self, keys):
        yield {{key: count for key, count in self.counts.items() if key in keys}}

    def import_keys(self, piece):
        self.counts |= piece.decode(dict[str, int])
        self.checkpoint((self.code_version, self.counts))

    def drop_keys(self, keys):
        self.counts = {{key: count for key, count in self.counts.items() if key not in keys}}
        self.checkpoint((self.code_version, self.counts))
'''


@pytest.fixture(autouse=True)
def no_bytecode(monkeypatch):
    """Python would miss a change within a second that keeps the size of the file."""
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")


def install(service, version, reads, reply="count"):
    (service.directory / "counter.py").write_text(COUNTER.format(version=version, reads=reads))
    (service.directory / "wording.py").write_text(f"REPLY = {reply!r}\n")


def begin(service, **settings):
    install(service, 1, [1])
    service.define("counter.Counter", **settings)
    service.start_all()
    assert count(service) == ["count 1 v1"] * 2


def count(service):
    return [service.call("it", key) for key in "ab"]  # in different shards


def restart(service, box):
    service.stop(box)
    service.start_all()
    return service.status()


def await_problem(service, text):
    wait_until(lambda: text in "\n".join(service.status()["problems"]), text)


def test_shards_switch_with_a_majority_unless_the_new_version_cannot_start(service):
    begin(service, replicas=3, shards=2)
    install(service, 2, [2])
    for box in "ab":
        service.stop(box)
        service.start(box)
        await_problem(service, f"it/shard2 on {box}: version 2 cannot start")
    await_problem(service, "unknown format 1")
    assert not service.healthy("--box", "a", "--probe", "ready")
    assert count(service) == ["count 2 v1"] * 2

    install(service, 2, [1, 2])
    service.stop("b")
    service.stop("a")
    service.start_all()
    assert count(service) == ["count 3 v2"] * 2
    assert service.status()["warnings"] == [
        "box c: the files of it differ from the running code (counter.py); restart the box to run "
        "them",
        "it: box c has version 1, but version 2 runs; it votes, but cannot lead "
        "until you install the newer version on it"]
    service.kill("a")
    assert count(service) == ["count 4 v2"] * 2
    status = restart(service, "c")
    assert status["warnings"] == []
    assert [group["version"] for group in status["groups"] if group["agent"] == "it"] == [2, 2]


def test_older_code_neither_runs_a_single_replica_nor_restores_its_backup(service):
    begin(service, box="a")
    install(service, 2, [1, 2])
    restart(service, "a")
    assert count(service) == ["count 2 v2"] * 2
    service.check("backup", service.file, "it", "-o", "it.backup")

    install(service, 1, [1, 2])
    refused = service.run("restore", service.file, "it", "it.backup", "--dry-run")
    assert refused.returncode == 1 and "saved by version 2 of it" in refused.stderr
    service.stop("a")
    service.start("a")
    await_problem(service, "it runs version 2, which none of its running boxes has")
    install(service, 2, [1, 2])
    restart(service, "a")
    assert count(service) == ["count 3 v2"] * 2


def test_changed_code_without_a_new_version_is_only_a_warning(service):
    begin(service, replicas=3)
    install(service, 1, [1], reply="total")
    for calls, box in enumerate("abc", 2):
        status = restart(service, box)
        assert ("run different code as version 1" in str(status["warnings"])) == (box != "c")
        assert [reply.split()[1] for reply in count(service)] == [str(calls)] * 2
        assert service.healthy() and service.healthy("--box", box, "--probe", "ready")
    assert count(service) == ["total 5 v1"] * 2
    assert not any("deterministic" in service.log(box) for box in "abc")


FAULTY = """
import ovid


class Faulty(ovid.Agent):
    def on_message(self, message):
        if "bad" in message.text:
            raise TypeError("wrong state")
        message.reply("fine")

    @staticmethod
    def is_read_only(request):
        return "read" in request.text
"""


@pytest.mark.parametrize("call, other, failures, inputs", [("write", "read", 3, "calls"),
                                                           ("read", "write", 9, "read-only calls")])
def test_status_and_the_feed_report_failing_calls(service, call, other, failures, inputs):
    def figures():
        lines = service.check("watch", service.file, "a", "--kind", "figures_of_group", "--json",
                              "--count", "2").splitlines()
        return next((each["failing"], each["failed_steps"]) for each in map(json.loads, lines)
                    if each["group"] == "it")

    (service.directory / "faulty.py").write_text(FAULTY)
    service.define("faulty.Faulty", box="a")
    service.start_all()
    for _ in range(3):
        assert service.healthy()
        assert service.run("call", service.file, "it", f"bad {call}").returncode != 0
    assert service.call("it", other) == "fine"
    await_problem(service, f"it has failed its last {failures} {inputs}; in the latest it threw")
    assert any("TypeError" in str(group["failing"]) for group in service.status()["groups"])
    assert not service.healthy("--wait", "1")
    assert service.healthy("--box", "a", "--probe", "ready")
    assert figures() == (True, failures)
    assert service.call("it", call) == "fine"
    assert service.healthy("--wait", str(PATIENCE))
    wait_until(lambda: figures() == (False, failures), "the feed to follow")


def test_the_file_holds_and_releases_the_switch(service):
    begin(service, replicas=3, max_version=1)
    install(service, 2, [1, 2])
    restart(service, "a")
    assert "`max_version` holds the switch" in str(restart(service, "b")["warnings"])
    assert count(service) == ["count 2 v1"] * 2
    service.define("counter.Counter", replicas=3, max_version=0)
    assert "max_version: got 0; expected an integer" in service.run("check", service.file).stderr
    service.define("counter.Counter", replicas=3, max_version=2)
    assert "irreversibly, to versions up to 2" in service.check("apply", service.file, "--yes")
    assert service.healthy("--wait", str(TIMEOUT))
    assert count(service) == ["count 3 v2"] * 2


def test_an_attribute_named_version_is_the_agents_own():
    assert version_of(type("Old", (ovid.Agent,), {"version": 7})) == 1


@pytest.mark.parametrize("value", ["1.2", 0, True, 2**32])
def test_an_invalid_version_is_refused(value):
    with pytest.raises(TypeError, match="Bad.code_version is .*; expected an int from 1"):
        version_of(type("Bad", (ovid.Agent,), {"code_version": value}))


def test_the_code_of_a_class_is_its_module_and_what_that_imports(tmp_path, monkeypatch):
    files = {"shop/__init__.py": "", "shop/rates.py": "RATE = 1", "lazy.py": "", "unused.py": "",
             "shop/till.py": "import json, ovid\nfrom .rates import RATE\n"
                             "class Till(ovid.Agent):\n    def pay(self):\n        import lazy"}
    (tmp_path / "shop").mkdir()
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    monkeypatch.syspath_prepend(tmp_path)
    till = importlib.import_module("shop.till").Till
    for name, text in files.items():
        before = hash_of(sources_of_class(till))
        (tmp_path / name).write_text(text + "\nCHANGED = True")
        assert (hash_of(sources_of_class(till)) == before) == (name == "unused.py"), name
