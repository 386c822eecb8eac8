"""Python's driver for clients_test.py. Its argument is `python` or `asyncio`."""
import asyncio
import inspect
import json
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import ovid
from counter import Counter, Nap

KINDS = {ovid.Refused: "refused", ovid.NotYet: "not-yet", ovid.InvalidCall: "invalid",
         ovid.HandlerFailed: "handler-failed", ovid.NotExecuted: "not-executed",
         ovid.OutcomeUnknown: "outcome-unknown"}
OPTIONS = ("idempotency_key", "wait", "timeout")


async def completed(value: Any) -> Any:
    return await value if inspect.isawaitable(value) else value


def interrupt(*_: object) -> None:
    raise RuntimeError("cancelled")


class Driver:
    client: Any = None
    stream: Any = None

    async def perform(self, op: str, command: dict[str, Any]) -> dict[str, Any]:
        if op == "connect":
            connect = ovid.connect_async if sys.argv[1] == "asyncio" else ovid.connect
            self.client = connect(command["addresses"], token=command.get("token"))
        elif op == "call" and "cancel" in command:
            return {"result": await self._call_and_cancel(command)}
        elif op == "call":
            return {"result": await completed(self._invoke(op, command))}
        elif op == "burst":
            return {"result": await self._burst(command)}
        elif op == "start":
            return {"result": await self._start(command)}
        elif op == "stream":
            self.stream = self._invoke(op, command)
        elif op == "next":
            return {"result": await completed(self.stream.next())}
        else:
            self.stream = None  # Leaving a loop only drops the iterator.
        return {}

    async def _call_and_cancel(self, command: dict[str, Any]) -> Any:
        if sys.argv[1] == "asyncio":
            return await asyncio.wait_for(self._invoke("call", command), command["cancel"])
        signal.signal(signal.SIGALRM, interrupt)
        signal.setitimer(signal.ITIMER_REAL, command["cancel"])
        try:
            return self._invoke("call", command)
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)

    async def _burst(self, command: dict[str, Any]) -> int:
        with ThreadPoolExecutor(command["count"]) as pool:
            calls = [self._invoke("call", command) if sys.argv[1] == "asyncio" else
                     asyncio.wrap_future(pool.submit(self._invoke, "call", command))
                     for _ in range(command["count"])]
            ends = await asyncio.gather(*calls, return_exceptions=True)
        return sum(not isinstance(each, Exception) for each in ends)

    async def _start(self, command: dict[str, Any]) -> dict[str, Any]:
        client, key, arguments = self._client_for(command), command["key"], command["arguments"]
        status = await completed(
            client.start_and_wait_by_name("Nap", key, "take", **arguments) if command.get("by_name")
            else client.start_and_wait(Nap.take, key, **arguments))
        try:
            return {"is_open": status.is_open, "result": status.result()}
        except Exception as error:
            return {"is_open": status.is_open, "error": KINDS[type(error)]}

    def _client_for(self, command: dict[str, Any]) -> Any:
        return self.client.with_options(**{name: command.get(name) for name in OPTIONS})

    def _invoke(self, op: str, command: dict[str, Any]) -> Any:
        client = self._client_for(command)
        method, key, arguments = command["method"], command["key"], command["arguments"]
        if command.get("streams"):
            return client.stream(Counter.total, key, **arguments).next()
        if command.get("by_name"):
            return getattr(client, f"{op}_by_name")("Counter", key, method, **arguments)
        return getattr(client, op)(getattr(Counter, method), key, **arguments)


async def main() -> None:
    driver = Driver()
    for command in map(json.loads, sys.stdin):
        try:
            answer = await driver.perform(command["op"], command)
        except Exception as error:
            answer = {"error": KINDS.get(type(error), "other"), "text": str(error)}
            if isinstance(error, ovid.OutcomeUnknown):
                answer["idempotency_key"] = error.idempotency_key
        print(json.dumps(answer), flush=True)


asyncio.run(main())
