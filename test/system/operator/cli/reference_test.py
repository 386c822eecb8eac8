"""Generates the reference of commands, log events, metrics and alerts, and compares it with the
manual. With OVID_UPDATE_MANUAL=1, it rewrites the generated part of each page instead."""
import contextlib
import http.client
import os
import re
import ssl
import unittest

from support import ROOT, TIMEOUT, eventually, has_feature, optional_import
from support.case import Sandbox

yaml = optional_import("yaml")

UPDATE = "OVID_UPDATE_MANUAL=1 meson test -C build --setup all 'operator/cli/reference'"
PAGES = ROOT / "docs/reference"
METRIC_SOURCES = ("src/analysis/feed/metrics.cpp", "src/app/commands/monitor/call_metrics.cpp")
# A metric stands under the first of these labels that it has.
METRIC_HEADINGS = {"method": "Call metrics", "gateway": "Call metrics", "agent": "Workflow metrics",
                   "group": "Replication metrics", "peer": "Link metrics", "node": "Node metrics"}
# This service has every metric once it has served a call.
SERVICE = """name = "it"
[boxes]
a = "127.0.0.1:5101"
b = "127.0.0.1:5102"
[agents.it]
type = "python:app"
[gateways.web]
protocol = "http"
to = "it"
listen = { a = "127.0.0.1:8081" }
tls_cert_file = "web.crt"
tls_key_file = "web.key"
"""
APPLICATION = """import ovid
class Order(ovid.Entity):
    @ovid.public
    def place(self) -> None:
        pass
class Trip(ovid.Workflow):
    async def book(self) -> None:
        pass
"""


def table(heads, rows):
    return "\n".join("| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |"
                     for row in [heads, ["---"] * len(heads), *rows])


def codes(names):
    return ", ".join(f"`{name}`" for name in names)


def markdown(text):
    """Joins the lines of a plain text, sets its options as code, and escapes other markup."""
    return re.sub(r"(`.*?`)|(--\w[\w-]*)|[<*]",
                  lambda at: at[1] or (f"`{at[2]}`" if at[2] else "\\" + at[0]),
                  " ".join(text.split()))


def entries(text):
    """Returns the two columns of a help text, without the options that every command has."""
    found = re.findall(r"(?m)^  (\S+(?: \S+)*)(.*(?:\n   .*)*)", text.split("\nExamples:")[0])
    return [(name, markdown(about)) for name, about in found
            if name not in ("-h, --help", "--help-all", "--version")]


def command_section(name, text, of_run):
    """Options that are also among the entries `of_run` are only named."""
    usage, about = text.removeprefix("Usage: ").split("\n\n")[:2]
    yield f"### ovid {name}"
    yield f"`{usage}`: {markdown(about)}."
    yield "```sh" + text.split("\nExamples:")[1].replace("\n  ", "\n") + "```"
    actions = entries("".join(re.findall(r"\nActions:\n((?:.+\n)+)", text)))
    if own := [(f"`{each[0]}`", each[1]) for each in entries(text) if each not in of_run + actions]:
        yield table(("Argument", "Meaning"), own)
    if actions:
        yield table(("Action", "Effect"), [(f"`{name}`", about) for name, about in actions])
    if shared := [each[0].split()[0] for each in entries(text) if each in of_run]:
        yield f"It shares these options with [`ovid run`](#ovid-run): {codes(shared)}."


def event_rows(source, meanings):
    """Reads each event's name, severity and fields, and the values of its enumerations."""
    values = {name: re.findall(r':\s+return "(.*)";', body) for name, body
              in re.findall(r"(?ms)^constexpr [^\n]* text_of\((\w+) (.*?)^}", source)}
    for body in re.findall(r"(?m)^struct \w+ {\n((?s:.*?))^};", source):
        severity = re.search(r"kSeverity = base::Severity::(\w+)", body)[1].lower()
        types = {member: kind for kind, member in re.findall(r"(\w+) (\w+) = \S+;", body)}
        fields = [f"`{name}` ({', '.join(values[types[member]])})" if types.get(member) in values
                  else f"`{name}`" for name, member in re.findall(r'\bf\("(\w+)", (\w+)', body)]
        event = codes(re.findall(r'kName = "(\w+)"', body))
        yield (event, f"up to {severity}" if " severity()" in body else severity,
               meanings.get(event, ""), ", ".join(fields))


def metric_sections(scraped):
    rows = {heading: [] for heading in METRIC_HEADINGS.values()}
    for name, about, kind, sample in re.findall(r"# HELP (ovid_\w+) (.*)\n# TYPE \1 (.*)\n(.*)",
                                                scraped):
        labels = re.findall(r'(\w+)="', sample)
        heading = next(text for label, text in METRIC_HEADINGS.items() if label in labels)
        rows[heading].append((f"`{name}`", kind, ", ".join(labels), markdown(about)))
    for heading, found in rows.items():
        yield f"## {heading}"
        yield table(("Name", "Type", "Labels", "Meaning"), sorted(found))


