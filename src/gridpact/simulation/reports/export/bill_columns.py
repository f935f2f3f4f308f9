"""Definitions of the billing tables: daily bills, bill lines, credit notes and member totals."""

from collections.abc import Iterator
from operator import attrgetter
from typing import NamedTuple

from gridpact.core.model import BillLine, BillResult, CreditResult, Estimated, LineKind, RunResult
from gridpact.core.text.formatting import round_money
from gridpact.simulation.reports.changes import penalties_nano
from gridpact.simulation.reports.estimates import estimates_by_member
from gridpact.simulation.reports.export.tables import Table, fields, text, time, whole
from gridpact.simulation.reports.totals import Account, accounts_of, bill_digits, without_grid_nano

MEASURED = Estimated()
"""Default for bills without estimated readings."""
_KIND_NAMES = {kind: kind.name.lower() for kind in LineKind}


class IssuedBill(NamedTuple):
    """A bill with the corrections made after it was issued."""

    result: BillResult
    corrections_nano: int
    penalties_nano: int
    """Part of `corrections_nano` that is damages and fines."""
    estimated: Estimated

    @property
    def to_pay_nano(self) -> int:
        """Bill and corrections, + when the participant pays."""
        return -self.result.bill.total_nano - self.corrections_nano


def _iter_issued_bills(result: RunResult) -> Iterator[IssuedBill]:
    changes = {
        (credit.participant_id, credit.day): (
            credit.note.change.total_nano,
            penalties_nano(credit.lines),
        )
        for credit in result.credits
    }
    for bill in result.bills:
        key = bill.participant_id, bill.day
        yield IssuedBill(bill, *changes.get(key, (0, 0)), result.estimated.get(key, MEASURED))


BILLS: Table[IssuedBill] = Table(
    "bills",
    _iter_issued_bills,
    (
        text("billing_day", lambda row: row.result.day),
        text("participant", lambda row: row.result.participant_id),
        *fields("bought_wh sold_wh grid_import_wh grid_export_wh", of="result.bill"),
        *fields("purchases_nano sales_nano", of="result.bill"),
        whole("network_fees_nano", lambda row: row.result.bill.fees_nano),
        *fields("grid_import_nano grid_export_nano lost_deposits_nano", of="result.bill"),
        *fields("total_nano", of="result.bill"),
        *fields("corrections_nano"),
        whole("without_market_nano", lambda row: row.result.baseline_nano),
        whole("difference_nano", lambda row: -row.to_pay_nano - row.result.baseline_nano),
        *fields("lines", of="result.bill"),
        *fields("to_pay_nano"),
        whole("estimated_wh", lambda row: sum(row.estimated.own_wh.values())),
        whole("others_estimated_wh", lambda row: sum(row.estimated.others_wh.values())),
        *fields("penalties_nano"),
        *fields("at_tariffs_nano spilled_wh spilled_without_market_wh", of="result"),
        *fields("final_energy_nano", of="result"),
    ),
)
"""One row per day and participant, with the figures of its [gain](#gains).

Columns:
    bought_wh, sold_wh, grid_import_wh, grid_export_wh: Energy exchanged with members and the grid,
        as issued and before corrections. [`members`](#members) has the corrected sums.
    purchases_nano, sales_nano, network_fees_nano, grid_import_nano, grid_export_nano: Amounts for
        that energy, also as issued.
    lost_deposits_nano: For unrevealed sealed orders.
    total_nano, corrections_nano: The bill as issued, and later changes.
    lines, to_pay_nano: Number of lines; amount due after corrections.
    estimated_wh, others_estimated_wh: Energy billed on own estimated readings; on others' estimates
        only.
    penalties_nano: Damages and fines within `corrections_nano`.
    spilled_wh, spilled_without_market_wh: Generation that was switched off, in this run and in that
        without a market.
"""


class BilledLine(NamedTuple):
    """A bill line with the bill or credit note that contains it."""

    document: str
    paper: BillResult | CreditResult
    number: int
    line: BillLine
    estimated: Estimated
    """Estimated part of the whole bill."""

    @property
    def rests_on(self) -> str:
        """Whose estimated reading the line depends on: `own`, `others`, or empty if none."""
        if self.line.slot_start_s in self.estimated.own_slots:
            return "own"
        return "others" if self.line.slot_start_s in self.estimated.others_slots else ""


def _iter_bill_lines(result: RunResult) -> Iterator[BilledLine]:
    papers: tuple[BillResult | CreditResult, ...] = (*result.bills, *result.credits)
    for paper in papers:
        document = "bill" if isinstance(paper, BillResult) else "credit_note"
        estimated = result.estimated.get((paper.participant_id, paper.day), MEASURED)
        for number, line in enumerate(paper.lines):
            yield BilledLine(document, paper, number, line, estimated)


