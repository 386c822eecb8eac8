"""The JavaScript library as a package, and several copies of it in one process."""
import json
import re
import shutil

import pytest
import support
from support import ROOT, TIMEOUT
from support.javascript import PACKAGES, TSC, one_box, run

pytestmark = pytest.mark.skipif(not shutil.which("npm"), reason="npm is not installed")
needs_http = pytest.mark.skipif(not support.has_feature("http"), reason="needs the HTTP gateway")
LIBRARY = ROOT / "src/sdk/js"


def npm(directory, *args):
    return run(directory, "npm", "--offline", "--no-audit", "--no-update-notifier", "--cache",
               directory.parent / "cache", *args)


def files_of(directory):
    return {path.relative_to(directory): path.read_bytes()
            for path in directory.rglob("*") if path.is_file()}


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    """A new project, `bank`, and beside it `backend`, which has installed what npm has packed."""
    directory = tmp_path_factory.mktemp("installed")
    run(directory, support.OVID, "new", "bank", "--js")
    backend = directory / "backend"
    backend.mkdir()
    (backend / "package.json").write_text("{}")
    npm(backend, "pack", LIBRARY)
    npm(backend, "install", *backend.glob("*.tgz"))
    return directory


@pytest.fixture
def backend(installed, tmp_path):
    return shutil.copytree(installed, tmp_path, dirs_exist_ok=True) / "backend"


@pytest.fixture
def bank(backend):
    return backend.with_name("bank")


def test_the_package_has_the_version_of_ovid():
    version = re.search(r"\bversion: '(.*)'", (ROOT / "meson.build").read_text())[1]
    assert json.loads((LIBRARY / "package.json").read_text())["version"] == version


def test_the_import_fails_on_a_node_that_cannot_decode_long_numbers():
    output = run(LIBRARY, "node", "-e", 'delete JSON.rawJSON; import("./ovid.mjs")', status=1)
    assert "requires Node.js 26; this is v" in output


def test_a_fresh_checkout_installs_the_files_that_npm_packs(backend, bank):
    shutil.rmtree(bank / "node_modules")
    npm(bank, "install")
    package = "node_modules/ovid-agents"
    assert files_of(bank / package) == files_of(backend / package)
    run(bank, support.OVID, "check", "bank.toml")


def test_several_copies_in_one_process(backend, tmp_path):
    released = tmp_path / "released"
    shutil.unpack_archive(ROOT / "test/compat/e00cf7eb/application-js.tar.xz", released)
    run(ROOT, "node", "test/system/sdk/javascript/copies.test.mjs",
        backend / "node_modules/ovid-agents/ovid.mjs", released / "ovid.mjs")


@needs_http
def test_a_back_end_calls_with_the_classes_of_another_copy(backend, bank):
    (backend / "main.cjs").write_text("""(async () => {
        const assert = require("node:assert/strict");
        const ovid = require("ovid-agents");
        const { Account } = await import("../bank/entities.mjs");
        Object.defineProperty(Account, "name", { value: "e" }); // A minifier does so.
        const client = ovid.connect("127.0.0.1:8081");
        await client.call(Account, "k").deposit(5);
        await assert.rejects(client.call(Account, "k").deposit(0), ovid.Refused);
        await assert.rejects(client.call(class t extends Account {}, "k").balance(), /servedAs/);
        for await (const cents of client.stream(Account, "k").balance()) return console.log(cents);
      })();""")
    with one_box(bank / "bank.mjs") as service:
        service.start_all()
        assert run(backend, "node", "main.cjs") == "5\n"


@needs_http
def test_a_refusal_of_another_copy_ends_a_task(backend, bank):
    (backend / "cards.mjs").write_text("""import { Refused } from "ovid-agents";
        export class Declined extends Refused {}""")
    (bank / "bank.mjs").write_text("""import * as ovid from "ovid-agents";
        import { Declined } from "../backend/cards.mjs";
        let attempts = 0;
        const charge = ovid.task({ run() { throw new Declined(++attempts); }, timeout: 60 });
        export class Order extends ovid.Workflow {
          static api = { place: ovid.public().returns(ovid.string) };
          async place() {
            try { await this.run(charge); }
            catch (error) { return `${error instanceof Declined} ${error.message}`; }
          }
        }
        ovid.serve(import.meta.url, { entities: { Order }, tasks: { charge } });""")
    (backend / "main.mjs").write_text("""import { connect } from "ovid-agents";
        import { Order } from "../bank/bank.mjs";
        const wait = Number(process.argv[2]);
        const order = connect("127.0.0.1:8081").startAndWait(Order, "k", { wait });
        console.log((await order.place()).result());""")
    with one_box(bank / "bank.mjs") as service:
        service.start_all()
        assert run(backend, "node", "main.mjs", str(TIMEOUT)) == "true 1\n"


def test_serve_rejects_another_name_than_clients_would_send(bank):
    module = bank / "entities.mjs"
    module.write_text(module.read_text().replace('"Account"', '"Wallet"'))
    assert "Account.servedAs is 'Wallet'" in run(bank, support.OVID, "check", "bank.toml", status=1)


@pytest.mark.skipif(not PACKAGES.is_dir(), reason="needs the packages of .ci/package.json")
@pytest.mark.parametrize("module, resolution", [("nodenext", "nodenext"), ("esnext", "bundler")])
def test_tsc_checks_and_declares_a_back_end(backend, bank, module, resolution):
    # tsc would merge two copies of the same version.
    manifest = bank / "node_modules/ovid-agents/package.json"
    manifest.write_text(json.dumps(json.loads(manifest.read_text()) | {"version": "99.0.0"}))
    shutil.copy(ROOT / "examples/starter/ts/src/entities.ts", bank / "entities.mts")
    (backend / "main.mts").write_text("""import * as ovid from "ovid-agents";
        import { Account } from "../bank/entities.mjs";
        export const alice = ovid.connect("127.0.0.1:8081").call(Account, "alice");
        export const cents: number = await alice.balance();
        export const stubs = <C extends ovid.EntityClass>(to: ovid.Client, type: C) =>
          [to.call(type, "k"), to.stream(type, "k"), to.startAndWait(type, "k", { wait: 1 })];
        export const line = ovid.object({ at: ovid.optional(ovid.date) });
        // @ts-expect-error
        await alice.deposit("5");
        // @ts-expect-error
        await alice.receive(5);""")
    run(backend, TSC, "--strict", "--declaration", "--outDir", "out", "--lib", "es2026",
        "--module", module, "--moduleResolution", resolution, "main.mts")
