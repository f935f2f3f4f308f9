"""The village's past: shared days, invoices and payments, entered after the market has started."""

import csv
from datetime import date, datetime, time, timedelta
from itertools import batched
from pathlib import Path
from random import Random
from time import sleep
from typing import TYPE_CHECKING

from gridpact.community.actions.backups.takeover_keys import DEPUTY_KEY
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.governance.oversight import (
    acknowledge_notices,
    plan_release,
    release_readings,
)
from gridpact.community.actions.payments.bookings import book
from gridpact.community.actions.readings.imports.gap_filling import plan_gap_filling
from gridpact.community.billing.mail import hand_over, letters_of
from gridpact.community.folder_lock import lock_folder
from gridpact.community.governance.drafts import ProposalDraft
from gridpact.community.governance.notice_summaries import summarize_notices
from gridpact.community.governance.pending_readings import PendingSpan
from gridpact.community.governance.policy_drafts import PolicyDraft
from gridpact.community.office import KEY, LEDGER, MARKET, Office
from gridpact.community.payments.balances import dues
from gridpact.community.trading.market_days import plan_day_billing
from gridpact.community.trading.validators import OPERATOR
from gridpact.energy.tables.calendar import days_between
from gridpact.lab.demo_village.founding import locate_validators, pass_proposal
from gridpact.lab.demo_village.grid_operator import import_at_office, import_at_witness, write_file
from gridpact.lab.demo_village.presets import read_preset
from gridpact.lab.demo_village.village import (
    FIRST_DAY,
    FORECAST_DAYS,
    SEED,
    TRADING_DAY,
    build_iban,
    list_households,
)
from gridpact.ledger.oversight.pending import Cause, list_pending_days
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.node.client.submission import wait_until_current
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.signer.keyfile import new_key, unlock
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.node.signer.keyfile import SigningKey

INVOICED = ("2026-04",)
"""The months that are already invoiced. May is left for a guest in the office to bill."""
DAYS_AT_ONCE = 7
"""The market's gates wait behind the history's transactions, so these come in small batches."""
DEPUTY = "utility"
RELEASER = "cooperative"
LATE_PAYERS = 3
SILENT_HOME, OUTAGE = 9, (date(2026, 5, 20), date(2026, 5, 21))
"""The member number of a meter that was silent on two days, which the office estimates."""
POLL_S = 1.0


def name_deputy(homes: Mapping[str, Path]) -> None:
    """Let the validators name one of them to take over if the office is lost."""
    key = new_key(homes[DEPUTY] / DEPUTY_KEY, None)
    draft = ProposalDraft(policy=PolicyDraft(deputy=(DEPUTY, key.hex())))
    pass_proposal(homes[OPERATOR], draft)


def write_history(folder: Path) -> None:
    """Settle the days before trading began, and invoice and collect the first months."""
    key, days = unlock(folder / KEY), days_between(FIRST_DAY, FORECAST_DAYS[0] - timedelta(days=1))
    for batch in batched(days, DAYS_AT_ONCE):
        _import_days(folder, batch, key)
    with lock_folder(folder):
        office = Office.open(folder)
        office.write(plan_day_billing(office), key)  # Each import has billed the days before it.
        for period in INVOICED:
            issue_date = office.settings.days_of(period)[1] + timedelta(days=4)
            close(office, period, key, issue_date)
            if home := locate_validators(folder).get(RELEASER):
                _acknowledge_fees(home)
            delivered = datetime.combine(issue_date, time(18))
            hand_over(office, period, letters_of(office, period), delivered)
            _collect(office, issue_date, key, is_last=period == INVOICED[-1])


def _import_days(folder: Path, days: Sequence[date], key: SigningKey) -> None:
    """Import the grid operator's file of some days, and wait for any witness."""
    point = list_households()[SILENT_HOME - 1].import_point
    gaps = sorted({*days} & {*OUTAGE}) if SILENT_HOME in read_preset(folder).homes else []
    path = write_file(folder, days, [(point, day) for day in gaps])
    import_at_office(folder, path)
    if gaps:
        with lock_folder(folder):
            office = Office.open(folder)
            office.write(plan_gap_filling(office, gaps[0], gaps[-1]).tasks, key)
        # The release precedes the witness's file, or its objection would raise a condition.
        if home := locate_validators(folder).get(RELEASER):
            _release_estimates(home, gaps)
    import_at_witness(folder, path)
    while _awaits_witness(folder, days):
        sleep(POLL_S)


def _release_estimates(home: Path, days: Sequence[date]) -> None:
    """Let a third validator accept the silent meter's estimates, which no witness can confirm."""
    key = unlock(home / DUTY_KEY)
    pending = plan_release(home, key, str(days[0]), str(days[-1])).days
    silent = [
        day._replace(members=[item for item in day.members if item.member == f"m{SILENT_HOME}"])
        for day in pending
    ]
    release_readings(home, key, PendingSpan(silent))


def _acknowledge_fees(home: Path) -> None:
    """Let a partner acknowledge the first fees, so that the demo begins without a warning."""
    wait_until_current(home / LEDGER)
    with read_ledger(home / LEDGER) as view:
        notices = [n for n in summarize_notices(view) if n.notice.kind == NoticeKind.FIRST_FEES]
    acknowledge_notices(home, unlock(home / DUTY_KEY), notices)


def _awaits_witness(folder: Path, days: Sequence[date]) -> bool:
    with read_ledger(folder / LEDGER) as view:
        pending = list_pending_days(view, MARKET, map(str, days))
    points = (point for day in pending for member in day.members for point in member.points)
    return any(point.cause == Cause.NOT_COMPARED for point in points)


def _collect(office: Office, issue_date: date, key: SigningKey, *, is_last: bool) -> None:
    """Book a period's simulated bank statement; the last has late and unmatched payments."""
    items, rng = [due.item for due in dues(office)], Random(SEED)
    rows = []
    by_transfer = [item for item in items if item.open_cents > 0 and item.mandate is None]
    if is_last and len(by_transfer) > LATE_PAYERS:
        *late, careless = rng.sample(by_transfer, LATE_PAYERS + 1)
        items = [item for item in items if item not in (*late, careless)]
        # One member rounds the amount up, pays from another account and forgets the reference.
        cents = (careless.open_cents // 100 + 1) * 100
        rows.append((careless.due, cents, careless.member.name, build_iban(2000), "Electricity"))
    for item in items:
        day = issue_date + timedelta(days=rng.randint(2, office.settings.due_days))
        rows.append((day, item.open_cents, item.member.name, item.member.iban, item.reference))
    statement = office.folder / f"statement-{issue_date:%Y-%m}.csv"
    with statement.open("w", encoding="utf-8", newline="") as file:
        writer = csv.writer(file)
        writer.writerow(("booking date", "amount", "name", "counterparty iban", "reference"))
        writer.writerows((day, f"{cents / 100:.2f}", *rest) for day, cents, *rest in sorted(rows))
    book(office, [statement], key, TRADING_DAY)
    statement.unlink()
