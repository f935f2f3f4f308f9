"""What a member's page says of its own contracts: with whom, what came of them, what they cost.

It shows terms that the member has signed and lines of its own bills, and of others only the name.
"""

from __future__ import annotations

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
from gridpact.simulation.reports.changes import PENALTIES
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.elements import rest_note

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from gridpact.core.model import BillLine, BillResult, CreditResult, RunResult
    from gridpact.markets.bilateral.outcome import Signed

DEALS_SHOWN = 100
"""Rows on a member's page."""


@dataclass(slots=True)
class Deals:
    """All contracts of a member with one other for a billing day. Amounts are + when it gets them.

    Both may sell to each other on one day.
    """

    sells: bool = False
    buys: bool = False
    agreed_wh: int = 0
    delivered_wh: int = 0
    energy_nano: int = 0
    """For what was delivered, without network fees."""
    damages_nano: int = 0
    """For what was not; where neither side kept to it, what the member pays for its own part."""


@dataclass(slots=True)
class Own:
    """One member's contracts of a run."""

    deals: dict[tuple[str, str], Deals]
    """By billing day and other member."""
    fines_nano: int = 0
    """On top of damages, <= 0."""
    shares_nano: int = 0
    """Of others' fines, >= 0."""


OF_TRADES = frozenset({LineKind.PURCHASE, LineKind.SALE, LineKind.DAMAGES, LineKind.FINE})
"""Lines that name a trade when they have energy; both of its sides have one."""


def own_by_member(result: RunResult, contracts: Sequence[Signed]) -> dict[str, Own]:
    """Add up contracts and bill lines, by member; only those with contracts are in it."""
    found: dict[str, Own] = defaultdict(lambda: Own(defaultdict(Deals)))
    days = {slot.slot.start_s: slot.state.tariff.billing_day for slot in result.slots}
    for one in contracts:
        day = days[one.first_start_s]
        for name, other in ((one.seller, one.buyer), (one.buyer, one.seller)):
            deals = found[name].deals[day, other]
            deals.agreed_wh += one.energy_wh
            deals.sells |= name == one.seller
            deals.buys |= name == one.buyer
    papers: tuple[BillResult | CreditResult, ...] = (*result.bills, *result.credits)
    sides = _sides(papers)
    for paper in papers:
        name = paper.participant_id
        for line in paper.lines:
            if line.kind == LineKind.FINE_SHARE:
                found[name].shares_nano += line.amount_nano
            elif line.kind in OF_TRADES and line.energy_wh:
                for other in sides[line.reference] - {name}:
                    _add(found[name].deals[paper.day, other], line)
            elif line.kind == LineKind.FINE:
                found[name].fines_nano += line.amount_nano
    return dict(found)


def _sides(papers: Sequence[BillResult | CreditResult]) -> dict[str, set[str]]:
    """Return the two members of each trade."""
    sides: dict[str, set[str]] = defaultdict(set)
    for paper in papers:
        for line in paper.lines:
            if line.kind in OF_TRADES and line.energy_wh:
                sides[line.reference].add(paper.participant_id)
    return sides


def _add(deals: Deals, line: BillLine) -> None:
    if line.kind in PENALTIES:
        deals.damages_nano += line.amount_nano
    else:
        deals.delivered_wh += line.energy_wh if line.correction >= 0 else -line.energy_wh
        deals.energy_nano += line.amount_nano


def own_section(result: RunResult, own: Own | None, participant: str, digits: int) -> Html:
    """Write a member's contracts, what they cost it beside the energy, and its credit."""
    body = _table(result, own, digits) if own else tag("p", "You had no contract.")
    title = tag("h2", "Your contracts")
    return tag("section", title, body, _credit(result, participant), class_="energy")


def _table(result: RunResult, own: Own, digits: int) -> Html:
    """Write a row for each other member and day, then what is paid for broken contracts."""
    currency = result.scenario.currency
    heads = (
        ("With", ""),
        ("Agreed", "kWh"),
        ("Kept", "kWh"),
        ("Paid for it", currency),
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
    words = (
        "Plus: you get it. Minus: you pay it. Who did not give, or did not take, what was agreed "
        "pays the damages: what that cost the other side. Network fees are not in this table."
    )
    return joined(
        tag("div", table, class_="scroll", tabindex="0", role="region", aria_label="Contracts"),
        rest_note(DEALS_SHOWN, len(own.deals), "gridpact export gives you all"),
        tag("p", words, class_="note"),
    )


def _rows(
    result: RunResult, shown: Iterable[tuple[tuple[str, str], Deals]], digits: tuple[int, int]
) -> Iterator[Html]:
    """Yield rows, with decimals for energy and damages.

    The other member's id is in the markup: by it `forget` finds the row.
    """
    labels, several = labels_of(result), result.scenario.days > 1
    for (day, other), deals in shown:
        way = "you sold" if deals.sells else "you bought"
        way = "both sold" if deals.sells and deals.buys else way
        beside = tag("small", f"{period_text(day)}, {way}" if several else way)
        yield tag(
            "tr",
            tag("td", member_name(other, labels), beside),
            tag("td", kwh_text(deals.agreed_wh, 2)),
            tag("td", kwh_text(deals.delivered_wh, 2)),
            tag("td", money_text(deals.energy_nano, digits[0], signed=True)),
            tag("td", money_text(deals.damages_nano, digits[1], signed=True)),
            data_with=other,
        )


def _parts(own: Own) -> dict[str, int]:
    """Return what a member pays and gets for contracts that were not kept, by its name."""
    return {
        "Damages": sum(deals.damages_nano for deals in own.deals.values()),
        "Your fines on top": own.fines_nano,
        "Your share of others' fines": own.shares_nano,
    }


def _sums(parts: Mapping[str, int], digits: int) -> Iterator[Html]:
    """Yield parts and their sum, which add up as they are shown."""
    rounded = rounded_parts(list(parts.values()), digits)
    for (words, exact_nano), nano in zip(parts.items(), rounded, strict=True):
        if exact_nano:
            yield _sum(words, nano, digits)
    yield _sum("Damages and fines", sum(rounded), digits)


def _sum(words: str, nano: int, digits: int) -> Html:
    amount = money_fixed(nano, digits, signed=True)
    return tag("tr", tag("td", words, colspan="4"), tag("td", amount))


def _credit(result: RunResult, participant: str) -> Html:
    """Say how well a member has kept its contracts, and what follows from it."""
    if not result.scores or participant not in result.scores[-1].credit_micro:
        return Html()
    last = result.scores[-1]
    credit, score = (
        fixed(points.get(participant, 0), POINT_MICRO, 1)
        for points in (last.credit_micro, last.score_micro)
    )
    words = (
        f"After {period_text(last.day)} your credit is {credit} of 100 points. It rises with "
        "contracts that you keep and falls with others; who has more gets more of others' fines. "
        f"Your score, of which credit is a part, is {score} of 100 points"
    )
    if last.weights:
        return tag("p", f"{words}; your weight in votes follows it.")
    return tag("p", f"{words}.")
