"""`ovid grid --watch` advises deleting the data only if the data is in the way."""
import socket

import pytest
from support.watched_project import APPLICATION, Project

ADVICE = "with --fresh"


@pytest.fixture
def project():
    with Project() as watched:
        watched.reload(watched.launch, "--watch")
        watched.add()
        yield watched


def test_a_command_that_fails_says_nothing_about_the_data(project):
    project.expect("was not checked", project.save_as, "app.py", APPLICATION
                   + "import sys\nif {'restore', 'apply'} & {*sys.argv}: os._exit(1)\n")
    project.expect("not in effect", project.configure,
                   {**project.settings(), "environment": {"MARK": "!"}})
    assert ADVICE not in project.log("grid") and "not fit" not in project.log("grid")


def test_a_file_without_the_stored_agent_gets_the_advice(project):
    settings = project.settings()
    renamed = {**settings, "agents": {"other": settings["agents"]["it"]}, "gateways": {}}
    assert ADVICE in project.reload(project.configure, renamed)
    assert project.run("apply", project.file, "--yes").returncode == 1


@pytest.mark.nightly
def test_an_unhealthy_grid_gets_the_advice_only_if_its_data_does_not_fit(project):
    with socket.create_server(("127.0.0.1", 8402)):
        settings = project.settings()
        settings["gateways"]["web"]["listen"]["a"] = "127.0.0.1:8402"
        project.expect("is not healthy", project.configure, settings)
        printed = project.expect(ADVICE, project.save_as, "app.py",
                                 APPLICATION.replace("count: int = 0", "count: str = ''"))
    assert "is not healthy" in printed and "does not fit the code" in printed
    assert project.log("grid").count(ADVICE) == 1
