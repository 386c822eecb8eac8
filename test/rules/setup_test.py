"""What `meson setup` says about missing packages, and what its option `split` compiles."""
import json
import os
import pathlib
import subprocess
import tempfile
import unittest

REPOSITORY = pathlib.Path(__file__).resolve().parent.parent.parent


class SetupTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.build = pathlib.Path(directory.name)

    def configure(self, option, **environment):
        return subprocess.run(["meson", "setup", self.build, REPOSITORY, option], check=False,
                              env={**os.environ, **environment}, capture_output=True,
                              text=True).stdout

    def compiled_files(self):
        commands = json.loads((self.build / "compile_commands.json").read_bytes())
        return {pathlib.Path(command["file"]).name for command in commands}

    def test_one_error_names_all_missing_packages(self):
        output = self.configure("-Dtests=enabled", PKG_CONFIG="false", CMAKE="false")
        self.assertRegex(output, "ERROR.* libzmq3-dev cppzmq-dev .*libcli11-dev .*libgtest-dev")

    def test_only_the_named_libraries_are_split(self):
        self.configure("-Dsplit=labs,replication_cluster")
        names = self.compiled_files()
        self.assertLessEqual({"chatroom.cpp", "election.cpp", "ovid_core-unity0.cpp"}, names)

    def test_the_names_of_merged_libraries_still_split_their_sources(self):
        self.configure("-Dsplit=agents_kinds,agents_legacy_json,app_commands,verify_exec,"
                       "verify_maelstrom")
        names = self.compiled_files()
        for library in "agents", "app", "verify":
            self.assertNotIn(f"ovid_{library}-unity0.cpp", names)
        self.assertIn("apply_command.cpp", names)

    def test_an_unknown_library_is_refused(self):
        self.assertRegex(self.configure("-Dsplit=kvs"), "unknown library kvs; .* agents_kvs")


if __name__ == "__main__":
    unittest.main()
