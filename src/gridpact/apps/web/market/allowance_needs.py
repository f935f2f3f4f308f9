"""The allowances that the demo's buyers needed for a final day, with their energy from fuels."""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple

from gridpact.apps.web.market.intensity import read_fuels
from gridpact.core.model import Side
from gridpact.ledger.allowances.counts import Counter, read_corrected_imports
from gridpact.ledger.allowances.plan import get_plan
from gridpact.ledger.allowances.terms import UNIT_UG
from gridpact.ledger.rules.fulfilment import NO_FULFILMENT, Fulfilment, fulfilment_key
from gridpact.operations.view import LedgerView

BUYERS_SHOWN = 5


class Need(NamedTuple):
    """An invented buyer's day. Masses are in grams of CO2."""

    name: str
    fuel_wh: int
    """Energy that it took under contracts with plants that burn a fuel."""
    emitted_g: int
    allocated_g: int


class AllowanceNeeds(NamedTuple):
    """The emissions and allowances of a day's largest buyers."""

    day: date
    plants: Sequence[str]
    """The members whose plants burn a fuel."""
    buyers: Sequence[Need]
    """The one that lacks the most allowances first."""


def read_allowance_needs(
    view: LedgerView, day: date, names: Mapping[str, str]
) -> AllowanceNeeds | None:
    """Return the needs of a final day; None without allowances, fuels or contracts."""
    market, name = view.genesis.markets[0], day.isoformat()
    terms, fuels = get_plan(view).find_terms(name), read_fuels(view, names, name)
    if terms is None or not fuels:
        return None
    counter = Counter(view, market, terms)
    needs = []
    for member in names:
        record = view.get(fulfilment_key(member, market.market, name), Fulfilment) or NO_FULFILMENT
        purchases = [deal for deal in record.deals if deal.side == Side.BID]
        count = counter.count_day(member, name, read_corrected_imports(view, member))
        if purchases and count.days:
            fuel_wh = sum(deal.kept_wh for deal in purchases if deal.counterparty in fuels)
            needs.append(Need(names[member], fuel_wh, count.emitted_ug // UNIT_UG, count.allocated))
    largest = sorted(needs, key=lambda need: -need.allocated_g)[:BUYERS_SHOWN]
    largest.sort(key=lambda need: need.allocated_g - need.emitted_g)
    return AllowanceNeeds(day, [names[member] for member in fuels], largest) if needs else None
