"""Makes unittest and pytest print each skipped case in the form that .ci/results.py reads."""
import unittest


def report(case, reason):
    print(f"\nskipped: {case}: {' '.join(str(reason).split())}", flush=True)


class ReportingResult(unittest.TextTestResult):
    def addSkip(self, test, reason):
        super().addSkip(test, reason)
        report(test.id().replace("__main__.", ""), reason)


def pytest_terminal_summary(terminalreporter):
    """This hook makes the module a plugin of pytest."""
    for each in terminalreporter.stats.get("skipped", ()):
        report(each.nodeid.rpartition("::")[2], each.longrepr[2].removeprefix("Skipped: "))


def pytest_sessionfinish(session, exitstatus):
    """A module that skips itself has no tests, which pytest would report as a failure."""
    no_tests_collected, skipped_for_meson = 5, 77
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if exitstatus == no_tests_collected and reporter.stats.get("skipped"):
        session.exitstatus = skipped_for_meson
