"""Drives the page of `ovid status --serve` in a browser."""
import os
import pathlib
import re

from support import TIMEOUT, eventually

MARKUP = "<img src=x onerror=alert(1)><b>&amp;"


def serve(service, *options, name="page"):
    terminal = service.spawn(name, "status", service.file, "--serve", *options)
    return re.search(r"http://\S+", terminal.receive())[0]


def shows(page, element, text):
    assert eventually(lambda: text in page.text(element), TIMEOUT, 0.05), page.text(element)


def click(page, selector):
    page.run("document.querySelector(arguments[0]).click()", selector)


def follow(page, element, text):
    """Clicks the first link with this text in the element, as soon as there is one."""
    script = """const link = [...document.querySelectorAll(`#${arguments[0]} a`)]
                  .find((each) => each.textContent === arguments[1]);
                link?.click();
                return Boolean(link)"""
    assert eventually(lambda: page.run(script, element, text), TIMEOUT, 0.05), page.text(element)


def photograph(page, name):
    page.screenshot(pathlib.Path(os.environ["OVID_BUILD"]) / f"status-{name}.png")
