"""Preview a community's documents from a member table and meter files, without a ledger."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING

import numpy as np

from gridpact.community.invoicing import Party
from gridpact.community.membership.table import read_members
from gridpact.community.membership.types import key_of
from gridpact.community.periods.billing import Billing, Outcome, Prices
from gridpact.community.readings.meter_files import odd_peaks, read_meter_files
from gridpact.community.readings.operator_report import Difference, differences
from gridpact.community.readings.series import ALLOCATED, FED_IN, SHARED, by_day, rules_for
from gridpact.community.tariffs.prices import SHARED_CENTS, cents_text
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.amounts import counted, energy_text, price_text
from gridpact.core.text.translation import Translator, check_language
from gridpact.energy.tables.calendar import parse_zone
from gridpact.simulation.scenario.profile_table import listed

NAMES_MAX = 5
"""Of members that a remark names."""

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date
    from pathlib import Path

    from numpy.typing import NDArray

    from gridpact.community.membership.types import Holding, Member
    from gridpact.community.readings.series import Energies

    Days = NDArray[np.bool_]


@dataclass(frozen=True, slots=True, kw_only=True)
class Preview:
    """Documents of all members, with remarks."""

    outcomes: list[Outcome]
    community: str
    days: Sequence[date]
    translator: Translator
    prices: Prices
    paid: Sequence[int]
    """Lowest and highest price of shared energy, micro-euro per kWh; one where all pay the same."""
    got: Sequence[int]
    """The same of what members get for it."""
    lacking: list[str]
    """Members of whom readings are missing or estimated."""
    differences: list[Difference]
    """Between the grid operator's split, where there is one, and ours."""
    findings: list[str]
    """How files were read, a line each."""
    remarks: list[str]
    """What is missing or odd, a sentence each."""

    @property
    def kept_cents(self) -> int:
        """Return what members pay more than others get; below zero the community pays it."""
        return sum(pays - gets for pays, gets in (one.owed_cents for one in self.outcomes))


def preview(
    table: Path,
    files: Sequence[Path],
    prices: Prices,
    *,
    key: str = "dynamic",
    community: str = "",
    language: str | None = None,
    time_zone: str = "Europe/Vienna",
    form: Mapping[str, str] | None = None,
) -> Preview:
    """Bill the energy that members shared.

    Args:
        table: of members, with a row for each metering point.
        files: of meters, or the grid operator's reports, whose split is billed as it is; folders
            stand for all that they have.
        key: by which the community shares.
        community: its name.
        language: of the documents, None: that of the table.
        form: keys of [profiles], where the files do not tell.
    Raises:
        InputError: all that is wrong with the table or with the files.
    """
    zone = parse_zone(time_zone)
    members, own_language, unused = read_members(table)
    translator = Translator(language or own_language, "AT")
    check_language(translator.language, "--language")
    rules = rules_for(members, key, zone)
    paid, got = _shared_prices(members, prices)
    texts = map(cents_text, (prices.retail, prices.feed_in, prices.network_fee))
    findings = [
        f"ct/kWh: {' to '.join(map(cents_text, paid))} from the community"
        + f", {' to '.join(map(cents_text, got))} for energy delivered to it" * (got != paid)
        + f" ({SHARED_CENTS} is what new communities begin with)" * (prices.taken is None)
        + ", {} from own suppliers, {} for feed-in, {} network fee; ".format(*texts)
        + f"membership fee: {price_text(prices.fee_per_month)} EUR per month; "
        "--price, --fee and others change them",
        f"{table.name}: {counted(len(members), 'member')}"
        + f"; not used: {', '.join(unused)}" * bool(unused),
    ]
    tariffs = {one.tariff for member in members for one in member.holdings} - {""}
    if unknown := prices.tariffs.keys() - tariffs:
        message = f"{', '.join(sorted(unknown))} is no tariff of {table.name}; it has: "
        raise InputError([Problem("--price", message + (", ".join(sorted(tariffs)) or "none"))])
    if unpriced := sorted(tariffs - prices.tariffs.keys()):
        findings.append(f"tariffs without a price: {', '.join(unpriced)}; add --price NAME=EUR")
    readings, about_files, remarks = read_meter_files(
        listed(files, besides=table), members, time_zone, form or {}
    )
    apart = list(differences(readings, rules, zone)) if readings.stated else []
    if apart:
        counts = counted(len(apart), "reading")
        remarks.append(f"billed as the grid operator split it; by key {key} {counts} differ")
    held = [one for member in members for one in member.holdings]
    if not readings.wh[FED_IN].any() and all(one.takes for one in held):
        remarks.append(
            "nothing was fed in, so there is nothing to share; if a metering point feeds in, say "
            f"generation for it in a column 'Richtung' or 'direction' of {table.name}"
        )
    energies = by_day(readings, rules)
    first_day, after = energies.days[0], energies.days[-1] + timedelta(days=1)
    if prices.fee_per_month and (first_day.day, after.day) != (1, 1):
        remarks.append("the files have no whole months, while documents have the whole monthly fee")
    seller = Party(id="0", name=community or translator.gettext("Energy community"))
    billing = Billing(energies, prices, seller, translator)
    return Preview(
        outcomes=[billing.outcome(member) for member in members],
        community=seller.name,
        days=energies.days,
        translator=translator,
        prices=prices,
        paid=paid,
        got=got,
        lacking=_lacking(members, energies),
        differences=apart,
        findings=[*findings, *about_files],
        remarks=[*remarks, *odd_peaks(readings, members, {}), *oddities(members, energies)],
    )


