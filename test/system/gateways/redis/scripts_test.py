"""Stores on boxes that cannot run scripts. $OVID_FOREIGN_LUA is the library of foreign_lua.cpp, and
$OVID_HAS_LUA says whether the build has found Lua."""
import os
import pathlib
import re
import unittest

from support import OVID, TIMEOUT, isolate
from support.cluster import OPERATOR
from support.configurations import store_service
from support.resp import ReplyError
from support.service import Service
from support.service_case import ServiceCase, apply, wait_for_log

HAS_LUA = os.environ["OVID_HAS_LUA"] == "true"
INCREMENT = "return redis.call('incr', KEYS[1])"
needs_shared_lua = unittest.skipUnless(
    HAS_LUA and b"liblua" in pathlib.Path(OVID).read_bytes(), "needs a build with a shared Lua")


class Mixed(Service):
    """`foreign` maps a box, or the operator, to what is wrong with its Lua."""

    def __init__(self, settings, **foreign):
        super().__init__(settings)
        self.foreign = foreign

    def command(self, name, arguments):
        command = super().command(name, arguments)
        if name not in self.foreign:
            return command
        sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        return ["env", f"LD_PRELOAD={os.environ['OVID_FOREIGN_LUA']}", f"ASAN_OPTIONS={sanitizer}",
                f"FOREIGN_LUA={self.foreign[name]}", *command]


class Scripts(ServiceCase):
    def mixed(self, settings, **foreign):
        service = self.enterContext(Mixed(settings, **foreign))
        service.start_all()
        return service

    def assert_refuses_scripts(self, service):
        self.assertEqual(service.status()["scripts_off"], ["kv"])
        for box in service.processes:
            redis = service.redis(box)
            for command in (["EVAL", INCREMENT, 1, "n"], ["EVAL_RO", "return 1", 0],
                            ["EVALSHA", "0" * 40, 0], ["SCRIPT", "LOAD", "return 1"]):
                self.assertRaisesRegex(ReplyError, "^ERR scripts are disabled", redis, *command)
            replies = redis.pipeline(
                [["MULTI"], ["SET", "k", 1], ["EVAL", "return 1", 0], ["EXEC"]])
            self.assertRegex(str(replies[-1]), "^EXECABORT")
            self.assertIsNone(redis("GET", "k"))

    def test_the_lua_that_the_build_has_found_conforms(self):
        with Service() as service:
            self.assertRegex(service.check("features"),
                             r"(?m)^scripts +yes" if HAS_LUA else r"(?m)^scripts +no .*without Lua")

    @needs_shared_lua
    def test_a_call_that_kills_every_replay_is_named_and_can_be_left_out(self):
        service = self.mixed(store_service("a"), **{"a": "crash", OPERATOR: "crash"})
        redis = service.redis("a")
        self.assertEqual(redis("EVAL", INCREMENT, 1, "n"), 1)
        self.assertRaises(OSError, redis, "EVAL", "return 'fatal' < 'z'", 0)
        for _ in range(3):
            service.processes["a"].wait(TIMEOUT)
            service.stop("a")
            service.start("a")
        wait_for_log(service, "a", "held back")
        [name] = set(re.findall(r"restore FILE kv DIRECTORY... --skip-call (\w+)",
                                service.log("a") + service.run("status", service.file).stdout))
        service.stop("a")
        saved = str(service.data("a").rename(service.directory / "saved"))
        service.start_all()
        self.assert_fails(service, f"--skip-call: {name}", "restore", "kv", saved, status=-6)
        self.assert_fails(service, "has no call 0{16}", "restore", "kv", saved, "--skip-call",
                          "0" * 16)
        self.assert_fails(service, "16 hexadecimal digits", "restore", "kv", saved, "--skip-call",
                          name[1:], status=2)
        self.assert_fails(service, f"left out call {name}: EVAL.*fatal", "restore", "kv", saved,
                          "--skip-call", name, status=0)
        self.assertEqual(service.redis("a")("EVAL", INCREMENT, 1, "n"), 2)

    @needs_shared_lua
    def test_a_foreign_lua_is_refused_with_a_reason(self):
        for aspect, reason in (("layout", "unknown memory layout"), ("library", "different result"),
                               ("work", "units of work instead of")):
            with self.subTest(aspect), Mixed(None, **{OPERATOR: aspect}) as service:
                self.assertRegex(service.check("features"), rf"(?m)^scripts +no .*{reason}")

    @unittest.skipIf(HAS_LUA, "needs a build without Lua")
    def test_a_build_without_lua_founds_a_store_without_scripts(self):
        self.assert_refuses_scripts(self.mixed(store_service()))

    @needs_shared_lua
    def test_one_founder_without_lua_turns_scripts_off_until_the_store_is_created_again(self):
        service = self.mixed(store_service(), c="work")
        self.assertEqual(service.redis("c")("INCR", "n"), 1)
        self.assert_refuses_scripts(service)
        service.foreign.clear()
        service.kill("a", "b", "c")
        service.start_all()
        apply(service, store_service(shards=2))
        self.assert_refuses_scripts(service)

        service.check("backup", service.file, "kv", "-o", "kv.backup")
        apply(service, {**store_service(), "agents": {"idle": {"type": "dummy"}}, "gateways": {}},
              "--delete-data")
        apply(service, store_service())
        service.check("restore", service.file, "kv", "kv.backup")
        self.assertEqual(service.redis("c")("EVAL", INCREMENT, 1, "n"), 2)

    @needs_shared_lua
    def test_a_box_without_lua_refuses_a_store_with_scripts_and_loses_nothing(self):
        service = self.mixed(store_service("a"))
        self.assertEqual(service.redis("a")("EVAL", INCREMENT, 1, "n"), 1)
        service.kill("a")
        service.foreign["a"] = "layout"
        service.start("a")
        self.assert_exits(service, "a", 1, "box a cannot host kv: that store runs Lua scripts")
        service.foreign.clear()
        service.start_all()
        self.assertEqual(service.redis("a")("EVAL", INCREMENT, 1, "n"), 2)

    @needs_shared_lua
    def test_a_box_without_lua_forwards_scripts_once_the_store_has_left_it(self):
        service = self.mixed(store_service())
        service.wipe("c")
        service.foreign["c"] = "library"
        service.start("c")
        self.assert_exits(service, "c", 1, "box c cannot host kv")
        apply(service, store_service() | {
            "agents": {"kv": {"type": "kvs", "replicas": 2, "boxes": ["a", "b"]}}})
        service.start_all()
        redis = service.redis("c")
        self.assertEqual(redis("EVALSHA", redis("SCRIPT", "LOAD", INCREMENT), 1, "n"), 1)

    @needs_shared_lua
    def test_without_lua_a_backup_restores_but_a_log_with_scripts_does_not(self):
        with Mixed(store_service("a")) as source:
            source.start_all()
            source.redis("a")("EVAL", INCREMENT, 1, "n")
            source.check("backup", source.file, "kv", "-o", "kv.backup")
            source.stop("a")
            service = self.mixed(store_service("a"), a="work", **{OPERATOR: "work"})
            self.assert_fails(service, "has to run a script, but this program's Lua",
                              "restore", "kv", source.data("a"))
            result = service.run("restore", service.file, "kv", source.directory / "kv.backup")
        self.assertEqual(result.returncode, 0, result)
        self.assertIn("the source ran scripts, but kv refuses them", result.stderr)
        self.assertEqual(service.redis("a")("GET", "n"), "1")
        self.assert_refuses_scripts(service)


if __name__ == "__main__":
    isolate()
    unittest.main()
