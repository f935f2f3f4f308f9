"""The office's commands while the community's node owns the ledger."""

import json
import shutil

from tests.support.community_folder import BEN
from tests.support.node_runs import wait_until
from tests.support.trading_community import TABLE, admit, day, day_file, found, run

from gridpact.community.office import Office
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.operations.service import NodeService


def test_import_close_backup_export_and_erasure_work_beside_the_node(tmp_path):
    table = TABLE.replace(f"{BEN};Verbrauch;;", f"{BEN};Verbrauch;;29.11.2026")
    options = ("--start", day(29), "--term", "wait=1h", "--term", "correction_days=1")
    folder = found(tmp_path, "auction", *options, table=table).folder
    # The readings of the day before the market serve only forecasts, and must be erased too.
    run("community", "import", folder, day_file(tmp_path, day(28)))
    run("community", "advance", folder, day(33))
    with NodeService(folder).in_background():
        wait_until(lambda: is_listening(rpc_socket_path(folder)))
        run("community", "import", folder, day_file(tmp_path, day(29), sun=0))
        run("community", "import", folder, day_file(tmp_path, day(30)))
        assert "2 documents" in run("community", "close", folder, "2026-11")
        run("community", "backup", folder, tmp_path / "backups")
        run("ledger", "export", "m3", folder / "ledger", "-o", tmp_path / "ben.json")
        assert "forgot Ben Kern" in run(
            "community", "forget", folder, "Ben Kern", "--accept", "erasure_final"
        )
        successor = TABLE.replace(f"{BEN};Verbrauch;;", f"{BEN};Verbrauch;10.12.2026;")
        assert "joins: Eva" in admit(folder, successor.replace("Ben Kern", "Eva Lang"))
        assert "audit ok" in run("ledger", "audit", folder / "ledger")
    point = BEN.lower()
    assert point in json.dumps(json.loads((tmp_path / "ben.json").read_text("utf-8")))
    assert not [key for key in Office.open(folder).entries if "/m3/" in key]

    shutil.rmtree(folder)
    [backup] = (tmp_path / "backups").iterdir()
    shutil.copytree(backup, folder)
    run("community", "confirm-restore", folder)
    run("community", "advance", folder, day(34))
    assert "audit ok" in run("ledger", "audit", folder / "ledger")
