"""Members who hold their own keys take the steps of a contract through the HTTP API."""

from base64 import b64encode
from contextlib import closing
from dataclasses import replace
from datetime import UTC, date, datetime
from types import SimpleNamespace

import httpx
import pytest
from msgspec import structs
from tests.support import contract_market
from tests.support.served_site import serving
from tests.unit.apps.web.member.member_client import browse

from gridpact import MemberClient
from gridpact.apps.client.contracts import STEP_PATH
from gridpact.apps.sites.folder import open_site
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.keys import replace_member_key
from gridpact.community.office import KEY, MARKET, Office
from gridpact.core.errors import GridpactError, InputError
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.supply.types import EndNotice, SupplyStep
from gridpact.node.signer.keyfile import new_key, unlock
from gridpact.node.transactions.signing import Author, TransactionRequest, sign_transaction

NOW = datetime(2026, 10, 20, 10, tzinfo=UTC)
FIRST = date(2026, 11, 1)


@pytest.fixture(scope="module")
def market(tmp_path_factory):
    """Rosa (m1) and Ada (m2) hold their own keys. Ben (m3) has the contract m1.1."""
    parent = tmp_path_factory.mktemp("own-keys")
    office = contract_market.new_market(parent)
    contract_market.sign_contract(office, "Ben", 50, 10)
    key = unlock(office.folder / KEY)
    for member in ("m1", "m2"):
        replace_member_key(office, member, new_key(parent / member, None), key)
    site = replace(open_site(office.folder, key), now_s=lambda: int(NOW.timestamp()))
    with closing(site.accounts), serving(site) as server:
        rosa, ada = (MemberClient(server.address, name, parent / name) for name in ("m1", "m2"))
        yield SimpleNamespace(office=office, address=server.address, rosa=rosa, ada=ada)


def get_contracts(market):
    return list_contracts(Office.open(market.office.folder))


def test_members_take_every_step_with_their_own_keys(market):
    rosa, ada = market.rosa, market.ada
    rosa.withdraw_offer(rosa.offer_share(500_000, 0, FIRST, notice_days=14))
    rosa.offer_share(250_000, 120_000, FIRST, notice_days=14, buyer="m2")
    (offer,) = ada.fetch_contracts().offers
    with pytest.raises(InputError, match="differs from the office's database"):
        ada.accept_offer(structs.replace(offer, price_micro_per_kwh=1), FIRST)
    contract = ada.accept_offer(offer, FIRST)
    with pytest.raises(InputError, match="control characters"):
        rosa.change_price(contract, 110_000, date(2026, 11, 4), reason="\x1b[2J")
    assert rosa.change_price(
        contract, 110_000, date(2026, 11, 4), reason="Viel Sonne"
    ).new_prices == {"2026-11-04": 110_000}
    assert ada.end_contract(contract, FIRST, by_agreement=True).requested_last_day == FIRST
    assert rosa.end_contract(contract, FIRST, by_agreement=True).last_day == FIRST
    assert [(own.id, own.last_day) for own in ada.fetch_contracts().own] == [("m1.3", FIRST)]


def test_the_checks_of_the_web_app_apply(market):
    rosa, before = market.rosa, get_contracts(market)
    contract = rosa.fetch_contracts().own[0]
    for step, error in (
        (lambda: rosa.offer_share(500_001, 0, date(2027, 1, 1), notice_days=0), "only 50 %"),
        (lambda: rosa.offer_share(0, 1, FIRST, notice_days=0), "not allowed"),
        (lambda: rosa.offer_share(1, 1, FIRST, notice_days=0, buyer="m9"), "not the ledger id"),
        (lambda: rosa.end_contract(contract, FIRST), "notice period"),
        (lambda: market.ada.end_contract(contract, date(2027, 1, 1)), "neither yours"),
    ):
        with pytest.raises(InputError, match=error):
            step()
    with pytest.raises(GridpactError, match="not signed with the key"):
        MemberClient(market.address, "m3", market.office.folder.parent / "m2").fetch_contracts()
    assert get_contracts(market) == before


@pytest.mark.parametrize(
    ("key_of", "day", "nonce_step", "kind", "error"),
    [
        ("m1", "2026-10-19", 1, Kind.END_SUPPLY, "today's date, 2026-10-20"),
        ("m1", "2026-10-20", 0, Kind.END_SUPPLY, "the nonce is"),
        ("m2", "2026-10-20", 1, Kind.END_SUPPLY, "not signed with the key of m1"),
        ("m1", "2026-10-20", 1, Kind.ORDER, "not a step on a supply contract"),
    ],
)
def test_only_an_authentic_step_of_today_is_taken(market, key_of, day, nonce_step, kind, error):
    before, key = get_contracts(market), unlock(market.office.folder.parent / key_of)
    notice = EndNotice(day, "m1", 1, "2026-12-31", 0)
    written = TransactionRequest(Author("m1", key.sign), kind, SupplyStep(MARKET), notice)
    nonce = market.rosa.fetch_contracts().nonce + nonce_step
    signed = map(b64encode, sign_transaction(market.office.genesis_hash, written, nonce))
    body = dict(zip(("envelope", "payload"), map(bytes.decode, signed), strict=True))
    response = httpx.post(market.address + STEP_PATH, json=body)
    assert (response.status_code, error in response.text) == (422, True)
    assert get_contracts(market) == before


def test_the_pages_tell_such_a_member_how_to_sign(market):
    with browse(market.office.folder, "m1", today=NOW.date()) as client:
        page = client.get("/me/contracts/m1.1").text
    assert "gridpact.MemberClient" in page
    assert "/end" not in page
