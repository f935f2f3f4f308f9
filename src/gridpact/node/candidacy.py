"""Joining a network: a new validator's keys, its public candidate file, and its folder.

All keys are created before the genesis or a proposal names them, so one file per organisation is
all that the others need.
"""

import shlex
import ssl
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated

import msgspec
from nacl.utils import random

from gridpact.consensus.engines import NETWORK_ENGINES
from gridpact.core.codec import Name
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import PROOF_BYTES_MAX, read_text, write_atomically
from gridpact.ledger.governance.types import Admission
from gridpact.ledger.rules.genesis import Genesis, Seat
from gridpact.node.cometbft.config import COMETBFT, derive_node_id, write_node_key
from gridpact.node.cometbft.folders import write_cometbft_home
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.membership.known_seats import KNOWN_SEATS
from gridpact.node.membership.layout import GENESIS, LEDGER, LINK_KEY, SIGNER
from gridpact.node.membership.settings import NODE, PORT_MAX, is_host
from gridpact.node.p2p import make_identity, write_key
from gridpact.node.replica.folders import read_genesis
from gridpact.node.replica.newcomers import write_seated_home
from gridpact.node.signer.keyfile import SEED_BYTES, SigningKey, key_path, new_key

CANDIDATE = "candidate.json"
"""A folder's copy of its own candidate file."""

_HexKey = Annotated[str, msgspec.Meta(pattern=r"^[0-9a-f]{64}\Z")]


