"""Registration of participants and meters, role grants and key rotation.

Each transaction type has three functions. The handler validates the transaction on execution,
`apply_...` applies or rejects it at the next barrier, and `enter_...` writes the public part of
that effect. Auditors replay only `enter_...` once payloads have been erased.
"""

import msgspec

from gridpact.core.model import AccountMode, Meter, Metering, Party, Role, Verdict
from gridpact.ledger.kernel import Account, Draft, Secret, account_key, secret_key
from gridpact.ledger.policy.office import get_policy
from gridpact.ledger.rules.essential_roles import find_vacated_role, read_parties
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules, rules_version
from gridpact.ledger.rules.keys import metering_key, party_key
from gridpact.ledger.rules.seats import GOVERNANCE_SINCE, get_seats, needs_proposal
from gridpact.ledger.rules.terms import is_real_market
from gridpact.ledger.rules.transactions import (
    GrantRole,
    ParticipantPayload,
    RegisterMeter,
    RegisterParticipant,
    RotateKey,
)

VALIDATORS_TRADE_SINCE = 5
"""First version of the rules in which a validator can also register as a member."""


def register_participant(call: Call, body: RegisterParticipant, _: ParticipantPayload) -> Verdict:
    """Request the registration of a member. Rejections: ALREADY_REGISTERED."""
    if not _may_join(call.rules, call.draft, body):
        return Verdict.ALREADY_REGISTERED
    return Verdict.ACCEPTED


def _may_join(rules: Rules, draft: Draft, body: RegisterParticipant) -> bool:
    """Return whether the id is free or belongs to a non-member validator with the same key."""
    party = draft.get(party_key(body.participant), Party)
    return party is None or (
        rules_version(rules, draft) >= VALIDATORS_TRADE_SINCE
        and Role(party.roles) & (Role.VALIDATOR | Role.MEMBER) == Role.VALIDATOR
        and party.public_key == body.public_key
    )


def apply_register_participant(
    claimed: DeferredContext, body: RegisterParticipant, payload: ParticipantPayload
) -> Verdict:
    """Create the member with its account and secret.

    Rejections: ALREADY_REGISTERED, ACCOUNT_MODE_WRONG.
    """
    draft = claimed.draft
    if not _may_join(claimed.rules, draft, body):
        return Verdict.ALREADY_REGISTERED
    # A real market invoices after the billing period, so no member has funds in advance.
    is_real = any(is_real_market(draft, market) for market in claimed.rules.markets)
    if is_real and payload.mode != AccountMode.POSTPAID:
        return Verdict.ACCOUNT_MODE_WRONG
    draft.put(secret_key(body.participant), Secret(payload.secret), claimed.salt)
    limit = {
        AccountMode.PREPAID: 0,
        AccountMode.CREDIT_LIMIT: payload.limit_nano,
        AccountMode.POSTPAID: Account.NO_LIMIT,
    }[payload.mode]
    draft.put(account_key(body.participant), Account(int(payload.mode), limit, 0, 0))
    enter_participant(draft, claimed.sender, body)
    return Verdict.ACCEPTED


def enter_participant(draft: Draft, sender: str, body: RegisterParticipant) -> None:
    """Write the new party, or add the member role to a validator, with an empty meter list."""
    key = party_key(body.participant)
    party = draft.get(key, Party) or Party(body.public_key, 0, 0, draft.phase)
    draft.put(key, msgspec.structs.replace(party, roles=party.roles | int(Role.MEMBER)))
    draft.put(metering_key(body.participant), Metering([]))


def register_meter(call: Call, body: RegisterMeter, _: None) -> Verdict:
    """Request the registration of a meter. Rejections: ALREADY_REGISTERED."""
    if call.draft.get(party_key(body.meter), Party) is not None:
        return Verdict.ALREADY_REGISTERED
    return Verdict.ACCEPTED


