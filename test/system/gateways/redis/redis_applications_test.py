"""Programs that are written for Redis run on the store with their default options."""
import pathlib
import shutil
import subprocess
import unittest
import urllib.request

from support import TIMEOUT, isolate, python_with, require_scripts, scaled, wait_until
from support.configurations import store_service
from support.service import Service

PROGRAMS = pathlib.Path(__file__).with_name("redis_applications")


def run(*command):
    return subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          timeout=scaled(200))


class Applications(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.service = cls.enterClassContext(Service(store_service()))
        cls.service.start_all()
        cls.client = cls.service.redis("a")

    def setUp(self):
        self.client("FLUSHALL")

    def require(self, package, *probe):
        if not shutil.which(probe[0]) or len(probe) > 1 and run(*probe).returncode != 0:
            self.skipTest(f"{package} is not installed")

    def check(self, *command):
        result = run(*command)
        self.assertEqual(result.returncode, 0, result.stdout)
        return result.stdout

    def check_python(self, program, *modules):
        if not (python := python_with("redis", *modules)):
            self.skipTest(f"no Python has {', '.join(('redis', *modules))}")
        self.check(python, "-B", PROGRAMS / program, str(TIMEOUT))

    def background(self, *command):
        process = self.enterContext(subprocess.Popen(command, text=True, stdout=subprocess.PIPE,
                                                     stderr=subprocess.STDOUT))
        self.addCleanup(process.kill)
        return process

    def test_django_cache_and_sessions(self):
        self.check_python("django_site.py", "django", "django_redis")

    def test_flask_caching_and_flask_limiter(self):
        require_scripts()
        self.check_python("flask_site.py", "flask_caching", "flask_limiter")

    def test_locks_and_transactions_of_redis_py(self):
        require_scripts()
        self.check_python("locks.py")

    def test_celery(self):
        require_scripts()
        self.check_python("celery_tasks.py", "celery")

    def test_php_sessions(self):
        require_scripts()
        self.require("php-redis", "php", "--ri", "redis")
        self.check("php", PROGRAMS / "session.php")

    def test_redis_cli_bigkeys_and_stat(self):
        self.require("redis-tools", "redis-cli")
        self.client.pipeline([("SET", "s", "four"), ("RPUSH", "l", 1, 2, 3), ("HSET", "h", 1, 2)])
        report = self.check("redis-cli", "-p", "6382", "--bigkeys")
        self.assertRegex(report, r"Biggest +list found ['\"]+l['\"]+ has 3 items")
        table = self.background("stdbuf", "-oL", "redis-cli", "-p", "6382", "--stat").stdout
        self.assertRegex([table.readline() for _ in range(3)][2], r"^3 +[\d.]+[BK] +\d+ +0 +\d+ ")

    def test_a_whole_redis_benchmark(self):
        self.require("redis-tools", "redis-benchmark")
        report = self.check("redis-benchmark", "-p", "6383", "-q", "-n", "100")
        self.assertNotRegex(report, "WARNING|ERR|Error")
        self.assertIn("MSET", report)

    def test_the_prometheus_exporter(self):
        def scrape():
            try:
                direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
                with direct.open("http://127.0.0.1:9121/metrics") as response:
                    return response.read().decode()
            except OSError:
                return None

        self.require("prometheus-redis-exporter", "prometheus-redis-exporter")
        self.client("SET", "k", "v", "EX", 600)
        self.background("prometheus-redis-exporter", "-redis.addr", "127.0.0.1:6381",
                        "-web.listen-address", "127.0.0.1:9121")
        metrics = wait_until(scrape, "the exporter")
        for line in ("redis_up 1", 'redis_db_keys{db="db0"} 1',
                     'redis_db_keys_expiring{db="db0"} 1',
                     'redis_exporter_last_scrape_error{err=""} 0'):
            self.assertIn(line, metrics.splitlines())


if __name__ == "__main__":
    isolate()
    unittest.main()
