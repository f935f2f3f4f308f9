"""The pages and the API of a consortium whose members share energy or sell it by contract."""

import re
from contextlib import closing
from datetime import date
from urllib.parse import urlsplit

import pytest
from lxml import html
from tests.support import community_folder, contract_market
from tests.support.served_site import serving
from tests.support.sharing_consortium import found_sharing
from tests.support.site_client import connect
from tests.support.trading_community import run
from tests.unit.apps.web.office_client import words_of

from gridpact import MemberClient
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.members.keys import replace_member_key
from gridpact.community.office import KEY
from gridpact.node.signer.keyfile import new_key, unlock


def crawl(site, client, role, member=""):
    """Return the text of one page of each kind that a role reaches by links."""
    accounts = site.accounts
    account = passwords.find_invited(accounts, accounts.invite(role.value, role, member, 0), 0)
    client.cookies["session"] = accounts.begin_session(account, site.now_s())
    pages, paths = {}, ["/"]
    for path in paths:
        kind = re.sub(r"[^/]*\d[^/]*", "*", urlsplit(path).path)
        if kind in pages or re.match(r"/(manual|help|api|language)", path):
            continue
        page = client.get(path, headers={"accept-language": "en"})
        assert page.status_code == 200, path
        pages[kind] = ""
        if page.headers["content-type"].startswith("text/html"):
            pages[kind] = words_of(page)
            paths += html.fromstring(page.text).xpath("//a/@href[starts-with(., '/')]")
    return pages


@pytest.mark.parametrize("market", ["sharing", "contracts"])
def test_the_office_and_a_partner_serve_their_pages_without_a_market(tmp_path, market):
    consortium = found_sharing(tmp_path, market)
    if market == "sharing":
        community_folder.month(consortium.open())
    else:
        contract_market.sign_contract(consortium.open(), "Ada", 50, 12)
        contract_market.import_days(consortium.open())
    consortium.confirm(*range(1, 31))
    run("community", "close", consortium.office, "2026-11")
    key = unlock(consortium.office / KEY)
    for site in (open_site(consortium.office, key), open_site(consortium.third)):
        assert site.folder.has_validators
        assert not site.folder.has_market
        with closing(site.accounts), connect(site) as client:
            pages = crawl(site, client, Role.OPERATOR) | crawl(site, client, Role.MEMBER, "m1")
            has_api = client.get("/api/market").status_code == 200
        assert has_api == (site.folder.community is not None)
        assert "/network/approvals" in pages
        assert not [
            path for path, text in pages.items() if re.search(r"Jan\w* (1, )?9999|9999-", text)
        ]


def test_members_with_their_own_keys_sign_for_pseudonyms(tmp_path):
    office = found_sharing(tmp_path, "contracts").open()
    key, first_day = unlock(office.folder / KEY), date(2027, 3, 1)
    for member in ("m1", "m2"):
        replace_member_key(office, member, new_key(tmp_path / member, None), key)
    site, plant = open_site(office.folder, key), contract_market.POINTS["Rosa"].lower()
    with closing(site.accounts), serving(site) as server:
        rosa, ada = (MemberClient(server.address, name, tmp_path / name) for name in ("m1", "m2"))
        offer = rosa.offer_share(250_000, 120_000, first_day, notice_days=14, plant=plant)
        assert ada.accept_offer(offer, first_day).is_accepted
    assert offer.plant == office.pseudonyms.hide(plant) != plant
