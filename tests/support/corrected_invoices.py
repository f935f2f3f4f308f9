"""A community whose October and November are invoiced, and the ways to correct them in December.

Ada takes 8 kWh a day from 29 October to 2 December, at a price that leaves fractions of a cent.
"""

from datetime import date
from itertools import product
from pathlib import Path

from tests.support.clock import clock_at
from tests.support.community_folder import (
    ADA,
    SUN,
    day_file,
    days_file,
    join,
    new_office,
    take,
)
from tests.support.tariff_settings import close_period, edit_settings

from gridpact import Community
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.database.connection import write_database
from gridpact.community.database.correction_reasons import save_reason
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.energy.tables.calendar import days_between

PERIODS, DECEMBER = ("2026-10", "2026-11"), "2026-12"
REASON = "The general meeting lowered the price <from> *October*."
HEADER = "Name;Zählpunkt;Richtung;von;bis\n"
SUNS = f"Sun GmbH;{SUN};Erzeugung;29.10.2026;02.12.2026\n"


def invoice_two_months(parent: Path) -> Office:
    office = new_office(parent, f"{HEADER}Ada Moser;{ADA};Verbrauch;29.10.2026;02.12.2026\n{SUNS}")
    office = edit_settings(office, language='"en"', shared=15.32, fee_per_month=2)
    take(
        office, days_file(parent / "days.csv", days_between(date(2026, 10, 29), date(2026, 12, 2)))
    )
    for period in PERIODS:
        close_period(office, period)
    return office


def apply(office: Office, action) -> None:
    with clock_at(date(2026, 12, 10)):
        Community(office.folder).apply(action)


def give_reason(office: Office, periods, reason: str) -> None:
    members = [person.id for person in read_people(office.folder)]
    with write_database(office.folder) as db:
        save_reason(db, product(members, periods), reason)


def correct_price(office: Office) -> Office:
    office = edit_settings(office, shared="{2026-01-01 = 13.57}")
    for period in PERIODS:
        apply(office, CorrectPeriod(period, ["prices"]))
    apply(office, CorrectPeriod(DECEMBER, ["prices"]))
    give_reason(office, PERIODS, REASON)
    return Office.open(office.folder)


def correct_readings(office: Office) -> Office:
    days = date(2026, 10, 31), date(2026, 11, 1), date(2026, 11, 5)
    take(office, *(day_file(office.folder.parent, day, sun=0.75) for day in days))
    return office


def hand_over(office: Office) -> Office:
    """Ben has taken over Ada's flat on 11 November."""
    ada = f"Ada Moser;{ADA};Verbrauch;29.10.2026;10.11.2026\n"
    join(office, f"{HEADER}{ada}{SUNS}Ben Kern;{ADA};Verbrauch;11.11.2026;02.12.2026\n")
    return office


def correct_price_and_refund(office: Office) -> Office:
    apply(office, AddManualRow("m1", -120, "Refund for a meter", PERIODS[1]))
    return correct_price(Office.open(office.folder))
