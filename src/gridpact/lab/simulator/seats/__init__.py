"""Simulation of a network whose validators join, leave and rotate their keys.

Up to four newcomers join, and as many validators, mostly founders, are removed. Raft's nodes are
in `raft.py`, and the rest of this text is about the PBFT family.

Each host validates changes against its own ledger, and knows only the founders' keys and its
peers'. A twin proposes its own key for newcomers, and removed validators pool their keys to forge
commits and checkpoints.

Several validators may rotate at once or twice in a row, while a thief signs with all retired keys.

Every block must be committed by the ledger's validators with the keys of its height, and be proved
from the founders' keys. Every checkpoint must convince a peer.
"""

from gridpact.lab.simulator.seats.mutants import BROKEN_KEYS, BROKEN_SEATS
from gridpact.lab.simulator.seats.trial import SeatsTrial

__all__ = ["BROKEN_KEYS", "BROKEN_SEATS", "SeatsTrial"]
