"""A validator and the office's backup both miss an admission, a removal and an erasure.

The erased member was carried over from a sharing community by `community move`.
"""

import shutil
from contextlib import closing
from datetime import date

from tests.services.test_erasure import list_confirmed
from tests.services.test_seats import Consortium
from tests.support.community_folder import day_file, new_office, take
from tests.support.erasure_cases import find_files
from tests.support.running_community import Processes
from tests.support.trading_community import admit, run
from tests.unit.community.actions.succession.test_move import DAYS, TABLE

from gridpact.community.actions.billing.issuance.close import close, end_days
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.trading.validators import locate_local_validators
from gridpact.ledger.rules.keys import party_key
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.signer.keyfile import unlock


def found_sharing(parent):
    """Return the folder of a community in which Ben (m3) has left and paid, and his data."""
    office = new_office(parent, TABLE)
    take(office, *(day_file(parent, day, ben=True) for day in DAYS))
    close(office, "2025-06", unlock(office.folder / KEY), date(2025, 7, 2))
    (parent / "bank.csv").write_text("Buchungsdatum;Text;Betrag\n10.07.2025;2025-0003;1,92\n")
    run("community", "bank", "import", office.folder, parent / "bank.csv")
    entries = Office.open(office.folder).entries
    readings = entries[f"energy/m3/community/{DAYS[0]}"]
    return office.folder, [readings.salt, entries["secret/m3"].encoded]


def test_the_absent_catch_up_with_seats_and_erasure(tmp_path):
    office, ben = found_sharing(tmp_path)
    move = ("community", "move", office, "--market", "auction", "--local-validators", 4)
    run(*move)
    with closing(Processes(tmp_path)) as processes:
        consortium = Consortium(tmp_path, processes)
        homes = consortium.homes
        homes |= {path.name: path for path in locate_local_validators(office).iterdir()}
        homes["operator"] = office
        for name, home in homes.items():
            processes.start(name, "node", home)
        processes.wait_until(lambda: is_listening(rpc_socket_path(office)))
        assert "the move is finished" in run(*move)
        end_days(Office.open(office), unlock(office / KEY), date(2025, 12, 1))
        run("community", "backup", office, tmp_path / "backups")
        processes.wait_until(lambda: all(find_files(home, ben) for home in homes.values()))

        processes.kill("validator-3")
        voters = ["operator", "validator-2", "validator-4"]
        consortium.decide(voters, "--admit", consortium.apply("coop"))
        run("community", "join", homes["coop"], "--genesis", office / LEDGER / "genesis.json")
        processes.start("coop", "node", homes["coop"])
        consortium.wait_for_voters(*voters, "coop", absent=["validator-3"])
        consortium.decide([*voters, "coop"], "--remove", "validator-4")
        assert processes.wait("validator-4") == 2
        del homes["validator-4"]
        run("community", "forget", office, "Ben Kern", "--accept", "erasure_final")
        processes.wait_until(lambda: len(list_confirmed(office)) == 3)
        processes.start("validator-3")
        processes.wait_until(lambda: len(list_confirmed(office)) == 4)
        for home in homes.values():
            assert find_files(home, ben) == []

        # The steps of "Restore the office among validators".
        processes.kill("operator")
        old = office.rename(tmp_path / "old")
        shutil.copytree(*(tmp_path / "backups").iterdir(), office)
        for name in ("signer", "pbft.wal"):
            (old / name).rename(office / name)
        processes.start("operator")
        processes.wait_until((office / LEDGER / "erased.json").exists)
        processes.kill("validator-2")  # every block now needs the votes of all who were absent
        assert "m3 was erased on the ledger, but" in run("community", "status", office)
        run("community", "confirm-restore", office)
        run("community", "forget", office, "m3", "--accept", "erasure_final")
        assert "erased" not in run("community", "status", office)
        table = TABLE.rpartition("Ben Kern")[0] + f"Dora Lenz;AT{4:031};Verbrauch;;\n"
        assert "joins: Dora" in admit(office, table)
        processes.wait_until(lambda: consortium.read("coop", lambda v: v.value(party_key("m4"))))
    for home in homes.values():
        assert find_files(home, ben) == []
        run("ledger", "audit", home / LEDGER)
