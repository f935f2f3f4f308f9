"""The section of a member's page on its own contracts: counterparties, deliveries and costs.

It shows only the terms that the member signed, the lines of its own bills and the names of its
counterparties.
"""

from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.core.model import LineKind
from gridpact.core.text.amounts import (
    fixed,
    kwh_text,
    money_digits,
    money_fixed,
    money_text,
    rounded_parts,
)
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import period_text
from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.ledger.settlement.sharing import shared_id
from gridpact.simulation.reports.changes import PENALTIES
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.elements import rest_note
from gridpact.simulation.scenario.setting_effects import explain_unused_voting

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from gridpact.core.model import BillLine, BillResult, CreditResult, RunResult
    from gridpact.markets.bilateral.outcome import SignedContract

DEALS_SHOWN = 100
"""Maximum number of rows on a member's page."""


@dataclass(slots=True)
class Deals:
    """Totals of a member's contracts with one counterparty on one billing day.

    Amounts are + when the member receives them. Both parties may sell to each other on one day.
    """

    sells: bool = False
    buys: bool = False
    agreed_wh: int = 0
    delivered_wh: int = 0
    energy_nano: int = 0
    """Payment for the delivered energy, without network fees."""
    damages_nano: int = 0
    """Damages for undelivered energy; in a joint default, the member's payment for its own part."""


@dataclass(slots=True)
class MemberContracts:
    """One member's contracts of a run."""

    deals: dict[tuple[str, str], Deals]
    """Totals by billing day and counterparty."""
    fines_nano: int = 0
    """Fines paid in addition to damages, <= 0."""
    shares_nano: int = 0
    """Share of other members' fines, >= 0."""


OF_TRADES = frozenset({LineKind.PURCHASE, LineKind.SALE, LineKind.DAMAGES, LineKind.FINE})
"""Kinds of line that refer to a trade if they have energy; both parties have such a line."""


def own_by_member(
    result: RunResult, contracts: Sequence[SignedContract]
) -> dict[str, MemberContracts]:
    """Sum contracts and bill lines by member; members without contracts are omitted."""
    by_member: dict[str, MemberContracts] = defaultdict(lambda: MemberContracts(defaultdict(Deals)))
    days = {slot.slot.start_s: slot.state.tariff.billing_day for slot in result.slots}
    for contract in contracts:
        day = days[contract.first_start_s]
        for name, other in ((contract.seller, contract.buyer), (contract.buyer, contract.seller)):
            deals = by_member[name].deals[day, other]
            deals.agreed_wh += contract.energy_wh
            deals.sells |= name == contract.seller
            deals.buys |= name == contract.buyer
    documents: tuple[BillResult | CreditResult, ...] = (*result.bills, *result.credits)
    sides = _sides(result.scenario.market_id, documents)
    for document in documents:
        name = document.participant_id
        for line in document.lines:
            if line.kind == LineKind.FINE_SHARE:
                by_member[name].shares_nano += line.amount_nano
            elif line.kind in OF_TRADES and line.energy_wh:
                for other in sides[line.reference] - {name}:
                    _add(by_member[name].deals[document.day, other], line)
            elif line.kind == LineKind.FINE:
                by_member[name].fines_nano += line.amount_nano
    return dict(by_member)


def _sides(market: str, documents: Sequence[BillResult | CreditResult]) -> dict[str, set[str]]:
    """Return the two members of each trade; shared energy has no counterparty."""
    sides: dict[str, set[str]] = defaultdict(set)
    for document in documents:
        for line in document.lines:
            is_shared = line.reference == shared_id(market, line.slot_start_s)
            if line.kind in OF_TRADES and line.energy_wh and not is_shared:
                sides[line.reference].add(document.participant_id)
    return sides


def _add(deals: Deals, line: BillLine) -> None:
    if line.kind in PENALTIES:
        deals.damages_nano += line.amount_nano
    else:
        deals.delivered_wh += line.energy_wh if line.correction >= 0 else -line.energy_wh
        deals.energy_nano += line.amount_nano


def own_section(
    result: RunResult, own: MemberContracts | None, participant: str, digits: int
) -> Html:
    """Render a member's contracts, penalties and credit."""
    body = _table(result, own, digits) if own else tag("p", "You had no contract.")
    title = tag("h2", "Your contracts")
    return tag("section", title, body, _credit(result, participant), class_="energy")


