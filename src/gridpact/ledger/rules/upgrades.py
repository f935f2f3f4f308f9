"""Raise the version of the rules on a running chain, so that it gets the kinds of newer releases.

Every replica needs a release that knows the new version: those that do not neither propose nor vote
for the transaction, and stop with a message if the others decide it.
"""

from __future__ import annotations

from gridpact.core.codec import CodecError, decode
from gridpact.core.model import Verdict
from gridpact.ledger.kernel.versions import version_problem
from gridpact.ledger.rules.interfaces import KNOWN_RULES, Call, Claimed, rules_version
from gridpact.ledger.rules.keys import RULES, RulesInForce
from gridpact.ledger.rules.transactions import RaiseRules


def raise_rules(call: Call, body: RaiseRules, _: None) -> Verdict:
    """Ask for the next version of the rules. Refusals: RULES_VERSION_WRONG."""
    if body.version != rules_version(call.rules, call.draft) + 1:
        return Verdict.RULES_VERSION_WRONG
    return Verdict.ACCEPTED


def apply_raise_rules(claimed: Claimed, body: RaiseRules, _: None) -> Verdict:
    """Put the version in force. Refusals: RULES_VERSION_WRONG, when it was raised twice."""
    if body.version != rules_version(claimed.rules, claimed.draft) + 1:
        return Verdict.RULES_VERSION_WRONG
    claimed.draft.put(RULES, RulesInForce(body.version))
    return Verdict.ACCEPTED


def rules_problem(stored: object, writer: str = "") -> str:
    """Return why this gridpact cannot go on under the rules in force; empty when it can.

    Args:
        stored: canonical value of the state key `rules`; None while the genesis file's rules hold.
        writer: gridpact that wrote the state, where that is known.
    """
    if not isinstance(stored, bytes):
        return ""
    try:
        version = decode(RulesInForce, stored).version
    except CodecError:  # damaged; an audit says so
        return ""
    return version_problem("rules version", version, KNOWN_RULES, writer)
