"""What `meson test` selects in the given build directory: by default, in the stages of ./check,
and in the manual."""
import json
import pathlib
import re
import shlex
import subprocess
import sys
import unittest

REPOSITORY = pathlib.Path(__file__).resolve().parent.parent.parent
BUILD = pathlib.Path(sys.argv.pop(1))
# These pages are about a user's own project.
FOREIGN_PAGES = ("cpp-tutorial.md",)
OPENS_A_PAGE = re.compile(r'/ f?"(docs|README.md)|application_topics|support.tutorial')

sys.path.insert(0, str(REPOSITORY / ".ci"))
import stages  # noqa: E402


def introspect(kind):
    return json.loads((BUILD / f"meson-info/intro-{kind}.json").read_bytes())


def selected(*arguments):
    listing = subprocess.run(["meson", "test", "-C", BUILD, "--no-rebuild", "--list", *arguments],
                             capture_output=True, text=True, check=False).stdout
    return set(re.findall(r"(?m)^(?:ovid:\S* / |\S* - ovid:)(.*)", listing))


def documented_commands():
    pages = [*REPOSITORY.glob("*.md"), *REPOSITORY.glob("docs/**/*.md"),
             *REPOSITORY.glob("test/**/*.md"), *REPOSITORY.glob("test/**/meson.build")]
    for page in pages:
        if page.name not in FOREIGN_PAGES:
            text = page.read_text(encoding="utf-8")
            for command in re.findall(r"meson test -C build((?: (?:'[^'\n]*'|[\w/-]+))+)", text):
                yield command


class SuitesTest(unittest.TestCase):
    def test_plain_meson_test_runs_the_quick_suite(self):
        self.assertIn("grading", selected())
        self.assertEqual(selected(), selected("--suite", "quick"))

    def test_the_regular_setup_runs_all_but_long_tests_and_linters(self):
        self.assertEqual(selected("--setup", "regular"),
                         {test["name"] for test in introspect("tests")
                          if not {"ovid:long", "ovid:lint"} & set(test["suite"])})

    def test_the_suite_lab_needs_only_the_program_of_the_labs(self):
        names = {target["id"]: target["name"] for target in introspect("targets")}
        needed = {names[target] for test in introspect("tests") if "ovid:lab" in test["suite"]
                  for target in test["depends"]}
        self.assertEqual(needed, {"ovid-labs"})

    def test_each_test_has_one_stage_and_each_stage_has_work(self):
        staged = []
        has_long_tests = any("ovid:planted" in test["suite"] for test in introspect("tests"))
        for stage, name in stages.LIST_OF.items():
            tests = [test["name"] for test in stages.tests_of(stage, BUILD)]
            if name == "ci" or has_long_tests:
                self.assertEqual(bool(tests), bool(stage.tests), stage.name)
            staged += tests if name != "quick" and not stage.sanitized_at else []
        self.assertCountEqual(staged, [test["name"] for test in introspect("tests")])

    def test_the_quick_stages_are_the_quick_suite(self):
        self.assertCountEqual([test["name"] for stage in stages.LISTS["quick"]
                               for test in stages.tests_of(stage, BUILD)], selected())

    def test_a_test_that_opens_a_page_is_in_a_stage_that_does_not_ignore_the_manual(self):
        for stage in (stage for stage in stages.LIST_OF if stage.ignores):
            for test in stages.tests_of(stage, BUILD):
                for script in (word for word in test["cmd"] if word.endswith(".py")):
                    self.assertIsNone(OPENS_A_PAGE.search(pathlib.Path(script).read_text("utf-8")),
                                      f"move {test['name']} out of the stage {stage.name}")

    def test_documented_commands_run_the_tests_that_they_name(self):
        defined = {test["name"] for test in introspect("tests")}
        commands = set(documented_commands())
        self.assertGreater(len(commands), 5)
        for command in commands:
            words = shlex.split(command)
            names = {word for before, word in zip(["", *words], words)
                     if not word.startswith("-")
                     and before not in ("--setup", "--suite", "--test-args")}
            with self.subTest(command=command):
                if "all" in words:  # Some long tests exist only with -Dlong_tests=true.
                    names &= defined
                self.assertLessEqual(names, selected(*words) if names else set())


if __name__ == "__main__":
    unittest.main()
