"""A member's totals of a day, with the comparison prices that its savings need."""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.billing.bill_items import classify_line, get_energy_wh
from gridpact.community.views.energy.day_table import BOUGHT, OWN_SOLAR, SOLD
from gridpact.community.views.energy.savings import add_slot_prices, gain_nano
from gridpact.community.views.energy.types import MeteredEnergy, Totals, add_totals
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError
from gridpact.core.model import BillLine, LineKind, SlotState, SlotTariff
from gridpact.core.units import money_nano
from gridpact.ledger.billing.line_details import parse_supplier_price
from gridpact.ledger.billing.lines import sum_transfers_nano
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.own_prices import get_own_tariff
from gridpact.ledger.rules.terms import get_terms_on, is_real_market

if TYPE_CHECKING:
    from gridpact.community.settings import Settings
    from gridpact.community.views.energy.day_source import DaySource
    from gridpact.community.views.energy.day_table import DayTable, MemberResult

_GRID = (LineKind.GRID_IMPORT, LineKind.GRID_EXPORT)
_PENALTIES = (
    LineKind.DAMAGES,
    LineKind.FINE,
    LineKind.FINE_SHARE,
    LineKind.LOST_DEPOSIT,
    LineKind.COMPENSATION,
)


class OfficeTerms(NamedTuple):
    """The office's records on which totals depend."""

    settings: Settings
    vat: Mapping[str, str | dict[date, str]]
    """VAT status by member."""
    retained_lines: Mapping[str, Sequence[BillLine]]
    """The contracts' lines from erased buyers' bills, by day."""


def sum_exchanges(lines: Iterable[BillLine]) -> tuple[int, int, int, int]:
    """Return the energy bought from and sold to members, and the amounts paid and earned."""
    bought_wh = sold_wh = paid_nano = earned_nano = 0
    for line in lines:
        if line.kind == LineKind.PURCHASE:
            bought_wh += get_energy_wh(line)
            paid_nano -= line.amount_nano
        elif line.kind == LineKind.SALE:
            sold_wh += get_energy_wh(line)
            earned_nano += line.amount_nano
        elif line.kind == LineKind.TRANSFER:  # microgrids pay for their energy this way
            paid_nano -= min(line.amount_nano, 0)
            earned_nano += max(line.amount_nano, 0)
    return bought_wh, sold_wh, paid_nano, earned_nano


def compute_totals(
    source: DaySource,
    results: Mapping[str, MemberResult],
    table: DayTable | None,
    office: OfficeTerms | None,
) -> dict[str, Totals]:
    """Return each member's totals; `table` is None for a day that is shared by a key."""
    is_real = is_real_market(source.view, source.market.market)
    standing = _find_standing_tariff(source) if is_real and table is not None else None
    # The comparison prices of a day that is shared by a key are not on the ledger.
    is_compared = office is not None or standing is not None or (table is not None and not is_real)
    totals = {}
    for member, (import_wh, export_wh, lines, is_estimated) in results.items():
        bought_wh, sold_wh, paid_nano, earned_nano = sum_exchanges(lines)
        grid_nano = [sum(line.amount_nano for line in lines if line.kind == kind) for kind in _GRID]
        balance_nano = sum(line.amount_nano for line in lines)
        saved_nano = network_fee_nano = 0
        if office is not None:
            saved_nano = _compute_gain_nano(lines, office, member)
        elif standing is not None:
            saved_nano, network_fee_nano = _compare_lines_nano(lines, standing)
        elif table is not None and is_compared:
            saved_nano = _compare_with_tariff_nano(source, table, member, lines)
        totals[member] = Totals(
            import_wh=max(import_wh, bought_wh),
            export_wh=max(export_wh, sold_wh),
            bought_wh=bought_wh,
            sold_wh=sold_wh,
            own_solar_wh=int(table.members[member][OWN_SOLAR].sum()) if table else 0,
            paid_nano=paid_nano,
            earned_nano=earned_nano,
            grid_paid_nano=-grid_nano[0],
            grid_earned_nano=grid_nano[1],
            fees_nano=earned_nano - paid_nano + sum(grid_nano) - balance_nano,
            saved_nano=saved_nano,
            days=1,
            estimated_days=int(is_estimated),
            network_fee_nano=network_fee_nano,
            uncompared_days=int(not is_compared),
            transfer_nano=sum_transfers_nano(lines),
            penalty_nano=-sum(line.amount_nano for line in lines if line.kind in _PENALTIES),
            certificates_nano=_sum_premiums_nano(lines, "certificates"),
            allowances_nano=_sum_premiums_nano(lines, "allowances"),
        )
        if office is not None:
            with suppress(InputError, KeyError):  # Without the tax rate, no saving is claimed.
                vat = office.vat[member]
                totals[member] = add_slot_prices(totals[member], lines, office.settings, vat)
    return totals


