"""--help, --help-all, what is generated from them, `ovid features` and `ovid bench`."""
import json
import pathlib
import re
import shutil
import sys
import unittest

from support import OVID, ROOT
from support.case import Sandbox

BENCH = pathlib.Path(OVID).with_name("ovid-bench")


def options_in(text):
    return set(re.findall(r"(?m)^  (?:-\w, )?(--[\w-]+)", text))


class Help(Sandbox):
    def commands(self):
        groups = re.findall(r" commands:\n((?:.+\n)+)", self.ovid("--help"))
        self.assertGreater(len(groups), 1)
        return re.findall(r"(?m)^  (\S+)", "".join(groups))

    def test_every_command_has_a_short_help_with_an_example(self):
        for command in self.commands():
            with self.subTest(command):
                short, full = self.ovid(command, "--help"), self.ovid(command, "--help-all")
                self.assertLess(options_in(short), options_in(full))
                self.assertLessEqual(len(options_in(short)), 10)
                self.assertLessEqual(max(map(len, full.splitlines())), 80)
                self.assertNotRegex(full, r"(?m)^  [a-z]+ (FILE|DIR|BOX) ")
                example = re.search(rf"Examples:\n  ovid.{command} (.*)", short)[1]
                own_options = re.findall(r"--[\w-]+", example.split(" -- ")[0])
                self.assertLessEqual(set(own_options), options_in(short))

    def test_help_is_also_a_command(self):
        self.assertEqual(self.ovid("help"), self.ovid("--help"))
        self.assertEqual(self.ovid("help", "sim"), self.ovid("sim", "--help"))

    def test_a_misspelt_command_or_option_gets_a_suggestion(self):
        for line, meant in {"stauts": "status", "simulate": "sim", "Explore": "explore",
                            "help explor": "explore", "version": "--version",
                            "explore s.toml --exhaustiv": "--exhaustive",
                            "sim --fualts=all": "--faults"}.items():
            self.assertIn(f"(did you mean {meant}?)", self.ovid(*line.split(), status=2))
        self.assertNotIn("did you mean", self.ovid("dance", status=2))

    def test_a_wrong_file_or_an_unquoted_string_gets_advice(self):
        store = (ROOT / "examples/store.toml").read_text()
        for name, text, advice in (
                ("s.toml", store.replace('"kvs"', "kvs"), "straight double quotes"),
                ("s.toml", store.replace('"kvs"', "\u201ckvs\u201d"), "straight double quotes"),
                ("s.toml", store.replace('"127.0.0.1:5102"', "127.0.0.1:5102"), "double quotes"),
                ("s.toml", store.replace('"kvs"', '"pyhton:mine.Node"'), '"python:mine.Node"')):
            (self.directory / name).write_text(text)
            self.assertIn(advice, self.ovid("check", name, status=1))

    def test_the_short_help_has_the_options_of_the_readme(self):
        lines = re.findall(r"build/ovid (\w+)([^`\n]*)", (ROOT / "README.md").read_text())
        self.assertGreater(len(lines), 5)
        for command, arguments in lines:
            self.assertLessEqual(set(re.findall(r"--[\w-]+", arguments)),
                                 options_in(self.ovid(command, "--help")), command)

    def test_the_short_help_has_the_options_of_the_first_pages(self):
        pages = "".join((ROOT / f"docs/applications/{name}.md").read_text()
                        for name in ("python", "go", "javascript"))
        lines = re.findall(r"(?m)^\$ ovid (explore|grid|call|entities) (.*)", pages)
        self.assertGreater(len(lines), 2)
        for command, arguments in lines:
            self.assertLessEqual(set(re.findall(r"--[\w-]+", arguments)),
                                 options_in(self.ovid(command, "--help")), command)

    def test_seed_and_seeds_agree_and_a_likely_count_is_explained(self):
        sim = "sim --nodes 2 --seconds 1 --faults none".split()
        self.assertEqual(self.ovid(*sim, "--seed", 20), self.ovid(*sim, "--seeds", "20..20"))
        self.assertEqual(self.ovid(*sim, "--seeds", 20), self.ovid(*sim, "--seed", 20) +
                         "note: --seeds 20 runs only seed 20; to run 20 seeds, use --seeds 1..20\n")
        self.assertIn("excludes", self.ovid(*sim, "--seed", 1, "--seeds", "1..2", status=2))
        explore = ["explore", ROOT / "examples/store.toml", "--depth", 2, "--json"]
        by_range, by_count = (json.loads(self.ovid(*explore, *each.split()))
                              for each in ("--seeds 5..7", "--seed 5 --walks 3"))
        self.assertEqual((by_range["walks"], by_range["steps"]), (3, by_count["steps"]))

    def test_commands_of_other_tools_get_a_hint(self):
        for word, hint in {"dev": "grid FILE --watch`", "start": "grid FILE`", "up": "grid FILE`",
                           "init": "new NAME`", "stop": "Ctrl-C", "down": "Ctrl-C",
                           "workflows": "entities FILE workflows`", "signal": "call FILE"}.items():
            for words in [word], [word, "shop.toml"], ["help", word]:
                self.assertIn(hint, self.ovid(*words, status=2))

    def test_help_calls_only_a_json_file_a_configuration(self):
        for words in [], *([each] for each in self.commands()):
            text = " ".join(self.ovid(*words, "--help-all").split())
            self.assertNotRegex(text, "(?i)(?<!JSON )configuration")

    def test_the_basics_come_first_and_testing_precedes_operating(self):
        commands = self.commands()
        self.assertEqual(commands[:5], ["new", "test", "grid", "call", "status"])
        self.assertLess(max(map(commands.index, ("sim", "explore"))), commands.index("apply"))
        self.assertIn("Options:\n  --network ", self.ovid("sim", "--help"))

    def complete(self, *words):
        script = '. "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _ovid; echo "${COMPREPLY[@]}"'
        return self.ovid("-c", script, ROOT / "share/ovid.bash", OVID, *words,
                         program="bash").split()

    def test_completion_offers_all_commands_and_options(self):
        self.assertEqual(self.complete(""), self.commands())
        self.assertEqual(self.complete("node", "--mute"), ["--mute-ms"])
        self.assertEqual(self.complete("draw", "--ou"), ["--output"])
        self.assertEqual(self.complete("record", "--fo"), ["--for"])
        self.assertEqual(self.complete("watch", "--se"), ["--seconds"])
        self.assertEqual(self.complete("node", "--feed", ""), ["tcp", "ipc"])

    def test_the_help_leads_to_workflows_and_to_the_manual(self):
        text = self.ovid("--help")
        self.assertIn("workflows", text.splitlines()[2])
        self.assertTrue((ROOT / re.search(r"docs/\S+\.md", text)[0]).is_file())

    def actions(self):
        listed = re.search(r"Actions:\n((?:.+\n)+)", self.ovid("entities", "--help"))[1]
        return [re.fullmatch(r"  (\w+) +\w.*", line)[1] for line in listed.splitlines()]

    def test_each_action_has_a_line_in_the_help_and_a_hint(self):
        error = self.ovid("entities", ROOT / "examples/store.toml", "kv", "list", status=2)
        self.assertIn(f"expected one of {', '.join(self.actions())};", error)
        for action in set(self.actions()) - set(self.commands()):
            self.assertIn(" entities FILE ", self.ovid(action, status=2))

    def test_completion_offers_the_actions_where_one_can_stand(self):
        for words in "s.toml", "s.toml shop", "--json s.toml", "s.toml --key k shop":
            self.assertEqual(self.complete("entities", *words.split(), ""), self.actions())
        self.assertEqual(self.complete("entities", "s.toml", "wo"), ["workflows"])
        for words in "", "--json", "--key k", "s.toml --key", "s.toml show", "s.toml shop show":
            self.assertEqual(self.complete("entities", *words.split(), ""), [], words)

    def test_manual_pages_list_all_options(self):
        self.require("help2man", "--version")
        self.env["MESON_INSTALL_DESTDIR_PREFIX"] = str(self.directory)
        self.ovid(ROOT / "share/manual_pages.py", "help2man", ".", OVID, BENCH,
                  program=sys.executable)
        for command in self.commands():
            page = (self.directory / f"man1/ovid-{command}.1").read_text().replace("\\-", "-")
            for option in options_in(self.ovid(command, "--help-all")):
                self.assertIn(option, page)

    def features(self):
        rows = [re.fullmatch(r"(\S+) +(yes|no) +\S.*", line).groups()
                for line in self.ovid("features").splitlines()]
        return {name: answer == "yes" for name, answer in rows}

    def test_features_keep_their_names_and_stay_out_of_the_version(self):
        self.assertEqual(" ".join(self.features()),
                         "scripts line-editing top metrics stepper compression http tls curve "
                         "python")
        self.assertRegex(self.ovid("--version"), r"\Aovid \d+\.\d+\.\d+\n\Z")
        self.assertIn("curve", self.ovid("features", "curve", status=2))

    def test_features_tell_which_commands_work(self):
        has = self.features()
        self.ovid(*"sim --seeds 1 --nodes 2 --seconds 1 --faults none --record run.ovr".split())
        self.ovid("draw", "run.ovr", "-o", "run.html", status=0 if has["compression"] else 1)
        self.ovid("keys", "--nodes", 1, "--dir", "keys", status=0 if has["curve"] else 1)
        servers = {"metrics": ["metrics", "--nodes", 1],
                   "stepper": ["explore", ROOT / "examples/lease.toml", "--serve"]}
        for feature, command in servers.items():
            if has[feature]:
                self.wait_for_log(self.start(*command), "http://")
            else:
                self.ovid(*command, status=1)

    def test_bench_accepts_the_command_line_of_the_first_release(self):
        output = self.ovid(*"bench start --nodes 1 --nodes 2 --bytes 8,9 --deliveries 1000".split(),
                           *"--rounds 1 --pairs 1 --trials 1 --json".split(),
                           "--against", OVID)
        self.assertTrue(json.JSONDecoder().raw_decode(output)[0])
        self.assertEqual(re.findall(r"n=(\d)", output), ["1", "2"])
        self.assertIn("speed", self.ovid("bench", "speed", status=2))
        self.assertEqual(self.ovid("bench", "--version"), self.ovid("--version"))

    def test_bench_falls_back_on_path(self):
        alone = shutil.copy(OVID, self.directory)
        self.env["PATH"] = str(self.directory)
        self.assertIn("ovid-bench is neither", self.ovid("bench", program=alone, status=1))
        self.env["PATH"] = str(BENCH.parent)
        self.assertIn("Usage: ovid-bench", self.ovid("bench", "--help", program=alone))


if __name__ == "__main__":
    unittest.main()
