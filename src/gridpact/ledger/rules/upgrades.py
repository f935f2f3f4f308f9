"""Upgrades of the rules on a running chain, which enable the transactions of newer releases.

Every replica needs a release that supports the new version. A replica without one neither proposes
nor votes for the upgrade, and stops with an error if the others commit it.
"""

from gridpact.core.codec import CodecError, decode
from gridpact.core.model import SlotState, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.kernel.versions import version_problem
from gridpact.ledger.rules.interfaces import KNOWN_RULES, Call, DeferredContext, rules_version
from gridpact.ledger.rules.keys import RULES, UPGRADE, RulesInForce, Upgrade
from gridpact.ledger.rules.seats import needs_proposal
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.transactions import RaiseRules

UPGRADES_SINCE = 11
"""First version of the rules whose `Upgrade` is recorded."""


def raise_rules(call: Call, body: RaiseRules, _: None) -> Verdict:
    """Request the next version of the rules. Rejections: PROPOSAL_REQUIRED, RULES_VERSION_WRONG."""
    if needs_proposal(call.rules, call.draft):
        return Verdict.PROPOSAL_REQUIRED
    if body.version != rules_version(call.rules, call.draft) + 1:
        return Verdict.RULES_VERSION_WRONG
    return Verdict.ACCEPTED


def apply_raise_rules(claimed: DeferredContext, body: RaiseRules, _: None) -> Verdict:
    """Put the version in force. Rejections: RULES_VERSION_WRONG, when it was raised twice."""
    if body.version != rules_version(claimed.rules, claimed.draft) + 1:
        return Verdict.RULES_VERSION_WRONG
    put_in_force(claimed.draft, body.version)
    return Verdict.ACCEPTED


def put_in_force(draft: Draft, version: int) -> None:
    """Store the new version of the rules, and the phase from which it applies."""
    draft.put(RULES, RulesInForce(version))
    if version >= UPGRADES_SINCE:
        draft.put(f"{UPGRADE}/{version}", Upgrade(draft.phase))


def read_opening_version(state: StateReader, version: int, slot: SlotState) -> int:
    """Return the version of the rules under which a slot opened, on which its traders relied.

    Upgrades before `UPGRADES_SINCE` left no record, so they count as earlier than every slot.

    Args:
        version: the version in force.
    """
    upgrade = state.get(f"{UPGRADE}/{version}", Upgrade)
    if upgrade is None or upgrade.phase < slot.opened_phase:
        return version
    return read_opening_version(state, version - 1, slot)


def rules_problem(stored: object, writer: str = "") -> str:
    """Return an error message if this release does not support the rules in force, else "".

    Args:
        stored: canonical value of the state key `rules`; None while the genesis file's rules hold.
        writer: gridpact version that wrote the state, if known.
    """
    if not isinstance(stored, bytes):
        return ""
    try:
        version = decode(RulesInForce, stored).version
    except CodecError:  # an audit reports the corruption
        return ""
    return version_problem("rules version", version, KNOWN_RULES, writer)