def _sum_premiums_nano(lines: Iterable[BillLine], item: str) -> int:
    """Return the amount paid for an invoice item such as `certificates`, less that received."""
    premiums = ((classify_line(line), line) for line in lines if line.kind == LineKind.PREMIUM)
    return -sum(line.amount_nano for target, line in premiums if target and target[1] == item)


def sum_community(source: DaySource, members: Iterable[Totals]) -> Totals:
    """Return the community's totals of a day. Only the energies include erased members."""
    totals = add_totals(members)
    if (day := source.totals) is None:
        return totals
    # The ledger's sums name no member, so an erasure leaves them as they are.
    shared_wh = sum(day.shared_wh)
    return replace(
        totals,
        import_wh=max(sum(day.taken_wh), shared_wh),
        export_wh=max(sum(day.given_wh), totals.sold_wh),
        bought_wh=shared_wh,
        sold_wh=max(totals.sold_wh, min(shared_wh, sum(day.given_wh))),
    )


def sum_by_meter(source: DaySource, members: Iterable[str]) -> dict[tuple[str, str], MeteredEnergy]:
    """Return a day's energy by member and metering point.

    Without daily readings, a market knows only a member's sum, so that member is left out.
    """
    energies: dict[tuple[str, str], MeteredEnergy] = {}
    for member in members:
        if (readings := source.readings.get(member)) is None:
            continue
        if stored := source.results.get(member):  # the readings may have changed since
            sums = [(p.point, p.taken_wh, p.given_wh) for p in stored.points]
        else:
            sums = [(p.point, sum(p.taken_wh), sum(p.given_wh)) for p in readings.points]
        energies |= {(member, point): MeteredEnergy(*energy) for point, *energy in sums}
    return energies


def describe_terms(office: OfficeTerms | None, day: date) -> str:
    """Return a text that changes with any setting on which a day's totals depend."""
    if office is None:
        return ""
    settings = office.settings
    try:
        comparison = settings.get_comparison(day)
    except InputError:
        return "no tax rate"
    taxes = settings.vat, settings.general_profile
    terms = comparison, taxes, settings.time_zone
    return sha256(repr(terms).encode()).hex()


def _compute_gain_nano(lines: Iterable[BillLine], office: OfficeTerms, member: str) -> int:
    try:
        return gain_nano(list(lines), office.settings, office.vat[member], office.vat)
    except InputError, KeyError:  # no saving is claimed without the member's tax rate
        return 0


def _find_standing_tariff(source: DaySource) -> SlotTariff | None:
    terms = get_terms_on(source.view, source.market.market, source.day)
    if terms is not None and terms.first_day <= source.day:
        return terms.build_tariff(source.day)
    # A move to another market leaves the old terms behind, but keeps the slots.
    slot = source.view.get(slot_key(source.market.market, source.slot_starts[0]), SlotState)
    return slot.tariff if slot else None


def _compare_lines_nano(lines: Sequence[BillLine], standing: SlotTariff) -> tuple[int, int]:
    """Return the gain that `gain_nano` finds without VAT, and the network fee that it deducts."""
    saved_nano = network_fee_nano = 0
    for line in lines:
        supplier, energy_wh = parse_supplier_price(line), get_energy_wh(line)
        if line.kind == LineKind.PURCHASE:
            retail = supplier.price_micro_per_kwh if supplier else standing.retail_micro_per_kwh
            fee = (supplier or standing).network_fee_micro_per_kwh
            saved_nano += line.amount_nano + money_nano(retail - fee, energy_wh)
            network_fee_nano += money_nano(fee, energy_wh)
        elif line.kind == LineKind.SALE:
            feed_in = supplier.price_micro_per_kwh if supplier else standing.feed_in_micro_per_kwh
            saved_nano += line.amount_nano - money_nano(feed_in, energy_wh)
    return saved_nano, network_fee_nano


def _compare_with_tariff_nano(
    source: DaySource, table: DayTable, member: str, lines: Iterable[BillLine]
) -> int:
    """Return a simulated member's gain against trading the same energy with the grid."""
    saved_nano = 0
    for line in lines:
        if line.kind == LineKind.NETWORK_FEE and not line.amount_nano:
            # The grid operator bills this fee, so the line has only its price.
            saved_nano -= money_nano(line.price_sum_micro_per_kwh // 2, get_energy_wh(line))
        elif line.kind not in _GRID:
            saved_nano += line.amount_nano
    exchanges = table.members[member][[BOUGHT, SOLD]].T.tolist()
    for (start_s, _), (bought_wh, sold_wh) in zip(table.times, exchanges, strict=True):
        if slot := source.view.get(slot_key(source.market.market, start_s), SlotState):
            tariff = get_own_tariff(source.view, source.market.market, member, start_s, slot.tariff)
            saved_nano += money_nano(tariff.retail_micro_per_kwh, bought_wh)
            saved_nano -= money_nano(tariff.feed_in_micro_per_kwh, sold_wh)
    return saved_nano
