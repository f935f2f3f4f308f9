"""Making and deciding proposals in the web app."""

import re
import shutil
from html import unescape
from urllib.parse import urlsplit

import pytest
from tests.support.consortium import approve_by_partners, found_consortium, key_of
from tests.support.site_client import connect
from tests.support.trading_community import admit, day, run
from tests.unit.apps.web.office_client import clicking, ended, press, words_of

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.office.task_board import TaskBoard
from gridpact.community.actions import founding
from gridpact.community.governance import rules_warnings
from gridpact.community.office import KEY
from gridpact.ledger.accounts.erasures import NameErasure
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.kinds import Kind
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import SigningKey, unlock_with
from gridpact.operations.doctor import rules_support

NEW = "/network/proposals/new"


@pytest.fixture
def folder(tmp_path):
    return found_consortium(tmp_path)


def test_the_office_casts_the_deciding_vote_on_the_network_page(folder):
    options = ("--term", "network_fee=4", "--from", day(9), "--reason", "<b>Cheaper</b>")
    run("validator", "proposal", "new", folder, *options, "--key", key_of(folder, 2))
    run("validator", "proposal", "approve", folder, 1, "--key", key_of(folder, 3))
    with clicking(folder) as client:
        assert "Proposal 1 needs your vote" in words_of(client.get("/office"))
        assert "proposal 1 by validator-2 needs your vote" in run("community", "status", folder)
        page = client.get("/network")
        assert "Needs your vote Change the network fee from 5 ct/kWh to 4 ct/kWh" in words_of(page)
        assert "&lt;b&gt;Cheaper" in page.text
        session = client.cookies.pop("session")
        assert ">Approve</b" not in client.get("/network/proposals").text
        client.cookies["session"] = session
        assert "Proposal 1 In effect" in words_of(press(client, page, "Approve"))
        assert "takes no more votes" in words_of(press(client, page, "Reject"))
        assert "needs your vote" not in words_of(client.get("/office"))
    assert "network_fee=4" in run("community", "terms", folder)


def test_a_partner_votes_from_its_own_folder(folder):
    run("validator", "proposal", "new", folder, "--grant", "validator-3=issuer")
    assert "needs your vote" not in run("community", "status", folder)
    home = key_of(folder, 2).parent
    link = run("community", "invite", home, "anna@example.org", "--role", "office").split()[-1]
    (home / "node.json").unlink()
    shutil.copytree(folder / "ledger", home / "ledger")
    assert "network_fee=5" in run("community", "terms", home)
    site = open_site(home)
    with connect(site) as client:
        page = client.post(urlsplit(link).path, data={"password": "a long enough password"})
        assert (page.url.path, site.name) == ("/network", "validator-2")
        assert len(TaskBoard(site.folder).list_tasks(0)["/network"]) == 1
        assert "validator-2 (you) Approved" in words_of(press(client, page, "Approve"))
    site.accounts.close()


def test_a_form_keeps_wrong_input_and_a_proposer_can_withdraw(folder):
    form = {"kind": "terms", "retail": "30,5", "start": "2020-01-01", "reason": "Lower"}
    with clicking(folder) as client:
        assert "Admit a validator" not in client.get(NEW).text  # this engine cannot
        page = client.post(NEW, data=form)
        assert "has already opened or precedes the market" in words_of(page)
        assert 'value="30,5"' in page.text
        page = client.post(NEW, data=form | {"start": str(day(9))})
        assert "Change the retail price from 32 ct/kWh to 30.5 ct/kWh" in words_of(page)
        assert "Proposal 1 Withdrawn" in words_of(press(client, page, "Withdraw"))
        role = {"kind": "role", "party": "validator-3", "role": "issuer", "change": "grant"}
        assert "Give validator-3 the role issuer" in words_of(client.post(NEW, data=role))


def test_the_form_proposes_a_limit_a_deputy_and_the_hand_over(folder):
    key = SigningKey(b"d" * 32).public.hex()
    deputy = {"kind": "deputy", "step": "name", "deputy": "validator-2"}
    with clicking(folder) as client:
        assert 'aria-invalid="true"' in client.post(NEW, data={"kind": "limit", "limit": "x"}).text
        assert "99.50" in words_of(client.post(NEW, data={"kind": "limit", "limit": "99,5"}))
        assert 'aria-invalid="true"' in client.post(NEW, data=deputy | {"key": "12"}).text
        client.post(NEW, data=deputy | {"key": key})
        approve_by_partners(folder, 2)
        assert "The deputy is validator-2" in words_of(client.get("/network/proposals"))
        page = client.post(NEW, data={"kind": "deputy", "step": "hand-over"})
        assert "Hand the office to the deputy validator-2" in words_of(page)


def test_saving_the_market_terms_makes_a_proposal(folder):
    path = "/office/settings/market"
    with clicking(folder) as client:
        fields = re.findall(
            r'<input[^>]* name="([^"]*)"[^>]* value="([^"]*)"', client.get(path).text
        )
        form = {name: unescape(text) for name, text in fields} | {"readings": "files"}
        form["retail"] = "31"
        assert "leaves the validators time" in words_of(client.post(path, data=form))
        page = ended(client, client.post(path, data=form | {"since": str(day(9))}))
        assert "must now approve proposal 1" in page.text
    assert "Change the retail price from 32 ct/kWh to 31 ct/kWh" in run(
        "validator", "proposal", "list", folder
    )


def test_the_office_sees_which_validators_have_confirmed_an_erasure(folder):
    admit(folder)
    run("community", "forget", folder, "Ben Kern", "--accept", "erasure_final")
    for name, key, kind in (
        ("office", folder / KEY, Kind.REQUEST_ERASURE),
        ("validator-2", key_of(folder, 2), Kind.CONFIRM_ERASURE),
    ):
        author = Author(name, unlock_with(key).sign)
        assert send(
            folder / "ledger", [TransactionRequest(author, kind, NameErasure("m3"), None)]
        ) == [0]
    with clicking(folder) as client:
        assert "copies at operator, validator-2" in words_of(client.get("/office/members/m1/erase"))
        text = "Confirmed by validator-2. Waiting for operator, validator-3, validator-4."
        assert text in words_of(client.get("/network/details"))
        client.cookies.pop("session")
        assert "Erased members" not in words_of(client.get("/network/details"))


def test_the_pages_name_the_validators_that_lack_new_rules(tmp_path, monkeypatch):
    def report(*, has_quorum):
        support = rules_support.RulesSupport(RULES_VERSION, {"elder": "0.4.9"}, [], has_quorum)
        for module in (rules_support, rules_warnings):
            monkeypatch.setattr(module, "survey_rules", lambda *_: support)

    monkeypatch.setattr(founding, "RULES_VERSION", RULES_VERSION - 1)
    monkeypatch.setattr(rules_support, "_find_trusted_leader", lambda _: "")
    with clicking(found_consortium(tmp_path)) as client:
        report(has_quorum=False)
        form = client.get(f"{NEW}?kind=rules")
        assert "elder" in form.text
        assert "elder" in press(client, form, "Propose").text
        assert "No proposals yet" in client.get("/network/proposals").text
        report(has_quorum=True)
        page = press(client, client.get(f"{NEW}?kind=rules"), "Propose")
        assert page.url.path == "/network/proposals"
        assert "elder" in page.text
        client.cookies.pop("session")
        assert "elder" not in client.get("/network/proposals").text
