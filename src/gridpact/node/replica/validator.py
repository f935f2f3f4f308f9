"""A validator process: signer, write-ahead log, peer connections, replica, ledger and RPC."""

import asyncio
from functools import partial
from pathlib import Path

from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.protocol import Leadership
from gridpact.consensus.state_machine import Decide, Finality, Keys
from gridpact.core.codec import Wire
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.log import get_logger
from gridpact.ledger.scores.voting import FIXED
from gridpact.node.guard.report import SigningReport
from gridpact.node.guard.service import must_ask
from gridpact.node.health.metrics import (
    Address,
    Counts,
    Health,
    ListConditions,
    OverdueWork,
    link_counts,
    verdict_counts,
)
from gridpact.node.membership.layout import GENESIS, LEDGER, SIGNER
from gridpact.node.membership.quorum import has_quorum
from gridpact.node.membership.roster import Roster
from gridpact.node.membership.settings import NODE, read_settings
from gridpact.node.office_copy.exchange import CHANNELS as COPY_CHANNELS
from gridpact.node.p2p import Counts as LinkCounts
from gridpact.node.p2p.status import StatusExchange
from gridpact.node.privacy.eraser import ERASED
from gridpact.node.replica.blocks import encode_message
from gridpact.node.replica.engine import ReplicaEngine
from gridpact.node.replica.folders import check_voting, read_genesis, trusted_by, wal_path
from gridpact.node.replica.host import ReplicaOutput
from gridpact.node.replica.keys import follows_seats
from gridpact.node.replica.log_purge import purge_log
from gridpact.node.replica.network import make_network
from gridpact.node.replica.newcomers import watch_members
from gridpact.node.replica.proposals import Weights
from gridpact.node.replica.reads import APPLICATION_CHANNEL
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.replica.seat_gossip import SEATS_CHANNEL, receive_seats
from gridpact.node.replica.sync import LedgerSync
from gridpact.node.replica.thread import NetworkThread
from gridpact.node.signer.key_ring import advance_to_key, erase_keys_before
from gridpact.node.storage.store import LedgerStore
from gridpact.node.validator import Validator

_log = get_logger(__name__)


