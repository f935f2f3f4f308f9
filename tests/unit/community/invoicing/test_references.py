"""Creditor references have valid check digits and go into the payment code's structured field."""

import pytest
from segno import helpers
from stdnum import iso11649
from tests.unit.community.banking.books import COMMUNITY

from gridpact.community.invoicing.payment_code import draw_payment_code
from gridpact.community.invoicing.references import make_reference


def test_every_invoice_number_has_its_own_valid_reference():
    references = {make_reference(f"2026-{number:04}") for number in range(9900, 10_100)}
    assert len(references) == 200
    assert all(map(iso11649.is_valid, references))


@pytest.mark.parametrize(
    ("reference", "fields"),
    [("RF3120260001", [b"RF3120260001"]), ("2026-0001", [b"", b"2026-0001"])],
)
def test_only_a_creditor_reference_is_structured(monkeypatch, reference, fields):
    payloads, make_qr = [], helpers.segno.make_qr

    def record(data, *arguments, **options):
        payloads.append(data)
        return make_qr(data, *arguments, **options)

    monkeypatch.setattr(helpers.segno, "make_qr", record)
    draw_payment_code(COMMUNITY, 1200, reference)
    assert payloads[0].split(b"\n")[9:] == fields  # EPC069-12: line 10 is structured, 11 is text
