"""`ovid check` and `ovid plan` on service files, and host names in both formats."""
import re
import signal
import unittest
from xml.etree import ElementTree

from support import ROOT, isolate, wait_until
from support.service import Service

STORE = (ROOT / "examples" / "store.toml").read_text()
A, KV = 'a = "127.0.0.1:5101"', "replicas = 3"
TTY = '\n[agents.tty]\ntype = "tty"\n'
KEYS = [f'"{digit * 40}"' for digit in "123"]

# What is replaced in STORE, its replacement, and the only error that results.
ERRORS = [
    ('name = "store"', "", "1: name: missing"),
    ('"store"', '"../x"', "2: name: invalid name"),
    ('"store"', '"a\\n\\u001b"', "2: name: invalid name"),
    ('"store"', f'"{"x" * 64}"', "2: name: invalid name"),
    ('"store"', "store", "2: invalid TOML in column 8"),
    ('"store"', '"store"\nsecurity = "tls"', '3: security: got "tls"; expected curve or none'),
    ('"store"', '"store"\noperators = ["short"]', "3: operators: invalid key"),
    ('"store"', f'"store"\noperators = ["{"#" * 40}"]', "3: operators: invalid key"),
    ('"store"', '"store"\n' + "a." * 8000 + "a = 1", "3: a: unknown key"),
    ('"store"', '"store"\n' + "a." * 60000 + "a = 1", "1: the file has too many dots"),
    ('"store"', '"store"\n' + "#" * 2**17, "1: the file has 131"),
    (A, A + '\n"d/e" = "h:1"', "6: boxes: invalid name"),
    (A, A + "".join(f'\nx{i} = "h{i}:1"' for i in range(126)), "4: boxes: there are 129 boxes"),
    (A, 'a = "host"', "5: boxes.a: host has no port"),
    (A, 'a = "[1:2]:3"', "5: boxes.a: invalid host"),
    (A, 'a = "0.0.0.0:5101"', "5: boxes.a: peers cannot connect"),
    (A, 'a = "localhost:5102"', "6: boxes.b: box a has the same address"),
    (A, 'a = { bind = "0.0.0.0" }', "5: boxes.a.address: missing"),
    (A, f'a = {{ address = "h:1", key = [{", ".join(KEYS)}] }}', "5: boxes.a.key: too many"),
    (A, f'a = {{ address = "h:1", key = {KEYS[0]} }}\nd = {{ address = "h:2", key = {KEYS[0]} }}',
     "6: boxes.d.key: the key is already in boxes.a.key"),
    (KV, "replica = 3", "11: agent kv: replica: unknown key"),
    (KV, "replicas = 0", "11: agent kv: replicas: got 0; expected an integer, 1 to 9"),
    (KV, "replicas = 3.0", "11: agent kv: replicas: got a floating-point number"),
    (KV, KV + '\nbox = "a"', "11: agent kv: replicas: 3 replicas need 3 boxes"),
    (KV, 'boxes = ["a", "a"]', "11: agent kv: boxes: a is listed twice"),
    (KV, "boxes = []", "11: agent kv: boxes: the list is empty"),
    (KV, 'box = "d"', "11: agent kv: box: unknown box d; expected a, b or c"),
    (KV, "shards = 257", "11: agent kv: shards: got 257"),
    (KV, "attrs.colour = 1", "11: agent kv: attrs.colour: agents of type"),
    (KV, 'routes.1 = "db"', "11: agent kv: routes.1: unknown agent db; expected kv"),
    (KV, 'routes.1 = "kv:32768"', "11: agent kv: routes.1: invalid port"),
    (KV, 'routes.1 = ["kv", "kv:1"]', "11: agent kv: routes.1: kv:1 is listed twice"),
    (KV, 'routes.next = "kv"', "11: agent kv: routes.next: unknown route"),
    (KV, KV + TTY, "12: agent tty: routes: no route for"),
    (KV, KV + TTY + 'routes.1 = "kv:7"',
     '14: agent tty: routes.1: agent kv has no route for its replies; expected 7 = "tty:1"'),
    (KV, KV + TTY + 'routes.1 = "kv"\nreplicas = 3', "15: agent tty: replicas: an interactive"),
    (KV, KV + TTY + 'routes.1 = "kv"\nshards = 2', "15: agent tty: shards: an interactive"),
    ('"kvs"', '"dummy"', "15: gateways.redis.to: agent kv has type dummy"),
    ('"resp"', '"grpc"', '14: gateways.redis.protocol: got "grpc"'),
    ('"resp"', '"http"', "15: gateways.redis.to: agent kv has type kvs_replica, which is not an "
     'application; expected an application of entities, or protocol = "resp"'),
    ('"resp"', '"zmq"\npassword_file = "p"', "15: gateways.redis.password_file: a zmq gateway"),
    ('"resp"', f'"resp"\nkeys = [{KEYS[0]}]', "15: gateways.redis.keys: a resp gateway"),
    ('"resp"', '"resp"\nannounce.a = "0.0.0.0:1"', "15: gateways.redis.announce.a: clients cannot"),
    ('"resp"', '"resp"\nannounce.a = "[::]:1"', "15: gateways.redis.announce.a: clients cannot"),
    ("{ a =", "{ d =", "16: gateways.redis.listen.d: unknown box"),
    (":6381", ":5102", "16: gateways.redis.listen.a: 127.0.0.1:5102 conflicts with boxes.b"),
    # Addresses as ZeroMQ and Redis clients write them.
    (A, 'a = "tcp://127.0.0.1:5101"',
     '5: boxes.a: the address must not start with tcp://; expected "127.0.0.1:5101"'),
    (A, 'a = "tcp://*:5101"', "5: boxes.a: peers cannot connect to all interfaces"),
    (A, 'a = "ipc:///tmp/a"', "5: boxes.a: the address must be a TCP address"),
    (A, 'a = { address = "h:1", bind = "tcp://*" }',
     '5: boxes.a.bind: the address must not start with tcp://; expected "0.0.0.0:1"'),
    ("127.0.0.1:6381", "redis://:secret@[::1]:6381/0", "16: gateways.redis.listen.a: the address "
     'must not start with redis://; expected "[::1]:6381"'),
    ("127.0.0.1:6381", "*:6381", "16: gateways.redis.listen.a: the address must not have *"),
    # Top-level keys below a table, and other things with their names.
    (A, A + '\nsecurity = "none"', "6: security: this top-level key is inside [boxes]"),
    ('name = "store"\n\n[boxes]', '[boxes]\nname = "store"', "3: name: this top-level key"),
    (KV, f"operators = [{KEYS[0]}]", "11: operators: this top-level key is inside [agents.kv]"),
    (KV, '[agents]\nsecurity = "none"', "12: security: this top-level key is inside [agents]"),
    (KV, '[agents.kv.routes]\nsecurity = "none"', "12: security: this top-level key"),
    (KV, f"[agents.kv.attrs]\nobservers = {KEYS[0]}", "12: observers: this top-level key"),
    ('"resp"', '"resp"\nobservers = []', "15: observers: this top-level key"),
    (KV, 'name = "kv"', "11: agent kv: name: unknown key"),
    (KV, "attrs.observers = 2", "11: agent kv: attrs.observers: agents of type"),
    (A, A + '\nsecurity = "127.0.0.1:5104"\nd = "d"', "7: boxes.d: d has no port"),
    # Types without their prefix.
    *(('"kvs"', f'"{written}"', f'10: agent kv: type: unknown type {written}; expected "{meant}"')
      for written, meant in [
          ("mine.Node", "python:mine.Node"), ("mine:Node", "python:mine.Node"),
          ("./lab/mine.py::Node", "python:lab.mine.Node"), ("py:mine.Node", "python:mine.Node"),
          ("mine.py", "python:mine.<class>"), ("./program", "exec:./program"),
          ("bin/Main", "exec:bin/Main"), ("exec program", "exec:./program")]),
]


