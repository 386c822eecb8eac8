"""Puts the page into one C++ source: join.py PAGE.html OUTPUT.cpp

The files that PAGE.html names with <link rel="stylesheet" ...> and <script src=...> stand in their
places afterwards.
"""
import pathlib
import re
import sys

SOURCE = '''#include "analysis/view/page.hpp"

const std::string_view ovid::view::kPage = R"page({})page";
'''


def join(page: pathlib.Path) -> str:
    def text(name: str) -> str:
        return (page.parent / name).read_text(encoding="utf-8")

    joined = re.sub(r'<link rel="stylesheet" href="([^"]+)">',
                    lambda link: f"<style>\n{text(link[1])}</style>", text(page.name))
    return re.sub(r'<script src="([^"]+)"></script>',
                  lambda script: f"<script>\n{text(script[1])}</script>", joined)


if __name__ == "__main__":
    pathlib.Path(sys.argv[2]).write_text(SOURCE.format(join(pathlib.Path(sys.argv[1]))),
                                         encoding="utf-8")
