"""The office replaces the keys of a trading community's members."""

from tests.support.node_runs import advance, at, read_value, wait_until
from tests.support.trading_community import admit, found, init, run
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.cli.validators.test_duties import start

from gridpact.community.trading.validators import locate_local_validators
from gridpact.core.model import Party
from gridpact.ledger.accounts.member_keys import KeyRequests
from gridpact.node import SimulatedKeys

OWN, NEW = (SimulatedKeys(7).pair(name)[0] for name in ("own", "new"))


def test_key_in_custody_changes_at_once_and_an_own_key_after_seven_days(tmp_path):
    folder = found(tmp_path).folder

    def replace(public_key):
        return run("community", "key", folder, "--member", "m1", "--public-key", public_key.hex())

    def read_key():
        return read_value(folder, "party/m1", Party).public_key

    assert "the member alone holds the private key" in replace(OWN)
    advance(folder, at(1, 1))
    assert "After 7 trading days" in replace(NEW)
    advance(folder, at(8))
    admit(folder)
    assert read_key() == OWN
    assert "the new key of Ada Moser (m1) takes effect" in run("community", "status", folder)
    assert "cannot approve its own" in call("community", "approve", folder, "m1", NEW.hex()).err
    advance(folder, at(8, 1))
    assert "the new key of Ada Moser needs another step" in run("community", "status", folder)
    assert "key of Ada Moser is continued" in admit(folder)
    assert read_key() == NEW


def test_a_partner_validator_approves_the_replacement_of_a_lost_key(tmp_path):
    folder = init(
        tmp_path, "auction", "--rehearsal", 1, "--local-validators", 3, "--engine", "raft"
    )
    _, partner = sorted(locate_local_validators(folder).glob("validator-?"))
    with start("node", partner), start("node", folder):
        admit(folder)
        for key in (OWN, NEW):
            output = run("community", "key", folder, "--member", "m1", "--public-key", key.hex())
        assert "community approve FOLDER m1" in output
        wait_until(lambda: read_value(partner, "key-requests/m1/community", KeyRequests))
        assert "has not announced" in call("community", "approve", partner, "m2", NEW.hex()).err
        admit(folder)
        assert read_value(folder, "party/m1", Party).public_key == OWN
        run("community", "approve", partner, "m1", NEW.hex())
        wait_until(
            lambda: admit(folder) and read_value(folder, "party/m1", Party).public_key == NEW
        )
