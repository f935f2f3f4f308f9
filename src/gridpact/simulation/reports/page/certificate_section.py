"""Certificate section of the HTML report: generation and matched consumption by hour of day."""

from collections import Counter
from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.core.text.amounts import kwh_text, money_with_code, real_text
from gridpact.core.text.markup import joined, tag
from gridpact.core.text.times import zone_of
from gridpact.ledger.certificates.hourly_matching import matched_by
from gridpact.simulation.reports.export.carbon_columns import USES
from gridpact.simulation.reports.facts import certificates_sentence
from gridpact.simulation.reports.page.elements import Heading, Section, saved_table, wide_table

if TYPE_CHECKING:
    from gridpact.core.model import RunResult

# Four columns fit a phone.
HEADINGS = (
    Heading("Hour", holds="time"),
    Heading("Generated", "kWh"),
    Heading("Retired", "kWh"),
    Heading("Matched", "%"),
)


def certificates_section(result: RunResult) -> Section | None:
    """Render generated, retired and matched energy by hour; None without certificates."""
    certificates = result.certificates
    if certificates is None:
        return None
    zone = zone_of(result.scenario.time_zone)

    def hour_of(start_s: int) -> int:
        return datetime.fromtimestamp(start_s, zone).hour

    generated_wh: Counter[int] = Counter()
    for slot in result.slots:
        generated_wh[hour_of(slot.slot.start_s)] += slot.pv_wh
    rows = (
        (
            f"{hour:02d}:00",
            kwh_text(generated_wh[hour], 1),
            kwh_text(coverage.retired_wh, 1),
            "" if coverage.permille is None else real_text(coverage.permille / 10, 1),
        )
        for hour, coverage in sorted(
            matched_by((daily.use for daily in certificates.uses), hour_of).items()
        )
    )
    sold = money_with_code(certificates.turnover_nano, result.scenario.currency)
    body = joined(
        tag(
            "p",
            f"{certificates_sentence(certificates)}. The table sums all days by hour of the day.",
        ),
        wide_table("Certificates by hour of the day", HEADINGS, rows),
        tag(
            "p",
            f"Members paid each other {sold} for certificates on the order book. This amount was "
            "posted to their accounts and does not appear on their bills.",
        )
        if certificates.turnover_nano
        else "",
        saved_table(result, USES),
    )
    return Section("certificates", "Certificates", body)
