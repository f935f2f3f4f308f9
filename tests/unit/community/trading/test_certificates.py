"""Certificates in a trading community, from commands and pages.

Ada (m1) and Ben (m3) each take 1 kWh an hour. For eight hours a day, Sun (m2) feeds in 1.5 kWh with
certificates and the mill 0.5 kWh without.
"""

import json
import re
import shutil
from datetime import date

import pytest
from msgspec.structs import replace
from tests.support.community_folder import BEN
from tests.support.sepa_office import configure
from tests.support.trading_community import admit, day, run
from tests.support.trading_invoices import (
    TABLE,
    close_december,
    find_pdf,
    list_documents,
    report,
    require_explained_balances,
    start,
    trade,
)
from tests.support.two_seats import found_stepped_consortium
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import browse, read_form, switch_member
from tests.unit.apps.web.office_client import words_of

from gridpact.community.actions.billing.issuance.close import close, end_days
from gridpact.community.office import KEY, Office
from gridpact.community.payments.approvals import has_limit
from gridpact.community.trading.market_days import explain_open_days, plan_day_billing
from gridpact.community.views.trading import certificates as certificate_views
from gridpact.community.views.trading.certificates import (
    find_first_final_day,
    read_certificates,
    write_statement,
)
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import Device
from gridpact.ledger.app.certificate_statements import verify_statement
from gridpact.ledger.billing import day_bills
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.node.signer.keyfile import unlock
from gridpact.operations import certificates as certificate_duties


def instruct(folder, member, *changes):
    run("community", "instruct", folder, member, *(f"--set={change}" for change in changes))


def read_members(folder):
    members = json.loads(run("community", "certificates", folder, "--json"))["members"]
    return {member["id"]: member for member in members}


def read_energies(folder):
    """Return the matched and the held Wh of the members that have any."""
    pairs = {
        name: (own["matched_wh"], own["held_wh"]) for name, own in read_members(folder).items()
    }
    return {name: pair for name, pair in pairs.items() if any(pair)}


def list_rows(folder, member):
    """Return the kind of document, Wh and net cents of each row for certificates."""
    return [
        (document.kind, line.quantity_milli, line.net_cents)
        for document in list_documents(folder, member)
        for line in document.lines
        if line.item == "certificates"
    ]


@pytest.fixture(scope="module")
def noon(tmp_path_factory):
    """29 November is final. Ada keeps her certificates, and Ben retires his."""
    folder = start(
        tmp_path_factory.mktemp("green"), "auction", "--certificates=granular", "--term=wait=6h"
    )
    instruct(folder, "Ada Moser", "retire_certificates=false")
    trade(folder, 30, 1)
    report(folder, 29)
    trade(folder, 30, 12)
    return folder


@pytest.fixture(scope="module")
def sold(noon, tmp_path_factory):
    """On 30 November, Ada sells on her page at 20 cents what Ben lacks."""
    folder = shutil.copytree(noon, tmp_path_factory.mktemp("sold") / "c")
    with browse(folder) as client:
        fields = read_form(client.get("/me/certificates"), "instructions")
        client.post("/me/certificates", data=fields | {"sell_certificates_above": "20"})
    instruct(folder, "Ben Kern", "buy_certificates_below=30")
    trade(folder, 30, 14)
    return folder


def copy(folder, tmp_path):
    return shutil.copytree(folder, tmp_path / "c")


def test_equal_buyers_get_equal_shares(noon):
    assert read_energies(noon) == {"m1": (0, 6_000), "m3": (6_000, 0)}
    hours = {hour["hour"]: hour["matched_wh"] for hour in read_members(noon)["m3"]["hours"]}
    assert (hours[7], hours[8], hours[15], hours[16]) == (0, 750, 750, 0)


