"""The replacement of a validator's files by those for a successor chain, with the same keys."""

import json
import shutil
from contextlib import closing
from pathlib import Path

from msgspec.structs import replace

from gridpact.core.codec import tagged_hash
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import (
    OWNER_ONLY,
    copy_durably,
    make_folder,
    sync_folder,
    write_atomically,
)
from gridpact.ledger.app.genesis_files import genesis_hash, genesis_to_json
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.candidacy import CANDIDATE, join_network, read_candidate, write_candidate
from gridpact.node.cometbft.config import COMETBFT, derive_node_id, write_node_key
from gridpact.node.cometbft.ledger import PAYLOADS, SNAPSHOTS
from gridpact.node.cometbft.process import find_program, kill_leftovers
from gridpact.node.engine.local import LiveLedger
from gridpact.node.guard.files import EVIDENCE
from gridpact.node.health.conditions import REVIEWED
from gridpact.node.membership.accepted_keys import ROTATIONS
from gridpact.node.membership.known_seats import KNOWN_SEATS
from gridpact.node.membership.layout import GENESIS, LEDGER, LINK_KEY, SIGNER
from gridpact.node.membership.settings import NODE
from gridpact.node.office_copy.store import FOLDER as COPY
from gridpact.node.office_copy.store import PEERS, REPLACED
from gridpact.node.replica.folders import read_genesis
from gridpact.node.signer.folder import read_settings
from gridpact.node.signer.keyfile import key_path, public_key
from gridpact.node.storage.predecessors import PREDECESSORS, name_predecessor
from gridpact.node.storage.store import LedgerStore, delete_cache
from gridpact.node.verification.audit_checkpoint import discard_audit

_OF_THE_CHAIN = (
    *(SIGNER, "*.wal", "retired-*/*.wal", "trace", "trace-*", KNOWN_SEATS, ROTATIONS),
    *(COMETBFT, f"{PAYLOADS}*", SNAPSHOTS, f"{COPY}/{PEERS}", f"{COPY}/{REPLACED}"),
    *(REVIEWED, "last-audit.json"),
)
"""Files that describe the old chain, or hold its payloads beyond the reach of erasure."""
_OWN_SETTINGS = (
    *("listen_host", "listen_port", "metrics_host", "metrics_port", "addresses"),
    *("one_way_ms", "trace", "snapshots_every", "blocks_kept"),
)
"""Keys of `node.json` that the operator has chosen. They stay if the new engine has them too."""


def choose_node_id(home: Path, engine: str) -> str:
    """Return the id of the validator's next CometBFT node; raise InputError if that cannot run."""
    if engine != COMETBFT:
        return ""
    find_program()
    return derive_node_id(_derive_node_seed(home))


def _derive_node_seed(home: Path) -> bytes:
    # It is derived, so that no crash can lose a key whose id is already on the ledger.
    return tagged_hash(b"gridpact/node-key/v1", (home / LINK_KEY).read_bytes())


def write_successor_home(home: Path, target: Path, genesis: Genesis, engine: str) -> None:
    """Write a validator's files for a successor chain into an empty folder.

    Raises:
        InputError: the validator lacks a file, or the signing key of its seat.
    """
    old = read_candidate(home / CANDIDATE)
    seat = next(seat for seat in genesis.seats if seat.name == old.name)
    party = next(party for party in genesis.parties if party.party == old.name)
    key = key_path(home / SIGNER, read_settings(home / SIGNER).key)
    if public_key(key) != seat.consensus_key:
        text = "is not the key of its seat; run `gridpact validator signer rotate`"
        raise InputError([Problem(f"the signing key of {old.name}", text)])
    # A new sign state is safe with the same key, because every signature names its chain.
    (target / SIGNER).mkdir(mode=0o700)
    copy_durably(key, key_path(target / SIGNER, 1), OWNER_ONLY)
    if engine == COMETBFT:
        write_node_key(target, _derive_node_seed(home))
    candidate = replace(
        old,
        engine=engine,
        duty_key=party.public_key.hex(),
        consensus_key=seat.consensus_key.hex(),
        node_id=seat.node_id and choose_node_id(home, engine),
        node_port=seat.node_port,
    )
    write_candidate(target / CANDIDATE, candidate)
    write_atomically(target / GENESIS, genesis_to_json(genesis))
    join_network(target, target / GENESIS)
    _copy_own_settings(home, target, old.name)
    with closing(LedgerStore.create(target / LEDGER, genesis)) as store:
        LiveLedger(store, engine)  # writes the first state


def _copy_own_settings(home: Path, target: Path, name: str) -> None:
    old, new = (json.loads((folder / NODE).read_bytes()) for folder in (home, target))
    new |= {key: old[key] for key in _OWN_SETTINGS if key in old and key in new}
    # A validator that has changed its address has the new one only in its settings.
    own = next((member for member in old.get("members", ()) if member["name"] == name), old)
    port = own.get("port") or own["link_port"]
    if "members" in new:
        new["members"][0] |= {"host": own["host"], "port": port}
    else:
        node_port = new["node_port"] + port - new["link_port"]
        new |= {"host": own["host"], "link_port": port, "node_port": node_port}
    write_atomically(target / NODE, json.dumps(new, indent=2).encode() + b"\n")


def retire_chain(home: Path) -> None:
    """Shelve a stopped validator's frozen ledger, and delete its engine's files. Repeatable."""
    frozen = home / PREDECESSORS / name_predecessor(genesis_hash(read_genesis(home / GENESIS)))
    if not frozen.exists():
        discard_audit(home / LEDGER)
        delete_cache(home / LEDGER)
        make_folder(frozen.parent)
        (home / LEDGER).rename(frozen)
        sync_folder(frozen.parent)
    if (home / SIGNER / EVIDENCE).exists():
        (home / SIGNER / EVIDENCE).replace(frozen / EVIDENCE)
    if (home / COMETBFT).is_dir():
        kill_leftovers(home / COMETBFT)
    for path in [path for pattern in (LEDGER, *_OF_THE_CHAIN) for path in home.glob(pattern)]:
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    sync_folder(home)


def install_home(home: Path, prepared: Path) -> None:
    """Move the files of `write_successor_home` into a retired folder. Repeatable."""
    # The ledger comes last, since other programs take its arrival as the end of the change.
    for path in sorted(prepared.iterdir(), key=lambda path: path.name == LEDGER):
        if (home / path.name).is_dir():  # A web server's cache may have created it again.
            shutil.rmtree(home / path.name)
        path.replace(home / path.name)
    sync_folder(home)
