"""Deterministic simulator that tests consensus protocols under seeded faults."""

from gridpact.lab.simulator.campaign import Finding, Report, Request, shrink, simulate
from gridpact.lab.simulator.faults import KINDS
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.mutants import BROKEN
from gridpact.lab.simulator.schedule import ONE_PROFILE, PROTOCOLS, Plan, plan_of
from gridpact.lab.simulator.trial import Trial, TrialOutcome, run_plan

__all__ = [
    "BROKEN",
    "KINDS",
    "ONE_PROFILE",
    "PROTOCOLS",
    "Finding",
    "Plan",
    "Report",
    "Request",
    "Trial",
    "TrialOutcome",
    "Violation",
    "plan_of",
    "run_plan",
    "shrink",
    "simulate",
]
