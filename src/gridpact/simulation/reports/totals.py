"""Totals of a run and of members' bills, used in headlines and tables."""

from collections.abc import Iterator, Sequence
from dataclasses import asdict, astuple, dataclass, replace
from operator import attrgetter
from typing import NamedTuple

import polars as pl

from gridpact.core.model import Bill, Member, RunResult, Verdict
from gridpact.core.model.grid_terms import MemberCharges
from gridpact.core.text.amounts import count_text, money_digits, price_text, rounded_parts
from gridpact.core.text.formatting import round_money
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.simulation.reports.changes import penalties_nano
from gridpact.simulation.reports.export.columns import DELIVERED_WH, SLOTS
from gridpact.simulation.reports.export.tables import Kind, Table, fields, frame_of


@dataclass(frozen=True, slots=True)
class Totals:
    """Totals over all slots of a run."""

    load_wh: int
    """Gross load of all members."""
    pv_wh: int
    """Gross generation of all members."""
    traded_wh: int
    """Energy traded between members; under firm settlement, before curtailment."""
    delivered_wh: int
    """Energy that members received from other members."""
    second_stage_wh: int
    curtailed_wh: int
    """Traded energy that the grid could not carry."""
    stored_wh: int
    """Energy charged into batteries minus energy discharged."""
    spilled_wh: int
    """PV energy that was not fed in."""
    grid_import_wh: int
    """Energy that members imported beyond their trades."""
    grid_export_wh: int
    """Energy that members exported beyond their trades."""
    orders: int
    trades: int
    trading_slots: int
    """Slots with a trade or with shared energy."""
    turnover_nano: int
    """Total that buyers paid for traded energy, excluding fees."""
    retail_micro_per_kwh: tuple[int, int]
    """Lowest and highest retail price."""
    feed_in_micro_per_kwh: tuple[int, int]
    """Lowest and highest feed-in price."""
    network_fee_micro_per_kwh: tuple[int, int]
    """Lowest and highest network fee."""


def differs_from_meters(result: RunResult) -> bool:
    """Return whether devices, spill or gross series make the totals differ from the meters'."""
    is_gross = any(member.pv_column and not member.registers for member in result.scenario.members)
    return is_gross or bool(result.homes) or any(slot.spilled_wh for slot in result.slots)


def has_export_registers(members: Sequence[Member]) -> bool:
    """Return whether any member's load and generation are import and export at its connection.

    Gross consumption and generation behind a meter with two registers are unknown.
    """
    return any(member.registers and member.pv_column for member in members)


SUMMED = (
    *("load_wh", "pv_wh", "traded_wh", "second_stage_wh", "curtailed_wh", "stored_wh"),
    *("spilled_wh", "grid_import_wh", "grid_export_wh", "orders", "trades", "turnover_nano"),
)
TARIFFS = ("retail_micro_per_kwh", "feed_in_micro_per_kwh", "network_fee_micro_per_kwh")


def totals_of(result: RunResult) -> Totals:
    """Add up all slots."""
    slots = frame_of(result, SLOTS)
    trading = ((pl.col("trades") > 0) | (pl.col("traded_wh") > 0)).sum().alias("trading_slots")
    sums = slots.select(pl.col(SUMMED).sum(), DELIVERED_WH.sum(), trading).row(0, named=True)
    tariffs = slots.select(TARIFFS)
    ranges = zip(tariffs.min().row(0), tariffs.max().row(0), strict=True)
    sums.update(zip(TARIFFS, ranges, strict=True))
    return Totals(**sums)


def find_import_peak_w(slots: pl.DataFrame, column: str) -> int:
    """Return the highest mean import power in a column of net energy of the table `slots`."""
    import_w = -slots[column] * SECONDS_PER_HOUR // slots["length_s"]
    return int(max([0, *import_w.drop_nulls()]))


