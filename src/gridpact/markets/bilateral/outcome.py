"""Results of a run that are specific to the bilateral market."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class SignedContract:
    """A contract that took effect."""

    seller: str
    buyer: str
    first_start_s: int
    slots: int
    """Number of slots with a delivery."""
    energy_wh: int
    price_micro_per_kwh: int
    offer_start_s: int
    """First slot of the seller's offer that the buyer answered."""


@dataclass(frozen=True, slots=True)
class PublishedOffer:
    """A published offer to sell."""

    seller: str
    first_start_s: int
    slots: int
    energy_wh: int
    price_micro_per_kwh: int


@dataclass(frozen=True, slots=True)
class BilateralOutcome:
    """Contracts and offers of a whole run."""

    contracts: tuple[SignedContract, ...]
    """Contracts in the order in which they were signed."""
    offers: tuple[PublishedOffer, ...]
    """Offers in the order in which they were published."""
