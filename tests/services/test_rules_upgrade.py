"""Four validators upgrade from rules 7 while they trade, and then to the next release's rules."""

import os
import re
import shutil
import subprocess
import sys
from contextlib import closing
from itertools import count
from pathlib import Path

from tests.support.node_runs import at, read_phase, read_value
from tests.support.running_community import Processes
from tests.support.trading_community import admit, day, day_file, init, run
from tests.support.waiting import HANG_S

import gridpact
from gridpact.community.actions import founding
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import LEDGER, MARKET, Office
from gridpact.community.trading.validators import locate_local_validators
from gridpact.core.model import Bill, Phase, SlotState
from gridpact.ledger.oversight.pending import list_pending_days
from gridpact.ledger.oversight.types import DayProvenance, Provenance, provenance_key
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.keys import bill_key, slot_key
from gridpact.ledger.rules.witness import WITNESS_KEY, WitnessKey
from gridpact.node.client.submission import wait_until_current

NEXT = RULES_VERSION + 1
GRANT, UPGRADE = NEXT - 6, NEXT - 5
"""Numbers of the last two proposals, after one for each version from 8 on and for the witness."""
CLOCK = "--rehearsal", 5400, "--term", "opening=8h", "--term", "gate=3h", "--term", "wait=2h"


def write_next_release(folder):
    """Copy this package, and raise the latest version of the rules in the copy."""
    shutil.copytree(Path(gridpact.__file__).parent, folder / "gridpact")
    path = folder / "gridpact/ledger/rules/interfaces.py"
    path.write_text(re.sub(r"(?m)^RULES_VERSION = .*", f"RULES_VERSION = {NEXT}", path.read_text()))
    return folder


def wait_for_new_trades(processes, office):
    """Wait for trades in a slot whose gate is still open."""
    first = next(n for n in count() if read_phase(office, at(30, n)) < Phase.CLOSED)
    for hour in count(first):
        processes.wait_until(lambda hour=hour: read_phase(office, at(30, hour)) >= Phase.CLEARED)
        if read_value(office, slot_key(MARKET, at(30, hour)), SlotState).trades:
            return
        assert hour < first + 5 * 24


def adopt(processes, office, partners, number, *change):
    run("validator", "proposal", "new", office, *change)
    for home in partners:
        processes.wait_until(lambda home=home: wait_until_current(home / LEDGER))
        output = run("validator", "proposal", "approve", home, number)
    assert "enacted" in output
    processes.wait_until(lambda: wait_until_current(office / LEDGER))


def trade_upgrade_and_bill(processes, office, witness, third):
    """Trade under rules 7 and later, name a witness, and invoice 30 November as confirmed."""
    processes.wait_until(lambda: wait_until_current(office / LEDGER))
    admit(office)
    run("community", "import", office, day_file(office.parent, day(29)))
    wait_for_new_trades(processes, office)
    assert Office.open(office).rules_version == 7
    adopt(processes, office, (witness, third), 1, "--rules", 8)
    assert Office.open(office).rules_version == 8
    adopt(processes, office, (witness, third), 2, "--witness", witness.name)
    processes.wait_until(lambda: read_value(witness, WITNESS_KEY, WitnessKey))
    for number, version in enumerate(range(9, NEXT), start=3):
        adopt(processes, office, (witness, third), number, "--rules", version)
    wait_for_new_trades(processes, office)
    for home in (office, witness):
        run("community", "import", home, day_file(office.parent, day(30)))
    processes.wait_until(lambda: read_phase(office, at(30, 23)) == Phase.FINAL)
    processes.wait_until(
        lambda: not list_pending_days(Office.open(office).view, MARKET, [str(day(30))])
    )
    run("community", "close", office, "2026-11")
    assert {item.member for item in issued_documents(Office.open(office))} == {"m1", "m2", "m3"}
    assert read_value(office, bill_key("m1", "2026-11"), Bill).bought_wh == 8000
    provenance = read_value(office, provenance_key("2026-11"), Provenance)
    assert provenance.days == [DayProvenance(str(day(30)), [witness.name], [])]


def test_a_trading_network_upgrades_and_older_software_stops_until_it_follows(
    tmp_path, monkeypatch
):
    monkeypatch.setattr(founding, "RULES_VERSION", 7)
    office = init(tmp_path, "auction", "--local-validators", 4, "--start", day(30), *CLOCK)
    second, third, old = sorted(locate_local_validators(office).iterdir())
    command = [sys.executable, "-m", "gridpact"]
    environment = dict(os.environ)
    monkeypatch.setenv("PYTHONPATH", str(write_next_release(tmp_path / "next")), prepend=os.pathsep)

    def propose(*arguments):
        line = [*command, "validator", "proposal", *map(str, arguments)]
        return subprocess.run(line, capture_output=True, text=True, check=True).stdout

    with closing(Processes(tmp_path)) as processes, (tmp_path / "old.log").open("w") as log:
        for folder in (office, second, third):
            processes.start(folder.name, "node", folder)
        node = subprocess.Popen([*command, "node", old], env=environment, stdout=log, stderr=log)
        try:
            trade_upgrade_and_bill(processes, office, second, third)
            propose("new", office, "--grant", "office=auditor")
            assert f"{old.name} (gridpact " in propose("new", office, "--rules", NEXT)
            processes.wait_until(
                lambda: f"proposal {UPGRADE}" in run("validator", "proposal", "list", second)
            )
            propose("approve", second, UPGRADE)
            processes.wait_until(
                lambda: "needs 1 more" in run("validator", "proposal", "list", third)
            )
            assert "enacted" in propose("approve", third, UPGRADE)
            assert node.wait(HANG_S) == 1
        finally:
            node.kill()
        last_line = (tmp_path / "old.log").read_text().splitlines()[-1]
        assert f"rules version {NEXT} is of a newer gridpact" in last_line

        processes.start("upgraded", "node", old)
        processes.stop(third.name)  # From here on, every block needs the upgraded validator.
        propose("approve", second, GRANT)
        processes.wait_until(lambda: "needs 1 more" in propose("list", old))
        assert f"proposal {GRANT} by operator: enacted" in propose("approve", old, GRANT)
