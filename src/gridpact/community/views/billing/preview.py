"""Preview a community's documents from a member table and meter files, without a ledger."""

from collections import defaultdict
from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING

import numpy as np

from gridpact.community.billing.drafts import Billing, MemberPreview, Prices
from gridpact.community.invoicing import Party
from gridpact.community.invoicing.tax_profile import TaxProfile, get_shipped_profile
from gridpact.community.member_types import key_of
from gridpact.community.members.table import read_members
from gridpact.community.readings.checks.amounts import Comparison, compare_amounts
from gridpact.community.readings.checks.day_totals import sum_readings
from gridpact.community.readings.directions import describe_absent
from gridpact.community.readings.meter_files import read_member_readings
from gridpact.community.readings.operator_report import Difference, differences
from gridpact.community.readings.series import ALLOCATED, FED_IN, SHARED, by_day, rules_for
from gridpact.community.tariffs.prices import SHARED_CENTS, cents_text
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.amounts import counted, energy_text, price_text
from gridpact.core.text.translation import (
    Translator,
    check_language,
)
from gridpact.energy.metering.folders import describe_skipped, expand_folders
from gridpact.energy.metering.types import ReadOptions
from gridpact.energy.tables.calendar import parse_zone

NAMES_MAX = 5
"""Maximum number of members that a remark names."""

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date
    from pathlib import Path

    from numpy.typing import NDArray

    from gridpact.community.member_types import Holding, Member
    from gridpact.community.readings.series import Energies

    Days = NDArray[np.bool_]


@dataclass(frozen=True, slots=True, kw_only=True)
class Preview:
    """The invoices and credit notes that all members would get, with warnings about the input."""

    outcomes: list[MemberPreview]
    community: str
    days: Sequence[date]
    translator: Translator
    prices: Prices
    paid: Sequence[int]
    """Lowest and highest price paid, in millionths per kWh; a single one if all pay the same."""
    got: Sequence[int]
    """Lowest and highest price that members receive."""
    lacking: list[str]
    """Names of the members with missing or estimated readings."""
    differences: list[Difference]
    """Differences between the grid operator's split, if there is one, and the computed split."""
    findings: list[str]
    """One line for each file, describing how it was read."""
    remarks: list[str]
    """Warnings about missing or implausible data."""
    comparison: Comparison
    """Each member's energy beside the usual amount."""

    @property
    def kept_cents(self) -> int:
        """The community's margin; it is negative if the community pays more than it collects."""
        return sum(pays - gets for pays, gets in (outcome.owed_cents for outcome in self.outcomes))


def preview(  # noqa: PLR0913 (the options of the command)
    table: Path,
    files: Sequence[Path],
    prices: Prices,
    *,
    key: str = "dynamic",
    community: str = "",
    language: str | None = None,
    time_zone: str = "Europe/Vienna",
    form: Mapping[str, str] | None = None,
    profile: TaxProfile | None = None,
) -> Preview:
    """Compute every member's invoice and credit note from a member table and meter files.

    Args:
        table: the member table, with a row for each metering point.
        files: meter files, or folders that contain them. The allocation in a grid operator's
            report is billed unchanged.
        key: the sharing key.
        community: the community's name.
        language: the language of the documents; by default that of the table.
        form: keys of [profiles] for format details that cannot be detected.
        profile: gives the country and the currency, by default Austria's. Previews have no VAT.
    Raises:
        InputError: the table or the files are invalid; lists all problems.
    """
    zone, profile = parse_zone(time_zone), profile or get_shipped_profile("AT")
    member_table = read_members(table, profile.country, profile)
    members, unused = member_table.members, member_table.unused
    translator = Translator(language or member_table.language, profile.country, profile.currency)
    check_language(translator.language, "--language")
    rules = rules_for(members, key, zone)
    paid, got = _shared_prices(members, prices)
    texts = map(cents_text, (prices.retail, prices.feed_in, prices.network_fee))
    findings = [
        f"ct/kWh: {' to '.join(map(cents_text, paid))} from the community"
        + f", {' to '.join(map(cents_text, got))} for energy delivered to it" * (got != paid)
        + f" ({SHARED_CENTS} is the default for new communities)" * (prices.taken is None)
        + ", {} from own suppliers, {} for feed-in, {} network fee; ".format(*texts)
        + f"membership fee: {price_text(prices.fee_per_month)} {profile.currency} per month; "
        "--price, --fee and others change them",
        f"{table.name}: {counted(len(members), 'member')}"
        + f"; not used: {', '.join(unused)}" * bool(unused),
    ]
    tariffs = {holding.tariff for member in members for holding in member.holdings} - {""}
    if unknown := prices.tariffs.keys() - tariffs:
        message = f"{', '.join(sorted(unknown))} is not a tariff in {table.name}; it has: "
        raise InputError([Problem("--price", message + (", ".join(sorted(tariffs)) or "none"))])
    if unpriced := sorted(tariffs - prices.tariffs.keys()):
        remedy = f"add --price NAME={profile.currency}"
        findings.append(f"tariffs without a price: {', '.join(unpriced)}; {remedy}")
    readings, _, about_files, skipped, miscounts, absent = read_member_readings(
        expand_folders(files, besides=table), members, ReadOptions(time_zone, form or {})
    )
    skipped += [*miscounts, *describe_absent(absent)]
    comparison = compare_amounts(members, sum_readings(readings), {})
    remarks = list(map(str, [*describe_skipped(files), *skipped, *member_table.warnings]))
    remarks += [str(item.doubt) for item in member_table.questions if item.field in {"from", "to"}]
    deviations = list(differences(readings, rules, zone)) if readings.stated else []
    if deviations:
        counts = counted(len(deviations), "reading")
        remarks.append(
            f"the grid operator's allocation is billed; it differs from the key {key} in {counts}"
        )
    holdings = [holding for member in members for holding in member.holdings]
    if not readings.wh[FED_IN].any() and all(holding.takes for holding in holdings):
        remarks.append(
            "nothing was fed in, so there is nothing to share; if a metering point feeds in, "
            f"mark it as generation in a column 'Richtung' or 'direction' of {table.name}"
        )
    energies = by_day(readings, rules)
    first_day, after = energies.days[0], energies.days[-1] + timedelta(days=1)
    if prices.fee_per_month and (first_day.day, after.day) != (1, 1):
        remarks.append(
            "the files do not cover whole months, but the documents charge the full monthly fee"
        )
    seller = Party(
        id="0", name=community or translator.gettext("Energy community"), country=profile.country
    )
    billing = Billing(energies, prices, seller, translator)
    return Preview(
        outcomes=[billing.outcome(member) for member in members],
        community=seller.name,
        days=energies.days,
        translator=translator,
        prices=prices,
        paid=paid,
        got=got,
        lacking=_list_incomplete(members, energies),
        differences=deviations,
        findings=[*findings, *map(str, about_files)],
        remarks=[
            *remarks,
            *map(str, comparison.outliers),
            *list_preview_warnings(members, energies),
        ],
        comparison=comparison,
    )


