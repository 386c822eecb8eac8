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
    if source["kind"] == "ConfigMap":
        return {name: text.encode() for name, text in source["data"].items()}
    return {**{name: base64.b64decode(text) for name, text in source.get("data", {}).items()},
            **{name: text.encode() for name, text in source.get("stringData", {}).items()}}


# Text that YAML would fold or reject, and bytes that are not UTF-8.
PASSWORDS = ['"\\ud83d\\ \x00\x7f\x85\x9f\u2028 \u2029\ufeff\uffff\U0001f511ß'.encode(),
             "secret\r\n".encode("utf-16"), "größe".encode("latin-1"), b"\xff\x80\xfe"]
