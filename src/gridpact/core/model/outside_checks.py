"""Results of the two checks that other parties make of a finished run. Source: [SUN23]."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Anchoring:
    """The record of a run's blocks on a parent chain."""

    blocks: int
    """Number of anchored blocks, which are all that the run has stored."""
    parent_record_hash: str
    """Hash of the parent chain's last block, in hexadecimal."""


@dataclass(frozen=True, slots=True)
class ProviderResult:
    """The part of one provider in a spot check."""

    provider: str
    behaviour: str
    is_right: bool | None
    """Whether its result solves the equations; None if it was not asked or did not answer."""
    is_blacklisted: bool


@dataclass(frozen=True, slots=True)
class SpotCheck:
    """One slot's carbon, traced again by providers that see only masked equations."""

    start_s: int
    """Start of the slot, which is the one in which the members' intensities differ most."""
    providers: tuple[ProviderResult, ...]
    traced_t_per_h: float
    """Carbon of all loads in the run's own trace."""
    outsourced_t_per_h: float
    """Carbon of all loads in the result that the check accepted."""
