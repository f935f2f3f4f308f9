"""A community in operation, by its commands: members join, files come in, a month is closed.

Ada takes a kWh each hour, Sun gives two from 8 to 16 o'clock; energy costs 12 cents and earns 10.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from pathlib import Path

import msgspec
import pytest
from tests.support.clock import move_clock
from tests.support.community_folder import (
    ADA,
    BEN,
    BOOKED,
    DAYS,
    FIRST,
    SUN,
    SUNS,
    TABLE,
    TODAY,
    bill,
    day_file,
    join,
    month,
    statement,
    take,
)
from tests.support.sepa_office import configure
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.apps.cli.office.commands import ask
from gridpact.community.actions.billing.changed_amounts import corrections
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close, end_days
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.members.registration.update import update_of
from gridpact.community.actions.payments.bookings import book
from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.billing.issue_log import read_bills
from gridpact.community.invoicing import write_pdf
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, MARKET, OFFICE, SETTINGS, Office, Task
from gridpact.community.payments.balance_report import open_lines
from gridpact.community.payments.batches import prepare
from gridpact.community.payments.write_offs import write_off
from gridpact.core.errors import InputError
from gridpact.core.model import Verdict
from gridpact.core.text.formatting import NO_BREAK
from gridpact.ledger.days.types import (
    DayEnergy,
    DocumentCount,
    count_key,
    energy_key,
)
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import audit_ledger
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import unlock


@pytest.mark.parametrize(
    ("day", "hours"),
    [
        (date(2026, 10, 25), [0, 1, 2, *range(2, 24)]),
        (date(2026, 3, 29), [0, 1, *range(3, 24)]),
    ],
)
def test_the_file_of_a_day_on_which_clocks_change(
    office: Office, day: date, hours: list[int]
) -> None:
    """Alone in its file, since files come daily: each hour is one of 25, or of 23."""
    join(office, TABLE.replace("Verbrauch;", "Verbrauch;01.01.2026"))
    path = office.folder.parent / "day.csv"
    rows = [f"{day:%d.%m.%Y} {hour:02}:00;1,000;{hour % 2},500" for hour in hours]
    path.write_text("\n".join([f"Zeit;{ADA};{SUN}", *rows]), "utf-8")
    assert take(office, path) == [day]
    energy = office.value(energy_key("m1", MARKET, day.isoformat()), DayEnergy)
    assert energy is not None
    assert sum(energy.points[0].taken_wh) == 1000 * len(hours)


def test_a_day_is_imported_once_and_corrected_by_what_differs(office: Office) -> None:
    """Eight of Ada's kWh come from Sun; then Sun turns out to have given half a kWh an hour."""
    path = day_file(office.folder.parent, FIRST)
    assert take(office, path) == [FIRST]
    assert (bill(office, "m1").total_nano, bill(office, "m2").total_nano) == (-96e7, 80e7)
    month = path.parent / "november"
    month.mkdir()
    path.rename(month / path.name)
    assert import_of(office, [month], {}, estimates=False).tasks == []
    assert take(office, day_file(office.folder.parent, FIRST, sun=0.5)) == [FIRST]
    assert (bill(office, "m1").total_nano, bill(office, "m2").total_nano) == (-48e7, 40e7)
    assert audit_ledger(office.folder / LEDGER).ok


def test_a_day_waits_for_everybody_who_takes_part(office: Office) -> None:
    """Ben joins on the third, and the days before do without him."""
    join(office, TABLE + f"Ben Kern;{BEN};Verbrauch;03.11.2026\n")
    folder = office.folder.parent
    assert take(office, day_file(folder, date(2026, 11, 2))) == [date(2026, 11, 2)]
    third = import_of(office, [day_file(folder, date(2026, 11, 3))], {}, estimates=False)
    assert third.waiting == {date(2026, 11, 3): ["Ben Kern"]}
    assert take(office, day_file(folder, date(2026, 11, 3), ben=True)) == [date(2026, 11, 3)]
    assert bill(office, "m3").bought_wh == 8_000


