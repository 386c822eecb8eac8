"""The JavaScript library and its starters."""
import shutil

import pytest
import support
from support import ROOT
from support.javascript import PACKAGES, TSC, run

pytestmark = pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
needs_packages = pytest.mark.skipif(not PACKAGES.is_dir(),
                                    reason="needs the packages of .ci/package.json")
# Projects of earlier releases have the older ones.
COMPILERS = ["typescript-oldest", "typescript", "typescript-latest"]


@pytest.fixture
def project(tmp_path):
    assert "node --test" in run(tmp_path, support.OVID, "new", "bank", "--js")
    return tmp_path / "bank"


@pytest.mark.parametrize("subject", ["caches", "library", "outside", "tables", "values",
                                     "workflows"])
def test_the_unit_tests_of_the_library(subject):
    run(ROOT, "node", f"test/system/sdk/javascript/{subject}.test.mjs")


@needs_packages
def test_the_schemas_of_zod():
    run(ROOT, "node", "test/system/sdk/javascript/zod.test.mjs")


@needs_packages
@pytest.mark.parametrize("compiler", COMPILERS)
def test_each_compiler_accepts_and_rejects_the_same_types(tmp_path, compiler):
    run(tmp_path, PACKAGES / compiler / "bin/tsc", "--strict", "--noEmit", "--target", "es2022",
        "--module", "node16", *ROOT.glob("test/system/sdk/javascript/*types.mts"))


def test_a_double_charge_is_found(tmp_path):
    service = tmp_path / "billing.toml"
    service.write_text('name = "s"\nboxes.a = "127.0.0.1:5401"\nagents.billing.type = '
                       f'"worker:{ROOT}/test/system/sdk/javascript/billing.mjs"\n')
    search = (support.OVID, "explore", service, "--exhaustive", "--calls", "2")
    run(tmp_path, *search)
    for bug in ("key of the attempt", "key of the amount"):
        found = run(tmp_path, "env", f"BUG={bug}", *search, status=1)
        assert "the bank has moved" in found and "FakeBank" in found


def test_the_trip_keeps_its_seats_and_charges_exact(tmp_path):
    shutil.copytree(ROOT / "examples/trip/js", tmp_path, dirs_exist_ok=True)
    search = (support.OVID, "explore", "trip.toml", "--exhaustive", "--calls", "2")
    run(tmp_path, *search)
    program = tmp_path / "trip.mjs"
    program.write_text(program.read_text().replace("await this.run(refund, this.key);", ""))
    assert "seatsAndChargesAreExact" in run(tmp_path, *search, status=1)


def test_a_new_project_passes_its_tests(project):
    library, installed = ROOT / "src/sdk/js", project / "node_modules/ovid-agents"
    for name in (path.relative_to(library) for path in library.rglob("*.m?s")):
        assert not (installed / name).is_symlink()
        assert (installed / name).read_text() == (library / name).read_text()
    assert "crashes and partitions" in run(project, "node", "--test")


def test_a_failed_test_of_a_new_project_shows_no_frames_of_node(project):
    entities = project / "entities.mjs"
    entities.write_text(entities.read_text().replace("this.cents += cents", "this.cents += 1"))
    output = run(project, "node", "--test", "--test-name-pattern=every order", status=1)
    assert "counterexample" in output and "bank.test.mjs:" in output
    assert "node:internal" not in output and "ERR_ASSERTION" not in output


def test_a_fresh_clone_is_told_to_install_its_packages(project):
    check = (support.OVID, "check", "bank.toml")
    modules = (project / "node_modules").rename(project.parent / "aside")
    advice = f"ovid-agents is not installed, so run `npm install` in {project.resolve()}"
    assert advice in run(project, *check, status=1)
    (project / "bank.mjs").write_text('throw new Error("another cause");')
    assert "another cause" in run(project, *check, status=1)
    modules.rename(project.parent / "node_modules")  # A workspace installs packages at its root.
    assert "npm install" not in run(project, *check, status=1)


def test_the_compiler_must_be_installed_before_the_build(tmp_path):
    run(tmp_path, support.OVID, "new", "bank", "--ts")
    check = (support.OVID, "check", "bank/bank.toml")
    for name in "@types/node", "typescript":
        assert f"{name} is not installed, so run `npm install`" in run(tmp_path, *check, status=1)
        (tmp_path / "bank/node_modules" / name).mkdir(parents=True)
    assert "build it first, with `npx tsc`" in run(tmp_path, *check, status=1)


@needs_packages
def test_a_new_project_in_typescript_passes_its_tests_and_is_deployed(tmp_path):
    """The linters' compiler and types stand in for `npm install`."""
    assert "npm test" in run(tmp_path, support.OVID, "new", "bank", "--ts")
    project = tmp_path / "bank"
    assert "`npx tsc`" in run(project, support.OVID, "check", "bank.toml", status=1)
    (project / "node_modules/@types").symlink_to(PACKAGES / "@types")
    (project / "node_modules/.bin").symlink_to(TSC.parent)
    assert "pass 5" in run(project, "npm", "--no-update-notifier", "test")
    assert "class Account" in (project / "dist/entities.d.ts").read_text()
    run(project, support.OVID, "deploy", "bank.toml", "--to", "systemd", "-o", "../out")
    shutil.rmtree(project)
    assert (tmp_path / "out/a/etc/package.json").exists()  # Node.js reads its "type".
    run(tmp_path, support.OVID, "check", "out/a/etc/service.toml")


@needs_packages
@pytest.mark.parametrize("compiler", COMPILERS)
def test_an_await_names_its_line_in_typescript(project, compiler):
    (project / "tsconfig.json").unlink()
    (project / "nap.mts").write_text("""import * as ovid from "ovid-agents";
        interface Erased {
        }
        class Nap extends ovid.Workflow { async take() { await this.sleep(5); } }
        const nap = new ovid.Sandbox(Nap, "k");
        await nap.call.take();
        console.log(nap.awaited);""")
    run(project, PACKAGES / compiler / "bin/tsc", "--target", "es2022", "--module", "node16",
        "--skipLibCheck", "--inlineSourceMap", "nap.mts")
    assert run(project, "node", "nap.mjs") == "5 s (nap.mts:4)\n"


@pytest.mark.parametrize("mistake, message", [
    ("this.cents -= 1", "moneyIsConserved"),
    ("this.cents = /a/", "Account.cents is an instance of RegExp"),
    ("this.cents -= cents; this.after(Math.random(), this.receive, 0)", "determin")])
def test_a_mistake_in_a_new_project_is_found(project, mistake, message):
    program = project / "entities.mjs"
    program.write_text(program.read_text().replace("this.cents -= cents", mistake))
    assert message in run(project, support.OVID, "explore", "bank.toml", "--exhaustive",
                          "--calls", "3", status=1)
