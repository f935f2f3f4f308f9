"""Checks of the configured fees against those that the validators have agreed."""

import shlex
from typing import TYPE_CHECKING

from gridpact.community.billing.agreed_fees import (
    are_fees_governed,
    build_fee_table,
    is_same_table,
    read_fee_table,
)
from gridpact.community.findings import Finding, Level, build_stop
from gridpact.community.governance.policy_texts import describe_fee_changes
from gridpact.community.office import Task
from gridpact.community.tariffs.prices import get_fee_micro
from gridpact.core.codec import CodecError, decode, encode
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.governance.policy_checks import list_fee_problems, may_declare_fees
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.policy.office import (
    FEE_TERMS_SINCE,
    DeclareFees,
    FeeTable,
    get_fees,
    list_policy_proposals,
)
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office
    from gridpact.operations.view import LedgerView

_RESERVED_BYTES = 256
"""Bytes of a transaction that are reserved for its sender, nonce and signature."""
_UPGRADE = Message(
    "These kinds of fee need rules version 8. First propose `--rules 8`, and then the fees."
).in_browser(
    Message(
        "These kinds of fee need rules version 8. First propose the new rules version on the "
        "Ledger page, and then the fees."
    )
)


def _needs_upgrade(view: LedgerView, table: FeeTable) -> bool:
    return table.needs_rules_8 and rules_version(rules_of(view.genesis), view) < FEE_TERMS_SINCE


def find_table_problem(view: LedgerView, table: FeeTable) -> Message | str:
    """Return the reason why the ledger cannot hold a table of fees, or ""."""
    if _needs_upgrade(view, table):
        return _UPGRADE
    try:
        size = len(encoded := encode(table))
        decode(FeeTable, encoded)
    except CodecError:
        return "the key of a fee has more than 100 characters; shorten it"
    if size + _RESERVED_BYTES > view.genesis.limits.envelope_bytes:
        return "the fees are too many for one transaction; remove those of invoiced years"
    return next(list_fee_problems(table), "")


def plan_fee_declaration(office: Office) -> list[Task]:
    """Return the transaction that records a new consortium's first fees, if it is due."""
    table = build_fee_table(office.settings)
    if (
        are_fees_governed(office)
        and may_declare_fees(office.genesis, office.view, table)
        and not find_table_problem(office.view, table)
    ):
        return [Task(Kind.DECLARE_FEES, DeclareFees(table), None, "the first fees")]
    return []


def list_unagreed_fees(office: Office) -> list[Message]:
    """Describe the configured fees that need the validators' approval."""
    if not are_fees_governed(office) or plan_fee_declaration(office):
        return []
    agreed, wanted = get_fees(office.view), build_fee_table(office.settings)
    return list(describe_fee_changes(agreed, wanted, office.genesis.currency))


def find_fee_proposal(office: Office) -> int | None:
    """Return the number of the open proposal that has the configured fees, or None."""
    view, wanted = office.view, build_fee_table(office.settings)
    numbers = {item.number for item in list_proposals(view) if item.is_open(office.now_s())}
    for item in list_policy_proposals(view):
        tables = item.changes.values.fees
        if item.number in numbers and tables and is_same_table(tables[0], wanted):
            return item.number
    return None


def check_fees(office: Office, period: str = "") -> list[Finding]:
    """Return a finding if the configured fees are not the agreed ones.

    Args:
        period: the period that is about to be billed, if any.
    """
    if period and plan_fee_declaration(office) and office.settings.has_fees:
        text = Message(
            "The fees of the settings are now recorded for all validators. From then on, they "
            "change by proposal."
        )
        return [Finding("fees_declared", Level.NOTE, text)]
    if not (changes := list_unagreed_fees(office)):
        return []
    if get_fees(office.view) is None:
        return [Finding("fees_not_recorded", Level.WARNING, _explain_missing_record(office))]
    level = Level.WARNING
    if period:
        level = Level.CONFIRM if _differs_in(office, period) else Level.NOTE
    text = Message(
        "The validators have not agreed to these changes in the settings, so invoices keep the "
        "agreed fees: {changes}.",
        changes=join_messages("; ", *changes),
    )
    return [Finding("fees_not_agreed", level, join_messages(" ", text, _advise(office)))]


def require_recorded_fees(office: Office) -> None:
    """Raise InputError if the settings have fees, and the ledger has none to bill by."""
    if get_fees(office.view) is None and list_unagreed_fees(office):
        raise build_stop("fees_not_recorded", [Problem("", _explain_missing_record(office))])


def require_agreed_fees(office: Office, period: str) -> None:
    """Raise InputError unless the validators have agreed to the configured fees of a period."""
    require_recorded_fees(office)
    if list_unagreed_fees(office) and _differs_in(office, period):
        text = Message(
            "The validators must agree to the fees before a period is corrected with them."
        )
        problem = Problem(period, join_messages(" ", text, _advise(office)))
        raise build_stop("fees_not_agreed", [problem])


def _explain_missing_record(office: Office) -> Message:
    text = Message("The validators must agree to the fees once before the next invoices.")
    return join_messages(" ", text, _advise(office))


def _advise(office: Office) -> Message:
    if number := find_fee_proposal(office):
        return Message("Proposal {number} has these fees, and is not enacted yet.", number=number)
    if _needs_upgrade(office.view, build_fee_table(office.settings)):
        return _UPGRADE
    command = shlex.join(["gridpact", "validator", "proposal", "new", str(office.folder), "--fees"])
    return Message("Propose them with `{command}`.", command=command).in_browser(
        Message("Propose them on the Ledger page: choose “New proposal”, then “Fees”.")
    )


def _differs_in(office: Office, period: str) -> bool:
    """Return whether the configured and the agreed fees can give a period different rows."""
    days = list(days_between(*office.settings.days_of(period)))
    agreed = get_fees(office.view) or FeeTable([])
    return _list_amounts(agreed, days) != _list_amounts(build_fee_table(office.settings), days)


def _list_amounts(table: FeeTable, days: list[date]) -> set[tuple[object, ...]]:
    per_month, others = read_fee_table(table)
    amounts: set[tuple[object, ...]] = {(day, get_fee_micro(per_month, day)) for day in days}
    for key, fee in others.items():
        # A one-off fee of an earlier day goes on the next invoice too.
        own = days if fee.cycle == "month" else [day for day in fee.amount if day <= days[-1]]
        terms = key, fee.text, fee.per, fee.group, fee.role, fee.outside_vat
        rates = {(*terms, day, get_fee_micro(fee.amount, day)) for day in own}
        # A rate of 0 is the same as no fee, except where it ends an earlier one.
        amounts |= {rate for rate in rates if rate[-1] or fee.cycle not in ("month", "once")}
    return amounts
