"""The saving that one issued document gives its buyer or its seller."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction
from typing import TYPE_CHECKING, NamedTuple

from msgspec import UNSET

from gridpact.community.billing.drafts import average_network_fee
from gridpact.community.tariffs.prices import Comparison, get_grid_price
from gridpact.community.views.summary.types import Saving
from gridpact.core.text.translation import Message
from gridpact.core.units import NANO_PER_CENT, PERMILLE

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from datetime import date

    from gridpact.community.database.supplier_prices import SupplierHistory
    from gridpact.community.invoicing.types import ComparedPart, Document, Line
    from gridpact.community.tariffs.prices import Prices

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

    @property
    def elsewhere_nano(self) -> Fraction | int:
        """The cost without the community, or the revenue before VAT."""
        return self.energy_wh * self.prices.get_price(delivered=self.is_sale)


class Comparer(NamedTuple):
    """Compares a member's documents with the prices of its supplier."""

    list_prices: Callable[[date, date], Sequence[tuple[date, date, Comparison]]]
    """Divides a range into runs of days with the same comparison prices of the community."""
    history: SupplierHistory
    get_sales_rate: Callable[[date], int]
    """Returns the VAT on the member's sales of a day, in permille."""
    prices: Prices

    def compare(self, document: Document, *, is_sale: bool) -> tuple[Saving, list[Supply]]:
        """Return a document's saving, and the supplies on which it rests."""
        lines = tuple(line for line in document.lines if self._counts(document, line))
        parts = document.compared_parts or ()
        supplies = [_convert_part(part, is_sale=is_sale) for part in parts]
        supplies += (
            supply
            for line in lines
            if (line.is_energy and not parts) or (line.adjustment and line.is_supply)
            for supply in self._split(document, line, is_sale=is_sale)
        )
        changed = [self._apply_own_prices(supply) for supply in supplies]
        supplies = [own or supply for own, supply in zip(changed, supplies, strict=True)]
        # An invoice between members states only its buyer's comparison.
        is_stated = not any(changed) and is_sale == (document.kind == "self_billed")
        elsewhere_cents = _sum_elsewhere_cents(supplies)
        if is_stated and document.elsewhere_cents not in (None, elsewhere_cents):
            supplies = _fit_prices(supplies, (document.elsewhere_cents or 0) - elsewhere_cents)
            elsewhere_cents = document.elsewhere_cents or 0
        counted = document if len(lines) == len(document.lines) else replace(document, lines=lines)
        sign, energy_cents = -1 if is_sale else 1, document.energy_cents
        used = [supply.prices for supply in supplies if supply.energy_wh]
        if (fee := document.network_fee_micro_per_kwh) is UNSET:
            own = (supply for supply in supplies if supply.first_day >= document.first_day)
            fee = average_network_fee([(round(supply.energy_wh), supply.prices) for supply in own])
        bought_wh, cost_nano = (0, 0) if is_sale else document.sum_purchases(fee)
        corrected_fee_nano = sum(
            supply.energy_wh * supply.prices.network_fee
            for supply in supplies
            if supply.first_day < document.first_day and not is_sale
        )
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
        )
        return saving, supplies

    def _apply_own_prices(self, supply: Supply) -> Supply | None:
        """Return a supply at a price that the member entered only for comparisons, or None."""
        own = self.history.on(supply.first_day)
        price = own.feed_in_micro_per_kwh if supply.is_sale else own.retail_micro_per_kwh
        if price is None or supply.is_own:
            return None
        return supply._replace(prices=own.apply(supply.prices))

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
        runs = self.list_prices(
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


def _convert_part(part: ComparedPart, *, is_sale: bool) -> Supply:
    return Supply(
        first_day=part.first_day,
        last_day=part.last_day,
        is_sale=is_sale,
        energy_wh=part.energy_wh,
        net_cents=Fraction(part.net_nano, NANO_PER_CENT),
        rate_permille=part.rate_permille,
        prices=Comparison(*part.prices_micro_per_kwh),
        is_by_slot=True,
        is_own=part.is_own,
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


def _get_gross_permille(supply: Supply) -> int:
    # The grid pays a seller the same VAT, whereas retail prices include theirs.
    return PERMILLE + (supply.rate_permille if supply.is_sale else 0)


def _sum_elsewhere_cents(supplies: Sequence[Supply]) -> int:
    total = sum(supply.elsewhere_nano * _get_gross_permille(supply) for supply in supplies)
    return round_cents(total // PERMILLE)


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
