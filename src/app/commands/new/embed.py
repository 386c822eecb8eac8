"""Usage: embed.py OUTPUT ROOT FILE...; turns files below ROOT/examples and ROOT/src into C++."""
import keyword
import sys
from pathlib import Path

output, root, *files = map(Path, sys.argv[1:])


def places_of(file: Path) -> list[str]:
    """A library's file is copied into the examples that link to it in the repository."""
    top, path = file.resolve().relative_to(root.resolve()).as_posix().split("/", 1)
    return [path] if top == "examples" else [f"shop/{path}", f"starter/{path}"]


# A project's module would shadow these, which pytest or the interpreter imports at startup.
imported = ("attr attrs colorama iniconfig packaging pluggy py pygments pytest sitecustomize "
            "usercustomize").split()
reserved = [*getattr(sys, "stdlib_module_names", ()), *keyword.kwlist, "ovid", *imported]
rows = "".join(f'{{"{place}", R"template({file.read_text(encoding="utf-8")})template"}},\n'
               for file in files for place in places_of(file))
output.write_text(f"""#include "app/commands/new/new_command.hpp"
namespace ovid::app {{
std::vector<ExampleFile> example_files() {{ return {{{rows}}}; }}
std::string_view reserved_module_names() {{ return " {" ".join(sorted(reserved))} "; }}
}}
""", encoding="utf-8")
