"""What language runtimes, wrapper scripts and race detectors need from virtual time."""
import os
import pathlib
import shutil
import subprocess

import pytest
from programs import SHORT, echo, run, script, stored

pytestmark = pytest.mark.usefixtures("virtual_time")
PRELUDE = "".join(f"#include <{name}.h>\n" for name in """assert errno fcntl poll pthread signal
    stdint stdio stdlib string sys/epoll sys/file sys/socket sys/stat sys/timerfd sys/uio sys/wait
    time unistd""".split()) + """
#include <initializer_list>
#include <thread>
volatile int count;
int ends[2];
long ms() {
  timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}
void handle(int flags) {
  struct sigaction action = {};
  action.sa_flags = flags | SA_SIGINFO;
  action.sa_sigaction = [](int, siginfo_t* info, void*) { count += info->si_pid == getpid(); };
  sigaction(SIGUSR1, &action, 0);
}
// Writes 1 MB in one call, while another thread slowly reads it.
void transfer(long (*put)(char*, long)) {
  static char sent[1000000], received[1000000];
  for (char& each : sent) each = rand();
  std::thread reader([] {
    for (long at = 0; at < 1000000; usleep(1000)) at += read(ends[0], received + at, 50000);
  });
  assert(put(sent, 1000000) == 1000000);
  reader.join();
  assert(memcmp(sent, received, 1000000) == 0);
}
"""
SCENARIOS = {
    "clock_calibration": """
        timespec a, b;
        clock_gettime(CLOCK_MONOTONIC, &a);
        clock_gettime(CLOCK_MONOTONIC, &b);
        assert((b.tv_sec - a.tv_sec) * 1000000000 + b.tv_nsec - a.tv_nsec > 1000);""",
    "periodic_timerfd": """
        uint64_t ticks;
        const long began = ms();
        const int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
        itimerspec setting{{0, 100000000}, {1, 0}};
        assert(timerfd_settime(timer, 0, &setting, 0) == 0);
        assert(read(timer, &ticks, 8) == 8 && ticks == 1 && labs(ms() - began - 1000) < 3);
        usleep(550000);
        assert(timerfd_gettime(timer, &setting) == 0 && setting.it_value.tv_nsec / 1e6 < 51);
        assert(read(dup(timer), &ticks, 8) == 8 && ticks == 5);""",
    "polled_timerfd": """
        uint64_t ticks;
        const int timer = timerfd_create(CLOCK_REALTIME, TFD_NONBLOCK), set = epoll_create(1);
        epoll_event event{EPOLLIN};
        epoll_ctl(set, EPOLL_CTL_ADD, timer, &event);
        itimerspec setting{{}, {time(0) + 2, 0}}, off{};
        timerfd_settime(timer, TFD_TIMER_ABSTIME, &setting, 0);
        assert(read(timer, &ticks, 8) == -1 && errno == EAGAIN);
        assert(epoll_wait(set, &event, 1, -1) == 1 && time(0) == setting.it_value.tv_sec);
        timerfd_settime(timer, 0, &off, 0);
        assert(epoll_wait(set, &event, 1, 1000) == 0);
        for (int i = 0; i < 5000; ++i) assert(close(timerfd_create(CLOCK_MONOTONIC, 0)) == 0);""",
    "named_pipes": """
        mkfifo("unused", 0600);
        mkfifo("used", 0600);
        std::thread([] { open("unused", O_RDONLY); abort(); }).detach();
        std::thread writer([] { sleep(1); write(open("used", O_WRONLY), "x", 1); });
        char byte;
        assert(read(open("used", O_RDONLY), &byte, 1) == 1 && byte == 'x');
        writer.join();""",
    "full_pipe": """
        pipe(ends);
        transfer([](char* data, long size) { return write(ends[1], data, size); });
        transfer([](char* data, long size) {
          iovec parts[]{{data, 10}, {data + 10, 300000}, {data + 300010, size - 300010ul}};
          return writev(ends[1], parts, 3);
        });""",
    "full_socket": """
        socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
        transfer([](char* data, long size) { return send(ends[1], data, size, 0); });""",
    "file_lock": """
        const int first = creat("lock", 0600);
        flock(first, LOCK_EX);
        std::thread waiter([] { count = flock(open("lock", O_RDONLY), LOCK_EX) == 0; });
        sleep(1);
        assert(count == 0);
        flock(first, LOCK_UN);
        waiter.join();
        assert(count == 1);""",
    "cancellation": """
        pipe(ends);
        mkfifo("unused", 0600);
        for (long how = 0; how < 4; ++how) {
          pthread_t thread;
          pthread_create(&thread, 0, [](void* how) -> void* {
            char byte;
            if ((long)how == 0) sleep(1000);
            if ((long)how == 1) read(ends[0], &byte, 1);
            if ((long)how == 2) poll(0, 0, -1);
            if ((long)how == 3) open("unused", O_RDONLY);
            abort();
          }, (void*)how);
          usleep(10000);
          pthread_cancel(thread);
          pthread_join(thread, 0);
        }""",
    "signals_to_itself": """
        handle(0);
        raise(SIGUSR1);
        kill(getpid(), SIGUSR1);
        kill(-getpid(), SIGUSR1);
        sigqueue(getpid(), SIGUSR1, {});
        pthread_sigqueue(pthread_self(), SIGUSR1, {});
        assert(count == 5);
        sigset_t set{};
        siginfo_t info;
        sigaddset(&set, SIGUSR2);
        sigprocmask(SIG_BLOCK, &set, 0);
        raise(SIGUSR2);
        assert(sigwaitinfo(&set, &info) == SIGUSR2 && info.si_pid == getpid());""",
    "interrupted_read": """
        char byte;
        pipe(ends);
        std::thread sender([] {
          for (int i = 0; i < 2; ++i) { sleep(1); kill(getpid(), SIGUSR1); }
          sleep(1);
          write(ends[1], "x", 1);
        });
        handle(0);
        assert(read(ends[0], &byte, 1) == -1 && errno == EINTR);
        handle(SA_RESTART);
        assert(read(ends[0], &byte, 1) == 1 && count == 2);
        sender.join();""",
    "killed_child": """
        mkfifo("unused", 0600);
        for (int signal : {SIGKILL, SIGTERM}) {
          int status, child = fork();
          if (child == 0) open("unused", O_RDONLY);
          sleep(1);
          kill(child, signal);
          assert(waitpid(child, &status, 0) == child && WTERMSIG(status) == signal);
        }""",
}


