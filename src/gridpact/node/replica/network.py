"""Assembly of a validator's network thread: signer, log, replica, host and peer connections."""

from collections.abc import Callable
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path
from random import Random, SystemRandom

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.protocol import Origin, Position, Promises
from gridpact.consensus.state_machine import Met, Parted, Seated
from gridpact.core.errors import InputError
from gridpact.core.log import get_logger
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.guard.messages import GUARD_CHANNEL
from gridpact.node.guard.readers import make_reader
from gridpact.node.guard.service import GuardService
from gridpact.node.guard.validators import RosterValidators
from gridpact.node.membership.layout import LINK_KEY, SIGNER
from gridpact.node.membership.quorum import count_tolerated_faults
from gridpact.node.membership.roster import Peers, Roster
from gridpact.node.membership.settings import NODE, ReplicaSettings
from gridpact.node.p2p import Mesh
from gridpact.node.replica.folders import wal_path
from gridpact.node.replica.guard import ReplicaGuard
from gridpact.node.replica.host import Host
from gridpact.node.replica.idle_timers import IdleTimers
from gridpact.node.replica.keys import SwitchingSigner
from gridpact.node.replica.records import Records
from gridpact.node.replica.seat_gossip import send_seats
from gridpact.node.replica.thread import NetworkThread, StartedHost
from gridpact.node.replica.trace import Recorder
from gridpact.node.replica.wal import WriteAheadLog
from gridpact.node.runtime.ports import listening_on
from gridpact.node.signer import (
    SignerClient,
    SignerProcess,
    SignerRefusedError,
    is_withheld,
)
from gridpact.node.signer.replica_signer import Begun, Status

LINK_VERSION = 1
REPLICA = 1
"""Channel of consensus messages; the others belong to the guard and the application."""
_OTHER_ADDRESS = "name another one of this machine in listen_host and listen_port"

_log = get_logger(__name__)


