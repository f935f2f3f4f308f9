"""An order submitted to one validator's HTTP API is committed by the whole network."""

from __future__ import annotations

import asyncio
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path

import pytest
from litestar.testing import TestClient

from gridpact.apps.web.app import make_app
from gridpact.apps.web.sites import open_site
from gridpact.core.codec import sha256
from gridpact.core.model import Verdict
from gridpact.lab.load import validator_names
from gridpact.lab.workload import Workload
from gridpact.node import LedgerStore
from gridpact.node.devnet import Devnet

pytestmark = [pytest.mark.service, pytest.mark.slow]


MEMBERS = Workload(1, 2, validators=validator_names(4))


@pytest.fixture
def network(tmp_path: Path) -> Iterator[Devnet]:
    """Start four validators and open a slot."""
    net = Devnet.create(tmp_path / "net", MEMBERS.genesis, "pbft")
    net.start()
    asyncio.run(open_slot(net))
    yield net
    net.stop()


async def open_slot(network: Devnet) -> None:
    engine = await network.connect()
    await MEMBERS.open_market(engine, 1)
    await engine.close()


def test_an_order_at_one_validator_is_on_all_ledgers(network: Devnet) -> None:
    ((envelope, payload),) = MEMBERS.orders(1)
    site = open_site(network.homes["validator-1"])
    with TestClient(make_app(site, ["testserver.local"])) as client:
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
