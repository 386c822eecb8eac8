"""The example of docs/operating/systemd.md, and what `prepare` has downloaded."""
import os
import pathlib
import re
import zipfile

from support import OVID, ROOT, skip

COMMANDS = re.search(r"(?s)```sh\n(.*?)```", (ROOT / "docs/operating/systemd.md").read_text())[1]
STORE = re.search(r"(?s)<<'END'\n(.*)END\n", COMMANDS)[1]
BOXES = ["alpha", "beta", "gamma"]
BUILD = pathlib.Path(OVID).parent
SIGNER = '''import hmac


class Signer:
    def __init__(self, key):
        self.key = key.encode()

    def sign(self, text):
        return f"{text}.{hmac.new(self.key, text.encode(), 'sha1').hexdigest()}".encode()
'''


def write_wheel(directory):
    """Writes a stand-in for the library that the guide to applications installs."""
    files = {"METADATA": "Metadata-Version: 2.1\nName: itsdangerous\nVersion: 2.2.0\n",
             "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
             "RECORD": ""}
    with zipfile.ZipFile(directory / "itsdangerous-2.2.0-py3-none-any.whl", "w") as wheel:
        wheel.writestr("itsdangerous.py", SIGNER)
        for name, text in files.items():
            wheel.writestr(f"itsdangerous-2.2.0.dist-info/{name}", text)


def prepared(name):
    """Skips the test program if the download is missing."""
    if not os.path.exists(path := BUILD / "deployment" / name):
        skip(f"test/system/deployment/prepare has not created {name}")
    return path
