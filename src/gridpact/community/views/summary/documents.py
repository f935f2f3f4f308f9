"""The saving that one issued document gives its buyer or its seller."""

from collections import defaultdict
from dataclasses import replace
from fractions import Fraction
from typing import TYPE_CHECKING, NamedTuple

from msgspec import UNSET

from gridpact.community.billing.drafts import average_network_fee
from gridpact.community.tariffs.prices import Comparison, get_grid_price
from gridpact.community.views.summary.types import MeanPrice, Saving
from gridpact.core.text.translation import Message
from gridpact.core.units import NANO_PER_CENT, PERMILLE
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Sequence
    from datetime import date

    from gridpact.community.invoicing.types import ComparedPart, Document, Line
    from gridpact.community.tariffs.prices import Prices
    from gridpact.community.views.summary.member_prices import MemberPrices

_PRICE_STEP_MICRO = 1000
"""The precision of a price that is derived from a rounded total: a tenth of a cent."""


class Supply(NamedTuple):
    """Energy that a document bills at one comparison price, or a correction of its VAT."""

    first_day: date
    last_day: date
    is_sale: bool
    energy_wh: Fraction | int
    net_cents: Fraction | int
    rate_permille: int
    prices: Comparison
    is_by_slot: bool = False
    """Whether other supplies of the same days may have other prices."""
    is_own: bool = False
    """Whether the prices are the member's binding ones, which nothing replaces."""
    is_mean: bool = False
    """Whether the price is a day's mean of prices by time of day."""
    is_stated: bool = False
    """Whether it keeps its document's mean, as the member's prices have not changed since."""
    revalued_nano: int = 0
    """See `ComparedPart`."""

    @property
    def elsewhere_nano(self) -> Fraction | int:
        """The cost without the community, or the revenue before VAT."""
        return self.energy_wh * self.prices.get_price(delivered=self.is_sale) + self.revalued_nano


