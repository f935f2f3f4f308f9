"""Trading communities, organisers' markets and consortia of releases bill their next month."""

import json
from datetime import datetime

import pytest
from tests.released import books, consortium, offices, partners, upgrade
from tests.released.accounts import read_accounts, read_recorded
from tests.released.community import VIENNA, at_time, run, run_office
from tests.released.recordings import PASSPHRASE, copy_private, list_recordings
from tests.released.target import restore_from_target
from tests.support.node_runs import advance, read_value
from tests.support.searches import search, sized

from gridpact.community.office import MARKET
from gridpact.core.model import Bill
from gridpact.ledger.carbon.days import CarbonDay, carbon_day_key
from gridpact.ledger.rules.keys import bill_key

RESUME = {"contracts": offices.resume_contracts, "books": books.resume}
MOVED_CENT = ("0.3.0/books", "0.3.1/books", "0.3.2/books")
"""The recordings in whose October a spare cent went to a corrected day, and not to a shown row."""


@pytest.fixture
def expected(recording, released):
    recorded = json.loads((released / "expected.json").read_bytes())
    if recording in MOVED_CENT:
        # The total needs one cent more than the rounded rows. It goes to the largest remainder,
        # the row of 248.29 cents, and no longer to a day of the correction of 950.22 cents.
        _, cents = recorded["october"]["documents"]["2025-0010"]
        cents[1] += 1
        cents[6] -= 1
    return recorded


@pytest.fixture
def folder(released, tmp_path, monkeypatch):
    monkeypatch.setenv("GRIDPACT_PASSPHRASE", PASSPHRASE)
    return copy_private(released, tmp_path / "copy")


def audit(folder, expected, home="sonnfeld"):
    """Replay a folder's ledgers, which must still contain the release's last block."""
    report = json.loads(
        run(folder, "ledger", "audit", home, "--root", expected["record_hash"], "--json")
    )
    assert report["ok"]
    return report


def skip_idle_weeks(folder):
    """Jump over the rest of October, in which the trading community has no members."""
    run_office(folder, "advance", "2024-10-04T03:00")
    time_s = int(datetime(2024, 11, 2, 21, tzinfo=VIENNA).timestamp())
    assert advance(folder / "sonnfeld", time_s, away_until_s=time_s) == []


def resume_trading(folder, *options):
    """Bill October. Only the full size runs its idle weeks hour by hour."""
    return offices.resume_trading(
        folder, *options, after_import=sized(skip_idle_weeks, lambda _: None)
    )


def check_september(folder, expected):
    """Verify every document that the release issued, with the check code that it printed."""
    documents = list(folder.glob("sonnfeld/documents/2024-09/*.pdf"))
    assert documents
    for path in documents:
        run(folder, "verify", path, "--root", expected["check_code"])


@search
@pytest.mark.parametrize("recording", list_recordings("trading"))
def test_trading_community_bills_its_next_month(folder, expected):
    check_september(folder, expected)
    if "battery" in expected:  # Releases before 0.4.0 have no battery plans.
        assert offices.read_battery(folder) == expected["battery"]
    if "corrected_carbon" in expected:  # Recordings before 0.7.0 have no correction.
        assert offices.read_carbon_correction(folder) == expected["corrected_carbon"]
    assert resume_trading(folder) == expected["october"]
    if "suppliers" in expected:  # Releases before 0.6.0 have neither binding prices nor fuels.
        assert offices.read_suppliers(folder) == expected["suppliers"]
        assert offices.read_carbon(folder) == expected["carbon"]
    assert len(audit(folder, expected)["predecessors"]) == 1


