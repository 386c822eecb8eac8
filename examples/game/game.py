"""A leaderboard and an index of players. A step reads and writes only the entries that it uses."""
from dataclasses import dataclass

import ovid

PAGE_MAX = 100


@dataclass
class Standing:
    player: str
    score: int


@dataclass
class Page:
    players: list[str]
    next: str | None  # the `start` of the following page


def check_count(count: int) -> None:
    if not 1 <= count <= PAGE_MAX:
        raise ovid.Refused(f"the count must be from 1 to {PAGE_MAX}")


class Board(ovid.Entity):
    scores: ovid.Table[str, int]
    ranking: ovid.Table[tuple[int, str], None]  # (-score, player), so the best comes first

    @ovid.public
    def record(self, player: str, score: int) -> None:
        """Keeps the best score of each player."""
        if not 1 <= len(player) <= 100 or not 0 <= score < 2**63:
            raise ovid.Refused("a name has 1 to 100 characters, and a score is from 0 to 2^63 - 1")
        best = self.scores.get(player)
        if best is None:
            self.send(Index.add, "players", player)
        elif score <= best:
            return
        else:
            del self.ranking[-best, player]
        self.scores[player] = score
        self.ranking[-score, player] = None

    @ovid.query
    def top(self, count: int = 10) -> list[Standing]:
        """Returns the best players."""
        check_count(count)
        return [Standing(player, -negated) for negated, player in self.ranking.keys(limit=count)]

    @ovid.query
    def rank(self, player: str) -> int:
        """Returns 1 for the best player. Equal scores share a rank."""
        if len(player) > 100 or player not in self.scores:
            raise ovid.Refused("unknown player")
        return self.ranking.count(before=(-self.scores[player],)) + 1


class Index(ovid.Entity):
    boards: ovid.Table[str, int]  # on how many boards each player is

    def add(self, player: str) -> None:
        self.boards[player] = self.boards.get(player, 0) + 1

    @ovid.query
    def page(self, prefix: str = "", start: str = "", count: int = 10) -> Page:
        """Lists the players whose names begin with the prefix."""
        check_count(count)
        players = self.boards.keys(prefix=prefix, start=start, limit=count + 1)
        return Page(players[:count], players[count] if len(players) > count else None)


@ovid.invariant
def the_ranking_has_each_score_once(world: ovid.World) -> None:
    for board in world.entities(Board).values():
        expected = sorted((-score, player) for player, score in board.scores.items())
        assert board.ranking.keys() == expected, f"{board.ranking} does not rank {board.scores}"


@ovid.at_end
def the_index_has_every_player(world: ovid.World) -> None:
    players = {player for board in world.entities(Board).values() for player in board.scores}
    assert world.entities(Index)["players"].boards.keys() == sorted(players)
