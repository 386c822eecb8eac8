"""Reads what `ovid deploy --to kubernetes` has written."""
import base64
import unittest

from support import optional_import

yaml = optional_import("yaml")
needs_yaml = unittest.skipUnless(yaml, "python3-yaml is not installed")


def objects_in(directory):
    """By kind and name."""
    return {(each["kind"], each["metadata"]["name"]): each for file in directory.glob("*.yaml")
            for each in yaml.safe_load_all(file.read_bytes())}


def files_of(source):
    """The contents of a ConfigMap or a Secret, by name."""
    plain, coded = ("stringData", "data") if source["kind"] == "Secret" else ("data", "binaryData")
    return {**{name: base64.b64decode(text) for name, text in source.get(coded, {}).items()},
            **{name: text.encode() for name, text in source.get(plain, {}).items()}}


def projected_files(pod, objects):
    """Returns the contents of a pod's /etc/ovid, by path."""
    volume, = (each["projected"] for each in pod["volumes"] if each["name"] == "config")
    found = {}
    for source in volume["sources"]:
        (kind, reference), = source.items()
        files = files_of(objects[kind[0].upper() + kind[1:], reference["name"]])
        found |= {each["path"]: files[each["key"]] for each in reference.get("items", ())} or files
    return found


def write_files(directory, files):
    for name, contents in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(contents.encode() if isinstance(contents, str) else contents)


# JSON makes each of these files several times as large.
ESCAPED_FILES = {
    **{f"web/{at}.html": b'<td class="a">&nbsp;</td>\n' * 400 for at in range(30)},
    "web/tags": b"<" * 160_000, "web/quotes": b'"\\' * 80_000, "web/nulls": bytes(50_000),
    "web/lines": "\u2028".encode() * 50_000}

# Text that YAML would fold or reject, and bytes that are not UTF-8.
PASSWORDS = ['"\\ud83d\\ \x00\x7f\x85\x9f\u2028 \u2029\ufeff\uffff\U0001f511ß'.encode(),
             "secret\r\n".encode("utf-16"), "größe".encode("latin-1"), b"\xff\x80\xfe"]
