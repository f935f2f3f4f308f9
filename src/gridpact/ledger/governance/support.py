"""Changes that a replica does not vote for, because its software or engine cannot follow them.

Execution never runs these checks, so the state is the same on every release and engine.
"""

from gridpact.consensus.engines import ENGINES
from gridpact.core.model import Party, Role, Verdict
from gridpact.ledger.governance.types import Propose
from gridpact.ledger.kernel import Draft
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.rules.interfaces import RULES_VERSION, Rules, rules_version
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.seats import get_seats, needs_proposal
from gridpact.ledger.rules.transactions import RaiseRules


def check_support(rules: Rules, draft: Draft, transaction: Transaction, engine: str) -> Verdict:
    """Check that this replica could follow a requested change.

    A request for newer rules therefore commits only once a quorum runs software that has them.
    A request from an unauthorized sender passes this check, and its handler rejects it. If replicas
    withheld their votes for such a request, any member could stall a rolling upgrade.

    Rejections: UNKNOWN_VERSION, SEATS_FIXED.
    """
    body, sender = transaction.body, transaction.envelope.sender
    if isinstance(body, RaiseRules):
        is_operator = draft.require(party_key(sender), Party).roles & Role.OPERATOR
        if body.version > RULES_VERSION and is_operator and not needs_proposal(rules, draft):
            return Verdict.UNKNOWN_VERSION
    elif isinstance(body, Propose) and sender in get_seats(rules.genesis, draft).list_active():
        if body.changes.rules > RULES_VERSION:
            return Verdict.UNKNOWN_VERSION
        is_fixed = not ENGINES[engine].follows_seats(rules_version(rules, draft))
        if body.changes.changes_seats and is_fixed:
            return Verdict.SEATS_FIXED
    return Verdict.ACCEPTED
