"""The page of `ovid explore --serve`, in Chromium."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest
import support
from support import browser
from support.page_layout import CONTROLS, RIGHT_TO_LEFT, SCREENS, assert_fits, assert_in_order
from support.stepper import ask, request, serving

SERVICE = """name = "register"
boxes = { a = "127.0.0.1:5401", b = "127.0.0.1:5402" }
agents.primary = { type = "python:traced.Register", box = "a", routes = { 1 = "backup" } }
agents.backup = { type = "python:traced.Register", box = "b" }
"""
NOTES = """import ovid

class Note(ovid.Entity):
    text: str = ""

    @ovid.public
    def spread(self) -> None:
        for key in {keys!r}:
            self.send(Note.write, key, {text!r})

    def write(self, text: str) -> None:
        self.text = text

@ovid.story
def spread(caller):
    caller.call(Note.spread, "a")

@ovid.invariant
def one_is_blank(world):
    assert sum(bool(each.text) for each in world.entities(Note).values()) < 4, {text!r}
"""
DOORS = """import ovid

class Door(ovid.Entity):
    @ovid.public
    def enter(self) -> None:
        if self.key == "locked":
            raise ovid.Refused("no key")
"""
needs_browser = pytest.mark.skipif(not (shutil.which("chromium") and shutil.which("chromedriver")),
                                   reason="needs chromium and chromedriver")
CLICK = """
  const [selector, text, label] = arguments;
  const line = [...document.querySelectorAll(selector)]
    .find((each) => each.innerText.includes(text));
  [...line.querySelectorAll('button')].find((each) => each.textContent.includes(label)).click();
