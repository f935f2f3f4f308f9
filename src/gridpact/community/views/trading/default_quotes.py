"""The check whether default quotes shut out a member whose supplier has good prices."""

from dataclasses import replace
from datetime import date, datetime, time, timedelta
from functools import cached_property
from typing import TYPE_CHECKING

from gridpact.community.database.supplier_prices import read_supplier_prices
from gridpact.community.findings import Finding, Level
from gridpact.community.trading.own_prices import build_record, find_next_day, read_record
from gridpact.community.views.energy.coverage import forecast_coverage
from gridpact.core.errors import InputError
from gridpact.core.model import Side
from gridpact.core.text.times import zone_of
from gridpact.core.text.translation import Message, join_messages, verbatim
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.own_prices import do_prices_bind
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.agents.scarcity import BALANCED, Coverage, quote_by_scarcity

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.database.supplier_prices import SupplierPrices
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.core.model import SlotTariff
    from gridpact.ledger.rules.own_prices import OwnPrices

SAMPLE_DAYS = range(0, 365, 8)
"""The days ahead that are checked. They meet the windows of every weekday and every month."""
SAMPLE_HOURS = range(9, 17)
"""Neighbours mostly sell solar power, so a cheap night tariff shuts nobody out."""


class DefaultQuotes:
    """The quotes of the neighbours' agents under the newest market terms."""

    def __init__(self, office: Office) -> None:
        self._office = office
        self._next_day = find_next_day(office.view)

    def check(self, person: Person, prices: SupplierPrices | None = None) -> list[Finding]:
        """Warn if only `quotes=limits` would let a member trade at its supplier's prices.

        Args:
            prices: the prices that are being entered; None for the member's newest.
        """
        office = self._office
        if self._next_day is None:
            return []
        terms = office.terms.terms[-1]
        if not (terms.follows_scarcity and do_prices_bind(terms)):
            return []
        if person.sealed_key:
            entered = read_supplier_prices(office.folder)[person.id] if prices is None else prices
            try:
                record = build_record(office.settings, terms, person, entered, self._first_day)
            except InputError, ValueError:  # Such prices cannot be signed, and so never apply.
                return []
        elif prices is None:
            record = read_record(office.view, person.id)
        else:  # The member signs the prices for its trades itself.
            return []
        if not (record.has_prices and self._shuts_out(person, record)):
            return []
        text = Message(
            "The supplier's price is better than the neighbours' default quotes, which can "
            "prevent any trade with them. The office can cure this with the market term "
            "quotes=limits, but a lone seller can then take most of the gain."
        )
        return [Finding("quotes_exclude_member", Level.WARNING, text)]

    def check_members(self, people: Iterable[Person]) -> list[Finding]:
        """Return one finding that names all members whom the quotes shut out."""
        findings = [(person, finding) for person in people for finding in self.check(person)]
        if not findings:
            return []
        names = verbatim(", ".join(person.member.name for person, _ in findings))
        first = findings[0][1]
        return [replace(first, message=join_messages(": ", names, first.message))]

    def _shuts_out(self, person: Person, record: OwnPrices) -> bool:
        payer = book_rules(self._office.market).fee_payer
        points = [point for point in person.member.holdings if point.last_day >= self._first_day]
        buys = any(point.takes for point in points)
        sells = any(point.gives for point in points)
        for tariff, starts_s in self._samples.items():
            lowest, highest = band = price_limits(payer, tariff)
            for start_s in starts_s if record.time_of_day else starts_s[:1]:
                own_lowest, own_highest = price_limits(
                    payer, record.build_run(start_s).apply(tariff)
                )
                # Outside the band, no quote would lead to a trade, and the term cures nothing.
                if buys and lowest < own_highest < self._find_best_quote(Side.OFFER, band):
                    return True
                if sells and self._find_best_quote(Side.BID, band) < own_lowest < highest:
                    return True
        return False

    def _find_best_quote(self, side: Side, band: tuple[int, int]) -> int:
        """Return the lowest default offer or the highest default bid at any time of day."""
        return quote_by_scarcity(side, band, self._lowest_coverage)

    @cached_property
    def _lowest_coverage(self) -> Coverage:
        office = self._office
        with office.ledger() as store:
            known = [BALANCED, *forecast_coverage(office.view, store, office.now_s()).values()]
        return Coverage(*map(min, zip(*known, strict=True)))

    @property
    def _first_day(self) -> date:
        first_day = date.fromisoformat(self._office.terms.terms[-1].first_day)
        return max(first_day, self._next_day or first_day)

    @cached_property
    def _samples(self) -> dict[SlotTariff, list[int]]:
        """The starts of the checked slots, by the market's tariff in them."""
        terms = self._office.terms.terms[-1]
        zone = zone_of(terms.time_zone)
        samples: dict[SlotTariff, list[int]] = {}
        for day in (self._first_day + timedelta(days=ahead) for ahead in SAMPLE_DAYS):
            for hour in SAMPLE_HOURS:
                start_s = int(datetime.combine(day, time(hour), zone).timestamp())
                tariff = terms.build_slot_tariff(terms.first_day, start_s)
                samples.setdefault(tariff, []).append(start_s)
        return samples