def test_a_sale_is_among_the_amounts_without_an_invoice_before_its_day_is_billed(sold, tmp_path):
    folder = copy(sold, tmp_path)
    report(folder, 30, sun=0)
    trade(folder, 31, 1)
    assert day(30) not in Office.open(folder).open_days()
    with browse(folder, "m3") as client:
        served = client.app.state.site.folder
        money, list_days = served.community.read().money, served.history.list_days
        amounts = [money.sum_accrual(list_days, member) for member in ("m1", "m3")]
    assert [(own.last_day, own.certificates_cents) for own in amounts] == [
        (day(30), -40),
        (day(30), 40),
    ]


def test_a_sale_is_retired_and_invoiced_and_follows_a_correction(sold, tmp_path):
    folder = copy(sold, tmp_path)
    assert read_energies(folder) == {"m1": (0, 4_000), "m3": (8_000, 0)}
    report(folder, 30, sun=0)
    trade(folder, 31, 7)
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    assert list_rows(folder, "m1") == [("self_billed", 2_000, 40)]
    assert list_rows(folder, "m3") == [("invoice", 2_000, 40)]

    # Sun's 0.3 kWh an hour leave Ada only 0.15 of the 0.25 kWh that she sold.
    report(folder, 29, sun=0.3)
    assert read_energies(folder) == {"m3": (2_400, 0)}
    require_explained_balances(folder)
    report(folder, 31, sun=0)
    trade(folder, 32, 7)
    close_december(folder)
    for member, kind in (("m1", "self_billed"), ("m3", "invoice")):
        rows = [(kind, 2_000, 40), (kind, -2_000, -40), (kind, 1_200, 24)]
        assert list_rows(folder, member) == rows
        for document in list_documents(folder, member):
            run("verify", find_pdf(folder, document), "--root", document.check_code)
    run("ledger", "audit", folder)


def test_a_late_last_day_takes_purchases_back_with_vat_and_without_an_approval(tmp_path):
    options = "--start", day(28), "--certificates=granular", "--term=wait=6h"
    folder = found_stepped_consortium(tmp_path, "auction", *options)
    configure(Office.open(folder), language='"en"', vat='"standard"')
    admit(folder, TABLE)
    instruct(folder, "Ada Moser", "retire_certificates=false", "sell_certificates_above=20")
    instruct(folder, "Ben Kern", "buy_certificates_below=30")
    for number, sun in ((28, 1.5), (29, 1.5), (30, 0)):
        trade(folder, number + 1, 1)
        report(folder, number, sun)
    trade(folder, 31, 7)
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")

    admit(folder, TABLE.replace(f"{BEN};Verbrauch;01.12.", f"{BEN};Verbrauch;28.11."))
    trade(folder, 32, 7)
    close_december(folder)
    require_explained_balances(folder)
    ben = json.loads(
        run("community", "certificates", folder, "Ben Kern", "--month=2026-11", "--json")
    )["members"][0]
    assert (ben["used_wh"], ben["matched_wh"]) == (24_000, 8_000)
    for member, kind in (("m1", "self_billed"), ("m3", "invoice")):
        assert list_rows(folder, member) == [(kind, 4_000, 80), (kind, -2_000, -40)]
    lines = (line for document in list_documents(folder, "m3") for line in document.lines)
    assert [line.vat.rate_permille for line in lines if line.item == "certificates"] == [200, 200]

    # Ben had not left after all, and his invoice with the refund is replaced meanwhile.
    run("community", "cancel", folder, list_documents(folder, "m3")[-1].number)
    admit(folder, TABLE, "--accept", "table_reverts_member")
    close_december(folder)
    close(Office.open(folder), "2027-01", unlock(folder / KEY), date(2027, 2, 3))
    require_explained_balances(folder)
    assert [cents for *_, cents in list_rows(folder, "m1")] == [80, -40, 40]
    # The cancellation and the replacement both repeat the refund's row.
    assert [cents for *_, cents in list_rows(folder, "m3")] == [80, -40, -40, -40, 40]
    office = Office.open(folder)
    assert has_limit(office)
    assert not office.view.keys("approvals/")
    run("ledger", "audit", folder)


