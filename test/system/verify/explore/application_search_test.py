"""What the search of an application covers: attempts, time, endless work, values and depth."""
import re

import ovid
import pytest
import support
from searches import BANK, box, failure_of, final_counts

WALKS = {"depth": 1, "walks": 300, "options": ["--jobs", "1"]}
START = "self.run(job).then(self.got).otherwise(self.failed)"


def job(body, limits=""):
    return f"""{BANK}
@ovid.task(timeout=1, uses=[bank]{limits})
def job(task: ovid.Task) -> int:
    {body}
"""


def endings(service, body, before, **options):
    """Returns the bank's log and Box/a's count in all states without pending work."""
    file = service().with_name("endings")
    check = f"""
@ovid.invariant
def note(world):
    if world.calls_to(Box.poke) and not (world.messages() or world.timers() or world.tasks()):
        with open({str(file)!r}, "a") as file:
            print(("".join(world.outside(FakeBank).log), world.entities(Box)["a"].count), file=file)
"""
    file.write_text("")
    assert ovid.explore(service(box(body, before), check), exhaustive=True, calls=1,
                        **options).complete
    return set(map(eval, file.read_text().splitlines()))


def test_an_attempt_is_repeated_cut_off_or_late(service):
    task = job('bank.write("x"); return bank.write("y")')
    assert endings(service, START, task, attempts=1) == {("xy", 2)}
    none, one, two = (endings(service, START, task, preemptions=count) for count in range(3))
    assert none == {("xy", 2), ("xxy", 3), ("xyxy", 4), ("xyx", 2), ("xyxy", 2)}
    assert (one - none, two - one) == ({("xxyy", 3)}, {("xxyy", 4)})


def test_an_attempt_may_follow_giving_up_or_a_cancellation(service):
    assert endings(service, START, job('return bank.write("x")', ", attempts=1"), attempts=1) == {
        ("x", 1), ("", -1), ("x", -1)}
    stop = "; self.after(1, self.stop)\n\n    def stop(self) -> None:\n        self.cancel(job)"
    assert endings(service, START + stop, job('return bank.write("x")'), attempts=1) == {
        ("x", 1), ("", 0), ("x", 0)}


def test_an_attempt_that_must_fail_is_repeated_and_its_writes_stay(service):
    task = job('return 1 // (bank.write("x") > 3)')
    assert endings(service, START, task) == {("xxxx", 1)}
    report = str(failure_of(service(box(START, job("raise KeyError(7)"))), exhaustive=True))
    assert "tasks never end: Box/a job()" in report and "fails: KeyError: 7" in report


def test_equal_tasks_have_different_ids_which_their_attempts_share(service):
    task = job('return bank.write(task.id + " ")')
    found = endings(service, "self.run(job); self.run(job)", task)
    assert {len(set(log.split())) for log, _ in found} == {2}
    assert {len(log.split()) for log, _ in found} == {2, 3, 4}
    task = "@ovid.task(timeout=1, fake=lambda task: int(task.id[:4], 16))\n" \
           "def ask(task: ovid.Task) -> int: ..."
    counts = final_counts(service, "self.run(ask).then(self.got); " * 2, task)
    assert counts and all(count % 11 != 0 for count in counts), "equal ids would give 11 times one"


def test_a_saved_schedule_with_attempts_and_a_jump_replays(service, tmp_path):
    check = """
@ovid.at_end(further_calls=False)
def once(world):
    assert (world.outside(FakeBank).log, world.entities(Box)["a"].count) != (["x"] * 3, 9012)
"""
    task = job('return bank.write("x")')
    file = service(box("self.count = int(self.now); " + START, task), check)
    report = str(failure_of(file, replay=support.ROOT / "test/compat/attempts.schedule"))
    assert "late attempt 3 of task job()" in report and "not exact" not in report
    saved = (support.ROOT / "test/compat/attempts.schedule").read_text()
    edited = tmp_path / "edited.schedule"
    edited.write_text(re.sub(r"(?m)^(attempt .*job)\(\)", r"\1(1)", saved))
    assert "another task stands in for: attempt" in str(failure_of(file, replay=edited))


def test_the_clock_jumps_past_the_constants_of_the_code(service):
    body = """self.after(5000, self.look, self.now)

    def look(self, start: float) -> None:
        self.count = sum(self.now - start > limit for limit in (5000, 7000, 9000))"""
    assert final_counts(service, body) == {0, 1, 2, 3}
    assert final_counts(service, body, jumps=0) == {0}
    assert final_counts(service, body, ordered_timers=True) == {0}


