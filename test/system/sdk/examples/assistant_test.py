"""examples/assistant in searches, and on real boxes against its mock model."""
import shutil
import subprocess
import sys

import ovid
import pytest
from support import TIMEOUT, has_feature, scaled, wait_until
from support.service import Service


@pytest.fixture
def example():
    with Service("") as service:
        service.check("examples")
        shutil.move(service.directory / "examples/assistant", service.directory)
        service.file = "assistant/assistant.toml"
        yield service


def test_the_example_passes_its_own_tests(example):
    subprocess.run([sys.executable, "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider"],
                   cwd=example.directory / "assistant", check=True, timeout=scaled(200))


def test_the_story_finds_an_approval_that_counts_twice(example):
    source = example.directory / "assistant/assistant.py"
    source.write_text(source.read_text().replace(" or request != self.requests", ""))
    result = example.run("explore", example.file, "--exhaustive")
    assert result.returncode == 1 and "2 refunds after 1 approvals" in result.stdout, result


@pytest.mark.skipif(not has_feature("http"), reason="needs the HTTP gateway")
def test_a_ticket_survives_a_crash_of_all_boxes_without_asking_the_model_again(example):
    model = example.enter_context(subprocess.Popen(
        [sys.executable, example.directory / "assistant/mock_model.py"], stderr=subprocess.PIPE))
    example.callback(model.kill)
    example.start_all()
    client = example.enter_context(
        ovid.connect(["127.0.0.1:8151"]).with_options(timeout=TIMEOUT))
    client.call_by_name("Order", "17", "pay", cents=4000)
    stream = client.stream_by_name("Ticket", "1", "progress")
    assert stream.next(timeout=TIMEOUT) == []

    client.call_by_name("Ticket", "1", "resolve", question="Order 17 has arrived broken.")
    steps = ["look_up: paid 4000 cents, refunded 0", "request 1: refund 2000 cents of order 17?",
             "refund: refunded 2000 cents", "answer: Order 17: refunded 2000 cents."]
    wait_until(lambda: stream.next(timeout=TIMEOUT) == steps[:2], "the request for approval")
    example.kill(*"abc")
    example.start_all()
    assert client.call_by_name("Ticket", "1", "decide", request=1, approved=True)
    wait_until(lambda: stream.next(timeout=TIMEOUT) == steps, "the answer")
    assert client.call_by_name("Order", "17", "look_up") == "paid 4000 cents, refunded 2000"
    model.kill()
    assert model.stderr.read().count(b"POST /v1/chat/completions") == 3
