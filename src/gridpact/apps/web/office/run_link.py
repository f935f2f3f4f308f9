"""The link to a monthly run, which billing and payments share."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    pass


def locate_run(period: str) -> str:
    """Return the address of a period's monthly run."""
    return f"/office/closing/{period}/run"
