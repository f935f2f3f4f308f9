"""The validators of a new trading community, and their folders.

A fellow organisation creates its own duty key and sends only the public half, in a candidate file.
Its consensus keys follow from `gridpact join` once the genesis file exists.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Annotated

import msgspec
from nacl.utils import random

from gridpact.community.office import OFFICE, require_empty
from gridpact.consensus.engines import NETWORK_ENGINES, REPLICA_ENGINES
from gridpact.core.codec import Name
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_text, write_atomically, written_aside
from gridpact.core.model import Role
from gridpact.ledger.app.genesis_files import genesis_to_json
from gridpact.ledger.rules.genesis import GenesisParty
from gridpact.node.devnet import Devnet
from gridpact.node.duty_key import DUTY_KEY, DUTY_ROLES
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.replica import make_founder, write_member
from gridpact.node.replica.folders import GENESIS
from gridpact.node.signer.keyfile import SEED_BYTES, SigningKey, new_key, public_key

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.ledger.rules.genesis import Genesis

OPERATOR = "operator"
"""Duty party and validator name of the office's own node."""
INTRODUCTION = "operator.json"
"""File that the fellow validators pass to `gridpact admit`."""


class Candidate(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """An organisation that will run a validator, with the public half of its duty key."""

    name: Name
    duty_key: Annotated[str, msgspec.Meta(pattern=r"^[0-9a-f]{64}\Z")]


def create_candidate(home: Path, name: str, output: Path) -> None:
    """Create a fellow validator's folder with its duty key, and write its candidate file.

    A folder that has a duty key keeps it, so a lost candidate file can be written again.

    Raises:
        InputError: the folder has other content, or the name is not allowed.
    """
    try:
        msgspec.convert(name, Name)
    except msgspec.ValidationError as error:
        text = f"{name!r} is not allowed; use up to 48 lower-case letters, digits and hyphens"
        raise InputError([Problem("--name", text)]) from error
    if problems := list(_check_names([name])):
        raise InputError(problems)
    if not (home / DUTY_KEY).is_file():
        require_empty(home)
        with written_aside(home) as aside:
            new_key(aside / DUTY_KEY, None)
    candidate = Candidate(name, public_key(home / DUTY_KEY).hex())
    write_atomically(output, msgspec.json.format(msgspec.json.encode(candidate)) + b"\n")


def read_candidate(path: Path) -> Candidate:
    """Read a candidate file, or raise InputError."""
    try:
        return msgspec.json.decode(read_text(path), type=Candidate)
    except msgspec.MsgspecError as error:
        text = f"is not a file of `gridpact community candidate`: {error}"
        raise InputError([Problem(str(path), text)]) from error


def locate_local_validators(folder: Path) -> Path:
    """Return the folder with the fellow validators of a community on one machine."""
    return folder.with_name(f"{folder.name}-validators")


@dataclass(frozen=True, slots=True)
class Consortium:
    """The nodes that keep a new community's ledger. By default the office's node does it alone."""

    engine: str = EMBEDDED
    candidates: Sequence[Candidate] = ()
    """Fellow validators on other machines."""
    local_fellows: int = 0
    """Number of fellow validators whose folders are created on this machine, for a trial."""
    host: str = "127.0.0.1"
    port: int = 7101
    """Address at which the candidates reach the office's node."""
    _seeds: dict[str, bytes] = field(init=False, repr=False, default_factory=dict)
    """Duty keys that are created here, by party."""

    def __post_init__(self) -> None:
        """Check the choices, and create the keys."""
        if problems := list(self._check()):
            raise InputError(problems)
        names = (OPERATOR, *(f"validator-{n + 2}" for n in range(self.local_fellows)))
        self._seeds.update({name: random(SEED_BYTES) for name in names})

    def _check(self) -> Iterator[Problem]:
        if self.candidates and self.local_fellows:
            yield Problem("--validator", "cannot be combined with --local-validators")
        engines = REPLICA_ENGINES if self.candidates else NETWORK_ENGINES
        if not (self.candidates or self.local_fellows):
            if self.engine != EMBEDDED:
                yield Problem("--engine", "needs --validator or --local-validators")
        elif self.engine not in engines:
            yield Problem("--engine", f"{self.engine!r} is not one of: {', '.join(engines)}")
        yield from _check_names([candidate.name for candidate in self.candidates])
        if len({candidate.duty_key for candidate in self.candidates}) < len(self.candidates):
            yield Problem("--validator", "two candidates have the same key; each needs its own")

    def list_parties(self) -> list[GenesisParty]:
        """Return the validators' parties. The first fellow is the standby operator."""
        keys = {name: SigningKey(seed).public for name, seed in self._seeds.items()}
        keys |= {fellow.name: bytes.fromhex(fellow.duty_key) for fellow in self.candidates}
        return [
            GenesisParty(name, key, int(DUTY_ROLES if index <= 1 else Role.VALIDATOR))
            for index, (name, key) in enumerate(keys.items())
        ]

    def write_folders(self, home: Path, fellows: Path, genesis: Genesis) -> None:
        """Write the node's files into the community's folder `home`, and local fellows' folders."""
        new_key(home / DUTY_KEY, None, seed=self._seeds[OPERATOR])
        if self.candidates:
            write_atomically(home / GENESIS, genesis_to_json(genesis))
            own = home / OPERATOR
            member = make_founder(own, home / GENESIS, self.engine, OPERATOR, self.host, self.port)
            write_member(home / INTRODUCTION, member)
            _move_files(own, home)
        elif self.local_fellows:
            Devnet.create(fellows, genesis, self.engine)
            _move_files(fellows / OPERATOR, home)
            for name in self._seeds.keys() - {OPERATOR}:
                new_key(fellows / name / DUTY_KEY, None, seed=self._seeds[name])


def _check_names(names: Sequence[str]) -> Iterator[Problem]:
    for index, name in enumerate(names):
        is_member_id = name.partition("-")[0].removeprefix("m").isdigit() and name[0] == "m"
        if name in {OFFICE, OPERATOR, *names[:index]} or is_member_id:
            yield Problem(name, "is the name of another party; choose another validator name")


def _move_files(source: Path, target: Path) -> None:
    for path in list(source.iterdir()):
        path.replace(target / path.name)
    source.rmdir()
