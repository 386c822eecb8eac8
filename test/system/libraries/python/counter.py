"""The application that clients_test.py calls. The driver of each language declares the same."""
import ovid


class Counter(ovid.Entity):
    count: int = 0

    @ovid.public
    def add(self, count: int) -> int:
        if count < 0:
            raise ovid.Refused("negative")
        self.count += count
        return self.count

    @ovid.query
    def total(self, least: int) -> int:
        if self.count < least:
            raise ovid.NotYet
        return self.count

    @ovid.query
    def echo(self, text: str, words: list[str]) -> list[str]:
        return [self.key, text, *words]


class Nap(ovid.Workflow):
    @ovid.public
    async def take(self, seconds: int) -> int:
        if seconds < 0:
            raise ovid.Refused("negative")
        await self.sleep(seconds)
        return seconds
