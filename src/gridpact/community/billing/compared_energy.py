"""The billed energy that a document compares with a supplier's prices."""

from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.invoicing import Vat

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.tariffs.prices import Comparison


class ComparedEnergy(NamedTuple):
    """Billed energy of a day, with the comparison prices and the VAT of that day."""

    day: date
    energy_wh: int
    prices: Comparison
    vat: Vat = Vat("O")
    net_nano: int = 0
    source: Literal["own", "common"] | None = None
    """Set if the prices are those that the ledger's lines name, and not those of the whole day."""
    tariff: str = ""
    """See `ComparedPart`, also for `revalued_nano`."""
    revalued_nano: int = 0
