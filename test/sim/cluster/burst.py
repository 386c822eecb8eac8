"""Starts bursts of tasks whose timeout is shorter than most simulated attempts."""
import ovid


@ovid.task(timeout=0.002)
def render(task: ovid.Task, page: int) -> None:
    pass


class Batch(ovid.Entity):
    has_begun: bool = False

    @ovid.public
    def begin(self) -> None:
        for page in range(0 if self.has_begun else 300):
            self.run(render, page)
        self.has_begun = True
