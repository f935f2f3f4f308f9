"""A move, an archive, a correction and a cancellation bill the same amounts in every order."""

import shutil
from collections import Counter
from datetime import date
from functools import cache
from itertools import permutations

import pytest
from tests.support.archived_community import PERIOD, TABLE
from tests.support.node_runs import advance, at
from tests.support.searches import cases
from tests.support.trading_community import day, day_file, found, run
from tests.support.trading_invoices import JANUARY, trade

from gridpact.community.actions.billing.issuance.close import close, end_days
from gridpact.community.backups.origin import ORIGIN
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.ledger.kernel import Account
from gridpact.node.signer.keyfile import unlock
from gridpact.node.storage.snapshot import restore_ledger, snapshot_ledger
from gridpact.node.verification.audit import audit_ledger

STEPS = {
    "move": lambda folder: run("community", "move", folder, "--market", "uniform"),
    "archive": lambda folder: end_days(Office.open(folder), unlock(folder / KEY), day(50)),
    "correct": lambda folder: run(
        "community", "import", folder, day_file(folder.parent, day(30), sun=1)
    ),
    "cancel": lambda folder: run("community", "cancel", folder, "2026-0001"),
}
ORDERS = [
    ("move", "archive", "correct", "cancel"),
    ("move", "cancel", "correct", "archive"),
    ("archive", "cancel", "move", "correct"),
    ("correct", "archive", "move", "cancel"),
    ("correct", "cancel", "move", "archive"),
    ("cancel", "archive", "correct", "move"),
]
"""Any three of the steps occur in each of their six orders."""


def skip_to(folder, number, hour):
    """Let the duties catch up at an hour of a day, which takes few blocks to write and to audit."""
    advance(folder, at(number, hour), away_until_s=at(number, hour))


@pytest.fixture(scope="module")
def invoiced(tmp_path_factory):
    """A market that ran from 29 November to 1 December, and has invoiced November.

    Members trade on the morning of 30 November, and share energy in the other slots. December has
    no seller, and so no bills unless November is corrected.
    """
    parent = tmp_path_factory.mktemp("orders")
    terms = ("--term", "wait=1h", "--term", "correction_days=10", "--carbon", 200)
    table = TABLE.replace("Verbrauch;;", "Verbrauch;01.12.2026;")
    folder = found(parent, "auction", "--start", day(29), *terms, table=table).folder
    skip_to(folder, 30, 7)
    trade(folder, 30, 10)
    skip_to(folder, 31, 6)
    run("community", "move", folder, "--stop-trading")
    run("community", "import", folder, *(day_file(parent, day(n)) for n in (29, 30, 31)))
    skip_to(folder, 32, 0)
    trade(folder, 33, 6)
    run("community", "close", folder, PERIOD)
    return folder


@pytest.fixture(scope="module")
def after(invoiced, tmp_path_factory):
    """A function that returns the folder after some steps. Orders share their common prefixes."""

    @cache
    def apply(steps):
        if not steps:
            return invoiced
        folder = tmp_path_factory.mktemp("step") / "c"
        # With its record of origin, a copy would ask whether it has the latest state.
        shutil.copytree(apply(steps[:-1]), folder, ignore=shutil.ignore_patterns(ORIGIN))
        STEPS[steps[-1]](folder)
        return folder

    return apply


@cases(
    "order", ORDERS, [order for order in permutations(STEPS) if order not in ORDERS], ids="-".join
)
def test_every_day_is_billed_once(after, tmp_path, order):
    folder = after(order)
    key = unlock(folder / KEY)
    for period in (PERIOD, "2026-12"):
        close(Office.open(folder), period, key, JANUARY)
    end_days(Office.open(folder), key, date(2027, 6, 1))
    office = Office.open(folder)
    # Each buyer takes 8 kWh a day at 17.5 cents, and half of that on a day corrected in time.
    cents = 210 if order.index("correct") < order.index("archive") else 280
    billed = Counter()
    for item in issued_documents(office):
        billed[item.member] += item.document.owed_cents * (
            -1 if item.document.kind == "invoice" else 1
        )
    assert billed == {"m1": -cents, "m2": 2 * cents, "m3": -cents}
    for member, total in billed.items():
        assert office.value(f"account/{member}", Account).available_nano == total * 10**7
    with office.ledger() as store:
        live = [name for name, _ in store.entries() if PERIOD in name or name.startswith("slot")]
    # The records of a cancellation are no part of the period.
    assert [name for name in live if f"{PERIOD}." not in name] == [f"archive/{PERIOD}"]
    assert office.open_days() == []
    restore_ledger(snapshot_ledger(folder / LEDGER)[0], tmp_path / "restored", where="snapshot")
    for ledger in (folder / LEDGER, tmp_path / "restored"):
        assert audit_ledger(ledger).violations == []
