"""Puts a page or a shell script into one C++ source: join.py INPUT OUTPUT.cpp HEADER CONSTANT

The files that a page names with <link rel="stylesheet" ...> and <script src=...> stand in their
places afterwards, and so do those that a script names with `. ./FILE.sh`.
"""
import pathlib
import re
import sys

SOURCE = '''#include "{}"

const std::string_view {} = R"page({})page";
'''


def join(page: pathlib.Path) -> str:
    def text(name: str) -> str:
        return (page.parent / name).read_text(encoding="utf-8")

    if page.suffix == ".sh":
        script = re.sub(r"\A# shellcheck shell=.*\n", "", text(page.name))
        return re.sub(r"(?m)^\. \./(\w+\.sh)\n", lambda part: join(page.parent / part[1]), script)
    joined = re.sub(r'<link rel="stylesheet" href="([^"]+)">',
                    lambda link: f"<style>\n{text(link[1])}</style>", text(page.name))
    return re.sub(r'<script src="([^"]+)"></script>',
                  lambda script: f"<script>\n{text(script[1])}</script>", joined)


if __name__ == "__main__":
    page, output, header, constant = sys.argv[1:]
    pathlib.Path(output).write_text(SOURCE.format(header, constant, join(pathlib.Path(page))),
                                    encoding="utf-8")