"""


@pytest.fixture
def address(tmp_path):
    shutil.copy(pathlib.Path(__file__).with_name("traced.py"), tmp_path)
    with serving(support.OVID, tmp_path, SERVICE, "unreliable") as served:
        yield served


def test_only_its_own_page_is_served(address):
    status, page, headers = request(address, "/")
    assert status == 200 and address.partition("#")[2] not in page
    assert "default-src 'none'" in headers["Content-Security-Policy"]
    assert request(address, "/position", "[]")[0] == 200
    assert request(address, "/", Host="site.invalid")[0] == 403
    assert request(address, "/position", "[]", Origin="http://site.invalid")[0] == 403
    assert request(address, "/position", "[]", **{"X-Ovid-Token": ""})[0] == 403


def test_replies_are_not_compressed(address):
    headers = request(address, "/position", "[]", **{"Accept-Encoding": "gzip, br"})[2]
    assert "Content-Encoding" not in headers


def test_bad_input_gets_an_error_and_files_come_back(address):
    for path, body, error in [("/position", "{", "JSON array"), ("/position", "[1]", "string"),
                              ("/position", '["start", "timer backup x"]', "not possible"),
                              ("/open", "start\nrestart nobody", "line 2")]:
        status, text, _ = request(address, path, body)
        assert status == 400 and error in text
    steps = ["seed 7", "start", "call caller2 -> primary write \\xff", "restart backup"]
    file = json.loads(request(address, "/save", json.dumps(steps))[1])["file"]
    assert json.loads(request(address, "/open", file)[1])["schedule"] == steps


def test_the_ordered_network_queues_messages_and_loses_them_only_with_a_channel(tmp_path):
    shutil.copy(pathlib.Path(__file__).with_name("traced.py"), tmp_path)
    with serving(support.OVID, tmp_path, SERVICE, "ordered") as address:
        def fates(steps):
            return [each["verb"] for each in ask(address, "/position", steps)["choices"]
                    if "Update" in each["text"]]

        steps = ["start", "call primary write 1", "timer primary flush", "call primary write 2",
                 "timer primary flush"]
        assert fates(steps) == ["deliver", "queued"]
        assert fates([*steps, "disconnect backup -> primary"]) == []


@needs_browser
def test_a_user_steps_branches_and_searches(address):
    with contextlib.closing(browser.Browser()) as page:
        def settle():
            page.wait(lambda: page.run("return document.body.ariaBusy") == "false")

        def click(selector, text, label):
            page.run(CLICK, selector, text, label)
            settle()

        def diagram():
            return page.run("return document.querySelector('main').textContent")

        page.visit(address)
        settle()
        click(".line", "write <script>\\xff\\n", "call")
        assert "value='<script>" in page.text("agents")
        click(".line", "timer flush", "fire")
        click(".line", "from primary", "lose")
        assert "from primary" not in page.text("agents")
        click("header", "", "Back")
        click(".line", "from primary", "deliver")
        assert "4. deliver primary -> backup" in page.text("steps")
        assert "or: lose primary -> backup" in page.text("steps")
        click("details", "repeat", "repeat")
        click(".name", "backup", "restart")
        assert "(repeated)" in diagram() and "restart" in diagram()
        page.screenshot(pathlib.Path(os.environ["OVID_BUILD"]) / "stepper.png")
        click("header", "", "Search")
        assert "the end" in page.text("violation")
        click("#steps", "", "or: lose")
        assert "repeated" not in diagram()

        page.run("""const files = new DataTransfer(), input = document.getElementById('file');
                    files.items.add(new File(['start\\ncall primary write opened'], 'steps'));
                    input.files = files.files;
                    input.dispatchEvent(new Event('change'));""")
        settle()
        assert "write opened" in diagram()
        assert page.run("return document.scripts.length") == 3 and page.errors() == []


def test_a_refusal_is_not_drawn_like_a_result(tmp_path):
    (tmp_path / "doors.py").write_text(DOORS)
    service = 'name = "doors"\nboxes.a = "127.0.0.1:5401"\nagents.it.type = "python:doors"\n'
    with serving(support.OVID, tmp_path, service, "ordered") as address:
        for key, reply, colour in ("open", "null", "#13753a"), ("locked", "refused", "#c62828"):
            diagram = ask(address, "/position", ["start", f"call it Door/{key}/enter"])["diagram"]
            assert re.search(f"fill='{colour}'><text[^>]*>{reply}", diagram), diagram


@needs_browser
def test_the_diagram_scrolls_and_users_text_reorders_nothing(tmp_path):
    key = f"{CONTROLS}{RIGHT_TO_LEFT}{'W' * 100}"
    (tmp_path / "notes.py").write_text(NOTES.format(keys=["a", "b", key, RIGHT_TO_LEFT],
                                                    text=f"{CONTROLS}\u2029{RIGHT_TO_LEFT}"))
    service = 'name = "notes"\nboxes.a = "127.0.0.1:5401"\nagents.it.type = "python:notes"\n'
    with (serving(support.OVID, tmp_path, service, "ordered") as address,
          contextlib.closing(browser.Browser()) as page):
        page.visit(address)
        page.wait(lambda: page.run("return document.body.ariaBusy") == "false")
        page.run(CLICK, "header", "", "Search")
        page.wait(lambda: page.text("violation"))
        for name, size in SCREENS.items():
            page.emulate(*size)
            page.screenshot(pathlib.Path(os.environ["OVID_BUILD"]) / f"stepper-{name}.png")
            assert_in_order(page)
            assert_fits(page)
            drawn, natural, room = page.run("""
              const image = document.querySelector("main svg");
              return [image.getBoundingClientRect().width, image.viewBox.baseVal.width,
                      image.parentElement.clientWidth]""")
            assert drawn == natural > room >= 390
        assert page.run("""return [...document.querySelectorAll("#heads rect[rx]")].every((box) =>
                             box.nextElementSibling.getBBox().width <= box.getBBox().width)""")
        assert page.errors() == []

        for command, status in [("sim service.toml --record run.ovr", 1),
                                ("draw run.ovr -o run.html", 0)]:
            done = subprocess.run([support.OVID, *command.split()], cwd=tmp_path, check=False)
            assert done.returncode == status
        page.visit((tmp_path / "run.html").as_uri())
        assert_in_order(page)
        assert_fits(page)
