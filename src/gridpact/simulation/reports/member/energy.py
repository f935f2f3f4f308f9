"""What a member's page says of its energy: how much, from how far, how near, how green.

Who sits how far away is known in a street, so energy is shown by distance only where several
neighbours stand behind each number, and never from whom it came.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gridpact.core.text.amounts import kwh_text, money_with_code, percent_text, real_text
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import period_text
from gridpact.ledger.certificates.hourly_matching import matched_permille
from gridpact.simulation.reports.commands import use_commands
from gridpact.simulation.reports.page.elements import Heading, command_list, wide_table
from gridpact.simulation.reports.totals import Account

if TYPE_CHECKING:
    from gridpact.core.model import Origin, RunResult


NEIGHBOURS_MIN = 3
"""Fewest members on the other side of a number that is shown."""


@dataclass(slots=True)
class Distances:
    """Energy that a member had from others, or gave to others, by branches on the way."""

    energy_wh: Counter[int] = field(default_factory=Counter)
    neighbours: dict[int, set[str]] = field(default_factory=dict)

    def add(self, branches: int, neighbour: str, energy_wh: int) -> None:
        """Count what went one way."""
        self.energy_wh[branches] += energy_wh
        self.neighbours.setdefault(branches, set()).add(neighbour)

    def groups(self) -> list[tuple[int, int, int]]:
        """Return (fewest branches, most branches, Wh), each with enough neighbours behind it.

        Neighbours of one group are in no other: otherwise two groups could tell where one is.
        """
        found: list[tuple[int, int, int, set[str]]] = []
        for branches in sorted(self.energy_wh):
            low, energy_wh, behind = branches, self.energy_wh[branches], self.neighbours[branches]
            while found and (
                len(found[-1][3]) < NEIGHBOURS_MIN or any(group[3] & behind for group in found)
            ):
                low, _, more_wh, others = found.pop()
                energy_wh, behind = energy_wh + more_wh, behind | others
            found.append((low, branches, energy_wh, behind))
        if len(found) > 1 and len(found[-1][3]) < NEIGHBOURS_MIN:
            _, high, more_wh, others = found.pop()
            low, _, energy_wh, behind = found.pop()
            found.append((low, high, energy_wh + more_wh, behind | others))
        return [group[:3] for group in found if len(group[3]) >= NEIGHBOURS_MIN]


@dataclass(slots=True)
class MemberPaths:
    """Both directions of one member."""

    bought: Distances = field(default_factory=Distances)
    sold: Distances = field(default_factory=Distances)


def paths_by_member(result: RunResult) -> dict[str, MemberPaths]:
    """Add up the paths of a run; nobody is in it without routing."""
    found: dict[str, MemberPaths] = {}
    for slot in result.slots:
        for path in slot.paths.paths if slot.paths is not None else ():
            length = len(path.branches)
            buyer = found.setdefault(path.buyer, MemberPaths())
            buyer.bought.add(length, path.seller, path.energy_wh)
            seller = found.setdefault(path.seller, MemberPaths())
            seller.sold.add(length, path.buyer, path.energy_wh)
    return found


def paths_section(paths: Mapping[str, MemberPaths], participant: str) -> Html:
    """Write how far a member's energy went; nothing where none was routed."""
    if participant not in paths:
        return Html()
    own = paths[participant]
    parts = (
        _part("Where your energy came from", own.bought),
        _part("Where your energy went", own.sold),
    )
    return joined(*parts)


def _part(title: str, distances: Distances) -> Html:
    """Write one direction; nothing without energy."""
    if not distances.energy_wh:
        return Html()
    total = kwh_text(sum(distances.energy_wh.values()), 2)
    groups = distances.groups()
    if not groups:
        few = f"With fewer than {NEIGHBOURS_MIN} neighbours, distances would tell who they are."
        return tag("section", tag("h2", title), tag("p", f"Agreed: {total}{NO_BREAK}kWh. {few}"))
    rows = [(_length(low, high), kwh_text(energy_wh, 2)) for low, high, energy_wh in groups]
    headings = (
        Heading("Lines and transformers on the way", holds="words"),
        Heading("Agreed", "kWh"),
    )
    return tag(
        "section",
        tag("h2", title),
        wide_table(title, headings, rows, ("Together", total)),
        tag(
            "p",
            "Energy agreed with members, by the way that loses least and has room; the bill has "
            f"what meters confirmed. Each row adds up {NEIGHBOURS_MIN} neighbours or more.",
            class_="note",
        ),
    )


def _length(low: int, high: int) -> str:
    if not high:
        return "none: same connection point"
    return str(high) if low == high else f"{low} to {high}"


def origins_section(result: RunResult, participant: str) -> Html:
    """Write how much came from near and how much was green; nothing where no member has an area."""
    own = next((one for one in result.origins if one.participant_id == participant), None)
    if own is None or not own.bought_wh:
        return Html()
    # Without certificates no plant is certified, which says nothing about the energy.
    wanted = ("near",) if result.certificates is None else ("near", "green")
    shares = _shares([own], participant, wanted, "your")
    words = [f"You bought {kwh_text(own.bought_wh, 2)}{NO_BREAK}kWh from members."]
    if shares:
        words.append(f"{' and '.join(shares)}.")
    if len(shares) < len(wanted):
        words.append(
            f"A share is left out where it would tell what fewer than {NEIGHBOURS_MIN} members "
            "sold."
        )
    together = [] if shares else _shares(result.origins, participant, wanted, "their")
    if together:
        words.append(f"Of what all members bought from each other, {' and '.join(together)}.")
    return tag(
        "section",
        tag("h2", "Near and green energy" if "green" in wanted else "Near energy"),
        tag("p", " ".join(words)),
    )


