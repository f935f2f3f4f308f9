"""The figures with which the pages show a planned correction."""

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.office.corrections.price_chart import draw_price
from gridpact.community.views.corrections.totals import sum_periods
from gridpact.community.views.corrections.value_changes import list_value_changes, name_days
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.apps.web.charts.plot import Plot
    from gridpact.community.billing.drafts import Kind
    from gridpact.community.office import Office
    from gridpact.community.views.corrections.plan import CorrectionPlan
    from gridpact.community.views.corrections.totals import PeriodTotal
    from gridpact.community.views.corrections.value_changes import ValueChange
    from gridpact.core.text.translation import Parameter, Translator


class MemberAmount(NamedTuple):
    """The amount by which a member's next invoice or credit note rises, with VAT."""

    member: str
    name: str
    kind: Kind
    cents: int


class CorrectionSummary(NamedTuple):
    """A correction as `correction_parts.html` shows it."""

    days: Parameter
    """The corrected periods."""
    cause: Message | str
    changes: list[ValueChange]
    chart: Plot | None
    totals: dict[Kind, list[PeriodTotal]]
    members: list[MemberAmount]


def summarize_correction(
    office: Office, plan: CorrectionPlan, translator: Translator
) -> CorrectionSummary:
    """Return the changed values of a plan, and its amounts by period and by member."""
    settings, periods = office.settings, list(plan.differences)
    changes = list_value_changes(settings, plan.differences)
    cents: Counter[tuple[str, str, Kind]] = Counter()
    for item in plan.amounts:
        cents[item.member, item.name, item.kind] += item.cents
    members = (MemberAmount(*key, amount) for key, amount in cents.items() if amount)
    return CorrectionSummary(
        name_days(settings.days_of(periods[0])[0], settings.days_of(periods[-1])[1]),
        _describe_cause(changes),
        changes,
        draw_price(settings, changes, translator),
        sum_periods(office, plan),
        sorted(members, key=lambda item: item.name.casefold()),
    )


def _describe_cause(changes: Sequence[ValueChange]) -> Message | str:
    """Return a sentence if there is only one change, and that is a price's."""
    change = changes[0]
    old, new = change.billed.price_micro_per_kwh, change.present.price_micro_per_kwh
    if changes[1:] or old is None or new is None:
        return ""
    if new < old:
        return Message("The price is lower from {day}.", day=change.first_day)
    return Message("The price is higher from {day}.", day=change.first_day)
