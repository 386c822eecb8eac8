"""The HTTP gateway with real boxes and clients. The cases share a grid, and leave it healthy."""
import contextlib
import http.client
import http.server
import itertools
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest
import support
from support import LONG, ROOT, TIMEOUT, wait_until
from support.browser import Browser
from support.http_gateway import (JSON, NGINX_PORT, PORTS, TLS_PORT, Connection, apply, call,
                                  get_request, leader, needs, post_request, running_nginx)
from support.service import Service

HERE = pathlib.Path(__file__).parent
URL = f"http://127.0.0.1:{PORTS['a']}"


@pytest.fixture(scope="module")
def grid():
    if not support.has_feature("http"):
        pytest.skip("this build has no HTTP gateway")
    listen = {box: f"127.0.0.1:{port}" for box, port in PORTS.items()}
    with Service({"name": "test",
                  "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate(PORTS, 5401)},
                  "agents": {"it": {"type": "python:tallies", "replicas": 3}},
                  "gateways": {"web": {"protocol": "http", "to": "it", "listen": listen}}}) as made:
        shutil.copy(HERE / "tallies.py", made.directory)
        made.start_all()
        yield made


@pytest.fixture(autouse=True)
def logs(grid):
    """pytest shows this output if the case has failed."""
    yield
    for box in PORTS:
        print(*(f"{box} | {line[:300]}" for line in grid.log(box).splitlines()[-8:]), sep="\n")


def output_of(*command, **options):
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE,
                          timeout=5 * TIMEOUT, **options).stdout


def test_each_outcome_has_the_status_and_the_problem_type_of_the_manual(grid):
    manual = (ROOT / "docs/applications/http.md").read_text()
    assert call("/Tally/u/add", {"count": 2}, "k") == (200, 2)
    assert call("/Tally/u/add", {"count": 2}, "k", PORTS["c"]) == (200, 2)
    for expected, *request in [
        (202, "/Tally/u/total?at_least=3&wait=0.1"),
        (400, "/Tally/u/add", {"count": "1"}),
        (400, "/Tally/u/total?at_least=many"),
        (404, "/Tally/u/receive", {}),
        (404, "/Nothing/u/total"),
        (405, "/Tally/u/add?count=1"),
        (409, "/Tally/u/add", {"count": -1}),
        (422, "/Tally/u/add", {"count": 3}, "k"),
        (500, "/Tally/u/fail", {}),
    ]:
        status, problem = call(*request)
        assert status == problem["status"] == expected, request
        assert re.search(rf"\| {status} \| `{problem['type'].rpartition(':')[2]}`", manual), problem
    assert call("/Tally/u/total") == (200, 2)


def test_a_list_is_repeated_or_json(grid):
    lists = "/Mirror/m/lists?"
    assert call(lists) == (200, [])
    assert call(lists + "days=2030-01-02&colours=red&colours=blue") == \
        call(lists + 'days=["2030-01-02"]&colours=["red","blue"]') == \
        (200, ["2030-01-02", "RED", "BLUE"])
    assert call(lists + "days=2030-01-02&days=2030+1")[1]["detail"] == (
        "argument days of Mirror.lists: item 1: expected a date, which in JSON is a string such as "
        "'2030-01-02', not '2030 1'; days has a plus sign, which stands for a space in a URL; "
        "write %2B for the sign")


def test_ovid_call_reads_again_when_its_wait_ends_during_a_read(grid):
    grid.check("call", grid.file, "it", "Mirror/m/slowly", json.dumps({"due": time.time() + 0.5}),
               "--wait", "0.6")


def test_the_status_of_not_yet_changes_while_a_connection_is_open(grid):
    request = get_request("/Tally/never/total?at_least=1")
    with Connection("a", request) as client:
        assert client.reply()[0] == 202
        for status in 425, 202:
            apply(grid, lambda file: file["gateways"]["web"].update(not_yet_status=status))
            wait_until(lambda: client.socket.sendall(request) or client.reply()[0] == status,
                       f"the status {status}")


def test_a_traceback_is_in_the_log_and_not_in_the_reply(grid):
    for what, *request in ("method", "/Tally/t/fail", {}), ("query", "/Tally/t/fail_to_read"):
        status, problem = call(*request)
        assert status == 500 and not re.search("secret|tallies.py|Traceback", str(problem))
        wait_until(lambda: f'raise RuntimeError("a secret of the {what}")'
                   in "".join(map(grid.log, PORTS)), "the traceback")


