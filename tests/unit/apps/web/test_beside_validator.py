"""A validator's web app while the validator is running, unreachable or without a quorum."""

import asyncio
import re
from base64 import b64encode
from collections.abc import Iterator, Sequence
from pathlib import Path

import pytest
from litestar.testing import TestClient
from tests.support.site_client import connect
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.conftest import PASSWORD
from tests.unit.apps.web.office_client import words_of
from typer.testing import CliRunner

from gridpact import verify_bill
from gridpact.apps.cli import app as cli
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.data import engine as timely
from gridpact.core.model import Phase
from gridpact.lab.workload import Signed, Workload, send
from gridpact.node import EmbeddedEngine, LedgerStore
from gridpact.node.rpc import LocalApi, NodeStatus, rpc_socket_path
from gridpact.node.runtime.ports import free_ports


class Validator:
    """A ledger behind a socket, whose other validators can go away: then nothing is decided."""

    def __init__(self, engine: EmbeddedEngine) -> None:
        self.engine, self.quorum = engine, asyncio.Event()
        self.quorum.set()
        self.genesis_hash = engine.genesis_hash
        self.rpc_server = LocalApi(self, self.status)

    def status(self, number: int) -> NodeStatus:
        chain = self.genesis_hash
        return NodeStatus(number, "validator-1", "embedded", chain, 0, b"", b"", "", 0, 0)

    async def submit(self, envelope: bytes, payload: bytes):
        return await self.engine.submit(envelope, payload)

    async def receipts(self, ids: Sequence[bytes]):
        await self.quorum.wait()
        return await self.engine.receipts(ids)

    async def values(self, keys: Sequence[str]):
        return await self.engine.values(keys)

    async def query(self, key: str):
        return await self.engine.query(key)


@pytest.fixture
def members(tmp_path) -> Workload:
    """Two members on a ledger with an open slot."""
    market = Workload(1, 2, chain="two-valleys")

    async def begin() -> None:
        engine = await EmbeddedEngine.create(tmp_path / "ledger", market.genesis)
        await market.open_market(engine, 1)
        await engine.close()

    asyncio.run(begin())
    return market


@pytest.fixture
def client(members: Workload, tmp_path: Path) -> Iterator[TestClient]:
    site = open_site(tmp_path)
    with connect(site) as browser:
        browser.headers["accept-language"] = "en"
        yield browser
    site.accounts.close()


@pytest.fixture
def validator(client: TestClient, tmp_path: Path) -> Iterator[Validator]:
    """One that runs in the loop of the pages."""

    async def start() -> Validator:
        store = LedgerStore.open(tmp_path / "ledger")
        running = Validator(await EmbeddedEngine.start(store))
        await running.rpc_server.start(rpc_socket_path(tmp_path))
        return running

    async def stop() -> None:
        await running.rpc_server.close()
        await running.engine.close()

    running = client.blocking_portal.call(start)
    yield running
    client.blocking_portal.call(stop)


def hand_in(client: TestClient, signed: Sequence[Signed]):
    sent = [
        {"envelope": b64encode(envelope).decode(), "payload": b64encode(payload).decode()}
        for envelope, payload in signed
    ]
    return client.post("/api/ledger/transactions", json={"transactions": sent})


def verdicts(answer) -> list[str]:
    assert answer.status_code == 200, answer.text
    return [outcome["verdict"] for outcome in answer.json()["outcomes"]]


def reason(answer) -> str:
    assert answer.status_code == 503
    (problem,) = answer.json()["problems"]
    return problem["message"]


def test_signed_orders_reach_the_ledger(client, validator, members):
    assert "two-valleys" in client.get("/").text
    assert verdicts(hand_in(client, members.orders(3))) == ["accepted"] * 3
    assert "Block height 3" in words_of(client.get("/network"))


def test_an_unreachable_validator_is_reported_at_once(client, members):
    assert "is not running" in reason(hand_in(client, members.orders(1)))
    assert client.post("/api/ledger/values", json={"keys": ["clock"]}).json()["values"] != [None]
    assert "Block height 2" in words_of(client.get("/network"))


def test_without_a_quorum_requests_time_out_and_nothing_is_lost(
    client, validator, members, monkeypatch
):
    orders = members.orders(2)
    validator.quorum.clear()
    with monkeypatch.context() as impatient:
        impatient.setattr(timely, "PATIENCE_S", 0.0)
        assert "too few validators" in reason(hand_in(client, orders))
    client.blocking_portal.call(validator.quorum.set)
    assert verdicts(hand_in(client, orders)) == ["accepted"] * 2


def test_another_transaction_with_a_used_nonce_is_rejected(client, validator, members):
    (order,) = members.orders(1)
    assert verdicts(hand_in(client, [order])) == ["accepted"]
    members.wallet.resume(members.members[0], members.wallet.next_nonce(members.members[0]) - 2)
    assert verdicts(hand_in(client, members.orders(2)[1:])) == ["nonce_used"]


