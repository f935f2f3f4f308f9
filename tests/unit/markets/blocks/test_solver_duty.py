"""The operator's solver duty in a real block market."""

import shutil
from base64 import b64decode

import pytest
from tests.support.node_runs import advance, at, count_verdicts, read_phase, read_value
from tests.support.trading_community import found
from tests.support.two_seats import STANDBY, found_stepped_consortium, sign_as

from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, MARKET, Office
from gridpact.core.model import Phase, Side, SlotState, Verdict
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.transactions import Kind, PlaceOrder
from gridpact.markets.blocks.solver import branch_and_bound
from gridpact.markets.blocks.terms import (
    NO_PARENT,
    BlockPayload,
    ProposalBody,
    Quote,
    QuotesPayload,
)
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import SigningKey, unlock_with
from gridpact.operations import roles
from gridpact.operations.overdue import read_overdue_work


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    return place_orders(found(tmp_path_factory.mktemp("blocks"), "blocks").folder)


def place_orders(folder):
    """Open a day whose first two hours have an offer, and a block that wants it."""
    advance(folder, at(0, 13))
    key = unlock_with(folder / KEY)
    members = {
        person.id: Author(person.id, SigningKey(key.open(b64decode(person.sealed_key))).sign)
        for person in read_people(folder)
    }
    order = PlaceOrder(MARKET, at(1))
    offer = QuotesPayload([Quote(Side.OFFER, 100_000, 1000)] * 2)
    block = BlockPayload(Side.BID, 250_000, [500, 500], 0, NO_PARENT)
    orders = [
        TransactionRequest(members["m2"], Kind.SLOT_QUOTES, order, offer),
        TransactionRequest(members["m1"], Kind.BLOCK_ORDER, order, block),
    ]
    assert set(send(folder / LEDGER, orders)) == {Verdict.ACCEPTED}
    return folder


@pytest.fixture
def folder(template, tmp_path):
    return shutil.copytree(template, tmp_path / "c")


def read_traded_wh(folder):
    return read_value(folder, slot_key(MARKET, at(1)), SlotState).traded_wh


def test_the_operator_proposes_the_best_blocks(folder):
    assert advance(folder, at(1)) == []
    assert read_traded_wh(folder) == 500
    assert read_overdue_work(folder) == []


def test_a_failing_solver_is_reported_and_the_day_clears_without_blocks(folder, monkeypatch):
    monkeypatch.setattr(branch_and_bound, "choose_blocks", lambda _: 1 / 0)
    failures = advance(folder, at(1) - Office.open(folder).terms.at(0).timetable.gate_s)
    assert [failure.what for failure in failures] == [
        "select the blocks of 2026-11-01: ZeroDivisionError: division by zero"
    ]
    assert advance(folder, at(1)) == []
    assert (read_phase(folder, at(1)), read_traded_wh(folder)) == (Phase.CLEARED, 0)
    overdue = [item.what for item in read_overdue_work(folder)]
    assert "check the solver: the blocks of 2026-11-01 got no valid result in time" in overdue


def test_another_validators_empty_proposal_does_not_keep_the_blocks_out(tmp_path, monkeypatch):
    folder = place_orders(found_stepped_consortium(tmp_path, "blocks"))
    with monkeypatch.context() as slow:
        slow.setattr(roles, "load", lambda _: lambda _: ())
        advance(folder, at(1) - Office.open(folder).terms.at(0).timetable.gate_s)
    empty = Kind.BLOCK_PROPOSAL, ProposalBody(MARKET, at(1), []), None
    assert sign_as(folder, STANDBY, empty) == [Verdict.ACCEPTED]
    assert advance(folder, at(1)) == []
    assert read_traded_wh(folder) == 500
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
