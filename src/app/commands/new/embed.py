"""Usage: embed.py OUTPUT ROOT FILE...; turns files of examples and src/sdk in ROOT into C++."""
import keyword
import sys
from pathlib import Path

PROJECTS_OF_LIBRARY = {"go": ["shop/go", "starter/go", "trip/go"],
                       "js": ["shop/js", "starter/js", "starter/ts", "trip/js"]}

output, root, *files = map(Path, sys.argv[1:])


def rows_of(file: Path) -> list[str]:
    """A library's file is copied into the examples that link to it in the repository."""
    top, *below = file.resolve().relative_to(root.resolve()).parts
    language, *rest = below if top == "examples" else below[1:]
    projects = [language] if top == "examples" else PROJECTS_OF_LIBRARY[language]
    text = file.read_text(encoding="utf-8")
    return [f'{{"{Path(project, *rest)}", R"template({text})template", '
            f'{"false" if top == "examples" else "true"}}},\n' for project in projects]


# A project's module would shadow these, which pytest or the interpreter imports at startup.
imported = ("attr attrs colorama iniconfig packaging pluggy py pygments pytest sitecustomize "
            "usercustomize").split()
reserved = [*getattr(sys, "stdlib_module_names", ()), *keyword.kwlist, "ovid", *imported]
rows = "".join(row for file in files for row in rows_of(file))
output.write_text(f"""#include "app/commands/new/new_command.hpp"
namespace ovid::app {{
std::vector<ExampleFile> example_files() {{ return {{{rows}}}; }}
std::string_view reserved_module_names() {{ return " {" ".join(sorted(reserved))} "; }}
}}
""", encoding="utf-8")
