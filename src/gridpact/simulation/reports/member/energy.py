"""Energy sections of a member's page: volumes, distances, and local and certified shares.

Neighbours know how far apart they live, so a distance could identify a counterparty. Energy is
therefore shown by distance only where each number covers several neighbours, and never by name.
"""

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
"""Minimum number of counterparties behind any number that is shown."""


@dataclass(slots=True)
class Distances:
    """Energy that a member bought or sold, by the number of branches on its path."""

    energy_wh: Counter[int] = field(default_factory=Counter)
    neighbours: dict[int, set[str]] = field(default_factory=dict)

    def add(self, branches: int, neighbour: str, energy_wh: int) -> None:
        """Add the energy of one path."""
        self.energy_wh[branches] += energy_wh
        self.neighbours.setdefault(branches, set()).add(neighbour)

    def groups(self) -> list[tuple[int, int, int]]:
        """Return (min branches, max branches, Wh) for distance ranges wide enough to be anonymous.

        No neighbour is in two groups, because two groups could otherwise reveal its location.
        """
        merged: list[tuple[int, int, int, set[str]]] = []
        for branches in sorted(self.energy_wh):
            low, energy_wh, neighbours = (
                branches,
                self.energy_wh[branches],
                self.neighbours[branches],
            )
            while merged and (
                len(merged[-1][3]) < NEIGHBOURS_MIN
                or any(group[3] & neighbours for group in merged)
            ):
                low, _, more_wh, others = merged.pop()
                energy_wh, neighbours = energy_wh + more_wh, neighbours | others
            merged.append((low, branches, energy_wh, neighbours))
        if len(merged) > 1 and len(merged[-1][3]) < NEIGHBOURS_MIN:
            _, high, more_wh, others = merged.pop()
            low, _, energy_wh, neighbours = merged.pop()
            merged.append((low, high, energy_wh + more_wh, neighbours | others))
        return [group[:3] for group in merged if len(group[3]) >= NEIGHBOURS_MIN]


@dataclass(slots=True)
class MemberPaths:
    """Distances of one member's purchases and sales."""

    bought: Distances = field(default_factory=Distances)
    sold: Distances = field(default_factory=Distances)


def paths_by_member(result: RunResult) -> dict[str, MemberPaths]:
    """Sum the paths of a run by member; empty without routing."""
    by_member: dict[str, MemberPaths] = {}
    for slot in result.slots:
        for path in slot.paths.paths if slot.paths is not None else ():
            length = len(path.branches)
            buyer = by_member.setdefault(path.buyer, MemberPaths())
            buyer.bought.add(length, path.seller, path.energy_wh)
            seller = by_member.setdefault(path.seller, MemberPaths())
            seller.sold.add(length, path.buyer, path.energy_wh)
    return by_member


def paths_section(paths: Mapping[str, MemberPaths], participant: str) -> Html:
    """Render the distances of a member's traded energy; empty if none was routed."""
    if participant not in paths:
        return Html()
    own = paths[participant]
    parts = (
        _render_distances("Where your energy came from", own.bought),
        _render_distances("Where your energy went", own.sold),
    )
    return joined(*parts)


def _render_distances(title: str, distances: Distances) -> Html:
    """Render a member's bought or sold energy by path length; empty if there is none."""
    if not distances.energy_wh:
        return Html()
    total = kwh_text(sum(distances.energy_wh.values()), 2)
    groups = distances.groups()
    if not groups:
        few = (
            f"Distances are not shown for fewer than {NEIGHBOURS_MIN} neighbours, because they "
            "could identify them."
        )
        return tag("section", tag("h2", title), tag("p", f"Agreed: {total}{NO_BREAK}kWh. {few}"))
    rows = [
        (_format_path_length(low, high), kwh_text(energy_wh, 2)) for low, high, energy_wh in groups
    ]
    headings = (
        Heading("Lines and transformers on the path", holds="words"),
        Heading("Agreed", "kWh"),
    )
    return tag(
        "section",
        tag("h2", title),
        wide_table(title, headings, rows, ("Total", total)),
        tag(
            "p",
            "The table shows the energy agreed with members, routed over the available path with "
            "the lowest losses. The bill covers only the energy that the meters confirmed. Each "
            f"row combines at least {NEIGHBOURS_MIN} neighbours.",
            class_="note",
        ),
    )


def _format_path_length(low: int, high: int) -> str:
    if not high:
        return "none: same connection point"
    return str(high) if low == high else f"{low} to {high}"