def _shares(origins: Sequence[Origin], reader: str, wanted: Sequence[str], whose: str) -> list[str]:
    """Say which part of purchases was near and which green, unless that tells what few sold.

    Shares are of the energy that all `origins` bought; the `reader` knows what it sold itself.
    """
    sellers = {
        (name, *traits) for one in origins for name, traits in one.sellers.items() if name != reader
    }
    bought_wh = sum(one.bought_wh for one in origins)
    shares = []
    shows_near = _hides_all(near for _, near, _ in sellers)
    if shows_near:
        share = percent_text(sum(one.near_wh for one in origins), bought_wh)
        shares.append(f"{share} came from {whose} own area")
    # Beside the first share, the second one must not tell either what a single member sold.
    if "green" in wanted and _hides_all((near and shows_near, green) for _, near, green in sellers):
        share = percent_text(sum(one.green_wh for one in origins), bought_wh)
        shares.append(f"{share} came from certified plants")
    return shares


def _hides_all(groups: Iterable[Hashable]) -> bool:
    """Tell whether each group that sellers fall into has enough of them."""
    return min(Counter(groups).values(), default=0) >= NEIGHBOURS_MIN


INTERNAL = (
    "These are certificates of your community. No official guarantees of origin stand behind them."
)


def green_section(result: RunResult, participant: str) -> Html:
    """Write how much of a member's use is matched; nothing in runs without certificates."""
    found = result.certificates
    own = [
        each
        for each in (found.uses if found is not None else ())
        if each.participant_id == participant
    ]
    money = _order_book(sum(each.paid_nano for each in own), result.scenario.currency)
    uses = [each for each in own if any(each.use.used_wh)]
    permille = matched_permille(each.use for each in uses)
    if permille is None:  # who only generates may have sold certificates
        return tag("section", tag("h2", "Green energy"), money) if money else Html()
    used_wh = sum(sum(each.use.used_wh) for each in uses)
    best = max(uses, key=lambda each: (sum(each.use.retired_wh), each.day))
    commands = use_commands(result, participant, best.day)
    return tag(
        "section",
        tag("h2", "Green energy"),
        tag(
            "p",
            f"You used {kwh_text(used_wh, 2)}{NO_BREAK}kWh. ",
            tag("b", f"{real_text(permille / 10, 1)}{NO_BREAK}%"),
            " of it is matched by certificates of energy that was generated in the same slots, and "
            "that nobody else can claim. ",
            INTERNAL,
        ),
        tag("p", f"This proves {period_text(best.day)}, slot by slot:", class_="proves")
        if commands
        else Html(),
        command_list((each.purpose, each.line) for each in commands),
        money,
    )


def _order_book(paid_nano: int, currency: str) -> Html:
    """Say what certificates cost beside the bill; nothing where none were bought or sold."""
    if not paid_nano:
        return Html()
    words = "you bought cost you" if paid_nano > 0 else "you sold brought you"
    return tag(
        "p",
        f"Certificates that {words} {money_with_code(abs(paid_nano), currency)} besides. That is "
        "not part of this bill: it was booked on your account.",
    )


HEIGHT = 100
"""Of the picture, in its own units; a period is ten wide."""
STEP, BAR = 10, 8
PERIODS_MIN = 7
"""Fewer leave room on the right, so that two days are not two blocks."""


def energy_bars(periods: Sequence[Account]) -> Html:
    """Draw a column for each period: what was taken above the line, what was given below it."""
    up = [(each.bought_wh, each.grid_import_wh) for each in periods]
    down = [(each.sold_wh, each.grid_export_wh) for each in periods]
    highest, deepest = (max(map(sum, side)) for side in (up, down))
    unit = HEIGHT / max(1, highest + deepest)
    zero, width = highest * unit, STEP * max(PERIODS_MIN, len(periods))
    paths = [
        tag("path", class_=colour, d="".join(_bar(i, *ends) for i, ends in enumerate(bars)))
        for colour, bars in (
            ("members", [(zero, zero - near * unit) for near, _ in up]),
            ("grid", [(zero - near * unit, zero - (near + far) * unit) for near, far in up]),
            ("members", [(zero, zero + near * unit) for near, _ in down]),
            ("grid", [(zero + near * unit, zero + (near + far) * unit) for near, far in down]),
        )
    ]
    drawn = tag(
        "svg",
        *paths,
        tag("path", class_="axis", d=f"M0 {zero:.1f}H{width}"),
        viewBox=f"0 0 {width} {HEIGHT}",
        preserveAspectRatio="none",
        aria_hidden="true",
    )
    legend = tag(
        "figcaption",
        tag("span", "members", class_="members"),
        " ",
        tag("span", "grid", class_="grid"),
        tag("div", "Above the line what you took, below it what you gave."),
    )
    return tag("figure", drawn, legend)


def _bar(place: int, start: float, end: float) -> str:
    """Trace one part of a column; nothing of a part too small to see."""
    if abs(end - start) < 0.05:
        return ""
    return f"M{STEP * place + 1} {start:.1f}v{end - start:.1f}h{BAR}v{start - end:.1f}z"
