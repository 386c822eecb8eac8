"""Puts the page into one C++ source: join.py PAGE.html OUTPUT.cpp HEADER CONSTANT

The files that PAGE.html names with <link rel="stylesheet" ...> and <script src=...> stand in their
places afterwards.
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

    joined = re.sub(r'<link rel="stylesheet" href="([^"]+)">',
                    lambda link: f"<style>\n{text(link[1])}</style>", text(page.name))
    return re.sub(r'<script src="([^"]+)"></script>',
                  lambda script: f"<script>\n{text(script[1])}</script>", joined)


if __name__ == "__main__":
    page, output, header, constant = sys.argv[1:]
    pathlib.Path(output).write_text(SOURCE.format(header, constant, join(pathlib.Path(page))),
                                    encoding="utf-8")