def test_a_week_in_which_somebody_joins_is_settled(office: Office) -> None:
    """Ben's column is empty in the first four days of quarter hours."""
    join(office, TABLE + f"Ben Kern;{BEN};Verbrauch;05.11.2026\n")
    rows = [f"Zeit;{ADA} (kWh);{SUN} (kWh);{BEN} (kWh)"]
    for quarter in range(7 * 96):
        time = datetime(2026, 11, 1, tzinfo=UTC) + timedelta(minutes=15 * quarter)
        rows.append(f"{time:%d.%m.%Y %H:%M};0,250;0,500;" + "0,250" * (quarter >= 4 * 96))
    path = office.folder.parent / "week.csv"
    path.write_text("\n".join(rows), encoding="utf-8")
    assert take(office, path) == [FIRST + timedelta(days=n) for n in range(7)]
    assert bill(office, "m3").bought_wh == 3 * 24_000


def test_a_month_becomes_documents_whose_cents_are_the_ledgers(office: Office) -> None:
    """240 kWh at 12 cents and 10 cents."""
    month(office)
    key = unlock(office.folder / KEY)
    pages = close(office, "2026-11", key, TODAY)
    assert [page.name for page in pages] == ["2026-0001.pdf", "2026-0002.pdf"]
    assert all(page.read_bytes().startswith(b"%PDF") for page in pages)
    papers = {one.member: one.documents[0] for one in read_bills(office, "2026-11")}
    assert {name: paper.total_cents for name, paper in papers.items()} == {"m1": 2880, "m2": 2400}
    assert papers["m1"].check_code == papers["m2"].check_code
    accounts = [office.value(account_key(name), Account) for name in ("m1", "m2")]
    assert [one.available_nano for one in accounts if one] == [-28_800_000_000, 24_000_000_000]
    assert audit_ledger(office.folder / LEDGER).ok


def test_a_correction_after_the_invoice_is_on_the_next_one(office: Office) -> None:
    month(office)
    key = unlock(office.folder / KEY)
    close(office, "2026-11", key, TODAY)
    take(office, day_file(office.folder.parent, FIRST, sun=0.5))
    assert bill(office, "m1").lines == DAYS
    after = bill(office, "m1", "2026-12")
    assert (after.total_nano, after.lines) == (48e7, 2)
    wrong_year = day_file(office.folder.parent, date(2025, 11, 1))
    late = import_of(office, [wrong_year], {}, estimates=False)
    assert (late.tasks, "too late" in late.left_out[0]) == ([], True)


def test_only_readings_that_differ_come_too_late(office: Office) -> None:
    month(office)
    key = unlock(office.folder / KEY)
    close(office, "2026-11", key, TODAY)
    end_days(office, key, date(2027, 6, 1))
    files = [day_file(office.folder.parent, FIRST + timedelta(days=n)) for n in range(3)]
    assert import_of(office, files, {}, estimates=False).left_out == []
    day_file(office.folder.parent, FIRST + timedelta(days=1), sun=0.5)
    (told,) = import_of(office, files, {}, estimates=False).left_out
    assert told.startswith("readings of 2026-11-02 come too late")


@pytest.mark.parametrize(
    ("period", "told"),
    [
        ("2026-12", r"ends on 31\sDecember 2026"),
        ("2026-11", "2026-11-01 to 2026-11-30 wait for readings of all members"),
        ("Nov", "2026-11"),
    ],
)
def test_a_period_closes_when_it_is_over_and_settled(
    office: Office, period: str, told: str
) -> None:
    with pytest.raises(InputError, match=told):
        close(office, period, unlock(office.folder / KEY), TODAY)
    assert not (office.folder / "documents").exists()


def test_a_community_may_begin_within_a_period(office: Office) -> None:
    """Files begin on the sixteenth; without first days in the member table fifteen are missing."""
    folder, key = office.folder.parent, unlock(office.folder / KEY)
    take(office, *(day_file(folder, date(2026, 11, day)) for day in range(16, 31)))
    with pytest.raises(InputError, match=r"2026-11-15 wait for readings .* from a later day"):
        close(office, "2026-11", key, TODAY)
    join(
        office,
        TABLE.replace("Verbrauch;", "Verbrauch;16.11.2026").replace("gung;", "gung;16.11.2026"),
    )
    assert len(close(office, "2026-11", key, TODAY)) == 2


