"""The folders of four validators, their ledger, and peers that listen like running validators."""

import asyncio
import shutil
import threading
import time
from collections.abc import Coroutine
from contextlib import closing
from pathlib import Path
from random import Random

import msgspec
from tests.support.trading_community import run
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import call
from tests.unit.node.replica.ledgers import block_of

from gridpact.core.model import Verdict
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.governance.types import Changes, Enact, Propose, Vote
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import LedgerStore
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.membership.community_accounts import COMMUNITY_ACCOUNTS
from gridpact.node.membership.layout import GENESIS, LEDGER, LINK_KEY
from gridpact.node.p2p import Mesh
from gridpact.node.p2p.status import StatusExchange, decode_status
from gridpact.node.replica import read_peers, read_settings
from gridpact.node.replica.folders import read_genesis
from gridpact.node.replica.network import LINK_VERSION
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer.keyfile import unlock_with
from gridpact.node.transactions.signing import Author, TransactionRequest, sign_transaction

OWN, B, C, D = "own", "b", "c", "operator"
"""The doctor examines `OWN`."""


def create_consortium(parent: Path, engine: str = "pbft") -> None:
    """Write the folders of a consortium on the real clock, each named after its validator."""
    *ports, office_port = free_ports("127.0.0.1", 4)
    options = ["--engine", engine, "--host", "127.0.0.1", "--port", office_port]
    for name, port in zip((OWN, B, C), ports, strict=True):
        candidate = parent / f"{name}.candidate"
        address = ("--engine", engine, "--host", "127.0.0.1", "--port", port)
        run("community", "candidate", parent / name, "--name", name, *address, "-o", candidate)
        options += ["--validator", candidate]
    run(
        "community",
        "init",
        parent / D,
        "--name",
        "N",
        "--market",
        "auction",
        "--unsealed",
        *options,
    )
    for name in (OWN, B, C):
        run("community", "join", parent / name, "--genesis", parent / D / GENESIS)
    (parent / OWN / COMMUNITY_ACCOUNTS).write_text("AT611904300234573201")
    store = LedgerStore.create(parent / OWN / LEDGER, read_genesis(parent / OWN / GENESIS))
    ReplicatedLedger(store, engine).close()


class AlteredStatus(StatusExchange):
    """The status of a peer with another clock, height or release."""

    def __init__(self, offset_s: int = 0, **fields: object) -> None:
        super().__init__(lambda: 0)
        self._offset_s, self._fields = offset_s, fields

    def encode(self, dial_error: str = "", **options) -> bytes:
        status = decode_status(super().encode(dial_error, **options)).status
        wall_ms = status.wall_ms + 1000 * self._offset_s
        return msgspec.json.encode(msgspec.structs.replace(status, wall_ms=wall_ms, **self._fields))


class Consortium:
    """A copy of the folders, with an event loop in a thread for everything that listens."""

    def __init__(self, original: Path, parent: Path) -> None:
        self.parent = shutil.copytree(original, parent / "consortium")
        self.home = self.parent / OWN
        self.running = []
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever)
        self._thread.start()

    def run(self, work: Coroutine):
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(HANG_S)

    def close(self) -> None:
        for server in self.running:
            self.run(server.close())
        self.run(self._loop.shutdown_default_executor())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def listen(self, name: str, statuses: StatusExchange | None, **changes) -> Mesh:
        """Start a validator's peer connections, with `changes` to the arguments of the mesh."""
        home = self.parent / name
        arguments = {
            "own": read_settings(home).own,
            "key": home / LINK_KEY,
            "peers": read_peers(home),
            "chain": genesis_hash(read_genesis(home / GENESIS)),
            "version": LINK_VERSION,
        }
        mesh = Mesh(**arguments | changes, received=lambda *_: None, chance=Random(1))
        mesh.statuses = statuses
        self.run(mesh.start())
        self.running.append(mesh)
        return mesh

    def commit(self, sender: str, kind: Kind, body, time_s: int | None = None) -> None:
        """Add a block with one transaction to the examined ledger."""
        with closing(ReplicatedLedger(LedgerStore.open(self.home / LEDGER), "pbft")) as ledger:
            author = Author(sender, unlock_with(self.parent / sender / DUTY_KEY).sign)
            nonce = ledger.application.party(sender).nonce + 1
            written = TransactionRequest(author, kind, body, None)
            signed = sign_transaction(ledger.application.genesis_hash, written, nonce)
            result = ledger.execute(block_of(ledger, signed, time_s=time_s or int(time.time())))
            assert Verdict(result.receipts[0].verdict) == Verdict.ACCEPTED

    def propose(self, changes: Changes, time_s: int | None = None) -> None:
        expires_s = (time_s or int(time.time())) + 20 * 86_400
        self.commit(B, Kind.PROPOSE, Propose(changes, 0, expires_s, ""), time_s)

    def adopt(self, changes: Changes) -> None:
        self.propose(changes)
        for name in (C, D):
            self.commit(name, Kind.VOTE, Vote(1, 1))
        self.commit(B, Kind.ENACT, Enact(1, changes))


def examine(folder: Path, *checks: str) -> list[str]:
    """Run the doctor, and return the problems of these checks, or of all but the real clock's."""
    outcome = call("validator", "doctor", folder, "--json")
    findings = outcome.json["findings"]
    has_error = any(finding["level"] == "error" for finding in findings)
    assert (outcome.code, outcome.json["ok"]) == (int(has_error), not has_error)
    assert all(bool(finding["remedy"]) == (finding["level"] != "ok") for finding in findings)
    return [
        f"{finding['level']}: {finding['message']}"
        for finding in findings
        if finding["level"] != "ok"
        and (finding["check"] in checks if checks else finding["check"] not in {"ntp", "overdue"})
    ]
