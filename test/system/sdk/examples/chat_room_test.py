"""examples/chat-room on real boxes, with its back end, and with its page in Chromium."""
import base64
import contextlib
import hmac
import http.client
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import textwrap
import time

import ovid
import pytest
from support import ROOT, TIMEOUT, browser, eventually, scaled, wait_until

EXAMPLE = ROOT / "examples/chat-room"
PORT = 8140
ORIGIN = f"http://localhost:{PORT}"
WEBHOOK_KEY = b"w" * 32
MARKUP = "<img src=x onerror=alert(1)><b>&amp;"
ENTER = "\ue007"
ROWS = """return [...document.querySelectorAll(`#${arguments[0]} li`)].map(
    (row) => [row.querySelector('b').textContent, row.querySelector('p').textContent])"""
LOSE_NEXT_REPLY = """
  const real = fetch;
  window.fetch = async (...request) => {
    window.fetch = real;
    await real(...request);
    throw new TypeError("lost");
  };
"""


@pytest.fixture
def room(service):
    shutil.copytree(EXAMPLE, service.directory, dirs_exist_ok=True,
                    ignore=shutil.ignore_patterns("users.txt", "ovid-data"))
    service.file = "room.toml"
    for user in "ann", "bob":
        assert service.run("python", "auth.py", user, stdin=f"secret of {user}\n").returncode == 0
    service.environment.update(SESSION_SECRET=base64.b64encode(b"s" * 32).decode(),
                               WEBHOOK_SECRET="whsec_" + base64.b64encode(WEBHOOK_KEY).decode())
    service.start_all()
    start_backend(service)
    yield service
    assert "Traceback" not in service.log("backend")


def start_backend(room):
    assert room.spawn("backend", "python", "backend.py").receive() == f"open {ORIGIN}"


def request(path, body=None, **headers):
    """Returns the reply, which is still open."""
    connection = http.client.HTTPConnection("127.0.0.1", PORT, timeout=TIMEOUT)
    data = json.dumps(body).encode() if isinstance(body, dict) else body
    connection.request("GET" if body is None else "POST", path, data, {
        name: value for name, value in {"Origin": ORIGIN, **headers}.items() if value})
    return connection.getresponse()


def cookie_of(user):
    reply = request("/login", {"user": user, "password": f"secret of {user}"})
    cookie, *attributes = reply.headers["Set-Cookie"].split("; ")
    assert {"HttpOnly", "SameSite=Strict"} <= set(attributes)
    return cookie


def webhook(name, text, key=WEBHOOK_KEY, age=0, **changed):
    """Returns the status. `changed` replaces the body or headers after they have been signed."""
    body, timestamp = json.dumps({"text": text}), int(time.time()) - age
    digest = hmac.digest(key, f"{name}.{timestamp}.{body}".encode(), "sha256")
    signed = {"body": body, "webhook-id": name, "webhook-timestamp": str(timestamp),
              "webhook-signature": f"v1,old v1,{base64.b64encode(digest).decode()}"}
    return request("/webhook", Origin=None, **{**signed, **changed}).status


def gateway_connections(room):
    """Lists the box of each established connection to a gateway."""
    boxes = {room.gateway(box, "web")[1]: box for box in "abc"}
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    ports = [int(row[2].partition(":")[2], 16) for row in rows if row[3] == "01"]
    return [boxes[port] for port in ports if port in boxes]


def open_page(room):
    if not (shutil.which("chromium") and shutil.which("chromedriver")):
        pytest.skip("needs chromium and chromedriver")
    page = room.enter_context(contextlib.closing(browser.Browser()))
    page.visit(ORIGIN)
    return page


def shows(page, element, text):
    """The element may be missing for a moment, while the page reloads."""
    script = """const found = document.getElementById(arguments[0]);
                return found?.offsetParent ? found.innerText : ''"""
    assert eventually(lambda: text in page.run(script, element), TIMEOUT, 0.05), page.text(element)


def log_in(page, user, password):
    shows(page, "login", "Log in")
    page.run("""document.getElementById('user').value = arguments[0];
                document.getElementById('password').value = '';
                document.getElementById('password').focus()""", user)
    page.press(password + ENTER)


def has_rows(page, expected, element="messages"):
    eventually(lambda: page.run(ROWS, element) == expected, TIMEOUT, 0.1)
    assert page.run(ROWS, element) == expected


def photograph(page, name):
    page.screenshot(pathlib.Path(os.environ["OVID_BUILD"]) / f"chat-{name}.png")


def chat_while_a_box_is_killed(room, pages):
    """Returns the history."""
    ann, bob = pages.values()
    [serving, *_] = gateway_connections(room)  # So far, the back end has opened only streams.
    ann.run(LOSE_NEXT_REPLY)
    ann.press(MARKUP + ENTER)
    has_rows(ann, [], "outbox")
    has_rows(bob, [["ann", MARKUP]])
    texts = [f"number {number}" for number in range(6)]
    for text in texts:
        ann.press(text + ENTER)
        if text == texts[2]:
            room.kill(serving)
        bob.press(text + ENTER)
    for page in ann, bob:
        has_rows(page, [], "outbox")
    latest = json.load(request("/messages?before=1000", Cookie=cookie_of("ann")))
    history = [[message["author"], message["text"]] for message in latest]
    assert [text for author, text in history if author == "ann"] == [MARKUP, *texts]
    assert [text for author, text in history if author == "bob"] == texts
    for page in ann, bob:
        has_rows(page, history)
    return history


