"""The office replaces the keys of a trading community's members."""

from tests.support.node_runs import advance, at, read_value
from tests.support.trading_community import admit, found, run

from gridpact.core.model import Party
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
    advance(folder, at(8, 1))
    admit(folder)
    assert read_key() == NEW
