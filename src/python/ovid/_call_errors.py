"""The ways in which a call to a running service can end without a result."""


class CallError(Exception):
    """A call got no reply, or an application could not execute it."""


class NotExecuted(CallError):
    """The request has had no effect and never will, so it is safe to retry."""


class OutcomeUnknown(CallError):
    """The request may have taken effect, or may still do so."""
