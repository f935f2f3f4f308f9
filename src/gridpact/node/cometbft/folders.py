"""Home folders of validators: keys, genesis file and configuration for CometBFT 0.38.

Only settings that differ from CometBFT's defaults are written. The consensus key signs only
CometBFT's messages, and only the signer holds it. Payload connections use a separate TLS key, whose
certificate is pinned in the peers' settings.
"""

from __future__ import annotations

import base64
import hashlib
import json
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

import msgspec
from nacl.bindings import crypto_sign_keypair

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import write_atomically, write_durably
from gridpact.ledger.app.genesis_files import genesis_hash, genesis_to_json
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.cometbft.adapter import app_state, chain_id
from gridpact.node.cometbft.rpc import BATCH_MAX
from gridpact.node.p2p import Member, make_identity, write_key
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer.folder import make_key
from gridpact.node.signer.keyfile import SEED_BYTES

BLOCK_BYTES_MAX = 4 * 2**20
NODE = "node.json"
GENESIS = "genesis.json"
COMETBFT = "cometbft"
LINK_KEY = "link_key.pem"
"""Files and folders of a validator."""
SIGNER = "signer"
"""Folder of the validator's signer, which is excluded from backups."""
_CONFIG = """\
priv_validator_key_file = "data/unused_key.json"
priv_validator_state_file = "data/unused_state.json"
moniker = "{name}"
abci = "socket"
log_level = "{log_level}"

[rpc]
laddr = "tcp://{host}:{rpc_port}"
max_request_batch_size = {batch_max}
max_body_bytes = 8388608

[p2p]
laddr = "tcp://{host}:{p2p_port}"
persistent_peers = "{peers}"
addr_book_strict = false
allow_duplicate_ip = true
pex = false
flush_throttle_timeout = "10ms"

[mempool]
size = 100000
max_txs_bytes = 268435456
cache_size = 200000

[consensus]
timeout_propose = "{propose_ms}ms"
timeout_propose_delta = "500ms"
timeout_commit = "{commit_ms}ms"
create_empty_blocks = false
peer_gossip_sleep_duration = "10ms"

[tx_index]
indexer = "null"
"""

_STATE_SYNC = """
[statesync]
enable = true
rpc_servers = "{servers}"
trust_height = {height}
trust_hash = "{block}"
trust_period = "168h0m0s"
discovery_time = "5s"
"""


class NodeSettings(msgspec.Struct, frozen=True):
    """Settings of a validator process, stored as `node.json` in its home folder."""

    name: str
    """Party id of the validator."""
    host: str
    rpc_port: int
    """Port of CometBFT's JSON-RPC server."""
    link_port: int
    """Port on which this validator receives payloads."""
    certificate: str
    """TLS certificate for that port, in PEM form; the private key is in `link_key.pem`."""
    peers: list[Member]
    """Addresses and certificates of the other validators."""
    snapshots_every: int
    """Number of ledger blocks between state sync snapshots; 0 disables them."""
    metrics_port: int = 0
    """Port on `metrics_host` at which metrics are served; 0 disables them."""
    metrics_host: str = "127.0.0.1"

    def member(self) -> Member:
        """Return this validator's public identity and address."""
        return Member(self.name, self.host, self.link_port, self.certificate)


@dataclass(frozen=True, slots=True)
class Timing:
    """CometBFT's consensus timeouts."""

    commit_ms: int = 150
    """`timeout_commit`: the pause after each block in which late precommits are collected."""
    propose_ms: int = 3000
    """`timeout_propose`: how long to wait for a proposal before the next proposer's turn."""


@dataclass(frozen=True, slots=True)
class _NodeInfo:
    """The public details of a validator whose keys have been generated."""

    member: Member
    weight: int
    public: bytes
    """Public consensus key."""
    address: str
    """CometBFT node ID."""
    p2p_port: int
    rpc_port: int


def write_homes(
    folder: Path,
    genesis: Genesis,
    *,
    host: str = "127.0.0.1",
    timing: Timing | None = None,
    snapshots_every: int = 0,
    passphrase: bytes | None = None,
) -> list[Path]:
    """Write a home folder for each genesis validator, all on one machine, in genesis order.

    Args:
        folder: an empty or absent folder.
        snapshots_every: see `NodeSettings`.
        passphrase: encrypts the signers' keys; None leaves them unencrypted.

    Raises:
        InputError: the folder is not empty, or the extra `node` is not installed.
    """
    if folder.exists() and any(folder.iterdir()):
        raise InputError([Problem(str(folder), "is not empty; choose a new folder")])
    timing = timing or Timing()
    ports = iter(free_ports(host, 3 * len(genesis.validators)))
    nodes = []
    for validator in genesis.validators:
        home = folder / validator.party
        key, certificate = make_identity(validator.party)
        address, public = _make_keys(home, genesis, validator.party, passphrase)
        write_key(home / LINK_KEY, key)
        member = Member(validator.party, host, next(ports), certificate)
        nodes.append(_NodeInfo(member, validator.weight, public, address, next(ports), next(ports)))
    document = _genesis_document(genesis, nodes)
    for own in nodes:
        home = folder / own.member.name
        others = [other for other in nodes if other is not own]
        settings = NodeSettings(
            name=own.member.name,
            host=host,
            rpc_port=own.rpc_port,
            link_port=own.member.port,
            certificate=own.member.certificate,
            peers=[other.member for other in others],
            snapshots_every=snapshots_every,
        )
        config = _CONFIG.format(
            name=own.member.name,
            log_level="error",
            host=host,
            rpc_port=own.rpc_port,
            p2p_port=own.p2p_port,
            peers=",".join(f"{other.address}@{host}:{other.p2p_port}" for other in others),
            batch_max=BATCH_MAX,
            commit_ms=timing.commit_ms,
            propose_ms=timing.propose_ms,
        )
        write_durably(home / COMETBFT / "config" / "config.toml", config.encode())
        write_durably(home / COMETBFT / "config" / "genesis.json", document)
        write_durably(home / NODE, msgspec.json.format(msgspec.json.encode(settings)) + b"\n")
        write_durably(home / GENESIS, genesis_to_json(genesis))
    return [folder / own.member.name for own in nodes]


