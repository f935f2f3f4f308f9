"""The name on the community's account, which everything that a bank reads must have."""

from datetime import date
from unittest.mock import patch

import msgspec
from tests.support.sepa_office import ADA_IBAN, TABLE, Run, build_office, close_month, configure
from tests.unit.community.invoicing.test_pdf import text_of

from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.views.books.pdf import Letter, Transfer, write_pdf
from gridpact.core.text.translation import Message

HOLDER = "Verein Sonnenstrom"


def test_documents_letters_and_bank_files_name_the_holder(tmp_path):
    office = build_office(tmp_path, TABLE.replace(f"{ADA_IBAN};M-1;10.01.2026", ";;"))
    with patch("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF"):
        close_month(office, 6)
    office = configure(office, account_holder=f'"{HOLDER}"')
    path = close_month(office, 7)[0]
    old, new = (item.document for item in issued_documents(office) if item.member == "m1")
    # The ledger has the hash of the stored form, so a document without a holder has no new key.
    assert b"holder" not in msgspec.json.encode(old)
    assert (old.payee.name, new.payee.name, new.seller.name) == ("Sonnfeld", HOLDER, "Sonnfeld")
    assert HOLDER in text_of(path.read_bytes())
    assert f"<ram:AccountName>{HOLDER}<".encode() in write_xml(new)

    letter = Letter(Message("Reminder"), date(2026, 8, 4), new.buyer, [Transfer(96, "RF18", "1")])
    assert HOLDER in text_of(write_pdf(office, letter))
    sent = Run(office, 8, 10)
    assert set(sent.texts("PmtInf/Cdtr/Nm")) == set(sent.texts("PmtInf/Dbtr/Nm", "payout"))
    assert set(sent.texts("PmtInf/Cdtr/Nm")) == {HOLDER}
