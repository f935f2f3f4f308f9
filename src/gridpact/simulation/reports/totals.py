"""Sums over a run: the few numbers that headline, table and totals row are made of."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import polars as pl

from gridpact.core.model import Bill, Member, RunResult, Verdict
from gridpact.core.text.amounts import count_text, money_digits, price_text, rounded_parts
from gridpact.core.text.formatting import round_money
from gridpact.simulation.reports.changes import penalties_nano
from gridpact.simulation.reports.export.columns import SLOTS
from gridpact.simulation.reports.export.tables import Kind, Table, fields, frame_of


@dataclass(frozen=True, slots=True)
class Totals:
    """A run in a dozen integers."""

    load_wh: int
    """Gross, all members."""
    pv_wh: int
    """Gross, all members."""
    traded_wh: int
    """What members got from members."""
    second_stage_wh: int
    curtailed_wh: int
    """What the grid could not carry of it."""
    stored_wh: int
    """Into batteries less out of them."""
    spilled_wh: int
    """Sun that was not fed in."""
    grid_import_wh: int
    """What members took beyond their trades."""
    grid_export_wh: int
    """What members fed in beyond their trades."""
    orders: int
    trades: int
    trading_slots: int
    """Slots with at least one trade."""
    turnover_nano: int
    """What buyers paid for traded energy, without fees."""
    retail_micro_per_kwh: tuple[int, int]
    """Lowest and highest."""
    feed_in_micro_per_kwh: tuple[int, int]
    """Lowest and highest."""
    network_fee_micro_per_kwh: tuple[int, int]
    """Lowest and highest."""


def only_connections(members: Sequence[Member]) -> bool:
    """Tell whether load and generation are what went through the connections.

    Behind a meter with two registers more may be used and generated than anybody knows.
    """
    known = all(member.registers or not member.pv_column for member in members)
    return known and any(member.registers and member.pv_column for member in members)


SUMMED = (
    *("load_wh", "pv_wh", "traded_wh", "second_stage_wh", "curtailed_wh", "stored_wh"),
    *("spilled_wh", "grid_import_wh", "grid_export_wh", "orders", "trades", "turnover_nano"),
)
TARIFFS = ("retail_micro_per_kwh", "feed_in_micro_per_kwh", "network_fee_micro_per_kwh")


def totals_of(result: RunResult) -> Totals:
    """Add up all slots."""
    slots = frame_of(result, SLOTS)
    trading = (pl.col("trades") > 0).sum().alias("trading_slots")
    sums = slots.select(pl.col(SUMMED).sum(), trading).row(0, named=True)
    tariffs = slots.select(TARIFFS)
    ranges = zip(tariffs.min().row(0), tariffs.max().row(0), strict=True)
    return Totals(**(sums | dict(zip(TARIFFS, ranges, strict=True))))


@dataclass(frozen=True, slots=True)
class Account:
    """One participant's bills of all days, added up, with what corrections changed about them.

    Amounts are + when the participant gets them.
    """

    participant_id: str
    bought_wh: int
    sold_wh: int
    grid_import_wh: int
    grid_export_wh: int
    purchases_nano: int
    sales_nano: int
    fees_nano: int
    grid_import_nano: int
    grid_export_nano: int
    lost_deposits_nano: int
    total_nano: int
    """Sum of the six before it."""
    penalties_nano: int
    """Of `lost_deposits_nano`: damages and fines for contracts that were not kept."""
    baseline_nano: int
    """The same readings with feed-in and retail alone."""

    @property
    def difference_nano(self) -> int:
        """What the market brought; + is better for the participant."""
        return self.total_nano - self.baseline_nano


def as_shown(account: Account, digits: int) -> Account:
    """Round all amounts of an account, so that every page and table shows the same ones.

    Parts add up to the total, and the total less the difference is what it was without the market.
    """
    exact = (
        *(account.purchases_nano, account.sales_nano, account.fees_nano),
        *(account.lost_deposits_nano, account.grid_import_nano, account.grid_export_nano),
    )
    # As the member's page counts them: up to what is due.
    sign = 1 if account.total_nano > 0 else -1
    shown = (sign * nano for nano in rounded_parts([sign * nano for nano in exact], digits))
    purchases_nano, sales_nano, fees_nano, deposits_nano, import_nano, export_nano = shown
    total_nano = round_money(account.total_nano, digits)
    return replace(
        account,
        purchases_nano=purchases_nano,
        sales_nano=sales_nano,
        fees_nano=fees_nano,
        lost_deposits_nano=deposits_nano,
        grid_import_nano=import_nano,
        grid_export_nano=export_nano,
        total_nano=total_nano,
        baseline_nano=total_nano - round_money(account.difference_nano, digits),
    )


def without_grid_nano(account: Account, digits: int) -> int:
    """Return what a member pays, below zero what it gets, when its own supplier bills the grid."""
    shown = as_shown(account, digits)
    return shown.grid_import_nano + shown.grid_export_nano - shown.total_nano


class _Paper(NamedTuple):
    """A bill, or what a credit note changed about one."""

    participant_id: str
    day: str
    sums: Bill
    baseline_nano: int
    penalties_nano: int
    """Damages and fines, which are settled after bills are issued."""


def _papers(result: RunResult) -> Iterator[_Paper]:
    for bill in result.bills:
        yield _Paper(bill.participant_id, bill.day, bill.bill, bill.baseline_nano, 0)
    for credit in result.credits:
        of, penalties = (credit.participant_id, credit.day), penalties_nano(credit.lines)
        yield _Paper(*of, credit.note.change, 0, penalties)


PAPERS: Table[_Paper] = Table(
    "papers",
    _papers,
    (
        *fields("participant_id day", kind=Kind.TEXT),
        *fields("bought_wh sold_wh grid_import_wh grid_export_wh", of="sums"),
        *fields("purchases_nano sales_nano fees_nano grid_import_nano grid_export_nano", of="sums"),
        *fields("lost_deposits_nano total_nano", of="sums"),
        *fields("baseline_nano penalties_nano"),
    ),
)
"""All that accounts are sums of."""


def accounts_of(result: RunResult) -> list[Account]:
    """Add up the bills of each participant, by id."""
    sums = frame_of(result, PAPERS).drop("day").group_by("participant_id").sum()
    return [Account(**row) for row in sums.sort("participant_id").iter_rows(named=True)]


def accounts_by_period(result: RunResult, letters: int | None) -> dict[str, dict[str, Account]]:
    """Add up bills by participant and period, which so many letters of a billing day name."""
    papers = frame_of(result, PAPERS).with_columns(pl.col("day").str.slice(0, letters))
    found: dict[str, dict[str, Account]] = {}
    for row in papers.group_by("participant_id", "day").sum().sort("day").iter_rows(named=True):
        period = row.pop("day")
        found.setdefault(row["participant_id"], {})[period] = Account(**row)
    return found


def all_accounts(result: RunResult) -> Account:
    """Add up every bill of every participant."""
    sums = frame_of(result, PAPERS).drop("participant_id", "day").sum()
    return Account("", **sums.row(0, named=True))


def bill_digits(result: RunResult) -> int:
    """Return the decimals that bills are shown with, the same on every page of a run."""
    totals_nano = [each.total_nano for each in accounts_of(result)]
    return money_digits((sum(totals_nano), *totals_nano))


def range_text(prices_micro_per_kwh: tuple[int, int]) -> str:
    """Write lowest and highest price, or the one there is, in currency per kWh.

    >>> range_text((320_000, 380_000)), range_text((80_000, 80_000))
    ('0.32 to 0.38', '0.08')
    """
    low, high = (price_text(price) for price in prices_micro_per_kwh)
    return low if low == high else f"{low} to {high}"


def tariffs_text(totals: Totals) -> str:
    """Write feed-in and retail tariff, in currency per kWh."""
    feed_in, retail = totals.feed_in_micro_per_kwh, totals.retail_micro_per_kwh
    return f"feed-in {range_text(feed_in)}, retail {range_text(retail)}"


def elapsed_s(result: RunResult) -> float:
    """Return the seconds of the whole run; the sum of its parts where the whole is missing."""
    parts = ("inputs", "compilation", "trading", "summary", "report")
    timings = result.timings_s
    return timings.get("total", sum(timings.get(part, 0.0) for part in parts))


def refusals_text(result: RunResult) -> str:
    """Say whether transactions were refused, and why."""
    refused = {
        name: count for name, count in result.receipts.items() if name != Verdict.ACCEPTED.name
    }
    if not refused:
        return "all accepted"
    reasons = ", ".join(
        f"{verdict_text(name)} {count_text(count)}" for name, count in sorted(refused.items())
    )
    accepted = result.receipts.get(Verdict.ACCEPTED.name, 0)
    return (
        f"{count_text(accepted)} accepted, {count_text(sum(refused.values()))} refused ({reasons})"
    )


def verdict_text(name: str) -> str:
    """Write a verdict's name in words.

    >>> verdict_text("NONCE_USED")
    'nonce used'
    """
    return name.lower().replace("_", " ")
