"""The code of docs/applications/recipes.md runs with the real libraries and a real PostgreSQL.

test/system/deployment/prepare downloads them. The applications in recipes/ use the page's files.
"""
import contextlib
import gzip
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import ovid
import pytest
from support import ROOT, TIMEOUT, wait_until
from support.service import Service
from support.stack import SITE, STACK, require_stack

PAGE = (ROOT / "docs/applications/recipes.md").read_text()
TYPES = {"python": "python:app", "go": "worker:./app", "js": "worker:app.mjs"}
DATABASE_URL = "postgresql://postgres@127.0.0.1:5490/postgres?sslmode=disable"
BATCH = 25  # A batch has more tasks than any pool has connections.

require_stack()


class Postgres(contextlib.ExitStack):
    def __init__(self):
        super().__init__()
        self.data = self.enter_context(tempfile.TemporaryDirectory())
        subprocess.run(self.command("initdb", "-N", "-A", "trust", "-U", "postgres"), check=True,
                       stdout=subprocess.DEVNULL)

    def command(self, program, *arguments):
        """PostgreSQL refuses to run as root, and another user may be unable to read the build."""
        prefix = ["unshare", "--map-user=65534"] if os.geteuid() == 0 else []
        return [*prefix, STACK / "bin" / program, "-D", self.data, *arguments]

    def start(self):
        self.server = subprocess.Popen(
            self.command("postgres", "-h", "127.0.0.1", "-p", "5490", "-k", ""))
        self.callback(self.stop)
        wait_until(lambda: self.query("SELECT 1", check=False), "PostgreSQL to start")

    def stop(self):
        self.server.send_signal(signal.SIGINT)  # This aborts the open transactions.
        self.server.wait(TIMEOUT)

    def psql(self, statement):
        return [STACK / "bin/psql", "-XAt", "-c", statement, DATABASE_URL]

    def query(self, statement, check=True):
        return subprocess.run(self.psql(statement), capture_output=True, text=True,
                              check=check).stdout.split()


class SentryHandler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        while self.headers["Transfer-Encoding"] and (size := int(self.rfile.readline(), 16)):
            body += self.rfile.read(size + 2)[:-2]
        if self.headers["Content-Encoding"] == "gzip":
            body = gzip.decompress(body)
        elif self.headers["Content-Encoding"] == "br":
            script = "from sys import *; import brotli; " \
                "stdout.buffer.write(brotli.decompress(stdin.buffer.read()))"
            body = subprocess.check_output([STACK / "bin/python", "-c", script], input=body)
        self.server.events.extend(
            item for item in map(json.loads, body.splitlines()) if "exception" in item)
        self.send_response(200)
        self.end_headers()


class Application(Service):
    def __init__(self, language, project=None):
        super().__init__({
            "name": "recipes", "secrets": ["DATABASE_URL", "SENTRY_DSN"],
            "boxes": {"a": "127.0.0.1:5401"}, "agents": {"app": {"type": TYPES[language]}},
            "gateways": {"web": {"protocol": "http", "to": "app",
                                 "listen": {"a": "127.0.0.1:8081"}}}})
        for secret in self.settings()["secrets"]:
            self.environment.pop(secret, None)
        self.environment["OVID_LOG_FORMAT"] = "json"
        shutil.copytree(pathlib.Path(__file__).with_name("recipes") / (project or language),
                        self.directory, dirs_exist_ok=True)
        for block in re.findall(rf"(?s)```{language}\n(.*?)```", PAGE):
            (self.directory / block.split()[1]).write_text(block)  # Its comment names the file.
        self.install_libraries(language)

    def install_libraries(self, language):
        if language == "python":
            self.environment["PYTHONPATH"] = str(SITE)
        elif not (STACK / language).exists():
            pytest.skip(f"test/system/deployment/prepare has not created stack/{language}")
        elif language == "js":
            shutil.copytree(ROOT / "src/sdk/js", self.directory / "node_modules/ovid-agents")
            for package in (STACK / "js/node_modules").iterdir():
                (self.directory / "node_modules" / package.name).symlink_to(package)
        else:
            # The suffix hides the file from `go vet`, for which it is incomplete.
            (self.directory / "app.go.in").rename(self.directory / "app.go")
            shutil.copytree(ROOT / "src/sdk/go/ovid", self.directory / "go/src/ovid")
            path = f"{self.directory}/go:{STACK}/go/usr/share/gocode"
            subprocess.run(["go", "build", "-trimpath", "-o", "app"], cwd=self.directory,
                           env={**os.environ, "GO111MODULE": "off", "GOPATH": path}, check=True)

    def serve(self):
        sentry = self.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), SentryHandler))
        sentry.events = self.events = []
        threading.Thread(target=sentry.serve_forever).start()
        self.callback(sentry.shutdown)
        self.environment.update(DATABASE_URL=DATABASE_URL,
                                SENTRY_DSN=f"http://key@127.0.0.1:{sentry.server_port}/1")
        self.start_all()
        self.client = self.enter_context(
            ovid.connect(["127.0.0.1:8081"]).with_options(timeout=TIMEOUT))

    def sale(self, key, method):
        self.client.call_by_name("Sale", str(key), method)


