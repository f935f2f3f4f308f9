"""A lost document with a correction gets its hash again, whichever release has issued it."""

import shutil
from dataclasses import replace

import pytest
from tests.support.peak_readings import DECEMBER, NOVEMBER, import_peaks, invoice_november
from tests.support.trading_invoices import JANUARY, close_december, list_documents

from gridpact.community.actions.billing.issuance import close as closing
from gridpact.community.actions.billing.issuance.earlier_drafts import convert_bill
from gridpact.community.actions.billing.issuance.recovery import Recovery
from gridpact.community.database.versions import DATABASE, REVISION
from gridpact.community.office import KEY, Office
from gridpact.node.signer.keyfile import unlock


@pytest.mark.parametrize(
    ("is_earlier", "energy_wh", "cents", "saved_cents", "note_count"),
    [
        (False, 10_120, [121, -10, -10, -11, -11, -11], 105, 3),
        # Release 0.7.0 has issued these figures.
        (True, 10_120, [122, -10, -11, -11, -11, -11], -115, 4),
        (True, 1010, [12, -10, -10, -11, -11, -11], None, 3),
    ],
)
def test_a_correction_is_recovered_without_its_pdf(
    tmp_path, monkeypatch, is_earlier, energy_wh, cents, saved_cents, note_count
):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    folder = invoice_november(tmp_path)
    import_peaks(folder, NOVEMBER, 19, 1110)
    import_peaks(folder, DECEMBER, 12, energy_wh)
    older = {name: (folder / name).read_bytes() for name in (DATABASE, REVISION)}
    with monkeypatch.context() as patch:
        if is_earlier:
            draft = closing.draft_bills
            patch.setattr(closing, "draft_bills", lambda *args: map(convert_bill, draft(*args)))
            patch.setattr(closing, "require_explained_totals", lambda *_: None)
        close_december(folder)
    _, invoice = list_documents(folder, "m1")
    assert [line.net_cents for line in invoice.lines] == cents
    assert (invoice.saved_cents, len(invoice.notes)) == (saved_cents, note_count)

    for name, content in older.items():
        (folder / name).write_bytes(content)
    shutil.rmtree(folder / "documents" / "2026-12")
    office = Office.open(folder, may_lack_members=True)
    Recovery(office, [], [], JANUARY, JANUARY).run(unlock(folder / KEY))
    _, recovered = list_documents(folder, "m1")
    assert replace(recovered, check_code=invoice.check_code) == invoice
