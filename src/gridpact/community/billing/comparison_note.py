"""The note that names the price with which a document compares the community's."""

from typing import TYPE_CHECKING, Literal

from gridpact.community.invoicing.wording import compile_wording, fill_wording
from gridpact.core.text.translation import Message
from gridpact.core.units import floor_divide

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date

    from gridpact.community.billing.compared_energy import ComparedEnergy
    from gridpact.core.text.translation import Translator

VAT_IN_COMPARISON = {
    "invoice": Message("These prices include VAT and are compared with our prices plus VAT."),
    "self_billed": Message("The comparison adds VAT to this price and to ours."),
}
_SALE = Message("Compared with {price}, which the grid pays for energy fed in.", price="")
_BETWEEN_MEMBERS = Message(
    "Compared with {price} from a supplier, of which {network_fee} for the grid are due here too.",
    price="",
    network_fee="",
)
_WITH_FEE = Message(
    "Compared with {price} from your own supplier, "
    "of which {network_fee} for the grid are due here too.",
    price="",
    network_fee="",
)
_WITHOUT_FEE = Message("Compared with {price} from a supplier, with all charges.", price="")
_PRICE_STEP_MICRO = 10
"""People enter prices in such steps. Removing and adding VAT would turn 32 cents into 31.9999."""
_MEAN_STEP_MICRO = 100


def note_comparison(
    kind: Literal["invoice", "self_billed"],
    compared: Sequence[ComparedEnergy],
    first_day: date,
    translator: Translator,
    *,
    is_between_members: bool,
) -> str:
    """Name the comparison price, or its mean if the document's energy has several."""
    compared = [part for part in compared if part.energy_wh]
    # A correction may take energy back, and a negative weight could put the mean beyond all prices.
    parts = [part for part in compared if part.day >= first_day and part.energy_wh > 0] or compared
    if not parts:
        return ""
    is_mean = len({_round_prices(kind, [part], _PRICE_STEP_MICRO) for part in compared}) > 1
    price, fee = _round_prices(kind, parts, _MEAN_STEP_MICRO if is_mean else _PRICE_STEP_MICRO)
    format_price = translator.format_cents_per_kwh
    text = format_price(price)
    if is_mean:
        text = translator.gettext("a mean of {price}", price=text)
    if kind == "self_billed":
        wording = _SALE
    elif fee:  # A seller gets a copy, so between members it is not the buyer's price.
        wording = _BETWEEN_MEMBERS if is_between_members else _WITH_FEE
    else:
        wording = _WITHOUT_FEE
    note = fill_wording(wording, {"price": text, "network_fee": format_price(fee)}, translator)
    has_vat = any(part.vat.rate_permille for part in compared)
    return f"{note} {translator.render(VAT_IN_COMPARISON[kind])}" if has_vat else note


def is_comparison_note(note: str, translator: Translator) -> bool:
    """Return whether `note_comparison` has written a note."""
    wordings = _SALE, _BETWEEN_MEMBERS, _WITH_FEE, _WITHOUT_FEE
    return any(compile_wording(wording, translator).match(note) for wording in wordings)


def _round_prices(kind: str, parts: Sequence[ComparedEnergy], step_micro: int) -> tuple[int, int]:
    """Return the price and the network fee within it, weighted by energy and rounded to a step."""
    price_sum = fee_sum = total_wh = 0
    for part in parts:
        weight_wh = abs(part.energy_wh) or 1
        total_wh += weight_wh
        if kind == "invoice":
            price_sum += weight_wh * part.prices.retail
            fee_sum += weight_wh * part.prices.network_fee
        else:
            price_sum += weight_wh * part.prices.feed_in
    divisor = total_wh * step_micro
    price, fee = (floor_divide(value + divisor // 2, divisor) for value in (price_sum, fee_sum))
    return price * step_micro, fee * step_micro
