"""The result of one check of `gridpact validator doctor`."""

from typing import Literal, NamedTuple


class Finding(NamedTuple):
    """The result of one diagnostic check, with a remedy if it found a problem."""

    check: str
    """Name of the check, which is stable for scripts."""
    level: Literal["ok", "warning", "error"]
    """Severity. An error impairs the node or its network now or within days."""
    message: str
    remedy: str = ""
