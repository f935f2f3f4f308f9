"""Home folders of CometBFT validators, and their `node.json`.

The consensus key signs only CometBFT's messages, and only the signer holds it. Payload connections
use a separate TLS key, whose certificate is in the validator's seat or in the peers' settings.
"""

import ssl
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated

import msgspec
from nacl.utils import random

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_bytes, write_atomically, write_durably
from gridpact.ledger.app.genesis_files import genesis_hash, genesis_to_json
from gridpact.ledger.rules.genesis import Genesis, Seat
from gridpact.node.cometbft import config
from gridpact.node.cometbft.config import COMETBFT, Timing
from gridpact.node.cometbft.rpc import RpcClient
from gridpact.node.membership.known_seats import read_known_seats, write_known_seats
from gridpact.node.membership.layout import GENESIS, LEDGER, SIGNER
from gridpact.node.membership.settings import NODE, PORT_MAX, check_addresses, is_host
from gridpact.node.p2p import Member, make_identity, write_key
from gridpact.node.p2p.listen_host import choose_listen_host
from gridpact.node.replica.newcomers import check_seat
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer.folder import bind_key, make_key
from gridpact.node.signer.keyfile import SEED_BYTES

LINK_KEY = "link_key.pem"
"""File name of the TLS key in folders from `write_homes`; candidates' folders use another name."""
SNAPSHOTS_EVERY = 1000

_Count = Annotated[int, msgspec.Meta(ge=0)]
_Port = Annotated[int, msgspec.Meta(ge=0, le=PORT_MAX)]


class Peer(Member, frozen=True):
    """A validator's identity and address, with those of its CometBFT node."""

    node_id: str = ""
    node_port: _Port = 0


class NodeSettings(msgspec.Struct, frozen=True):
    """Settings of a validator process, stored as `node.json` in its home folder."""

    name: str
    """Party id of the validator."""
    host: str
    """Host at which the other validators reach it."""
    rpc_port: _Port
    """Port of CometBFT's JSON-RPC server; 0 if that listens on a Unix socket."""
    link_port: _Port
    """Port on which this validator receives payloads."""
    certificate: str
    """TLS certificate for that port, in PEM form."""
    peers: list[Peer]
    """The other founders, if the genesis has no seats."""
    snapshots_every: _Count
    """Number of ledger blocks between state sync snapshots; 0 disables them and pruning."""
    metrics_port: _Port = 0
    """Port on `metrics_host` at which metrics are served; 0 disables them."""
    metrics_host: str = "127.0.0.1"
    node_port: _Port = 0
    """CometBFT's peer-to-peer port; 0 in older folders, whose `config.toml` fixes the peers."""
    blocks_kept: _Count = config.EVIDENCE_BLOCKS
    """Number of its latest blocks that CometBFT retains; 0 retains all."""
    addresses: dict[str, str] = {}
    """`HOST:PORT` of validators that have moved since they got their seat, by name."""
    listen_host: str = ""
    """Host to listen on; empty means `host`, or all addresses behind NAT."""
    listen_port: _Port = 0
    """Port to listen on if it is not `link_port`; CometBFT's port moves with it."""

    def member(self) -> Member:
        """Return this validator's public identity and address."""
        return Member(self.name, self.host, self.link_port, self.certificate)

    @property
    def listening(self) -> Peer:
        """This validator with the addresses on which it listens."""
        host = self.listen_host or choose_listen_host(self.host)
        port = self.listen_port or self.link_port
        return Peer(self.name, host, port, self.certificate, node_port=self.listen_node_port)

    @property
    def listen_node_port(self) -> int:
        """The port on which CometBFT listens for its peers; 0 in older folders."""
        port = self.listen_port or self.link_port
        return self.node_port and self.node_port + port - self.link_port


