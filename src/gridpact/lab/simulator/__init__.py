"""Deterministic simulator that tests consensus protocols under seeded faults."""

from gridpact.lab.simulator.campaign import Report, Request, simulate
from gridpact.lab.simulator.faults import KINDS
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.mutants import BROKEN
from gridpact.lab.simulator.schedule import ONE_PROFILE, PROTOCOLS, Plan, plan_of
from gridpact.lab.simulator.trial import Trial

__all__ = [
    "BROKEN",
    "KINDS",
    "ONE_PROFILE",
    "PROTOCOLS",
    "Plan",
    "Report",
    "Request",
    "Trial",
    "Violation",
    "plan_of",
    "simulate",
]