@needs("curl")
def test_curl(grid):
    def curl(*arguments, **options):
        return output_of("curl", "--silent", "--show-error", *arguments, **options)

    add = URL + "/Tally/curl/add", "--json"
    assert curl(*add, '{"count": 1}') == "1\n"
    assert curl(*add, "@-", "-H", "Transfer-Encoding: chunked", input='{"count": 1}') == "2\n"
    assert curl(*add, '{"count": 1}', "-H", "Expect: 100-continue",
                "--expect100-timeout", str(10 * TIMEOUT), "--max-time", str(TIMEOUT)) == "3\n"
    total = URL + "/Tally/curl/total"
    assert curl(total, total, "-w", "%{num_connects}\n").split() == ["3", "1", "3", "0"]
    assert curl(total, "--http1.0") == curl(total, "--http2") == "3\n"
    assert "content-length: 2\n" in curl(total, "--head").lower()
    assert json.loads(curl(URL + "/Tally/curl/add", "-d", "count=1"))["status"] == 415


def test_requests(grid):
    requests = pytest.importorskip("requests")
    with requests.Session() as session:
        key = "a/b ?%+é"
        entity = f"{URL}/Tally/{urllib.parse.quote(key, safe='')}"
        assert session.get(entity + "/name", params={"times": 2}).json() == 2 * key
        assert session.post(entity + "/add", json={"count": 1}).json() == 1
        assert session.post(entity + "/add", iter([b'{"cou', b'nt": 1}']), headers=JSON).json() == 2
        assert session.post(entity + "/add", json={"count": "x" * 3_000_000}).status_code == 413
        assert session.head(entity + "/total").content == b""
        assert session.get(URL + "/Mirror/m/describe", params={
            "text": "1 + 1", "number": -2, "flag": "true", "day": "2030-01-02", "colour": "red",
            "row": "[1, 2]", "card": '{"number": "7"}', "note": "3"
        }).json() == "'1 + 1' -2 True 02.01. RED [1, 2] 7 '3'"


@needs("node")
def test_fetch_of_node(grid):
    command = "node", "--input-type=module", "-", URL, str(TIMEOUT)
    assert output_of(*command, input="""
        const entity = `${process.argv[2]}/Tally/${encodeURIComponent("node/é")}`;
        const waiting = fetch(`${entity}/total?at_least=20&wait=${process.argv[3]}`);
        const add = (key) => fetch(`${entity}/add`, {
          method: "POST", body: JSON.stringify({count: 1}),
          headers: {"Content-Type": "application/json", "Idempotency-Key": key},
        }).then((reply) => reply.json());
        const results = await Promise.all(Array.from({length: 40}, (_, i) => add(`k${i % 20}`)));
        console.log(new Set(results).size, Math.max(...results), await (await waiting).json());
    """) == "20 20 20\n"


@needs("go")
def test_the_client_of_go(grid, tmp_path):
    (tmp_path / "main.go").write_text("""package main
        import ("io"; "net/http"; "os"; "strings")
        func show(reply *http.Response, err error) {
            if err != nil { panic(err) }
            io.Copy(os.Stdout, reply.Body)
            reply.Body.Close()
        }
        func main() {
            entity, body := os.Args[1] + "/Tally/go%2F1/", `{"count": 2}`
            show(http.Post(entity + "add", "application/json", strings.NewReader(body)))
            chunked := io.MultiReader(strings.NewReader(body))
            show(http.Post(entity + "add", "application/json; charset=utf-8", chunked))
            show(http.Head(entity + "total"))
            show(http.Get(entity + "name"))
        }""")
    environment = {**os.environ, "GOCACHE": str(tmp_path / "cache"), "GOPROXY": "off"}
    assert output_of("go", "run", "main.go", URL, cwd=tmp_path, env=environment).split() == \
        ["2", "4", '"go/1"']


