"""The ways in which a call to a running service can end without a result."""


class CallError(Exception):
    """A call got no reply, or an application could not execute it."""


class NotExecuted(CallError):
    """The request has had no effect and never will, so it is safe to retry."""


class OutcomeUnknown(CallError):
    """The request may have taken effect, or may still do so.

    If an application's call had an idempotency key, `idempotency_key` has it. Repeat the call with
    that key and the same arguments while Ovid remembers the key, which is an hour by default. An
    omitted argument differs from one that is given with its default value.
    """

    idempotency_key: str | None = None
    """The key of an application's call, if it had one. With it, repeating the call is safe."""


class HandlerFailed(CallError):
    """The handler of a call has raised an exception, so the call has changed nothing.

    Ovid does not run the call later. The traceback is in the log of the leading box.
    """
