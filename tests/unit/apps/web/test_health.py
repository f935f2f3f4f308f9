"""`/health` of a trading community, which monitoring systems poll without signing in."""

import asyncio

import pytest
from litestar.datastructures import State
from litestar.testing import create_test_client
from tests.support.node_runs import advance, at
from tests.support.trading_community import found

from gridpact.apps.web.health import health_route
from gridpact.community.office import KEY, LEDGER, OFFICE
from gridpact.core.model import Verdict
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node.client.submission import open_embedded
from gridpact.node.client.submitter import Author, Submitter, TransactionRequest
from gridpact.node.signer.keyfile import unlock_with
from gridpact.operations.duty import OverdueWork
from gridpact.operations.overdue import save_failures
from gridpact.operations.service import NodeService


@pytest.fixture
def folder(tmp_path):
    """A community whose duties are done until 6 o'clock on its first day."""
    folder = found(tmp_path, "auction", "--term", "wait=1d").folder
    advance(folder, at(1, 6))
    return folder


def get_health(folder):
    part = health_route(NodeService(folder))
    with create_test_client(part.handlers, state=State(part.state)) as client:
        response = client.get("/health")
    return response.status_code, response.json()


def pass_time_without_duties(folder, until_s):
    """Commit one block at a later time, because a stepped clock shows the last block's time."""

    async def commit():
        engine = await open_embedded(folder / LEDGER)
        try:
            engine.jump_to(until_s)
            office = Author(OFFICE, unlock_with(folder / KEY).sign)
            barrier = TransactionRequest(office, Kind.BARRIER, Barrier(0), None)
            [outcome] = await Submitter(engine).submit([barrier])
            assert outcome.verdict == Verdict.ACCEPTED
        finally:
            await engine.close()

    asyncio.run(commit())


def test_the_status_is_503_until_the_operator_has_caught_up(folder):
    assert get_health(folder) == (200, {"ok": True, "overdue": []})
    gate_s = at(1, 7) - 15 * 60
    pass_time_without_duties(folder, gate_s + 60)
    overdue = [
        {"what": what, "since_s": gate_s, "responsible": "operator"}
        for what in ("clear slots of 2026-11-01", "close the gate for 2026-11-01")
    ]
    assert get_health(folder) == (503, {"ok": False, "overdue": overdue})
    advance(folder, gate_s + 60)
    assert get_health(folder) == (200, {"ok": True, "overdue": []})


def test_late_readings_are_listed_with_status_200(folder):
    advance(folder, at(2, 18))
    what = "import the readings of 2026-11-01"
    work = {"what": what, "since_s": at(2, 12), "responsible": "office"}
    assert get_health(folder) == (200, {"ok": True, "overdue": [work]})


@pytest.mark.parametrize(("responsible", "status"), [("price authority", 503), ("m1", 200)])
def test_a_failure_is_listed_without_its_details(folder, responsible, status):
    save_failures(folder, [OverdueWork("tariffs: OSError: /home/ada/secret", at(1), responsible)])
    work = {"what": "tariffs", "since_s": at(1), "responsible": responsible}
    assert get_health(folder) == (status, {"ok": status == 200, "overdue": [work]})


def test_a_ledger_that_cannot_be_read_gives_503(folder):
    (folder / LEDGER).rename(folder / "moved")
    status, health = get_health(folder)
    assert (status, [item["what"] for item in health["overdue"]]) == (503, ["read the ledger"])
