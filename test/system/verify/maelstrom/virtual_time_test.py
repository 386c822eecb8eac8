"""The shortest run that shows virtual time at work."""
import pytest
from programs import echo, run, stored


@pytest.mark.usefixtures("virtual_time")
def test_an_hour_passes_at_once_and_the_seed_repeats_it():
    program = echo("print(time.time_ns(), os.getpid(), os.urandom(8).hex(), file=sys.stderr)", """
import threading
def sleep():
    began = time.monotonic()
    time.sleep(3600)
    print("slept", round(time.monotonic() - began), file=sys.stderr)
threading.Thread(target=sleep).start()
""")

    def log(seed):
        run(0, program, "echo", f"--node-count 1 --time-limit 3700 --rate 0.01 --seed {seed}")
        return stored("node-logs/n0.log")

    first = log(1)
    assert "slept 3600\n" in first and first == log(1) != log(2)