@needs("chromedriver")
def test_a_page_of_another_origin_cannot_call(grid):
    pages = http.server.ThreadingHTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler)
    threading.Thread(target=pages.serve_forever).start()
    with contextlib.ExitStack() as stack:
        stack.callback(pages.server_close)
        stack.callback(pages.shutdown)
        browser = stack.enter_context(contextlib.closing(Browser()))
        browser.visit(f"http://127.0.0.1:{pages.server_port}/")  # its error page will do
        assert browser.run("""
            const [entity, body] = [arguments[0], '{"count": 1}'];
            const json = {"Content-Type": "application/json"};
            return Promise.all([
              fetch(entity + "add", {method: "POST", body, headers: json}),
              fetch(entity + "total"),
              fetch(entity + "add", {method: "POST", body, headers: json, mode: "no-cors"}),
              fetch(entity + "add", {method: "POST", body: new Blob([body]), mode: "no-cors"}),
            ].map((each) => each.then((reply) => reply.type, () => "failed")));
        """, URL + "/Tally/page/")[:2] == ["failed", "failed"]
        assert call("/Tally/page/total") == (200, 0)
        browser.visit(URL + "/Tally/page/name")  # A person may type the address.
        assert '"page"' in browser.run("return document.body.innerText")


@needs("openssl")
def test_a_gateway_with_tls_and_a_token_is_added_while_the_grid_runs(grid):
    if not support.has_feature("tls"):
        pytest.skip("this build has no TLS")
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
                   "-subj /CN=it -addext subjectAltName=IP:127.0.0.1 "
                   "-keyout web.key -out web.crt".split(),
                   cwd=grid.directory, check=True, capture_output=True)
    (grid.directory / "web.token").write_text("sesame\n")
    assert "require the token in web.token" in apply(grid, lambda file: file["gateways"].update(
        secure={"protocol": "http", "to": "it", "listen": {"b": f"127.0.0.1:{TLS_PORT}"},
                "password_file": "web.token", "tls_cert_file": "web.crt",
                "tls_key_file": "web.key"}))
    context = ssl.create_default_context(cafile=grid.directory / "web.crt")

    def get(path, authorization=None):
        with contextlib.closing(http.client.HTTPSConnection(
                "127.0.0.1", TLS_PORT, timeout=TIMEOUT, context=context)) as client:
            client.request("GET", path, headers={"Authorization": authorization} if authorization
                           else {})
            reply = client.getresponse()
            assert reply.status != 401 or reply.headers["WWW-Authenticate"].startswith("Bearer")
            return reply.status, json.load(reply)

    with socket.socket() as probe:
        wait_until(lambda: probe.connect_ex(("127.0.0.1", TLS_PORT)) == 0, "the gateway")
    assert get("/Tally/tls/name?times=100000", "Bearer sesame") == (200, "tls" * 100_000)
    for wrong in None, "Bearer sesam", "Bearer sesame2", "Basic sesame":
        assert get("/Tally/tls/name", wrong)[0] == get("/openapi.json", wrong)[0] == 401
    wait_until(lambda: get("/health")[0] == 200, "the health check to pass")
    with pytest.raises((OSError, http.client.HTTPException)):
        call("/health", port=TLS_PORT)


def test_the_schemas_of_openapi_agree_with_the_gateway(grid):
    jsonschema = pytest.importorskip("jsonschema")
    document = call("/openapi.json")[1]
    paths = document["paths"]
    assert {path.split("/")[3] for path in paths if path.startswith("/Tally/")} == \
        {"add", "add_and_forward", "fail", "fail_to_read", "total", "name"}

    def check_schemas(node):
        for key, each in node.items() if isinstance(node, dict) else enumerate(node):
            if key == "schema":
                jsonschema.Draft202012Validator.check_schema(each)
            elif isinstance(each, (dict, list)):
                check_schemas(each)

    def fits(value, part):
        schema = part["content"]["application/json"]["schema"]
        schema = schema | {"components": document["components"]}  # for its references
        return jsonschema.Draft202012Validator(schema).is_valid(value)

    check_schemas(document)
    reflect = paths["/Mirror/{key}/reflect"]["post"]
    sample = {"text": "é", "number": 2**70, "ratio": 0.1, "flag": True, "data": "AP8=",
              "nothing": None, "moment": "2030-01-02T03:04:05+00:00", "day": "2030-01-02",
              "price": "1.50", "identifier": "12345678-1234-5678-1234-567812345678",
              "colour": "blue", "size": 2, "cards": [{"number": "7", "holder": None}],
              "pair": [1, "a"], "row": [1, 2, 3], "tags": ["x"], "by_name": {"a": 1},
              "by_number": [[1, "a"]], "payment": {"Cash": {"cents": 5}}}
    assert fits({"sample": sample}, reflect["requestBody"])
    assert call("/Mirror/m/reflect", {"sample": sample}) == (200, sample)
    assert fits(sample, reflect["responses"]["200"])
    for name in sample:
        wrong = {"sample": {**sample, name: [[]]}}
        assert not fits(wrong, reflect["requestBody"]), name
        assert call("/Mirror/m/reflect", wrong)[0] == 400, name


