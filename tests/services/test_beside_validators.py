"""An order submitted to one validator's HTTP API is committed by the whole network."""

import asyncio
import time
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.support.site_client import connect
from tests.support.waiting import HANG_S
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.sites.folder import open_site
from gridpact.core.codec import sha256
from gridpact.core.model import Verdict
from gridpact.lab.load import validator_names
from gridpact.lab.workload import Workload
from gridpact.node import LedgerStore
from gridpact.node.devnet import Devnet


@pytest.fixture
def members() -> Workload:
    return Workload(1, 2, validators=validator_names(4))


@pytest.fixture
def network(tmp_path: Path, members: Workload) -> Iterator[Devnet]:
    """Start four validators and open a slot."""
    net = Devnet.create(tmp_path / "net", members.genesis, "pbft")
    net.start()
    asyncio.run(open_slot(net, members))
    yield net
    net.stop()


async def open_slot(network: Devnet, members: Workload) -> None:
    engine = await network.connect()
    await members.open_market(engine, 1)
    await engine.close()


def test_an_order_at_one_validator_is_on_all_ledgers(network: Devnet, members: Workload) -> None:
    ((envelope, payload),) = members.orders(1)
    site = open_site(network.homes["validator-1"])
    with connect(site) as client:
        order = {"envelope": b64encode(envelope).decode(), "payload": b64encode(payload).decode()}
        response = client.post("/api/ledger/transactions", json={"transactions": [order]})
    site.accounts.close()
    assert response.json()["outcomes"][0]["verdict"] == "accepted"
    asyncio.run(network.until_equal())
    for name in network.homes:
        store = LedgerStore.open(network.ledger(name), writable=False)
        stored = store.find_transaction(sha256(envelope))
        store.close()
        assert stored is not None, name
        assert stored[1].verdict == Verdict.ACCEPTED


def test_the_ledger_page_follows_validators_that_stop(network: Devnet) -> None:
    site = open_site(network.homes["validator-1"])
    with connect(site) as client:

        def wait_for(state: str) -> str:
            deadline = time.monotonic() + HANG_S
            while f'data-ledger-state="{state}"' not in (page := client.get("/network")).text:
                assert time.monotonic() < deadline, words_of(page)
            return page.text

        assert wait_for("well").count('data-state="online"') == 4
        network.kill("validator-3")
        page = wait_for("degraded")
        assert 'data-validator="validator-3" data-state="offline"' in page
        assert "127.0.0.1" not in page
        network.kill("validator-4")
        wait_for("waiting")
        network.kill("validator-1")
        assert wait_for("stopped").count('data-state="unknown"') == 4
    site.accounts.close()
