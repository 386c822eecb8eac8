"""Each rule finds planted violations, at their lines, and nothing in a correct repository."""
import graphlib
import graphlib
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from typing import Dict, List

sys.dont_write_bytecode = True

# pylint: disable=wrong-import-position
import cpp_text
import findings
import formatting
import headers
import layers
import links
import python_imports
import scripts
import shared_fixtures
import sizes

# A repository that keeps every rule. Tests add to it or replace files.
TIDY = {
    "include/ovid/base/ids.hpp": "#pragma once\n#include <cstdint>\nusing Id = std::uint16_t;\n",
    "src/core/wire/line.hpp": '#pragma once\n#include "ovid/base/ids.hpp"\n',
    "src/core/wire/line.cpp": '#include "core/wire/line.hpp"\n\n// No system_clock, sleep() here.\n',
    "src/core/link/link.hpp": '#pragma once\n#include "core/wire/line.hpp"\n',
    "include/ovid/agent/agent.hpp": '#pragma once\n#include "ovid/base/ids.hpp"\n',
    "src/agents/kinds/agents/chat.hpp": '#pragma once\n#include "ovid/agent/agent.hpp"\n',
    "src/core/node/node.hpp":
        '#pragma once\n#include <chrono>\n#include "core/link/link.hpp"\n'
        '#include "ovid/agent/agent.hpp"\n',
    "src/platform/zeromq/loop.hpp":
        '#pragma once\n#include <zmq.hpp>\n#include <chrono>\n#include "core/node/node.hpp"\n',
    "src/platform/zeromq/loop.cpp":
        '#include "platform/zeromq/loop.hpp"\n'
        'auto now() { return std::chrono::steady_clock::now(); }\n',
    "src/app/main.cpp":
        '#include <fstream>\n#include "platform/zeromq/loop.hpp"\n'
        '#include "agents/kinds/agents/chat.hpp"\n',
    "README.md": "# Tidy\n\n[fstream](src/app/main.cpp#L1), [web](https://a.b/c), "
                 "`[no](link)`\n\n```\n[no](link/either)\n```\n",
    "python/tool.py": "print(1)\n",
    "check": "#!/bin/sh\ntrue\n",
}


class RuleTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="ovid-test-")).resolve()
        self.addCleanup(shutil.rmtree, self.root)
        for name, text in TIDY.items():
            self.write(name, text)

    def write(self, name: str, text: str) -> pathlib.Path:
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return path

    def found_with(self, rule: findings.Rule, planted: Dict[str, str]) -> List[str]:
        """`path:line` of what the rule finds with these files planted, which are removed again."""
        kept = {name: self.root / name for name in planted}
        before = {name: path.read_text() if path.exists() else None for name, path in kept.items()}
        for name, text in planted.items():
            self.write(name, text)
        found = [f"{finding.path}:{finding.line}" for finding in rule(self.root)]
        for name, text in before.items():
            kept[name].unlink() if text is None else self.write(name, text)
        return found


