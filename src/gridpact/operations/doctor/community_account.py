"""Check that a partner has stated the account to which the community's members pay."""

from collections.abc import Iterator
from pathlib import Path

from gridpact.core.errors import InputError
from gridpact.ledger.policy.office import list_office_validators
from gridpact.node.membership.community_accounts import COMMUNITY_ACCOUNTS, read_community_accounts
from gridpact.node.membership.layout import LEDGER
from gridpact.operations.doctor.findings import Finding
from gridpact.operations.view import read_ledger

_CHECK = "community-account"


def check_community_account(folder: Path, own_name: str) -> Iterator[Finding]:
    """Report the stated accounts of a community's partner. The office cannot vouch for its own."""
    with read_ledger(folder / LEDGER) as view:
        if not view.genesis.terms or own_name in list_office_validators(view.genesis, view):
            return
    try:
        accounts = read_community_accounts(folder)
    except InputError as error:
        yield Finding(
            _CHECK, "error", str(error), "Correct it; until then no invoice is confirmed."
        )
        return
    if accounts:
        yield Finding(_CHECK, "ok", f"Invoices are confirmed only for {', '.join(accounts)}.")
    else:
        message = "The community's account is not stated, so members cannot confirm where they pay."
        remedy = (
            f"Write the IBAN from your contract with the community into {COMMUNITY_ACCOUNTS} in "
            "this folder."
        )
        yield Finding(_CHECK, "warning", message, remedy)