@pytest.mark.parametrize("language, method", [
    *((each, "pool") for each in TYPES), ("python", "django"), ("python", "django_async")])
def test_every_row_is_written_although_the_database_restarts(language, method):
    def sell(batch):
        for key in range(batch * BATCH, (batch + 1) * BATCH):
            app.sale(key, method)

    def await_rows(batches):
        wait_until(lambda: database.query("SELECT count(*) FROM sales") == [str(batches * BATCH)],
                   f"the rows of {batches} batches", 0.2)

    def await_lock(condition):
        wait_until(lambda: database.query(
            f"SELECT 1 FROM pg_locks WHERE relation = 'sales'::regclass AND {condition}"), "a lock")

    with Postgres() as database, Application(language) as app:
        database.start()
        database.query("CREATE TABLE sales (id text PRIMARY KEY)")
        app.serve()
        sell(0)
        await_rows(1)
        assert app.events == []

        # The lock keeps attempts in the middle of their statements until the database stops.
        holder = subprocess.Popen(database.psql("LOCK sales; SELECT pg_sleep(600)"))
        await_lock("granted AND mode = 'AccessExclusiveLock'")
        sell(1)
        await_lock("NOT granted")
        database.stop()
        holder.wait(TIMEOUT)
        wait_until(lambda: app.events, "Sentry to hear of the outage")
        sell(2)
        database.start()
        await_rows(3)

        database.stop()  # This time the connections are idle.
        database.start()
        sell(0)  # These rows exist already.
        sell(3)
        await_rows(4)
        tasks = "entities", app.file, "app", "tasks", "--json"
        wait_until(lambda: json.loads(app.check(*tasks)) == [], "all tasks to end", 0.2)


@pytest.mark.parametrize("language", TYPES)
def test_failures_reach_sentry_and_lines_have_their_fields(language):
    with Application(language) as app:
        app.serve()
        app.client = app.client.with_options(traceparent=f"00-{'a' * 32}-{'b' * 16}-01")
        app.sale(7, "pay")
        app.await_log("paid")
        with pytest.raises(ovid.HandlerFailed):
            app.sale(8, "price")
        app.stop("a")

        wait_until(lambda: len(app.events) >= 2, "both events")
        task, handler = sorted(app.events, key=lambda event: event["tags"]["entity"])
        assert task["tags"] == {"entity": "Sale/7", "task": "charge"}
        assert '"value": "no route"' in json.dumps(task["exception"])
        assert handler["tags"] == {"entity": "Sale/8", "handler": "Sale.price"}
        assert '"value": "no price"' in json.dumps(handler["exception"])

        [line] = [each for each in app.log("a").splitlines() if "paid" in each]
        fields = json.loads(json.loads(line)["text"].partition("task worker: ")[2])
        assert fields.items() >= {"task": "charge", "key": "7", "attempt": 2, "cents": 500}.items()
        assert fields["trace_id"] == "a" * 32
        assert app.log("a").count("paying") == 1


@pytest.mark.parametrize("language", TYPES)
def test_opentelemetry_shows_one_trace_for_each_order(language):
    with Application(language, "order") as app:
        app.check("explore", app.file, "--seconds", "1")
        app.serve()
        for key in range(3):
            app.sale(key, "pay")
        wait_until(lambda: app.log("a").count("paid") == 3, "all orders")
        app.stop("a")

        spans = re.findall(r"span (\w+) (\w+) (\w+) (\w+) (true|false)", app.log("a"))
        names = {(trace, span): name for name, trace, span, _, _ in spans}
        traces = {}
        for name, trace, _, parent, is_ok in spans:
            traces.setdefault(trace, []).append((name, names.get((trace, parent), ""), is_ok))
        assert [sorted(each) for each in traces.values()] == 3 * [[
            ("charge", "checkout", "false"), ("charge", "checkout", "true"),
            ("checkout", "", "true"), ("request", "charge", "true")]]


@pytest.mark.parametrize("language", TYPES)
def test_a_search_is_complete_without_a_database_or_secrets(language):
    with Application(language) as app:
        assert re.search(r"search: .*\bcomplete", app.check("explore", app.file, "--exhaustive"))
