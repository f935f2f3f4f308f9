"""A CometBFT validator: ledger, ABCI application, payload gossip and the CometBFT process."""

import asyncio
from functools import partial
from pathlib import Path

from gridpact.core.files import read_text
from gridpact.ledger.app.genesis_files import genesis_from_json
from gridpact.node.cometbft import config
from gridpact.node.cometbft.adapter import Adapter
from gridpact.node.cometbft.config import COMETBFT
from gridpact.node.cometbft.engine import CometbftEngine
from gridpact.node.cometbft.folders import LINK_KEY, open_rpc, read_settings
from gridpact.node.cometbft.guard import CometbftGuard
from gridpact.node.cometbft.payload_exchange import PayloadLink
from gridpact.node.cometbft.peer_calls import PeerCalls
from gridpact.node.cometbft.peers import SeatFollower, open_roster
from gridpact.node.cometbft.process import CometbftProcess, find_program
from gridpact.node.cometbft.reconnection import Reconnection
from gridpact.node.cometbft.server import AbciServer
from gridpact.node.cometbft.state_sync import StateSync
from gridpact.node.guard.report import SigningReport
from gridpact.node.health.metrics import (
    Address,
    Counts,
    Health,
    ListConditions,
    OverdueWork,
    link_counts,
    verdict_counts,
)
from gridpact.node.membership import layout
from gridpact.node.membership.layout import GENESIS, LEDGER, SIGNER
from gridpact.node.membership.quorum import has_quorum
from gridpact.node.membership.settings import NODE
from gridpact.node.office_copy.exchange import CHANNELS as COPY_CHANNELS
from gridpact.node.p2p import Counts as LinkCounts
from gridpact.node.p2p.status import StatusExchange
from gridpact.node.runtime.ports import listening_on
from gridpact.node.signer.errors import SignerGoneError
from gridpact.node.signer.folder import SOCKET
from gridpact.node.signer.key_ring import erase_keys_before, select_key
from gridpact.node.signer.process import SignerProcess
from gridpact.node.storage.store import LedgerStore
from gridpact.node.validator import Validator

APPLICATION = "app.sock"
"""Socket on which the application listens for CometBFT."""
_OTHER_ADDRESS = "name another one of this machine in listen_host and listen_port"