def build(directory, source, *flags):
    program = directory / "program"
    subprocess.run(["c++", "-w", "-pthread", *flags, "-o", program, "-xc++", "-"], check=True,
                   input=source, text=True)
    return program


@pytest.fixture(scope="module")
def scenarios(tmp_path_factory):
    """A program that plays the scenario of its first argument, and then execs the others."""
    cases = "".join(f'if (!strcmp(words[1], "{name}")) {{ {code} }}\n'
                    for name, code in SCENARIOS.items())
    return build(tmp_path_factory.mktemp("scenarios"),
                 f"{PRELUDE} int main(int, char** words) {{ {cases} execv(words[2], words + 2); }}")


@pytest.mark.parametrize("name", SCENARIOS)
def test_system_calls_behave_as_in_real_time(scenarios, name):
    run(0, [scenarios, name, *echo("pass")], "echo", SHORT)


def test_a_pipe_is_read_when_its_writer_ends_right_after_the_write(tmp_path):
    relay = build(tmp_path, PRELUDE + r"""
        void* pass(void* line) { return (void*)write(1, line, strlen((char*)line)); }
        int main() {
          pthread_t thread;
          for (char line[9999]; fgets(line, sizeof line, stdin); pthread_detach(thread))
            pthread_create(&thread, nullptr, pass, strdup(line));
        }""")
    wrapper = script(f"#!/bin/sh\n{echo('pass')[0]} | {relay} | cat\n", "wrapper")
    run(0, wrapper, "echo", SHORT)


