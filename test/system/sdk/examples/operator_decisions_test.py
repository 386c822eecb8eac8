"""The workflow of docs/applications/operator-decisions.md runs on a box, in each language."""
import json
import re
import shutil
import subprocess

import pytest
from support import ROOT, manual, wait_until

PAGE = (ROOT / "docs/applications/operator-decisions.md").read_text()
BLOCKS = dict(re.findall(r"(?ms)^```(\w+)\n(.*?)^```", PAGE))

PYTHON = """import ovid
@ovid.task(timeout=60)
def charge(task: ovid.Task, order: str) -> str: return "receipt-" + order
@ovid.task(timeout=60)
def refund(task: ovid.Task, order: str) -> None: pass
@ovid.task(timeout=60)
def ship(task: ovid.Task, address: str) -> str:
    if "Nowhere" in address: raise ovid.Refused("no such street")
    return address
""" + BLOCKS["python"]

GO = """package main
import ("context"; "ovid"; "strings"; "time")
func pay(_ context.Context, _ ovid.Attempt, p Payment) (string, error) {
    return "receipt-" + p.Order, nil
}
var charge = &ovid.Task[Payment, string]{Name: "charge", Timeout: time.Minute, Func: pay}
var refund = &ovid.Task[Payment, string]{Name: "refund", Timeout: time.Minute, Func: pay}
var ship = &ovid.Task[Destination, string]{Name: "ship", Timeout: time.Minute,
    Func: func(_ context.Context, _ ovid.Attempt, to Destination) (string, error) {
        if strings.Contains(to.Address, "Nowhere") { return "", ovid.Refused("no such street") }
        return to.Address, nil
    }}
func main() {
    (&ovid.App{Entities: []ovid.Entity{orders}, Tasks: []ovid.AnyTask{charge, refund, ship}}).Main()
}
""" + BLOCKS["go"]

JS = """import * as ovid from "ovid-agents";
const charge = ovid.task({ timeout: 60, run: async (task, order) => `receipt-${order}` });
const refund = ovid.task({ timeout: 60, run: async (task, order) => null });
const ship = ovid.task({ timeout: 60, run: async (task, address) => {
  if (address.includes("Nowhere")) throw new ovid.Refused("no such street");
  return address;
} });
""" + BLOCKS["js"] + """
ovid.serve(import.meta.url, { entities: { Order }, tasks: { charge, refund, ship } });
"""


def install(directory, tool):
    """Returns the type of the agent."""
    if tool == "python":
        (directory / "orders.py").write_text(PYTHON)
        return "python:orders"
    if tool == "node":
        (directory / "orders.mjs").write_text(JS)
        shutil.copytree(ROOT / "src/sdk/js", directory / "node_modules/ovid-agents")
        return "worker:orders.mjs"
    (directory / "main.go").write_text(GO)
    (directory / "go.mod").write_text(
        f'module orders\ngo 1.19\nrequire ovid v0.0.0\nreplace ovid => "{ROOT}/src/sdk/go/ovid"\n')
    subprocess.run(["go", "build", "-trimpath", "-buildvcs=false"], cwd=directory, check=True)
    return "worker:./orders"


@pytest.mark.parametrize("tool", ["python", "go", "node"])
def test_a_refused_order_is_redirected_or_refunded_and_charged_once(service, tool):
    if not shutil.which(tool):
        pytest.skip(f"{tool} is not installed")
    service.configure({"name": "shop", "boxes": {"a": "127.0.0.1:5401"},
                       "agents": {"shop": {"type": install(service.directory, tool)}}})
    shutil.copy(service.directory / service.file, service.directory / "shop.toml")
    service.start_all()

    def call(path, **arguments):
        return service.run("call", service.file, "shop", "Order/" + path, json.dumps(arguments))

    def reaches(key, outcome, steps):
        def progress():
            workflow = json.loads(service.check("entities", service.file, "shop", "show",
                                                f"Order/{key}", "--json"))["workflow"]
            return workflow["outcome"], [each["name"] for each in workflow["journal"]]

        wait_until(lambda: progress() == (outcome, steps.split()), steps)

    assert "needs no decision" in call("17/redirect", address="early").stderr
    call("17/place", address="1 Nowhere Lane")
    reaches(17, None, "charge ship redirect")
    with manual.Shell("bash", service.directory) as shell:
        shell.follow(BLOCKS["console"])
    reaches(17, "completed", "charge ship redirect ship")
    assert json.loads(call("17/result").stdout) == "1 Main Street"

    call("18/place", address="1 Nowhere Lane")
    reaches(18, None, "charge ship redirect")
    call("18/redirect", address="2 Nowhere Lane")
    reaches(18, None, "charge ship redirect ship redirect")
    call("18/cancel")
    reaches(18, "cancelled", "charge ship redirect ship redirect refund")
