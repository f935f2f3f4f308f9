"""Blocks in words, their signers, and the days' readings on the ledger's page."""

import re
from unittest.mock import Mock

import pytest
from tests.support.electing_community import MEMBERS, report
from tests.support.node_runs import advance, at
from tests.support.trading_community import admit, day, init
from tests.unit.apps.web.member.member_client import browse

from gridpact.apps.web.data.validators import read_signers
from gridpact.apps.web.network import page, topics
from gridpact.apps.web.network.readings import read_reading_days
from gridpact.apps.web.network.topics import Subject, read_topic
from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, LEDGER
from gridpact.community.views.governance.anchoring import AnchorStatus, Contact
from gridpact.consensus.pbft.certificates import proof_bytes
from gridpact.consensus.pbft.messages import Certificate, Proof
from gridpact.consensus.sdbft.certificates import certificate_bytes
from gridpact.core.model import SlotState
from gridpact.ledger.rules.keys import slot_key
from gridpact.node.signer.keyfile import unlock
from gridpact.node.verification.anchor_history import AnchoredBlock
from gridpact.operations.view import read_ledger


@pytest.fixture(scope="module")
def market(tmp_path_factory):
    """Two buyers and three sellers at noon of their second day; the first day is imported."""
    folder = init(tmp_path_factory.mktemp("ledger"))
    admit(folder, MEMBERS)
    agents = office_agents(folder, unlock(folder / KEY))
    advance(folder, at(2, 1), agents)
    report(folder, 1)
    advance(folder, at(2, 12), agents)
    return folder


def list_topics(folder, subject, *, shows_everything):
    with read_ledger(folder / LEDGER) as view:
        heights = [h for h in range(1, view.store.height() + 1) if view.store.transactions(h)]
        found = [read_topic(view, h, shows_everything=shows_everything) for h in heights]
    return [topic for topic in found if topic.subject is subject]


def test_few_members_are_neither_counted_nor_priced_in_public(market, monkeypatch):
    def count_orders(**rule):
        return max(topic.transactions for topic in list_topics(market, Subject.ORDERS, **rule))

    assert count_orders(shows_everything=False) >= 5
    monkeypatch.setattr("gridpact.apps.web.market.privacy.MEMBERS_MIN", 6)
    assert count_orders(shows_everything=False) == 0 < count_orders(shows_everything=True)
    clearings = list_topics(market, Subject.CLEARING, shows_everything=False)
    assert {topic.price_micro_per_kwh for topic in clearings} == {None}


def test_a_clearing_has_the_mean_price_of_its_slot(market, monkeypatch):
    clearings = list_topics(market, Subject.CLEARING, shows_everything=True)
    topic = [topic for topic in clearings if topic.price_micro_per_kwh][-1]
    with read_ledger(market / LEDGER) as view:
        slot = view.get(slot_key(view.genesis.markets[0].market, topic.times[0]), SlotState)
    assert topic.price_micro_per_kwh == slot.turnover_nano // slot.traded_wh
    monkeypatch.setattr("gridpact.apps.web.market.auction.MEMBERS_MIN", 1)
    public = topic._replace(transactions=0)
    assert public in list_topics(market, Subject.CLEARING, shows_everything=False)
    monkeypatch.setattr(topics, "MARGINAL_PRICING", ("auction",))
    assert public not in list_topics(market, Subject.CLEARING, shows_everything=False)


@pytest.mark.parametrize("is_demo", [True, False])
def test_the_page_skips_routine_blocks_and_shows_prices_only_in_the_demo(market, is_demo):
    with browse(market, is_demo=is_demo) as client:
        text = client.get("/network").text
    heights = [int(height) for height in re.findall(r'data-block="(\d+)"', text)]
    assert heights == sorted(set(heights), reverse=True)
    assert heights[0] - heights[-1] >= len(heights) == 5
    with read_ledger(market / LEDGER) as view:
        shown = {read_topic(view, height, shows_everything=True).subject for height in heights}
    assert Subject.ROUTINE not in shown
    assert ("ct/kWh" in text) == is_demo


def test_the_days_of_a_market_show_their_progress(market):
    with read_ledger(market / LEDGER) as view:
        readings = read_reading_days(view, day(2))
    assert readings.days == {day(1): "recorded", day(2): "waiting"}
    assert (readings.latest, readings.is_from_meters) == (day(1), False)


def test_the_days_of_a_sharing_community_end_after_its_last_import(visitor):
    days = re.findall(r'data-day="(.*?)" data-state="(\w+)"', visitor.get("/network").text)
    assert days[-2:] == [("2026-12-01", "closed"), ("2026-12-02", "waiting")]
    assert len(days) == 7


def test_signers_come_from_the_stored_proof():
    certificate = Certificate(0, 1, bytes(32), b"x", "a", [("a", b"1"), ("c", b"2")])
    pbft = proof_bytes(Proof(certificate, []))
    sdbft = certificate_bytes(Mock(height=1, turn=0, approvals=[("b", b"1")]), bytes(32))
    for proof, signers in ((pbft, {"a", "c"}), (sdbft, {"b"}), (b"", set())):
        assert read_signers(Mock(**{"decision_proof.return_value": proof}), 1) == signers


def test_the_anchor_appears_only_with_a_parent_chain(market, monkeypatch):
    anchor = AnchorStatus(Contact("parent"), "behind", 30, AnchoredBlock(20, bytes(32), 0, 0))
    with browse(market) as client:
        assert 'id="anchor"' not in client.get("/network").text
        monkeypatch.setattr(page, "_read_anchor", lambda _: anchor)
        text = client.get("/network").text
        assert 'id="anchor" data-state="behind"' in text
        anchor.state = "diverged"
        assert client.get("/network").text.count('role="alert"') == text.count('role="alert"') + 1
