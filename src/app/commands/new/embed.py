"""Usage: embed.py OUTPUT ROOT FILE...; defines the functions of embedded_files.hpp.

The files are in the directories examples, src/sdk and src/app/commands/new of ROOT."""
import base64
import gzip
import hashlib
import io
import keyword
import sys
import tarfile
from pathlib import Path

NPM_MTIME = 499162500  # `npm pack` gives every file this time.

output, root, *files = (Path(word).resolve() for word in sys.argv[1:])


def texts_in(directory: str) -> dict[str, str]:
    return {str(file.relative_to(root / directory)): file.read_text(encoding="utf-8")
            for file in files if file.is_relative_to(root / directory)}


def rows_of(texts: dict[str, str]) -> str:
    return "".join(f'{{"{name}", R"template({text})template"}},\n' for name, text in texts.items())


def npm_archive(texts: dict[str, str]) -> bytes:
    """Equal files give an equal archive, so that a rebuild of Ovid changes no lock file."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name, text in sorted(texts.items()):
            member = tarfile.TarInfo(f"package/{name}")
            member.size, member.mtime = len(text.encode()), NPM_MTIME
            tar.addfile(member, io.BytesIO(text.encode()))
    return gzip.compress(packed.getvalue(), mtime=NPM_MTIME)


# A project's module would shadow these, which pytest or the interpreter imports at startup.
imported = ("attr attrs colorama iniconfig packaging pluggy py pygments pytest sitecustomize "
            "usercustomize").split()
reserved = [*getattr(sys, "stdlib_module_names", ()), *keyword.kwlist, "ovid", *imported]
package = texts_in("src/sdk/js")
readme = texts_in("src/app/commands/new")["README.md.in"]
archive = npm_archive(package)
escaped = "".join(f"\\{byte:o}" for byte in archive)
integrity = "sha512-" + base64.b64encode(hashlib.sha512(archive).digest()).decode()
output.write_text(f"""#include "app/commands/new/embedded_files.hpp"
#pragma GCC diagnostic ignored "-Woverlength-strings"
namespace ovid::app {{
EmbeddedFiles example_files() {{ return {{{rows_of(texts_in("examples"))}}}; }}
EmbeddedFiles go_module_files() {{ return {{{rows_of(texts_in("src/sdk/go/ovid"))}}}; }}
EmbeddedFiles npm_package_files() {{ return {{{rows_of(package)}}}; }}
std::string_view readme_template() {{ return R"template({readme})template"; }}
NpmArchive npm_archive() {{ return {{{{"{escaped}", {len(archive)}}}, "{integrity}"}}; }}
std::string_view reserved_module_names() {{ return " {" ".join(sorted(reserved))} "; }}
}}
""", encoding="utf-8")