def test_an_unfinished_month_names_what_is_missing(office: Office) -> None:
    """Ben joins on the third, and no file has him; files end on the fifth."""
    join(office, TABLE + f"Ben Kern;{BEN};Verbrauch;03.11.2026\n")
    folder = office.folder.parent
    take(office, *(day_file(folder, date(2026, 11, day)) for day in range(1, 6)))
    with pytest.raises(InputError) as refused:
        close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    remedy = "run `gridpact community import` with them"
    assert [str(one) for one in refused.value.problems] == [
        f"2026-11: 2026-11-03 to 2026-11-05 wait for readings of Ben Kern; {remedy}",
        f"2026-11: 2026-11-06 to 2026-11-30 wait for readings of all members; {remedy}",
    ]


def test_somebody_who_is_missing_in_the_table_is_asked_for(office: Office) -> None:
    before = (office.folder / "office.sqlite").read_bytes()
    with pytest.raises(InputError, match="Sun GmbH is not in the table"):
        join(office, TABLE.rsplit("\n", 2)[0] + "\n")
    assert (office.folder / "office.sqlite").read_bytes() == before


def test_a_mistyped_metering_point_is_told(office: Office) -> None:
    """Ben joins after the last readings, so nobody expects any of him."""
    take(office, day_file(office.folder.parent, FIRST))
    path = office.folder.parent / "members.csv"
    rows = TABLE.replace("\n", ";\n").replace("von;", "von;Telefon")
    path.write_text(rows.replace(ADA, ADA[:-1] + "7") + f"Ben Kern;{BEN};Verbrauch;02.11.2026;\n")
    update = update_of(office, path)
    new = ADA[:-1] + "7"
    told = f"Ada Moser; metering point removed: {ADA}; metering point added: {new}"
    assert (update.joined, update.changed) == (["Ben Kern"], [told])
    assert "settled without the readings of Ada Moser" in str(update.remarks[-1])
    assert update.unused == ["Telefon"]
    assert list(map(str, update.remarks[:-1])) == [
        f"metering points without any readings so far: Ada Moser, {new}",
    ]


def test_the_command_says_what_changes(office: Office) -> None:
    """Ada's name is mistyped, and the column with her last day has a name that is not read."""
    head, row = "Name;Zählpunkt;Richtung;Tarif;Ort;", f";{ADA};Verbrauch;"
    suns = SUNS.replace("\n", ";;\n")
    join(office, f"{head}bis\nAda Moser{row}Haus;Wien;31.12.2026\n{suns}")
    path = office.folder.parent / "members.csv"
    path.write_text(f"{head}Austritt am\nAda Mooser{row}Büro;Linz;31.12.2026\n{suns}", "utf-8")
    terms = "last day 2026-12-31 before, none now, tariff Haus before, Büro now"
    told = f"Ada Mooser; Ada Moser before; {ADA}: {terms}; other town"
    assert update_of(office, path).changed == [told]


def test_the_status_names_days_that_wait(office: Office) -> None:
    """Ben joins on the third without readings until the fifth; the sixth has no file."""
    join(office, TABLE + f"Ben Kern;{BEN};Verbrauch;03.11.2026\n")
    for day in (2, 3, 4, 5, 7):
        take(office, day_file(office.folder.parent, date(2026, 11, day), ben=day > 4))
    said = CliRunner().invoke(app, ["community", "status", str(office.folder)]).output
    assert said.splitlines()[:-1] == [  # The last line asks for a target.
        "Sonnfeld: 3 members",
        "last settled day: 2026-11-07; documents of 0 periods",
        "! 2026-11-03 to 2026-11-04 wait for readings of Ben Kern",
        "! 2026-11-06 waits for readings of all members",
    ]


