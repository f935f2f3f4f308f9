"""The village's past: shared days, invoices and payments, entered after the market has started."""

from __future__ import annotations

import csv
from datetime import date, datetime, time, timedelta
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

from gridpact.community.actions.bookings import book
from gridpact.community.actions.issuance.close import close
from gridpact.community.folder_lock import lock_folder
from gridpact.community.membership.directory import read_people
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import dues
from gridpact.community.periods.mail import hand_over, letters_of
from gridpact.community.readings.estimates import with_estimates
from gridpact.community.readings.settlement import plan_settlement
from gridpact.community.readings.updates import plan_reports
from gridpact.energy.tables.calendar import days_between
from gridpact.lab.demo_village.founding import build_iban
from gridpact.lab.demo_village.meters import measure_days
from gridpact.lab.demo_village.village import SEED, TRADING_DAY
from gridpact.node.signer.keyfile import unlock

if TYPE_CHECKING:
    from gridpact.node.signer.keyfile import SigningKey

INVOICED = ("2026-03", "2026-04")
"""The months that are already invoiced. May is left for a guest in the office to bill."""
LATE_PAYERS = 3
OUTAGE = {("m49", date(2026, 5, 20)), ("m49", date(2026, 5, 21))}
"""The days on which a member's meter was silent, and which the office estimates."""


def write_history(folder: Path) -> None:
    """Settle the days before trading began, and invoice and collect the first months."""
    key = unlock(folder / KEY)
    with lock_folder(folder):
        office = Office.open(folder)
        for period in (*INVOICED, "2026-05", "2026-06"):
            first, last = office.settings.days_of(period)
            _share_days(office, first, min(last, TRADING_DAY - timedelta(days=1)), key)
        for period in INVOICED:
            issue_date = office.settings.days_of(period)[1] + timedelta(days=4)
            close(office, period, key, issue_date)
            delivered = datetime.combine(issue_date, time(18))
            hand_over(office, period, letters_of(office, period), delivered)
            _collect(office, issue_date, key, is_last=period == INVOICED[-1])


def _share_days(office: Office, first: date, last: date, key: SigningKey) -> None:
    days = days_between(first, last)
    people, measured = read_people(office.folder), measure_days(office, days)
    energies = {place: energy for place, energy in measured.items() if place not in OUTAGE}
    if energies.keys() != measured.keys():
        energies = with_estimates(office, people, energies, days)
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