def read_settings(home: Path) -> NodeSettings:
    """Read `node.json`; raise InputError if it is missing or invalid."""
    path = home / NODE
    try:
        return msgspec.json.decode(path.read_bytes(), type=NodeSettings)
    except (OSError, msgspec.MsgspecError) as error:
        raise InputError([Problem(str(path), f"no settings of a validator: {error}")]) from error


def validator_keys(home: Path) -> dict[str, bytes]:
    """Return the validators' public consensus keys, by party.

    Raises:
        InputError: CometBFT's genesis file is missing or invalid.
    """
    path = home / COMETBFT / "config" / "genesis.json"
    try:
        validators = json.loads(path.read_bytes())["validators"]
        return {entry["name"]: base64.b64decode(entry["pub_key"]["value"]) for entry in validators}
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise InputError([Problem(str(path), f"names no validators: {error!r}")]) from error


def node_id(home: Path) -> str:
    """Return a validator's CometBFT node ID.

    Raises:
        InputError: its node key is missing or invalid.
    """
    path = home / COMETBFT / "config" / "node_key.json"
    try:
        key = base64.b64decode(json.loads(path.read_bytes())["priv_key"]["value"])
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise InputError([Problem(str(path), f"no key of a node: {error!r}")]) from error
    return _address(key[SEED_BYTES:]).lower()


def begin_from_peers(home: Path, peers: Sequence[Path], *, height: int, block: str) -> None:
    """Configure a validator without a ledger to start by state sync.

    Args:
        home: the validator's folder; its sign state is left unchanged.
        peers: the folders of at least two other validators.
        height: the height of a block that the operator trusts.
        block: that block's hash in hexadecimal.

    Raises:
        InputError: the validator has a ledger.
    """
    if (home / "ledger").exists():
        raise InputError([Problem(str(home / "ledger"), "is there; move it away first")])
    servers = [(settings.host, settings.rpc_port) for settings in map(read_settings, peers)]
    text = _STATE_SYNC.format(
        servers=",".join(f"{host}:{port}" for host, port in servers), height=height, block=block
    )
    config = home / COMETBFT / "config" / "config.toml"
    kept = config.read_text(encoding="utf-8").partition("\n[statesync]")[0]
    write_atomically(config, (kept + text).encode())


def _make_keys(
    home: Path, genesis: Genesis, name: str, passphrase: bytes | None
) -> tuple[str, bytes]:
    """Generate the node key and the consensus key; return the node ID and the public key."""
    config = home / COMETBFT / "config"
    config.mkdir(parents=True)
    (home / COMETBFT / "data").mkdir()
    public, secret = crypto_sign_keypair()
    key = {"type": "tendermint/PrivKeyEd25519", "value": base64.b64encode(secret).decode()}
    write_key(config / "node_key.json", json.dumps({"priv_key": key}, indent=2).encode())
    chain = genesis_hash(genesis)
    signs_with = make_key(
        home / SIGNER,
        kind=COMETBFT,
        chain=chain,
        name=name,
        passphrase=passphrase,
        chain_id=chain_id(chain),
    )
    return _address(public).lower(), signs_with


def _genesis_document(genesis: Genesis, nodes: Sequence[_NodeInfo]) -> bytes:
    name = genesis_hash(genesis)
    document = {
        "genesis_time": datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
        "chain_id": chain_id(name),
        "initial_height": "1",
        "consensus_params": {
            "block": {"max_bytes": str(BLOCK_BYTES_MAX), "max_gas": "-1"},
            "evidence": {
                "max_age_num_blocks": "100000",
                "max_age_duration": "172800000000000",
                "max_bytes": "1048576",
            },
            "validator": {"pub_key_types": ["ed25519"]},
            "version": {"app": "0"},
            "abci": {"vote_extensions_enable_height": "0"},
        },
        "validators": [
            {
                "address": _address(own.public),
                "pub_key": {
                    "type": "tendermint/PubKeyEd25519",
                    "value": base64.b64encode(own.public).decode(),
                },
                "power": str(own.weight),
                "name": own.member.name,
            }
            for own in nodes
        ],
        "app_hash": "",
        "app_state": json.loads(app_state(name)),
    }
    return json.dumps(document, indent=2).encode()


def _address(public_key: bytes) -> str:
    return hashlib.sha256(public_key).hexdigest()[:40].upper()
