"""Look up VAT in the tax profiles that come with gridpact."""

# For `inspect.signature` of public names, since importing `Vat` would form a cycle.
from __future__ import annotations  # noqa: TID251

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.invoicing.tax_profile import get_shipped_profile

if TYPE_CHECKING:
    from gridpact.community.invoicing.types import Vat


def vat_of(country: str, status: str, language: str = "de") -> Vat:
    """Return the latest VAT for a seller: the community on invoices, the member on credit notes.

    The buyer is a business.

    >>> vat_of("AT", "small_business", "en").reason
    'Exempt from VAT: small business, § 6 Abs. 1 Z 27 UStG 1994'

    Raises:
        InputError: there is no rule for this status in this country.
    """
    return get_shipped_profile(country).get_vat(status, "standard", date.max, language)