class CometbftValidator(Validator):
    """A validator running in this process, with CometBFT as a child process."""

    def __init__(self, home: Path) -> None:
        program = find_program()
        self._home = home
        self._settings = settings = read_settings(home)
        node, keys = config.read_node_id(home), config.read_founder_keys(home)
        stored = read_text(home / GENESIS, bytes_max=None)
        genesis = genesis_from_json(stored.encode(), str(home / GENESIS))
        self._roster = open_roster(home, settings, genesis)
        self._has_manual_sync = config.is_state_sync_enabled(home)
        config.upgrade_config(home)
        if (home / LEDGER).exists():
            store = LedgerStore.open(home / LEDGER)
        else:
            store = LedgerStore.create(home / LEDGER, genesis)
        try:
            self.adapter = Adapter(
                store,
                keys,
                snapshots_every=settings.snapshots_every,
                blocks_kept=settings.blocks_kept,
            )
        except BaseException:
            store.close()
            raise
        try:
            self.link = PayloadLink(
                self.adapter,
                self.adapter.application.genesis_hash,
                settings.listening,
                home / (LINK_KEY if (home / LINK_KEY).exists() else layout.LINK_KEY),
                self._roster.peers.live,
            )
        except BaseException:
            self.adapter.close()
            raise
        self._statuses = self.link.mesh.statuses = StatusExchange(
            lambda: self.adapter.application.height
        )
        self.adapter.fetch = self.link.fetch
        self.server = AbciServer(self.adapter.answer, self._on_failure)
        self._signer: SignerProcess | None = None
        self._key = b""
        self._guard = CometbftGuard(home / SIGNER, self._roster, self.adapter, self.link)
        rpc = open_rpc(home, settings)
        self._calls = PeerCalls(self.adapter, self.link, rpc)
        self._seats = SeatFollower(settings, self._roster, self.adapter, self.link.mesh)
        self._sync = StateSync(home, self.adapter, self._calls, self._roster.others)
        self.adapter.advanced = self._after_block
        self.engine = CometbftEngine(self.adapter, self.link, rpc)
        if not self._is_on_ledger():
            self.engine.has_joined.clear()
        self.process = CometbftProcess(
            program,
            home / COMETBFT,
            home / APPLICATION,
            home / SIGNER / SOCKET,
            prepare=self._prepare_start,
            answers=lambda: rpc.until_up(node),
        )
        self._reconnection = Reconnection(rpc, self._seats.list_linked, self.process.restart)
        self._statuses.on_news = self._reconnection.update
        super().__init__(self._settings.name, self.engine)
        self.link.handlers |= {n: partial(self._receive_copy, n) for n in COPY_CHANNELS}

    @classmethod
    async def start(cls, home: Path, *, passphrase_file: Path | None = None) -> CometbftValidator:
        """Open or create the ledger in a validator's folder, and join the network.

        Raises:
            InputError: the folder or the CometBFT executable is missing.
            StoreError: the ledger is corrupt or in use, or the signer does not start because its
                key is locked or another signer uses its folder.
            AddressError: the listen address is in use.
        """
        validator = cls(home)
        settings = validator._settings
        own = settings.listening
        try:
            await validator._start_signer(home / SIGNER, passphrase_file)
            validator._guard.start(validator.process.restart)
            with listening_on(own.host, own.port, home / NODE, _OTHER_ADDRESS):
                await validator.link.mesh.start()
            validator._seats.start(validator._on_failure)
            await validator.server.start(home / APPLICATION)
            validator.process.start()
            metrics = settings.metrics_host, settings.metrics_port
            await validator._start_serving(home, home / SIGNER, *metrics)
        except BaseException:
            await validator.close()
            raise
        return validator

    async def close(self) -> None:
        """Stop CometBFT, the signer, the servers and the engine, and close the ledger."""
        await self._stop_serving()
        await self.process.stop()
        self._sync.close()
        self._reconnection.close()
        await self._calls.close()
        await self._stop_signer()
        await self.server.close()
        await self.engine.close()
        await self.link.mesh.close()
        self._guard.close()
        self.adapter.close()

    def health(self) -> Health:
        """Report whether the validator is running and CometBFT accepts transactions."""
        trouble = self.report_signing().silence or self._sync.trouble or self.process.trouble
        if self._roster.is_waiting and not self.link.mesh.counts.reached:
            trouble = self._roster.describe_wait()
        trouble = trouble or self._voting.problem or self.engine.describe_clock_problem()
        problems = [str(problem)] if (problem := self.failure or trouble) else []
        weights = dict(self.adapter.application.engine_state.validators)
        reached = {self._settings.name, *self.link.mesh.counts.reached}
        voting = reached.difference(self._list_silent())
        is_quorate = has_quorum(self.engine.ledger.engine, weights, voting)
        reason = "; ".join([*problems, *self._describe_silent_peers()])
        return Health(is_well=not problems, reason=reason, has_quorum=is_quorate)

    def report_signing(self) -> SigningReport:
        """Return the state of the signing guard."""
        return self._guard.report()

    async def purge_log(self, height: int) -> bool:
        """Remove old payloads and snapshots. CometBFT's own blocks hold only envelopes."""
        del height  # all committed payloads are removed, including those up to this height
        await self.adapter.at_rest.wait()
        self.adapter.purge()
        return True

    async def _prepare_start(self) -> dict[str, str]:
        """Return the settings that override `config.toml` at CometBFT's next start."""
        await self._guard.until_settled()
        self._follow_key()
        overrides = {}
        if self._settings.node_port:
            if not self._has_manual_sync:
                overrides = await self._sync.prepare(self.process.restart)
            overrides |= self._seats.prepare_start()
        # CometBFT cannot bind while the socket file of a killed instance exists.
        (self._home / COMETBFT / config.RPC_SOCKET).unlink(missing_ok=True)
        self.engine.begin_mempool()
        return overrides

    def _is_on_ledger(self) -> bool:
        return self.adapter.application.party(self._settings.name) is not None

    def _after_block(self) -> None:
        self._sync.finish()
        self._seats.follow()
        if self._is_on_ledger():
            self.engine.has_joined.set()
        # CometBFT does not ask its signer for the key when it has caught up, but at each start.
        if self._follow_key() or (self._settings.node_port and self._seats.needs_restart):
            self.process.restart()

    def _follow_key(self) -> bool:
        """Activate the seat's key once CometBFT counts it; return whether the key changed."""
        seats = {seat.name: seat for seat in self.adapter.seats.active}
        seat = seats.get(self._settings.name)
        if seat is None or seat.consensus_key == self._key or self.adapter.is_in_transition:
            return False
        self._key = seat.consensus_key
        has_changed = select_key(self._home / SIGNER, self._key)
        erase_keys_before(self._home / SIGNER, self._key)
        return has_changed

    async def _start_signer(self, folder: Path, passphrase_file: Path | None) -> None:
        signer = await asyncio.to_thread(SignerProcess, folder, passphrase_file=passphrase_file)

        def on_signer_exit() -> None:
            asyncio.get_running_loop().remove_reader(signer)
            self._on_failure(
                SignerGoneError(
                    f"{folder}: the signer process has exited; see signer.log in this folder"
                )
            )

        self._signer = signer
        asyncio.get_running_loop().add_reader(signer, on_signer_exit)

    async def _stop_signer(self) -> None:
        signer, self._signer = self._signer, None
        if signer is not None:
            asyncio.get_running_loop().remove_reader(signer)
            await asyncio.to_thread(signer.stop)

    def _get_peers(self) -> tuple[LinkCounts, StatusExchange]:
        return self.link.mesh.counts, self._statuses

    def _send_frame(self, peer: str, channel: int, data: bytes) -> None:
        self.link.mesh.send(peer, channel, data)

    def _counts(self) -> Counts:
        return {**verdict_counts(self.engine.transactions), **link_counts(self.link.mesh.counts)}


async def serve(
    home: Path,
    overdue: OverdueWork = list,
    metrics: Address | None = None,
    conditions: ListConditions | None = None,
) -> None:
    """Run a validator until SIGTERM or SIGINT; raise any fatal error."""
    validator = await CometbftValidator.start(home)
    own = read_settings(home).listening
    await validator.serve(home, f"{own.host}:{own.port}", overdue, metrics, conditions)
