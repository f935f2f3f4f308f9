"""Payments that were booked on the wrong document move to the right one, on the ledger too."""

from __future__ import annotations

from datetime import timedelta
from pathlib import Path

import pytest
from tests.support.community_folder import (
    BEN,
    DAYS,
    FIRST,
    TABLE,
    TODAY,
    day_file,
    join,
    statement,
    take,
)
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.payments.balances import account_items
from gridpact.community.periods.close import close
from gridpact.ledger.kernel import Account, account_key
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock


@pytest.fixture
def closed(office: Office) -> Office:
    """Ada and Ben owe 28.80 EUR each, and Sun gets 48.00."""
    join(office, TABLE + f"Ben Kern;{BEN};Verbrauch;\n")
    days = [FIRST + timedelta(days=n) for n in range(DAYS)]
    take(office, *(day_file(office.folder.parent, day, ben=True) for day in days))
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    return office


def pay(office: Office, path: Path, *args: str) -> str:
    """Run the command; return its last lines, or why it refuses."""
    done = CliRunner().invoke(app, ["community", "pay", str(office.folder), str(path), *args])
    return str(done.exception) if done.exit_code else done.output


def open_cents(office: Office) -> dict[str, int]:
    return {one.reference: one.open_cents for one in account_items(office)}


def balances(office: Office) -> list[int]:
    """In cents."""
    found = [Office.open(office.folder).value(account_key(m), Account) for m in ("m1", "m3")]
    return [one.available_nano // 10**7 for one in found if one is not None]


def test_a_booked_payment_moves_to_another_document(closed: Office) -> None:
    """Ada's money was taken for Ben's; the same command again changes nothing."""
    ada, ben = (one.reference for one in account_items(closed) if one.open_cents > 0)
    path = statement(closed.folder.parent, ("Strom", "28,80"))
    pay(closed, path, "--for", f"umsatz.csv:2={ben}")
    assert (open_cents(closed)[ada], open_cents(closed)[ben]) == (2880, 0)
    assert balances(closed) == [-2880, 0]
    assert pay(closed, path, "--for", ada).splitlines() == [
        f"28.80 EUR on 2026-12-10: moved from {ben} to {ada}",
        "0 payments booked, 1 known before",
    ]
    assert (open_cents(closed)[ada], open_cents(closed)[ben]) == (0, 2880)
    assert balances(closed) == [0, -2880]
    again = pay(closed, path, "--for", ada)
    assert again.startswith(f"{ada} has a payment of these files already")
    assert again.endswith("\n0 payments booked, 1 known before\n")
    path = statement(closed.folder.parent, ("Another download: Strom", "28,80"))
    assert f"moved from {ada} to no document" in pay(closed, path, "--ignore", "umsatz.csv:2")
    assert balances(closed) == [-2880, -2880]
    assert audit_ledger(closed.folder / LEDGER).ok


def test_which_of_several_rows_is_meant_is_asked(closed: Office) -> None:
    """Nothing is guessed where money is concerned, and nothing changes."""
    ada, ben = (one.reference for one in account_items(closed) if one.open_cents > 0)
    path = statement(closed.folder.parent, (ben, "28,80"), (ben, "5,00"))
    pay(closed, path)
    before = balances(closed)
    assert f'such as --for "umsatz.csv:2={ada}"' in pay(closed, path, "--for", ada)
    sun = next(name for name, cents in open_cents(closed).items() if cents < 0 and name != ben)
    assert "no row of these files can be for it" in pay(closed, path, "--for", sun)
    assert balances(closed) == before
    assert f"5.00 EUR on 2026-12-10: moved from {ben} to {ada}" in pay(
        closed, path, "--for", f"umsatz.csv:3={ada}"
    )


def test_a_row_is_no_document(closed: Office) -> None:
    path = statement(closed.folder.parent, ("Strom", "28,80"))
    refused = pay(closed, path, "--for", "umsatz.csv:2=umsatz.csv:2")
    assert "umsatz.csv:2: is no reference" in refused
    assert not (closed.folder / "payments").exists()
