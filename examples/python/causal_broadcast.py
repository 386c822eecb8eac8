"""Causal broadcast with vector clocks: nobody sees an answer before its question.

A call posts its text. With `bug = true`, members only keep the posts of each author in order.
"""
from collections.abc import Iterator
from dataclasses import dataclass

import ovid


@dataclass
class Post:
    author: int
    after: dict[int, int]  # how many posts of each member the author had delivered
    text: str


@dataclass
class Resend:
    delivered: int  # so many posts of the receiver have arrived


class Member(ovid.Agent):
    def __init__(self, me: int, peers: list[int], bug: bool = False) -> None:
        self.me, self.peers, self.bug = me, peers, bug
        self.clock = dict.fromkeys([me, *peers], 0)
        self.delivered: list[Post] = []
        self.waiting: dict[tuple[int, int], Post] = {}  # by author and sequence number

    def on_start(self, saved: ovid.Saved) -> None:
        self.delivered = [each.decode(Post) for each in saved.appended]
        for post in self.delivered:
            self.clock[post.author] += 1

    def on_reach(self, route: str | int, agents: int) -> None:
        if agents:
            self.send(route, Resend(self.clock[int(route)]))

    def on_message(self, message: ovid.Message) -> None:
        if message.is_call:
            post = Post(self.me, dict(self.clock), message.text[:1000])
            self.deliver(post)
            for peer in self.peers:
                self.send(peer, post)
            return message.reply("posted")
        match message.decode(Post | Resend):
            case Resend(delivered):
                for post in [each for each in self.delivered if each.author == self.me][delivered:]:
                    message.reply(post)
            case Post(author, after) as post if after[author] >= self.clock[author]:
                self.waiting[author, after[author]] = post
                while ready := self.take_ready():
                    self.deliver(ready)

    def take_ready(self) -> Post | None:
        for expected in self.clock.items():
            post = self.waiting.get(expected)
            if post and (self.bug or all(self.clock[m] >= n for m, n in post.after.items())):
                return self.waiting.pop(expected)
        return None

    def deliver(self, post: Post) -> None:
        self.append(post)
        self.delivered.append(post)
        self.clock[post.author] += 1
        self.log(f"member {post.author} says {post.text}")

    @staticmethod
    def workload(caller: ovid.Caller) -> Iterator[str]:
        for _ in range(20):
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
                    assert post.author != author.me, \
                        f"member {reader.me} delivered {post.text} before its cause {cause}"
