"""Calls of users' functions, and the market rule that a Python caller passes as a function.

A ledger records only the name of such a rule, `function.NAME`. Any process can open that ledger and
prove its bills; executing its blocks needs the function, which `using_rule` supplies.
"""

import inspect
import re
import traceback
from annotationlib import Format
from contextlib import contextmanager
from contextvars import ContextVar
from datetime import UTC, datetime
from functools import partial
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import GridpactError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping


FUNCTION_PREFIX = "function."
"""Start of the name of a market whose rule is a function."""
NAME_LENGTH_MAX = 48
SHOWN_MAX = 60
TOTALS_ARGUMENTS = 4
"""Arguments of a rule on metered totals: import, export and the two ends of the price band."""

current_rule: ContextVar[Callable[..., Any] | None] = ContextVar("current_rule", default=None)
"""The user's clearing function for the current run or audit; each thread has its own value."""


class UserFunctionError(GridpactError):
    """A user's function raised an exception; the message has the traceback and names the call."""

    def __init__(self, original: Exception, explanation: str) -> None:
        super().__init__("".join(traceback.format_exception(original)) + explanation)
        self.original, self.explanation = original, explanation


class MarketTable[Value](dict[str, Value]):
    """Markets by name. It also looks up `function.NAME` markets, but does not list them."""

    def __init__(self, listed: Mapping[str, Value], build: Callable[[str], Value]) -> None:
        super().__init__(listed)
        self._build = build

    def __missing__(self, name: str) -> Value:
        if not name.startswith(FUNCTION_PREFIX):
            raise KeyError(name)
        return self._build(name)


def call_user_function[Value](
    function: Callable[..., Value], describe: Callable[[], str], *arguments: object
) -> Value:
    """Call a user's function; `describe` names it and its member and slot for an error.

    Raises:
        UserFunctionError: the function raised an exception.
    """
    try:
        return function(*arguments)
    except Exception as error:  # noqa: BLE001 - raised again with its traceback
        # The first frame is this one; the user's own frames follow.
        error.__traceback__ = error.__traceback__ and error.__traceback__.tb_next
        raise UserFunctionError(error, f"Raised by {describe()}.") from None


@contextmanager
def using_rule(rule: Callable[..., Any] | None) -> Iterator[None]:
    """Set the user's function that clears `function.NAME` markets in this thread and its tasks."""
    token = current_rule.set(rule)
    try:
        yield
    finally:
        current_rule.reset(token)


def read_signature(function: Callable[..., Any]) -> inspect.Signature:
    """Return the signature of a user's function, whose annotations may name undefined types.

    Users import such types under `TYPE_CHECKING`, and evaluating them would raise a NameError.
    """
    return inspect.signature(function, annotation_format=Format.FORWARDREF)


def takes_totals(rule: Callable[..., Any] | None) -> bool:
    """Return whether a market rule prices metered totals; no other kind needs four arguments."""
    try:
        parameters = read_signature(rule).parameters.values() if rule is not None else ()
    except TypeError, ValueError:  # Some compiled functions have no signature.
        return False
    needed = [p.name for p in parameters if p.default is p.empty and p.kind < p.VAR_POSITIONAL]
    return len(needed) == TOTALS_ARGUMENTS and needed[0] != "book"


def name_function(function: Callable[..., Any]) -> str:
    """Return the name of a function, a `functools.partial` or a callable object."""
    while isinstance(function, partial):
        function = function.func
    return str(getattr(function, "__name__", type(function).__name__))


def name_market(rule: Callable[..., Any]) -> str:
    """Return the market name under which a ledger records a user's clearing function.

    >>> name_market(lambda book: 0)
    'function.lambda'
    """
    name = re.sub(r"[^a-z0-9_-]", "", name_function(rule).lower())
    return (FUNCTION_PREFIX + name)[:NAME_LENGTH_MAX]


def describe_slot(start_s: int) -> str:
    """Name a slot in a message."""
    return f"the slot at {datetime.fromtimestamp(start_s, UTC):%Y-%m-%d %H:%M} UTC"


def show_value(value: object) -> str:
    """Format a returned value on one short line, NumPy values like Python's own."""
    text = " ".join(repr(getattr(value, "tolist", lambda: value)()).split())
    return text if len(text) <= SHOWN_MAX else text[: SHOWN_MAX - 3] + "..."