class Comparer(NamedTuple):
    """Compares a member's documents with the prices of its supplier."""

    member: str
    member_prices: MemberPrices
    get_sales_rate: Callable[[date], int]
    """Returns the VAT on the member's sales of a day, in permille."""
    prices: Prices
    stated_days: Collection[date]
    """The days whose documents were compared with the member's present prices by time of day."""

    def compare(self, document: Document, *, is_sale: bool) -> tuple[Saving, list[Supply]]:
        """Return a document's saving, and the supplies on which it rests."""
        lines = tuple(line for line in document.lines if self._counts(document, line))
        parts = document.compared_parts or ()
        stated_days = self.stated_days if document.compares_by_day else ()
        supplies = [
            _convert_part(part, is_sale=is_sale, is_stated=part.first_day in stated_days)
            for part in parts
        ]
        supplies += (
            supply
            for line in lines
            if (line.is_energy and not parts) or (line.adjustment and line.is_supply)
            for supply in self._split(document, line, is_sale=is_sale)
        )
        is_changed = any(map(self._has_entered_price, supplies))
        if is_changed:
            supplies = list(self._apply_entered_prices(document, supplies))
        # An invoice between members states only its buyer's comparison.
        is_stated = not is_changed and is_sale == (document.kind == "self_billed")
        # The member may have withdrawn the prices that the document has used.
        is_stated &= not any(part.community_micro_per_kwh or part.tariff for part in parts)
        elsewhere_cents = _sum_elsewhere_cents(supplies)
        if is_stated and document.elsewhere_cents not in (None, elsewhere_cents):
            supplies = _fit_prices(supplies, (document.elsewhere_cents or 0) - elsewhere_cents)
            elsewhere_cents = document.elsewhere_cents or 0
        counted = document if len(lines) == len(document.lines) else replace(document, lines=lines)
        sign, energy_cents = -1 if is_sale else 1, document.energy_cents
        used = [
            round_mean(supply.prices) if supply.is_mean else supply.prices
            for supply in supplies
            if supply.energy_wh
        ]
        if (fee := document.network_fee_micro_per_kwh) is UNSET:
            own = (supply for supply in supplies if supply.first_day >= document.first_day)
            fee = average_network_fee([(round(supply.energy_wh), supply.prices) for supply in own])
        bought_wh, cost_nano = (0, 0) if is_sale else document.sum_purchases(fee)
        corrected_fee_nano = sum(
            supply.energy_wh * supply.prices.network_fee
            for supply in supplies
            if supply.first_day < document.first_day and not is_sale
        )
        mean = MeanPrice()
        for supply in supplies:
            # A correction's negative weight could put the mean beyond all prices.
            if supply.first_day >= document.first_day and supply.energy_wh > 0:
                price = supply.prices.feed_in if is_sale else supply.prices.retail
                mean += MeanPrice.weigh(supply.energy_wh, price)
        saving = Saving(
            sign * (elsewhere_cents - energy_cents),
            sign * (counted.total_cents - energy_cents),
            frozenset([(document.first_day, document.last_day)]),
            frozenset(prices.retail for prices in used if not is_sale),
            frozenset(prices.feed_in for prices in used if is_sale),
            frozenset(prices.network_fee for prices in used if not is_sale),
            bought_wh,
            cost_nano,
            round_cents(bought_wh * fee + corrected_fee_nano),
            has_mean_prices=any(supply.is_mean for supply in supplies),
            retail_mean=MeanPrice() if is_sale else mean,
            feed_in_mean=mean if is_sale else MeanPrice(),
        )
        if document.has_corrections:
            own_cents = sign * _sum_own_saving_cents(counted, supplies)
            saving = replace(saving, corrections_cents=saving.cents - own_cents)
        return saving, supplies

    def _has_entered_price(self, supply: Supply) -> bool:
        """Return whether a day of a supply has a price that the member entered for comparisons."""
        if supply.is_own or not self.member_prices.histories[self.member].entries:
            return False
        return any(
            self.member_prices.has_entered(self.member, day, is_sale=supply.is_sale)
            for day in days_between(supply.first_day, supply.last_day)
        )

    def _apply_entered_prices(self, document: Document, supplies: list[Supply]) -> Iterator[Supply]:
        """Yield the supplies at the member's prices, divided into days if those vary."""
        is_constant = self.member_prices.histories[self.member].is_constant
        # The rows of a period overlap, and only their sum is known for each day.
        groups: dict[object, list[Supply]] = defaultdict(list)
        for supply in supplies:
            if supply.is_own or supply.is_stated or not supply.energy_wh:
                yield supply
            elif supply.first_day < document.first_day:
                groups[supply.first_day, supply.last_day].append(supply)
            else:
                groups[supply.rate_permille].append(supply)
        for group in groups.values():
            if is_constant or all(supply.first_day == supply.last_day for supply in group):
                yield from (self._reprice(s) if self._has_entered_price(s) else s for s in group)
                continue
            for day, share in self._weigh_days(document, group).items():
                for supply in group:
                    part = supply._replace(
                        first_day=day,
                        last_day=day,
                        energy_wh=share * supply.energy_wh,
                        net_cents=share * supply.net_cents,
                        is_by_slot=True,
                    )
                    yield self._reprice(part)

    def _reprice(self, supply: Supply) -> Supply:
        member, day, is_sale = self.member, supply.first_day, supply.is_sale
        return supply._replace(
            prices=self.member_prices.apply(member, day, supply.prices, is_sale=is_sale),
            is_mean=self.member_prices.has_windows(member, day, is_sale=is_sale),
        )

    def _weigh_days(self, document: Document, group: list[Supply]) -> dict[date, Fraction]:
        """Return each day's share of the energy of some supplies."""
        first = min(supply.first_day for supply in group)
        last = max(supply.last_day for supply in group)
        # A document has no energy by day for earlier periods, so their present energy stands in.
        stated_wh = {day.day: day.community_wh for day in document.days}
        weights = {
            day: stated_wh.get(day, totals.sold_wh if group[0].is_sale else totals.bought_wh)
            for day, totals in self.member_prices.energy.list_days(self.member, first, last).items()
            if not totals.own_price_days
        }
        if not any(weights.values()):
            weights = dict.fromkeys(days_between(first, last), 1)
        total = sum(weights.values())
        return {day: Fraction(weight, total) for day, weight in weights.items() if weight}

    def _counts(self, document: Document, line: Line) -> bool:
        """Return whether a line belongs to the saving."""
        if line.adjustment and line.is_supply:
            # Such a lump sum does not tell shared energy from the grid's, which is due anyway.
            is_invoice = document.kind == "invoice"
            price = self.prices.grid_import if is_invoice else self.prices.grid_export
            return not get_grid_price(price, line.last_day or document.last_day)
        return not line.is_due_anyway

    def _split(self, document: Document, line: Line, *, is_sale: bool) -> Iterator[Supply]:
        """Divide a line where the comparison prices change, by the energy of the days."""
        runs = self.member_prices.list_common(
            line.first_day or document.first_day, line.last_day or document.last_day
        )
        shares: list[Fraction | int] = [1]
        if len(runs) > 1:
            weights = [
                sum(day.community_wh for day in document.days if first <= day.day <= last)
                for first, last, _ in runs
            ]
            if not sum(weights):  # A document has no energy by day for earlier periods.
                weights = [(last - first).days + 1 for first, last, _ in runs]
            shares = [Fraction(weight, sum(weights)) for weight in weights]
        for (first, last, prices), share in zip(runs, shares, strict=True):
            amounts = share * line.energy_wh, share * line.net_cents
            rate_permille = line.vat.rate_permille
            if is_sale and document.organiser and not line.price_micro:
                # A gift has no VAT, but the grid would have paid it.
                rate_permille = self.get_sales_rate(first)
            yield Supply(first, last, is_sale, *amounts, rate_permille, prices)


