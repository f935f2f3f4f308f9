"""The prices at which the energy of bill lines is compared with a member's supplier."""

from collections import defaultdict
from typing import TYPE_CHECKING

from gridpact.community.billing.bill_items import classify_line, get_day, get_energy_wh, get_purpose
from gridpact.community.billing.compared_energy import ComparedEnergy
from gridpact.community.settings import get_status_on
from gridpact.community.tariffs.own_vat import restore_vat
from gridpact.core.model import LineKind
from gridpact.core.units import PERMILLE, floor_divide
from gridpact.ledger.billing.line_details import parse_supplier_price

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from datetime import date

    from gridpact.community.invoicing.types import Vat
    from gridpact.community.settings import Settings
    from gridpact.community.tariffs.prices import Comparison
    from gridpact.core.model import BillLine
    from gridpact.ledger.billing.line_details import SupplierPrice


def get_line_comparison(
    settings: Settings, line: BillLine, member_vat: str | dict[date, str]
) -> Comparison:
    """Return the prices of a purchase or sale without the community, as `get_comparison` does."""
    day = get_day(line)
    common = settings.get_comparison(day)
    if (supplier := parse_supplier_price(line)) is None:
        return common
    source, price, network_fee = supplier
    if line.kind == LineKind.SALE:
        return common._replace(feed_in=price)
    if source == "own":
        vat_permille = settings.get_vat_permille(day, get_status_on(member_vat, day))
        retail = restore_vat(price, vat_permille)
    else:
        vat_permille = settings.get_vat_permille(day)
        retail = floor_divide(price * (PERMILLE + vat_permille), PERMILLE)
    network_fee = floor_divide(network_fee * (PERMILLE + vat_permille), PERMILLE)
    return common._replace(retail=retail, network_fee=network_fee)


def list_compared_energy(
    settings: Settings,
    lines: Iterable[BillLine],
    member_vat: str | dict[date, str],
    get_vat: Callable[[date], Vat],
) -> list[ComparedEnergy]:
    """Return the energy between members on one document's lines, by day and comparison price."""
    groups: dict[tuple[date, SupplierPrice | None], list[BillLine]] = defaultdict(list)
    for line in lines:
        if classify_line(line) == (get_purpose(line), "energy"):
            groups[get_day(line), parse_supplier_price(line)].append(line)
    compared = []
    for (day, supplier), group in groups.items():
        if energy_wh := sum(map(get_energy_wh, group)):
            prices = get_line_comparison(settings, group[0], member_vat)
            sign = 1 if group[0].kind == LineKind.SALE else -1
            net_nano = sign * sum(line.amount_nano for line in group)
            source = supplier.source if supplier else None
            compared.append(ComparedEnergy(day, energy_wh, prices, get_vat(day), net_nano, source))
    return compared