class ServiceFileTest(unittest.TestCase):
    def setUp(self):
        self.service = self.enterContext(Service())

    def ovid(self, command, text, status=0):
        self.service.configure(text)
        result = self.service.run(command, self.service.file)
        self.assertEqual(result.returncode, status, result.stderr)
        return result

    def errors(self, text):
        return self.ovid("check", text, 1).stderr.replace("service.toml:", "").splitlines()

    def test_each_error_has_its_line_and_causes_no_other(self):
        for old, new, error in ERRORS:
            with self.subTest(error):
                errors = self.errors(STORE.replace(old, new))
                self.assertEqual([line[:len(error)] for line in errors], [error], errors)

    def test_all_errors_are_reported_in_the_order_of_the_file(self):
        text = STORE.replace(":5103", "").replace("kvs", "kws").replace("= 3", "= 4") + "x = 1"
        self.assertEqual([int(line.split(":")[0]) for line in self.errors(text)], [7, 10, 11, 17])

    def test_check_says_what_sharding_needs(self):
        scope, state = self.errors(STORE + '[agents.d]\ntype = "dummy"\nshards = 2')
        self.assertIn("traits.scope", scope)
        self.assertIn("agent::Shardable", state)

    def test_windows_line_endings_and_a_pipe_are_accepted(self):
        text = "\ufeff" + STORE.replace("\n", "\r\n")
        result = self.service.run("check", "/dev/stdin", stdin=text)
        self.assertEqual(result.stdout, "/dev/stdin: no errors; 1 agent, 3 boxes\n")

    def test_any_unicode_encoding_and_cr_line_ends_are_accepted(self):
        plan = self.ovid("plan", STORE).stdout
        for encoding, newline in ("utf-16", "\r\n"), ("utf-16-be", "\n"), ("utf-8", "\r"):
            (self.service.directory / self.service.file).write_text(STORE, encoding, None, newline)
            self.assertEqual(self.service.check("plan", self.service.file), plan)
            self.assertIn("updated", self.service.check("keys", self.service.file))

    def test_a_remote_box_without_keys_is_a_warning(self):
        remote = STORE.replace(A, 'a = "a.invalid:5101"').replace("127.0.0.1:5102", "b.invalid:1")
        self.assertRegex(self.ovid("check", remote).stderr, "warning: .*ovid keys")
        self.assertEqual(self.ovid("check", 'security = "none"\n' + remote).stderr, "")

    def test_an_address_that_a_box_of_this_host_cannot_listen_on_is_a_warning(self):
        for old, new, warning in (
                (A, 'a = "127.255.255.255:5101"', "box a: 127.255.255.255 is not a unicast"),
                (A, 'a = { address = "127.0.0.1:5101", bind = "192.0.2.1" }', "box a: 192.0.2.1"),
                ("127.0.0.1:6381", "192.0.2.1:6381", "gateway redis: 192.0.2.1 is not an address")):
            text = 'security = "none"\n' + STORE.replace(old, new)
            self.assertIn("warning: " + warning, self.ovid("check", text).stderr)

    def test_a_scenario_names_boxes(self):
        (self.service.directory / "faults").write_text("t=1 partition a,1 | c for_ms=1500\n")
        trace = self.service.check("sim", ROOT / "examples/store.toml", "--script",
                                   "faults", "--seconds", "10")
        self.assertIn("box a peer c down", trace)
        self.assertNotIn("box a peer b down", trace)

    def test_a_simulation_without_replies_causes_a_warning(self):
        self.service.configure('name = "x"\nboxes.a = "127.0.0.1:5101"\nagents.mute.type = "dummy"'
                               + TTY + 'routes.1 = "mute:7"\n')
        result = self.service.run("sim", self.service.file, "--seeds", "1..2")
        self.assertIn("no request got a reply", result.stderr)

    def test_timeouts_scale_with_the_given_number_of_local_boxes(self):
        boxes = "".join(f'\nx{i} = "127.0.2.{i}:5101"' for i in range(1, 98))
        self.service.configure(STORE.replace(A, A + boxes))
        for box in "ab":
            self.service.spawn(box, "run", self.service.file, box, "--nodes-here", "100")
        wait_until(lambda: "peer b info: up" in self.service.log("a"), "a session")
        self.service.processes["b"].send_signal(signal.SIGSTOP)
        silence = re.compile(r"silent for (\d+)")
        wait_until(lambda: silence.search(self.service.log("a")), "the failure timeout")
        self.assertGreaterEqual(int(silence.search(self.service.log("a"))[1]), 1400)

    def test_a_single_box_cannot_be_partitioned(self):
        result = self.service.run("sim", ROOT / "test/sim/cluster/store_single.toml",
                                  "--seeds", "1", "--faults", "partition")
        self.assertEqual(result.returncode, 2)
        self.assertIn("at least two boxes", result.stderr)

    def test_plan_shows_every_part(self):
        table = self.ovid("plan", STORE.replace(KV, KV + '\nshards = 2\nroutes.4 = "kv:5"')).stdout
        self.assertRegex(table, "kv/shard2 .* 8192-16383 +4 -> kv:5")
        picture = ElementTree.parse(self.service.directory / "plan.svg").getroot()
        for text in (table, "".join(picture.itertext())):
            for part in ("kv/shard2/replica", "(controller)/replica", "kv/proxy", "gateway"):
                self.assertEqual(text.count(part), 3, part)

    def test_the_manual_shows_real_output(self):
        page = (ROOT / "docs/reference/service-file.md").read_text()
        self.assertIn(self.ovid("plan", STORE).stdout.split("\nplan.svg")[0], page)
        for example in re.findall(r"```toml\n(name = .*?)```", page, re.DOTALL):
            self.ovid("check", example)

    def test_a_json_file_works_although_a_name_does_not_resolve(self):
        text = (ROOT / "examples" / "kvs.json").read_text()
        text = text.replace("{", '{"9": {"type": "dummy", "box": "gone.invalid:5009"},', 1)
        self.service.configure(text.replace("127.0.0.1", "localhost", 1), "grid.json")
        self.assertIn("3 boxes", self.service.check("check", "grid.json"))
        self.assertIn("gone.invalid:5009", self.service.check("plan", "grid.json"))
        self.service.check("sim", "grid.json", "--seeds", "1")
        result = self.service.run("grid", "grid.json", stdin="put k v\nget k\n")
        self.assertEqual(result.stdout, "ok\nv\n")
        self.assertIn("cannot resolve gone.invalid", result.stderr)


if __name__ == "__main__":
    isolate()
    unittest.main()
