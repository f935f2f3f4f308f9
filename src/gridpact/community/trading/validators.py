"""The validators of a new community, and their folders.

A partner organisation creates its own keys and sends only their public halves, in a candidate file.
"""

import shutil
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import msgspec
from nacl.utils import random

from gridpact.community.creation import require_empty
from gridpact.community.office import OFFICE
from gridpact.consensus.engines import ENGINES, NETWORK_ENGINES
from gridpact.core.codec import Name
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import write_atomically, written_aside
from gridpact.core.model import Role
from gridpact.core.registry import MARKETS, Feature
from gridpact.ledger.app.genesis_files import genesis_to_json
from gridpact.ledger.rules.genesis import HOUSEHOLD_SCORING, GenesisParty, list_seat_problems
from gridpact.ledger.rules.witness import VALIDATORS_MIN
from gridpact.ledger.scores.composite_scoring import DELEGATED
from gridpact.ledger.scores.elections import BY_SCORE, ELECTED, ELECTIONS, FIXED, SCORED
from gridpact.ledger.scores.tallies import ELECTED_MIN, compute_elected_min
from gridpact.node.candidacy import (
    CANDIDATE,
    Candidate,
    ValidatorKeys,
    join_network,
    read_candidate,
    write_candidate,
)
from gridpact.node.cometbft.config import COMETBFT, NODE_KEY, read_node_id, write_node_key
from gridpact.node.duty_key import DUTY_KEY, DUTY_KEYS, DUTY_ROLES
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.membership.layout import GENESIS, LINK_KEY, SIGNER
from gridpact.node.membership.settings import NODE
from gridpact.node.replica.folders import RETIRED
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer.keyfile import SEED_BYTES, SigningKey, new_key

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.ledger.rules.genesis import Genesis, Seat

OPERATOR = "operator"
"""Duty party and validator name of the office's own node."""
VOTING_POLICIES = {"fixed": FIXED, "scores": BY_SCORE, "ballots": ELECTED, "delegates": DELEGATED}
"""The policies of the genesis file by the words of `--voting`."""


def create_candidate(
    home: Path, name: str, engine: str, host: str, port: int, *, replace: bool = False
) -> Candidate:
    """Create a validator's folder with all its keys, and return its candidate file.

    A candidate's folder keeps its keys, so a lost file or a wrong address can be written again.

    Args:
        replace: whether the folder holds a lost or removed validator, which is set aside.

    Raises:
        InputError: the folder has other content, or a choice is not allowed.
    """
    try:
        msgspec.convert(name, Name)
    except msgspec.ValidationError as error:
        text = f"{name!r} is not allowed; use up to 48 lower-case letters, digits and hyphens"
        raise InputError([Problem("--name", text)]) from error
    if problems := list(check_names([name])):
        raise InputError(problems)
    keys = ValidatorKeys.generate(name, engine, host, port)
    if replace:
        _retire_validator(home, name)
        keys.write(home)
    elif (home / CANDIDATE).is_file():
        return _update_candidate(home, keys)
    else:
        require_empty(home)
        with written_aside(home) as aside:
            keys.write(aside)
    return keys.candidate


def _update_candidate(home: Path, keys: ValidatorKeys) -> Candidate:
    """Give a candidate the engine and address of `keys`, as long as it has not joined."""
    old, wanted = read_candidate(home / CANDIDATE), keys.candidate
    new = msgspec.structs.replace(old, engine=wanted.engine, host=wanted.host, port=wanted.port)
    if old.name != wanted.name or ((home / NODE).exists() and new != old):
        text = (
            f"already has the keys of {old.name} at {old.host}:{old.port} on {old.engine}; use "
            "that name, address and engine, or choose a new folder"
        )
        raise InputError([Problem(str(home), text)])
    if not (home / NODE).exists():
        if wanted.engine != COMETBFT:  # a folder with this subfolder would start CometBFT
            shutil.rmtree(home / COMETBFT, ignore_errors=True)
        elif not (home / NODE_KEY).exists():
            write_node_key(home, keys.node_seed)
        node_id = read_node_id(home) if wanted.engine == COMETBFT else ""
        new = msgspec.structs.replace(new, node_id=node_id, node_port=wanted.node_port)
    write_candidate(home / CANDIDATE, new)
    return new


def _retire_validator(home: Path, name: str) -> None:
    """Move the keys, settings and consensus log of a folder's validator into a subfolder."""
    if not (home / CANDIDATE).is_file():
        text = f"has no {CANDIDATE}, so it holds no validator to replace; leave out --replace"
        raise InputError([Problem(str(home), text)])
    old = read_candidate(home / CANDIDATE)
    if name == old.name or (home / RETIRED.format(name=name)).exists():
        raise InputError(
            [Problem("--name", f"an earlier validator was called {name!r}; choose a new name")]
        )
    if is_listening(rpc_socket_path(home)):
        raise InputError([Problem(str(home), "a node is running in this folder; stop it first")])
    retired = home / RETIRED.format(name=old.name)
    retired.mkdir(mode=0o700, exist_ok=True)
    # The candidate file goes last, so that an interrupted run can be repeated.
    for pattern in (
        NODE,
        DUTY_KEYS,
        LINK_KEY,
        SIGNER,
        NODE_KEY,
        "*.wal",
        CANDIDATE,
    ):
        for path in home.glob(pattern):
            path.replace(retired / path.name)


