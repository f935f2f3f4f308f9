"""Offers and contracts as commands and pages read them, with their clauses and steps."""

from gridpact.community.contracts.clauses import choose_clauses, list_clauses, suggest_notice_days
from gridpact.community.contracts.listing import (
    ContractRow,
    check_organiser_account,
    check_vat_status,
    describe_pending,
    has_price,
    list_contract_rows,
    list_seller_warnings,
    list_warnings,
)
from gridpact.community.contracts.notices import (
    can_mail,
    describe_right_to_leave,
    describe_step,
    format_share,
    list_steps,
)
from gridpact.community.contracts.pdf import render_contract
from gridpact.community.contracts.records import find_contract, find_holding
from gridpact.community.contracts.supplier_duties import (
    describe_organiser_duties,
    list_duty_warnings,
)
from gridpact.community.membership.contract_parties import list_contracts

__all__ = [
    "ContractRow",
    "can_mail",
    "check_organiser_account",
    "check_vat_status",
    "choose_clauses",
    "describe_organiser_duties",
    "describe_pending",
    "describe_right_to_leave",
    "describe_step",
    "find_contract",
    "find_holding",
    "format_share",
    "has_price",
    "list_clauses",
    "list_contract_rows",
    "list_contracts",
    "list_duty_warnings",
    "list_seller_warnings",
    "list_steps",
    "list_warnings",
    "render_contract",
    "suggest_notice_days",
]
