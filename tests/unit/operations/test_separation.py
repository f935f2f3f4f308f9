"""A consortium under rules 6 is warned, and one proposal restricts its duty keys."""

import pytest
from tests.support.node_runs import advance, at, count_verdicts, read_phase, read_value
from tests.support.trading_community import day_file, found, run
from tests.support.two_seats import STANDBY, found_stepped_consortium, sign_as
from tests.unit.apps.web.office_client import clicking

from gridpact.community.actions import founding
from gridpact.community.office import LEDGER
from gridpact.core.model import Phase, Verdict
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.transactions import Barrier, Deposit, Kind, MoneyPayload
from gridpact.operations.doctor.diagnosis import diagnose

PAYOUT = Kind.PAYOUT, Deposit("m1", 0), MoneyPayload(10**9, "")
BARRIER = Kind.BARRIER, Barrier(0), None


@pytest.fixture(autouse=True)
def _found_under_rules_6(monkeypatch):
    monkeypatch.setattr(founding, "RULES_VERSION", 6)


def list_warnings(folder):
    """Return whether doctor, the status, the proposals and the Network page warn."""
    with clicking(folder) as client:
        page = client.get("/network/details").text
        client.cookies.pop("session")
        assert 'id="single-key"' not in client.get("/network/details").text
    return [
        any(finding.check == "single-key" for finding in diagnose(folder)["keys"]),
        "--rules 7" in run("community", "status", folder),
        "--rules 7" in run("validator", "proposal", "list", folder),
        'id="single-key"' in page,
    ]


def test_the_upgrade_cancels_a_deferred_payout_and_the_market_goes_on(tmp_path):
    folder = found_stepped_consortium(tmp_path, "auction", "--term", "wait=2h")
    assert advance(folder, at(2)) == []
    assert list_warnings(folder) == [True] * 4
    assert sign_as(folder, STANDBY, PAYOUT, BARRIER, PAYOUT) == [Verdict.ACCEPTED] * 3
    run("validator", "proposal", "new", folder, "--rules", 7)
    run("validator", "proposal", "approve", folder, 1, "--key", folder / f"{STANDBY}.json")
    assert sign_as(folder, STANDBY, BARRIER) == [Verdict.ACCEPTED]
    assert read_value(folder, account_key("m1"), Account).available_nano == -(10**9)
    assert list_warnings(folder) == [False] * 4
    run("community", "import", folder, day_file(tmp_path))
    assert advance(folder, at(2, 3)) == []
    assert read_phase(folder, at(1)) == Phase.FINAL
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    for party in ("operator", STANDBY):
        assert sign_as(folder, party, PAYOUT) == [Verdict.DUTY_KEY_FORBIDDEN]
    run("ledger", "audit", folder / LEDGER)


def test_a_single_validator_gets_no_warning(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.office.RULES_VERSION", 6)
    # The office expects its next write to raise the rules, which the line above prevents.
    monkeypatch.setattr("gridpact.community.trading.unit_limits._has_ratings", lambda _: False)
    assert list_warnings(found(tmp_path).folder) == [False] * 4
