"""The command line leads a newcomer to workflows: AGENT is optional, and notes say what to run."""
import json
import re
import shlex

from support import PATIENCE, wait_until

ORDERS = """import ovid

@ovid.task(timeout=60)
def charge(task: ovid.Task) -> None:
    raise ConnectionError("no route")

class Account(ovid.Entity):
    cents: int = 0

    @ovid.public
    def deposit(self, cents: int) -> None:
        self.cents += cents

    @ovid.query
    def balance(self) -> int:
        return self.cents

    def crash(self) -> None:
        raise ValueError("of the receiver")

class Order(ovid.Workflow):
    @ovid.public
    async def place(self, fate: str) -> str:
        await self.sleep(3600 if fate == "wait" else 0.01)
        if fate == "refuse":
            raise ovid.Refused("sold out")
        if fate == "call":
            await self.call(Account.crash, self.key)
        if fate == "task":
            await self.run(charge)
        return {"succeed": "done"}[fate]

class Quote(ovid.Workflow):
    @ovid.public
    async def offer(self) -> None:
        pass
"""
ECHO = """import ovid
class Echo(ovid.Agent):
    pass
"""
TYPES = {"application": "python:orders", "agent": "python:echo.Echo", "store": "kvs"}


def configure(service, **agents):
    (service.directory / "orders.py").write_text(ORDERS)
    (service.directory / "echo.py").write_text(ECHO)
    service.configure({"name": "shop", "boxes": {"a": "127.0.0.1:5401"},
                       "agents": {name: {"type": TYPES[kind]} for name, kind in agents.items()}})

    def run(line, status=0):
        command, *words = shlex.split(line)
        result = service.run(command, service.file, *words)
        assert result.returncode == status, result
        return result

    return run


def test_the_only_application_needs_no_name(service):
    run = configure(service, ledger="application", echo="agent", kv="store")
    assert "expected echo or ledger" in run("entities keys", 2).stderr  # Only a box can tell.
    service.start_all()
    run("""call Account/alice/deposit '{"cents": 7}'""")
    assert run("call Account/alice/balance").stdout == "7\n"
    for action in "keys", "keys Account", "show Account/alice --json", "--json workflows":
        assert run(f"entities {action}").stdout == run(f"entities ledger {action}").stdout != ""


def test_a_missing_argument_is_called_by_its_name(service):
    run = configure(service, east="application", west="application", kv="store")
    service.start_all()
    for line, error in {
            "call Account/alice/balance": "AGENT is required after FILE; expected east or west;",
            "entities show Account/alice": "AGENT is required after FILE; expected east or west;",
            "call 'get colour'": "expected east or kv or west, and then TEXT",
            "backup -o copy": "expected east or kv or west",
            "restore copy": "expected east or kv or west",
            "restore": "expected east or kv or west",
            "resume": "expected east or kv or west",
            "call Account/alice/balance --wait": "--wait needs a value, 0..86400: seconds to wait",
            "call Account/alice/balance --box=": "--box needs a value, BOX: call through",
            "status --box --probe ready": "--box needs a value, BOX:",
            "status --box= --probe ready": "--box needs a value, BOX:",
            "backup kv -o": "-o needs a value, BACKUP: backup file",
            "restore kv": "a source is required",
            "call": "TEXT is required", "call kv": "TEXT is required",
            "entities": "ACTION is required", "entities east": "ACTION is required",
            "entities list": "unknown action `list`; expected one of workflows, show,",
            "entities shwo Order/1": "unknown action `shwo` (did you mean show?)",
            "entities east shwo": "unknown action `shwo` (did you mean show?)",
            "entities east shwo Order/1": "unknown action `shwo`"}.items():
        assert error in run(line, 2).stderr, line
    for line in "entities workflows", "entities show Order/1", "call Account/alice/balance":
        result = service.run(*line.split())
        assert result.returncode == 2 and "FILE comes first" in result.stderr, result
    assert run("call kv ''").stdout
    assert "no application" in configure(service, kv="store")("entities keys", 2).stderr


def test_an_agent_may_have_the_name_of_an_action(service):
    run = configure(service, tasks="application")
    service.start_all()
    run("""call tasks Account/alice/deposit '{"cents": 7}'""")
    assert run("entities tasks keys").stdout == run("entities keys").stdout == "Account/alice\n"
    assert run("entities tasks tasks").stdout == ""
    assert "ACTION is required" in run("entities tasks", 2).stderr
    assert "unknown action `kyes`" in run("entities tasks kyes", 2).stderr


def test_a_start_says_how_to_wait_for_the_end(service):
    run = configure(service, shop="application")
    service.start_all()
    started = run(f"""call "Order/it's/place" '{{"fate": "succeed"}}' --wait {PATIENCE}""")
    assert started.stdout == "null\n"
    _, *advice = shlex.split(re.fullmatch(r"note: .* run `(.*)`\n", started.stderr)[1])
    assert service.check(*advice) == '"done"\n'
    for line in ("call Quote/1/offer", f"call Quote/1/result --wait {PATIENCE}",
                 """call Account/alice/deposit '{"cents": 7}' --wait 5"""):
        result = run(line)
        assert (result.stdout, result.stderr) == ("null\n", "")


def test_a_search_for_failures_mentions_the_stuck_workflows(service):
    def place(fate):
        run(f"call Order/{fate}/place '{json.dumps({'fate': fate})}'")

    def note(words):
        return run(f"entities workflows {words}").stderr

    run = configure(service, shop="application")
    service.start_all()
    for fate in "wait", "succeed", "refuse":
        place(fate)
    run(f"call Order/refuse/result --wait {PATIENCE}", 4)
    assert note("--status failed") == ""

    place("throw")
    wait_until(lambda: "1 open workflow is stuck" in note("--status failed"), "the note")
    _, *advice = shlex.split(re.search(r"`(.*)`", note("--status failed"))[1])
    assert re.search(r"Order/throw.*KeyError: 'throw' \(orders.py:\d+\)", service.check(*advice))
    place("call")
    wait_until(lambda: "2 open workflows are stuck" in note("Order --status refused"), "the call")
    place("task")
    wait_until(lambda: "1 open workflow is retrying" in note("--status failed"), "the task")

    lines = run("entities workflows").stdout
    for key, text in {"throw": "stuck: KeyError", "call": "stuck: ValueError",
                      "task": "waits for .*; retrying: ConnectionError"}.items():
        assert re.search(rf"(?m)^Order/{key}  {text}: .* \(orders.py:\d+\)$", lines), lines
    for status, keys in {"stuck": "call throw", "retrying": "task",
                         "stuck,open": "call task throw wait",
                         "retrying,failed": "refuse task"}.items():
        result = run(f"entities workflows --status {status} --json")
        assert sorted(each["entity"]["key"] for each in json.loads(result.stdout)) == keys.split()
        assert result.stderr == ""
    assert json.loads(run("entities workflows Order/wait --json").stdout)[0]["error"] is None
    listed = json.loads(run("entities workflows --status failed --json").stdout)
    assert [each["entity"]["key"] for each in listed] == ["refuse"]
    assert "1 open workflow is stuck" in note("Order/call --status failed")
    for words in "Quote --status failed", "Order/wait --status failed", "--status completed", "":
        assert note(words) == "", words
