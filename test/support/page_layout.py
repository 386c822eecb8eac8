"""Measures where a browser has put the text of a page."""

# Each of these would reorder the text after it, or end an isolate around it.
CONTROLS = "\u2069\u202c\u202e\u2067\u202b\u200f\u061c"
# Right-to-left letters draw the digits and the punctuation after them to their left.
RIGHT_TO_LEFT = "\u05d0\u05d1-12-34-\u0645\u0646-\u0661-\u0662"
SCREENS = {"laptop": (1366, 768), "phone": (390, 844)}

_MEASURE = r"""
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const range = document.createRange();
  const blockOf = (node) => node.closest("text") ||
    (getComputedStyle(node).display === "inline" ? blockOf(node.parentElement) : node);
  const found = {reordered: [], letters: 0};
  let before = null;
  for (let node; (node = walker.nextNode());) {
    if (!node.parentElement.checkVisibility()) continue;
    const block = blockOf(node.parentElement);
    for (const {0: character, index} of node.data.matchAll(/[!-~]|[\u05d0-\u06ff]+/g)) {
      range.setStart(node, index);
      range.setEnd(node, index + character.length);
      const lines = new Set([...range.getClientRects()].map((each) => Math.round(each.top)));
      const {left, top, width} = range.getBoundingClientRect();
      if (width === 0 || lines.size > 1) continue;
      if (character > "~") found.letters++;
      if (before?.block === block && Math.abs(before.top - top) < 6 && left < before.left - 0.5)
        found.reordered.push(block.textContent);
      before = {block, left, top};
    }
  }
  // The browser draws these itself, so they cannot be measured.
  const labels = [document.title,
    ...[...document.querySelectorAll("[title]")].map((each) => each.title),
    ...[...document.querySelectorAll("option, svg title")].map((each) => each.textContent)];
  found.reordered.push(...labels.filter((label) => /\p{Bidi_Control}|[\u05d0-\u06ff]/u.test(
    label.replace(/\u2068[\u05d0-\u061b\u061d-\u06ff ]+\u2069/g, ""))));
  return found;
"""


def assert_in_order(page):
    """All text must run from left to right, except within right-to-left words, which must exist."""
    found = page.run(_MEASURE)
    assert found["letters"] > 0 and set(found["reordered"]) == set(), found


def assert_fits(page):
    """The page as a whole must not scroll sideways."""
    assert page.run("return document.documentElement.scrollWidth - innerWidth") <= 0


def top_of(page, selector):
    return page.run("return document.querySelector(arguments[0]).getBoundingClientRect().top",
                    selector)
