"""Members' offers and contracts in an organiser's market, from the offer to the ending."""

import re
import shutil
from datetime import date
from unittest.mock import patch

import lxml.html
import pytest
from tests.support import contract_market as market
from tests.support.tariff_settings import edit_settings
from tests.unit.apps.web.member.member_client import browse, read_form, switch_member
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.community.actions.billing.issuance.close import close, end_days
from gridpact.community.actions.contracts import steps as actions
from gridpact.community.contracts import notices
from gridpact.community.contracts.listing import describe_contracts
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.core.errors import InputError, Problem
from gridpact.node.signer.keyfile import unlock

ROSA, ADA, BEN, CYD = "m1", "m2", "m3", "m4"
TODAY = date(2026, 11, 10)
OFFER = {
    "share": "25",
    "pricing": "price",
    "price": "10",
    "first_day": "2026-11-11",
    "notice_days": "14",
    "payment": "direct",
}
ACCEPT = {"first_day": "2026-11-11", "agreed": "on"}


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    """Rosa charges 20 % VAT. Ada has 12.5 % as a gift, and Ben 25 % at 10 cents."""
    header, *rows = market.TABLE.splitlines()
    rows = [
        f"{row};{row.partition(';')[0].lower()}@example.org;{';' if n else 'standard;ATU12345675'}"
        for n, row in enumerate(rows)
    ]
    table = "\n".join([f"{header};E-Mail;vat;vat_id", *rows])
    office = market.new_market(tmp_path_factory.mktemp("supply"), table)
    market.sign_contract(office, "Ada", 12.5, 0)
    market.sign_contract(office, "Ben", 25, 10)
    market.import_days(office, count=9)
    return office.folder


@pytest.fixture(scope="module")
def served(template, tmp_path_factory):
    """One server for the tests that change nothing."""
    folder = shutil.copytree(template, tmp_path_factory.mktemp("served") / "c")
    terms = {"share_ppm": 250_000, "price_micro_per_kwh": 100_000, "first_day": date(2026, 12, 1)}
    office = Office.open(folder)
    market.act(actions.offer, office, "Rosa", today=TODAY, **terms)
    market.act(
        actions.offer, office, "Rosa", today=TODAY, buyer=market.person(office, "Cyd"), **terms
    )
    with browse(folder, today=TODAY) as client:
        yield client


@pytest.fixture
def folder(template, tmp_path):
    return shutil.copytree(template, tmp_path / "c")


def read(client, member, path, data=None, status=200):
    """Return the text of a page, after posting a form if there is one."""
    switch_member(client, member)
    response = client.get(path) if data is None else client.post(path, data=data)
    text = " ".join(lxml.html.fromstring(response.text).text_content().split())
    assert response.status_code == status, text
    return text


def get_contracts(client):
    return list_contracts(Office.open(client.app.state.site.folder.path))


def test_a_contract_is_offered_accepted_repriced_and_ended_with_e_mails(folder):
    path = folder / SETTINGS
    path.write_text(path.read_text().replace('server = ""', 'server = "localhost"'))
    sent, page = [], "/me/contracts/m1.3"

    def send(_, party, __, text, *___, attachment):
        sent.append((party.name, text, attachment and attachment.read_bytes()[:4]))

    with browse(folder, today=TODAY) as client, patch.object(notices, "send_text", send):
        assert "62.5% still free" in read(client, ROSA, "/me/contracts")
        assert "To Cyd" in read(client, ROSA, "/me/offers/new", OFFER | {"buyer": " cyd "})
        assert "Rosa offered 25% of the feed-in at 10.00 ct/kWh" in read(client, CYD, "/me")
        assert "Confirm that" in read(client, CYD, f"{page}/accept", ACCEPT | {"agreed": ""}, 422)
        assert "The contract is signed." in read(client, CYD, f"{page}/accept", ACCEPT)
        assert [(name, pdf) for name, _, pdf in sent] == [
            ("Cyd", None),
            ("Rosa", b"%PDF"),
            ("Cyd", b"%PDF"),
        ]
        contract = get_contracts(client)[-1]
        for signature in (contract.offered, contract.accepted):
            link = f"/network/transactions/{signature.transaction.hex()}"
            assert link in client.get(page).text
            assert client.get(link).status_code == 200

        price = {"price": "11,5", "first_day": "2026-12-12", "reason": "New inverter"}
        assert "Fill in" in read(client, ROSA, f"{page}/price", price | {"reason": ""}, 422)
        assert "12 December 2026 at the earliest" in read(
            client, ROSA, f"{page}/price", price | {"first_day": "2026-12-11"}, 422
        )
        read(client, ROSA, f"{page}/price", price)
        assert all(part in sent[-1][1] for part in ("10,00", "11,50", "New inverter", "11."))
        assert "with 11 December 2026 as its last day" in read(client, CYD, page)

        early = {"last_day": "2026-11-15", "how": "notice"}
        assert "both parties must agree" in read(client, CYD, f"{page}/end", early, 422)
        assert "until Rosa agrees" in read(client, CYD, f"{page}/end", early | {"how": "agreement"})
        assert "Cyd asked to end the contract after 15 November" in read(client, ROSA, "/me")
        failure = InputError([Problem("localhost:587", "closed the connection")])
        with patch.object(notices, "send_text", side_effect=failure):
            text = read(client, ROSA, f"{page}/end", early | {"how": "agreement"})
        assert "Cyd got no e-mail" in text
        assert "Rosa agreed to end the contract after 15 November" in read(client, CYD, "/me")
        assert get_contracts(client)[-1].last_day == "2026-11-15"

        read(client, ROSA, "/me/offers/new", OFFER | {"pricing": "gift", "price": ""})
        assert "Gift" in read(client, BEN, "/me/contracts/m1.4")
        read(client, BEN, "/me/contracts/m1.4/withdraw", {"x": ""}, 422)
        read(client, ROSA, "/me/contracts/m1.4/withdraw", {"x": ""})
        assert "withdrawn" in read(client, BEN, "/me/contracts/m1.4/accept", ACCEPT, 404)
        switch_member(client, BEN)
        notice = read_form(client.get("/me/contracts/m1.2"), "end")
        assert "The last day is 10 December" in read(client, BEN, "/me/contracts/m1.2/end", notice)


