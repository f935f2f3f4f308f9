"""The steps that rotated a key by file before rules 9 still work on a community's validators."""

from contextlib import closing

from tests.support.running_community import Processes
from tests.support.trading_community import run

from gridpact.node.client.submission import read_peer_status
from gridpact.node.membership.layout import SIGNER
from gridpact.node.signer import show


def test_a_statement_of_a_rotation_on_the_ledger_is_accepted(tmp_path):
    office, partner = homes = tmp_path / "c", tmp_path / "c-validators/validator-2"
    options = "--unsealed", "--local-validators", 2, "--engine", "raft"
    run("community", "init", office, "--name", "Sonnfeld", *options)
    old_key = show(partner / SIGNER).public
    with closing(Processes(tmp_path)) as processes:
        for home in homes:
            processes.start(home.name, "node", home)
        processes.wait_until(lambda: (status := read_peer_status(partner)) and status.is_well)
        run("validator", "signer", "rotate", partner, "-o", tmp_path / "rotation.json")
        run("validator", "proposal", "new", office, "--limit", 77)
    for home in homes:
        run("validator", "signer", "accept", home, tmp_path / "rotation.json")
    assert show(partner / SIGNER).public != old_key