def test_the_commands_say_what_they_do(tmp_path: Path) -> None:
    move_clock(TODAY)
    (tmp_path / "m.csv").write_text(TABLE, encoding="utf-8")
    path = day_file(tmp_path, FIRST)
    folder = str(tmp_path / "c")
    said = [
        CliRunner().invoke(app, ["community", *args]).output
        for args in (
            ["init", folder, "--name", "Sonnfeld", "--unsealed"],
            ["members", folder, str(tmp_path / "m.csv")],
            ["import", folder, str(path), "--dry-run"],
            ["import", folder, str(path)],
            ["import", folder, str(path)],
        )
    ]
    assert SETTINGS in said[0]
    assert "joins: Ada Moser\njoins: Sun GmbH" in said[1]
    assert [("nothing new" in text, "1 settled" in text) for text in said[2:]] == [
        (False, True),
        (False, True),
        (True, False),
    ]
    assert "in intervals of 60 minutes" in said[2]
    sums = "members consumed 24.0 kWh and fed in 16.0 kWh"
    assert [sums in text.replace(NO_BREAK, " ") for text in said[2:]] == [True, True, False]


def test_who_starts_a_command_by_a_timer_is_told_how_to_give_the_passphrase() -> None:
    with CliRunner().isolation(), pytest.raises(InputError, match="--passphrase-file"):
        ask("Passphrase for the office's key: ")


def test_settings_name_what_is_wrong(office: Office) -> None:
    path = office.folder / SETTINGS
    right = path.read_text()
    for wrong, told in (
        (right.replace("shared = 12", "shared = 9"), "delivered = 10 is above"),
        (right.replace('billing = "month"', 'billing = "week"'), "week"),
        (right + "colour = 1\n", "colour"),
        (right.replace("Europe/Vienna", "Wien"), "'Wien' is not a known time zone"),
    ):
        path.write_text(wrong)
        with pytest.raises(InputError, match=told):
            Office.open(office.folder)
    assert msgspec.toml.decode(right)["name"] == "Sonnfeld"


def test_a_member_that_has_left_and_paid_is_forgotten(office: Office) -> None:
    """Ada leaves in November; before her days end and her invoice is paid she stays."""
    month(office)
    key = unlock(office.folder / KEY)
    join(office, f"Name;Zählpunkt;Richtung;bis\nAda Moser;{ADA};Verbrauch;30.11.2026\n{SUNS}")
    close(office, "2026-11", key, TODAY)
    before = dict(office.entries)
    with pytest.raises(InputError, match=r"after 1.March 2027[\s\S]*owes €28.80"):
        forget(office, "Ada Moser", key)
    assert office.entries == before
    book(office, [statement(office.folder.parent, ("2026-0001", "28,80"))], key, BOOKED)
    end_days(office, key, date(2027, 3, 4))
    late = import_of(office, [day_file(office.folder.parent, FIRST, sun=0.5)], {}, estimates=False)
    assert (late.tasks, "too late" in late.left_out[0]) == ([], True)
    left = forget(office, "Ada Moser", key)
    assert (len(left.documents), left.until) == (1, date(2034, 1, 1))
    assert left.removed.documents >= DAYS
    assert "Ada" not in repr(read_people(office.folder))
    assert not any("/m1/" in name for name in office.entries if not name.startswith("closure"))
    join(office, f"Name;Zählpunkt;Richtung;bis\n{SUNS}")
    later = date(2027, 3, 4)
    assert take(office, day_file(office.folder.parent, later)) == [later]
    assert [page.stem for page in close(office, "2026-11", key, later)] == ["2026-0002"]
    assert audit_ledger(office.folder / LEDGER).ok


