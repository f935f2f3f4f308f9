"""The peers of a validator, which follow the seats on its ledger.

Under rules 6 only seats are peers, and `node.json` supplies just the keys that a seat lacks. Under
older rules the ledger has no seats, and every member in `node.json` is a peer.
"""

import ssl
from collections import ChainMap
from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import msgspec

from gridpact.consensus.engines import protocol_of
from gridpact.consensus.state_machine import Finality
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.log import get_logger
from gridpact.ledger.app.application import Application
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.rules.genesis import Genesis, Seat
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.seats import (
    GOVERNANCE_SINCE,
    get_seats,
    list_first_seats,
    make_keyless_seat,
)
from gridpact.ledger.scores.elections import ELECTIONS
from gridpact.node.membership.accepted_keys import (
    HistoryVerifier,
    close_rotations,
    find_current_key,
    read_rotations,
)
from gridpact.node.membership.known_seats import (
    KnownSeats,
    read_known_seats,
    record_removal,
    write_known_seats,
)
from gridpact.node.membership.quorum import count_tolerated_faults
from gridpact.node.membership.settings import ReplicaMember, ReplicaSettings, split_address

_log = get_logger(__name__)


@dataclass(frozen=True, slots=True)
class Peers:
    """The other validators of a network."""

    live: list[ReplicaMember]
    former: list[ReplicaMember]
    """Removed validators, whose signatures on old blocks remain valid."""


