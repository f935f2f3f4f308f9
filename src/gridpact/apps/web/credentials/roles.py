"""Names and explanations of the roles that the office can give."""

from gridpact.apps.web.credentials.accounts import Accounts, Role
from gridpact.core.text.translation import Message

LABELS = {
    Role.OPERATOR: Message("Office"),
    Role.CASH_AUDITOR: Message("Cash auditor"),
    Role.AUDITOR: Message("Auditor"),
}
EXPLANATIONS = {
    Role.OPERATOR: Message("Sees and changes everything, including members and money."),
    Role.CASH_AUDITOR: Message(
        "Reads invoices, payments, reports and the history, with names, and changes nothing."
    ),
    Role.AUDITOR: Message(
        "Sees metering points, energy and amounts, but no names, addresses or invoices."
    ),
}


def describe_invitation(accounts: Accounts, name: str, role: Role) -> Message:
    """Return the history's sentence for an invitation that is about to be made."""
    name = name.strip()
    if accounts.find_named(name):
        return Message(
            "{name} was invited again. The link replaces the password and the second factor.",
            name=name,
        )
    return Message("{name} was invited with the role {role}.", name=name, role=LABELS[role])