def test_without_e_mail_the_buyer_reads_the_reason_and_the_right_to_object(folder):
    page, reason = "/me/contracts/m1.2", "Größerer <b>Speicher</b> {name}"
    price = {"price": "11", "first_day": "2026-12-12"}
    with browse(folder, today=TODAY) as client:
        assert "Fill in" in read(client, ROSA, f"{page}/price", price, 422)
        read(client, ROSA, f"{page}/price", price | {"reason": reason})
        text = read(client, BEN, page)
    assert f"Reason: {reason}" in text
    assert "within four weeks of receiving this notice" in text


def test_a_private_seller_in_germany_is_warned_about_vat_unless_it_only_gives(tmp_path):
    office, warning = market.new_market(tmp_path), "is a business for VAT"
    market.sign_contract(office, "Ada", 10, 0)
    market.sign_contract(office, "Ben", 10, 10, last_day=TODAY)
    people = read_people(office.folder)
    assert warning not in " ".join(describe_contracts(office, people, TODAY))
    office = edit_settings(office, country='"DE"')
    assert warning in " ".join(describe_contracts(office, people, TODAY))
    assert warning not in " ".join(describe_contracts(office, people, date(2026, 11, 11)))
    with browse(office.folder, today=TODAY) as client:
        assert warning in read(client, ROSA, "/me/contracts")
        assert warning in read(client, ROSA, "/me/offers/new")
        assert warning not in read(client, BEN, "/me/contracts")
    with clicking(office.folder, today=TODAY) as client:
        assert "Check the VAT status of 1 seller" in words_of(client.get("/office"))


def test_members_with_several_metering_points_choose_one(tmp_path):
    roof, barn = f"AT{8:031}", f"AT{9:031}"
    rosa, ada = market.TABLE.splitlines()[1:3]
    rows = rosa.replace(market.POINTS["Rosa"], roof), ada.replace(market.POINTS["Ada"], barn)
    office = market.new_market(tmp_path, market.TABLE + "\n".join(rows))
    with browse(office.folder, today=TODAY) as client:
        assert "Choose one of these" in read(client, ROSA, "/me/offers/new", OFFER, 422)
        for plant in (market.POINTS["Rosa"], roof):
            assert f'value="{plant}"' in client.get("/me/offers/new").text
            read(client, ROSA, "/me/offers/new", OFFER | {"plant": plant, "share": "100"})
        path = "/me/contracts/m1.2/accept"
        assert "Choose one of these" in read(client, ADA, path, ACCEPT | {"point": roof}, 422)
        assert f'value="{barn}"' in client.get("/me/contracts/m1.2").text
        assert barn in read(client, ADA, path, ACCEPT | {"point": barn})
        contract = get_contracts(client)[1]
    assert (contract.terms.plant, contract.point) == (roof.lower(), barn.lower())


