"""The office's decision that a member's imported readings of a day replace those of its devices."""

from gridpact.core.codec import PositiveQuantity, Quantity, Wire
from gridpact.ledger.days.types import ReportDay
from gridpact.ledger.rules.terms import StateReader

OVERRIDE, OVERRIDES_SINCE = "device-override", 10
"""The namespace of the marks, and the first version of the rules that has it."""


class OverrideDevices(ReportDay, frozen=True):
    """Lets the stored readings of a member's day, with this version, replace its devices'."""

    version: PositiveQuantity
    """Version of the stored readings that the office has compared with the devices'."""


class DeviceOverride(Wire, frozen=True):
    """The mark of a member's day on which the file's measured values replace the devices'."""

    reported_version: Quantity
    """The latest version of the readings of which the partners got a notice; 0 for none."""


def override_key(owner: str, market: str, day: str) -> str:
    """Return the state key of a member's `DeviceOverride`; absent while its devices are billed."""
    return f"{OVERRIDE}/{owner}/{market}/{day}"


def is_device_overridden(state: StateReader, market: str, owner: str, day: str) -> bool:
    """Return whether a member's imported readings of a day replace those of its devices."""
    return state.get(override_key(owner, market, day), DeviceOverride) is not None