class LayersTest(RuleTest):
    def test_no_layer_is_allowed_a_later_one(self) -> None:
        self.assertEqual([(layer, other) for layer, below in layers.MAY_INCLUDE.items()
                          for other in below if layers._position(other) > layers._position(layer)],
                         [])

    def test_the_order_has_each_directory_of_src(self) -> None:
        source = pathlib.Path(__file__).resolve().parents[2] / "src"
        self.assertEqual({group.name: {each.name for each in group.iterdir() if each.is_dir()}
                          for group in source.iterdir() if group.is_dir()},
                         {group: set(members) for group, members in layers.ORDER.items()})

    def test_legacy_json_is_reached_only_from_above_and_through_its_seam(self) -> None:
        for name, header, found in (("src/app/main.cpp", layers.SEAM, False),
                                    ("src/app/main.cpp", "agents/legacy_json/box/wired.hpp", True),
                                    ("src/agents/kvs/table.hpp", layers.SEAM, True),
                                    ("src/replication/cluster/box/box.hpp", layers.SEAM, True)):
            with self.subTest(name=name, header=header):
                self.assertEqual(self.found_with(layers.check, {name: f'#include "{header}"\n'}),
                                 [f"{name}:1"] if found else [])

    def test_the_sources_of_entities_do_not_call_back_into_their_users(self) -> None:
        home = "src/agents/entities/host/"
        own, other = (f'#include "agents/entities/host/{name}.hpp"\n' for name in ("low", "top"))
        files = {home + "low.hpp": "", home + "low.cpp": own, home + "top.hpp": own}
        self.assertEqual(self.found_with(layers.check, files), [])
        files[home + "low.cpp"] += other
        self.assertEqual(self.found_with(layers.check, files), [home + "low.hpp:1"])

    def test_nothing_is_found_in_a_tidy_repository(self) -> None:
        self.assertEqual(layers.check(self.root), [])

    def test_no_include_goes_up_or_sideways(self) -> None:
        graphlib.TopologicalSorter(layers.MAY_INCLUDE).prepare()  # raises if layers need each other
        for layer, below in layers.MAY_INCLUDE.items():
            for other in layers.MAY_INCLUDE:
                header = f"src/{layer}/planted.hpp"
                text = f'#pragma once\n\n#include "{other}/ids.hpp"\n'
                allowed = other in (layer, "core/base", *below)
                with self.subTest(layer=layer, other=other):
                    self.assertEqual(self.found_with(layers.check, {header: text}),
                                     [] if allowed else [f"{header}:3"])

    def test_drivers_may_not_use_the_agents_that_app_wires(self) -> None:
        planted = {"src/platform/zeromq/loop.cpp": '#include "agents/kinds/agents/chat.hpp"\n'}
        self.assertEqual(self.found_with(layers.check, planted), ["src/platform/zeromq/loop.cpp:1"])

    def test_zmq_is_found_outside_net(self) -> None:
        for layer in ("core/base", "core/link", "core/node", "verify/sim", "app"):
            for spelled in ("<zmq.hpp>", "<zmq.h>", '"zmq.hpp"', "<zmq_addon.hpp>"):
                header = f"src/{layer}/planted.hpp"
                with self.subTest(layer=layer, spelled=spelled):
                    self.assertEqual(
                        self.found_with(layers.check, {header: f"#include {spelled}\n"}),
                        [f"{header}:1"])

    def test_the_hash_function_is_found_outside_store(self) -> None:
        for layer, home in (("core/base", False), ("core/node", False), ("platform/zeromq", False),
                            ("core/store", True)):
            header = f"src/{layer}/planted.hpp"
            with self.subTest(layer=layer):
                self.assertEqual(
                    self.found_with(layers.check, {header: "#include <xxhash.h>\n"}),
                    [] if home else [f"{header}:1"])

    def test_clocks_devices_threads_and_files_are_found_below_the_drivers(self) -> None:
        impure = ["#include <thread>", "#include <mutex>", "#include <random>",
                  "#include <fstream>", "#include <unistd.h>", "#include <sys/random.h>",
                  "# include <ctime>", "#include <unordered_map>", "#include <spdlog/spdlog.h>",
                  "auto a = std::chrono::system_clock::now();", "using C = steady_clock;",
                  "void f() { std::this_thread::sleep_for(second); }", "int a = rand();",
                  "long a = getrandom(&b, 1, 0);", "auto* f = fopen(name, mode);",
                  "thread_local int a;", "std::mutex m;"]
        for layer in ("core/base", "core/wire", "core/link", "core/agent", "agents/kinds/agents",
                      "core/node"):
            for line in impure:
                header = f"src/{layer}/planted.hpp"
                with self.subTest(layer=layer, line=line):
                    self.assertEqual(
                        self.found_with(layers.check, {header: f"#pragma once\n{line}\n"}),
                        [f"{header}:2"])

    def test_impure_names_in_comments_and_texts_are_no_finding(self) -> None:
        text = '#pragma once\n// sleep(1) on a std::mutex\n/* steady_clock::now()\n rand() */\n' \
               'constexpr auto kText = "rand() // ";\nconstexpr auto kRaw = R"(sleep(1) ")";\n' \
               '// #include <thread>\n/*\n#include <mutex>\n*/\nint operand(int random_seed);\n'
        self.assertEqual(self.found_with(layers.check, {"include/ovid/base/planted.hpp": text}), [])

    def test_files_that_mirror_nothing_are_found(self) -> None:
        for name in ("src/core/wire/planted.cpp", "src/app/planted.cpp", "src/planted.cpp",
                     "src/core/planted.hpp", "include/ovid/planted.hpp", "src/core/wire/planted.h",
                     "include/planted.hpp", "include/core/wire/planted.hpp",
                     "src/util/planted.cpp", "include/ovid/helpers/planted.hpp"):
            with self.subTest(name=name):
                self.assertEqual(self.found_with(layers.check, {name: "\n"}), [f"{name}:1"])

    def test_includes_that_hide_their_layer_are_found(self) -> None:
        for line in ('#include "ids.hpp"', '#include "../base/ids.hpp"',
                     '#include <ovid/base/ids.hpp>', '#include "ovid/util/ids.hpp"',
                     '#include "ovid/ids.hpp"'):
            with self.subTest(line=line):
                self.assertEqual(self.found_with(layers.check, {"src/core/wire/line.cpp": line}),
                                 ["src/core/wire/line.cpp:1"])

    def test_a_ring_of_includes_is_found_once(self) -> None:
        ring = {f"include/ovid/base/{a}.hpp": f'#include "ovid/base/{b}.hpp"\n'
                for a, b in (("x", "y"), ("y", "z"), ("z", "x"))}
        self.assertEqual(len(self.found_with(layers.check, ring)), 1)


