"""The village's past: shared days, invoices and payments, entered after the market has started."""

from __future__ import annotations

import csv
from datetime import date, datetime, time, timedelta
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

from gridpact.community.actions.backups.takeover_keys import DEPUTY_KEY
from gridpact.community.actions.bookings import book
from gridpact.community.actions.issuance.close import close
from gridpact.community.actions.voting import cast_vote, submit_proposal
from gridpact.community.folder_lock import lock_folder
from gridpact.community.governance.drafts import ProposalDraft
from gridpact.community.governance.policy_drafts import PolicyDraft
from gridpact.community.membership.directory import read_people
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import dues
from gridpact.community.periods.mail import hand_over, letters_of
from gridpact.community.readings.estimates import with_estimates
from gridpact.community.readings.settlement import plan_settlement
from gridpact.community.readings.updates import plan_reports
from gridpact.energy.tables.calendar import days_between
from gridpact.lab.demo_village.meters import measure_days
from gridpact.lab.demo_village.village import (
    FIRST_DAY,
    FIRST_TRADING_DAY,
    SEED,
    TRADING_DAY,
    build_iban,
)
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.signer.keyfile import new_key, unlock

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.node.signer.keyfile import SigningKey

INVOICED = ("2026-04",)
"""The months that are already invoiced. May is left for a guest in the office to bill."""
DAYS_AT_ONCE = 7
"""The market's gates wait behind the history's transactions, so these come in small batches."""
DEPUTY = "utility"
LATE_PAYERS = 3
OUTAGE = {("m49", date(2026, 5, 20)), ("m49", date(2026, 5, 21))}
"""The days on which a member's meter was silent, and which the office estimates."""


def name_deputy(homes: Mapping[str, Path]) -> None:
    """Let the validators name one of them to take over if the office is lost."""
    key = new_key(homes[DEPUTY] / DEPUTY_KEY, None)
    draft = ProposalDraft(policy=PolicyDraft(deputy=(DEPUTY, key.hex())))
    first, *others = homes.values()
    number = submit_proposal(first, unlock(first / DUTY_KEY), draft).number
    for home in others:
        cast_vote(home, unlock(home / DUTY_KEY), number, approves=True)


def write_history(folder: Path) -> None:
    """Settle the days before trading began, and invoice and collect the first months."""
    key = unlock(folder / KEY)
    with lock_folder(folder):
        office = Office.open(folder)
        days = days_between(FIRST_DAY, FIRST_TRADING_DAY - timedelta(days=1))
        for first in range(0, len(days), DAYS_AT_ONCE):
            _share_days(office, days[first : first + DAYS_AT_ONCE], key)
        for period in INVOICED:
            issue_date = office.settings.days_of(period)[1] + timedelta(days=4)
            close(office, period, key, issue_date)
            delivered = datetime.combine(issue_date, time(18))
            hand_over(office, period, letters_of(office, period), delivered)
            _collect(office, issue_date, key, is_last=period == INVOICED[-1])


def _share_days(office: Office, days: Sequence[date], key: SigningKey) -> None:
    people, measured = read_people(office.folder), measure_days(office, days)
    energies = {place: energy for place, energy in measured.items() if place not in OUTAGE}
    if energies.keys() != measured.keys():
        with_week_before = days_between(days[0] - timedelta(weeks=1), days[-1])
        energies = with_estimates(office, people, energies, with_week_before)
    settlement = plan_settlement(office, people, days, energies)
    office.write([*plan_reports(energies), *settlement.tasks], key)


def _collect(office: Office, issue_date: date, key: SigningKey, *, is_last: bool) -> None:
    """Book a period's simulated bank statement; the last has late and unmatched payments."""
    items, rng = [due.item for due in dues(office)], Random(SEED)
    rows = []
    if is_last:
        by_transfer = [item for item in items if item.open_cents > 0 and item.mandate is None]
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
