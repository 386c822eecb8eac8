"""share/ovid.rules.yml, evaluated by `promtool test rules`."""
import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from support import ROOT, require_programs

RULES = ROOT / "share" / "ovid.rules.yml"
ONE_CRASH, CRASH_LOOP, OUTAGE = "0x4 1x5", "0+1x10", "0x4 60+60x5"


def series(name, values, **labels):
    labels = {"job": "ovid", "instance": "a", **labels}
    pairs = ",".join(f'{key}="{value}"' for key, value in labels.items())
    return {"series": f"{name}{{{pairs}}}", "values": values}


def grid(uptime="0+60x10", ended="0x10", outage="0x10", instance="a", large=False):
    """What six nodes report about the seventh."""
    peer, reason = ({}, {}) if large else ({"peer": 6}, {"reason": "refused"})
    found = [series("up", "1x10", instance=instance)]
    for node in range(6):
        own = {"node": node, "instance": instance}
        found += [series("ovid_uptime_seconds", uptime, **own),
                  series("ovid_outage_seconds", outage, **own, **peer),
                  series("ovid_ended_sessions_total", ended, **own, **peer, **reason)]
    return found


def keys(lifetime, peak, factor=1):
    """The use of idempotency_capacity by the second. A generation expires a lifetime after its end.
    After half an hour, the load changes by the factor."""
    generation = max(lifetime / 16, 1)

    def written(second):
        return peak / (lifetime + generation) * (second + (factor - 1) * max(second - 1800, 0))

    return lambda second: written(second) - written((second - lifetime) // generation * generation)


def sawtooth(period, low, high):
    return lambda second: low + (high - low) * (second % period) / period


def sampled(name, value, times, **labels):
    return series(name, " ".join(f"{value(second):f}" for second in times), **labels)


def capacity(use, ratio, times, group):
    limit = "capacity" if use == "used" else f"{use}_capacity"
    return [sampled(f"ovid_{use}_bytes", lambda at: ratio(at) * 2**24, times, node=0, group=group),
            sampled(f"ovid_{limit}_bytes", lambda _: 2**24, times, node=0, group=group)]


class RulesTest(unittest.TestCase):
    def evaluate(self, samples, checks, interval=60):
        with tempfile.TemporaryDirectory() as directory:
            shutil.copy(RULES, directory)
            pathlib.Path(directory, "test.yml").write_text(json.dumps({
                "rule_files": [RULES.name], "evaluation_interval": f"{interval}s",
                "tests": [{"interval": f"{interval}s", "input_series": samples,
                           "promql_expr_test": checks}]}))
            done = subprocess.run(["promtool", "test", "rules", "test.yml"], cwd=directory,
                                  capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class CyclesTest(RulesTest):
    """Hours of series that rise and fall."""

    def assert_quiet(self, samples, times, since=0):
        alerts = 'ALERTS{alertstate="firing",alertname!="ExporterDown"}'
        self.evaluate(samples, [{"expr": f"count_over_time({alerts}[{times[-1] - since}s])",
                                 "eval_time": f"{times[-1]}s", "exp_samples": []}], times.step)

    def assert_fires_throughout(self, alert, use, ratio, since, until):
        for step in 15, 60:
            self.evaluate(capacity(use, ratio, range(0, until + 1, step), "shop"), [
                {"expr": f'count(ALERTS{{alertstate="firing",alertname="{alert}"}})',
                 "eval_time": f"{second}s", "exp_samples": [{"labels": "{}", "value": 1}]}
                for second in range(since, until + 1, step)], step)

    def test_the_expiry_of_keys_is_quiet_for_any_lifetime(self):
        lifetimes = 1, 7, 60, 300, 900, 1000, 1800, 2500, 3600, 7200, 13000, 86400, 365 * 86400
        for times in range(0, 3600, 15), range(0, 7200, 60):
            self.assert_quiet([
                each for peak in (0.3, 0.6, 0.79) for life in lifetimes
                for each in capacity("idempotency", keys(life, peak), times, f"{life}/{peak}")
            ], times)

    def test_a_rise_of_the_load_that_the_keys_have_room_for_is_quiet(self):
        times = range(0, 7200, 15)
        self.assert_quiet(capacity("idempotency", keys(3600, 0.6, 1.2), times, "shop"), times)

    def test_data_that_comes_and_goes_is_quiet_after_its_first_cycle(self):
        times = range(0, 3 * 3600, 30)
        self.assert_quiet([
            each for use in ("used", "backlog", "parked", "idempotency")
            for period in (70, 225, 600, 1000, 3600) for low in (0, 0.7)
            for each in capacity(use, sawtooth(period, low, 0.78), times, f"{use}/{period}/{low}")
        ], times, since=3700)

    def test_every_metric_that_a_rule_reads_may_follow_a_healthy_cycle(self):
        times = range(0, 3600, 15)
        samples = [sampled("up", lambda _: 1, times)]
        for period in 40, 225, 900:
            def pulse(second, period=period):
                return int(second % period < 15)

            def batches(second, period=period):
                return second // period

            own = {"node": period, "group": period}
            samples += [sampled(f"ovid_{name}", value, times, **own) for name, value in {
                "uptime_seconds": lambda at: at, "outage_seconds": lambda at: 5 * pulse(at),
                "ended_sessions_total": lambda at: at // 900,
                "has_leader": lambda at: 1 - pulse(at), "agent_failing": pulse,
                "method_failing": pulse, "disk_state": lambda at: pulse(at) * (1 + at % 2),
                "time_ahead_seconds": pulse, "parked_events": pulse, "limits_reached": pulse,
                "is_paused": pulse, "oldest_task_seconds": sawtooth(period, 0, 290),
                "timer_lag_seconds": sawtooth(period, 0, 25),
                "certificate_expiry_timestamp_seconds": lambda at: at - at % 600 + 900,
                "certificate_warning_timestamp_seconds": lambda at: at - at % 600 + 675}.items()]
            for name, good, bad in (("calls", "ok", "not_executed"),
                                    ("ended_workflows", "completed", "refused")):
                samples += [sampled(f"ovid_{name}_total", value, times, agent=period, outcome=each)
                            for each, value in ((good, lambda at: at), (bad, batches))]
            for use in "used", "backlog", "parked", "idempotency":
                samples += capacity(use, sawtooth(period, 0.64, 0.68), times, period)
        self.assertEqual({each["series"].partition("{")[0] for each in samples},
                         {"up", *re.findall(r"(?<!:)\bovid_\w+", RULES.read_text())})
        self.assert_quiet(samples, times, since=900)

    def test_keys_that_outgrow_their_capacity_are_reported_early_and_without_a_break(self):
        for lifetime, factor, minutes in ((600, 2, 5), (1800, 2, 8), (3600, 2, 11), (3600, 10, 3),
                                          (7200, 3, 11), (14400, 5, 12), (86400, 30, 11)):
            ratio = keys(lifetime, 0.6, factor)
            full = next(second for second in range(0, 86400, 60) if ratio(second) >= 1)
            with self.subTest(lifetime=lifetime, factor=factor):
                self.assertLess(1800 + 60 * minutes, full)
                self.assert_fires_throughout("CapacityFillingUp", "idempotency", ratio,
                                             1800 + 60 * minutes, full)

    def test_a_cycle_whose_data_stays_is_reported(self):
        self.assert_fires_throughout(
            "CapacityFillingUp", "used", lambda at: (at % 600 if at < 1800 else at - 1800) / 2000,
            2580, 3780)

    def test_a_shard_that_fills_again_after_it_was_nearly_full_is_reported(self):
        self.assert_fires_throughout("CapacityFillingUp", "used",
                                     lambda at: 0.9 if at < 600 else (at - 600) / 600, 780, 1200)

    def test_an_expiry_does_not_end_the_alert_of_a_nearly_full_shard_but_more_room_does(self):
        for lifetime in 3600, 28800:
            self.assert_fires_throughout("CapacityNearlyReached", "idempotency",
                                         keys(lifetime, 0.83), 1800, 5400)
        times = range(0, 1200, 60)
        self.assert_quiet(capacity("used", lambda at: 0.9 if at < 600 else 0.74, times, "shop"),
                          times, since=600)


class AlertsTest(RulesTest):
    """Ten minutes of one sample per minute."""

    def assert_firing(self, samples, *alerts, peer=None):
        """Exactly these alerts fire after ten minutes, once each."""
        label = "" if peer is None else f',peer="{peer}"'
        check = {"expr": 'count by (alertname, peer) (ALERTS{alertstate="firing"})',
                 "eval_time": "10m",
                 "exp_samples": [{"labels": f'{{alertname="{name}"{label}}}', "value": 1}
                                 for name in alerts]}
        self.evaluate(samples, [check])

    def test_a_healthy_grid_and_a_single_restart_are_quiet(self):
        self.assert_firing(grid())
        self.assert_firing(grid(ended=ONE_CRASH))

    def test_one_crash_among_seven_is_only_a_node_down(self):
        self.assert_firing(grid(ended=ONE_CRASH, outage=OUTAGE), "NodeDown", peer=6)
        self.assert_firing(grid(ended=ONE_CRASH, outage=OUTAGE, large=True), "NodeDown")

    def test_a_crash_loop_is_reported(self):
        self.assert_firing(grid(ended=CRASH_LOOP), "SessionsEnd", peer=6)
        self.assert_firing(grid(ended=CRASH_LOOP, large=True), "SessionsEnd")

    def test_a_dead_grid_is_reported_even_beside_a_healthy_one(self):
        dead = grid("0+60x7 stale", "0x7 stale", "0x7 stale")
        self.assert_firing(dead, "AllNodesDown")
        self.assert_firing(dead + grid(instance="b"), "AllNodesDown")

    def test_a_group_is_reported_if_no_replica_has_a_leader(self):
        isolated = grid() + [series("ovid_has_leader", "1x4 0x5", node="a", group="kv")]
        self.assert_firing(isolated, "NoLeader")
        self.assert_firing(isolated + [series("ovid_has_leader", "1x10", node="b", group="kv")])

    def test_an_agent_that_keeps_failing_is_reported_once(self):
        for values, alerts in (("0x10", ()), ("1x4 0x5", ()), ("0x4 1x5", ("AgentFailing",))):
            replicas = [series("ovid_agent_failing", values, node=box, group="x") for box in "ab"]
            self.assert_firing(grid() + replicas, *alerts)

    def test_a_method_that_keeps_failing_is_reported(self):
        for values, alerts in (("0x10", ()), ("1x4 0x5", ()), ("0x8 1 0", ()),
                               ("0x4 1x5", ("MethodFailing",)),
                               ("0x4 1 1 1 1 0 1", ("MethodFailing",))):
            failing = series("ovid_method_failing", values, agent="shop", method="Order.place")
            self.assert_firing(grid() + [failing], *alerts)

    def test_calls_that_stay_unserved_are_reported_once_but_no_failover_or_bad_request(self):
        for outcome, values, alerts in (("unknown", "0+20x10", ("CallsUnserved",)),
                                        ("not_executed", "0+20x10", ("CallsUnserved",)),
                                        ("unknown", "0+2x10", ()), ("unknown", "0x7 500x2", ()),
                                        ("invalid", "0+500x10", ()), ("failed", "0+500x10", ())):
            calls = [series("ovid_calls_total", counts, node=box, agent="shop", method="A.b",
                            outcome=each)
                     for box in "ab" for each, counts in (("ok", "0+100x10"), (outcome, values))]
            self.assert_firing(grid() + calls, *alerts)

    def test_a_type_is_reported_if_most_of_its_workflows_fail(self):
        for completed, outcome, values, alerts in (
                ("0+5x10", "refused", "0+6x10", ("WorkflowsFailing",)),
                ("0x10", "timed_out", "0+1x10", ("WorkflowsFailing",)),
                ("0+5x10", "refused", "0+4x10", ()), ("0x10", "refused", "0x4 2x5", ()),
                ("0x10", "cancelled", "0+9x10", ()), ("0x10", "refused", "90x3 stale 90x5", ())):
            ends = [series("ovid_ended_workflows_total", counts, agent="shop", type="Order",
                           outcome=each)
                    for each, counts in (("completed", completed), (outcome, values))]
            self.assert_firing(grid() + ends, *alerts)

    def test_a_slow_or_blocked_disk_is_reported(self):
        for values, alerts in (("0x10", ()), ("0x4 1x5", ("DiskSlow",)),
                               ("0x4 2x5", ("DiskBlocked",))):
            disks = [series("ovid_disk_state", values, node="a", group=group) for group in "xy"]
            self.assert_firing(grid() + disks, *alerts)

    def test_a_group_whose_time_stays_ahead_is_reported_once(self):
        for values, alerts in (("0x10", ()), ("0x9 3", ()), ("0x4 86400x5", ("TimeAhead",))):
            ahead = [series("ovid_time_ahead_seconds", values, node=box, group="kv")
                     for box in "abc"]
            self.assert_firing(grid() + ahead, *alerts)

    def test_the_stuck_work_of_an_application_is_reported(self):
        for metric, calm, high, alert in (("ovid_parked_events", 0, 1, "WorkParked"),
                                          ("ovid_oldest_task_seconds", 20, 400, "TaskOld"),
                                          ("ovid_timer_lag_seconds", 5, 68, "TimersLate"),
                                          ("ovid_backlog_bytes", 5000, 2**25, "BacklogHigh"),
                                          ("ovid_limits_reached", 0, 1, "LimitReached"),
                                          ("ovid_is_paused", 0, 1, "Paused")):
            self.assert_firing(grid() + [series(metric, f"{calm}x10", node="a", group="shop")])
            self.assert_firing(grid() + [series(metric, f"{high}x10", node="a", group="shop")],
                               alert)

    def test_each_capacity_is_reported_from_80_percent(self):
        for use, limit in (("used", "capacity"), ("backlog", "backlog_capacity"),
                           ("parked", "parked_capacity"), ("idempotency", "idempotency_capacity")):
            for used, alerts in ((799, ()), (800, ("CapacityNearlyReached",))):
                shard = [series(f"ovid_{name}_bytes", f"{value}x10", node=box, group="shop")
                         for name, value in ((use, used), (limit, 1000)) for box in "ab"]
                self.assert_firing(grid() + shard, *alerts)

    def test_each_capacity_is_reported_an_hour_before_it_is_full(self):
        for use, limit in (("used", "capacity"), ("backlog", "backlog_capacity"),
                           ("parked", "parked_capacity"), ("idempotency", "idempotency_capacity")):
            for used, alerts in (("0+16x10", ("CapacityFillingUp",)), ("0+14x10", ())):
                shard = [series(f"ovid_{name}_bytes", values, node=box, group="shop")
                         for name, values in ((use, used), (limit, "1000x10")) for box in "ab"]
                self.assert_firing(grid() + shard, *alerts)

    def test_only_lasting_growth_of_a_group_is_projected(self):
        for case, replicas, alerts in (
                ("a jump", ["0+1x7 600+1x2"], ()), ("a decline", ["700-50x10"], ()),
                ("a catch-up", ["700x10", "0+70x10"], ()),
                ("a failover", ["0+50x8 stale", "_x9 450 500"], ("CapacityFillingUp",))):
            shard = [series(f"ovid_{name}_bytes", values, node=box, group="shop")
                     for box, used in enumerate(replicas)
                     for name, values in (("used", used), ("capacity", "1000x10"))]
            with self.subTest(case):
                self.assert_firing(grid() + shard, *alerts)

    def test_a_certificate_is_reported_from_three_weeks_before_it_expires(self):
        for days, alerts in ((22, ()), (20, ("CertificateExpires",)), (0, ("CertificateExpires",))):
            expiry = series("ovid_certificate_expiry_timestamp_seconds", f"{days * 86400}x10",
                            node="a")
            self.assert_firing(grid() + [expiry], *alerts)

    def test_a_short_lived_certificate_is_reported_once_its_box_warns(self):
        expiry = series("ovid_certificate_expiry_timestamp_seconds", "86400x10", node="a")
        for time, alerts in ((40000, ()), (1, ("CertificateExpires",))):
            warning = series("ovid_certificate_warning_timestamp_seconds", f"{time}x10", node="a")
            self.assert_firing(grid() + [expiry, warning], *alerts)

    def test_a_frozen_grid_is_reported(self):
        self.assert_firing(grid(uptime="0+60x4 240x5"), "AllNodesDown")

    def test_a_dead_or_unconfigured_exporter_is_reported(self):
        self.assert_firing([series("up", "1x4 0x5")], "ExporterDown")
        self.assert_firing([series("up", "1x10", job="other")], "ExporterDown")


if __name__ == "__main__":
    require_programs("promtool")
    unittest.main()
