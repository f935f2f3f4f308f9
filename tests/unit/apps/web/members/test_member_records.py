"""Listing, adding, editing, importing and erasing members in the office's pages."""

from datetime import date

from tests.support import trading_community
from tests.support.community_folder import ADA, BEN, KEY, SUN, day_file, join, take, unlock
from tests.unit.apps.web.members.conftest import list_invalid_fields, submit
from tests.unit.apps.web.office_client import clicking, send_files, words_of
from tests.unit.community.views.billing.test_checks import write_statement

from gridpact.apps.web.office.members import listing
from gridpact.community.actions.payments.bookings import book
from gridpact.community.members.directory import read_people
from gridpact.community.members.keys import holds_own_key
from gridpact.community.office import Office
from gridpact.community.readings.staleness import find_stale_days
from gridpact.community.trading.agents import read_instructions
from gridpact.node.signer.keyfile import SigningKey

IBAN = "AT611904300234573201"
HEADER = "Name;Zählpunkt;Richtung;Status;von\n"
OLD = f"{HEADER}Ada Moser;{ADA};Verbrauch;;\nSun GmbH;{SUN};Erzeugung;;\n"


def test_the_list_puts_problems_first_and_filters(own, monkeypatch):
    office = Office.open(own)
    join(office, f"{OLD}Abe Kern;{BEN};Verbrauch;;2.12.2026\nAaron;AT9;Verbrauch;angefragt;\n")
    take(office, day_file(own.parent, date(2026, 12, 2)))
    path = write_statement(office, "12-17", 0, 0)  # Without it, nobody is overdue.
    book(office, [path], unlock(own / KEY), date(2026, 12, 20))
    monkeypatch.setattr(listing, "PAGE_ROWS", 3)
    with clicking(own, today=date(2026, 12, 20)) as client:

        def show(**query):
            return words_of(client.get("/office/members", params=query))

        text = show()
        assert "Ada Moser 1 – 240.0 – Bank transfer Overdue Owes €28.80 Send reminder" in text  # noqa: RUF001
        assert text.index("Ada Moser") < text.index("Readings missing €") < text.index("Aaron")
        assert "All 4 Overdue 1 Readings missing 1 Awaiting consent 1 With a plant 1" in text
        assert "Total of all pages 240.0 240.0 Owes €4.80" in text
        assert ("Sun GmbH" in text, "Sun GmbH" in show(page=2)) == (False, True)
        assert "Ada" not in show(filter="solar") + show(q=f"kern {BEN.lower()}")
        assert "Total 8.0 0.0" in show(q="moser", month="2026-12")
        assert "No member matches" in show(q="nobody")
        assert show(page="-1", filter="x", month="2026-13") == text
        details = words_of(client.get("/office/members/m1"))
        assert "November 2026 720.0 240.0 0.0 0.0" in details
        assert "Invoice 2026-0001 2026-11 Overdue €28.80" in details
        assert "Closing balance €28.80" in details
        assert client.get("/office/members/m9").status_code == 404


def test_a_member_is_added_after_a_preview_and_erased(own, office):
    before = read_people(own)
    page = submit(office, office.get("/office/members/new"), "Add a metering point")
    page = submit(office, page, "Continue", {"name": "Ben", "point-0": ADA, "iban": "AT12"})
    assert (page.status_code, list_invalid_fields(page)) == (422, ["point-0", "iban"])
    fields = {"point-0": BEN, "iban": IBAN, "from-0": "2027-01-01"}
    preview = submit(office, page, "Continue", fields)
    assert "Member number 3 Name Ben" in words_of(preview)
    assert f'value="{BEN}"' in submit(office, preview, "Back to the form").text
    assert read_people(own) == before
    assert "Ben was saved" in submit(office, preview, "Add member").text
    assert "Ben was saved" in submit(office, preview, "Add member").text
    assert submit(office, preview, "Add member", {"request_id": "new"}).status_code == 422
    assert len(read_people(own)) == 3
    assert "settled again" not in words_of(preview)
    assert not find_stale_days(Office.open(own), read_people(own))

    assert office.get("/office/members/m3/export").json()["member"]["party"]["iban"] == IBAN
    office.post("/office/members/m3/invitation")
    page = office.get("/office/members/m3/erase")
    assert list_invalid_fields(submit(office, page, "Erase permanently", {"number": "1"})) == [
        "number"
    ]
    assert "Member 3 was erased" in submit(office, page, "Erase permanently", {"number": "3"}).text
    assert read_people(own)[2].is_forgotten
    assert not any(account.member for account in office.app.state.site.accounts.list_all())
    assert office.get("/office/members/m3").status_code == 404


def test_a_member_with_open_days_is_not_erased(own, office):
    assert "cannot be erased yet" in words_of(office.get("/office/members/m1/erase"))
    assert "not completed" in words_of(
        office.post("/office/members/m1/erase", data={"number": "1"})
    )
    assert not read_people(own)[0].is_forgotten


def test_only_edits_that_affect_money_have_a_preview(own, office):
    first = office.get("/office/members/m1/edit")
    assert "Nothing has changed" in submit(office, first, "Continue").text
    assert "Ada Moser was saved" in submit(office, first, "Continue", {"town": "Wels"}).text
    assert "changed after you opened" in words_of(
        submit(office, first, "Continue", {"street": "Weg"})
    )
    preview = submit(office, office.get("/office/members/m1/edit"), "Continue", {"iban": IBAN})
    assert "A bank account changes" in words_of(preview)
    assert read_people(own)[0].member.party.iban == ""
    submit(office, preview, "Save changes")
    party = read_people(own)[0].member.party
    assert (party.town, party.iban) == ("Wels", IBAN)
    preview = submit(office, office.get("/office/members/m1/edit"), "Continue", {"group": "Firms"})
    assert not read_people(own)[0].member.group_steps
    submit(office, preview, "Save changes")
    assert read_people(own)[0].member.get_group(date(2027, 1, 1)) == "Firms"