async def make_network(
    home: Path, settings: ReplicaSettings, genesis: Genesis, roster: Roster, thread: NetworkThread
) -> StartedHost:
    """Open the write-ahead log, start the signer, listen for peers and start the replica.

    Raises:
        InputError: the home folder is incomplete.
        StoreError: the log or the signer failed, or the log is behind the sign state.
        AddressError: the address is in use.
    """
    async with AsyncExitStack() as stack:
        chain = genesis_hash(genesis)
        protocol = protocol_of(settings.engine)
        first = configuration_of(0, {v.party: v.weight for v in genesis.validators})
        wal, records = WriteAheadLog.open(wal_path(home, settings.engine), chain, settings.name)
        stack.callback(wal.close)
        stack.callback(SignerProcess(home / SIGNER).stop)
        signer = SignerClient(home / SIGNER, chain, settings.name)
        stack.callback(signer.close)
        stored, position = protocol.recover(first, records)
        # Recovery compares the log with the sign state before anything is signed. A log that is
        # behind was restored from an older copy, and running on it could sign twice.
        begun = signer.begin(position)
        if begun.status is Status.BEHIND:
            raise _stale_log_error(home, protocol.promises, position, begun)
        # The signer may know a term or vote that the log lacks. Persist it first, so that the
        # replica starts bound by everything that its key has signed.
        if owed := protocol.promises.owed(position, begun.position):
            wal.append(owed)
            stored, position = protocol.recover(first, [*records, *owed])
        origin = _origin(settings, roster.others, stored, chain)
        keys = roster.list_keys()
        verifier = roster.make_verifier(keys)
        shortened = partial(protocol.shortened, first)
        durable = Records(wal, signer, protocol.promises, position, shortened)
        guard = None
        if reader := make_reader(chain, protocol.promises):
            name, folder = settings.name, home / SIGNER
            validators = RosterValidators(
                name, settings.engine, folder, roster, lambda: host.weights
            )
            record = reader.list_record(begun.position, position)
            service = GuardService(
                name, folder, reader, validators, record, must_ask=thread.must_ask
            )
            stack.callback(service.close)
            guard = thread.guard = ReplicaGuard(service, reader, signer, lambda: durable.position)
        gated = signer if guard is None else guard.gate
        recorder = Recorder(home, origin, gated, verifier) if settings.trace else None
        switching = SwitchingSigner(recorder or gated, home / SIGNER, settings)
        replica = protocol.replica(origin, switching, recorder or verifier)
        if recorder is not None:
            stack.callback(recorder.close, replica)

        def send_frame(peer: str, channel: int, data: bytes) -> None:
            # Send nothing to a removed voter. The replica can learn of the removal long before the
            # ledger does, and only then is the connection dropped.
            if peer not in thread.voters or host.is_voter(peer):
                mesh.send(peer, channel, data)

        def send(peer: str, data: bytes) -> None:
            """Send a frame of the replica, unless its signature was withheld."""
            if not is_withheld(data):
                send_frame(peer, REPLICA, data)

        host = Host(replica, protocol.view(replica), durable, send, thread.emit)
        host.recorder = recorder
        host.idle_timers = IdleTimers(ENGINES[settings.engine].idle_timers)
        thread.statuses.on_news = host.wake

        def on_frame(peer: str, channel: int, data: bytes) -> None:
            if channel == REPLICA:
                host.receive(peer, data)
                if guard is not None:
                    guard.service.flush()
            elif channel == GUARD_CHANNEL:
                if guard is not None:
                    guard.service.receive(peer, data)
            else:
                thread.receive(peer, channel, data)

        own = settings.listening
        mesh = Mesh(
            own,
            home / LINK_KEY,
            # An error in `node.json` stops the start; one in a seat must not (`update_peers`).
            [peer for peer in roster.peers.live if peer in settings.members],
            chain=chain,
            version=LINK_VERSION,
            received=on_frame,
            chance=Random(SystemRandom().getrandbits(64)),
        )
        thread.links, mesh.statuses = mesh.counts, thread.statuses
        mesh.replacements.count_faults = partial(count_tolerated_faults, settings.engine)
        stack.push_async_callback(mesh.close)
        if guard is not None:
            guard.start(host, mesh)
        notify_guard = mesh.connected

        def on_connected(peer: str) -> None:
            send_seats(roster, mesh.send, peer)
            notify_guard(peer)

        mesh.connected = on_connected
        with listening_on(own.host, own.port, home / NODE, _OTHER_ADDRESS):
            await mesh.start()

        def update_peers(peers: Peers) -> None:
            _update_peers(peers, mesh, keys)
            for name in sorted(contacts.symmetric_difference(mesh.peers)):
                host.feed(Parted(name) if name in contacts else Met(name))
                contacts.symmetric_difference_update([name])
            announce_seats()

        def announce_seats() -> None:
            if roster.is_governed and ENGINES[settings.engine].changes_seats:
                host.feed(Seated(tuple(sorted(contacts))))
                for peer in contacts:
                    send_seats(roster, mesh.send, peer)

        def on_dismissal(peer: str) -> None:
            dismissed_by.add(peer)
            try:
                roster.check_dismissals(dismissed_by)
            except InputError as error:
                thread.report_failure(error)

        contacts, dismissed_by = set(roster.others), set[str]()
        mesh.dismissed = on_dismissal
        _update_peers(roster.peers, mesh, keys)
        roster.changed = lambda peers: thread.schedule(partial(update_peers, peers))
        host.start()
        announce_seats()
        return host, send_frame, stack.pop_all().aclose
    raise AssertionError  # an exit stack swallows nothing


def _update_peers(peers: Peers, mesh: Mesh, keys: dict[str, bytes]) -> None:
    """Connect to newly added validators, and disconnect those that are no longer members."""
    live = {member.name: member for member in peers.live}
    steps: list[Callable[[], None]] = [
        partial(mesh.drop, name) for name in mesh.peers if name not in live
    ]
    steps += [partial(mesh.dismiss, member) for member in peers.former]
    steps += [partial(mesh.meet, member) for name, member in live.items() if name not in mesh.peers]
    for member in (*peers.live, *peers.former):
        keys[member.name] = bytes.fromhex(member.public_key)
    for step in steps:
        try:
            step()
        except InputError as error:
            # The ledger cannot parse certificates. A bad one must not stop every validator.
            _log.warning("peer is unusable", reason=str(error))


def _stale_log_error(
    home: Path, promises: Promises, log: Position, begun: Begun
) -> SignerRefusedError:
    """Return the error for a validator that was restored from an older copy."""
    (term, last), (signed_term, _) = (
        promises.place(log),
        promises.place(begun.position),
    )
    return SignerRefusedError(
        f"{home}: was restored from an older copy: its log ends at {last} in term {term}, but this "
        f"validator has signed up to {begun.reach} in term {signed_term}; it stays silent until "
        f"`gridpact validator signer allow {home}`"
    )


def _origin(settings: ReplicaSettings, others: list[str], stored: object, chain: bytes) -> Origin:
    """Return the replica's initial conditions; `stored` must not be mutated afterwards."""
    return Origin(
        kind=settings.engine,
        chain=chain,
        name=settings.name,
        one_way_ms=settings.one_way_ms,
        contacts=[settings.name, *others],
        seed=SystemRandom().getrandbits(64),
        stored=stored,
    )
