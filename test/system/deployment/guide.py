"""The example of docs/operating/deployment.md, and what `prepare` has downloaded."""
import os
import pathlib
import re

from support import OVID, ROOT, skip

COMMANDS = re.search(r"(?s)```sh\n(.*?)```", (ROOT / "docs/operating/deployment.md").read_text())[1]
STORE = re.search(r"(?s)<<'END'\n(.*)END\n", COMMANDS)[1]
BOXES = ["alpha", "beta", "gamma"]
BUILD = pathlib.Path(OVID).parent


def prepared(name):
    """Skips the test program if the download is missing."""
    if not os.path.exists(path := BUILD / "deployment" / name):
        skip(f"test/system/deployment/prepare has not created {name}")
    return path