@dataclass(frozen=True, slots=True)
class Account:
    """Sum of one participant's bills over all days, including corrections.

    Amounts are positive when the participant receives them.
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
    """Net amount of trades, grid energy, fees, lost deposits and grid charges."""
    penalties_nano: int
    """Part of `lost_deposits_nano` that is damages and fines for unfulfilled contracts."""
    baseline_nano: int
    """Total in the paired run without a market, less `final_energy_nano`."""
    at_tariffs_nano: int = 0
    """Total for this run's own readings at the feed-in and retail tariffs alone."""
    spilled_wh: int = 0
    """Generation that the participant had to switch off."""
    spilled_without_market_wh: int = 0
    final_energy_nano: int = 0
    """Part of the gain that is the value of energy left in devices, beyond the paired run's."""
    location_fees_nano: int = 0
    """Fees by distance and grid level. Grid charges belong to a whole run, and to no period."""
    capacity_nano: int = 0
    capacity_without_market_nano: int = 0
    """Part of `baseline_nano` that is the capacity charge."""

    def add_charges(self, charges: MemberCharges | None) -> Account:
        """Return the account with grid charges added to its totals."""
        if charges is None:
            return self
        return replace(
            self,
            total_nano=self.total_nano + charges.location_fees_nano + charges.capacity_nano,
            baseline_nano=self.baseline_nano + charges.capacity_without_market_nano,
            at_tariffs_nano=self.at_tariffs_nano + charges.capacity_nano,
            **asdict(charges),
        )

    @property
    def difference_nano(self) -> int:
        """Gain from the market; + is in the participant's favour."""
        return self.total_nano - self.baseline_nano


def as_shown(account: Account, digits: int) -> Account:
    """Round all amounts of an account, so that every page and table shows the same values.

    The rounded parts sum to the total, and the total minus the difference equals the baseline.
    """
    exact = (
        *(account.purchases_nano, account.sales_nano, account.fees_nano),
        *(account.lost_deposits_nano, account.grid_import_nano, account.grid_export_nano),
        *(account.location_fees_nano, account.capacity_nano),
    )
    # Round with the sign that the member's page uses, where the amount due is positive.
    sign = 1 if account.total_nano > 0 else -1
    shown = [sign * nano for nano in rounded_parts([sign * nano for nano in exact], digits)]
    purchases_nano, sales_nano, fees_nano, deposits_nano, import_nano, export_nano = shown[:6]
    total_nano = round_money(account.total_nano, digits)
    return replace(
        account,
        purchases_nano=purchases_nano,
        sales_nano=sales_nano,
        fees_nano=fees_nano,
        lost_deposits_nano=deposits_nano,
        grid_import_nano=import_nano,
        grid_export_nano=export_nano,
        location_fees_nano=shown[6],
        capacity_nano=shown[7],
        total_nano=total_nano,
        baseline_nano=total_nano - round_money(account.difference_nano, digits),
    )


def without_grid_nano(account: Account, digits: int) -> int:
    """Return the amount that a member pays if its own supplier bills the grid energy.

    The result is negative if the member receives money.
    """
    shown = as_shown(account, digits)
    return shown.grid_import_nano + shown.grid_export_nano - shown.total_nano


class _BillingDocument(NamedTuple):
    """Totals of a bill or of a credit note."""

    participant_id: str
    day: str
    sums: Bill
    penalties_nano: int
    """Damages and fines, which are settled after bills are issued."""
    baseline_nano: int = 0
    at_tariffs_nano: int = 0
    spilled_wh: int = 0
    spilled_without_market_wh: int = 0
    final_energy_nano: int = 0


_COMPARED = "baseline_nano at_tariffs_nano spilled_wh spilled_without_market_wh final_energy_nano"
_get_compared = attrgetter(*_COMPARED.split())


def _iter_billing_documents(result: RunResult) -> Iterator[_BillingDocument]:
    for bill in (*result.bills, *result.unbilled):
        yield _BillingDocument(bill.participant_id, bill.day, bill.bill, 0, *_get_compared(bill))
    for credit in result.credits:
        key, penalties = (credit.participant_id, credit.day), penalties_nano(credit.lines)
        yield _BillingDocument(*key, credit.note.change, penalties)


