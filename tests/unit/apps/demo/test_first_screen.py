"""The strip and the cards on the first page of a paper's demo."""

import re
from dataclasses import replace

import pytest
from tests.support.site_client import connect
from tests.support.small_village import found_village

from gridpact.apps.manual.sources import manual_pages
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.market.turn import read_turn
from gridpact.community.members.directory import read_people
from gridpact.lab.demo_village.presets import PAPERS
from gridpact.lab.demo_village.village import FIRST_TRADING_DAY, match_households
from gridpact.node.rpc.messages import PeerStatus


@pytest.fixture(scope="module")
def village(tmp_path_factory):
    folder = tmp_path_factory.mktemp("paper") / "village"
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(PAPERS, "WANG24", replace(PAPERS["WANG24"], first_hour=22))
        found_village(folder, 2, "WANG24")
    return folder


@pytest.fixture
def site(village):
    site = open_site(village, is_demo=True)
    yield site
    site.accounts.close()


def list_cards(page):
    return re.findall(r'<section class="card[^"]*" id="(\w+)"', page)


@pytest.mark.parametrize("paper", PAPERS.values(), ids=PAPERS)
def test_each_paper_has_all_parts_of_its_strip(paper):
    assert all((paper.author, paper.title, paper.sentence))
    assert len(paper.watch) == 3
    assert len(paper.suggested_homes.keys() & paper.homes) == 2
    assert f"docs/papers/{paper.paper.lower()}.md" in manual_pages()


def test_a_visitor_can_read_about_the_paper_and_move_into_a_suggested_home(site, village):
    members = {home.number: person.id for person, home in match_households(read_people(village))}
    paths = [f"/homes/{members[number]}" for number in PAPERS["WANG24"].suggested_homes]
    with connect(site) as client:
        page = client.get("/").text
        (link,) = re.findall(r'href="(/manual/[^"]*)"', page)
        assert client.get(link, follow_redirects=False).status_code == 200
        assert re.findall(r'formaction="([^"]*)"', page) == paths
        assert re.findall(r' action="(/homes/[^"]*)"', client.get("/demo").text) == paths
        seller, buyer = (client.post(path) for path in paths)
    assert (seller.url.path, seller.url.params["side"]) == ("/me/trading", "sell")
    assert (buyer.status_code, buyer.url.params["open"]) == (200, "positions")


def test_a_home_opens_on_the_last_final_day_only_if_it_is_suggested(site, village, monkeypatch):
    homes = PAPERS["SUN23"].suggested_homes
    monkeypatch.setitem(PAPERS, "WANG24", replace(PAPERS["WANG24"], suggested_homes=homes))
    vars(site.folder).pop("paper", None)
    members = {home.number: person.id for person, home in match_households(read_people(village))}
    with connect(site) as client:
        suggested, other = (
            client.post(f"/homes/{members[number]}", follow_redirects=False).headers["location"]
            for number in (19, 14)
        )
    assert (suggested, other) == (f"/me?day={FIRST_TRADING_DAY}#period", "/me")


def test_both_stages_lead_even_at_night_and_a_card_without_data_gives_way(site):
    with connect(site) as client:
        page = client.get("/").text
    assert list_cards(page) == ["crossing", "stages"]  # Without validators, nobody has a turn.
    assert 'class="f-out gain"' in page


def test_the_page_works_without_its_leading_card(site, monkeypatch):
    monkeypatch.setitem(PAPERS, "WANG24", replace(PAPERS["WANG24"], cards=("costs", "stages")))
    vars(site.folder).pop("paper", None)
    with connect(site) as client:
        assert list_cards(client.get("/").text) == ["stages"]


def test_the_proposer_is_the_leader_that_the_node_reports(site):
    peers = PeerStatus(0, "operator", "town", is_well=True, connected=[])
    assert read_turn(site.folder, peers).proposer == "town"
    assert read_turn(site.folder, None).proposer == ""
