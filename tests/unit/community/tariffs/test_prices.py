"""Common prices that change on a day, and readings that come later.

Ada takes 8 kWh from Sun on each day, at 12 cents of which Sun gets 10.
"""

from datetime import date, timedelta

import pytest
from tests.support.community_folder import (
    DAYS,
    FIRST,
    TABLE,
    TODAY,
    bill,
    day_file,
    join,
    month,
    take,
)
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.billing.issue_log import read_bills
from gridpact.community.ledger_days import settled_day
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.core.errors import InputError
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

LATE, DECEMBER = date(2026, 11, 14), date(2026, 12, 1)


def priced(office: Office, shared: str) -> Office:
    """Write another common price into the settings."""
    path = office.folder / SETTINGS
    path.write_text(path.read_text().replace("shared = 12", f"shared = {shared}"))
    return Office.open(office.folder)


def price(office: Office, day: date) -> int:
    found = settled_day(office, day)
    assert found is not None
    return found.price_micro_per_kwh // 10_000


def test_a_late_day_has_the_price_of_its_time(office: Office) -> None:
    days = [FIRST + timedelta(days=n) for n in range(DAYS)]
    take(office, *(day_file(office.folder.parent, day) for day in days if day != LATE))
    office = priced(office, "{2026-01-01 = 12, 2026-12-01 = 15}")
    take(office, *(day_file(office.folder.parent, day) for day in (LATE, DECEMBER)))
    assert (price(office, LATE), price(office, DECEMBER)) == (12, 15)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    (invoice,), _ = (one.documents for one in read_bills(office, "2026-11"))
    assert [line.net_cents for line in invoice.lines] == [DAYS * 8 * 12]
    assert bill(office, "m1", "2026-12").total_nano == -8 * 15 * 10**7
    assert audit_ledger(office.folder / LEDGER).ok


def test_a_price_reaches_settled_days_unless_they_are_on_documents(office: Office) -> None:
    month(office)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    take(office, day_file(office.folder.parent, DECEMBER))
    office = priced(office, "{2026-11-20 = 15}")
    table = office.folder.parent / "members.csv"
    said = CliRunner().invoke(app, ["community", "members", str(office.folder), str(table)])
    assert "settles 1 day again" in said.output
    office.read()
    take(office, day_file(office.folder.parent, date(2026, 11, 30), sun=1.0))
    assert (price(office, date(2026, 11, 30)), price(office, DECEMBER)) == (12, 15)
    assert audit_ledger(office.folder / LEDGER).ok


@pytest.mark.parametrize("shared", ["15", "{1971-01-01 = 15, 2026-12-01 = 16}"])
def test_a_price_without_a_day_is_for_days_to_come(office: Office, shared: str) -> None:
    take(office, day_file(office.folder.parent, FIRST))
    office = priced(office, shared)
    join(office, TABLE)
    take(office, day_file(office.folder.parent, FIRST, sun=1.0))
    take(office, day_file(office.folder.parent, LATE))
    assert (price(office, FIRST), price(office, LATE)) == (12, 15)


@pytest.mark.parametrize(
    ("shared", "told"),
    [
        (
            "{2026-01-01 = 12, 2027-01-01 = 9}",
            "2027-01-01: delivered = 10 is above shared = 9 cents",
        ),
        ("{}", "length >= 1"),
        ("{2026-02-30 = 12}", "Invalid RFC3339"),
    ],
)
def test_a_wrong_price_is_named(office: Office, shared: str, told: str) -> None:
    with pytest.raises(InputError, match=told):
        priced(office, shared)
