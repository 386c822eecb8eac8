"""The counter check of the fault driver detects lost and repeated increments."""
import unittest

from support.chaos.workload import check_counter


def sequence(*results):
    """Increments with these results (None: unknown), except that the last one is a read."""
    operations = [{"operation": "incr", "invoke": 2 * index,
                   **({} if value is None else {"return": 2 * index + 1, "value": value})}
                  for index, value in enumerate(results)]
    operations[-1]["operation"] = "count"
    return operations


class Counters(unittest.TestCase):
    def test_an_unknown_increment_counts_at_most_once(self):
        check_counter(sequence(1, None, 2, 2))
        check_counter(sequence(1, None, 2, 3))
        self.assertRaises(AssertionError, check_counter, sequence(1, None, 2, 4))

    def test_an_acknowledged_increment_counts_exactly_once(self):
        for results in ((1, 2, 1), (1, 1, 2), (1, 3, 3), (None, 2, 1, 2)):
            self.assertRaises(AssertionError, check_counter, sequence(*results))


if __name__ == "__main__":
    unittest.main()
