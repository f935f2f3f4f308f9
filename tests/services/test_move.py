"""The released sharing community moves to an auction on four validators, and bills October."""

import json
from contextlib import closing
from datetime import date

from tests.released.community import OWN_PLANT, run
from tests.released.recordings import PASSPHRASE, copy_private, unpack_recording
from tests.support.moved_october import RELEASED, check_october, read_expected
from tests.support.running_community import Processes

from gridpact.community import clock
from gridpact.community.members.directory import read_people
from gridpact.community.members.terms import point_id
from gridpact.community.office import Office
from gridpact.community.trading.market_days import list_unbilled_days
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening

FIRST_DAY, LAST_DAY = date(2024, 10, 30), date(2024, 10, 31)


def test_a_released_community_bills_its_next_month_on_validators(tmp_path, monkeypatch):
    monkeypatch.setenv("GRIDPACT_PASSPHRASE", PASSPHRASE)
    parent = copy_private(unpack_recording(RELEASED), tmp_path / "c")
    folder = parent / "moved"
    market = (
        "--market",
        "auction",
        "--start",
        FIRST_DAY,
        "--slot-minutes",
        60,
        "--term",
        "wait=1h",
    )
    move = ("community", "move", "sonnfeld", *market, "--local-validators", 4)
    move += ("--rehearsal", 2400, "--copy", folder)
    assert "once the validators run" in run(parent, *move)
    partners = sorted(parent.glob("moved-validators/*"))
    with closing(Processes(tmp_path)) as processes:
        for home in (folder, *partners):
            processes.start(home.name, "node", home)
        processes.wait_until(lambda: is_listening(rpc_socket_path(folder)))
        assert "the move is finished" in run(parent, *move)
        processes.wait_until(lambda: LAST_DAY in list_unbilled_days(Office.open(folder)))
        assert clock.today(Office.open(folder)) > LAST_DAY
        run(parent, "community", "import", folder, "corrected.csv", "october.csv", *OWN_PLANT)
        run(parent, "community", "close", folder, "2024-10")
    check_october(folder, FIRST_DAY)
    numbers = [point_id(held.point) for p in read_people(folder) for held in p.member.holdings]
    files = [path for path in partners[0].rglob("*") if path.is_file()]
    content = b"".join(path.read_bytes() for path in (*files, *tmp_path.glob("*.log"))).lower()
    assert numbers
    assert [number for number in numbers if number.encode() in content] == []
    run(parent, "ledger", "audit", folder, "--root", read_expected("check_code"))
    report = json.loads(run(parent, "ledger", "audit", partners[0], "--json"))
    assert report["predecessors"][0]["height"] is None
