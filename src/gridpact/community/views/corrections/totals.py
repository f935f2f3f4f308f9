"""The totals of invoiced periods before and after a correction."""

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.invoicing.types import round_to_cents
from gridpact.community.modes.lookup import get_mode
from gridpact.community.views.corrections.pending import iterate_adjustments, iterate_waiting_energy
from gridpact.core.units import NANO_PER_CENT, PERMILLE, floor_divide

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from gridpact.community.billing.drafts import Kind
    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.billing.series import Series
    from gridpact.community.office import Office
    from gridpact.community.views.corrections.plan import CorrectionPlan


class PeriodTotal(NamedTuple):
    """The sum of a period's invoices or credit notes with VAT, and of their earlier corrections."""

    period: str
    energy_wh: int
    billed_cents: int
    difference_cents: int


class _Row(NamedTuple):
    series: Series
    period: str
    document: str
    """The document's number; empty for a row that waits for the next one."""
    rate_permille: int
    energy_wh: int
    net_nano: int


def sum_periods(office: Office, plan: CorrectionPlan) -> dict[Kind, list[PeriodTotal]]:
    """Return the totals of the plan's periods, for each kind of document that it changes."""
    energy_wh: Counter[tuple[str, Kind]] = Counter()
    net_nano: Counter[_Row] = Counter()
    for row in _list_rows(get_mode(office).read_facts(), plan.differences):
        energy_wh[row.period, row.series.kind] += row.energy_wh
        net_nano[row._replace(energy_wh=0, net_nano=0)] += row.net_nano
    billed_cents: Counter[tuple[str, Kind]] = Counter()
    for row, nano in net_nano.items():  # VAT is rounded for each document and rate.
        gross_nano = floor_divide(nano * (PERMILLE + row.rate_permille), PERMILLE)
        billed_cents[row.period, row.series.kind] += round_to_cents([gross_nano])[0]
    changes: dict[Kind, Counter[str]] = defaultdict(Counter)
    for item in plan.amounts:
        changes[item.kind][item.period] += item.cents
    return {
        kind: [
            PeriodTotal(name, energy_wh[name, kind], billed_cents[name, kind], changes[kind][name])
            for name in plan.differences
        ]
        for kind in sorted(changes)
    }


def _list_rows(facts: BillingFacts, periods: Collection[str]) -> Iterator[_Row]:
    """Yield the rows that bill some periods, on valid documents or on the next ones."""
    for series, items in facts.lines.items():
        for item in (item for item in items if item.is_valid):
            line, period = item.line, item.period
            if item.document.is_correction(line):
                own = facts.office.settings.period(item.first_day)
                period = line.adjustment.period if line.adjustment else own
            if period in periods:
                yield _Row(
                    *(series, period, item.document.number, line.vat.rate_permille),
                    *(line.energy_wh, line.net_cents * NANO_PER_CENT),
                )
    for series, row in iterate_adjustments(facts):
        if row.adjustment and (period := row.adjustment.period) in periods:
            yield _Row(series, period, "", row.vat.rate_permille, 0, row.amount_nano)
    for series, day, energy_wh, net_nano in iterate_waiting_energy(facts, periods):
        period, vat = facts.office.settings.period(day), facts.get_vat(series, day)
        yield _Row(series, period, "", vat.rate_permille, energy_wh, net_nano)