def alert_row(rule):
    notes = rule["annotations"]
    remedy = re.sub(r"docs/(\w+/([\w-]+)\.md(?:#([\w-]+))?)",
                    lambda at: f"[{(at[3] or at[2]).replace('-', ' ')}](../{at[1]})",
                    markdown(notes["remedy"]))
    return (f"`{rule['alert']}`", rule["labels"]["severity"], markdown(notes["description"]),
            rule.get("for", "0s"), remedy)


def fetch(connection, method, path):
    """Returns an empty text while the server does not listen."""
    with contextlib.closing(connection), contextlib.suppress(ConnectionRefusedError):
        connection.request(method, path)
        return connection.getresponse().read().decode()
    return ""


class Reference(Sandbox):
    def assert_current(self, page, source, *blocks):
        old = (PAGES / page).read_text(encoding="utf-8")
        new = "\n\n".join([
            f"{old[:old.index('<!-- Generated')]}<!-- Generated from {source} by `{UPDATE}`. -->",
            *blocks, old[old.index("<!-- end of generated"):]])
        if os.environ.get("OVID_UPDATE_MANUAL"):
            (PAGES / page).write_text(new, encoding="utf-8")
        else:
            self.assertEqual(old.splitlines(), new.splitlines(), f"{page} is stale; run {UPDATE}")

    def test_the_commands_are_those_of_the_help(self):
        page = (PAGES / "commands.md").read_text(encoding="utf-8")
        guides = dict(re.findall(r"(?m)^\| \[`(\S+)`\].* \| (.*) \|$", page))
        of_run = entries(self.ovid("run", "--help-all"))
        index, sections = [], []
        for group, listed in re.findall(r"(.* commands):\n((?:.+\n)+)", self.ovid("--help")):
            sections.append(f"## {group}")
            for name, about in entries(listed):
                index.append((f"[`{name}`](#ovid-{name})", about, guides.get(name, "")))
                sections += command_section(name, self.ovid(name, "--help-all"),
                                            of_run if name in ("node", "chat") else [])
        self.assert_current("commands.md", "the help, except for the column Guide,",
                            table(("Command", "Purpose", "Guide"), index), *sections)

    def test_the_log_events_are_those_of_the_headers(self):
        headers = [*ROOT.glob("src/core/observe/*_events.hpp"),
                   ROOT / "include/ovid/base/end_cause.hpp"]
        page = (PAGES / "log.md").read_text(encoding="utf-8")
        meanings = dict(re.findall(r"(?m)^\| (`\w+`) \| [a-z ]+ \| (.*?) \|", page))
        rows = sorted(event_rows("".join(each.read_text() for each in headers), meanings))
        variant = re.search(r"using Event =[^;]*",
                            (ROOT / "src/core/observe/event.hpp").read_text())
        self.assertEqual(len(rows), len(variant[0].split(",")))
        self.assert_current("log.md", "src/core/observe, except for the column Meaning,",
                            table(("Event", "Severity", "Meaning", "Fields"), rows))
        self.assertEqual([row[0] for row in rows if not row[2]], [], "explain these in log.md")

    def test_the_metrics_are_those_of_a_running_service(self):
        for feature in ("metrics", "python", "http", "tls"):
            if not has_feature(feature):
                self.skipTest(f"this build lacks the feature {feature}")
        certificate = self.directory / "web.crt"
        self.require(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
                     "-subj /CN=it -addext subjectAltName=IP:127.0.0.1".split(),
                     "-keyout", self.directory / "web.key", "-out", certificate)
        (self.directory / "it.toml").write_text(SERVICE)
        (self.directory / "app.py").write_text(APPLICATION)
        processes = [self.start(*each.split())
                     for each in ("run it.toml a", "run it.toml b", "metrics it.toml")]
        names = {name for each in METRIC_SOURCES
                 for name in re.findall(r'"(ovid_\w+)"', (ROOT / each).read_text())}
        context = ssl.create_default_context(cafile=certificate)
        scraped = ""

        def missing():
            nonlocal scraped
            fetch(http.client.HTTPSConnection("127.0.0.1", 8081, timeout=TIMEOUT, context=context),
                  "POST", "/Order/1/place")
            scraped = fetch(http.client.HTTPConnection("127.0.0.1", 9600, TIMEOUT),
                            "GET", "/metrics")
            return names - set(re.findall(r"# TYPE (\w+) .*\n\1", scraped))

        if not eventually(lambda: not missing(), TIMEOUT, 0.2):
            self.fail(f"not exported: {missing()}\n" + "".join(each.output() for each in processes))
        self.assert_current("metrics.md", "the exporter's output", *metric_sections(scraped))

    @unittest.skipUnless(yaml, "python3-yaml is not installed")
    def test_the_alerts_are_those_of_the_rules(self):
        groups = yaml.safe_load((ROOT / "share/ovid.rules.yml").read_bytes())["groups"]
        rows = sorted(alert_row(rule) for group in groups for rule in group["rules"]
                      if "alert" in rule)
        self.assert_current("alerts.md", "share/ovid.rules.yml",
                            table(("Alert", "Severity", "Condition", "Delay", "Remedy"), rows))


if __name__ == "__main__":
    unittest.main()