def test_slow_clients_delay_nobody(grid):
    request = post_request("/Tally/slow/add", count=1)
    with contextlib.ExitStack() as stack:
        cuts = range(1, len(request), 3)
        writers = [stack.enter_context(Connection("a", request[:cut])) for cut in cuts]
        large = get_request("/Tally/s/name?times=900000")
        reader = stack.enter_context(Connection("a", large * 20))
        assert call("/Tally/slow/add", {"count": 1}) == (200, 1)
        for total, (writer, cut) in enumerate(zip(writers, cuts), 2):
            writer.socket.sendall(request[cut:])
            assert writer.reply() == (200, total)
        assert all(reader.reply() == (200, "s" * 900_000) for _ in range(20))


def test_a_box_that_stops_answers_what_it_has_executed(grid):
    box = leader(grid)
    wait = (get_request("/Tally/drain/name")
            + get_request(f"/Tally/never/total?at_least=1&wait={TIMEOUT}"))
    with Connection(box, wait) as waiter, \
            Connection(box, post_request("/Tally/drain/add", count=1) * 300) as writer:
        assert waiter.reply() == (200, "drain")
        replies = [writer.reply()]
        process = grid.processes[box]
        process.interrupt(signal.SIGTERM)
        replies += iter(writer.reply, None)
        assert waiter.reply()[0] == 503
    assert process.wait(TIMEOUT) == 0
    grid.kill(box)
    grid.start_all()
    statuses = [status for status, _ in replies]
    assert set(statuses) <= {200, 503, 504}
    assert 0 <= call("/Tally/drain/total")[1] - statuses.count(200) <= statuses.count(504)


def test_a_box_without_a_majority_is_unhealthy_and_executes_nothing(grid):
    def await_health(status):  # A box refreshes it periodically.
        wait_until(lambda: call("/health")[0] == status, f"the health check to give {status}")

    await_health(200)
    grid.kill("b", "c")
    await_health(503)
    assert call("/Tally/alone/add", {"count": 1})[0] == 503
    grid.start_all()
    await_health(200)
    assert call("/Tally/alone/total") == (200, 0)


