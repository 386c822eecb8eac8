"""Usage: embed.py OUTPUT EXAMPLES FILE...; turns the files below EXAMPLES into C++."""
import keyword
import sys
from pathlib import Path

output, examples, *files = map(Path, sys.argv[1:])
# A project's module would shadow these, which pytest or the interpreter imports at startup.
imported = ("attr attrs colorama iniconfig packaging pluggy py pygments pytest sitecustomize "
            "usercustomize").split()
reserved = [*getattr(sys, "stdlib_module_names", ()), *keyword.kwlist, "ovid", *imported]
rows = "".join(f'{{"{file.resolve().relative_to(examples.resolve())}", '
               f'R"template({file.read_text(encoding="utf-8")})template"}},\n' for file in files)
output.write_text(f"""#include "app/commands/new/new_command.hpp"
namespace ovid::app {{
std::vector<ExampleFile> example_files() {{ return {{{rows}}}; }}
std::string_view reserved_module_names() {{ return " {" ".join(sorted(reserved))} "; }}
}}
""", encoding="utf-8")
