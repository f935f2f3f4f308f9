"""Checks of the configured VAT statuses against those that the validators have agreed."""

import shlex
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.billing.agreed_vat import build_vat_table, find_first_difference
from gridpact.community.findings import Finding, Level, build_stop
from gridpact.community.governance.oversight_texts import describe_vat
from gridpact.community.office import Task
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, join_messages
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.governance.oversight import may_declare_vat
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.kernel import Entry
from gridpact.ledger.oversight.notices import has_oversight
from gridpact.ledger.policy.oversight import (
    AGREED_VAT,
    DeclareVat,
    get_vat,
    list_oversight_proposals,
)
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from gridpact.community.office import Office


def plan_vat_declaration(office: Office) -> list[Task]:
    """Return the transaction that records a consortium's first VAT status, if it is due."""
    if not _may_declare(office):
        return []
    return [Task(Kind.DECLARE_VAT, DeclareVat(build_vat_table(office.settings)), None, "VAT")]


def project_vat_declaration(office: Office) -> Office:
    """Return a copy for planning, whose ledger has the VAT status that `close` would record."""
    if not _may_declare(office):
        return office
    entry = Entry(build_vat_table(office.settings), b"", 0, b"")
    return office.with_changes({AGREED_VAT: entry})


def check_vat(office: Office, period: str = "") -> list[Finding]:
    """Return a finding if the configured VAT statuses are not the agreed ones.

    Args:
        period: the period that is about to be billed, if any. It has passed `require_agreed_vat`.
    """
    if period and _may_declare(office):
        text = Message(
            "The VAT status of the settings is now recorded for all validators: {status}. From "
            "then on, it changes by proposal.",
            status=describe_vat(build_vat_table(office.settings)),
        )
        return [Finding("vat_declared", Level.NOTE, text)]
    if _find_first_unagreed_day(office) is None:
        return []
    return [Finding("vat_not_agreed", Level.NOTE if period else Level.WARNING, _explain(office))]


def require_agreed_vat(office: Office, period: str) -> None:
    """Raise InputError unless the VAT is agreed up to the end of a period and of all closed ones.

    The closed ones count, because a period's documents can have corrections of their days.
    """
    if (first_day := _find_first_unagreed_day(office)) is None:
        return
    names = {period, *office.issued_periods()}
    if any(first_day <= office.settings.days_of(name)[1] for name in names):
        raise build_stop("vat_not_agreed", [Problem(period, _explain(office))])


def _is_vat_governed(office: Office) -> bool:
    return has_oversight(rules_of(office.genesis), office.view)


def _may_declare(office: Office) -> bool:
    return _is_vat_governed(office) and may_declare_vat(office.view)


def _find_first_unagreed_day(office: Office) -> date | None:
    if not _is_vat_governed(office) or may_declare_vat(office.view):
        return None
    agreed = get_vat(office.view)
    return find_first_difference(agreed, build_vat_table(office.settings)) if agreed else date.min


def _explain(office: Office) -> Message:
    view, wanted = office.view, build_vat_table(office.settings)
    agreed = get_vat(view)
    text = Message(
        "The validators have not agreed to the VAT status of the settings, so nothing is billed "
        "with it: {wanted}.",
        wanted=describe_vat(wanted),
    )
    present = Message("Agreed is: {agreed}.", agreed=describe_vat(agreed)) if agreed else ""
    command = shlex.join(["gridpact", "validator", "proposal", "new", str(office.folder), "--vat"])
    advice = Message("Propose it with `{command}`.", command=command).in_browser(
        Message("Propose it on the Ledger page, under “New proposal”.")
    )
    numbers = {item.number for item in list_proposals(view) if item.is_open(office.now_s())}
    for item in list_oversight_proposals(view):
        if item.number in numbers and item.changes.vat == [wanted]:
            advice = Message(
                "Proposal {number} has this status, and is not enacted yet.", number=item.number
            )
    return join_messages(" ", text, present, advice)
