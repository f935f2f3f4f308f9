"""The lookup of blocks and transactions."""

import pytest
from tests.unit.apps.web.conftest import sign_in
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.web.network import lookup
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.kernel.check_code import code_of
from gridpact.operations.view import read_ledger


@pytest.fixture
def store(folder):
    with read_ledger(folder / "ledger") as view:
        yield view.store


def search(client, query):
    return client.get("/network/search", params={"q": query})


def test_every_block_is_found_by_its_number_and_by_its_hash(visitor, store):
    for height in range(1, store.height() + 1):
        block_hash = record_hash(store.record(height)).hex()
        codes = [code_of(bytes.fromhex(block_hash)).replace(" ", gap) for gap in " -\N{EN DASH}"]
        numbers = f" {height} ", f"Block {height}", f"#{height}"
        for query in (*numbers, *codes, block_hash, block_hash[:9].upper()):
            page = search(visitor, query)
            assert page.url.path == f"/network/blocks/{height}"
            assert block_hash in page.text


def test_a_transaction_is_found_by_the_start_of_its_id(visitor, store):
    transaction = store.transactions(2)[0].id.hex()
    page = search(visitor, transaction[:11])
    assert page.url.path == f"/network/transactions/{transaction}"
    assert "Accepted Block 2" in words_of(page)


@pytest.mark.parametrize("query", ["", "abc", "f" * 64, "f" * 65, "99", "1,000", "-1", "<b>", "٣"])
def test_a_search_without_a_match_is_explained(visitor, query):
    page = search(visitor, query)
    assert page.status_code == 404
    assert "at least the first 8" in page.text or "Its latest block is 4." in page.text
    assert "<b>”" not in page.text


@pytest.mark.parametrize("height", [0, 5, 2**70])
def test_a_block_outside_the_ledger_does_not_exist(visitor, height):
    assert visitor.get(f"/network/blocks/{height}").status_code == 404


def test_only_auditors_and_the_office_see_senders(ada, store):
    transaction = store.transactions(2)[0].id.hex()
    paths = ("/network/blocks/2", f"/network/transactions/{transaction}")
    assert not any("Sender" in ada.get(path).text for path in paths)
    assert transaction not in ada.get(paths[0]).text
    sign_in(ada, "office")
    assert all("Sender" in ada.get(path).text for path in paths)


def test_pages_list_every_block_and_transaction_once(visitor, store, monkeypatch):
    monkeypatch.setattr(lookup, "BLOCKS_PER_PAGE", 3)
    assert 'href="?last=1"' in visitor.get("/network/blocks").text
    oldest = visitor.get("/network/blocks?last=1").text
    assert ('blocks/1"' in oldest, 'blocks/2"' in oldest) == (True, False)
    monkeypatch.setattr(lookup, "TRANSACTIONS_PER_PAGE", 60)
    sign_in(visitor, "office")
    text = "".join(visitor.get(f"/network/blocks/2?start={start}").text for start in (0, 60))
    assert {text.count(stored.id.hex()) for stored in store.transactions(2)} == {1}