class PythonImportsTest(RuleTest):
    PACKAGE = "src/sdk/python/ovid/"

    def setUp(self) -> None:
        super().setUp()
        for name, text in {"__init__.py": "", "_base/errors.py": "import os\n",
                           "_base/step.py": "from . import errors\n",
                           "_values/codec.py": "from .._base.step import StepError\n"}.items():
            self.write(self.PACKAGE + name, text)

    def found_in(self, name: str, text: str) -> List[str]:
        found = self.found_with(python_imports.check, {self.PACKAGE + name: text})
        return [each.removeprefix(self.PACKAGE) for each in found]

    def test_earlier_parts_may_be_imported(self) -> None:
        self.assertEqual(self.found_in("_agents/host.py", "from .._values import codec\n"), [])

    def test_a_later_part_is_found_however_it_is_imported(self) -> None:
        for line in ("from .._values.codec import a, b", "from .._values import codec",
                     "import ovid._values.codec", "from ovid._values import codec",
                     "from .. import Entity", "import ovid"):
            self.assertEqual(self.found_in("_base/new.py", f"def late():\n    {line}\n"),
                             ["_base/new.py:2"], line)

    def test_a_circle_within_a_subpackage_is_found_even_if_it_is_for_types(self) -> None:
        found = self.found_in("_base/errors.py", "if TYPE_CHECKING:\n    from .step import A\n")
        self.assertIn(found, (["_base/errors.py:2"], ["_base/step.py:1"]))

    def test_a_new_part_needs_a_place_in_the_order(self) -> None:
        self.assertEqual(self.found_in("_flat.py", ""), ["_flat.py:1"])


class SizesTest(RuleTest):
    BODY = "  step();\n"

    def test_the_largest_that_is_allowed_is_no_finding(self) -> None:
        function = "void f() {\n" + self.BODY * (sizes.FUNCTION_LINES_MAX - 2) + "}\n"
        source = function * 5
        self.assertEqual(self.found_with(sizes.check, {"src/core/wire/line.cpp": source}), [])

    def test_a_long_file_is_no_finding(self) -> None:
        self.assertEqual(self.found_with(sizes.check, {"src/core/wire/line.cpp": "\n" * 999}), [])

    def test_long_functions_are_found_where_they_begin(self) -> None:
        long = self.BODY * sizes.FUNCTION_LINES_MAX
        deep = "".join("  " + line for line in long.splitlines(True))
        for head, body, end in (
                ("void f() {\n", long, "}\n"),
                ("void f(int a,\n       int b) {\n", long, "}\n"),
                ("A::A(int a)\n    : a_{a},\n      b_{\n          .c = a,\n      } {\n", long,
                 "}\n"),
                ("void f() {\n", f"  if (a) {{\n{deep}  }}\n", "}\n"),
                ("void f() {\n", f"  auto g = [] {{\n{deep}  }};\n", "}\n"),
                ("void f() {\n  auto a = R\"(\n}\n)\";\n", long, "}\n")):
            with self.subTest(head=head):
                source = f"namespace a {{\n\n{head}{body}{end}\n}}  // namespace a\n"
                self.assertEqual(self.found_with(sizes.check, {"src/core/wire/line.cpp": source}),
                                 ["src/core/wire/line.cpp:3"])
        member = f"class A {{\n public:\n  void f() {{\n{deep}  }}\n}};\n"
        self.assertEqual(self.found_with(sizes.check, {"src/core/wire/line.cpp": member}),
                         ["src/core/wire/line.cpp:3"])
        python = "\n\ndef f():\n" + "    step()\n" * sizes.FUNCTION_LINES_MAX
        for name in ("python/tool.py", "test/system/tool_test.py"):
            self.assertEqual(self.found_with(sizes.check, {name: python}), [f"{name}:3"])
        fixture = f"TEST(A, IsLong) {{\n{long}}}\n"
        self.assertEqual(self.found_with(sizes.check, {"test/wire/line_test.cpp": fixture}),
                         ["test/wire/line_test.cpp:1"])

    def test_long_types_namespaces_and_tables_are_no_finding(self) -> None:
        for head, line, end in (
                ("namespace a {", "int f() {\n  return 1;\n}\n", "}  // namespace a"),
                ("class A {", "  int f() {\n    return 1;\n  }\n", "};"),
                ("enum class A {", "  kOne,\n", "};"),
                ("constexpr A kTable[] = {", "    {1, 2},\n", "};")):
            with self.subTest(head=head):
                source = f"{head}\n{line * (sizes.FUNCTION_LINES_MAX + 1)}{end}\n"
                self.assertEqual(self.found_with(sizes.check, {"src/core/wire/line.cpp": source}), [])


