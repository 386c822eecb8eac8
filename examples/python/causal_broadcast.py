"""Causal broadcast with vector clocks: nobody sees an answer before its question.

A call posts its text. Members exchange their clocks, and send again what was lost. With
`bug = true`, they only keep the posts of each author in order.
"""
from collections.abc import Hashable, Iterator
from dataclasses import dataclass

import ovid


@dataclass
class Post:
    author: int
    after: dict[int, int]  # how many posts of each member the author had delivered
    text: str


@dataclass
class Delivered:
    count: int  # of the receiver's posts


class Member(ovid.Agent):
    delivered: ovid.Durable[list[Post]] = []

    def __init__(self, interval: float = 1.0, bug: bool = False) -> None:
        self.interval, self.bug = interval, bug
        self.clock: dict[int, int] = dict.fromkeys(self.instances(), 0)
        self.waiting: dict[tuple[int, int], Post] = {}  # by author and sequence number

    def on_start(self, saved: ovid.Saved) -> None:
        for post in self.delivered:
            self.clock[post.author] += 1
        self.set_timer("repair", self.interval)

    @ovid.on
    def post(self, text: str, caller: ovid.Peer) -> None:
        post = Post(self.id, dict(self.clock), text[:1000])
        self.deliver(post)
        self.send(self.peers, post)
        self.send(caller, "posted")

    @ovid.on
    def receive(self, m: Post) -> None:
        if m.after[m.author] >= self.clock[m.author]:
            self.waiting[m.author, m.after[m.author]] = m
        while ready := [key for key in self.clock.items() if self.is_ready(key)]:
            self.deliver(self.waiting.pop(ready[0]))

    def is_ready(self, key: tuple[int, int]) -> bool:
        return key in self.waiting and (self.bug or all(
            self.clock[member] >= count for member, count in self.waiting[key].after.items()))

    def deliver(self, post: Post) -> None:
        self.delivered.append(post)
        self.clock[post.author] += 1

    def on_timer(self, name: Hashable) -> None:
        for peer in self.peers:
            self.send(peer, Delivered(self.clock[peer]))
        self.set_timer("repair", self.interval)

    @ovid.on
    def repair(self, m: Delivered, sender: ovid.Peer) -> None:
        for post in [each for each in self.delivered if each.author == self.id][m.count:]:
            self.send(sender, post)

    @staticmethod
    def workload(caller: ovid.Caller) -> Iterator[str]:
        for _ in range(10):
            yield caller.unique()


@ovid.at_end
def causal_order(world: ovid.World) -> None:
    """Whatever an author had delivered before a post, every member delivers before that post."""
    for reader in world.all(Member):
        place = {post.text: index for index, post in enumerate(reader.delivered)}
        for author in world.all(Member):
            latest, cause = -1, ""
            for post in author.delivered:
                index = place.get(post.text, len(place))
                if index >= latest:
                    latest, cause = index, post.text
                else:
                    assert post.author != author.id, \
                        f"{reader.id.name} delivered {post.text} before its cause {cause}"


@ovid.eventually(further_calls=False)
def all_deliver_all(world: ovid.World) -> None:
    for reader in world.all(Member):
        for author in world.all(Member):
            assert reader.clock[author.id] == author.clock[author.id], \
                f"{reader.id.name} lacks posts of {author.id.name}"