def write_homes(
    folder: Path,
    genesis: Genesis,
    *,
    host: str = "127.0.0.1",
    timing: Timing | None = None,
    snapshots_every: int = SNAPSHOTS_EVERY,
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
    ports = iter(free_ports(host, 3 * len(genesis.validators)))
    chain = genesis_hash(genesis)
    peers, keys = [], {}
    for name in (validator.party for validator in genesis.validators):
        home = folder / name
        tls_key, certificate = make_identity(name)
        config.write_node_key(home, random(SEED_BYTES))
        write_key(home / LINK_KEY, tls_key)
        keys[name] = make_key(
            home / SIGNER,
            kind=COMETBFT,
            chain=chain,
            name=name,
            passphrase=passphrase,
            chain_id=config.chain_id(chain),
        )
        node_id = config.read_node_id(home)
        peers.append(Peer(name, host, next(ports), certificate, node_id, next(ports)))
    for own in peers:
        home = folder / own.name
        settings = NodeSettings(
            name=own.name,
            host=host,
            rpc_port=next(ports),
            link_port=own.port,
            certificate=own.certificate,
            peers=[other for other in peers if other is not own],
            snapshots_every=snapshots_every,
            node_port=own.node_port,
        )
        rpc_address = f"tcp://{config.join_address(host, settings.rpc_port)}"
        config.write_config(home, own.name, rpc_address, timing or Timing())
        config.write_genesis(home, genesis, keys)
        write_durably(home / GENESIS, genesis_to_json(genesis))
        write_settings(home, settings)
    return [folder / own.name for own in peers]


def write_cometbft_home(home: Path, genesis: Genesis, seat: Seat, like: Path | None) -> None:
    """Write the CometBFT settings into a candidate's folder, unless it has them already.

    Args:
        like: a folder with a copy of a validator's public files, which list the current seats.

    Raises:
        InputError: `like` belongs to another network, or the seat's name is taken.
    """
    known = None if like is None else read_known_seats(like, genesis)
    check_seat(seat, known)
    own = read_known_seats(home, genesis)
    if known is not None and (own is None or own.height < known.height):
        write_known_seats(home, known)
    if (home / NODE).exists():
        return
    chain = genesis_hash(genesis)
    chain_id = config.chain_id(chain)
    bind_key(home / SIGNER, kind=COMETBFT, chain=chain, name=seat.name, chain_id=chain_id)
    config.write_config(home, seat.name, f"unix://{config.RPC_SOCKET}", Timing())
    config.write_genesis(home, genesis, {item.name: item.consensus_key for item in genesis.seats})
    write_atomically(home / GENESIS, genesis_to_json(genesis))
    certificate = ssl.DER_cert_to_PEM_cert(seat.certificate)
    settings = NodeSettings(
        seat.name,
        seat.host,
        0,
        seat.port,
        certificate,
        [],
        SNAPSHOTS_EVERY,
        node_port=seat.node_port,
    )
    write_settings(home, settings)


def write_settings(home: Path, settings: NodeSettings) -> None:
    """Write `node.json` atomically; a validator reads it at startup."""
    write_atomically(home / NODE, msgspec.json.format(msgspec.json.encode(settings)) + b"\n")


def read_settings(home: Path) -> NodeSettings:
    """Read `node.json`; raise InputError if it is missing or invalid."""
    path = home / NODE
    try:
        settings = msgspec.json.decode(read_bytes(path), type=NodeSettings)
    except (OSError, msgspec.MsgspecError) as error:
        raise InputError(
            [Problem(str(path), f"is not a valid settings file of a validator: {error}")]
        ) from error
    texts = list(check_addresses(settings.addresses))
    if settings.listen_host and not is_host(settings.listen_host):
        texts.append(f"listen_host {settings.listen_host!r} is not a host name or an IP address")
    if settings.node_port and not 0 < (port := settings.listen_node_port) <= PORT_MAX:
        texts.append(f"listen_port would move CometBFT to the invalid port {port}; choose another")
    if texts:
        raise InputError([Problem(str(path), text) for text in texts])
    return settings


def open_rpc(home: Path, settings: NodeSettings) -> RpcClient:
    """Return a client of the validator's own CometBFT."""
    unix_socket = None if settings.rpc_port else home / COMETBFT / config.RPC_SOCKET
    return RpcClient(settings.host, settings.rpc_port, unix_socket)


def begin_from_peers(home: Path, peers: Sequence[Path], *, height: int, block: str) -> None:
    """Configure a validator without a ledger to start by state sync from a block of your choice.

    Args:
        home: the validator's folder; its sign state is left unchanged.
        peers: the folders of at least two other validators that have an `rpc_port`.
        height: the height of a block that the operator trusts.
        block: that block's hash in hexadecimal.

    Raises:
        InputError: the validator has a ledger.
    """
    if (home / LEDGER).exists():
        raise InputError([Problem(str(home / LEDGER), "already exists; move it away first")])
    servers = [config.join_address(peer.host, peer.rpc_port) for peer in map(read_settings, peers)]
    config.write_state_sync(home, ",".join(servers), height, block)
