"""The page of `ovid status --serve`, in Chromium, on real boxes."""
import json
import pathlib
import re
import signal
import urllib.parse

import ovid
import pytest
import support
from support import wait_until
from support.configurations import store_service
from support.status_page import MARKUP, click, photograph, serve, shows
from support.stepper import request

ENTER = "\ue007"
SCROLL_BAR_WIDTH = 15  # The browser of the tests hides those of the page and of the groups.
# Replaces the grid on the page by one of 48 boxes and 240 groups, of which one has no leader.
ENLARGE = """
  const {view} = shown, [box] = view.boxes, [group] = view.groups;
  view.boxes = Array.from({length: 48}, (_, at) => ({...box, name: `box${at}`}));
  view.groups = Array.from({length: 240}, (_, at) => ({...group, name: `kv/shard${at}`,
    leader: at === 230 ? null : `box${at % 48}`,
    replicas: group.replicas.map((each, rank) => ({...each, box: `box${(at + rank) % 48}`}))}));
  showView(view);
"""


@pytest.fixture(autouse=True)
def has_server():
    if not support.has_feature("stepper"):
        pytest.skip("built without cpp-httplib")


def news(address, seen=0):
    return json.loads(request(address, "/status", str(seen))[1])


def next_view(address):
    """The result of the first survey that certainly begins after this call."""
    wanted = news(address)["surveys"] + 2
    wait_until(lambda: news(address)["surveys"] >= wanted, "a survey")
    return news(address)["view"]


def measured(address, kind):
    """The number of requests that the rates add up to."""
    samples = news(address)["samples"]
    rates = [(sample["agents"]["kv"][kind], sample["time"] - before["time"])
             for before, sample in zip(samples, samples[1:]) if sample["agents"]]
    assert all(rate >= 0 for rate, _ in rates)
    return sum(rate * seconds for rate, seconds in rates)


def test_ovid_run_is_advised_only_where_it_finds_the_data(service):
    def remedies():
        return "".join(each["remedy"] for each in next_view(address)["findings"])

    service.configure(store_service())
    service.start_all()
    address = serve(service)
    service.kill("c")
    assert f"ovid run {service.file} c" in remedies()
    service.data("c").rename(service.directory / "elsewhere")
    advice = remedies()
    assert f"systemctl start ovid@{service.settings()['name']}-c`" in advice
    assert "ovid run" not in advice


def test_the_server_answers_only_its_page_and_needs_no_grid(service):
    service.configure(store_service())
    for options in ["--port", "7000"], ["--serve", "--json"], ["--serve", "--box", "a"]:
        assert service.run("status", service.file, *options).returncode == 2
    address = serve(service, "--port", "7000")
    status, text, headers = request(address, "/")
    assert status == 200 and address.partition("#")[2] not in text
    assert "default-src 'none'" in headers["Content-Security-Policy"]
    assert request(address, "/", Host="site.invalid")[0] == 403
    assert request(address, "/status", "0", Origin="http://site.invalid")[0] == 403
    assert request(address, "/status", "0", **{"X-Ovid-Token": ""})[0] == 403
    assert request(address, "/status")[0] == 404
    for body in "", "[]", '{"agent": 1}', '{"agent": "kv"}', '{"agent": "kv", "subject": "A/b"}':
        assert request(address, "/show", body)[0] == request(address, "/keys", body)[0] == 400
    assert news(address, 10 ** 9)["samples"] == []
    assert next_view(address)["problems"] == service.status()["problems"] != []
    second = service.run("status", service.file, "--serve", "--port", "7000")
    assert second.returncode == 1 and "cannot listen" in second.stderr
    server = service.processes["page"]
    service.stop("page", how=signal.SIGINT)
    assert server.returncode == 0


def test_the_rate_of_reads_counts_each_command_of_a_pipeline(service):
    service.configure(store_service())
    service.start_all()
    address = serve(service)
    next_view(address)
    for box in "ab":
        assert service.redis(box).pipeline([("get", "k")] * 1000) == [None] * 1000
    next_view(address)
    assert measured(address, "reads") == pytest.approx(2000, rel=0.25)


def test_reads_that_are_repeated_singly_count_once(service):
    service.configure(store_service())
    service.start_all()
    client, large = service.redis("a"), "x" * 600_000
    client.pipeline([("set", "large", large)])
    client.pipeline([("get", "k")] * 1000)  # Short replies let the gateway join further reads.
    address = serve(service)
    next_view(address)
    assert all(client.pipeline([("get", "k")] * 58 + [("get", "large")] * 2)[58:])
    next_view(address)
    assert measured(address, "reads") == pytest.approx(60, rel=0.25)


