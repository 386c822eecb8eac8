from pathlib import Path

import ovid
from game import Board, Index, Page, Standing

SERVICE = Path(__file__).with_name("game.toml")


def test_a_better_score_moves_its_player_up() -> None:
    board = ovid.Sandbox(Board, "may")
    for player, score in ("ann", 50), ("bob", 70), ("cy", 70), ("ann", 90), ("bob", 10):
        board.call(Board.record, player, score)
    assert board.call(Board.top, 2) == [Standing("ann", 90), Standing("bob", 70)]
    assert [board.call(Board.rank, player) for player in ("ann", "bob", "cy")] == [1, 2, 2]


def test_each_page_says_where_the_next_one_starts() -> None:
    index = ovid.Sandbox(Index, "players", boards={"bob": 1, "amy": 1, "ann": 2, "al": 1})
    assert index.call(Index.page, prefix="a", count=2) == Page(["al", "amy"], "ann")
    assert index.call(Index.page, prefix="a", start="ann", count=2) == Page(["ann"], None)


def test_every_order_of_events() -> None:
    assert ovid.explore(SERVICE, exhaustive=True).complete


def test_crashes_and_partitions() -> None:
    ovid.simulate(SERVICE, seeds=3, seconds=10)
