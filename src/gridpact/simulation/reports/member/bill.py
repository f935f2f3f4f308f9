"""Breakdown of a member's bill, grouped by counterparty.

A member with its own supplier settles the grid energy there. That group therefore has a subtotal,
and the page also shows the amount due without it.
"""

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
    """Sign convention of a bill: the amount due is positive; `minus` explains negative parts."""

    words: str
    sign: int
    minus: str


TO_PAY = Due("To pay", -1, "Negative amounts are in your favour.")
TO_GET = Due("You get", 1, "Negative amounts are charged to you.")


class Part(NamedTuple):
    """One line of a bill's breakdown."""

    words: str
    energy_wh: int
    """Energy that the amount is for; 0 for deposits."""
    nano: int
    """Exact amount, + when the member gets it."""
    shown_nano: int
    """Displayed amount: rounded, and positive in the direction of the amount due."""
    takes: bool
    """Whether the member imports the energy, so that a positive price is paid and not received."""
    kinds: frozenset[LineKind]
    """Kinds of bill lines that carry this energy."""


@dataclass(frozen=True, slots=True)
class Group:
    """Lines of a bill's breakdown that share a heading and a subtotal."""

    words: str
    parts: tuple[Part, ...]

    @property
    def sum_nano(self) -> int:
        """Sum of the displayed amounts."""
        return sum(part.shown_nano for part in self.parts)


def bill_groups(account: Account, market: MarketReport, due: Due, digits: int) -> tuple[Group, ...]:
    """Group the parts of a bill by counterparty, omitting empty ones.

    All parts add up to the bill as rounded to `digits`.
    """
    bought, sold = frozenset({LineKind.PURCHASE}), frozenset({LineKind.SALE})
    imported, exported = frozenset({LineKind.GRID_IMPORT}), frozenset({LineKind.GRID_EXPORT})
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
        market.fees: (part("", charged_wh if account.fees_nano else 0, "fees_nano", charged),),
        market.lost: (part("", 0, "lost_deposits_nano", frozenset()),),
        WITH_GRID: (
            part("From the grid", import_wh, "grid_import_nano", imported),
            part("To the grid", export_wh, "grid_export_nano", exported, takes=False),
        ),
        "Grid charges": (
            part("Fees by distance and grid level", 0, "location_fees_nano", frozenset()),
            part("Capacity charge", 0, "capacity_nano", frozenset()),
        ),
    }
    used = {
        words: tuple(item for item in parts if item.energy_wh or item.nano)
        for words, parts in groups.items()
    }
    return tuple(Group(words, parts) for words, parts in used.items() if parts)


def own_supplier(account: Account, currency: str, digits: int) -> Html:
    """State the amount due for a member whose own supplier bills the grid energy."""
    if not (account.grid_import_nano or account.grid_export_nano):
        return Html()
    shown = as_shown(account, digits)
    charges_nano = -shown.location_fees_nano - shown.capacity_nano
    rest_nano = without_grid_nano(account, digits) - charges_nano
    charges = f"{money_fixed(charges_nano, digits)}{NO_BREAK}{currency}"
    return tag(
        "p",
        f"If you have your own supplier, you {'pay' if rest_nano >= 0 else 'get'} ",
        tag("b", money_fixed(abs(rest_nano), digits), NO_BREAK, currency),
        " here and settle the grid energy with that supplier.",
        f" The grid operator bills the grid charges of {charges}." if charges_nano else "",
    )


def parts_table(
    groups: Sequence[Group],
    due: Due,
    guessed: frozenset[LineKind],
    currency: str,
    digits: int,
) -> Html:
    """Render a row for each part, a subtotal for each group, and the total.

    Parts with a line kind in `guessed` are marked as estimated.
    """
    heads = ("", "kWh", f"{currency}/kWh", currency)

    def amount(nano: int) -> str:
        return money_fixed(nano, digits)

    def row(words: str, part: Part) -> Html:
        marked = f"{words} {MARK}" if part.kinds & guessed else words
        energy = kwh_text(part.energy_wh, 2) if part.energy_wh else ""
        return _row(marked, energy, _format_price(part), amount(part.shown_nano))

    bodies = []
    for group in groups:
        if len(group.parts) == 1:  # a single part needs no subtotal
            (part,) = group.parts
            rows = [row(part.words or group.words, part)]
        else:
            rows = [row(part.words, part) for part in group.parts]
            rows.append(_row(group.words, "", "", amount(group.sum_nano), class_="sum"))
        if group.words == WITH_GRID:
            rows.append(_render_supplier_note(group, due))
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


def _format_price(part: Part) -> str:
    """Format the mean price of a part; nano per Wh is micro per kWh."""
    if not part.energy_wh:
        return ""
    nano = -part.nano if part.takes else part.nano
    return fixed(nano, part.energy_wh * MICRO_PER_CURRENCY, 4)


def _render_supplier_note(group: Group, due: Due) -> Html:
    """Render the note that a member's own supplier may settle the grid energy."""
    verb = "pay" if (group.sum_nano >= 0) == (due is TO_PAY) else "get"
    words = f"If you have your own supplier, you {verb} this part through that supplier."
    return tag("tr", tag("td", words, colspan="4"), class_="note")
