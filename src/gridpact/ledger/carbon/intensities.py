"""The carbon intensities of a day's imports, which the office signs from a published series."""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Name, Natural, PositiveQuantity, Quantity, Text, Wire
from gridpact.core.model import Verdict
from gridpact.core.units import SECONDS_PER_DAY, floor_divide
from gridpact.ledger.carbon.closed_days import is_day_closed
from gridpact.ledger.days.types import midnight_s
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.keys import Leaf
from gridpact.ledger.rules.schedule import DAY_MAX_S
from gridpact.ledger.rules.terms import Date, StateReader, is_date


class Intensities(Wire, frozen=True):
    """The intensities of the imports in the slots of one day, and their origin."""

    source: Text
    """Short name of the series, such as that of its station."""
    file_hash: Hash
    """SHA-256 of the file from which the values were read."""
    first_start_s: Natural
    step_s: PositiveQuantity
    """Time for which each value holds, usually the length of a slot."""
    mg_per_kwh: Annotated[list[Quantity | None], Meta(min_length=1)]
    """Consecutive values from `first_start_s`; None where the series has a gap."""

    def get_mg_per_kwh(self, start_s: int) -> int | None:
        """Return the value for the slot with this start, or None if there is none."""
        index = floor_divide(start_s - self.first_start_s, self.step_s)
        return self.mg_per_kwh[index] if 0 <= index < len(self.mg_per_kwh) else None


class SetIntensities(Wire, frozen=True):
    """Sets the intensities of a day's imports, before or after that day."""

    market: Name
    day: Date
    intensities: Intensities
    submitted_ms: Natural


INTENSITIES_LEAF = Leaf("intensities", Intensities, Privacy.PUBLIC)


def intensities_key(market: str, day: str) -> str:
    """Return the key of a day's `Intensities`; it is absent if none were signed."""
    return f"{INTENSITIES_LEAF.name}/{market}/{day}"


def get_intensities(state: StateReader, market: str, day: str) -> Intensities | None:
    """Return the signed intensities of a day that is not archived, or None."""
    return state.get(intensities_key(market, day), Intensities)


def set_intensities(call: Call, body: SetIntensities, _: None) -> Verdict:
    """Submit the intensities of a day's imports.

    Rejections: UNKNOWN_MARKET, RANGE_WRONG if the values do not fit the day,
    CARBON_UNRULED.
    """
    market, series = call.rules.markets.get(body.market), body.intensities
    if market is None:
        return Verdict.UNKNOWN_MARKET
    # The ledger knows no time zone, and a market's first day may start late.
    if (
        not is_date(body.day)
        or abs(series.first_start_s - midnight_s(body.day)) >= 2 * SECONDS_PER_DAY
        or (len(series.mg_per_kwh) - 1) * series.step_s >= DAY_MAX_S
    ):
        return Verdict.RANGE_WRONG
    return Verdict.CARBON_UNRULED if market.carbon is None else Verdict.ACCEPTED


def apply_intensities(claimed: DeferredContext, body: SetIntensities, _: None) -> Verdict:
    """Store the intensities in place of the day's earlier ones. Rejections: CARBON_DAY_CLOSED."""
    if is_day_closed(claimed.draft, claimed.rules.markets[body.market], body.day):
        return Verdict.CARBON_DAY_CLOSED
    claimed.draft.put(intensities_key(body.market, body.day), body.intensities)
    return Verdict.ACCEPTED
