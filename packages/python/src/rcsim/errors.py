"""What can go wrong with a simulated cluster."""

from __future__ import annotations


class Error(Exception):
    """The base class of all errors of this package."""


class OrderError(Error):
    """The server has refused an order; the message has the order and the reason."""


class NotReachedError(OrderError):
    """The event or state that a test waited for did not come in time."""


class ServerError(Error):
    """The server did not start, or has ended; the message has its last output."""


class NoEffectWarning(UserWarning):
    """A fault has changed nothing, for example because the node was down already."""


class InconclusiveWarning(UserWarning):
    """A test may have shown less than it seems to: its application met no fault, or virtual time ran away from it."""
