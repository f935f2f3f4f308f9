"""What a run of contracts between two members came to beyond what every market has."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Signed:
    """A contract that took effect."""

    seller: str
    buyer: str
    first_start_s: int
    slots: int
    """In which something was to be delivered."""
    energy_wh: int
    price_micro_per_kwh: int
    offer_start_s: int
    """First slot of the seller's offer that the buyer answered."""


@dataclass(frozen=True, slots=True)
class Published:
    """An offer to sell, by which buyers found the seller."""

    seller: str
    first_start_s: int
    slots: int
    energy_wh: int
    price_micro_per_kwh: int


@dataclass(frozen=True, slots=True)
class BilateralOutcome:
    """A whole run."""

    contracts: tuple[Signed, ...]
    """In the order in which they were signed."""
    offers: tuple[Published, ...]
    """In the order in which they were published."""
