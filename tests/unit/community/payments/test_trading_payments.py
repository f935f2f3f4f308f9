"""Direct debits, payouts and reminders of a trading community that is no rehearsal."""

from pypdf import PdfReader
from tests.support.clock import clock_at, freeze_clock
from tests.support.community_folder import with_sender
from tests.support.node_runs import advance, at
from tests.support.sepa_office import ADA_IBAN, SUN_IBAN, book_entries, configure
from tests.support.trading_community import admit, day, run
from tests.support.trading_invoices import TABLE, find_pdf, list_documents, report
from tests.unit.community.banking.test_sepa import checked

from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.payments.balances import account_items
from gridpact.node.signer.keyfile import unlock


def test_traded_energy_is_collected_paid_out_and_reminded(tmp_path):
    freeze_clock(at(29, 9))
    folder = tmp_path / "c"
    options = ("--market", "auction", "--slot-minutes", 60, "--term", "wait=1d", "--unsealed")
    run("community", "init", folder, "--name", "Sonnfeld", "--start", day(30), *options)
    (folder / SETTINGS).write_text(with_sender((folder / SETTINGS).read_text("utf-8")), "utf-8")
    configure(Office.open(folder), language='"en"', creditor_id='"AT61ZZZ01234567890"')
    admit(folder, TABLE)
    agents = office_agents(folder, unlock(folder / KEY))
    assert not advance(folder, at(31, 1), agents, set_wall=freeze_clock)
    report(folder, 30)
    assert not advance(folder, at(32, 1), agents, set_wall=freeze_clock)
    run("community", "close", folder, "2026-11")
    ada, sun, ben = (list_documents(folder, member)[0] for member in ("m1", "m2", "m3"))
    assert (ada.energy_wh, sun.energy_wh, ada.issued) == (8000, 12_000, day(32))
    text = PdfReader(find_pdf(folder, ada)).pages[0].extract_text()
    assert ("Rehearsal" in text, "We collect on" in text) == (False, True)

    with clock_at(at(44, 9)):
        run("community", "bank", "sepa", folder)
    entries = []
    for kind, sign, document, iban in (
        ("collection", 1, ada, ADA_IBAN),
        ("payout", -1, sun, SUN_IBAN),
    ):
        (path,) = folder.rglob(f"*-{kind}.xml")
        root = checked(path.read_bytes())
        (amount,) = root.iterfind(".//{*}InstdAmt")
        assert amount.text == f"{document.total_cents / 100:.2f}"
        assert iban in [element.text for element in root.iterfind(".//{*}IBAN")]
        entries.append((sign * document.total_cents, root.findtext(".//{*}EndToEndId"), iban))
    book_entries(Office.open(folder), "2026-12-01", entries)
    unpaid = [item.member.name for item in account_items(Office.open(folder)) if item.open_cents]
    assert unpaid == ["Ben Kern", "Old Mill"]

    freeze_clock(at(47, 9))  # the day after the invoices were due
    run("community", "remind", folder)
    (path,) = folder.glob("reminders/*.pdf")
    text = PdfReader(path).pages[0].extract_text()
    assert all(part in text for part in ("Ben Kern", ben.number, f"€{ben.total_cents / 100:.2f}"))
    assert ("Rehearsal" in text, "AT61" in text) == (False, True)

    run("community", "books", folder, 2026, "--out", tmp_path / "books")
    assert "ehearsal" not in (tmp_path / "books/journal.csv").read_text("utf-8")
