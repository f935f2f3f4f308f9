"""The replacement of metering point numbers in contracts, before a move onto validators."""

from msgspec.structs import replace

from gridpact.core.codec import Name, Wire
from gridpact.core.model import Role, Verdict
from gridpact.ledger.policy.moves import MOVES_SINCE
from gridpact.ledger.rules.interfaces import Call, KindRule
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.seats import needs_proposal
from gridpact.ledger.supply.types import Supplies, SupplyContract


class RenamePoints(Wire, frozen=True):
    """Renames a member's metering points in its offers and contracts."""

    participant: Name


class PointNames(Wire, frozen=True):
    """Payload of `RenamePoints`."""

    names: list[tuple[Name, Name]]
    """The old and the new name of each metering point."""


def rename_points(call: Call, body: RenamePoints, payload: PointNames) -> Verdict:
    """Rename the points at once. Rejections: NOT_MOVABLE on a chain with several validators."""
    if needs_proposal(call.rules, call.draft):
        return Verdict.NOT_MOVABLE
    names = dict(payload.names)

    def rename(contract: SupplyContract) -> SupplyContract:
        if contract.seller == body.participant:
            plant = names.get(contract.terms.plant, contract.terms.plant)
            return replace(contract, terms=replace(contract.terms, plant=plant))
        if contract.buyer == body.participant:
            return replace(contract, point=names.get(contract.point, contract.point))
        return contract

    for key in call.draft.group("supply"):
        stored = call.draft.require(key, Supplies)
        if (contracts := list(map(rename, stored.contracts))) != stored.contracts:
            call.draft.put(key, replace(stored, contracts=contracts))
    return Verdict.ACCEPTED


RENAMING_KINDS: dict[int, KindRule] = {
    Kind.RENAME_POINTS: KindRule(Role.OPERATOR, rename_points, since=MOVES_SINCE)
}
