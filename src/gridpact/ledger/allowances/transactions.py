"""The transaction types of the allowance registry."""

from gridpact.core.model import Role
from gridpact.ledger.allowances import automatic, cycle_close, emissions, schemes, transfers
from gridpact.ledger.allowances.terms import AUTOMATIC_SINCE
from gridpact.ledger.rules.interfaces import KindRule
from gridpact.ledger.rules.transactions import Kind

_AUTHORITY = Role.ALLOWANCE_AUTHORITY

ALLOWANCE_KINDS: dict[int, KindRule] = {
    # At a barrier, cycles close before accounts do and open after them, so that a member can leave
    # between two cycles.
    Kind.ALLOWANCE_RULES: KindRule(
        _AUTHORITY, schemes.set_rules, effect=schemes.apply_set_rules, rank=131, since=5
    ),
    Kind.ALLOCATION: KindRule(
        _AUTHORITY, schemes.allocate, effect=schemes.apply_allocate, rank=132, since=5
    ),
    Kind.OPEN_CYCLE: KindRule(
        _AUTHORITY, schemes.open_cycle, effect=schemes.apply_open_cycle, rank=133, since=5
    ),
    Kind.EMISSIONS: KindRule(
        _AUTHORITY,
        emissions.state_emissions,
        effect=emissions.apply_state_emissions,
        rank=93,
        since=5,
    ),
    Kind.VERIFY_CYCLE: KindRule(
        _AUTHORITY, emissions.verify_cycle, effect=emissions.apply_verify_cycle, rank=94, since=5
    ),
    Kind.CLOSE_CYCLE: KindRule(
        _AUTHORITY, cycle_close.close_cycle, effect=cycle_close.apply_close_cycle, rank=95, since=5
    ),
    Kind.ADVANCE_CYCLE: KindRule(
        Role.OPERATOR,
        automatic.advance_cycle,
        effect=automatic.apply_advance_cycle,
        rank=111,  # after transfers and matchings
        since=AUTOMATIC_SINCE,
    ),
    Kind.SURRENDER: KindRule(Role.MEMBER, transfers.surrender, since=5),
    Kind.ALLOWANCE_CANCEL: KindRule(Role.MEMBER, transfers.cancel, since=5),
    Kind.ALLOWANCE_TRANSFER: KindRule(
        Role.MEMBER, transfers.transfer, effect=transfers.apply_transfer, rank=91, since=5
    ),
}