@pytest.mark.parametrize("options", [{"exhaustive": True}, WALKS])
@pytest.mark.parametrize("body", [
    'self.send(Box.poke, "b" if self.key == "a" else "a")',
    'self.count += 1; self.send(Box.poke, "a")',
    'self.send(Box.poke, "a"); self.send(Box.poke, "a")'])
def test_messages_that_never_end_are_found_without_a_check(service, body, options):
    report = str(failure_of(service(box(body)), **options, fuel=4000))
    assert "messages or tasks never end" in report and "-> Box/a poke()" in report


def test_a_loop_that_multiplies_its_messages_is_told_from_a_wide_tree(service):
    loop = box('[self.send(Box.poke, "a") for _ in range(9)]')
    assert "never end" in str(failure_of(service(loop), exhaustive=True))
    tree = box("""self.spread(4)

    def spread(self, depth: int) -> None:
        [self.send(Box.spread, "a", depth - 1) for _ in range(9) if depth]""")
    assert ovid.explore(service(tree), exhaustive=True, calls=1, depth=2).complete


@pytest.mark.parametrize("body", [
    'self.count += 1; self.count < 1500 and self.send(Box.poke, "a")',
    'self.random.randrange(2) and self.send(Box.poke, "a")',
    'self.count or (self.send(Box.poke, "a"), self.after(9, self.got, 1))',
    'self.now < 60 and self.send(Box.poke, "a")'])
def test_messages_that_end_at_last_are_not_blamed(service, body):
    assert ovid.explore(service(box(body)), calls=1, walks=5, options=["--jobs", "1"]).complete


WEBHOOK = """
class Order(ovid.Entity):
    status: str = "new"

    @ovid.public
    def place(self) -> None:
        self.status = "pending" if self.status == "new" else self.status

    @ovid.public
    def pay(self) -> None:
        self.status = "paid" if self.status == "pending" else self.status

@ovid.at_end%s
def counts(world):
    assert all(world.entities(Order)[call.key].status != "pending"
               for call in world.calls_to(Order.pay))
"""


def test_invented_calls_repair_a_final_check_only_if_it_allows_them(service):
    assert "further_calls=True" in str(failure_of(service(WEBHOOK % ""), exhaustive=True))
    lenient = service(WEBHOOK % "(further_calls=True)")
    assert ovid.explore(lenient, exhaustive=True, calls=2).complete


GUARDED = """
LEAST = 750

class Till(ovid.Entity):
    @ovid.public
    def pay(self, cents: int) -> None:
        if cents < LEAST:
            raise ovid.Refused("too little")
        self.send(Till.book, self.key, cents)

    def book(self, cents: int) -> None:
        assert %s
"""


def test_a_pass_names_what_it_has_not_covered_and_strict_fails_for_it(service):
    file = service(GUARDED.replace("cents < LEAST", "cents - LEAST < 0") % "True")
    assert ovid.explore(file, exhaustive=True).not_covered == (
        "never ran: Till.book (shop)", "always refused: Till.pay (too little) (shop)")
    assert "never ran: Till.book" in str(failure_of(file, exhaustive=True, strict=True))
    assert "749, 750, 751" in str(ovid.explore(file, strict=True, **WALKS | {"walks": 20}))


@pytest.mark.parametrize("least, condition", [("750", "cents % 2 == 0"), ("-5", "cents >= 0"),
                                              ("0", 'self.key < "c"')])
def test_walks_draw_unusual_values(service, least, condition):
    file = service(GUARDED.replace("750", least) % condition)
    assert "would be parked" in str(failure_of(file, **WALKS))


def test_the_search_deepens_until_it_finds_a_bug_or_no_new_state(service):
    counter = box("self.count = min(self.count + 1, 5)").partition("def workload")[0]
    few = "@ovid.invariant\ndef few(world):\n    assert world.entities(Box)['a'].count < 5\n"
    assert "6 steps (breadth-first)" in str(failure_of(service(counter, few), exhaustive=True))
    found = ovid.explore(service(counter.replace("5)", "2)")), exhaustive=True)
    assert (found.complete, found.calls, found.states) == (True, 5, 9)


def test_a_recurring_timer_gets_a_stated_bound_unless_its_states_repeat(service):
    found = ovid.explore(service(box("self.count += 1; self.after(1, self.poke)")), exhaustive=True,
                         calls=1)
    assert found.complete and "--timers 512" in str(found)
    found = ovid.explore(service(box("self.after(1, self.poke)")), exhaustive=True)
    assert found.complete and "--timers" not in str(found)
    stuck = "stuck = ovid.leads_to(lambda world: bool(world.timers()), lambda world: False)"
    assert "fair cycle" in str(failure_of(service(box("self.after(1, self.poke)"), stuck),
                                          exhaustive=True))


