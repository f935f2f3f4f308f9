"""The composite score that elects delegates: a member's reputation and its share of the energy.

Source: [WANG24], 3.3.1, eq. (1)-(6). The paper's range of 0 to 1 is 0 to 100 points here, in
millionths of a point. All divisions round down.
"""

from collections.abc import Mapping

from gridpact.core.codec import Natural, Wire
from gridpact.core.errors import invariant
from gridpact.core.units import PERMILLE, floor_divide
from gridpact.ledger.settlement.score_parts import SCORE_MAX_MICRO, PartMicro

REPUTATION_PERMILLE = 500
"""Weight alpha of the reputation. Ours: our copy of the paper gives no value."""


class RoundEnergy(Wire, frozen=True):
    """A member's contracts of a round, and how far its meters deviated from them.

    Ours: shortfall and excess are summed separately, so one never offsets the other.
    """

    contracted_wh: Natural
    """E_pre: energy sold and bought, net of curtailment."""
    missing_wh: Natural
    excess_wh: Natural

    def add(self, contracted_wh: int, metered_wh: int) -> RoundEnergy:
        """Return the totals with one more contract, of which `metered_wh` is E_real."""
        return RoundEnergy(
            self.contracted_wh + contracted_wh,
            self.missing_wh + max(0, contracted_wh - metered_wh),
            self.excess_wh + max(0, metered_wh - contracted_wh),
        )


NO_ENERGY = RoundEnergy(0, 0, 0)


class CompositeParts(Wire, frozen=True):
    """The two components of a member's composite score."""

    reputation_micro: PartMicro
    """S_reputation of eq. (2)."""
    amount_micro: PartMicro
    """S_amount of eq. (3)."""


def rate_round(energies: Mapping[str, RoundEnergy]) -> dict[str, CompositeParts]:
    """Return the reputation and energy scores of each member with contracts in a round.

    >>> rate_round({"ann": RoundEnergy(1000, 0, 250), "bob": RoundEnergy(400, 0, 0)})["ann"]
    CompositeParts(reputation_micro=75000000, amount_micro=100000000)

    Ours: eq. (2) stops at 0, eq. (3) is 1 if all amounts are equal, and its E is the contracted
    energy that was delivered, so that neither empty promises nor an excess raise it.
    """
    amounts_wh = {
        member: energy.contracted_wh - energy.missing_wh
        for member, energy in energies.items()
        if energy.contracted_wh
    }
    min_wh = min(amounts_wh.values(), default=0)
    span_wh = max(amounts_wh.values(), default=0) - min_wh
    parts = {}
    for member, amount_wh in amounts_wh.items():
        energy = energies[member]
        accurate_wh = max(0, amount_wh - energy.excess_wh)  # E_pre - |E_pre - E_real|
        if span_wh:
            amount_micro = floor_divide(SCORE_MAX_MICRO * (amount_wh - min_wh), span_wh)
        else:
            amount_micro = SCORE_MAX_MICRO if amount_wh else 0  # 0 if nobody delivered
        reputation_micro = floor_divide(SCORE_MAX_MICRO * accurate_wh, energy.contracted_wh)
        parts[member] = CompositeParts(reputation_micro, amount_micro)
    return parts


def composite_micro(parts: CompositeParts, reputation_permille: int = REPUTATION_PERMILLE) -> int:
    """Return S_com of eq. (1). The amount has the weight beta = 1 - alpha, by eq. (4)-(6)."""
    invariant(0 <= reputation_permille <= PERMILLE, "alpha is in 0..1000 thousandths")
    amount_permille = PERMILLE - reputation_permille
    weighted = reputation_permille * parts.reputation_micro + amount_permille * parts.amount_micro
    return floor_divide(weighted, PERMILLE)
