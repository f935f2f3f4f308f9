"""Whether a stopped validator was removed or its office replaced, which its ledger may not show."""

from collections.abc import Mapping
from pathlib import Path

from gridpact.core.errors import InputError
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.node.membership.known_seats import record_removal
from gridpact.node.membership.quorum import count_tolerated_faults
from gridpact.node.membership.settings import NODE
from gridpact.node.office_copy.heads import OFFICE
from gridpact.node.office_copy.store import REPLACED, CopyStore
from gridpact.node.p2p.probe import Probe, ProbeOutcome
from gridpact.node.rpc.server import is_listening, rpc_socket_path
from gridpact.operations.doctor.facts import read_ledger_facts, read_validator_facts
from gridpact.operations.doctor.ports import probe_peers


def is_removal_reported(engine: str, probes: Mapping[str, Probe]) -> bool:
    """Return whether at least f + 1 peers report the removal, as `Roster.check_dismissals` asks."""
    count = sum(result.outcome is ProbeOutcome.REMOVED for result in probes.values())
    return count > count_tolerated_faults(engine, len(probes))


def detect_removal(folder: Path) -> None:
    """Ask a stopped validator's peers, and record its removal or the replacement of its office."""
    if not (folder / NODE).is_file() or is_listening(rpc_socket_path(folder)):
        return
    try:
        validator = read_validator_facts(folder)
        probes = probe_peers(validator)
    except InputError:  # Without its settings or its link key, the folder cannot ask anybody.
        return
    if is_removal_reported(validator.engine, probes):
        record_removal(folder, validator.genesis, validator.own.name)
    else:
        _record_replacement(folder, validator.engine, probes)


def _record_replacement(folder: Path, engine: str, probes: Mapping[str, Probe]) -> None:
    """Record that the office has another key, if at least f + 1 peers that are ahead report one."""
    ledger = read_ledger_facts(folder)
    own_key = ledger.party_keys.get(OFFICE, b"").hex()
    statuses = [probe.received.status for probe in probes.values() if probe.received]
    heights = [
        status.height
        for status in statuses
        if status.height > ledger.height and status.office_key not in {"", own_key}
    ]
    if len(heights) > (faults := count_tolerated_faults(engine, len(probes))):
        # Faulty peers may exaggerate, but a correct one has reached the (f + 1)th greatest height.
        height = sorted(heights, reverse=True)[faults]
        CopyStore(folder, genesis_hash(ledger.genesis)).write_state(REPLACED, height)
