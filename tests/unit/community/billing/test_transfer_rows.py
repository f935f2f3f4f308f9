"""A bargain's transfer has its own row, which changes no total."""

from datetime import date

import lxml.html
import pytest
from tests.support.community_folder import join
from tests.support.trading_community import run
from tests.support.trading_invoices import (
    TABLE,
    catch_up,
    find_pdf,
    list_documents,
    report,
    start,
    trade,
)
from tests.unit.apps.web.member.member_client import browse

from gridpact.community.billing.drafts import NO_VAT
from gridpact.community.billing.market_rows import _price_sales
from gridpact.community.office import Office
from gridpact.core.model import BillLine, LineKind
from gridpact.core.text.translation import Message, Translator
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.billing.lines import sum_transfers_nano


def build_line(reference, energy_wh, amount_nano, kind=LineKind.SALE):
    return BillLine(1_461_974_400, kind, 0, reference, energy_wh, 0, amount_nano)


@pytest.mark.parametrize("sign", [1, -1])
def test_two_rows_are_rounded_like_the_one_that_they_replace(sign):
    # 20.4 and 10.4 cents would round to 30, but their sum to 31.
    lines = [build_line("c.day.traded", 1_000, sign * 204_000_000)]
    lines.append(build_line("c.day.transfer", 0, sign * 104_000_000))
    texts, translator = (Message("Total"), Message("Gain")), Translator("en", "AT", "EUR")
    rows = _price_sales(lines, texts, "self_billed", "energy", NO_VAT, translator)
    assert sum(row.amount_nano for row in rows) == sign * 31 * NANO_PER_CENT
    assert rows[-1].amount_nano == sign * 11 * NANO_PER_CENT


def test_a_daily_bills_transfer_is_the_price_of_a_slots_sale():
    lines = [build_line("c.1/sun/ann.flow", 500, 0)]
    for reference, amount_nano in (("c.1", 100), ("c.2", 20), ("c.3", -3)):
        lines.append(build_line(reference, 0, amount_nano, LineKind.TRANSFER))
    assert sum_transfers_nano(lines) == 20


def test_a_member_that_only_bids_sees_its_transfer_on_pages_and_on_its_credit_note(tmp_path):
    folder = start(tmp_path, "microgrid")
    cells = {
        "Name": "USt-Status;UID;Straße;PLZ;Ort",
        "Ben Kern": "standard;ATU13585627;Weg 1;4020;Linz",
    }
    rows = (f"{row};{cells.get(row.partition(';')[0], ';;;;')}" for row in TABLE.splitlines())
    join(Office.open(folder), "\n".join(rows))
    run("community", "instruct", folder, "Ada Moser", "--set", "green=[{percent=100, premium=6}]")
    run("community", "instruct", folder, "Ben Kern", "--set", "load_kw=[0]")
    trade(folder, 30, 12)
    report(folder, 29)
    report(folder, 30)
    catch_up(folder, 32, 1)
    with browse(folder, "m3") as client:
        history = client.app.state.site.folder.history
        totals = history.sum_member("m3", date(2026, 11, 29), date(2026, 11, 30))
        for path in ("/me?day=2026-11-29", "/me/trading?day=2026-11-29"):
            assert lxml.html.fromstring(client.get(path).text).xpath("//*[@id='transfer']")
    assert totals.transfer_nano == totals.earned_nano > 0
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    (note,) = (item for item in list_documents(folder, "m3") if item.kind == "self_billed")
    (row,) = note.lines
    assert (row.unit, row.net_cents) == ("piece", round(totals.transfer_nano / NANO_PER_CENT))
    assert "Side payment" in row.what
    assert note.total_cents == round(1.2 * row.net_cents)
    verified = run("verify", find_pdf(folder, note), "--root", note.check_code)
    (line,) = (line for line in verified.splitlines() if "side payment" in line)
    assert f"{row.net_cents / 100:.2f}" in line