def test_a_few_cents_are_written_off_and_the_ledger_says_so(office: Office) -> None:
    """Ada paid two cents less, and has left."""
    month(office)
    key = unlock(office.folder / KEY)
    join(office, f"Name;Zählpunkt;Richtung;bis\nAda Moser;{ADA};Verbrauch;30.11.2026\n{SUNS}")
    close(office, "2026-11", key, TODAY)
    book(
        office,
        [statement(office.folder.parent, ("2026-0001", "28,78"))],
        key,
        BOOKED,
        ["2026-0001"],
    )
    end_days(office, key, date(2027, 6, 1))
    with pytest.raises(InputError, match=r"owes €0.02[\s\S]*bank write-off"):
        forget(office, "Ada Moser", key)
    pay = ["community", "bank", "write-off", str(office.folder), "2026-0001"]
    said = [CliRunner().invoke(app, pay).output for _ in range(2)]
    assert said == [
        "E2  €0.02 on 2026-12-17: written off on 2026-0001 of Ada Moser\n",
        "Nothing is open to write off.\n",
    ]
    exported = office.folder / "m1.json"
    CliRunner().invoke(
        app, ["ledger", "export", "m1", str(office.folder / LEDGER), "-o", str(exported)]
    )
    assert '"written off, phase ' in exported.read_text()
    office.read()
    assert forget(office, "Ada Moser", key).documents
    assert audit_ledger(office.folder / LEDGER).ok


def test_a_fee_is_due_without_shared_energy(office: Office) -> None:
    """Sun's roof is under snow all month."""
    path = office.folder / SETTINGS
    text = path.read_text().replace("fee_per_month = 0", "fee_per_month = 1.5")
    path.write_text(text.replace("notes = []", 'notes = ["Danke."]'))
    office = Office.open(office.folder)
    folder = office.folder.parent
    take(office, *(day_file(folder, FIRST + timedelta(days=n), sun=0) for n in range(DAYS)))
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    papers = [one for each in read_bills(office, "2026-11") for one in each.documents]
    assert [(one.kind, one.total_cents) for one in papers] == [("invoice", 150)] * 2
    assert {one.notes for one in papers} == {("Danke.",)}
    assert audit_ledger(office.folder / LEDGER).ok


PAYERS = (
    "Name;Zählpunkt;Richtung;Tarif;IBAN;Mandat-Ref.;Mandat-Dat.;USt-Status;SteuerNr.;Straße;Ort\n"
    f"Ada Moser;{ADA};Verbrauch;Haus;AT48 3200 0000 1234 5864;M-1;01.10.2026;;;;\n"
    f"Sun GmbH;{SUN};Erzeugung;;AT026000000001349870;;;Landwirt;12 345/6789;Weg 1;Linz\n"
)


def test_tariffs_fees_mandates_and_taxes_reach_documents_and_the_bank(office: Office) -> None:
    """Ada pays 14 cents for half of the month, then 15, and a fee; Sun gets 13 % of VAT."""
    path = office.folder / SETTINGS
    text = path.read_text().replace("fee_per_month = 0", "fee_per_month = 1.5")
    text = text.replace('creditor_id = ""', 'creditor_id = "AT61ZZZ01234567890"')
    tariff = "[tariffs]\nHaus = {2026-01-01 = 14, 2026-11-16 = 15}\n[sender]"
    path.write_text(text.replace("[tariffs]", "#").replace("[sender]", tariff))
    office = Office.open(office.folder)
    join(office, PAYERS)
    month(office)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    (invoice,), (fee, credit) = (one.documents for one in read_bills(office, "2026-11"))
    assert [line.net_cents for line in invoice.lines] == [1800, 1680, 150]
    assert (fee.total_cents, fee.elsewhere_cents) == (150, None)
    assert (credit.net_cents, credit.total_cents) == (2400, 2712)
    written, left_out = prepare(office, datetime(2026, 12, 4, tzinfo=UTC))
    assert (list(written.values()), left_out) == (
        ["1 direct debit, 36.30 EUR together", "1 payout, 27.12 EUR together"],
        [],
    )
    assert b"<MndtId>M-1</MndtId>" in next(iter(written)).read_bytes()
    assert list(open_lines(office, date(2026, 12, 18))) == [
        "Ada Moser owes 36.30 EUR, 2026-0001, direct debit on 2026-12-17, not booked so far",
        "Sun GmbH gets 25.62 EUR together:",
        "  owes 1.50 EUR, 2026-0002, due since 2026-12-17",
        "  gets 27.12 EUR, 2026-0003, payout on 2026-12-17, not booked so far",
    ]
    with pytest.raises(InputError, match="in a bank file for 17"):
        write_off(office, ["2026-0003"], unlock(office.folder / KEY), TODAY)
    cancel(office, "2026-0001", unlock(office.folder / KEY), TODAY)
    assert list(open_lines(office, TODAY))[:3] == [
        "Ada Moser owes 0.00 EUR together:",
        "  owes 36.30 EUR, 2026-0004, cancels 2026-0001, direct debit on 2026-12-17",
        (
            "  gets 36.30 EUR, 2026-0004, cancels 2026-0001, "
            "waits for a new document: close 2026-11 again"
        ),
    ]
    assert audit_ledger(office.folder / LEDGER).ok


