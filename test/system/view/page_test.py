"""The page of `ovid draw` does in a browser what it says."""
from typing import Any, Dict, List

import pictures

ENTER, ESCAPE = "\ue007", "\ue00c"

# Colours of the picture along the way of each message that is in view: how many of nine places
# between its ends are not the colour of the paper.
INK_ON_ARROWS = """
  const {run, view, columns, pixelRatio} = page.model;
  const context = document.getElementById('picture').getContext('2d');
  const place = (event) => [columns.x(run.node[event]), view.y(view.scale.place[event])];
  const {width, height} = context.canvas;
  const {data} = context.getImageData(0, 0, width, height);
  const colour = (x, y) => data.slice((y * width + x) * 4, (y * width + x) * 4 + 4).join();
  const paper = colour(2, 2);
  const arrows = [];
  for (let i = 0; i < run.count; ++i) {
    if (run.kinds[run.kind[i]] !== 'records_delivered') continue;
    const [[x, y], [toX, toY]] = [place(run.causes(i)[0]), place(i)];
    let ink = 0;
    for (let part = 1; part < 10; ++part) {
      const at = (from, to) => Math.round((from + (to - from) * part / 10) * pixelRatio);
      ink += colour(at(x, toX), at(y, toY)) !== paper;
    }
    arrows.push(ink);
  }
  return arrows;
"""

# Where the n-th event of a kind is on the screen.
PLACE = """
  const [name, n] = arguments;
  const {run} = page.model;
  const spots = page.picture.spots.filter(({event}) => run.kinds[run.kind[event]] === name);
  spots.sort((a, b) => a.event - b.event);
  const {left, top} = document.getElementById('picture').getBoundingClientRect();
  return [left + spots[n].x, top + spots[n].y];
"""


class Page(pictures.PageTest):
    def setUp(self) -> None:
        self.browser.open(self.page_of("small"))
        self.click("everything")

    def click(self, element: str) -> None:
        self.browser.run("document.getElementById(arguments[0]).click(); page.draw()", element)

    def point_at(self, kind: str, number: int = 0, click: bool = False) -> None:
        self.browser.point(*self.browser.run(PLACE, kind, number), click=click)

    def drawn(self) -> Dict[str, int]:
        """How many events of each kind have marks."""
        kinds: List[str] = self.browser.run(
            "page.draw(); const {run} = page.model;"
            "return page.picture.spots.map(({event}) => run.kinds[run.kind[event]])")
        return {kind: kinds.count(kind) for kind in kinds}

    def test_every_message_has_its_arrow(self) -> None:
        arrows = self.browser.run(INK_ON_ARROWS)
        self.assertEqual(len(arrows), 7)  # broadcasts to 2, 2, 1 and 2 nodes
        self.assertGreaterEqual(min(arrows), 8, arrows)

    def test_the_mouse_over_an_event_shows_it(self) -> None:
        self.point_at("crashed")
        self.assertRegex(self.browser.text("tip"), r"^Node 1, 9\d\d\.\d+ ms\ncrash\n")

    def test_a_click_follows_a_broadcast_to_all_nodes(self) -> None:
        self.point_at("records_delivered", 1, click=True)
        story = self.browser.text("details")
        for deed in ("Node 0 reads “broadcast hello”", "Node 1 receives from 0",
                     "Node 2 receives from 0"):
            self.assertIn(deed, story)
        self.assertNotIn("good morning", story)
        self.browser.press(ESCAPE)
        self.assertIn("Click an event", self.browser.text("details"))

    def test_the_heads_show_what_each_node_knows_at_the_cursor(self) -> None:
        self.point_at("agent_note")
        self.browser.run("page.draw()")
        self.assertIn("ballot=3.1 state=leads", self.browser.text("nodes"))
        self.assertIn("connected to 1, 2", self.browser.text("nodes"))
        self.point_at("session_ended", 1)
        self.browser.run("page.draw()")
        self.assertIn("Node 1\ncrashed", self.browser.text("nodes"))

    def test_nodes_and_kinds_can_be_hidden(self) -> None:
        self.assertEqual(self.drawn()["records_delivered"], 7)
        self.switch("Messages")
        self.assertNotIn("records_delivered", self.drawn())
        self.switch("Messages")
        self.switch("2")
        self.assertEqual(self.drawn()["records_delivered"], 4)
        self.assertNotIn("Node 2", self.browser.text("nodes"))

    def switch(self, label: str) -> None:
        self.browser.run(
            "[...document.querySelectorAll('#choices label')]"
            ".find((each) => each.textContent === arguments[0]).firstChild.click()", label)

    def test_search_finds_texts_and_numbers(self) -> None:
        for words, found in (("GOOD morning", 3), ("record 2", 5), ("ballot=3.1", 1), ("xyz", 0)):
            self.assertEqual(self.search(words), f"{found} found", words)
        self.search("back")
        self.browser.press(ENTER)
        self.assertIn("I am back", self.browser.text("details"))

    def search(self, words: str) -> str:
        self.browser.press(ESCAPE)
        self.browser.run("document.getElementById('search').value = ''")
        self.browser.press("/" + words)
        return self.browser.text("found")

    def test_keys_zoom_change_the_scale_and_the_theme(self) -> None:
        def state() -> Any:
            return self.browser.run("const {view} = page.model; return [view.span, "
                                    "view.scale.spread, document.documentElement.dataset.theme]")
        before = state()
        self.browser.press("+")
        self.assertAlmostEqual(state()[0], before[0] / 2)
        self.browser.press("sd")
        self.assertEqual(state()[1:], [False, "dark"])

    def test_the_page_can_be_printed(self) -> None:
        self.browser.press("d")
        self.assertEqual(self.theme(), "dark")
        self.assertTrue(self.browser.printed().startswith(b"%PDF"))
        self.assertEqual(self.theme(), "dark")  # again

    def theme(self) -> str:
        return self.browser.run("return document.documentElement.dataset.theme")

    def test_what_happened_is_told_in_words(self) -> None:
        told = self.browser.text("happened")
        self.assertRegex(told, "Node 1 crashes")
        self.assertRegex(told, "Node 0 marks peer 1 down: connection lost and refused")
        self.browser.run("document.querySelector('#happened button').click()")
        self.assertIn("Crash", self.browser.text("details"))

    def test_a_failed_run_opens_at_its_broken_promise(self) -> None:
        self.browser.open(self.page_of("broken"))
        self.assertIn("node 2 has not received", self.browser.text("broken"))
        top, place, bottom = self.browser.run(
            "const {view, run} = page.model;"
            "return [view.top, view.scale.placeOf(run.broken.at), view.top + view.span]")
        self.assertTrue(top < place < bottom, (top, place, bottom))


if __name__ == "__main__":
    pictures.main()
