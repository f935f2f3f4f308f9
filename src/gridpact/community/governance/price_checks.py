"""Checks of the configured prices against those that the validators have agreed."""

import shlex
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level, build_stop
from gridpact.community.governance.price_texts import describe_price_changes
from gridpact.community.readings.day_prices import PriceRule, compute_own_prices
from gridpact.community.tariffs.agreed import build_price_table
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.policy.prices import find_price_proposal, get_binding_prices

if TYPE_CHECKING:
    from gridpact.community.office import Office


def list_unagreed_prices(office: Office) -> list[Message]:
    """Describe the configured prices that need the validators' approval."""
    if (agreed := office.agreed_prices) is None:
        return []
    wanted = build_price_table(office.settings.prices, office.settings.time_of_day)
    return list(describe_price_changes(agreed, wanted))


def list_prices_to_propose(office: Office) -> list[Message]:
    """Describe the configured prices as the voters would see them in a proposal."""
    wanted = build_price_table(office.settings.prices, office.settings.time_of_day)
    return list(describe_price_changes(get_binding_prices(office.view), wanted))


def find_open_price_proposal(office: Office) -> int | None:
    """Return the number of the open proposal that has the configured prices, or None."""
    wanted = build_price_table(office.settings.prices, office.settings.time_of_day)
    for proposal in list_proposals(office.view):
        attached = find_price_proposal(office.view, proposal.number)
        if attached and attached.changes == wanted and proposal.is_open(office.now_s()):
            return proposal.number
    return None


def check_agreed_prices(office: Office, period: str = "") -> list[Finding]:
    """Return a finding if the configured prices are not the agreed ones.

    Args:
        period: the period that is about to be billed, if any.
    """
    settled = _check_settled_days(office, period) if period else []
    if not (changes := list_unagreed_prices(office)):
        return settled
    level = Level.WARNING
    if period:
        level = Level.CONFIRM if settled or _differs_in(office, period) else Level.NOTE
    text = Message(
        "The validators have not agreed to these changes in the settings, so invoices keep the "
        "agreed prices. {changes}.",
        changes=join_messages("; ", *changes),
    )
    return [Finding("prices_not_agreed", level, join_messages(" ", text, _advise(office)))]


def require_agreed_prices(office: Office, period: str) -> None:
    """Raise InputError unless the validators have agreed to the configured prices of a period."""
    for finding in check_agreed_prices(office, period):
        if finding.level == Level.CONFIRM:
            raise build_stop("prices_not_agreed", [Problem(period, finding.message)])


def _check_settled_days(office: Office, period: str) -> list[Finding]:
    rule = PriceRule(office, [period])
    days = filter(office.settings.has_own_prices, days_between(*office.settings.days_of(period)))
    if (day := next(filter(rule.needs_vote, days), None)) is None:
        return []
    text = Message(
        "{day} was settled at other prices than those of the settings, and keeps them until the "
        "validators have voted on the prices.",
        day=day,
    )
    return [Finding("prices_not_agreed", Level.CONFIRM, join_messages(" ", text, _advise(office)))]


def _advise(office: Office) -> Message:
    if number := find_open_price_proposal(office):
        return Message("Proposal {number} has these prices, and is not enacted yet.", number=number)
    words = ["gridpact", "validator", "proposal", "new", str(office.folder), "--prices"]
    return Message("Propose them with `{command}`.", command=shlex.join(words)).in_browser(
        Message("Propose them on the Ledger page, under “New proposal”.")
    )


def _differs_in(office: Office, period: str) -> bool:
    wanted, agreed = office.settings, office.billed_settings
    days = filter(wanted.has_own_prices, days_between(*wanted.days_of(period)))
    return any(compute_own_prices(wanted, day) != compute_own_prices(agreed, day) for day in days)
