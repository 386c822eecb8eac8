"""JavaScript's client against a real box, and the programs of docs/applications."""
import re
import shutil
import subprocess
import urllib.error
import urllib.request

import pytest
import support
from support import ROOT, TIMEOUT, wait_until
from support.javascript import PACKAGES, TSC, one_box, run
from support.manual import application_topics

pytestmark = pytest.mark.skipif(not shutil.which("node") or not support.has_feature("http"),
                                reason="needs node and the HTTP gateway")
MANUAL = "".join(application_topics().values())


def test_the_client(tmp_path):
    if not shutil.which("openssl"):
        pytest.skip("needs openssl")
    run(tmp_path, *"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
        "-keyout key -out cert -subj /CN=test -addext subjectAltName=IP:127.0.0.1".split())
    here = ROOT / "test/system/sdk/javascript"
    with one_box(here / "mirror.mjs") as service:
        service.start_all()
        run(tmp_path, "node", here / "client.test.mjs", "127.0.0.1:8081", str(TIMEOUT),
            "cert", "key")


def project_of_the_page(directory, language):
    """A block begins with the name of its file, or else continues the previous block."""
    if not PACKAGES.is_dir():
        pytest.skip("needs the packages of .ci/package.json")
    run(directory, support.OVID, "new", "bank", f"--{language}")
    project, files = directory / "bank", {}
    for package in "@types", "zod":
        (project / "node_modules" / package).symlink_to(PACKAGES / package)
    for block in re.findall(rf"(?ms)^```{language}\n(.*?)^```$", MANUAL):
        if '"openapi-fetch"' in block:  # This block needs generated types.
            continue
        if first := re.match(r"// (\S+\.(?:mjs|ts))\n", block):
            name = first[1]
        files[name] = files.get(name, "") + block
    for name, text in files.items():
        (project / name).write_text(text)
    return project, files


def promised_output(program):
    return "".join(f"{line}\n" for line in re.findall(r"// prints (.*)", program))


def first_event(url):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                url, timeout=TIMEOUT) as response:
            return response.readline()
    except urllib.error.URLError:
        return None


def test_the_javascript_of_the_manual_runs(tmp_path):
    project, files = project_of_the_page(tmp_path, "js")
    for name, text in files.items():
        if "ovid.serve(" in text:  # Such a program checks its classes, and then says what it is.
            assert "is an application for Ovid" in run(project, "node", name, status=2)
        elif "ovid.connect(" not in text:
            run(project, "node", name)
    (project / "all.mjs").write_text("""import * as ovid from "ovid-agents";
        import { Account } from "./entities.mjs";
        import { charge, Seats, Trip } from "./trip.mjs";
        ovid.serve(import.meta.url, { entities: { Account, Seats, Trip }, tasks: { charge } });""")
    with one_box(project / "all.mjs") as service:
        service.start_all()
        for name in "backend.mjs", "travel.mjs":
            assert run(project, "node", name) == promised_output(files[name])
        with subprocess.Popen(["node", "relay.mjs"], cwd=project) as relay:
            try:
                assert wait_until(lambda: first_event("http://127.0.0.1:3000"),
                                  "the relay").startswith(b"data: ")
            finally:
                relay.kill()


def test_the_typescript_of_the_manual_compiles_and_runs(tmp_path):
    project, files = project_of_the_page(tmp_path, "ts")
    run(project, TSC)
    with one_box(project / "dist/bank.js") as service:
        service.start_all()
        assert run(project, "node", "dist/backend.js") == promised_output(files["src/backend.ts"])
