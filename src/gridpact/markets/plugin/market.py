"""Ledger rules of the markets that plug-ins provide."""

from functools import cache
from typing import TYPE_CHECKING

from gridpact.core.plugins import list_plugins
from gridpact.core.user_functions import FUNCTION_PREFIX
from gridpact.markets.order_book.market import order_book

if TYPE_CHECKING:
    from gridpact.ledger.rules.interfaces import Mechanism


@cache
def __getattr__(name: str) -> Mechanism:
    """Return the market of this name; `load` looks it up as a module attribute."""
    if name not in list_plugins("markets") and not name.startswith(FUNCTION_PREFIX):
        raise AttributeError(name)
    return order_book(name, since=5)
