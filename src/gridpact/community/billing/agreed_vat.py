"""The community's VAT statuses in the form in which the validators agree on them."""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.settings import get_status_on
from gridpact.ledger.policy.oversight import VatRate, VatTable

if TYPE_CHECKING:
    from gridpact.community.invoicing.tax_rules import VatRule, VatStatus
    from gridpact.community.settings import Settings


def build_vat_table(settings: Settings) -> VatTable:
    """Return the statuses of the settings, with a row for each change of the status or its rate.

    Raises:
        InputError: the tax profile lacks a status.
    """
    profile, timeline = settings.general_profile, settings.vat
    rules = (rule for status in profile.vat.values() for rule in _list_rules(status))
    changes = {date.min, *(day for rule in rules for day in rule.rates)}
    rates: list[VatRate] = []
    for day in sorted(changes.union(timeline if isinstance(timeline, dict) else ())):
        name = get_status_on(timeline, day)
        permille = max(_get_permille(rule, day) for rule in _list_rules(profile.get_status(name)))
        if not rates or (rates[-1].status, rates[-1].permille) != (name, permille):
            rates.append(VatRate(day.isoformat() if rates else "", name, permille))
    return VatTable(rates)


def find_first_difference(first: VatTable, second: VatTable) -> date | None:
    """Return the first day on which two tables have another status or rate, or None."""
    for day in sorted({rate.first_day for rate in (*first.rates, *second.rates)}):
        if _get_status(first, day) != _get_status(second, day):
            return date.fromisoformat(day) if day else date.min
    return None


def _get_status(table: VatTable, day: str) -> list[tuple[str, int]]:
    return [(rate.status, rate.permille) for rate in table.rates if rate.first_day <= day][-1:]


def _list_rules(status: VatStatus) -> list[VatRule]:
    return [status, *status.buyers.values()]


def _get_permille(rule: VatRule, day: date) -> int:
    """Return a rule's rate. Nothing is billed before its first rate, so that also holds earlier."""
    if not (rates := rule.rates):
        return 0
    return round(10 * rates[max((start for start in rates if start <= day), default=min(rates))])
