"""The payment code is the one that Segno draws by itself."""

import io
from dataclasses import replace
from decimal import Decimal
from random import Random

import pytest
from segno.helpers import make_epc_qr
from tests.support.document_cases import COMMUNITY

from gridpact.community.invoicing.payment_code import AMOUNT_MAX_CENTS, draw_payment_code
from gridpact.community.invoicing.references import make_reference

NAMES = ("Grün ", "Łódź ", "Ēģ ", "Ток ", "Ήλιος ", "Þórŋ ", "5 € ", "Ток Ήλιος ", "x")
"""Names for each character set."""


@pytest.mark.parametrize("seed", range(18))
def test_code_equals_that_of_segno(seed):
    rng = Random(seed)
    name = NAMES[seed % len(NAMES)] * rng.randint(1, 20)
    payee = replace(COMMUNITY, name=name, bic=rng.choice(("", COMMUNITY.bic)))
    cents = rng.randint(1, 999) * 10 ** rng.randint(0, 8)
    number = f"2026-{rng.randrange(10_000):04}"
    text, reference = (None, make_reference(number)) if seed % 2 else (number, None)
    code = make_epc_qr(name[:70], payee.iban, Decimal(cents) / 100, text, reference, payee.bic)
    expected = io.BytesIO()
    code.save(expected, kind="svg", border=0)
    assert draw_payment_code(payee, cents, text or reference) == expected.getvalue().decode()


@pytest.mark.parametrize("cents", [0, -1, AMOUNT_MAX_CENTS + 1])
def test_impossible_amount_is_rejected(cents):
    with pytest.raises(ValueError, match=f"amount of {cents} cents"):
        draw_payment_code(COMMUNITY, cents, "2026-0001")


@pytest.mark.parametrize("cents", [1, AMOUNT_MAX_CENTS])
def test_the_smallest_and_largest_amounts_have_a_code(cents):
    assert "<svg" in draw_payment_code(COMMUNITY, cents, "2026-0001")