PAPERS: Table[_BillingDocument] = Table(
    "papers",
    _iter_billing_documents,
    (
        *fields("participant_id day", kind=Kind.TEXT),
        *fields("bought_wh sold_wh grid_import_wh grid_export_wh", of="sums"),
        *fields("purchases_nano sales_nano fees_nano grid_import_nano grid_export_nano", of="sums"),
        *fields("lost_deposits_nano total_nano", of="sums"),
        *fields(f"penalties_nano {_COMPARED}"),
    ),
)
"""All bills and credit notes, from which accounts are summed."""


def accounts_of(result: RunResult) -> list[Account]:
    """Add up the bills of each participant, by id."""
    sums = frame_of(result, PAPERS).drop("day").group_by("participant_id").sum()
    rows = sums.sort("participant_id").iter_rows(named=True)
    return [Account(**row).add_charges(result.charges.get(row["participant_id"])) for row in rows]


def accounts_by_period(result: RunResult, letters: int | None) -> dict[str, dict[str, Account]]:
    """Sum bills by participant and period; a period is the first `letters` characters of a day."""
    documents = frame_of(result, PAPERS).with_columns(pl.col("day").str.slice(0, letters))
    accounts: dict[str, dict[str, Account]] = {}
    for row in documents.group_by("participant_id", "day").sum().sort("day").iter_rows(named=True):
        period = row.pop("day")
        accounts.setdefault(row["participant_id"], {})[period] = Account(**row)
    return accounts


def all_accounts(result: RunResult) -> Account:
    """Add up every bill of every participant."""
    sums = frame_of(result, PAPERS).drop("participant_id", "day").sum()
    charges = MemberCharges(*map(sum, zip(*map(astuple, result.charges.values()), strict=True)))
    return Account("", **sums.row(0, named=True)).add_charges(charges)


def bill_digits(result: RunResult) -> int:
    """Return the decimals that bills are shown with, the same on every page of a run."""
    totals_nano = [account.total_nano for account in accounts_of(result)]
    return money_digits((sum(totals_nano), *totals_nano))


def range_text(prices_micro_per_kwh: tuple[int, int]) -> str:
    """Format a price range, or a single price, in currency per kWh.

    >>> range_text((320_000, 380_000)), range_text((80_000, 80_000))
    ('0.32 to 0.38', '0.08')
    """
    low, high = (price_text(price) for price in prices_micro_per_kwh)
    return low if low == high else f"{low} to {high}"


def tariffs_text(totals: Totals) -> str:
    """Format the feed-in and retail tariffs, in currency per kWh."""
    feed_in, retail = totals.feed_in_micro_per_kwh, totals.retail_micro_per_kwh
    return f"feed-in {range_text(feed_in)}, retail {range_text(retail)}"


def elapsed_s(result: RunResult) -> float:
    """Return the run's total time, or the sum of its stages if no total was recorded."""
    parts = ("inputs", "compilation", "trading", "summary", "report")
    timings = result.timings_s
    return timings.get("total", sum(timings.get(part, 0.0) for part in parts))


def refusals_text(result: RunResult) -> str:
    """Describe how many transactions were rejected, by reason."""
    rejected = {
        name: count for name, count in result.receipts.items() if name != Verdict.ACCEPTED.name
    }
    if not rejected:
        return "all accepted"
    reasons = ", ".join(
        f"{verdict_text(name)} {count_text(count)}" for name, count in sorted(rejected.items())
    )
    accepted = count_text(result.receipts.get(Verdict.ACCEPTED.name, 0))
    return f"{accepted} accepted, {count_text(sum(rejected.values()))} rejected ({reasons})"


def verdict_text(name: str) -> str:
    """Format the name of a result code as lowercase words.

    >>> verdict_text("NONCE_USED")
    'nonce used'
    """
    return name.lower().replace("_", " ")