def locate_local_validators(folder: Path) -> Path:
    """Return the folder with the partner validators of a community on one machine."""
    return folder.with_name(f"{folder.name}-validators")


@dataclass(frozen=True, slots=True)
class Consortium:
    """The nodes that keep a new community's ledger. By default the office's node does it alone."""

    engine: str = EMBEDDED
    candidates: Sequence[Candidate] = ()
    """Partner validators on other machines."""
    local_partners: int = 0
    """Number of partner validators whose folders are created on this machine, for a trial."""
    host: str = "127.0.0.1"
    port: int = 7101
    """Port at which the candidates reach the office's node on `host`."""
    voting: str = "fixed"
    """How the votes on blocks are assigned; a key of `VOTING_POLICIES`."""
    has_fixed_ports: bool = False
    """Whether a trial's validators take two ports each from `port` on, instead of free ones."""
    local_names: Sequence[str] = ()
    """Names of the local partners; by default they are numbered."""
    witness: str = ""
    """The partner that confirms the readings; empty for none."""
    _keys: list[ValidatorKeys] = field(init=False, repr=False, default_factory=list)
    """Keys of the validators on this machine, the office's first."""
    _seeds: dict[str, bytes] = field(init=False, repr=False, default_factory=dict)
    """Duty keys of the nodes that get no seat in the genesis, by party."""

    def __post_init__(self) -> None:
        """Check the choices, and create the keys."""
        if problems := list(self._check()):
            raise InputError(problems)
        names = (OPERATOR, *self._list_local_names())
        if self.engine == EMBEDDED:
            self._seeds[OPERATOR] = random(SEED_BYTES)
            return
        ports, count = [self.port, 0], 2 * len(names)
        if self.local_partners:
            fixed = range(self.port, self.port + count)
            ports = list(fixed if self.has_fixed_ports else free_ports(self.host, count))
        for name, port, node_port in zip(names, ports[::2], ports[1::2], strict=True):
            self._keys.append(ValidatorKeys.generate(name, self.engine, self.host, port, node_port))
        if problems := list(_check_founders(self.list_founders(), self.engine)):
            raise InputError(problems)

    def _list_local_names(self) -> Sequence[str]:
        return self.local_names or [f"validator-{n + 2}" for n in range(self.local_partners)]

    def _check(self) -> Iterator[Problem]:
        if self.candidates and self.local_partners:
            yield Problem("--validator", "cannot be combined with --local-validators")
        if self.local_partners and self.port > (highest := 65_534 - 2 * self.local_partners):
            yield Problem("--port", f"each validator takes two ports; give at most {highest}")
        if not (self.candidates or self.local_partners):
            if self.engine != EMBEDDED:
                yield Problem("--engine", "needs --validator or --local-validators")
        elif self.engine not in NETWORK_ENGINES:
            known = ", ".join(NETWORK_ENGINES)
            yield Problem("--engine", f"{self.engine!r} is not one of: {known}")
        yield from check_names([candidate.name for candidate in self.candidates])
        if text := self._explain_wrong_voting():
            yield Problem("--voting", text)
        partners = [*self._list_local_names(), *(candidate.name for candidate in self.candidates)]
        if self.witness and 1 + len(partners) < VALIDATORS_MIN:
            text = (
                f"needs at least {VALIDATORS_MIN} validators, so that a third one can accept "
                "readings; add --validator or --local-validators"
            )
            yield Problem("--witness", text)
        elif self.witness and self.witness not in partners:
            text = f"{self.witness!r} is not one of the office's partners: {', '.join(partners)}"
            yield Problem("--witness", text)

    def _explain_wrong_voting(self) -> str:
        policy, engine = VOTING_POLICIES.get(self.voting), ENGINES.get(self.engine)
        count = 1 + len(self.candidates) + self.local_partners
        if policy is None:
            return f"{self.voting!r} is not one of: {', '.join(VOTING_POLICIES)}"
        if policy == FIXED or engine is None:
            return ""
        if count == 1:
            return "needs several validators; add --validator or --local-validators"
        fitting = [
            name
            for name in NETWORK_ENGINES
            if (ENGINES[name].elects if policy in ELECTIONS else ENGINES[name].weighted)
        ]
        if self.engine not in fitting:
            reason = "cannot leave validators out" if engine.weighted else "selects its own voters"
            return f"{self.engine} {reason}; choose one of these engines: {', '.join(fitting)}"
        if policy in ELECTIONS and count <= ELECTED_MIN:
            return (
                f"at least {ELECTED_MIN} validators are elected, so {count} leave no choice; add "
                "validators, or choose --voting scores"
            )
        return ""

    def apply_voting(self, genesis: Genesis) -> Genesis:
        """Return the genesis with the voting policy, and with the scores that it needs.

        Raises:
            InputError: members do not trade, or have no contracts by which they could earn a score.
        """
        policy, market = VOTING_POLICIES[self.voting], genesis.markets[0]
        if policy != FIXED and not all(terms.has_trading for terms in genesis.terms):
            text = (
                "votes are counted after each trading day, but members do not trade; leave it out"
            )
            raise InputError([Problem("--voting", text)])
        if policy in SCORED and Feature.CONTRACTS in MARKETS[market.mechanism].lacks:
            text = (
                f"{market.mechanism} has no contracts by which members could earn a score; choose "
                "--voting ballots, or another market"
            )
            raise InputError([Problem("--voting", text)])
        if policy in SCORED and market.scores is None:
            market = msgspec.structs.replace(market, scores=HOUSEHOLD_SCORING)
        return msgspec.structs.replace(genesis, voting=policy, markets=[market])

    def describe_voting(self) -> Iterator[str]:
        """Describe how votes are assigned, and warn if a name promises more than that."""
        policy, count = VOTING_POLICIES[self.voting], len(self.list_founders())
        if policy == BY_SCORE:
            yield "each day, validators are weighted by the scores of the members who back them"
        elif policy in ELECTIONS:
            seats = compute_elected_min(count)
            yield f"each day, members elect at least {seats} of them to vote on blocks"
            if seats == count:
                yield (
                    f"! all {count} are needed to tolerate {(count - 1) // 3} faults, so none can "
                    "lose an election until another one is admitted"
                )
        elif ENGINES[self.engine].named_after_scores:
            yield (
                f"! votes are fixed and equal: {self.engine} uses no scores unless the ledger is "
                "founded with --voting scores"
            )
        elif not ENGINES[self.engine].weighted:
            yield f"{self.engine} rates the validators itself, and uses no scores of members"
        if policy != FIXED:
            yield "members choose in the web app, or with `gridpact community vote`"

    def list_founders(self) -> list[Candidate]:
        """Return the validators, the office's first; none if its node keeps the ledger alone."""
        return [*(keys.candidate for keys in self._keys), *self.candidates]

    def list_seats(self) -> list[Seat]:
        """Return the validators' seats, or none if the office's node keeps the ledger alone."""
        return [founder.to_seat() for founder in self.list_founders()]

    def list_parties(self) -> list[GenesisParty]:
        """Return the validators' parties. The first partner is the standby operator."""
        keys = {name: SigningKey(seed).public for name, seed in self._seeds.items()}
        keys |= {founder.name: bytes.fromhex(founder.duty_key) for founder in self.list_founders()}
        roles = {
            name: DUTY_ROLES if index <= 1 else Role.VALIDATOR for index, name in enumerate(keys)
        }
        if self.witness:
            roles[self.witness] |= Role.WITNESS
        return [GenesisParty(name, key, int(roles[name])) for name, key in keys.items()]

    def write_folders(self, home: Path, partners: Path, genesis: Genesis) -> None:
        """Write the node's files into the community's folder `home` and local partners' folders."""
        for keys in self._keys:
            folder = home if keys.candidate.name == OPERATOR else partners / keys.candidate.name
            keys.write(folder)
            write_atomically(folder / GENESIS, genesis_to_json(genesis))
            join_network(folder, folder / GENESIS)
        if self._seeds:
            new_key(home / DUTY_KEY, None, seed=self._seeds[OPERATOR])


