"""A million events of seven nodes: their page is small and works. Times are printed, not
asserted."""
import pathlib
import time
from typing import Any, Callable

import pictures

EVENTS_MIN = 1_000_000
BYTES_PER_EVENT_MAX = 40

# Draws so much of the run, beginning at that part of it. Returns how many milliseconds the page was busy.
DRAW = """
  const {view} = page.model;
  const {begin, end} = view.scale;
  const from = begin + arguments[1] * (end - begin - arguments[0]);
  view.show(from, from + arguments[0]);
  page.frames = [];
  page.draw();
  return page.frames[0];
"""
PLACES = 10
TIMES = 3


class Million(pictures.PageTest):
    page: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.page = cls.page_of("million")
        cls.browser.open(cls.page)

    def work(self, act: Callable[[], Any]) -> float:
        """How many milliseconds the page has worked for that: what it takes on an idle machine."""
        before = self.browser.worked()
        act()
        return sum(now - before.get(process, 0) for process, now in self.browser.worked().items())

    def measure(self, what: str, act: Callable[[], Any]) -> None:
        begin = time.monotonic()
        worked = self.work(act)
        passed = (time.monotonic() - begin) * 1000
        print(f"{what}: {worked:.0f} ms of work within {passed:.0f} ms", flush=True)

    def test_the_page_is_small(self) -> None:
        events = self.browser.run("return page.model.run.count")
        size = self.page.stat().st_size
        print(f"{events} events, {size} bytes: {size / events:.1f} bytes an event")
        self.assertGreater(events, EVENTS_MIN)
        self.assertLess(size / events, BYTES_PER_EVENT_MAX)

    def test_what_many_nodes_tell_is_told_once(self) -> None:
        self.assertIn("Node 0 (and 5 more) marks peer 1 down", self.browser.text("happened"))

    def test_it_opens(self) -> None:
        self.measure("opening", lambda: self.browser.open(self.page))
        self.assertGreater(self.browser.run("return page.opened"), 0)
        print(f"first picture after {self.browser.run('return page.opened'):.0f} ms")

    def test_search_finds_events(self) -> None:
        for words, least in (("crash", 3), ("record 31", 1000), ("7", 100_000)):
            self.measure(f"search for {words}",
                         lambda words=words: self.browser.run("page.find(arguments[0])", words))
            found = self.browser.run("return page.model.search.found.length")
            self.assertGreaterEqual(found, least, words)

    def test_frames_are_drawn_at_every_zoom(self) -> None:
        """Of the attempts at one place the quickest counts: others use the processors too. The browser
        works on after the page, to colour the pixels; that is in the mean of its work."""
        span = self.browser.run("const {begin, end} = page.model.view.scale; return end - begin")
        while span > 0.1:
            slowest = 0.0

            def draw_all(span: float = span) -> None:
                nonlocal slowest
                for part in range(PLACES):
                    slowest = max(slowest, min(self.browser.run(DRAW, span, part / PLACES)
                                               for _ in range(TIMES)))

            mean = self.work(draw_all) / PLACES / TIMES
            print(f"a frame of {span:.1f} ms: at most {slowest:.0f} ms, {mean:.0f} ms of work", flush=True)
            self.assertTrue(self.browser.run("return page.frames.length"), span)
            span /= 3


if __name__ == "__main__":
    pictures.main()
