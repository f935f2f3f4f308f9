"""What a member's bill is made of, grouped by whom a part may be settled with.

Who kept a supplier of its own settles the part with the grid there, so this part has a sum of its
own, and the page says what is left without it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.model import LineKind
from gridpact.core.text.amounts import fixed, kwh_text, money_fixed
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, tag
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.simulation.reports.estimates import MARK
from gridpact.simulation.reports.totals import Account, as_shown, without_grid_nano

if TYPE_CHECKING:
    from gridpact.simulation.reports.market import MarketReport

WITH_GRID = "With the grid"


@dataclass(frozen=True, slots=True)
class Due:
    """How the amounts of a bill read: what is due counts up to it, the opposite is minus."""

    words: str
    sign: int
    minus: str


TO_PAY = Due("To pay", -1, "Minus: you get it.")
TO_GET = Due("You get", 1, "Minus: you pay it.")


class Part(NamedTuple):
    """One line of what a bill is made of."""

    words: str
    energy_wh: int
    """Energy that the amount is for; 0 of deposits."""
    nano: int
    """Exact amount, + when the member gets it."""
    shown_nano: int
    """The same as it is shown: rounded, + as the bill is due."""
    takes: bool
    """Whether the member takes the energy, so that a price above zero is paid and not received."""
    kinds: frozenset[LineKind]
    """Bill lines with the energy of it."""


@dataclass(frozen=True, slots=True)
class Group:
    """Parts with a sum of their own."""

    words: str
    parts: tuple[Part, ...]

    @property
    def sum_nano(self) -> int:
        """Add up the parts as they are shown."""
        return sum(part.shown_nano for part in self.parts)


def bill_groups(account: Account, market: MarketReport, due: Due, digits: int) -> tuple[Group, ...]:
    """Group the parts of a bill by whom they may be settled with; empty ones are left out.

    All parts add up to the bill as rounded to `digits`.
    """
    bought, sold = frozenset({LineKind.PURCHASE}), frozenset({LineKind.SALE})
    taken, fed_in = frozenset({LineKind.GRID_IMPORT}), frozenset({LineKind.GRID_EXPORT})
    bought_wh, sold_wh = account.bought_wh, account.sold_wh
    import_wh, export_wh = account.grid_import_wh, account.grid_export_wh
    charged = market.charged
    charged_wh = bought_wh * (bought <= charged) + sold_wh * (sold <= charged)
    shown = as_shown(account, digits)

    def part(
        words: str, energy_wh: int, name: str, kinds: frozenset[LineKind], *, takes: bool = True
    ) -> Part:
        shown_nano = due.sign * getattr(shown, name)
        return Part(words, energy_wh, getattr(account, name), shown_nano, takes, kinds)

    groups = {
        f"With {market.member}s": (
            part(market.bought, bought_wh, "purchases_nano", bought),
            part(market.sold, sold_wh, "sales_nano", sold, takes=False),
        ),
        "Network fees": (part("", charged_wh if account.fees_nano else 0, "fees_nano", charged),),
        market.lost: (part("", 0, "lost_deposits_nano", frozenset()),),
        WITH_GRID: (
            part("From the grid", import_wh, "grid_import_nano", taken),
            part("To the grid", export_wh, "grid_export_nano", fed_in, takes=False),
        ),
    }
    used = {
        words: tuple(each for each in parts if each.energy_wh or each.nano)
        for words, parts in groups.items()
    }
    return tuple(Group(words, parts) for words, parts in used.items() if parts)


def own_supplier(account: Account, currency: str, digits: int) -> Html:
    """Say what is left for a member whose own supplier bills the energy from the grid."""
    if not (account.grid_import_nano or account.grid_export_nano):
        return Html()
    rest_nano = without_grid_nano(account, digits)
    return tag(
        "p",
        f"If you have a supplier of your own: you {'pay' if rest_nano >= 0 else 'get'} ",
        tag("b", money_fixed(abs(rest_nano), digits), NO_BREAK, currency),
        " here; the part with the grid is settled there.",
    )


def parts_table(
    groups: Sequence[Group],
    due: Due,
    guessed: frozenset[LineKind],
    currency: str,
    digits: int,
) -> Html:
    """Write a row for each part, a sum for each group, and the sum of all.

    Parts of which some lines are `guessed` have a mark.
    """
    heads = ("", "kWh", f"{currency}/kWh", currency)

    def amount(nano: int) -> str:
        return money_fixed(nano, digits)

    def row(words: str, part: Part) -> Html:
        marked = f"{words} {MARK}" if part.kinds & guessed else words
        energy = kwh_text(part.energy_wh, 2) if part.energy_wh else ""
        return _row(marked, energy, _price(part), amount(part.shown_nano))

    bodies = []
    for group in groups:
        if len(group.parts) == 1:  # its own sum
            (part,) = group.parts
            rows = [row(part.words or group.words, part)]
        else:
            rows = [row(part.words, part) for part in group.parts]
            rows.append(_row(group.words, "", "", amount(group.sum_nano), class_="sum"))
        if group.words == WITH_GRID:
            rows.append(_there(group, due))
        bodies.append(tag("tbody", *rows))
    total = amount(sum(group.sum_nano for group in groups))
    return tag(
        "table",
        tag("thead", tag("tr", *(tag("th", head, scope="col") for head in heads))),
        *bodies,
        tag("tfoot", _row(due.words, "", "", total)),
        class_="parts",
    )


def _row(*cells: str, class_: str | bool = False) -> Html:
    return tag("tr", *(tag("td", cell) for cell in cells), class_=class_)


def _price(part: Part) -> str:
    """Write money over energy; nano per Wh is micro per kWh."""
    if not part.energy_wh:
        return ""
    nano = -part.nano if part.takes else part.nano
    return fixed(nano, part.energy_wh * MICRO_PER_CURRENCY, 4)


def _there(group: Group, due: Due) -> Html:
    """Say who else may settle what is with the grid."""
    verb = "pay" if (group.sum_nano >= 0) == (due is TO_PAY) else "get"
    words = f"If you have a supplier of your own, you {verb} this part there."
    return tag("tr", tag("td", words, colspan="4"), class_="note")
