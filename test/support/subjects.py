"""Agents for the tests, most of them with a defect."""
import os
import random
import sys
import time

import ovid

SEEN = set()


class Dice(ovid.Agent):
    def __init__(self, source="agent"):
        self.rolls = 0
        self.roll = {
            "agent": lambda: [self.random.random(), list({"x", "y", "z", "w"})],
            "random": random.random,
            "clock": lambda: int(time.time() / 3600),
            "module": lambda: [len(SEEN), SEEN.add("once")],
        }[source]

    def on_message(self, message):
        self.rolls += 1
        print("rolling")
        breakpoint()
        message.reply(self.roll())


class Evaluator(ovid.Agent):
    """Replies with the value of a Python expression."""

    def on_start(self, saved):
        self.saved, self.previous = saved, None

    def on_message(self, message):
        message.reply(eval(message.text, {**locals(), "sys": sys, "time": time}))
        self.previous = message

    @staticmethod
    def is_read_only(request):
        return request.text.endswith("# read")


class Fatal(Evaluator):
    def __init__(self, fatal: bool):
        self.fatal = fatal

    def on_start(self, saved):
        if self.fatal:
            os._exit(70)
        super().on_start(saved)


class Proxy(ovid.Agent):
    routes = {"store": 1}
    durable = False

    def __init__(self):
        self.callers, self.reach = [], {}

    def on_reach(self, route, agents):
        self.reach[route] = agents

    def on_message(self, message):
        if not message.is_call:
            self.set_timer("cancelled", 0)
            self.cancel_timer("cancelled")
            self.set_timer((self.callers.pop(0), message.data), 0.001, 0.002)
        elif self.reach.get("store"):
            self.callers.append(message.port)
            self.send("store", message)
        else:
            message.reply("")

    def on_timer(self, name):
        self.send(*name)


class Asynchronous(ovid.Agent):
    async def on_message(self, message):
        pass


class Impatient(ovid.Agent):
    def __init__(self):
        self.send(1, "too early")


class Unfinished(ovid.ShardedAgent):
    pass