def test_a_new_status_or_price_starts_after_the_invoiced_days(own, office):
    changes = {"vat": "standard", "price-0": "9", "vat_id": "ATU12345675", "town": "Linz"}
    preview = submit(office, office.get("/office/members/m2/edit"), "Continue", changes)
    page = submit(office, preview, "Back to the form")
    submit(office, submit(office, page, "Continue"), "Save changes")
    saved, days = read_people(own)[1].member, (date(2026, 11, 30), date(2026, 12, 1))
    assert list(map(saved.get_vat_status, days)) == ["private", "standard"]
    earlier, later = saved.holdings
    assert (earlier.last_day, later.first_day) == days
    assert (earlier.price_micro_per_kwh, later.price_micro_per_kwh) == (None, 90_000)
    preview = submit(office, office.get("/office/members/m2/edit"), "Continue", {"iban": IBAN})
    submit(office, preview, "Save changes")
    member = read_people(own)[1].member
    assert member.party.iban == IBAN
    assert (member.vat_steps, member.holdings) == (saved.vat_steps, saved.holdings)


def test_ending_a_membership_shows_the_correction(own, office):
    page = office.get("/office/members/m1/end")
    assert submit(office, page, "Show preview", {"last_day": "soon"}).status_code == 422
    preview = submit(office, page, "Show preview", {"last_day": "2026-11-29"})
    assert "€0.96" in words_of(preview)
    assert "Former member" in words_of(submit(office, preview, "Save changes"))
    assert read_people(own)[0].member.holdings[0].last_day == date(2026, 11, 29)
    assert not find_stale_days(Office.open(own), read_people(own))


def test_an_old_table_shows_what_it_would_undo(own, office, tmp_path):
    table = tmp_path / "old.csv"
    table.write_text(f"{OLD}Ben Kern;{BEN};Verbrauch;angefragt;\n", "utf-8")
    stale = send_files(office, "/office/members", table)
    submit(office, office.get("/office/members/m1/edit"), "Continue", {"town": "Wels"})
    assert "changed after the preview" in words_of(submit(office, stale, "Import the table"))
    preview = send_files(office, "/office/members", table)
    assert "Ada Moser Town Wels Removed" in words_of(preview)
    assert len(read_people(own)) == 2
    assert "1 new, 1 changed" in submit(office, preview, "Import the table").text
    for name in ("export.csv", "export.xlsx", "template.xlsx"):
        (tmp_path / name).write_bytes(office.get(f"/office/members/{name}").content)
        text = words_of(send_files(office, "/office/members", tmp_path / name))
        assert ("has no" if "template" in name else "Nothing would change") in text


def test_a_read_only_server_changes_nothing(own):
    before = read_people(own)
    with clicking(own, can_write=False) as client:
        page = submit(client, client.get("/office/members/m1/edit"), "Continue", {"town": "Wels"})
        assert "without the passphrase" in words_of(page)
        assert client.post("/office/members/applications", data={"is_on": "on"}).status_code == 422
        assert client.get("/office/members/m1/limits").status_code == 404
    assert read_people(own) == before


def test_limits_and_keys_of_a_trading_member(tmp_path):
    folder = trading_community.found(tmp_path, "bilateral").folder
    with clicking(folder) as client:
        page = client.get("/office/members/m2/limits")
        rejected = submit(client, page, "Save instructions", {"full_sell_above": "900"})
        assert list_invalid_fields(rejected) == ["full_sell_above"]
        changes = {"full_sell_above": "12,5", "contract_percent": "20"}
        assert "12.5 ct/kWh" in words_of(submit(client, page, "Save instructions", changes))
        submit(client, client.get("/office/members/m2/limits"), "Save instructions")
        assert (
            "Nothing has changed"
            in submit(client, client.get("/office/members/m2/edit"), "Continue").text
        )
        given = read_instructions(Office.open(folder), read_people(folder)[1])
        assert given == {"sell_above": 12.5, "contract_percent": 20, "plant_kw": 5, "annual_kwh": 0}
        released = {"trade": "on", "buy": "on", "retire_certificates": "on", "buy_below": "20.125"}
        client.post("/office/members/m2/limits", data=released | {"more": "contract_percent = 30"})
        given = read_instructions(Office.open(folder), read_people(folder)[1])
        assert given == {"sell": False, "buy_below": 20.125, "contract_percent": 30}

        page = client.get("/office/members/m1/keys")
        assert 'device = "m1-meter1"' in submit(client, page, "Issue a new key").text
        assert "can no longer report" in submit(client, page, "Revoke the key").text
        fields = {"holder": "member", "public_key": "00" * 32}
        assert list_invalid_fields(submit(client, page, "Replace the key", fields)) == [
            "public_key"
        ]
        fields["public_key"] = SigningKey(bytes(32)).public.hex()
        assert "Held by the member" in words_of(submit(client, page, "Replace the key", fields))
    assert holds_own_key(Office.open(folder), read_people(folder)[0])
