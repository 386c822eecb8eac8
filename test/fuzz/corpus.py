#!/usr/bin/env python3
"""Writes the seeds of the fuzz targets: small inputs that reach states which a fuzzer would need a
long time to find.

The comment at the top of each target's source describes the format of its inputs. Inputs that a
fuzzer found are stored beside the seeds by hand, as found_<what>.bin.
"""
import argparse
import pathlib
import sys

import cluster_seeds
import config_seeds
import frame_seeds
import http_seeds
import line_seeds
import link_seeds
import resp_seeds
import store_seeds

FOLDER = pathlib.Path(__file__).resolve().parent / "corpus"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true",
                        help="change nothing, and fail unless the seeds are up to date")
    checks = parser.parse_args().check
    for target, seeds in (("cluster", cluster_seeds.messages()),
                          ("config", config_seeds.configurations()),
                          ("frame", frame_seeds.frames()), ("lines", line_seeds.lines()),
                          ("http", http_seeds.streams()),
                          ("link", link_seeds.links()), ("resp", resp_seeds.streams()),
                          ("commands", resp_seeds.requests()), ("store", store_seeds.stores())):
        folder = FOLDER / target
        stored = [path for path in folder.glob("*.bin") if not path.name.startswith("found_")]
        if checks:
            if {path.stem: path.read_bytes() for path in stored} != seeds:
                sys.exit(f"the seeds of {target} are outdated; run test/fuzz/corpus.py")
            continue
        folder.mkdir(parents=True, exist_ok=True)
        for old in stored:
            old.unlink()
        for name, content in seeds.items():
            (folder / f"{name}.bin").write_bytes(content)
        sizes = [path.stat().st_size for path in folder.glob("*.bin")]
        print(f"{target}: {len(sizes)} inputs, {sum(sizes)} bytes")


if __name__ == "__main__":
    main()