def origins_section(result: RunResult, participant: str) -> Html:
    """Render the local and certified shares of a member's purchases; empty if there are none."""
    own = next((origin for origin in result.origins if origin.participant_id == participant), None)
    if own is None or not own.bought_wh:
        return Html()
    # Without certificates no plant is certified, which says nothing about the energy.
    wanted = ("near",) if result.certificates is None else ("near", "green")
    shares = _describe_shares([own], participant, wanted, "your")
    words = [f"You bought {kwh_text(own.bought_wh, 2)}{NO_BREAK}kWh from members."]
    if shares:
        words.append(f"{' and '.join(shares)}.")
    if len(shares) < len(wanted):
        words.append(
            f"A share is omitted if it would reveal what fewer than {NEIGHBOURS_MIN} members sold."
        )
    together = [] if shares else _describe_shares(result.origins, participant, wanted, "their")
    if together:
        words.append(
            f"Of the energy that all members bought from each other, {' and '.join(together)}."
        )
    return tag(
        "section",
        tag("h2", "Local and green energy" if "green" in wanted else "Local energy"),
        tag("p", " ".join(words)),
    )


def _describe_shares(
    origins: Sequence[Origin], reader: str, wanted: Sequence[str], whose: str
) -> list[str]:
    """Describe the local and certified shares, unless they reveal the sales of a few members.

    Shares refer to the energy that all `origins` bought. The `reader` knows its own sales, so it
    does not count towards a group's size.
    """
    sellers = {
        (name, *traits)
        for origin in origins
        for name, traits in origin.sellers.items()
        if name != reader
    }
    bought_wh = sum(origin.bought_wh for origin in origins)
    shares = []
    shows_near = _hides_all(near for _, near, _ in sellers)
    if shows_near:
        share = percent_text(sum(origin.near_wh for origin in origins), bought_wh)
        shares.append(f"{share} came from {whose} own area")
    # Combined with the first share, the second must not reveal a single member's sales either.
    if "green" in wanted and _hides_all((near and shows_near, green) for _, near, green in sellers):
        share = percent_text(sum(origin.green_wh for origin in origins), bought_wh)
        shares.append(f"{share} came from certified plants")
    return shares


def _hides_all(groups: Iterable[Hashable]) -> bool:
    """Return whether every group of sellers has at least `NEIGHBOURS_MIN` members."""
    return min(Counter(groups).values(), default=0) >= NEIGHBOURS_MIN


INTERNAL = (
    "These certificates are issued by your community. They are not official guarantees of origin."
)


def green_section(result: RunResult, participant: str) -> Html:
    """Render the share of a member's consumption that certificates match; empty without any."""
    certificates = result.certificates
    own = [
        entry
        for entry in (certificates.uses if certificates is not None else ())
        if entry.participant_id == participant
    ]
    money = _render_certificate_cost(
        sum(entry.paid_nano for entry in own), result.scenario.currency
    )
    uses = [entry for entry in own if any(entry.use.used_wh)]
    permille = matched_permille(entry.use for entry in uses)
    if permille is None:  # a pure generator may still have sold certificates
        return tag("section", tag("h2", "Green energy"), money) if money else Html()
    used_wh = sum(sum(entry.use.used_wh) for entry in uses)
    best = max(uses, key=lambda entry: (sum(entry.use.retired_wh), entry.day))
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
        tag(
            "p",
            f"These commands prove the matching for {period_text(best.day)}, slot by slot:",
            class_="proves",
        )
        if commands
        else Html(),
        command_list((entry.purpose, entry.line) for entry in commands),
        money,
    )


def _render_certificate_cost(paid_nano: int, currency: str) -> Html:
    """State the net cost of certificate trades, which is not on the bill; empty if it is zero."""
    if not paid_nano:
        return Html()
    words = "you bought cost you" if paid_nano > 0 else "you sold earned you"
    return tag(
        "p",
        f"In addition, certificates that {words} {money_with_code(abs(paid_nano), currency)}. "
        "This amount was posted to your account and is not part of this bill.",
    )


HEIGHT = 100
"""Height of the chart in SVG units; a period is ten units wide."""
STEP, BAR = 10, 8
PERIODS_MIN = 7
"""Minimum chart width in periods, so that two days are not drawn as two wide blocks."""


def energy_bars(periods: Sequence[Account]) -> Html:
    """Draw a bar for each period, with imports above the axis and exports below it."""
    up = [(account.bought_wh, account.grid_import_wh) for account in periods]
    down = [(account.sold_wh, account.grid_export_wh) for account in periods]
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
        tag(
            "div", "Energy that you drew is above the axis, and energy that you fed in is below it."
        ),
    )
    return tag("figure", drawn, legend)


def _bar(place: int, start: float, end: float) -> str:
    """Return the SVG path of one bar segment; empty if it is too small to see."""
    if abs(end - start) < 0.05:
        return ""
    return f"M{STEP * place + 1} {start:.1f}v{end - start:.1f}h{BAR}v{start - end:.1f}z"