def test_the_clock_may_jump_before_the_first_call_that_succeeds(service):
    body = 'if self.unix_time < 1.72e9: raise ovid.Refused("closed")\n        self.fail()'
    shop = box(body).partition("def workload")[0]
    assert "wait: the clock advances" in str(failure_of(service(shop), exhaustive=True))


def test_a_task_may_fail_until_a_later_one_has_run(service):
    tasks = job('return 1 // bank.has("open")') + """
@ovid.task(timeout=1, uses=[bank])
def unlock(task: ovid.Task) -> None:
    bank.write("open")
"""
    found = ovid.explore(service(box(START + "; self.run(unlock)", tasks)), walks=5, calls=1)
    assert found.complete and found.walks == 5


@pytest.mark.parametrize("seed", range(1, 5))
def test_a_trial_of_settling_hides_no_choice_from_the_search(service, seed):
    body = """self.count = -1; self.after(1, self.draw)

    def draw(self) -> None:
        self.count = self.random.choice([-1] * 6 + [1, 2, 3, 4])
        if self.count < 0:
            self.after(1, self.draw)"""
    check = "@ovid.eventually\ndef drawn(world):\n    assert world.entities(Box)['a'].count >= 0\n"
    assert final_counts(service, body, check, options=["--seed", seed]) == {1, 2, 3, 4}


@pytest.mark.parametrize("ordered", [False, True])
def test_a_counterexample_to_leads_to_may_have_a_jump(service, ordered):
    check = "late = ovid.leads_to(lambda world: world.entities(Box)['a'].count, lambda _: False)"
    file = service(box("self.count = int(self.now > 5)"), check)
    assert "wait: the clock" in str(failure_of(file, exhaustive=True, ordered_timers=ordered))


def test_timers_beyond_the_bound_settle_in_the_order_of_their_deadlines(service):
    job = """
class Job(ovid.Entity):
    is_slow: bool = False
    is_done: bool = False

    @ovid.public
    def start(self, is_slow: bool) -> None:
        self.is_slow = is_slow
        self.after(10 if is_slow else 1, self.finish)
        self.after(5, self.expire)

    def finish(self) -> None:
        self.is_done = True

    def expire(self) -> None:
        self.cancel(self.finish)

done = ovid.eventually(lambda world: all(job.is_done for job in world.all(Job)))
"""
    failure = failure_of(service(job), exhaustive=True, calls=1, timers=0)
    assert "start(is_slow=true)" in str(failure)


def test_a_spent_workload_is_not_taken_for_one_that_has_yet_to_begin(service):
    switch = box("self.delete() if self.count else self.got(1)").replace(
        'poke, "a")', 'poke, "a")\n    yield caller.call(Box.poke, "a")')
    check = "on = ovid.eventually(lambda world: 'a' in world.entities(Box), further_calls=True)"
    assert "returned False" in str(failure_of(service(switch, check), exhaustive=True, calls=2,
                                              options=["--callers", "1"]))


def test_tasks_that_wait_for_a_rate_limit_are_not_blamed(service):
    limited = """
class FakeApi(ovid.Fake):
    free_at: float = 0

    def post(self) -> None:
        if self.now < self.free_at:
            raise ovid.RetryAfter(60)
        self.free_at = self.now + 60

api = ovid.outside(object, fake=FakeApi)

@ovid.task(timeout=1, uses=[api])
def post(task: ovid.Task, number: int) -> None:
    api.post()
"""
    file = service(box("[self.run(post, number) for number in range(4)]", limited))
    assert ovid.explore(file, calls=1, depth=4, walks=3).walks == 3


def test_an_entity_that_polls_has_a_last_state(service):
    body = """self.run(job).then(self.polled)

    def polled(self, result: int) -> None:
        if not result:
            self.poke()"""
    task = job("return bank.flip()").replace(
        "    def has(", "    def flip(self): return self.random.randrange(2)\n    def has(")
    assert ovid.explore(service(box(body, task)), exhaustive=True, calls=1).complete


def test_giving_up_does_not_hide_a_body_that_raises(service):
    file = service(box(START, job("return nothing", ", attempts=3")))
    assert "whatever the fakes chose: NameError" in str(ovid.explore(file, exhaustive=True))
