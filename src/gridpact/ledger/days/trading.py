"""The records of a real market's day that outlive its slots, for billing and corrections."""

from typing import NamedTuple

from gridpact.core.codec import Int64, Name, Natural, Wire
from gridpact.core.model import FeePayer
from gridpact.core.model.certificates import Flag
from gridpact.ledger.rules.terms import StateReader

PRO_RATA_SINCE = 7
"""First version of the rules in which a real market's certificates follow energy pro rata."""


class BillableEnergy(NamedTuple):
    """A member's energy in one slot."""

    import_wh: int
    export_wh: int
    need_wh: int
    """The part of the import that may come from other members."""
    surplus_wh: int
    """The part of the export that may go to other members."""
    estimated: int
    """1 if the import or the export was not measured."""
    by_device: int
    """1 if the member's own meters signed the readings, and 0 if a metering operator sent any."""


NO_ENERGY = BillableEnergy(0, 0, 0, 0, estimated=1, by_device=0)
"""Zero energy, for a member without readings; any imported reading replaces it."""


class TradedSlot(Wire, frozen=True):
    """A member's energy in a settled slot, as in `BillableEnergy`, and its confirmed trades."""

    start_s: Natural
    import_wh: Natural
    export_wh: Natural
    need_wh: Natural
    surplus_wh: Natural
    estimated: Flag
    by_device: Flag
    bought_wh: Natural
    bought_nano: Int64
    """Amount for `bought_wh`; + = the member receives it."""
    sold_wh: Natural
    sold_nano: Int64

    @property
    def energy(self) -> BillableEnergy:
        """The energy with which the slot was settled."""
        amounts_wh = self.import_wh, self.export_wh, self.need_wh, self.surplus_wh
        return BillableEnergy(*amounts_wh, self.estimated, self.by_device)


class TradedDay(Wire, frozen=True):
    """A member's settled slots of one day, in chronological order. Corrections never edit it."""

    has_membership: Flag
    """1 if the member has a membership, so that the community's office invoices it."""
    slots: list[TradedSlot]

    def is_needed(self) -> bool:
        """Return whether any bill depends on this record, so that the account must stay open."""
        return bool(self.has_membership) or any(s.need_wh or s.surplus_wh for s in self.slots)


class SlotPrice(Wire, frozen=True):
    """The public result of a settled slot."""

    start_s: Natural
    price_micro_per_kwh: Int64 | None
    """Price of the energy that was shared outside trades, which corrections reuse; None if the
    tariff leaves no price band.
    """
    shared_wh: Natural
    """All energy that members supplied to members, before corrections."""


class DayPrices(Wire, frozen=True):
    """The prices and terms under which a day was settled, with its slots in chronological order."""

    day: Name
    start_s: Natural
    """Start of the day's first slot, in Unix seconds."""
    end_s: Natural
    is_first: Flag
    """1 on the market's first day, which may start after midnight."""
    own_supplier: Flag
    payer: FeePayer
    slots: list[SlotPrice]
    billed_inputs: bytes
    """Hash of the inputs with which the day was last billed; empty if it is to be billed anyway."""


def traded_key(owner: str, market: str, day: str) -> str:
    """Return the state key of a member's `TradedDay`."""
    return f"traded-day/{owner}/{market}/{day}"


def day_prices_key(market: str, day: str) -> str:
    """Return the state key of a day's `DayPrices`."""
    return f"day-prices/{market}/{day}"


def has_estimated_output(state: StateReader, market: str, owner: str, day: str) -> bool:
    """Return whether any of a member's export is estimated, so that its day is not certified.

    The ledger certifies a device's day as a whole, and a retired certificate cannot be taken back.
    """
    traded = state.get(traded_key(owner, market, day), TradedDay)
    return traded is not None and any(slot.estimated and slot.export_wh for slot in traded.slots)
