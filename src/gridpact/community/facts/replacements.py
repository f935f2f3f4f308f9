"""The facts that the replacement of a cancelled document adopts.

It adopts a setting that was edited after the cancellation. An earlier edit was meant for later
periods, since the period's documents were valid then.
"""

from datetime import date
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from gridpact.community.database.answers import encode_by_day
from gridpact.community.database.period_facts import CancelledState, PeriodFacts
from gridpact.community.facts.base import Adoption, Difference
from gridpact.community.facts.differences import list_differences
from gridpact.community.facts.fees import FEES
from gridpact.community.facts.prices import PRICES
from gridpact.community.facts.tariffs import TARIFFS
from gridpact.community.facts.vat import VAT_STATUSES
from gridpact.community.readings.day_prices import get_settled_prices, list_present_prices
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.office import Office


_ADOPTED = FEES, VAT_STATUSES
"""The kinds that a replacement adopts itself. Prices reach it through the ledger."""
_CHECKED = PRICES, TARIFFS, *_ADOPTED


def record_cancellation(billing: BillingFacts, period: str) -> PeriodFacts:
    """Return a period's facts with the settings that differ when a document is cancelled."""
    office = billing.office
    recorded = billing.get(period)
    state = recorded.cancelled or CancelledState({}, _write_settled_prices(office, period))
    edits = list_differences(billing, period, _CHECKED)
    if recorded.cancelled:  # Edits since an earlier cancellation are corrections already.
        edits = [item for item in edits if not _is_awaited(billing, item)]
    return replace(recorded, cancelled=record_earlier_edits(office, state, edits))


def record_earlier_edits(
    office: Office, state: CancelledState, differences: Iterable[Difference[Any]]
) -> CancelledState:
    """Return a cancellation's state with differences that its replacement must not adopt."""
    edits = dict(state.earlier_edits)
    for item in differences:
        if item.kind is PRICES:
            edits[item.fact] = encode_by_day(list_present_prices(office, item.period))
        elif item.kind in _ADOPTED:
            edits[item.fact] = _encode_present(item)
    return replace(state, earlier_edits=edits)


def split_differences(
    billing: BillingFacts, period: str
) -> tuple[list[Difference[Any]], list[Difference[Any]]]:
    """Return the differences that a period's replacements adopt, and those that they do not."""
    is_waiting = any(name == period for _, name in billing.unreplaced)
    differences = list_differences(billing, period, _CHECKED) if is_waiting else []
    differences = [item for item in differences if _is_awaited(billing, item)]
    if (state := billing.get(period).cancelled) is None:  # Version 0.2 has cancelled them.
        return [], differences
    adopted = [
        item
        for item in differences
        if item.kind in _ADOPTED
        # Up to version 0.4.0, an edit was stored as text.
        and state.earlier_edits.get(item.fact) not in (_encode_present(item), item.present)
    ]
    kept = [item for item in differences if item not in adopted]
    # New prices are on the ledger already, so they have no days left to adopt.
    if (settled := _write_settled_prices(billing.office, period)) != state.prices:
        adopted.insert(0, Difference(PRICES, "", period, PRICES.subject, state.prices, settled, {}))
    return adopted, kept


def adopt_later_edits(billing: BillingFacts, period: str, today: date) -> PeriodFacts:
    """Return the facts by which a period's cancelled documents are replaced."""
    plan = Adoption(facts={period: billing.get(period)})
    for item in split_differences(billing, period)[0]:
        item.kind.adopt(plan, billing, item, today)
    return replace(plan.facts[period], cancelled=None)


def _is_awaited(billing: BillingFacts, item: Difference[Any]) -> bool:
    """Return whether a document that waits for its replacement depends on a fact."""
    waiting = (series for series, period in billing.unreplaced if period == item.period)
    return any(item.kind.is_used_by(item.key, series) for series in waiting)


def _encode_present(item: Difference[Any]) -> str:
    by_day = item.by_day.items()
    return encode_by_day({day: item.kind.normalize(sides.present, day) for day, sides in by_day})


def _write_settled_prices(office: Office, period: str) -> str:
    days = filter(office.settings.has_own_prices, days_between(*office.settings.days_of(period)))
    return PRICES.write(
        {day: prices for day in days if (prices := get_settled_prices(office, day))}
    )