def check_a_large_grid(page):
    """The page must have lost contact, or a survey would replace the grid."""
    page.run(ENLARGE)
    for width in 400, 1280 - 2 * SCROLL_BAR_WIDTH:
        page.emulate(width, 900, "dark")
        page.run("showRates()")
        assert page.run("return document.documentElement.scrollWidth") <= width
    assert page.run("const all = byId('groups'); return all.scrollWidth <= all.clientWidth")
    assert "kv/shard230" in page.run("return document.querySelector('#groups tbody tr').innerText")
    assert "40 more groups" in page.text("groups")
    photograph(page, "large")
    page.run("byId('filter').focus()")
    page.press("box7")
    assert page.run("return document.querySelectorAll('#groups tbody tr').length") == 15


@pytest.mark.nightly
def test_the_page_follows_a_store_through_failures(service, page):
    service.configure(store_service())
    service.start_all()
    address = serve(service)
    page.visit(address)
    shows(page, "verdict", "Healthy")
    assert page.run("return document.querySelector('main').innerText").startswith("Boxes up")
    photograph(page, "store")
    page.wait(lambda: page.text("groups").count("★ leader") == 2)
    client = service.redis("a")

    def is_measured():
        client.pipeline([("set", "k", "v")] * 300)
        client.pipeline([("get", "k")] * 100)
        sent.append(True)
        next_view(address)
        return measured(address, "writes") > 0 and measured(address, "reads") > 0

    sent = []
    wait_until(is_measured, "rates")
    leader = wait_until(lambda: next((each["leader"] for each in service.status()["groups"]
                                      if each["agent"] == "kv"), None), "a leader")
    service.kill(leader)
    assert not next(box["up"] for box in next_view(address)["boxes"] if box["name"] == leader)
    shows(page, "findings", f"box {leader}: connection refused")
    shows(page, "verdict", "Degraded")
    remedy = f"ovid run {service.file} {leader}"
    shows(page, "findings", remedy)
    page.run("""getSelection().selectAllChildren([...document.querySelectorAll("#findings code")]
                  .find((each) => each.innerText.endsWith(arguments[0])))""", remedy)
    frozen = "b" if leader == "a" else "a"
    service.processes[frozen].send_signal(signal.SIGSTOP)
    shows(page, "findings", f"box {frozen}: no ")
    shows(page, "groups", "no leader")
    shows(page, "verdict", "✕ Down, ")
    assert page.run("return `${getSelection()}`").endswith(remedy)
    photograph(page, "outage")
    service.processes[frozen].send_signal(signal.SIGCONT)
    service.start_all()
    shows(page, "verdict", "Healthy")

    service.kill("a", "b", "c")
    shows(page, "verdict", "Down or unreachable")
    service.start_all()
    shows(page, "verdict", "Healthy")
    next_view(address)
    # Neither a new leader nor a replayed log has counted a request again.
    assert measured(address, "writes") < 310 * len(sent)
    assert measured(address, "reads") < 110 * len(sent)
    page.visit("about:blank")
    page.visit(address)
    shows(page, "verdict", "Healthy")
    assert page.run("return document.querySelectorAll('#chart .outage').length") > 0
    assert page.errors() == []

    service.processes["page"].send_signal(signal.SIGSTOP)
    shows(page, "contact", "Lost contact")
    assert "Healthy" not in page.text("verdict")
    service.processes["page"].send_signal(signal.SIGCONT)
    shows(page, "verdict", "Healthy")
    service.kill("page")
    shows(page, "contact", "Lost contact")
    check_a_large_grid(page)


@pytest.mark.nightly
def test_the_page_follows_a_change_of_plain_agents(service, page):
    service.define("counters.Counters")
    service.start_all()
    page.visit(serve(service))
    shows(page, "groups", "it")
    settings = service.settings()
    service.configure("[boxes")
    shows(page, "findings", "the file has become unusable")
    settings["boxes"]["d"] = "127.0.0.1:5404"
    settings["agents"]["it"]["shards"] = 2
    service.configure(settings)
    shows(page, "findings", "this file differs")
    service.spawn("apply", "apply", service.file, "--yes")
    shows(page, "change", "box d")
    assert "Prepare" in page.run("return document.querySelector('[aria-current]').innerText")
    photograph(page, "change")
    service.start("d")
    shows(page, "groups", "it/shard2")
    page.wait(lambda: page.text("change") == page.text("findings") == "")
    shows(page, "summary", "4 of 4")


