"""The QR code of a SEPA transfer, which banks' apps read (EPC069-12, version 002).

Segno encodes it. The mask is chosen here, on arrays, because Segno's loops over all eight masks
take longer than the rest of the code. Both choose the same one.
"""

import io
import re
from contextlib import suppress
from decimal import Decimal
from functools import cache
from typing import TYPE_CHECKING

import numpy as np
import segno

from gridpact.community.invoicing.references import is_creditor_reference

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from gridpact.community.invoicing.types import Party

    Modules = NDArray[np.uint8]
    """A symbol's rows, with 1 for a dark module."""

AMOUNT_MAX_CENTS = 99_999_999_999
_ISO_8859_PARTS = {2: 1, 3: 2, 4: 4, 5: 5, 6: 7, 7: 10, 8: 15}
"""The part of ISO 8859 for each of the EPC's character sets. Set 1 is UTF-8."""
_RUN = re.compile(b"\0{5,}|\1{5,}")
_FINDER = re.compile(b"\1\0\1\1\1\0\1(?:(?<=\0{4}.{7})|(?=\0{4}))")


def draw_payment_code(payee: Party, amount_cents: int, reference: str) -> str:
    """Return the code as SVG."""
    content = _encode_transfer(payee, amount_cents, reference)
    code = segno.make_qr(content, error="m", boost_error=False, mask=0)
    symbols = np.array(code.matrix, np.uint8) ^ _compute_mask_changes(int(code.version))
    best = np.argmin([_compute_penalty(symbol) for symbol in symbols])
    code.matrix = tuple(map(bytearray, symbols[best]))
    picture = io.BytesIO()
    code.save(picture, kind="svg", border=0)
    return picture.getvalue().decode()


def _encode_transfer(payee: Party, amount_cents: int, reference: str) -> bytes:
    if not 0 < amount_cents <= AMOUNT_MAX_CENTS:
        message = f"A SEPA transfer cannot have an amount of {amount_cents} cents."
        raise ValueError(message)
    amount = f"EUR{Decimal(amount_cents).scaleb(-2).normalize():f}"
    # A structured reference has its own line, and free text has the one after it.
    remittance = [reference] if is_creditor_reference(reference) else ["", reference]
    lines = ["SCT", payee.bic, payee.name[:70].strip(), payee.iban, amount, "", *remittance]
    text = "\n".join(lines).rstrip()
    for character_set, part in _ISO_8859_PARTS.items():
        with suppress(UnicodeEncodeError):
            return f"BCD\n002\n{character_set}\n{text}".encode(f"iso-8859-{part}")
    return f"BCD\n002\n1\n{text}".encode()


@cache
def _compute_mask_changes(version: int) -> Modules:
    """Return for each mask the modules in which it differs from mask 0, whatever the content."""
    codes = (segno.make_qr("", "m", version, mask=mask, boost_error=False) for mask in range(8))
    symbols = np.array([code.matrix for code in codes], np.uint8)
    symbols ^= symbols[0].copy()
    return symbols


def _compute_penalty(symbol: Modules) -> int:
    """Rate the patterns that are hard to scan (ISO/IEC 18004:2015, 7.8.3.1)."""
    # The format and version information is not rated; the timing patterns that cross it are.
    modules = symbol.copy()
    for side in (modules, modules.T):
        side[8, :6] = side[8, 7:9] = side[8, -8:] = 0
        if len(side) >= 45:
            side[:6, -11:-8] = 0
    lines = [line.tobytes() for line in (*modules, *modules.T)]
    runs = sum(len(run) - 2 for run in _RUN.findall(b"\n".join(lines)))
    finders = len(_FINDER.findall(bytes(4).join([b"", *lines, b""])))  # the quiet zone is light
    dark = modules[:-1, :-1] + modules[:-1, 1:] + modules[1:, :-1] + modules[1:, 1:]
    blocks = np.count_nonzero(dark % 4 == 0)
    imbalance = abs(20 * np.count_nonzero(modules) - 10 * modules.size) // modules.size
    return int(runs + 3 * blocks + 40 * finders + 10 * imbalance)
