"""What a run of requests came to beyond what every market has."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class GateResult:
    """One gate at which something was requested, by the keys of `run.json`."""

    slot_start_s: int
    requests: int
    offers: int
    requested_wh: int
    offered_wh: int
    accepted_wh: int
    suggested_micro_per_kwh: int


@dataclass(frozen=True, slots=True)
class RequestOutcome:
    """A whole run."""

    gates: tuple[GateResult, ...]
    """In the order of time."""