class CppTextTest(unittest.TestCase):
    def test_code_keeps_lines_and_columns(self) -> None:
        source = "a = '\"'; // x\nb = \"\\\"/*\"; c = 1'000'000; /* y\n z */ d = '\\'';\n"
        code = cpp_text.code(source)
        self.assertEqual([len(line) for line in code.split("\n")],
                         [len(line) for line in source.split("\n")])
        self.assertEqual(code.split(), ["a", "=", ";", "b", "=", ";", "c", "=", "1'000'000;", "d",
                                        "=", ";"])


class FormattingTest(RuleTest):
    def setUp(self) -> None:
        super().setUp()
        if not formatting.program():
            self.skipTest("there is no clang-format")
        self.write(".clang-format", "BasedOnStyle: Google\nSortIncludes: Never\n")

    def test_formatted_files_are_no_finding(self) -> None:
        planted = {"src/platform/zeromq/loop.cpp": "int f() { return 1; }\n"}
        self.assertEqual(self.found_with(formatting.check, planted), [])

    def test_unformatted_files_are_found(self) -> None:
        for name in ("src/core/wire/line.cpp", "include/ovid/base/ids.hpp", "test/wire/line_test.cpp"):
            with self.subTest(name=name):
                self.assertEqual(
                    self.found_with(formatting.check, {name: "int a;\nint  b;\nint  c;\n"}),
                    [f"{name}:2"])

    def test_a_comment_with_an_empty_subject_is_found_in_new_files(self) -> None:
        self.write(".ci/lint-exempt.txt", "src/old.hpp\n")
        text = "int a;  // The first.\nint b;  // This is the second.\n"
        self.assertEqual(self.found_with(formatting.check, {"src/old.hpp": text, "src/new.hpp": text}),
                         ["src/new.hpp:2"])

    def test_an_unreadable_configuration_is_found(self) -> None:
        found = self.found_with(formatting.check, {".clang-format": "BasedOnStyle: Nobody's\n"})
        self.assertEqual(found, [".clang-format:1"])


class HeadersTest(RuleTest):
    def test_nothing_is_found_in_a_tidy_repository(self) -> None:
        self.assertEqual(headers.check(self.root), [])

    def test_public_headers_that_are_not_self_contained_are_found(self) -> None:
        for text in ("#pragma once\nstd::string f();\n", "#pragma once\nId f();\n",
                     '#pragma once\n#include "core/wire/line.hpp"\n', "struct Unguarded {};\n"):
            with self.subTest(text=text):
                self.assertEqual(self.found_with(headers.check, {"include/ovid/base/a.hpp": text}),
                                 ["include/ovid/base/a.hpp:1"])

    def test_private_headers_are_compiled_on_request(self) -> None:
        self.write("src/platform/zeromq/loop.hpp", "#pragma once\nId f();\n")
        self.assertEqual(headers.check(self.root), [])
        self.assertEqual([found.path for found in headers.check(self.root, private=True)],
                         ["src/platform/zeromq/loop.hpp"])


