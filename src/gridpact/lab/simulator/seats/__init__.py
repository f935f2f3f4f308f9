"""Simulation of a PBFT network whose validators join, leave and rotate their keys."""

from gridpact.lab.simulator.seats.mutants import BROKEN_KEYS, BROKEN_SEATS
from gridpact.lab.simulator.seats.trial import SeatsTrial

__all__ = ["BROKEN_KEYS", "BROKEN_SEATS", "SeatsTrial"]