class ReplicaValidator(Validator):
    """A validator running in this process, with its signer as a child process."""

    def __init__(self, home: Path) -> None:
        """Open or create the ledger in a folder from `write_homes`; `start` joins the network.

        Raises:
            InputError: the folder is missing, or its files are inconsistent.
            StoreError: the ledger is corrupt or in use by another process.
        """
        self.settings = read_settings(home)
        genesis = read_genesis(home / GENESIS)
        if self.settings.changes and genesis.genesis3_file is None:
            text = "changes: this chain's ledger gives the voting weights; remove the key"
            raise InputError([Problem(str(home / NODE), text)])
        check_voting(genesis, self.settings.engine, str(home / GENESIS))
        self.roster = Roster(home, self.settings, genesis)
        self._rotated: Keys = ()
        self._home, self._genesis = home, genesis
        self._seat_key = b""
        self._watching: asyncio.Task[None] | None = None
        if (home / LEDGER).exists():
            store = LedgerStore.open(home / LEDGER)
        else:
            store = LedgerStore.create(home / LEDGER, genesis)
        try:
            self.ledger = ReplicatedLedger(store, self.settings.engine)
            self.roster.follow(self.ledger.application, ())
            self._follow_own_key()
        except BaseException:
            store.close()
            raise
        others = self.roster.others
        self._network = NetworkThread(
            partial(make_network, home, self.settings, genesis, self.roster),
            self._on_output,
            self._on_frame,
            self._on_failure,
        )
        self._network.must_ask = must_ask(self.ledger.application)
        self.engine = ReplicaEngine(
            self.settings.name,
            self.ledger,
            self._network,
            self._weights,
            others,
            is_bft=protocol_of(self.settings.engine).finality is Finality.BYZANTINE,
        )
        self.engine.failed = self._on_failure
        self._network.statuses = self.engine.statuses
        self.engine.advanced = self._follow_seats
        trusted = trusted_by(home) if self.roster.has_certificates else None
        self.engine.catch_up = LedgerSync(
            self.ledger, others, self._send_message, self.engine.after_block, trusted
        )
        super().__init__(self.settings.name, self.engine, self.engine.led_rounds.waited_for)
        if follows_seats(self.ledger.application):
            self._network.voters = dict(self._weights())
        if not wal_path(home, self.settings.engine).exists():
            # A new log is filled by peers, which may not have erased everybody yet.
            (home / LEDGER / ERASED).unlink(missing_ok=True)

    @classmethod
    async def start(cls, home: Path) -> ReplicaValidator:
        """Open the validator and join the network.

        Raises:
            InputError: the folder is missing.
            StoreError: the ledger, the log or the signer failed.
            AddressError: the listen address is in use.
        """
        validator = cls(home)
        settings, voting = validator.settings, validator._genesis.voting
        if voting != FIXED and not ENGINES[settings.engine].weighted:
            _log.warning("all validators count alike", engine=settings.engine, voting=voting)
        elif voting == FIXED and ENGINES[settings.engine].named_after_scores:
            _log.info("votes are fixed and follow no scores", engine=settings.engine)
        try:
            await validator._network.start()
            metrics = settings.metrics_host, settings.metrics_port
            await validator._start_serving(home, home / SIGNER, *metrics)
        except BaseException:
            await validator.close()
            raise
        roster = validator.roster
        roster.log_start()
        if roster.needs_members:
            watching = watch_members(home, settings, roster.add_member)
            validator._watching = asyncio.create_task(watching)
        return validator

    async def close(self) -> None:
        """Stop the RPC server, the network thread and the engine, and close the ledger."""
        if self._watching is not None:
            self._watching.cancel()
        await self._stop_serving()
        await self._network.close()
        await self.engine.close()
        self.ledger.close()

    async def purge_log(self, height: int) -> bool:
        """Rewrite the log without the blocks up to a height, and delete traces and snapshots."""
        if self.engine.catch_up is not None:
            self.engine.catch_up.server.drop_snapshots(height)
        if self.engine.is_catching_up:
            return False
        compact = self.engine.retained.latest
        self._network.forget_blocks()
        is_purged = await self._network.ask(partial(purge_log, self._home, height, compact))
        # The eraser next deletes unfinished restores, which must not hit one that has just begun.
        return is_purged and not self.engine.is_catching_up

    def _follow_seats(self) -> None:
        voters = self.engine.leadership.participants
        self.roster.follow(self.ledger.application, voters)
        if voters and follows_seats(self.ledger.application):
            self._network.note_voters(voters)
        self._follow_own_key()

    def _follow_own_key(self) -> None:
        """Sign with the key in `seats.json`, unless the replica certifies and selects its keys."""
        if self.roster.has_certificates:
            return
        for seat in self.roster.list_live():
            if seat.name == self.settings.name and seat.consensus_key != self._seat_key:
                advance_to_key(self._home / SIGNER, seat.consensus_key)
                self._seat_key = seat.consensus_key

    def _weights(self) -> Weights:
        """Return the next block's voting weights, from the ledger or, on old chains, `node.json`.

        A protocol that selects a committee gets the seats, or nothing while they cannot change.
        """
        application = self.ledger.application
        weights = tuple(application.engine_state.validators)
        if not ENGINES[self.settings.engine].weighted:
            return tuple((name, 1) for name, _ in weights) if follows_seats(application) else ()
        if self._genesis.genesis3_file is None:
            return weights
        return self.settings.weights_at(application.height, dict(weights))

    def health(self) -> Health:
        """Report whether a leader is known, the ledger is current and a quorum is reachable."""
        if self.failure is not None:
            return Health(is_well=False, reason=str(self.failure))
        missing = {} if self._network.links is None else dict(self._network.links.missing)
        weights = dict(self.engine.leadership.weights)
        voting = weights.keys() - {*missing, *self._list_silent()}
        is_quorate = has_quorum(self.settings.engine, weights, voting)
        away = [f"{name} at {reason}" for name, reason in sorted(missing.items())]
        away += self._describe_silent_peers()
        if self.roster.is_waiting:
            fact = self.roster.describe_wait()
        elif silence := self.report_signing().silence or self._voting.problem:
            fact = silence
        elif not self.engine.leadership.leader:
            fact = "no leader is known"
        elif self.engine.is_catching_up:
            fact = "is fetching missing blocks from its peers"
        elif not is_quorate:
            fact = "too few validators are reachable to commit blocks"
        elif not (fact := self.engine.describe_clock_problem()):
            return Health(is_well=True, reason="; ".join(away), voters=sorted(weights))
        return Health(False, "; ".join([fact, *away]), sorted(weights), is_quorate)

    def report_signing(self) -> SigningReport:
        """Return the state of the signing guard."""
        return self._network.report_signing()

    def _get_peers(self) -> tuple[LinkCounts, StatusExchange]:
        return self._network.links or LinkCounts(), self.engine.statuses

    def _counts(self) -> Counts:
        counts = verdict_counts(self.engine.transactions)
        counts["blocks_passed_over", ()] = self.ledger.passed_over
        counts["messages_suspected", ()] = self._network.suspected
        counts["messages_late", ()] = self._network.late
        if self._network.links is not None:
            counts.update(link_counts(self._network.links))
        return counts

    def _on_frame(self, peer: str, channel: int, data: bytes) -> None:
        if channel in COPY_CHANNELS:
            self._receive_copy(channel, peer, data)
        elif channel == SEATS_CHANNEL:
            try:
                receive_seats(self.roster, self.ledger.application.height, peer, data)
                self._follow_own_key()
            except GridpactError as error:
                self._on_failure(error)
        else:
            self.engine.on_message(peer, data)

    def _send_frame(self, peer: str, channel: int, data: bytes) -> None:
        self._network.send(peer, channel, data)

    def _send_message(self, peer: str, message: Wire) -> None:
        self._network.send(peer, APPLICATION_CHANNEL, encode_message(message))

    def _on_output(self, output: ReplicaOutput) -> None:
        try:
            if isinstance(output, Decide):
                self.roster.note_commit(output.proof)
            elif isinstance(output, Leadership) and output.rotated != self._rotated:
                # The change is durable in the log by now, so no restart needs the old key.
                self._rotated = output.rotated
                if key := dict(output.rotated).get(self.settings.name):
                    erase_keys_before(self._home / SIGNER, key)
        except GridpactError as error:
            self._on_failure(error)
        self.engine.on_output(output)


async def serve(
    home: Path,
    overdue: OverdueWork = list,
    metrics: Address | None = None,
    conditions: ListConditions | None = None,
) -> None:
    """Run a validator until SIGTERM or SIGINT; raise any fatal error."""
    validator = await ReplicaValidator.start(home)
    own = validator.settings.listening
    await validator.serve(home, f"{own.host}:{own.port}", overdue, metrics, conditions)