def test_the_saving_is_computed_beside_existing_contracts_with_the_sellers_vat(served):
    # 1 to 8 November have 64 sunny hours, and a kWh saves 32 - 5 - 12 = 15 cents.
    for member, energy, amount in ((CYD, 32, "4.80"), (BEN, 64, "9.60")):
        text = read(served, member, "/me/contracts/m1.3")
        assert f"saved €{amount} in 8 days" in text
        assert f"From this offer{energy}.0 kWh" in text
        assert "between 1 November 2026 and 8 November 2026" in text
    # Ada's 1 kWh is split 1:2 between her gift and the offer: 667 Wh at 12 cents, of which only
    # 500 Wh replace energy at 27 cents.
    text = read(served, ADA, "/me/contracts/m1.3")
    assert "saved €3.52 in 8 days" in text
    assert "Less from your other contracts10.7 kWh" in text


def test_no_saving_is_shown_without_enough_readings(served):
    with patch("gridpact.community.views.contracts.savings.DAYS_MIN", 9):
        text = read(served, CYD, "/me/contracts")
    assert "Too few readings" in text
    assert "would have" not in text


def test_members_see_nothing_of_other_members_contracts(served):
    before = get_contracts(served)
    assert not {"Ben", "Cyd"} & set(read(served, ADA, "/me/contracts").split())
    for number in (2, 4, 9):
        page = f"/me/contracts/m1.{number}"
        for path in (page, f"{page}/contract.pdf"):
            read(served, ADA, path, status=404)
        for step in ("accept", "withdraw", "price", "end"):
            read(served, ADA, f"{page}/{step}", ACCEPT, 404)
    read(served, ROSA, "/me/contracts/m1.4/contract.pdf", status=404)  # it has Cyd's address
    assert get_contracts(served) == before


@pytest.mark.parametrize(
    ("change", "error"),
    [
        ({"share": "12.51"}, "is free on these days"),
        ({"share": "-1"}, "above 0"),
        ({"price": ""}, "Fill in"),
        ({"price": "0.11"}, "Did you mean 11 cents?"),
        ({"price": "0"}, "or choose a gift"),
        ({"pricing": "gift"}, "A gift has no price"),
        ({"buyer": "2"}, "No other member"),
        ({"buyer": "m2"}, "No other member"),
        ({"buyer": "Rosa"}, "No other member"),
        ({"first_day": "2026-11-10"}, "11 November 2026 at the earliest"),
        ({"last_day": "9999-12-31"}, "year 9999"),
    ],
)
def test_a_wrong_offer_changes_nothing(served, change, error):
    before = get_contracts(served)
    assert error in read(served, ROSA, "/me/offers/new", OFFER | {"share": "5"} | change, 422)
    assert get_contracts(served) == before


def test_a_locked_server_says_so_and_signs_nothing(served, monkeypatch):
    monkeypatch.setattr(served.app.state.site.folder.community.jobs._key, "_key", None)
    before = get_contracts(served)
    assert "has to unlock the server" in read(served, CYD, "/me/contracts/m1.3")
    assert "has to unlock the server" in read(served, CYD, "/me/contracts/m1.3/accept", ACCEPT, 422)
    assert get_contracts(served) == before


def test_the_history_follows_the_contracts(served):
    history, day = served.app.state.site.folder.history, date(2026, 11, 2)
    totals = history.sum_members(day, day)
    assert {
        member: (t.bought_wh, t.sold_wh, t.saved_nano // 10**6) for member, t in totals.items()
    } == {
        ROSA: (0, 12_000, (800 - 960) * 12 // 10),
        ADA: (4000, 0, 4 * 270),
        BEN: (8000, 0, 8 * (270 - 120)),
        CYD: (0, 0, 0),
    }
    slots = history.read_slots(ROSA, day)
    assert {(slot.export_wh, slot.sold_wh, slot.earned_nano) for slot in slots} == {
        (0, 0, 0),
        (4000, 1500, 100_000_000),
    }
    assert "costs about €0.15 less" in read(served, BEN, "/me")
    assert "wash" not in read(served, CYD, "/me")


def test_the_history_of_ended_days_has_the_sellers_sales(served, folder):
    office, key, day = Office.open(folder), unlock(folder / KEY), date(2026, 11, 2)
    market.import_days(office, TODAY, 21)
    close(office, "2026-11", key, date(2026, 12, 2))
    end_days(office, key, date(2027, 6, 1))
    assert not office.open_days()
    expected = served.app.state.site.folder.history
    with browse(folder, today=date(2027, 6, 1)) as client:
        history = client.app.state.site.folder.history
        assert history.sum_members(day, day) == expected.sum_members(day, day)
        assert history.read_members_slots(day) == expected.read_members_slots(day)
        assert "match the records" in read(client, BEN, "/me/invoices/2026-m1-0002")


def test_payment_through_an_organiser_without_an_account_is_rejected(folder):
    path = folder / SETTINGS
    path.write_text(re.sub(r"(?m)^iban = .*", 'iban = ""', path.read_text()))
    with pytest.raises(InputError, match="no bank account"):
        market.sign_contract(Office.open(folder), "Cyd", 5, 10, through_organiser=True)