def usage_of(process):
    """Returns the number of threads, and the CPU seconds."""
    fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
    return int(fields[17]), (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def test_waiting_queries_cost_no_thread_and_survive_a_failover_and_a_resharding(grid):
    count = 10_000
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if limit < count + 2_000:
        pytest.skip(f"the limit of {limit} descriptors is too low")
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    batches = [range(first, first + 100) for first in range(0, count, 100)]
    victim = leader(grid)
    box = max(set(PORTS) - {victim})
    process = grid.processes[box]
    (idle, cpu), memory = usage_of(process), process.rss_kib()
    with contextlib.ExitStack() as stack:
        waiters, threads = [], [idle]
        for batch in batches:  # so that the listener's backlog does not overflow
            waiters += [stack.enter_context(Connection(box, get_request(
                f"/Tally/w{each}/total?at_least=1&wait=3600"))) for each in batch]
            assert call("/Tally/w0/total", port=PORTS[box]) == (200, 0)
            threads.append(usage_of(process)[0])
        # A box may start a thread at any time, such as the watchdog's when it begins to lead.
        # Threads for waiters would appear in every quarter of the batches.
        assert any(new <= old for old, new in itertools.pairwise(threads[::25])), threads
        print(f"{count} waiting: {process.rss_kib() - memory} KiB more, {threads[-1]} threads")
        grid.kill(victim)
        grid.start_all()
        apply(grid, lambda file: file["agents"]["it"].update(shards=2))
        with_waiters = usage_of(process)[0]
        writers = [stack.enter_context(Connection(victim)) for _ in batches[0]]
        for batch in batches:
            for writer, each in zip(writers, batch):
                writer.socket.sendall(post_request(f"/Tally/w{each}/add", count=each + 1))
            assert [each.reply() for each in writers] == [(200, each + 1) for each in batch]
        assert [each.reply() for each in waiters] == [(200, each + 1) for each in range(count)]
    assert with_waiters <= usage_of(process)[0]
    print(f"{usage_of(process)[1] - cpu:.1f} CPU seconds, peak {process.peak_kib()} KiB")


@pytest.fixture
def nginx(grid, tmp_path):
    with running_nginx(tmp_path, PORTS.values()):
        yield


class FakeGateway(http.server.BaseHTTPRequestHandler):
    """The key says what happens. The server has `is_cut_off`, and lists what it has `executed`."""

    def answer(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        is_served = not self.server.is_cut_off and "/outage/" not in self.path
        if is_served:
            self.server.executed.append((self.command, self.path, body))
        if not is_served or "/lost/" not in self.path:
            self.send_response(503 if not is_served else 504 if "/unknown/" in self.path else 200)
            self.end_headers()
            self.wfile.write(b"reply")

    do_GET = do_POST = answer


@needs("nginx")
@pytest.mark.parametrize("states", ["up up up", "up up down", "up cut up", "cut down up"])
def test_nginx_gets_around_boxes_but_spreads_no_outage_and_repeats_no_post(tmp_path, states):
    executed = []
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(http.server.HTTPServer(("127.0.0.1", 0), FakeGateway))
                   for _ in PORTS]
        for server, state in zip(servers, states.split()):
            server.is_cut_off, server.executed = state == "cut", executed
            if state == "down":
                server.server_close()
            else:
                threading.Thread(target=server.serve_forever, args=[0.01]).start()
                stack.callback(server.shutdown)
        stack.enter_context(running_nginx(tmp_path, [each.server_port for each in servers]))
        for arguments in [None, {"text": "x" * 100_000}] * 4:
            assert call("/T/outage/m", arguments, port=NGINX_PORT) == (503, b"reply")
            for _ in PORTS:
                assert call("/T/a%2Fb/m", arguments, port=NGINX_PORT) == (200, b"reply")
                assert executed == [("POST", "/T/a%2Fb/m", json.dumps(arguments).encode())
                                    if arguments else ("GET", "/T/a%2Fb/m", b"")]
                executed.clear()
        for key, status in ("unknown", 504), ("lost", 502):
            assert call(f"/T/{key}/m", {}, port=NGINX_PORT)[0] == status
            assert len(executed) == 1
            executed.clear()


@needs("nginx")
def test_clients_that_retry_through_nginx_lose_and_double_nothing(grid, nginx):
    assert call("/Tally/a%2Fb%20c/name", port=NGINX_PORT) == (200, "a/b c")
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", NGINX_PORT)) as rebound:
        rebound.request("GET", "/Tally/a/name", headers={"Host": "other.example"})
        assert rebound.getresponse().status == 403
    done = threading.Event()
    totals = [0] * 8
    retries = []

    def add(client, number):
        """Returns the result, or None if the request must be repeated."""
        status, result = call(f"/Tally/n{client}/add_and_forward", {"to": "sum"}, str(number),
                              NGINX_PORT)
        assert status in (200, 502, 503, 504), result
        if status == 200:
            return result
        retries.append(status)
        return None

    def run(client):
        for number in itertools.count(1):
            assert wait_until(lambda: add(client, number), "a result") == number
            totals[client] = number
            if done.is_set():
                return

    def await_progress():
        before = list(totals)
        wait_until(lambda: any(each.done() for each in clients)
                   or all(now > then + 5 for now, then in zip(totals, before)), "progress")

    with ThreadPoolExecutor(len(totals)) as pool:
        clients = [pool.submit(run, each) for each in range(len(totals))]
        try:
            for kills, box in enumerate([*PORTS] * 10):
                if (retries and kills >= 15) if LONG else kills >= 3:
                    break
                await_progress()
                grid.kill(box)
                await_progress()
                grid.start_all()
        finally:
            done.set()
        for each in clients:
            each.result()
    print(f"{sum(totals)} calls, {len(retries)} retries")
    assert retries or not LONG, "no kill has interrupted a call"
    for client, total in enumerate(totals):
        assert wait_until(lambda: add(client, 1), "the first result") == 1
        assert call(f"/Tally/n{client}/total") == (200, total)
    assert call(f"/Tally/sum/total?at_least={sum(totals)}&wait={TIMEOUT}") == (200, sum(totals))