def _convert_part(part: ComparedPart, *, is_sale: bool, is_stated: bool) -> Supply:
    prices = part.prices_micro_per_kwh
    if not is_stated:
        prices = part.community_micro_per_kwh or prices
    return Supply(
        first_day=part.first_day,
        last_day=part.last_day,
        is_sale=is_sale,
        energy_wh=part.energy_wh,
        net_cents=Fraction(part.net_nano, NANO_PER_CENT),
        rate_permille=part.rate_permille,
        prices=Comparison(*prices),
        is_by_slot=True,
        is_own=part.is_own,
        is_mean=is_stated,
        is_stated=is_stated,
        revalued_nano=(part.revalued_nano or 0) if is_stated else 0,
    )


def explain_saving(document: Document, saving: Saving) -> list[tuple[Message, int]]:
    """Return the labelled cents that add up to the saving of a document's recipient."""
    elsewhere_cents = saving.energy_cents + document.sign * document.energy_cents
    if document.kind == "invoice":
        fee_cents = saving.network_fee_cents
        rows = [
            (Message("The same energy from your supplier"), elsewhere_cents + fee_cents),
            (Message("Network fee, which you still pay"), -fee_cents),
            (Message("This invoice"), -document.total_cents),
        ]
    else:
        rows = [
            (Message("This credit note"), document.total_cents),
            (Message("The same energy sold to the grid"), elsewhere_cents),
        ]
    rest_cents = saving.cents - sum(cents for _, cents in rows)
    rows.append((Message("Its items that apply without the community too"), rest_cents))
    return [(label, cents) for label, cents in rows if cents]


def sum_corrected_vat_cents(corrections: Sequence[Supply], earlier: Sequence[Supply]) -> int:
    """Return the VAT that the grid would have paid too, had a seller's status been corrected."""
    total_nano = Fraction()
    for row in corrections:
        begun = [sale for sale in earlier if sale.energy_wh and sale.first_day <= row.last_day]
        sales = [sale for sale in begun if row.first_day <= sale.first_day]
        # A status may have changed within the days of a sale.
        sales = sales or [sale for sale in begun if row.first_day <= sale.last_day]
        if net_cents := sum(supply.net_cents for supply in sales):
            share = Fraction(row.net_cents * row.rate_permille, net_cents * PERMILLE)
            total_nano += share * sum(supply.elsewhere_nano for supply in sales)
    return round_cents(total_nano)


def round_cents(amount_nano: Fraction | int) -> int:
    """Round to cents; half a cent rounds up, as on documents."""
    return (amount_nano + NANO_PER_CENT // 2) // NANO_PER_CENT


def round_mean(prices: Comparison) -> Comparison:
    """Round mean prices to hundredths of a cent, in which they are named."""
    return Comparison(*(round(price, -2) for price in prices))


def _get_gross_permille(supply: Supply) -> int:
    # The grid pays a seller the same VAT, whereas retail prices include theirs.
    return PERMILLE + (supply.rate_permille if supply.is_sale else 0)


def _sum_elsewhere_cents(supplies: Sequence[Supply]) -> int:
    total = sum(supply.elsewhere_nano * _get_gross_permille(supply) for supply in supplies)
    return round_cents(total // PERMILLE)


def _sum_own_saving_cents(document: Document, supplies: Sequence[Supply]) -> int:
    """Return the buyer's saving on a document without its corrections."""
    lines = tuple(line for line in document.lines if not document.is_correction(line))
    own = [supply for supply in supplies if supply.first_day >= document.first_day]
    return _sum_elsewhere_cents(own) - replace(document, lines=lines).total_cents


def _fit_prices(supplies: list[Supply], excess_cents: int) -> list[Supply]:
    """Return the supplies with the prices that their document assumed, before a later edit."""
    weight = sum(supply.energy_wh * _get_gross_permille(supply) for supply in supplies)
    if weight <= 0:
        return supplies
    steps = round(Fraction(excess_cents * NANO_PER_CENT * PERMILLE, weight * _PRICE_STEP_MICRO))
    shift = steps * _PRICE_STEP_MICRO
    return [
        supply._replace(
            prices=prices._replace(retail=prices.retail + shift, feed_in=prices.feed_in + shift)
        )
        for supply in supplies
        for prices in (supply.prices,)
    ]