class Candidate(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The public keys and the address of an organisation that will run a validator."""

    name: Name
    engine: str
    duty_key: _HexKey
    """Key of the validator's party, which signs its duties and its votes on proposals."""
    consensus_key: _HexKey
    certificate: str
    """TLS certificate, in PEM form."""
    host: str
    port: Annotated[int, msgspec.Meta(ge=1, le=PORT_MAX)]
    node_id: Annotated[str, msgspec.Meta(pattern=r"^([0-9a-f]{40})?\Z")] = ""
    node_port: Annotated[int, msgspec.Meta(ge=0, le=PORT_MAX)] = 0
    """CometBFT's peer-to-peer port. On other engines it is 0, and `node_id` is empty."""

    def to_seat(self) -> Seat:
        """Return the seat that a genesis file or a proposal gives this candidate."""
        key = bytes.fromhex(self.consensus_key)
        certificate = ssl.PEM_cert_to_DER_cert(self.certificate)
        return Seat(self.name, key, certificate, self.host, self.port, self.node_id, self.node_port)

    def to_admission(self) -> Admission:
        """Return the part of a proposal that admits this candidate."""
        return Admission(self.to_seat(), bytes.fromhex(self.duty_key))


@dataclass(frozen=True, slots=True)
class ValidatorKeys:
    """The private keys of a new validator, until they are written into its folder."""

    candidate: Candidate
    duty_seed: bytes = field(repr=False)
    consensus_seed: bytes = field(repr=False)
    tls_key: bytes = field(repr=False)
    node_seed: bytes = field(repr=False)
    """Key of CometBFT's node; unused on other engines."""

    @classmethod
    def generate(
        cls, name: str, engine: str, host: str, port: int, node_port: int = 0
    ) -> ValidatorKeys:
        """Create random keys; raise InputError if the engine or the address is not allowed.

        Args:
            node_port: CometBFT's own port; by default the one after `port`.
        """
        check_options(engine, host)
        seeds = random(SEED_BYTES), random(SEED_BYTES)
        duty_key, consensus_key = (SigningKey(seed).public.hex() for seed in seeds)
        tls_key, certificate = make_identity(name)
        candidate = Candidate(name, engine, duty_key, consensus_key, certificate, host, port)
        node_seed = random(SEED_BYTES)
        if engine == COMETBFT:
            if (node_port := node_port or port + 1) > PORT_MAX:
                text = f"{port} is too high, because CometBFT takes the next port; choose another"
                raise InputError([Problem("--port", text)])
            node_id = derive_node_id(node_seed)
            candidate = msgspec.structs.replace(candidate, node_id=node_id, node_port=node_port)
        return cls(candidate, *seeds, tls_key, node_seed)

    def write(self, home: Path) -> None:
        """Write the keys and the candidate file into a folder that has none."""
        (home / SIGNER).mkdir(mode=0o700, parents=True)
        new_key(home / DUTY_KEY, None, seed=self.duty_seed)
        new_key(key_path(home / SIGNER, 1), None, seed=self.consensus_seed)
        write_key(home / LINK_KEY, self.tls_key)
        if self.candidate.node_id:
            write_node_key(home, self.node_seed)
        write_candidate(home / CANDIDATE, self.candidate)


def check_options(engine: str, host: str) -> None:
    """Raise InputError unless a candidate may have this engine and host."""
    if engine not in NETWORK_ENGINES:
        text = f"{engine!r} is not one of: {', '.join(NETWORK_ENGINES)}"
        raise InputError([Problem("--engine", text)])
    if not _is_reachable_host(host):
        text = f"{host!r} cannot be reached by others; give this machine's host name or IP address"
        raise InputError([Problem("--host", text)])


def _is_reachable_host(host: str) -> bool:
    is_wildcard = not host.strip("0.:")
    has_port = host.count(":") == 1
    is_plain = host.isprintable() and not set(host) & set(" /@")
    return is_host(host) and is_plain and not is_wildcard and not has_port


def write_candidate(path: Path, candidate: Candidate) -> None:
    """Write a candidate file."""
    write_atomically(path, msgspec.json.format(msgspec.json.encode(candidate)) + b"\n")


def read_candidate(path: Path) -> Candidate:
    """Read a candidate file, or raise InputError."""
    try:
        candidate = msgspec.json.decode(read_text(path), type=Candidate)
        # A certificate that TLS cannot load would give a seat to which nobody can connect.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(cadata=candidate.to_seat().certificate)
        check_options(candidate.engine, candidate.host)
    except (msgspec.MsgspecError, ValueError, ssl.SSLError, InputError) as error:
        text = f"is not a file of `gridpact community candidate`: {error}"
        raise InputError([Problem(str(path), text)]) from error
    return candidate


def require_joined(home: Path) -> None:
    """Raise InputError if a folder has a candidate's keys, but has joined no network."""
    if (home / CANDIDATE).is_file() and not (home / NODE).is_file():
        command = f"gridpact community join {shlex.quote(str(home))} --genesis genesis.json"
        raise InputError([Problem(str(home), f"has not joined a network yet; run `{command}`")])


def require_started(home: Path) -> None:
    """Raise InputError with the next step if a validator's folder has no ledger yet."""
    if not (home / LEDGER).is_dir():
        require_joined(home)
        if (home / NODE).is_file():
            command = f"gridpact node {shlex.quote(str(home))}"
            text = f"has no ledger yet; start its validator first: {command}"
            raise InputError([Problem(str(home), text)])


def join_network(home: Path, genesis_path: Path, like: Path | None = None) -> bool:
    """Complete a candidate's folder; return whether the genesis gives the candidate a seat.

    It can be repeated, for example with a newer `like`.

    Args:
        like: a copy of a validator's public files, which name the current validators.

    Raises:
        InputError: the folder has no candidate file or belongs to another network, or the network
            has different keys or a different address under the candidate's name.
    """
    if not (home / CANDIDATE).is_file():
        advice = (
            "name the folder that `gridpact community candidate` created. If there is none, run "
            "that command first, and send its file to the office or to a validator"
        )
        if nearby := sorted(home.glob(f"*/{CANDIDATE}")):
            advice = f"name the candidate's folder, such as {nearby[0].parent}"
        raise InputError([Problem(str(home), f"has no {CANDIDATE}; {advice}")])
    candidate = read_candidate(home / CANDIDATE)
    genesis = read_genesis(genesis_path, PROOF_BYTES_MAX)
    if (home / GENESIS).is_file() and read_genesis(home / GENESIS) != genesis:
        text = (
            f"has joined another network than that of {genesis_path}; run `gridpact community "
            "candidate` with a new folder, and send the new file to the office"
        )
        raise InputError([Problem(str(home), text)])
    if like is not None and not any((like / name).is_file() for name in (KNOWN_SEATS, GENESIS)):
        text = f"has no {KNOWN_SEATS}; name a folder with that file from a running validator"
        raise InputError([Problem(str(like), text)])
    is_founder = _check_founder(candidate, genesis, genesis_path)
    if (candidate.engine == COMETBFT) != any(seat.node_id for seat in genesis.seats):
        text = (
            f"is a candidate for {candidate.engine}, but {genesis_path} has no seats for that "
            "engine; repeat `gridpact community candidate` with the network's --engine"
        )
        raise InputError([Problem(str(home), text)])
    if candidate.engine == COMETBFT:
        write_cometbft_home(home, genesis, candidate.to_seat(), like)
    else:
        write_seated_home(home, genesis, candidate.engine, candidate.to_seat(), like)
    return is_founder


def _check_founder(candidate: Candidate, genesis: Genesis, path: Path) -> bool:
    """Return whether the genesis names the candidate; raise InputError if its keys differ."""
    own = candidate.to_seat()
    party = next((party for party in genesis.parties if party.party == own.name), None)
    seat = next((seat for seat in genesis.seats if seat.name == own.name), None)
    if party is None:
        return False
    if (
        seat is None
        or party.public_key.hex() != candidate.duty_key
        or (seat.consensus_key, seat.certificate) != (own.consensus_key, own.certificate)
    ):
        text = (
            f"has other keys under the name {own.name!r} than this folder; do not use it, and ask "
            f"the office to found the network again with this folder's {CANDIDATE}, or to give "
            "it to `gridpact community move --replace-validators`"
        )
        raise InputError([Problem(str(path), text)])
    return True
