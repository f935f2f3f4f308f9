"""A rolling upgrade of four validators to a release with the next version of the rules."""

import os
import re
import shutil
import subprocess
import sys
from contextlib import closing
from pathlib import Path

from tests.support.running_community import Processes
from tests.support.trading_community import init, run
from tests.support.waiting import HANG_S

import gridpact
from gridpact.community.trading.validators import locate_local_validators
from gridpact.ledger.rules.interfaces import RULES_VERSION

NEXT = RULES_VERSION + 1


def write_next_release(folder):
    """Copy this package, and raise the latest version of the rules in the copy."""
    shutil.copytree(Path(gridpact.__file__).parent, folder / "gridpact")
    path = folder / "gridpact/ledger/rules/interfaces.py"
    path.write_text(re.sub(r"(?m)^RULES_VERSION = .*", f"RULES_VERSION = {NEXT}", path.read_text()))
    return folder


def test_older_software_stops_and_votes_again_after_its_upgrade(tmp_path, monkeypatch):
    office = init(tmp_path, "auction", "--local-validators", 4, "--rehearsal", 1)
    second, third, old = sorted(locate_local_validators(office).iterdir())
    command = [sys.executable, "-m", "gridpact"]
    environment = dict(os.environ)
    monkeypatch.setenv("PYTHONPATH", str(write_next_release(tmp_path / "next")))

    def propose(*arguments):
        line = [*command, "proposal", *map(str, arguments)]
        return subprocess.run(line, capture_output=True, text=True, check=True).stdout

    with closing(Processes(tmp_path)) as processes, (tmp_path / "old.log").open("w") as log:
        for folder in (office, second, third):
            processes.start(folder.name, "node", folder)
        node = subprocess.Popen([*command, "node", old], env=environment, stdout=log, stderr=log)
        try:
            propose("new", office, "--grant", "office=auditor")
            propose("new", office, "--rules", NEXT)
            processes.wait_until(lambda: "proposal 2" in run("proposal", "list", second))
            propose("approve", second, 2)
            processes.wait_until(lambda: "needs 1 more" in run("proposal", "list", third))
            assert "enacted" in propose("approve", third, 2)
            assert node.wait(HANG_S) == 1
        finally:
            node.kill()
        last_line = (tmp_path / "old.log").read_text().splitlines()[-1]
        assert f"rules version {NEXT} is of a newer gridpact" in last_line

        processes.start("upgraded", "node", old)
        processes.stop(third.name)  # From here on, every block needs the upgraded validator.
        propose("approve", second, 1)
        processes.wait_until(lambda: "needs 1 more" in propose("list", old))
        assert "proposal 1 by operator: enacted" in propose("approve", old, 1)
