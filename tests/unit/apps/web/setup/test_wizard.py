"""The setup wizard, from the printed link to the running community."""

import re
from datetime import date
from pathlib import Path

import pytest
from tests.support.web_forms import read_errors, read_form, submit
from tests.support.wizard_client import PASSPHRASE, PASSWORD, SECRETS, answer, serve
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.web.office.settings.market_fields import DESIGNS
from gridpact.apps.web.setup.wizard import Wizard
from gridpact.community.actions.backups.office_key import decrypt_with_recovery_code
from gridpact.community.backups.targets.local_state import read_choice, read_target_status
from gridpact.community.office import KEY, Office
from gridpact.core.registry import MARKETS
from gridpact.node.signer.keyfile import unlock

SWISS = Path(__file__).parents[5] / "examples/tax-profiles/switzerland.toml"
pytestmark = pytest.mark.usefixtures("quick_keys")


def test_nobody_sets_up_without_the_link(tmp_path):
    wizard = Wizard(tmp_path / "new")
    with serve(wizard) as client:
        pages = [client.get(path) for path in ("/", "/setup?secret=wröng", "/setup/review")]
        pages += [
            client.post(f"/setup/{step}", data={"name": "x"}) for step in ("community", "review")
        ]
        assert {page.status_code for page in pages} == {403}
        assert not any(wizard.secret in page.text for page in pages)
        client.get(wizard.link)
        foreign = {"origin": "https://other.example"}
        assert (
            client.post("/setup/community", data={"name": "x"}, headers=foreign).status_code == 403
        )
        assert client.post("/setup/review").url.path == "/setup/community"
    assert ("name" in wizard.values, list(tmp_path.iterdir())) == (False, [])


def test_a_sharing_community_is_created_and_served(tmp_path):
    wizard = Wizard(tmp_path / "new")
    with serve(wizard) as client:
        first = {"name": 'Sonne <&> "Süd"', "country": "DE", "street": "Weg 1", "town": "Ulm"}
        page = answer(client, client.get(wizard.link), first, {})
        page = submit(client, page, "Continue", iban="DE00", tax_number="12/345")
        assert list(read_errors(page)) == ["iban"]
        page = answer(client, submit(client, page, "Back", back="yes"), {})
        assert read_form(page, "Continue")[1]["iban"] == ["DE00"]
        page = answer(client, page, {"iban": "de89 3704 0044 0532 0130 00"})
        assert list(read_errors(submit(client, page, "Continue", delivered="13"))) == ["delivered"]
        page = answer(client, page, {"shared": "14,5", "key": "static"})
        wrong = submit(client, page, "Continue", **SECRETS | {"passphrase_again": "other"})
        assert (list(read_errors(wrong)), PASSWORD in wrong.text) == (["passphrase_again"], False)
        page = answer(client, page, SECRETS)
        assert "Consumers pay 14.5 ct/kWh" in words_of(page)
        assert not list(tmp_path.iterdir())

        page = submit(client, page, "Create community")
        (code,) = re.findall(r'class="recovery-code">(.*?)<', page.text)
        assert 'href="/setup/recovery-code"' in client.get("/office/settings").text
        page = submit(client, page, "Continue")
        assert (page.url.path, 'href="/setup/members"' in page.text) == ("/setup/copy", True)
        page = client.get("/setup/members")
        assert "Send application" not in client.get("/apply").text
        assert "Anyone can apply" in submit(client, page, "Switch on the form").text
        assert "Send application" in client.get("/apply").text
        assert code not in client.get("/setup/recovery-code").text
        page = submit(client, client.get("/setup/readings"), "Finish setup")
        assert (page.url.path, "/setup/" in page.text) == ("/office", False)
        client.cookies.clear()
        assert client.get(wizard.link).url.path == "/sign-in"
        page = client.post("/sign-in", data={"name": "office", "password": PASSWORD})
        assert page.url.path == "/office"

    office = Office.open(wizard.folder)
    settings = office.settings
    assert (settings.name, settings.country, settings.time_zone) == (
        first["name"],
        "DE",
        "Europe/Berlin",
    )
    assert (settings.sender.iban, settings.sender.tax_number) == (
        "DE89370400440532013000",
        "12/345",
    )
    assert (settings.netting, settings.payout_after_collection) == (True, True)
    assert (settings.prices.shared, office.sharing_key) == (14.5, "static")
    assert unlock(wizard.folder / KEY, PASSPHRASE.encode()).public == office.public_key
    assert decrypt_with_recovery_code(wizard.folder, code).public == office.public_key


def test_the_target_is_tested_before_it_is_saved(tmp_path):
    wizard, usb = Wizard(tmp_path / "new"), tmp_path / "usb <b>"
    with serve(wizard) as client:
        page = answer(client, client.get(wizard.link), {"name": "Sonne"}, {}, {}, {}, SECRETS)
        page = answer(client, submit(client, page, "Create community"), {})
        for wrong in ("usb", usb / "not" / "attached", wizard.folder / "copy"):
            page = submit(client, page, "Test and save", target_address=str(wrong))
            assert (page.status_code, list(read_errors(page))) == (422, ["target_address"])
        assert read_choice(wizard.folder) is None
        usb.mkdir()
        page = submit(client, page, "Test and save", target_address=str(usb))
        assert 'data-finding="target_on_same_disk"' in page.text
        assert (str(usb) in words_of(page), usb.name in page.text) == (True, False)
        assert read_target_status(wizard.folder).holders == [str(usb)]