def test_a_node_writes_more_than_a_pipe_holds_through_tee_and_its_seed_repeats():
    inner = echo("if 'text' in body: print(time.time_ns(), file=sys.stderr); continue\n"
                 "        for size in 200_000, *[5000] * 24: send('n0', type='x', text='x' * size)")
    wrapper = script(f"#!/bin/sh\ntee in.log | {inner[0]} | tee out.log\n", "wrapper")
    logs = set()
    for _ in range(3):
        run(0, wrapper, "echo", SHORT)
        logs.add(stored("node-logs/n0.log"))
    assert len(logs) == 1 and logs.pop().count("\n") > 25


@pytest.mark.parametrize("options", ["", "--real-time"])
def test_a_link_to_a_wrapper_without_a_first_line_runs_in_its_own_directory(options):
    echo("pass")
    script('mkdir mine || exit\nexec "$(dirname "$0")/node"\n', "wrapper")
    pathlib.Path("bin").mkdir()
    pathlib.Path("bin/link").symlink_to("../wrapper")
    run(0, ["bin/link"], "echo", f"--node-count 2 --time-limit 1 {options}")


def test_a_binary_for_another_system_is_not_given_to_the_shell():
    assert "another system" in run(255, script("MZ\0\0"), "echo", SHORT)


def test_the_single_processor_is_named_only_to_a_program_that_counted():
    starved = "if len(os.sched_getaffinity(0)) == 1: signal.pause()"
    assert "single processor" in run(255, echo("pass", starved), "echo", SHORT)
    assert "processor" not in run(255, echo("pass", "signal.pause()"), "echo", SHORT)
    seeks_stack = ("from ctypes import *; libc = CDLL(None); libc.pthread_self.restype = c_ulong; "
                   "libc.pthread_getattr_np(c_ulong(libc.pthread_self()), c_buffer(128)); ")
    assert "processor" not in run(255, echo("pass", seeks_stack + "signal.pause()"), "echo", SHORT)


@pytest.mark.parametrize("attempt, message", [
    ("os.write(2, b'%f retrying %0999d\\n' % (time.time(), 0))", "logged more than 64 MiB"),
    ("time.time(); os.getpid()", "computed for 10 s")], ids=["logging", "silent"])
def test_an_endless_retry_reaches_a_limit_despite_rare_pauses(attempt, message):
    loop = f"for i in range(1, 10**9): {attempt}; i % 5000 or time.sleep(0.0002)"
    assert message in run(255, echo(loop), "echo", SHORT)


def test_the_report_of_threadsanitizer_fails_the_test(tmp_path, monkeypatch):
    program = build(tmp_path, PRELUDE + """
        void increment() { ++count; }
        int main(int, char** words) {
          std::thread other(increment);
          if (*words[1] == 'j') other.join();
          usleep(1000);
          increment();
          execv(words[2], words + 2);
        }""", "-fsanitize=thread", "-g")
    monkeypatch.setenv("TSAN_OPTIONS", "log_path=elsewhere:exitcode=0")
    run(0, [program, "join", *echo("pass")], "echo", SHORT)
    report = run(255, [program, "race", *echo("pass")], "echo", SHORT)
    assert "race detector: data race" in report and "increment" in report


def test_the_race_detector_of_go_sees_handlers_overlap_at_a_low_rate(tmp_path):
    if not shutil.which("go"):
        pytest.skip("go is not installed")
    source = pathlib.Path(__file__).with_name("racy.go")
    subprocess.run(["go", "build", "-race", source], check=True,
                   env=os.environ | {"GOCACHE": f"{tmp_path}/cache", "GOPATH": f"{tmp_path}/path"})
    options = "--node-count 1 --concurrency 2 --time-limit 10 --rate 10"
    run(0, ["racy", "lock"], "echo", options)
    report = run(255, ["racy", "none"], "echo", options)
    assert "race detector: data race" in report and "racy.go:" in report
    assert "differed" not in report
    hiding = script(f"#!/bin/sh\nexec {tmp_path}/racy none 2>log\n")
    assert "race detector" in run(255, hiding, "echo", options)
