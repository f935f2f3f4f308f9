"""The large community that the web benchmark serves."""

from collections.abc import Sequence
from datetime import date, timedelta
from itertools import groupby
from pathlib import Path

import numpy as np

from gridpact.community.actions.billing.issuance.close import end_days, preview_closed_bills
from gridpact.community.actions.billing.issuance.issue import record_bills
from gridpact.community.actions.billing.issuance.period_facts import plan_facts
from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.actions.members.registration.update import apply_update, update_of
from gridpact.community.actions.payments.bookings import book
from gridpact.community.members.directory import read_people
from gridpact.community.office import INTERVAL_S, KEY, Office
from gridpact.community.payments.balances import payable_items
from gridpact.community.readings.series import FED_IN, TAKEN, Readings
from gridpact.community.readings.settlement import plan_settlement
from gridpact.community.readings.updates import find_updates, plan_reports
from gridpact.community.settings import example
from gridpact.energy.tables.calendar import midnight_s, parse_zone
from gridpact.lab.invoice_sender import add_sender
from gridpact.node.signer.keyfile import SigningKey, unlock

SLOTS = 96
LATE_PAYERS = 50
"""One in this many members leaves its invoices unpaid."""


def write_community(folder: Path, days: int, members: int, today: date) -> None:
    """Create a community whose readings end yesterday, and invoice its complete months.

    It is made as the commands would, but without meter files and PDFs, which no timed page reads.
    """
    settings = add_sender(example("Village", "UTC", "en"))
    create_community(folder, settings, Founding(), None)
    office, key = Office.open(folder), unlock(folder / KEY)
    points = [f"AT{number:031}" for number in range(members)]
    all_days = [today - timedelta(days=age) for age in range(days, 0, -1)]
    rows = (
        f"Home {number};{point};{'consumption' if number % 4 else 'generation'};{all_days[0]}"
        for number, point in enumerate(points)
    )
    table = folder.with_name("members.csv")
    table.write_text("\n".join(["name;metering point;direction;from", *rows]), "utf-8")
    apply_update(office, update_of(office, table), key)
    people, rng = read_people(folder), np.random.default_rng(1)
    for period, group in groupby(all_days, office.settings.period):
        month = list(group)
        readings = _generate(points, month, rng)
        energies = find_updates(office, people, readings, estimates=False).energies
        tasks = plan_settlement(office, people, month, energies).tasks
        office.write([*plan_reports(energies), *tasks], key)
        if month[-1] == office.settings.days_of(period)[1]:
            _invoice(office, period, key, month[-1] + timedelta(days=1))


def _invoice(office: Office, period: str, key: SigningKey, today: date) -> None:
    """Close a period, and book a bank statement in which most members settle their accounts."""
    facts = plan_facts(office, period, today).changed
    record_bills(office, period, preview_closed_bills(office, period, today), key, facts)
    end_days(office, key, today)
    rows = (
        f"{today};{item.reference};{item.open_cents / 100:+.2f};EUR"
        for item in payable_items(office)
        if int(item.member.name.removeprefix("Home ")) % LATE_PAYERS != 1
    )
    statement = office.folder.with_name(f"bank-{period}.csv")
    statement.write_text("\n".join(["Date;Text;Amount;Currency", *rows]), "utf-8")
    book(office, [statement], key, today)


def _generate(points: Sequence[str], days: Sequence[date], rng: np.random.Generator) -> Readings:
    """Generate random readings: loads of up to 1.2 kW, and plants of up to 6 kW at noon."""
    slots = len(days) * SLOTS
    wh = np.zeros((4, len(points), slots), dtype=np.int64)
    wh[TAKEN] = rng.integers(0, 300, wh.shape[1:])
    sun = np.maximum(0, -np.cos(2 * np.pi * np.arange(slots) / SLOTS))
    wh[FED_IN, ::4], wh[TAKEN, ::4] = 5 * sun * wh[TAKEN, ::4], 0
    return Readings(
        points,
        days,
        range(0, slots, SLOTS),
        midnight_s(days[0], parse_zone("UTC")) + INTERVAL_S * np.arange(slots),
        wh,
        np.zeros(wh.shape[1:], dtype=np.uint8),
    )