def check_restore(recording, released, folder, expected):
    """Restore the encrypted copy, which must have the recorded accounts, documents and question."""
    with at_time("2025-01-12 09:00"):
        restore_from_target(folder, expected["recovery_code"])
        assert books.list_questions(folder) == expected["questions"]
        assert "correction" in expected["questions"]
    accounts = read_recorded(recording)
    assert read_accounts(folder / "sonnfeld", accounts["now"]) == accounts
    for path in released.glob("sonnfeld/documents/*/*.pdf"):
        assert (folder / path.relative_to(released)).read_bytes() == path.read_bytes()
    assert books.resume(folder) == expected["october"]


@pytest.mark.parametrize("recording", list_recordings(*RESUME))
def test_office_bills_its_next_month(recording, released, folder, expected, tmp_path):
    check_september(folder, expected)
    assert RESUME[released.name](folder) == expected["october"]
    audit(folder, expected)
    if "recovery_code" in expected:  # Only the books have a target, from 0.4.0 on.
        restored = copy_private(released, tmp_path / "restored")
        check_restore(recording, released, restored, expected)


@pytest.mark.parametrize("recording", list_recordings("consortium"))
def test_consortium_restarts_votes_and_bills_its_next_month(folder, expected):
    check_september(folder, expected)
    later_proposals = {}
    if "copied_files" in expected:  # Releases before 0.3.0 have neither a copy nor a deputy.
        assert consortium.extract_copy(folder) == expected["copied_files"]
        later_proposals[consortium.DEPUTY_PROPOSAL] = "enacted"
    assert consortium.resume(folder) == expected["october"]
    if witness := expected.get("witness"):  # Releases before 0.4.0 have none.
        for period, days in (("2024-09", 7), ("2024-10", 31)):
            assert consortium.read_confirmation(folder, period) == (days, [witness])
    if "trust" in expected:  # Invoices before 0.6.0 prove neither signatures nor their recipient.
        assert consortium.read_signed_trust(folder) == expected["trust"]
    states = consortium.read_states(folder)
    assert states == {1: "enacted", 2: "rejected", 3: "enacted", 4: "enacted"} | later_proposals
    for home in (consortium.OFFICE, consortium.NEWCOMER):
        audit(folder, expected, home)


@pytest.mark.parametrize("recording", list_recordings("partners"))
def test_sharing_community_on_validators_bills_its_next_month(folder, expected):
    check_september(folder, expected)
    assert partners.resume(folder) == expected["october"]
    if "trust" in expected:  # Validators before 0.6.0 have no hashes of the recipients.
        assert partners.read_ledger_trust(folder) == expected["trust"]
    assert len(audit(folder, expected)["predecessors"]) == 2


@pytest.mark.parametrize("recording", list_recordings("upgrade"))
def test_upgraded_validators_bill_the_same_cents_and_then_adopt_new_terms(folder, expected):
    assert upgrade.resume(folder) == expected["october"]
    check_september(folder, expected)
    upgrade.trade_on_new_terms(folder)
    office = folder / upgrade.OFFICE
    old_day, new_day = "2024-11-01", str(upgrade.NEW_TERMS_DAY)

    def pays_above_adas_price(member, day):
        bill = read_value(office, bill_key(member, day), Bill)
        # Her supplier charges 21 cents, which are 12.5 without VAT and the network fee.
        return abs(bill.purchases_nano) > bill.bought_wh * 125_000

    assert pays_above_adas_price(upgrade.ADA, old_day)
    assert not pays_above_adas_price(upgrade.ADA, new_day)
    assert pays_above_adas_price(upgrade.CLEO, new_day)
    for day, grid_mg_per_kwh in ((old_day, 300_000), (new_day, 150_000)):
        carbon = read_value(office, carbon_day_key(MARKET, day), CarbonDay)
        assert carbon.grid_mg_per_kwh == grid_mg_per_kwh
    slots = (upgrade.read_slot(folder, upgrade.NEW_TERMS_DAY, hour) for hour in (11, 12))
    assert [slot.tariff.feed_in_micro_per_kwh for slot in slots] == [50_000, 80_000]
    audit(folder, expected, upgrade.THIRD)