class Roster:
    """The current peers of one validator."""

    def __init__(self, home: Path, settings: ReplicaSettings, genesis: Genesis) -> None:
        """Start from `seats.json`, or without it from the genesis; raise InputError if damaged."""
        self.changed: Callable[[Peers], None] = lambda _peers: None
        """Called after every change of the peers."""
        self.others: list[str] = []
        """Names of the live peers. The list is changed in place, because others keep it."""
        self._home, self._settings, self._genesis = home, settings, genesis
        self._members = {member.name: member for member in settings.members}
        self._rotations = read_rotations(home)
        self._known = read_known_seats(home, genesis)
        if self._known is None and genesis.app_version >= GOVERNANCE_SINCE:
            founders = list_first_seats(genesis)
            self._known = KnownSeats(genesis_hash(genesis).hex(), 0, founders, [])
        self._publish()

    @property
    def is_governed(self) -> bool:
        """Whether the ledger's seats determine the peers."""
        return self._known is not None

    @property
    def is_waiting(self) -> bool:
        """Whether this validator is still waiting for a proposal to give it a seat."""
        if self._known is None:
            return False
        seats = (*self._known.live, *self._known.former)
        return all(seat.name != self._settings.name for seat in seats)

    @property
    def needs_members(self) -> bool:
        """Whether `node.json` supplies the keys of some peers."""
        return not self._genesis.seats

    @property
    def elects_voters(self) -> bool:
        """Whether an election can leave some seats without a vote."""
        return self._genesis.voting in ELECTIONS

    @property
    def has_certificates(self) -> bool:
        """Whether the replicas pass signatures on, as they do to tolerate Byzantine faults."""
        return protocol_of(self._settings.engine).finality is not Finality.CRASH

    def find_changed_seats(self) -> KnownSeats | None:
        """Return the newest known seats, or None while they are those of the genesis."""
        known = self._known
        is_changed = known and (known.former or known.live != list_first_seats(self._genesis))
        return known if is_changed else None

    def learn(self, known: KnownSeats) -> None:
        """Adopt the seats that a trusted peer reports, unless newer ones are known."""
        is_newer = self._known is None or known.height > self._known.height
        if is_newer and known.chain == genesis_hash(self._genesis).hex():
            self._adopt(known)

    def has_seat(self, name: str) -> bool:
        """Return whether a validator has a seat, with or without a vote."""
        return self._known is not None and any(seat.name == name for seat in self._known.live)

    def list_keys(self) -> dict[str, bytes]:
        """Return the current consensus keys of all present and former validators, by name."""
        members = (self._with_key(self._settings.own), *self.peers.live, *self.peers.former)
        keys = {member.name: bytes.fromhex(member.public_key) for member in members}
        for seat in self.list_live():
            if seat.name == self._settings.name and seat.consensus_key:
                keys[seat.name] = find_current_key(self._rotations, seat.name, seat.consensus_key)
        return keys

    def make_verifier(self, keys: dict[str, bytes]) -> HistoryVerifier:
        """Return the replica's verifier, given the result of `list_keys`, which may be updated."""
        if not self.has_certificates:
            return HistoryVerifier(keys, [])  # only fresh frames are verified, so no old key counts
        # Old commits need the founders' first keys. The replica certifies their successors itself.
        founders = {
            seat.name: find_current_key(self._rotations, seat.name, seat.consensus_key)
            for seat in self._genesis.seats
        }
        return HistoryVerifier(ChainMap(founders, keys), self._rotations)

    def note_commit(self, proof: bytes) -> None:
        """Retire the accepted rotations' old keys whose successors have signed this commit."""
        if proof and any(rotation.until is None for rotation in self._rotations):
            chain = genesis_hash(self._genesis)
            close_rotations(self._home, self._rotations, chain, self.list_keys(), proof)

    def add_member(self, member: ReplicaMember) -> None:
        """Take note of a member that was added to `node.json`."""
        self._members[member.name] = member
        self._publish()
        self._warn_of(member.name)

    def follow(self, application: Application, voters: Collection[str]) -> None:
        """Adopt the ledger's seats, unless newer ones are known.

        Args:
            voters: the validators that the replica still needs; empty if they are not known yet.

        Raises:
            StoreError: `seats.json` cannot be written.
        """
        before = self._known
        is_behind = before is not None and application.height < before.height
        state = application.state.draft(application.phase)
        if not is_behind and rules_version(application.rules, state) >= GOVERNANCE_SINCE:
            seats = get_seats(self._genesis, state)
            live = [*seats.active, *seats.joining]
            # The old configuration commits the new one, and may need a removed validator's vote.
            departing = {seat.name: seat for seat in self.list_live()}
            for seat in live:
                departing.pop(seat.name, None)
            live += [seat for name, seat in departing.items() if not voters or name in voters]
            former = [seat for seat in seats.former if seat not in live]
            if before is None or (live, former) != (before.live, before.former):
                chain = application.genesis_hash.hex()
                self._adopt(KnownSeats(chain, application.height, live, former))

    def check_dismissals(self, peers: Collection[str]) -> None:
        """Raise InputError if at least f + 1 peers report that this validator was removed.

        A removal on its own ledger does not stop it, because peers may still need that block.
        """
        faults = count_tolerated_faults(self._settings.engine, len(self.others))
        if len(set(peers) & set(self.others)) > faults:
            with suppress(StoreError):  # The validator must stop even if its disk is full.
                record_removal(self._home, self._genesis, self._settings.name)
            text = (
                f"the validator {self._settings.name} was removed from the network and cannot run "
                "again; to return, apply under a new name with `gridpact community candidate`"
            )
            raise InputError([Problem(str(self._home), text)])

    def log_start(self) -> None:
        """Log why a newcomer is waiting, and the names in `node.json` that have no seat."""
        if self.is_waiting:
            _log.warning("waiting for admission", reason=self.describe_wait())
        for member in self._settings.others:
            self._warn_of(member.name)
        for name in self._settings.addresses.keys() - set(self.others):
            _log.warning("address is not used", peer=name, reason="no peer has this name")

    def describe_wait(self) -> str:
        """Return the reason why a validator without a seat is waiting."""
        name = self._settings.name
        return (
            f"the other validators refuse {name} until a proposal that admits it takes effect; if "
            f"{', '.join(self.others)} have all left, repeat `gridpact community join` with --like"
        )

    def _warn_of(self, name: str) -> None:
        if not self.is_governed:
            if all(founder.party != name for founder in self._genesis.validators):
                reason = "it receives all payloads; under rules 6 only seats do"
                _log.warning("peer has no seat", peer=name, reason=reason)
        elif not self.has_seat(name):
            reason = "node.json lists it, but only a proposal gives it a seat"
            _log.warning("peer is ignored", peer=name, reason=reason)

    def list_live(self) -> list[Seat]:
        """Return the seats of the live peers and of this validator, in the order of admission."""
        return (
            list(map(make_keyless_seat, self._members)) if self._known is None else self._known.live
        )

    def _adopt(self, known: KnownSeats) -> None:
        # The file is written first, so that a restart never reconnects to a dropped peer.
        write_known_seats(self._home, known)
        before = {seat.name for seat in self.list_live()}
        self._known = known
        after = {seat.name for seat in known.live}
        for name in sorted(before ^ after):
            event = "validator admitted" if name in after else "validator removed"
            _log.info(event, name=name, height=known.height)
        self._publish()

    def _publish(self) -> None:
        former = [] if self._known is None else self._known.former
        self.peers = Peers(self._resolve(self.list_live()), self._resolve(former))
        self.others[:] = [member.name for member in self.peers.live]
        self.changed(self.peers)

    def _resolve(self, seats: list[Seat]) -> list[ReplicaMember]:
        """Return the other validators among these seats, as far as their keys are known."""
        members = []
        for seat in seats:
            member = to_member(seat) if seat.certificate else self._members.get(seat.name)
            if member is None or seat.name == self._settings.name:
                continue
            if address := split_address(self._settings.addresses.get(seat.name, "")):
                member = msgspec.structs.replace(member, host=address[0], port=address[1])
            members.append(self._with_key(member))
        return members

    def _with_key(self, member: ReplicaMember) -> ReplicaMember:
        """Return a member with the successor of its key, if one was accepted here."""
        key = find_current_key(self._rotations, member.name, bytes.fromhex(member.public_key))
        return msgspec.structs.replace(member, public_key=key.hex())


def to_member(seat: Seat) -> ReplicaMember:
    """Return the identity and address of a seat that has keys."""
    certificate = ssl.DER_cert_to_PEM_cert(seat.certificate)
    return ReplicaMember(seat.name, seat.host, seat.port, certificate, seat.consensus_key.hex())
