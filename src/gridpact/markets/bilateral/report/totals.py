"""What members contracted and did not keep, and who paid whom for it: sums over a run."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.core.model import LineKind

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import RunResult
    from gridpact.markets.bilateral.outcome import Published, Signed


@dataclass(slots=True)
class Conduct:
    """One member's contracts of a run, by the keys of `run.json`. Amounts are >= 0."""

    contracts: int = 0
    contracted_wh: int = 0
    missing_wh: int = 0
    """Contracted, and not given or not taken by the member's own meters."""
    damages_paid_nano: int = 0
    damages_received_nano: int = 0
    fines_nano: int = 0
    fine_shares_nano: int = 0
    """Of others' fines."""

    @property
    def penalties_nano(self) -> int:
        """All together, + in the member's favour."""
        received_nano = self.damages_received_nano + self.fine_shares_nano
        return received_nano - self.damages_paid_nano - self.fines_nano


def conduct_of(result: RunResult, contracts: Sequence[Signed]) -> dict[str, Conduct]:
    """Add up the lines of all credit notes, by member in id order."""
    found = {name: Conduct() for name in sorted(m.participant_id for m in result.scenario.members)}
    for one in contracts:
        for name in (one.seller, one.buyer):
            found[name].contracts += 1
            found[name].contracted_wh += one.energy_wh
    for credit in result.credits:
        mine = found[credit.participant_id]
        for line in credit.lines:
            amount_nano = abs(line.amount_nano)
            if line.kind == LineKind.FINE_SHARE:
                mine.fine_shares_nano += amount_nano
            elif line.kind == LineKind.DAMAGES and line.amount_nano > 0:
                mine.damages_received_nano += amount_nano
            elif line.kind == LineKind.DAMAGES:
                mine.damages_paid_nano += amount_nano
                mine.missing_wh += line.energy_wh
            elif line.kind == LineKind.FINE:
                mine.fines_nano += amount_nano
                mine.missing_wh += line.energy_wh
    return found


@dataclass(slots=True)
class Answered:
    """What came of one offer."""

    offer: Published
    contracts: int = 0
    energy_wh: int = 0
    paid_micro_wh: int = 0
    """Price x energy, in micro-currency per kWh x Wh."""

    @property
    def price_micro_per_kwh(self) -> int | None:
        """Mean price of what was signed; None without a contract."""
        return self.paid_micro_wh // self.energy_wh if self.energy_wh else None


def answers_to(offers: Sequence[Published], contracts: Sequence[Signed]) -> list[Answered]:
    """Return what came of each offer, in their order."""
    found = {(one.seller, one.first_start_s): Answered(one) for one in offers}
    for one in contracts:
        offer = found[one.seller, one.offer_start_s]
        offer.contracts += 1
        offer.energy_wh += one.energy_wh
        offer.paid_micro_wh += one.price_micro_per_kwh * one.energy_wh
    return list(found.values())