def apply_register_meter(claimed: DeferredContext, body: RegisterMeter, _: None) -> Verdict:
    """Make the meter a party of its own and list it with its owner.

    Rejections: UNKNOWN_PARTY, ALREADY_REGISTERED.
    """
    draft = claimed.draft
    reporter_known = body.reporter == body.meter or (
        draft.get(party_key(body.reporter), Party) is not None
    )
    if draft.get(metering_key(body.owner), Metering) is None or not reporter_known:
        return Verdict.UNKNOWN_PARTY
    if draft.get(party_key(body.meter), Party) is not None:
        return Verdict.ALREADY_REGISTERED
    enter_meter(draft, claimed.sender, body)
    return Verdict.ACCEPTED


def enter_meter(draft: Draft, sender: str, body: RegisterMeter) -> None:
    """Write the meter's party and add the meter to its owner's list."""
    draft.put(party_key(body.meter), Party(body.public_key, int(Role.METER), 0, draft.phase))
    metering = draft.require(metering_key(body.owner), Metering)
    meters = [*metering.meters, Meter(body.meter, body.reporter, draft.phase)]
    draft.put(metering_key(body.owner), Metering(sorted(meters, key=lambda m: m.meter)))


def grant_role(call: Call, body: GrantRole, _: None) -> Verdict:
    """Request that a role be granted or revoked. Rejections: PROPOSAL_REQUIRED."""
    return Verdict.PROPOSAL_REQUIRED if needs_proposal(call.rules, call.draft) else Verdict.ACCEPTED


def apply_grant_role(claimed: DeferredContext, body: GrantRole, _: None) -> Verdict:
    """Grant or revoke the role. Rejections: UNKNOWN_PARTY, and from rules 6 ROLE_VACANT."""
    draft, genesis = claimed.draft, claimed.rules.genesis
    if draft.get(party_key(body.party), Party) is None:
        return Verdict.UNKNOWN_PARTY
    if not body.granted and rules_version(claimed.rules, draft) >= GOVERNANCE_SINCE:
        before = read_parties(draft)
        party = before[body.party]
        after = before | {
            body.party: msgspec.structs.replace(party, roles=party.roles & ~body.role)
        }
        if find_vacated_role(genesis, before, after, get_seats(genesis, draft).list_active()):
            return Verdict.ROLE_VACANT
    enter_role(claimed.draft, claimed.sender, body)
    return Verdict.ACCEPTED


def enter_role(draft: Draft, sender: str, body: GrantRole) -> None:
    """Write the party's roles."""
    party = draft.require(party_key(body.party), Party)
    role = int(body.role)
    roles = party.roles | role if body.granted else party.roles & ~role
    draft.put(party_key(body.party), msgspec.structs.replace(party, roles=roles))


def rotate_key(call: Call, body: RotateKey, _: None) -> Verdict:
    """Request a key rotation. Rejections: ROLE_MISSING for a party without any role."""
    if not call.roles:
        return Verdict.ROLE_MISSING
    return Verdict.ACCEPTED


def apply_rotate_key(claimed: DeferredContext, body: RotateKey, _: None) -> Verdict:
    """Replace the key; the id stays. Rejections: from rules 6 ALREADY_REGISTERED."""
    draft, rules = claimed.draft, claimed.rules
    seats = get_seats(rules.genesis, draft)
    validators = seats.list_connected()
    # A node identifies its seat by its key, so a validator that copied another's key would also get
    # that validator's votes.
    if rules_version(rules, draft) >= GOVERNANCE_SINCE and claimed.sender in validators:
        others = (name for name in validators if name != claimed.sender)
        if body.public_key in {draft.require(party_key(name), Party).public_key for name in others}:
            return Verdict.ALREADY_REGISTERED
    # No proposal can give the office a key that a validator has, so this would block a takeover.
    is_seated = claimed.sender in (*validators, *(seat.name for seat in seats.former))
    if is_seated and any(body.public_key == item.public_key for item in get_policy(draft).deputy):
        return Verdict.ALREADY_REGISTERED
    enter_key(draft, claimed.sender, body)
    return Verdict.ACCEPTED


def enter_key(draft: Draft, sender: str, body: RotateKey) -> None:
    """Write the sender's new key."""
    party = draft.require(party_key(sender), Party)
    draft.put(party_key(sender), msgspec.structs.replace(party, public_key=body.public_key))