def test_two_users_see_each_message_once_and_in_order_through_failures(room):
    pages = {user: open_page(room) for user in ("ann", "bob")}
    ann, bob = pages.values()
    log_in(ann, "ann", "secret of bob")
    shows(ann, "login-error", "name or password")
    for user, page in pages.items():
        log_in(page, user, f"secret of {user}")
        shows(page, "status", "Connected")
    history = chat_while_a_box_is_killed(room, pages)

    # Without their back end, the pages miss more messages than two results hold.
    room.kill("backend")
    shows(ann, "status", "Reconnecting")
    ann.press("anybody there?" + ENTER)
    has_rows(ann, [["ann", "anybody there?"]], "outbox")
    missed = [["cy", f"missed {number}"] for number in range(110)]
    with ovid.Client(room.directory / room.file) as client:
        for author, text in missed:
            client.application("room").with_options(idempotency_key=text).call_by_name(
                "Room", "lobby", "post", author=author, text=text)
    start_backend(room)
    history += [*missed, ["ann", "anybody there?"]]
    for page in ann, bob:
        has_rows(page, history)

    # A message outlasts the end of its session. The reloaded page has only the last page.
    bob.run("return fetch('/logout', {method: 'POST'}).then(() => null)")
    bob.press("I am back" + ENTER)
    log_in(bob, "bob", "secret of bob")
    history.append(["bob", "I am back"])
    has_rows(ann, history)
    shows(bob, "messages", "I am back")
    while (count := len(bob.run(ROWS, "messages"))) < len(history):
        bob.run("document.getElementById('older').click()")
        bob.wait(lambda: len(bob.run(ROWS, "messages")) > count)
    has_rows(bob, history)
    assert bob.run("return document.getElementById('older').hidden")

    ann.run("document.getElementById('draft').value = 'x'.repeat(2001)")
    ann.press(ENTER)
    shows(ann, "error", "1 to 2000 characters")
    assert ann.run("return document.getElementById('draft').value") == "x" * 2001
    ann.emulate(360, 700, "dark")
    assert ann.run("return document.documentElement.scrollWidth") == 360
    photograph(ann, "phone")
    photograph(bob, "desktop")
    assert [line for page in (ann, bob) for line in page.errors() if "Failed to load" not in line
            and "net::ERR" not in line] == []


def test_the_back_end_admits_only_its_users_and_signed_webhooks(room):
    ann, bob = cookie_of("ann"), cookie_of("bob")
    listeners = [request("/events", Cookie=ann) for _ in range(3)]
    assert [each.readline() for each in listeners] == [b"data: []\n"] * 3
    assert len(gateway_connections(room)) == 3
    for each in listeners:
        each.close()
    wait_until(lambda: not gateway_connections(room), "the streams to be closed")

    message = {"id": "1", "text": "hello", "author": "cy"}
    for user, password in ("ann", "wrong"), ("ann", ""), ("nobody", ""), ("", ""):
        assert request("/login", {"user": user, "password": password}).status == 401
    for forged in None, ann.replace("=ann.", "=bob."), ann.replace(".", ".9", 1), ann[:-1] + "é":
        assert request("/messages", message, Cookie=forged).status == 401
        for path in "/me", "/events", "/messages?before=9":
            assert request(path, Cookie=forged).status == 401
    for origin in None, "null", "http://localhost:1":
        for path in "/messages", "/login", "/logout":
            assert request(path, message, Cookie=ann, Origin=origin).status == 403
    for body in (b"", b"[]", b"[" * 9999, b"\xff", {**message, "text": 1}, {**message, "id": ""},
                 {**message, "text": "\ud800"}):
        assert request("/messages", body, Cookie=ann).status == 400
    assert request("/messages", b"", Cookie=ann, **{"Content-Length": "99999"}).status == 413
    assert [json.load(request("/messages", message, Cookie=each))
            for each in (ann, ann, bob)] == [1, 1, 2]
    assert request("/messages", {**message, "text": "other"}, Cookie=ann).status == 422

    assert webhook("1", "forged", key=b"x" * 32) == 401
    assert webhook("1", "stale", age=400) == webhook("1", "early", age=-400) == 401
    for changed in ({"body": '{"text": "forged"}'}, {"webhook-id": "2"}, {"webhook-signature": ""},
                    {"webhook-signature": "v1,é"}, {"webhook-timestamp": "now"}):
        assert webhook("1", "signed", **changed) == 401
    assert webhook("1", "deployed", age=60) == webhook("1", "deployed") == 200
    assert room.check("python", "send_webhook.py", "1", "deployed") == "200 3\n"
    history = json.load(request("/messages?before=9", Cookie=ann))
    assert [(each["author"], each["text"]) for each in history] == [
        ("ann", "hello"), ("bob", "hello"), ("[bot]", "deployed")]

    del room.environment["SESSION_SECRET"]
    unset = room.run("python", "backend.py")
    assert unset.returncode == 1 and "set SESSION_SECRET" in unset.stderr


def test_the_manual_quotes_the_back_end():
    page = (ROOT / "docs/start/chat-room.md").read_text()
    source = (EXAMPLE / "backend.py").read_text()
    quotes = re.findall(r"(?s)```python\n(.*?)```", page)
    assert quotes
    for quote in quotes:
        assert any(textwrap.indent(quote, "    " * depth) in source for depth in range(4)), quote


def test_the_example_passes_its_own_tests():
    subprocess.run([sys.executable, "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider"],
                   cwd=EXAMPLE, check=True, timeout=scaled(200))