def test_one_billing_also_covers_the_day_on_which_a_refunded_trade_was_made(sold, tmp_path):
    folder = copy(sold, tmp_path)
    report(folder, 30, sun=0)
    trade(folder, 31, 7)
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    report(folder, 29, sun=0)
    assert plan_day_billing(Office.open(folder)) == []


def test_a_small_correction_keeps_the_trades(sold, tmp_path):
    folder = copy(sold, tmp_path)
    report(folder, 29, sun=1.4)
    assert read_energies(folder) == {"m1": (0, 3_600), "m3": (7_600, 0)}
    assert [trade["energy_wh"] for trade in read_members(folder)["m3"]["trades"]] == [2_000]
    trade(folder, 30, 16)
    assert read_energies(folder) == {"m1": (0, 3_200), "m3": (8_000, 0)}
    run("ledger", "audit", folder)


def test_a_buyer_returns_what_it_no_longer_needs(sold, tmp_path):
    folder = copy(sold, tmp_path)
    report(folder, 29, sun=2)
    assert read_energies(folder)["m3"] == (8_000, 0)
    (bought,) = read_members(folder)["m3"]["trades"]
    assert 0 < bought["energy_wh"] < 2_000
    assert bought["amount_nano"] == 200_000 * bought["energy_wh"]


def test_premiums_follow_a_correction(tmp_path):
    folder = start(tmp_path, "auction", "--certificates=granular", "--term=wait=6h")
    instruct(folder, "Ben Kern", "certificate_premium=20")
    trade(folder, 30, 1)
    report(folder, 29)
    trade(folder, 30, 7)
    assert read_energies(folder) == {"m1": (4_000, 0), "m3": (8_000, 0)}
    report(folder, 29, sun=0.3)
    assert read_energies(folder) == {"m3": (2_400, 0)}
    report(folder, 30, sun=0)
    trade(folder, 31, 7)
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    cents = [sum(row[2] for row in list_rows(folder, member)) for member in ("m1", "m2", "m3")]
    assert cents == [12, 12, 24]
    run("ledger", "audit", folder)


def test_premiums_of_a_day_that_is_already_billed_are_no_payments(tmp_path, monkeypatch):
    """Before rules 7, and with submeters, billing issues nothing, and may precede the issuer."""
    monkeypatch.setattr(day_bills, "plan_restatement", lambda *_: None)
    monkeypatch.setattr(certificate_duties, "read_rules_version", lambda _: 6)
    folder = start(tmp_path, "auction", "--certificates=granular", "--term=wait=6h")
    instruct(folder, "Ben Kern", "certificate_premium=20")
    with monkeypatch.context() as patch:
        patch.setattr(certificate_duties, "plan_issuance", lambda *_: [])
        trade(folder, 30, 1)
        report(folder, 29)
        trade(folder, 31, 7)
        accept = "--accept", "market_estimates", "--accept", "retail_without_vat"
        run("community", "close", folder, "2026-11", *accept)
    trade(folder, 31, 8)
    assert read_energies(folder) == {"m1": (4_000, 0), "m3": (8_000, 0)}
    require_explained_balances(folder)


def test_a_late_file_brings_certificates(noon, tmp_path):
    folder = copy(noon, tmp_path)
    trade(folder, 31, 7)
    assert read_energies(folder) == {"m1": (0, 6_000), "m3": (6_000, 0)}, "estimates get none"
    report(folder, 30)
    trade(folder, 31, 8)
    assert read_energies(folder) == {"m1": (0, 12_000), "m3": (12_000, 0)}
    run("ledger", "audit", folder)


def test_a_plant_can_be_enlarged_but_not_reduced(noon, tmp_path):
    folder = copy(noon, tmp_path)
    for kilowatts in (8, 6):
        admit(folder, TABLE.replace(";5;", f";{kilowatts};"))
        assert Office.open(folder).value("device/m2/m2-plant", Device).terms.capacity_w == 8_000
    report(folder, 30, sun=8)
    trade(folder, 31, 7)
    assert sum(map(sum, read_energies(folder).values())) == 12_000 + 64_000