def collecting(office: Office, table: str) -> Office:
    """Close November, for which Ada owes 28.80 EUR by direct debit and Sun gets 27.12 EUR."""
    path = office.folder / SETTINGS
    text = path.read_text().replace('creditor_id = ""', 'creditor_id = "AT61ZZZ01234567890"')
    path.write_text(text)
    office = Office.open(office.folder)
    join(office, table)
    month(office)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    return office


def test_a_document_proves_its_bill_to_whoever_has_the_neighbours_code(office: Office) -> None:
    """Whoever writes another amount of energy on it is refused."""
    prices = msgspec.structs.replace(office.settings.prices, fee_per_month=1.5)
    office.settings = msgspec.structs.replace(office.settings, prices=prices)
    month(office)
    pages = close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    code = read_bills(office, "2026-11")[1].documents[0].check_code
    assert len(code.replace(" ", "")) == 32
    good, bad = (
        CliRunner().invoke(app, ["verify", str(pages[0]), "--root", text])
        for text in (code, code[::-1])
    )
    assert good.exit_code == 0
    assert good.output.splitlines()[1:-1] == [
        "2026-0001 of Ada Moser:",
        "  energy 28.80 + fee 1.50 = 30.30 EUR in the PDF's data",
        "the ledger has these amounts, for its member m1 in 2026-11:",
        "  energy 28.80 for 240.000 kWh",
        "nobody but the office vouches for the readings",
        "any later correction appears on a later document",
    ]
    assert (bad.exit_code, "does not begin with" in bad.output) == (1, True)
    ada = read_bills(office, "2026-11")[0]
    lines = (replace(ada.documents[0].lines[0], net_cents=2980), *ada.documents[0].lines[1:])
    dearer = replace(ada.documents[0], lines=lines)
    pages[0].write_bytes(write_pdf(dearer, {"bill.proof.json": ada.proof}))
    bad = CliRunner().invoke(app, ["verify", str(pages[0]), "--root", code])
    assert (bad.exit_code, bad.stdout) == (1, "")
    assert "energy on 2026-0001 is 29.80 EUR, but the ledger has 28.80 EUR" in bad.stderr


