"""Results of a run that are specific to the request market."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class GateResult:
    """Result of one gate with requests; the fields are keys of `run.json`."""

    slot_start_s: int
    requests: int
    offers: int
    requested_wh: int
    offered_wh: int
    accepted_wh: int
    suggested_micro_per_kwh: int


@dataclass(frozen=True, slots=True)
class RequestOutcome:
    """Gate results of a whole run."""

    gates: tuple[GateResult, ...]
    """Gate results in chronological order."""
