"""Whether a stopped validator was removed, which its own ledger may never show."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from gridpact.core.errors import InputError
from gridpact.node.membership.known_seats import record_removal
from gridpact.node.membership.settings import NODE
from gridpact.node.p2p.probe import Probe, ProbeOutcome
from gridpact.node.rpc.server import is_listening, rpc_socket_path
from gridpact.operations.doctor.facts import read_validator_facts
from gridpact.operations.doctor.ports import probe_peers


def is_removal_reported(probes: Mapping[str, Probe]) -> bool:
    """Return whether at least f + 1 peers report the removal, as `Roster.check_dismissals` asks."""
    count = sum(result.outcome is ProbeOutcome.REMOVED for result in probes.values())
    return count > len(probes) // 3


def detect_removal(folder: Path) -> None:
    """Ask a stopped validator's peers, and record its removal as its node would at its start."""
    if not (folder / NODE).is_file() or is_listening(rpc_socket_path(folder)):
        return
    try:
        validator = read_validator_facts(folder)
        probes = probe_peers(validator)
    except InputError:  # Without its settings or its link key, the folder cannot ask anybody.
        return
    if is_removal_reported(probes):
        record_removal(folder, validator.genesis, validator.own.name)