class ScriptsTest(RuleTest):
    def test_nothing_is_found_in_a_tidy_repository(self) -> None:
        self.assertEqual(scripts.check(self.root), [])
        self.assertEqual(list(self.root.rglob("*.pyc")), [])

    def test_what_does_not_parse_is_found(self) -> None:
        for name, text, line in (("python/tool.py", "a = 1\ndef f(:\n", 2),
                                 ("python/tool.py", "match a:\n    case 1: pass\n", 1),
                                 ("python/run", "#!/usr/bin/env python3\n)\n", 2),
                                 ("check", "#!/bin/sh\n\nfi\n", 3),
                                 (".ci/steps.sh", "if true; then\n", 2)):
            with self.subTest(name=name, text=text):
                found = self.found_with(scripts.check, {name: text})
                self.assertEqual([place.rpartition(":")[0] for place in found], [name])
                self.assertLessEqual(abs(int(found[0].rpartition(":")[2]) - line), 1)

    def test_a_program_without_an_interpreter_is_found(self) -> None:
        self.write("python/tool.py", "print(1)\n").chmod(0o755)
        self.assertEqual([finding.path for finding in scripts.check(self.root)],
                         ["python/tool.py"])


class SharedFixturesTest(RuleTest):
    def test_only_an_exempt_test_may_be_imported(self) -> None:
        self.write(".ci/lint-exempt.txt", "test/old_test.py\n")
        text = "import old_test\nimport new_test\nfrom new_test import run\n"
        self.assertEqual(self.found_with(shared_fixtures.check, {"test/a_test.py": text}),
                         ["test/a_test.py:2", "test/a_test.py:3"])


class LinksTest(RuleTest):
    def test_nothing_is_found_in_a_tidy_repository(self) -> None:
        self.assertEqual(links.check(self.root), [])

    def test_dead_links_are_found(self) -> None:
        for link in ("[a](missing.md)", "[a](src/missing#x)", "[a](../outside.md)",
                     "[a]: missing.md", "![a](missing.png \"title\")", "[a](<missing.md>)"):
            with self.subTest(link=link):
                self.assertEqual(self.found_with(links.check, {"README.md": f"# A\n\n{link}\n"}),
                                 ["README.md:3"])
        for name in ("test/README.md", "docs/guide.md"):
            self.assertEqual(self.found_with(links.check, {name: "[a](../README.md)"}), [])
        self.assertEqual(self.found_with(links.check, {"docs/guide.md": "[a](README.md)"}),
                         ["docs/guide.md:1"])

    def test_a_heading_must_exist_also_if_a_message_names_it(self) -> None:
        self.write("docs/guide.md", "# The `ovid run` command\n```sh\n# Comment\n```\n")
        for name, form in ("README.md", "[a](docs/{})"), ("src/a.cpp", 'fail("see docs/{}");'):
            for target, is_dead in (("guide.md#comment", True), ("gone.md", True),
                                    ("guide.md#the-ovid-run-command", False)):
                self.assertEqual(self.found_with(links.check, {name: form.format(target)}),
                                 [f"{name}:1"] * is_dead)
        self.assertEqual(self.found_with(links.check, {"README.md": "# A\n[a](#a)\n[b](#b)"}),
                         ["README.md:3"])

    def test_a_link_to_a_line_must_name_what_is_there(self) -> None:
        self.write("src/a.cpp", "void A::sender() {}\nvoid A::send() {}\nauto f = &A::send;\n")
        for name, line, actual in (("A::send", 2, None), ("A::send", 1, "#L2, #L3"),
                                   ("A::sender", 9, "#L1"), ("end", 2, "no line")):
            with self.subTest(name=name, line=line):
                self.write("README.md", f"[x] `y[0]` [`{name}`](src/a.cpp#L{line})\n")
                error = f"links to src/a.cpp, but `{name}` is not at #L{line}; it is at {actual}"
                self.assertEqual(links.check(self.root),
                                 [findings.Finding("README.md", 1, error)] if actual else [])


class CommandTest(RuleTest):
    def test_a_rule_ends_with_status_1_if_and_only_if_it_is_broken(self) -> None:
        def run() -> "subprocess.CompletedProcess[str]":
            return subprocess.run([sys.executable, "-B", layers.__file__, str(self.root)],
                                  stdout=subprocess.PIPE, text=True, check=False)

        self.assertEqual((run().returncode, run().stdout), (0, "no violations\n"))
        self.write("include/ovid/base/planted.hpp", "#include <thread>\n")
        broken = run()
        self.assertEqual(broken.returncode, 1)
        self.assertIn("include/ovid/base/planted.hpp:1: <thread> in core/base", broken.stdout)


if __name__ == "__main__":
    unittest.main()