def test_visitors_see_the_last_day(client, validator, members):
    client.blocking_portal.call(send, validator.engine, members.orders(8))
    assert "No trades yet" in client.get("/").text
    for phase in (Phase.CLOSED, Phase.CLEARED):
        client.blocking_portal.call(send, validator.engine, [members.move(phase, 0)])
    page = client.get("/").text
    (slot,) = client.blocking_portal.call(validator.engine.values, ["slot/m/1735689600"])
    assert slot.traded_wh > 0
    assert f"traded <em>{slot.traded_wh / 1000:.1f}\N{NO-BREAK SPACE}kWh" in page
    assert "Contracts, not readings" in page


def test_auditors_are_invited_and_replay_the_ledger(client, tmp_path):
    (tmp_path / "node.json").write_text("{}")
    command = ["invite", str(tmp_path), "anna@example.org", "--role", "auditor"]
    token = CliRunner().invoke(cli, ["community", *command]).stdout.split("/")[-1].strip()
    answer = client.post(f"/invitation/{token}", data={"password": PASSWORD})
    assert answer.url.path == "/record"
    page = client.post("/record/replay")
    while "refresh" in page.headers:
        page = client.get("/record")
    assert "checked 2 blocks" in page.text


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["member-000"], "did you mean 'member-0001'?"),
        (["operator"], "no member on this ledger"),
        (["member-0000", "--role", "auditor"], "is not an e-mail address"),
        (["anna", "--role", "office"], "which this validator lacks"),
    ],
)
def test_nobody_else_is_invited(members, tmp_path, options, message):
    (tmp_path / "node.json").write_text("{}")
    error = CliRunner().invoke(cli, ["community", "invite", str(tmp_path), *options]).exception
    assert message in str(error)


def test_a_member_checks_its_bill_against_the_code_of_another_validator(
    client, validator, members, tmp_path
):
    def on_ledger(*signed: Signed) -> None:
        assert set(client.blocking_portal.call(send, validator.engine, signed)) == {0}

    on_ledger(*members.orders(8))
    for phase in (Phase.CLOSED, Phase.CLEARED, Phase.DELIVERED):
        on_ledger(members.move(phase, 0))
    on_ledger(*members.readings(0))
    for phase in (Phase.METERED, Phase.SETTLED):
        on_ledger(members.move(phase, 0))
    (tmp_path / "node.json").write_text("{}")
    said = CliRunner().invoke(cli, ["community", "invite", str(tmp_path), "member-0000"]).stdout
    token = said.split("/")[-1].strip()
    page = client.post(f"/invitation/{token}", data={"password": PASSWORD})
    assert page.url.path == "/me"
    assert "1\N{NO-BREAK SPACE}January 2025" in page.text
    answer = client.get("/documents/2025-01-01.proof")
    (code,) = re.findall(r"<code>(\w{64})</code>", client.get("/network").text)
    proved = verify_bill(answer.content, code)
    assert proved.key == "bill/member-0000/2025-01-01"
    assert f"-block-{proved.height}.proof" in answer.headers["content-disposition"]
    for name in ("2025-01-02.proof", "2025-01-01-corrected.proof", "2025-01-01", ".proof"):
        assert client.get(f"/documents/{name}").status_code == 404
    assert client.get("/record").status_code == 403


def test_an_office_with_a_retired_validator_is_served(tmp_path, monkeypatch):
    served, folder = [], tmp_path / "c"
    monkeypatch.setattr("gridpact.apps.cli.serve._limit_heaps", lambda: None)
    monkeypatch.setattr(
        "gridpact.apps.web.server.serve", lambda site, *_, **__: served.append(site)
    )
    assert call("community", "init", folder, "--name", "C", "--unsealed").code == 0
    (folder / "retired-operator").mkdir()
    (folder / "retired-operator/node.json").write_text("{}")
    (port,) = free_ports("127.0.0.1", 1)
    assert call("serve", folder, "--port", port).code == 0
    assert [site.name for site in served] == ["C"]


@pytest.mark.parametrize(
    ("folder", "message"),
    [("", "holds several validators"), ("val-1", "start its validator first")],
)
def test_a_folder_that_cannot_be_served_is_rejected(tmp_path, folder, message):
    for home in ("val-1", "val-1/retired-val-0"):
        (tmp_path / home).mkdir()
        (tmp_path / home / "node.json").write_text("{}")
    before = sorted(tmp_path.rglob("*"))
    (port,) = free_ports("127.0.0.1", 1)
    done = call("serve", tmp_path / folder, "--port", port)
    assert (done.code, message in done.err) == (2, True)
    assert sorted(tmp_path.rglob("*")) == before
