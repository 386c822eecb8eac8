"""The programs and libraries that `test/system/deployment/prepare BUILD --stack` has downloaded."""
import os
import pathlib
import shutil
import sys

import pytest
from support import ROOT

STACK = pathlib.Path(os.environ.get("OVID_BUILD", ROOT / "build"), "deployment/stack")
SITE = STACK / "lib/python{}.{}/site-packages".format(*sys.version_info)


def require_stack():
    """Skips the calling module if they are missing."""
    if not SITE.exists():
        pytest.skip("test/system/deployment/prepare has not created stack"
                    if shutil.which("micromamba") else "the download needs micromamba",
                    allow_module_level=True)