def _check_founders(founders: Sequence[Candidate], engine: str) -> Iterator[Problem]:
    for index, founder in enumerate(founders):
        if founder.engine != engine:
            text = (
                f"is a candidate for {founder.engine}, not for {engine}; change --engine, or have "
                f"it repeat `gridpact community candidate` with --engine {engine}"
            )
            yield Problem(founder.name, text)
        earlier = founders[:index]
        for text in list_seat_problems(founder.to_seat(), [c.to_seat() for c in earlier], []):
            yield Problem("--validator", text)
        if any(founder.duty_key == other.duty_key for other in earlier):
            yield Problem(
                founder.name, "has the same duty key as another candidate; each needs its own"
            )
    local = [founder.name for founder in founders if _is_loopback(founder.host)]
    if 0 < len(local) < len(founders):
        text = "has an address that other machines cannot reach; give it one with --host"
        yield from (Problem(name, text) for name in local)


def _is_loopback(host: str) -> bool:
    return host in {"localhost", "::1"} or host.startswith("127.")


def check_names(names: Sequence[str]) -> Iterator[Problem]:
    """Yield a problem for each new validator's name that is repeated or reserved."""
    for index, name in enumerate(names):
        is_member_id = name.partition("-")[0].removeprefix("m").isdigit() and name[0] == "m"
        if name in names[:index]:
            yield Problem(name, "is given twice; each validator needs its own file and name")
        elif name in {OFFICE, OPERATOR} or is_member_id:
            yield Problem(name, "is the name of another party; choose another validator name")