def test_orders_end_with_the_membership(sold, tmp_path):
    folder = copy(sold, tmp_path)
    assert read_members(folder)["m1"]["holdings"][0]["offered_wh"] == 4_000
    trade(folder, 32, 1)
    assert not Office.open(folder).view.keys("goods-orders/")


def test_a_statement_verifies_offline_and_is_complete(sold, tmp_path):
    folder, path = copy(sold, tmp_path), tmp_path / "ben.json"
    report(folder, 29, sun=1.4)
    written = json.loads(
        run("community", "certificates", folder, "Ben Kern", "--statement", path, "--json")
    )
    root, file = bytes.fromhex(written["root"]), json.loads(path.read_bytes())
    ((day, use, lines),) = verify_statement(path.read_bytes(), root).days
    retired_wh = sum(sum(line.retired.energy_wh) for line in lines if line.retired)
    assert (day, sum(use.retired_wh), retired_wh) == ("2026-11-29", 7_600, 7_600)
    verified = json.loads(run("verify", path, "--root", written["root"], "--json"))
    assert (verified["used_wh"], verified["matched_wh"]) == (24_000, 7_600)
    proofs = file["proofs"]
    for forgery in ({"proofs": proofs[:-1]}, {"proofs": proofs[:2] * 16}, {"member": "m1"}):
        with pytest.raises(ProofError):
            verify_statement(json.dumps(file | forgery).encode(), root)
    with pytest.raises(ProofError):
        verify_statement(path.read_bytes(), bytes(32))


def test_a_statement_cannot_hide_its_plants(sold):
    with Office.open(sold).ledger() as store:
        written = write_statement(store, "m3", "2026-11")
    file = json.loads(written.data)
    for proof in file["proofs"]:
        proof["state"]["documents"] = []
    with pytest.raises(ProofError):
        verify_statement(json.dumps(file).encode(), bytes.fromhex(written.block_hash))


def test_a_statement_cannot_leave_out_an_archived_day(tmp_path, monkeypatch):
    monkeypatch.setitem(SCHEMES, "granular", replace(SCHEMES["granular"], valid_days=1))
    folder = start(tmp_path, "auction", "--certificates=granular", "--term=wait=1h")
    trade(folder, 33, 2)
    run("community", "close", folder, "2026-11", "--accept", "market_estimates")
    end_days(Office.open(folder), unlock(folder / KEY), date(2027, 12, 1))
    with Office.open(folder).ledger() as store:
        written = write_statement(store, "m3", "2026-11")
        root = bytes.fromhex(written.block_hash)
        assert len(verify_statement(written.data, root).days) == 2
        # An archived entry is absent from the live state, and that can be proved.
        find = store.find_archived
        monkeypatch.setattr(store, "find_archived", lambda key: None if "-30" in key else find(key))
        monkeypatch.setattr(certificate_views, "verify_statement", lambda *_: None)
        forged = write_statement(store, "m3", "2026-11")
    with pytest.raises(ProofError):
        verify_statement(forged.data, root)


def test_the_page_has_only_the_members_own_statement(sold):
    with browse(sold, "m3") as client:
        assert 'href="/me/certificates"' in client.get("/me").text
        assert client.get("/me/certificates/2026-11").json()["member"] == "m3"
        for path in ("/2026-10", "/2026-13", "/m1", "?month=x"):
            assert client.get(f"/me/certificates{path}").status_code == 404
        rejected = client.post("/me/certificates", data={"buy_certificates_below": "-1"})
        assert rejected.status_code == 422


def test_the_page_compares_the_month_with_the_one_before(noon, tmp_path):
    folder = copy(noon, tmp_path)
    report(folder, 30, sun=0)
    trade(folder, 32, 1)
    report(folder, 31)
    trade(folder, 32, 7)
    with browse(folder, "m3") as client:
        december, november = (
            client.get(f"/me/certificates{query}") for query in ("", "?month=2026-11")
        )
    # Ben's 6 kWh of a sunny day are a quarter of one day, and an eighth of two.
    assert "25% 6.0 of 24.0 kWh Nov: 12%" in words_of(december)
    assert ">75% at 12:00</text>" in december.text
    assert ('id="unmatched"' in december.text, 'id="own-use"' in december.text) == (True, False)
    assert "?month=2026-11" in december.text
    assert ("?month=2026-12" in november.text, 'id="previous"' in november.text) == (True, False)