def test_a_program_finishes_without_the_step_for_the_copy(tmp_path):
    wizard = Wizard(tmp_path / "new")
    with serve(wizard) as client:
        answer(client, client.get(wizard.link), {"name": "Sonne"}, {}, {}, {}, SECRETS)
        client.post("/setup/review")
        target = {"target_address": str(tmp_path)}
        assert client.post("/setup/copy", data=target).url.path == "/setup/recovery-code"
        client.post("/setup/recovery-code")
        page = client.post("/setup/finish")
        assert (page.url.path, "/setup/" in page.text) == ("/office", False)
        assert client.post("/setup/copy", data=target).url.path == "/office"
    assert read_choice(wizard.folder) is None


def test_an_organisers_market_needs_only_a_name(tmp_path):
    wizard = Wizard(tmp_path / "new")
    with serve(wizard) as client:
        page = answer(client, client.get(wizard.link), {"name": "Anna"}, {"model": "contracts"})
        assert "netting" not in read_form(page, "Continue")[1]
        page = answer(client, page, {})
        assert not {"shared", "delivered", "key"} & read_form(page, "Continue")[1].keys()
        page = answer(client, page, {"notice_days": "14"}, SECRETS)
        submit(client, submit(client, page, "Create community"), "Continue")
        assert "details for invoices are incomplete" not in client.get("/office").text
    settings = Office.open(wizard.folder).settings
    assert (settings.has_contracts, settings.contracts.notice_days) == (True, 14)


def test_a_swiss_community_gets_francs_and_a_qr_iban(tmp_path):
    wizard = Wizard(tmp_path / "new", b"from a file")
    with serve(wizard) as client:
        page = answer(client, client.get(wizard.link), {"name": "Aare", "country": "CH"}, {})
        wrong = submit(client, page, "Continue", qr_iban="CH93 0076 2011 6238 5295 7")
        assert list(read_errors(wrong)) == ["qr_iban"]
        prices = {"grid_import": "32", "grid_export": ""}
        page = answer(client, page, {"qr_iban": "CH44 3199 9123 0008 8901 2"}, prices, SECRETS)
        submit(client, page, "Create community")
    settings = Office.open(wizard.folder).settings
    assert (settings.currency, settings.time_zone) == ("CHF", "Europe/Zurich")
    assert settings.sender.qr_iban == "CH4431999123000889012"
    assert (settings.prices.grid_import, settings.prices.grid_export) == (32, 0)
    assert not settings.payout_after_collection


def test_a_rehearsal_abroad_uses_the_servers_passphrase(tmp_path):
    wizard = Wizard(tmp_path / "new", b"from a file")
    wizard.folder.mkdir()
    abroad = SWISS.read_text("utf-8").replace('"CH"', '"LI"')
    with serve(wizard) as client:
        page = submit(client, client.get(wizard.link), "Continue", name="Aare", own_profile="x = 1")
        assert list(read_errors(page)) == ["own_profile"]
        page = submit(client, page, "Continue", own_profile=abroad)
        assert list(read_errors(page)) == ["time_zone"]
        page = answer(client, page, {"time_zone": "Europe/Zurich"}, {"model": "trading"}, {})
        for name, wrong in (("retail", "13"), ("start", "2020-01-01")):
            assert list(read_errors(submit(client, page, "Continue", **{name: wrong}))) == [name]
        market = {"rehearsal": "60", "market": "uniform", "sharing_from": "2020-01-01"}
        page = answer(client, page, market | {"retail": "29"})
        assert 'name="passphrase"' not in page.text
        submit(client, answer(client, page, SECRETS), "Create community")
        assert "overdue" in client.get("/health").json()
    office = Office.open(wizard.folder)
    assert (office.settings.currency, office.market.mechanism) == ("CHF", "uniform")
    assert office.is_shared(date(2020, 1, 1))
    assert (office.genesis.rehearsal.speed, office.terms.terms[0].retail_micro_per_kwh) == (
        60,
        290_000,
    )
    assert unlock(wizard.folder / KEY, b"from a file").public == office.public_key


def test_a_failed_creation_keeps_the_answers(tmp_path):
    wizard = Wizard(tmp_path / "new")
    with serve(wizard) as client:
        page = answer(client, client.get(wizard.link), {"name": "Sonne"}, {}, {}, {}, SECRETS)
        wizard.folder.mkdir()
        (wizard.folder / "notes.txt").touch()
        page = submit(client, page, "Create community")
        assert (page.status_code, "is not empty" in page.text) == (422, True)
        assert "Sonne" in words_of(page)
    assert [path.name for path in tmp_path.rglob("*")] == ["new", "notes.txt"]


def test_every_included_market_is_offered():
    included = {name for name, market in MARKETS.items() if ".plugin." not in market.ledger}
    assert {*DESIGNS, "sharing"} == included
