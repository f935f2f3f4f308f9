"""Totals of a run by member and by offer: contracts, shortfalls and penalties."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.core.model import LineKind

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import RunResult
    from gridpact.markets.bilateral.outcome import PublishedOffer, SignedContract


@dataclass(slots=True)
class Conduct:
    """One member's contract performance; fields are keys of `run.json`, and amounts are >= 0."""

    contracts: int = 0
    contracted_wh: int = 0
    missing_wh: int = 0
    """Contracted energy that the member's own meters did not export or import."""
    damages_paid_nano: int = 0
    damages_received_nano: int = 0
    fines_nano: int = 0
    fine_shares_nano: int = 0
    """The member's share of other members' fines."""

    @property
    def penalties_nano(self) -> int:
        """Net amount of damages, fines and fine shares; + is in the member's favour."""
        received_nano = self.damages_received_nano + self.fine_shares_nano
        return received_nano - self.damages_paid_nano - self.fines_nano


def total_by_member(result: RunResult, contracts: Sequence[SignedContract]) -> dict[str, Conduct]:
    """Add up the lines of all credit notes, by member in id order."""
    by_member = {
        name: Conduct() for name in sorted(m.participant_id for m in result.scenario.members)
    }
    for contract in contracts:
        for name in (contract.seller, contract.buyer):
            by_member[name].contracts += 1
            by_member[name].contracted_wh += contract.energy_wh
    for credit in result.credits:
        conduct = by_member[credit.participant_id]
        for line in credit.lines:
            amount_nano = abs(line.amount_nano)
            if line.kind == LineKind.FINE_SHARE:
                conduct.fine_shares_nano += amount_nano
            elif line.kind == LineKind.DAMAGES and line.amount_nano > 0:
                conduct.damages_received_nano += amount_nano
            elif line.kind == LineKind.DAMAGES:
                conduct.damages_paid_nano += amount_nano
                conduct.missing_wh += line.energy_wh
            elif line.kind == LineKind.FINE:
                conduct.fines_nano += amount_nano
                conduct.missing_wh += line.energy_wh
    return by_member


@dataclass(slots=True)
class OfferResponse:
    """Totals of the contracts that resulted from one offer."""

    offer: PublishedOffer
    contracts: int = 0
    energy_wh: int = 0
    paid_micro_wh: int = 0
    """Total value of the contracts in nano-currency: price in micro-currency per kWh times Wh."""

    @property
    def price_micro_per_kwh(self) -> int | None:
        """Mean price of the signed contracts; None if there are none."""
        return self.paid_micro_wh // self.energy_wh if self.energy_wh else None


def total_by_offer(
    offers: Sequence[PublishedOffer], contracts: Sequence[SignedContract]
) -> list[OfferResponse]:
    """Return the contract totals of each offer, in the order of `offers`."""
    responses = {(entry.seller, entry.first_start_s): OfferResponse(entry) for entry in offers}
    for entry in contracts:
        offer = responses[entry.seller, entry.offer_start_s]
        offer.contracts += 1
        offer.energy_wh += entry.energy_wh
        offer.paid_micro_wh += entry.price_micro_per_kwh * entry.energy_wh
    return list(responses.values())