def _shared_prices(members: Sequence[Member], prices: Prices) -> tuple[list[int], list[int]]:
    """Return the lowest and highest price that members pay for shared energy, and get for it."""
    holdings = [holding for member in members for holding in member.holdings]
    paid = {prices.of(holding, "invoice") for holding in holdings if holding.takes} or {
        prices.shared
    }
    got = {prices.of(holding, "self_billed") for holding in holdings if holding.gives} or paid
    return sorted({min(paid), max(paid)}), sorted({min(got), max(got)})


def _list_incomplete(members: Sequence[Member], energies: Energies) -> list[str]:
    """List the members with missing or estimated readings."""
    rows = {point: row for row, point in enumerate(energies.points)}
    return [
        member.name
        for member in members
        if any(
            _mark_days(holding, rows.get(holding.point), energies)[1].any()
            for holding in member.holdings
        )
    ]


def _mark_days(holding: Holding, row: int | None, energies: Energies) -> tuple[Days, Days]:
    """Mark the days on which a member has a metering point, and those of them without readings."""
    own = np.array([holding.first_day <= day <= holding.last_day for day in energies.days])
    return own, own if row is None else own & energies.unread[row]


def list_preview_warnings(members: Sequence[Member], energies: Energies) -> Iterator[str]:
    """Yield warnings about metering points without readings, and energy that no member owns."""
    held = np.zeros(energies.unread.shape, dtype=np.bool_)
    rows = {point: row for row, point in enumerate(energies.points)}
    lacking: dict[str, list[str]] = defaultdict(list)
    for member in members:
        for holding in member.holdings:
            row = rows.get(holding.point)
            own, unread = _mark_days(holding, row, energies)
            if row is not None:
                held[row] |= own
            if not unread.any():
                continue
            description = "no readings at all"
            if row is not None and (energies.wh[:, row, own].any() or (unread != own).any()):
                first = energies.days[int(unread.argmax())]
                description = (
                    f"some readings missing on {unread.sum()} of {own.sum()} days, first on {first}"
                )
            name = (
                member.name if holding.point == member.name else f"{member.name}, {holding.point}"
            )
            lacking[description].append(name)
    for description, names in lacking.items():
        more = f" and {len(names) - NAMES_MAX} more" if len(names) > NAMES_MAX else ""
        yield f"{description}: {'; '.join(names[:NAMES_MAX])}{more}"
    states = {
        key_of(holding.point): holding.state for member in members for holding in member.outside
    }
    for row, point in enumerate(energies.points):
        for value, verb in ((ALLOCATED, "was allocated"), (SHARED, "delivered")):
            if energy_wh := int(energies.wh[value, row, ~held[row]].sum()):
                when = " on some days" * bool(held[row].any())
                whose = states.get(key_of(point), "which belongs to no member")
                description = f"{point}, {whose}{when}, {verb} {energy_text(energy_wh)}"
                yield f"{description}; this energy is not billed"