BILL_LINES: Table[BilledLine] = Table(
    "bill_lines",
    _iter_bill_lines,
    (
        text("document", attrgetter("document")),
        text("billing_day", attrgetter("paper.day")),
        text("participant", attrgetter("paper.participant_id")),
        whole("line", attrgetter("number")),
        time("start_utc", attrgetter("line.slot_start_s")),
        text("kind", lambda row: _KIND_NAMES[row.line.kind]),
        *fields("correction", of="line"),
        text("reference", attrgetter("line.reference")),
        *fields("energy_wh price_sum_micro_per_kwh amount_nano", of="line"),
        text("estimated", lambda row: row.rests_on),
    ),
)
"""One row per line of a bill or of its correction.

Columns:
    document: `bill`, or `credit_note` for a correction.
    line: Index from 0.
    kind: `purchase`, `sale`, `network_fee`, `grid_import`, `grid_export`, `undeliverable`
        (curtailed, unpaid), `lost_deposit`, `transfer`, `compensation`, `handling_fee`, `damages`,
        `fine`, `fine_share` or `premium`.
    correction: 0 at first; in correction n, -n reverses a line and +n replaces it. A reversal has
        the opposite amount but the same energy, so subtract its `energy_wh`.
    reference: A trade id, `<market>.<slot start>.shared`, `<meter>/v<version>`, `<meter>/final`
        (corrected after `final`), `<trade id>@<branch or bus>` (curtailed) or `order/<nonce>`.
    energy_wh, price_sum_micro_per_kwh, amount_nano: The price is doubled so that midpoints are
        exact.
    estimated: Whose reading remained an estimate: `own`, `others` or empty.
"""

CREDIT_NOTES: Table[CreditResult] = Table(
    "credit_notes",
    lambda result: result.credits,
    (
        text("billing_day", lambda credit: credit.day),
        text("participant", lambda credit: credit.participant_id),
        *fields("billed_nano", of="note"),
        whole("change_nano", lambda credit: credit.note.change.total_nano),
        whole(
            "corrected_nano", lambda credit: credit.note.billed_nano + credit.note.change.total_nano
        ),
        *fields("lines", of="note.change"),
    ),
)
"""One row per bill that was corrected after it was issued.

These are not a community's self-billed credit notes. `billed_nano` is the original total, and
`corrected_nano` the new one.
"""


class MemberTotal(NamedTuple):
    """All bills of one participant."""

    account: Account
    to_pay_nano: int
    estimated: Estimated
    to_pay_own_supplier_nano: int


def _iter_member_totals(result: RunResult) -> Iterator[MemberTotal]:
    estimates, digits = estimates_by_member(result), bill_digits(result)
    for account in accounts_of(result):
        to_pay_nano = round_money(-account.total_nano, digits)
        estimated = estimates.get(account.participant_id, MEASURED)
        yield MemberTotal(account, to_pay_nano, estimated, without_grid_nano(account, digits))


MEMBERS: Table[MemberTotal] = Table(
    "members",
    _iter_member_totals,
    (
        text("participant", lambda row: row.account.participant_id),
        *fields("to_pay_nano"),
        *fields("total_nano", of="account"),
        *fields("bought_wh sold_wh grid_import_wh grid_export_wh", of="account"),
        *fields("purchases_nano sales_nano", of="account"),
        whole("network_fees_nano", lambda row: row.account.fees_nano),
        *fields("grid_import_nano grid_export_nano", of="account"),
        whole(
            "lost_deposits_nano",
            lambda row: row.account.lost_deposits_nano - row.account.penalties_nano,
        ),
        whole("without_market_nano", lambda row: row.account.baseline_nano),
        *fields("difference_nano", of="account"),
        whole("estimated_wh", lambda row: sum(row.estimated.own_wh.values())),
        whole("others_estimated_wh", lambda row: sum(row.estimated.others_wh.values())),
        *fields("to_pay_own_supplier_nano"),
        *fields("penalties_nano", of="account"),
        *fields("at_tariffs_nano spilled_wh spilled_without_market_wh", of="account"),
        *fields("location_fees_nano capacity_nano capacity_without_market_nano", of="account"),
        *fields("final_energy_nano", of="account"),
    ),
)
"""The sums of `bills` per participant, including corrections.

Columns:
    to_pay_nano, total_nano: Rounded amount due; exact amount received.
    to_pay_own_supplier_nano: Amount due without grid energy. It includes grid charges, which a
        member's page states separately.
    location_fees_nano, capacity_nano, capacity_without_market_nano: [Grid
        charges](grid-charges.md#results), which are in this table's totals and gain, but in no row
        of `bills`.
"""