def read_offer_states(folder, member):
    with browse(folder, member) as client:
        return re.findall(r'data-offer="(.+?)"', client.get("/me/certificates").text)


def test_the_page_offers_only_what_the_agent_would_buy(noon, sold, tmp_path):
    assert read_offer_states(noon, "m3") == ["none"]
    # Ada still offers 4 kWh below Ben's limit, but he now lacks only the night's certificates.
    assert read_offer_states(sold, "m3") == ["unfit"]
    folder = copy(noon, tmp_path)
    instruct(folder, "Ada Moser", "sell_certificates_above=20")
    instruct(folder, "Ben Kern", "buy_certificates_below=19")
    trade(folder, 30, 14)
    assert read_offer_states(folder, "m3") == ["usable", "above-limit"]
    view = Office.open(folder).view
    asks = [read_certificates(view, member).usable_ask_micro for member in ("m1", "m2", "m3")]
    assert asks == [None, None, 200_000]


def test_a_purchase_is_confirmed_beside_the_offers(noon, sold):
    for folder, member, count in ((noon, "m3", 0), (sold, "m3", 1), (sold, "m1", 0)):
        with browse(folder, member) as client:
            assert client.get("/me/certificates").text.count("data-purchase=") == count


def test_a_producer_sees_its_yield_and_everybody_only_fields_that_apply(noon):
    with browse(noon, "m2") as client:
        page = client.get("/me/certificates")
        assert re.findall(r"([\d.]+) kWh", words_of(page))[:3] == ["12.0", "12.0", "0.0"]
        assert "sell_certificates_above" in read_form(page, "instructions")
        assert "buy_certificates_below" not in page.text
        switch_member(client, "m3")
        assert "sell_certificates_above" not in client.get("/me/certificates").text
        switch_member(client, "m4")
        assert 'id="unregistered"' in client.get("/me/certificates").text


def test_spare_certificates_have_their_validity_and_trading_its_state(sold):
    account = read_certificates(Office.open(sold).view, "m1")
    assert (account.valid_until, account.holds_only_own) == ({"2026-11": date(2027, 11, 29)}, False)
    with browse(sold) as client:
        assert "20.0" in words_of(client.get("/me/certificates")).partition("Trading")[2][:30]


@pytest.mark.parametrize(("scheme", "has_chart"), [("granular", True), ("eu-go", False)])
def test_the_empty_page_names_the_day_on_which_readings_become_final(tmp_path, scheme, has_chart):
    folder = start(tmp_path, "auction", f"--certificates={scheme}")
    trade(folder, 29, 1)
    with browse(folder) as client:
        page = client.get("/me/certificates")
    # The first day, 29 November, waits for one more day after its end.
    assert ("1 December" in words_of(page), 'class="plot' in page.text) == (True, has_chart)
    assert find_first_final_day(Office.open(folder).view, date(2027, 1, 10)) == date(2027, 1, 12)


def test_the_command_names_wrong_input(noon, tmp_path):
    for arguments in (["--month", "2026-1"], ["--statement", tmp_path / "all.json"], ["Zoe"]):
        assert call("community", "certificates", noon, *arguments).code == 2


def test_stopping_warns_that_certificates_prevent_a_move_and_close_names_the_stop(tmp_path):
    folder = start(tmp_path, "auction", "--certificates", "granular", "--term=wait=1h")
    trade(folder, 29)
    assert "cannot change" in run("community", "move", folder, "--stop-trading")
    reasons = explain_open_days(Office.open(folder), [day(30)])
    assert "trading-stopped" in str(next(reasons))
