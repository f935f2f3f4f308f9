"""Typed parts of state keys, so that readers of the state need not know how a key is spelled."""

from datetime import date
from typing import NamedTuple


class BillKey(NamedTuple):
    """The parts of the key of a member's bill, of its correction or of its issued documents."""

    member: str
    name: str
    """A billing period or a day. A suffix after a dot names a seller or a cancelled document."""

    @property
    def period(self) -> str:
        """The name without its suffix."""
        return self.name.partition(".")[0]


def parse_bill_key(key: str) -> BillKey:
    """Return the parts of a key in the namespaces `bill`, `credit` and `issued`."""
    _, member, name = key.split("/")
    return BillKey(member, name)


def parse_namespace(key: str) -> str:
    """Return the namespace of a key, which determines the type of its value."""
    return key.partition("/")[0]


def parse_last_part(key: str) -> str:
    """Return the part that ends a key, such as a day, a period or the start of a slot."""
    return key.rpartition("/")[2]


def parse_day(key: str) -> date:
    """Return the day of an entry that exists once per day."""
    return date.fromisoformat(parse_last_part(key))


def parse_start_s(key: str) -> int:
    """Return the start, in Unix seconds, of an entry that exists once per slot."""
    return int(parse_last_part(key))