def check_failing_calls(service, page):
    with ovid.Client(str(service.directory / service.file)) as client:
        for key in range(70):
            client.application("it").call_by_name("Mailbox", f"k{key}", "remind", seconds=999,
                                                  text="")
        for key in range(6):
            with pytest.raises(ovid.HandlerFailed):
                client.application("it").call_by_name("Mailbox", f"k{key}", "crash")
    shows(page, "verdict", "Degraded, 1 problem")
    shows(page, "findings", "Mailbox.crash of it keeps failing")
    shows(page, "methods", f"RuntimeError: {MARKUP}")
    assert "Refused or invalid" in page.text("methods")
    first = page.run("return document.querySelector('#methods tbody tr').innerText")
    assert re.match(r"Mailbox.crash ✕ failing\s+[\d.]+\s+✕ 100 %(\s+[\d.]+ m?s){2}\s+6\s+0\s+6\s",
                    first)


def check_the_list_of_entities(page):
    def names():
        return page.run("return [...document.querySelectorAll('#found li')]"
                        ".map((each) => each.innerText)")

    page.run("byId('type').value = 'Mailbox'; byId('type').dispatchEvent(new Event('change'))")
    shows(page, "found", "1 to 60 of 72")
    listed = names()
    photograph(page, "entities")
    click(page, "#next")
    shows(page, "found", "61 to 72 of 72")
    assert sorted(listed + names()) == sorted(
        f"Mailbox/{key}" for key in [MARKUP, "other", *(f"k{each}" for each in range(70))])
    click(page, "#previous")
    shows(page, "found", "1 to 60 of 72")
    click(page, "#found li .link")
    shows(page, "found", '"sent bad"')
    assert page.run("return document.querySelectorAll('img, #found b, #methods b').length") == 0


def test_an_application_shows_its_work_and_its_text_stays_text(service, page):
    source = pathlib.Path(__file__).with_name("mailboxes.py").read_text()
    (service.directory / "mailboxes.py").write_text(
        source.replace("a bad letter", MARKUP).replace("boom", MARKUP))
    service.configure({**store_service(), "gateways": {},
                       "agents": {"it": {"type": "python:mailboxes", "replicas": 3, "shards": 2}}})
    service.check("keys", service.file)
    service.check("keys", service.file, "--observer", "wall")
    service.start_all()
    entity = "Mailbox/" + urllib.parse.quote(MARKUP, safe="")
    for method, arguments in [("post", {"to": MARKUP, "text": "bad"}),
                              ("measure", {"path": MARKUP}),
                              ("post", {"to": "other", "text": MARKUP})]:
        service.check("call", service.file, "it", f"{entity}/{method}", json.dumps(arguments))
    address = serve(service)
    page.visit(address)
    shows(page, "findings", "it has 1 parked event")
    shows(page, "work", "▲ 1")
    click(page, "#tasks")
    shows(page, "found", "wait_for")
    click(page, "#parked")
    shows(page, "found", f"{MARKUP} (mailboxes.py")
    click(page, "#found .link")
    shows(page, "found", f'"sent {MARKUP}"')
    assert f"Mailbox/{MARKUP}" in page.text("found") and "Open tasks: 1" in page.text("found")
    assert page.run("return document.querySelectorAll('img, #found b').length") == 0
    photograph(page, "application")

    page.run("byId('entity').select()")
    page.press("Mailbox/no")
    seen = page.run("return shown.surveys")
    page.wait(lambda: page.run("return shown.surveys") > seen)
    page.press("body" + ENTER)
    shows(page, "found", "Mailbox/nobody does not exist")
    assert page.run("return indented('{\"n\":[9007199254740993],\"s\":\"a, \\\\\"{\"}')") == \
        '{\n  "n": [\n    9007199254740993\n  ],\n  "s": "a, \\"{"\n}'

    change = json.dumps({"agent": "it", "subject": entity, "action": "drop", "all": True})
    assert [request(address, path, change)[0] for path in ("/drop", "/retry", "/parked")] == \
        [404, 404, 200]
    assert len(json.loads(service.check("entities", service.file, "it", "parked", "--json"))) == 1

    check_failing_calls(service, page)
    check_the_list_of_entities(page)
    assert json.loads(request(address, "/keys", '{"agent": "it", "type": "Other"}')[1]) == \
        {"entities": [], "cursor": None}

    key = next(service.directory.glob("*.keys/observer*.key_secret"))
    address = serve(service, "--key", str(key), name="observer")
    page.visit(address)
    shows(page, "applications", "may not look up entities")
    shows(page, "work", "▲ 1")
    shows(page, "methods", "Mailbox.crash")
    for path in "/show", "/keys":
        assert "requires an operator key" in request(address, path, change)[1]
