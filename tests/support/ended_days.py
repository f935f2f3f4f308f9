"""The end of days, for tests that cannot wait `correction_days` after an invoice."""

from datetime import date
from pathlib import Path

from gridpact.community.actions.billing.issuance.archiving import archive_periods
from gridpact.community.actions.billing.issuance.period_facts import finalize_fees
from gridpact.community.billing.day_endings import plan_endings
from gridpact.community.office import KEY, Office
from gridpact.node.signer.keyfile import unlock


def end_days_until(folder: Path, last_day: date) -> None:
    """End the invoiced days up to a day, and archive the periods that are then complete."""
    office, key = Office.open(folder), unlock(folder / KEY)
    settings, issued = office.settings, office.issued_periods()
    days = [day for day in office.open_days() if day <= last_day and settings.period(day) in issued]
    office.write(plan_endings(days), key)
    complete = {period for period in issued if settings.days_of(period)[1] <= last_day}
    finalize_fees(office, complete)
    archive_periods(office, key, complete)


def end_period(folder: Path, period: str) -> None:
    """End the days of an invoiced period and of those before it, as a later close would."""
    end_days_until(folder, Office.open(folder).settings.days_of(period)[1])
