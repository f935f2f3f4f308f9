"""A bilateral market whose rules are raised from 10 to 11 within a month."""

import json

import pytest
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.trading_community import day, day_file, found, run
from tests.support.trading_invoices import (
    list_documents,
    require_explained_balances,
    sign_contract,
)

from gridpact.community.office import KEY, LEDGER, Office
from gridpact.node.signer.keyfile import unlock

CENT = 10**7
TABLE = (
    "Name;Zählpunkt;Richtung;bis;Anlage (kWp)\n"
    f"Ada Moser;{ADA};Verbrauch;30.11.2026;\n"
    f"Sun GmbH;{SUN};Erzeugung;30.11.2026;5\n"
    f"Ben Kern;{BEN};Verbrauch;30.11.2026;\n"
)


def report(folder, number, sun):
    run("community", "advance", folder, day(number + 1))
    run("community", "import", folder, day_file(folder.parent, day(number), sun=sun))
    run("community", "advance", folder, f"{day(number + 1)}T04:00")


def read_days(folder):
    """Return Ada's days of November, the earliest first."""
    result = json.loads(run("community", "standing", folder, "--period", "2026-11", "--json"))
    return next(own for own in result["members"] if own["member"] == "m1")["days"][::-1]


def test_the_days_before_the_upgrade_keep_their_cents_and_the_later_ones_are_netted(tmp_path):
    """On each day, Sun sells Ada 4 kWh at noon. Ada needs only one, and Sun supplies even less.

    At the upgrade, the 28th is final, and the 29th has its contract but no readings yet.
    """
    with pytest.MonkeyPatch.context() as patch:
        for module in ("actions.founding", "office"):
            patch.setattr(f"gridpact.community.{module}.RULES_VERSION", 10)
        options = "--start", day(28), "--term", "wait=2h"
        folder = found(tmp_path, "bilateral", *options, table=TABLE).folder
        run("community", "instruct", folder, "m2", "--set", "contract_percent=0")
        for number in (28, 29):
            run("community", "advance", folder, f"{day(number - 1)}T13:00")
            sign_contract(folder, number, 12, 4_000)
        report(folder, 28, 0.5)
        (before,) = read_days(folder)
        assert Office.open(folder).rules_version == 10
    Office.open(folder).upgrade_rules(unlock(folder / KEY))
    run("community", "advance", folder, f"{day(29)}T13:00")
    sign_contract(folder, 30, 12, 4_000)
    report(folder, 29, 0.5)
    report(folder, 30, 0.25)
    run("community", "close", folder, "2026-11")
    assert Office.open(folder).rules_version == 11
    first, traded, second = read_days(folder)
    assert first == before
    amounts = [
        [(item["kind"], item["amount_nano"]) for item in own["penalties"]]
        for own in (first, traded)
    ]
    assert amounts[0] == amounts[1]
    assert "damages_received" not in dict(amounts[0])
    (damages,) = (item for item in second["penalties"] if item["kind"] == "damages_received")
    assert damages["missing_wh"] == 750
    assert damages["amount_nano"] == 750 * damages["price_micro_per_kwh"] > 0
    (statement,) = (item for item in list_documents(folder, "m1") if item.purpose == "penalties")
    fines_nano = 3 * sum(item["amount_nano"] for item in before["penalties"])
    assert abs(statement.total_cents + (fines_nano + damages["amount_nano"]) / CENT) <= 0.5
    require_explained_balances(folder)
    assert "audit ok" in run("ledger", "audit", folder / LEDGER)