def _table(result: RunResult, own: MemberContracts, digits: int) -> Html:
    """Render one row per counterparty and day, followed by the penalty totals."""
    currency = result.scenario.currency
    heads = (
        ("With", ""),
        ("Agreed", "kWh"),
        ("Delivered", "kWh"),
        ("Payment", currency),
        ("Damages", currency),
    )
    parts = _parts(own)
    fine_digits = max(digits, money_digits(parts.values()))
    shown = sorted(own.deals.items())[:DEALS_SHOWN]
    table = tag(
        "table",
        tag("thead", tag("tr", *(tag("th", name, tag("small", unit)) for name, unit in heads))),
        tag("tbody", *_rows(result, shown, (digits, fine_digits))),
        tag("tfoot", *_sums(parts, fine_digits)),
        class_="deals",
    )
    caption = (
        "You receive positive amounts and pay negative ones. A party that did not deliver or "
        "consume the agreed energy pays damages equal to the other side's loss. Network fees are "
        "not in this table."
    )
    return joined(
        tag("div", table, class_="scroll", tabindex="0", role="region", aria_label="Contracts"),
        rest_note(DEALS_SHOWN, len(own.deals), "gridpact ledger export lists all of them"),
        tag("p", caption, class_="note"),
    )


def _rows(
    result: RunResult, shown: Iterable[tuple[tuple[str, str], Deals]], digits: tuple[int, int]
) -> Iterator[Html]:
    """Yield table rows; `digits` gives the decimals of energy payments and of damages.

    The markup carries the counterparty's id, by which `forget` finds the row.
    """
    labels, several = labels_of(result), result.scenario.days > 1
    for (day, other), deals in shown:
        direction = "you sold" if deals.sells else "you bought"
        direction = "both sold" if deals.sells and deals.buys else direction
        beside = tag("small", f"{period_text(day)}, {direction}" if several else direction)
        yield tag(
            "tr",
            tag("td", member_name(other, labels), beside),
            tag("td", kwh_text(deals.agreed_wh, 2)),
            tag("td", kwh_text(deals.delivered_wh, 2)),
            tag("td", money_text(deals.energy_nano, digits[0], signed=True)),
            tag("td", money_text(deals.damages_nano, digits[1], signed=True)),
            data_with=other,
        )


def _parts(own: MemberContracts) -> dict[str, int]:
    """Return a member's damages, fines and fine shares, by row label."""
    return {
        "Damages": sum(deals.damages_nano for deals in own.deals.values()),
        "Your additional fines": own.fines_nano,
        "Your share of others' fines": own.shares_nano,
    }


def _sums(parts: Mapping[str, int], digits: int) -> Iterator[Html]:
    """Yield table rows for damages, fines, fine shares and their total, rounded to add up."""
    rounded = rounded_parts(list(parts.values()), digits)
    for (label, exact_nano), nano in zip(parts.items(), rounded, strict=True):
        if exact_nano:
            yield _sum(label, nano, digits)
    yield _sum("Damages and fines", sum(rounded), digits)


def _sum(label: str, nano: int, digits: int) -> Html:
    amount = money_fixed(nano, digits, signed=True)
    return tag("tr", tag("td", label, colspan="4"), tag("td", amount))


def _credit(result: RunResult, participant: str) -> Html:
    """Describe a member's credit points and reputation score, and their effects."""
    if not result.scores or participant not in result.scores[-1].credit_micro:
        return Html()
    last = result.scores[-1]
    credit, score = (
        fixed(points.get(participant, 0), POINT_MICRO, 1)
        for points in (last.credit_micro, last.score_micro)
    )
    text = (
        f"After {period_text(last.day)} your credit is {credit} of 100 points. It rises when you "
        "fulfil a contract and falls when you do not. More credit earns a larger share of others' "
        f"fines. Your score, which includes your credit, is {score} of 100 points"
    )
    if explain_unused_voting(result.engine):
        return tag("p", f"{text}.")
    if last.delegates:
        composite = fixed(last.composite_micro.get(participant, 0), POINT_MICRO, 1)
        vote = f"Your vote for delegates is weighted by your composite score of {composite} points."
        return tag("p", f"{text}. {vote}")
    if participant in last.weights:
        return tag("p", f"{text}; it determines your voting weight.")
    return tag("p", f"{text}.")