def test_nothing_is_imported_while_documents_wait_for_their_numbers(
    office: Office, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A correction would change bills whose documents are written already."""
    month(office)
    monkeypatch.setattr(
        "gridpact.community.actions.billing.issuance.issue._make_task", lambda *_: 1 / 0
    )
    with pytest.raises(ZeroDivisionError):
        close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    path = day_file(office.folder.parent, FIRST, sun=0.5)
    with pytest.raises(InputError, match="2026-11: Closing this period was interrupted"):
        import_of(office, [path], {}, estimates=False)


def test_readings_whose_settlement_was_interrupted_are_settled_next_time(office: Office) -> None:
    """The process ends when the readings of a day, and later their correction, are written."""
    key = unlock(office.folder / KEY)
    for sun, earned in ((2.0, 80e7), (0.5, 40e7)):
        path = day_file(office.folder.parent, FIRST, sun=sun)
        tasks = import_of(office, [path], {}, estimates=False).tasks
        office.write([task for task in tasks if task.kind == Kind.DAY_ENERGY], key)
        again = import_of(office, [path], {}, estimates=False)
        assert [task.kind for task in again.tasks] == [Kind.SETTLE_DAY]
        office.write(again.tasks, key)
        assert bill(office, "m2").total_nano == earned
        assert import_of(office, [path], {}, estimates=False).tasks == []


def leave_waiting(office: Office, tasks: Sequence[Task]) -> None:
    """End as a process does that is killed before its barrier."""
    author = Author(OFFICE, unlock(office.folder / KEY).sign)
    told = send(
        office.folder / LEDGER,
        [TransactionRequest(author, task.kind, task.body, task.payload) for task in tasks],
    )
    assert set(told) <= {Verdict.ACCEPTED}
    office.read()


def test_what_waited_for_its_barrier_is_not_done_twice(
    office: Office, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Documents and a payment are sent, and the process ends before they take effect."""
    month(office)
    key = unlock(office.folder / KEY)
    path = statement(office.folder.parent, ("2026-0001", "28,80"))
    for command in (
        lambda: close(office, "2026-11", key, TODAY),
        lambda: book(office, [path], key, BOOKED),
    ):
        monkeypatch.setattr(Office, "write", lambda self, tasks, _: leave_waiting(self, tasks))
        command()
        monkeypatch.undo()
        command()
    account = office.value(account_key("m1"), Account)
    assert account is not None
    assert account.available_nano == 0
    assert office.value(count_key("community"), DocumentCount) == DocumentCount(2)


@pytest.mark.parametrize(
    ("community", "status", "taxed"),
    [("standard", "private", "Ada Moser"), ("small_business", "standard", "Sun GmbH")],
)
def test_a_correction_has_the_vat_of_its_seller(
    office: Office, community: str, status: str, taxed: str
) -> None:
    """The community sells to Ada and buys from Sun, so Ada's own status never matters."""
    details = f"{status};ATU12345675;Feldweg 1;Linz"
    rows = f"Ada Moser;{ADA};Verbrauch;{details}\nSun GmbH;{SUN};Erzeugung;{details}\n"
    join(office, f"Name;Zählpunkt;Richtung;VAT status;VAT id;street;town\n{rows}")
    office = configure(office, vat=f'"{community}"')
    month(office)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    found = import_of(office, [day_file(office.folder.parent, FIRST, sun=0.5)], {}, estimates=False)
    changes = corrections(office, read_people(office.folder), found.tasks)
    assert [change.member for change in changes if change.before_vat] == [taxed]


def test_a_correction_says_what_it_does_before_it_is_written(office: Office) -> None:
    """Sun gave half a kWh an hour on two days, then has left before the last day."""
    month(office)
    days = [day_file(office.folder.parent, FIRST + timedelta(days=n), sun=0.5) for n in (0, 2)]
    assert import_of(office, days, {}, estimates=False).corrections == []
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    before = dict(office.entries)
    found = import_of(office, days, {}, estimates=False)
    span = "on the next regular document, for the energy of 2 days from 2026-11-01 to 2026-11-03"
    told = [f"Ada Moser gets 0.96 EUR {span}", f"Sun GmbH owes 0.80 EUR {span}"]
    assert (found.corrections, office.entries) == (told, before)
    office.write(found.tasks, unlock(office.folder / KEY))
    totals = [bill(office, member, "2026-12").total_nano for member in ("m1", "m2")]
    assert totals == [96e7, -80e7]
    path = office.folder.parent / "members.csv"
    path.write_text(
        f"Name;Zählpunkt;Richtung;bis\nAda Moser;{ADA};Verbrauch;\n{SUNS[:-1]}29.11.2026"
    )
    assert update_of(office, path).corrections == [
        "Ada Moser gets 0.96 EUR on the next regular document, for the energy of 2026-11-30",
        "Sun GmbH owes 0.80 EUR on the next regular document, for the energy of 2026-11-30",
    ]