def _shared_prices(members: Sequence[Member], prices: Prices) -> tuple[list[int], list[int]]:
    """Return the lowest and highest price that members pay for shared energy, and get for it."""
    held = [one for member in members for one in member.holdings]
    paid = {prices.of(one, "invoice") for one in held if one.takes} or {prices.shared}
    got = {prices.of(one, "self_billed") for one in held if one.gives} or paid
    return sorted({min(paid), max(paid)}), sorted({min(got), max(got)})


def _lacking(members: Sequence[Member], energies: Energies) -> list[str]:
    """Name the members of whom readings are missing or estimated."""
    rows = {point: row for row, point in enumerate(energies.points)}
    return [
        member.name
        for member in members
        if any(_days(one, rows.get(one.point), energies)[1].any() for one in member.holdings)
    ]


def _days(one: Holding, row: int | None, energies: Energies) -> tuple[Days, Days]:
    """Mark the days on which a member has a metering point, and those of them without readings."""
    own = np.array([one.first_day <= day <= one.last_day for day in energies.days])
    return own, own if row is None else own & energies.unread[row]


def oddities(members: Sequence[Member], energies: Energies) -> Iterator[str]:
    """Write sentences on metering points without readings, and on energy that no member has."""
    held = np.zeros(energies.unread.shape, dtype=np.bool_)
    rows = {point: row for row, point in enumerate(energies.points)}
    lacking: dict[str, list[str]] = defaultdict(list)
    for member in members:
        for one in member.holdings:
            row = rows.get(one.point)
            own, unread = _days(one, row, energies)
            if row is not None:
                held[row] |= own
            if not unread.any():
                continue
            what = "no readings at all"
            if row is not None and (energies.wh[:, row, own].any() or (unread != own).any()):
                first = energies.days[int(unread.argmax())]
                what = (
                    f"some readings missing on {unread.sum()} of {own.sum()} days, first on {first}"
                )
            name = member.name if one.point == member.name else f"{member.name}, {one.point}"
            lacking[what].append(name)
    for what, names in lacking.items():
        more = f" and {len(names) - NAMES_MAX} more" if len(names) > NAMES_MAX else ""
        yield f"{what}: {'; '.join(names[:NAMES_MAX])}{more}"
    states = {key_of(one.point): one.state for member in members for one in member.outside}
    for row, point in enumerate(energies.points):
        for value, verb in ((ALLOCATED, "was allocated"), (SHARED, "delivered")):
            if energy_wh := int(energies.wh[value, row, ~held[row]].sum()):
                when = " on some days" * bool(held[row].any())
                whose = states.get(key_of(point), "which no member has")
                what = f"{point}, {whose}{when}, {verb} {energy_text(energy_wh)}"
                yield f"{what}: on no document"
