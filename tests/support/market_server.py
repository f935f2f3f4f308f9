"""A community server for device tests: real HTTP in front of a real `Application`.

It serves the three routes that devices use and executes one block per transaction. The test sets
its clock.
"""

import json
import threading
import time
from base64 import b64decode, b64encode
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from tests.support.ledger_harness import LENGTH_S, MARKET, SLOT, Bench, Signed
from tests.support.waiting import HANG_S

from gridpact.core.codec import encode, sha256
from gridpact.core.model import Phase, SlotReadings, Verdict
from gridpact.ledger.app.application import UndecodableTransaction
from gridpact.ledger.rules.keys import position_key

OWNER, DEVICE = "ann", "ann.meter"
MAX_ITEMS = 500
"""Keys or transactions per request that the real server accepts."""


class MarketServer(ThreadingHTTPServer):
    """A server with one market and one member, whose device reports readings."""

    daemon_threads = True

    def __init__(self, slots: int = 8, *, speed: float = 1.0, now_s: float = SLOT) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.bench = Bench()
        self.bench.join(OWNER, deposit_nano=10**11)
        self.bench.open(slots=slots)
        self.speed, self.now_s, self._since = speed, now_s, time.monotonic()
        self.away = False
        """Whether the server responds with 503, as during a restart."""
        self.lose = 0
        """Number of responses still to drop after their transactions were executed."""
        self.told: list[Verdict] = []
        """Verdicts of all submitted transactions, in order."""
        self.changed = threading.Condition()

    @property
    def address(self) -> str:
        return f"http://127.0.0.1:{self.server_port}"

    def device_toml(self, folder: Path) -> Path:
        """Write the member's device configuration and return its path."""
        seed = self.bench.keys.pair(DEVICE)[1][:32].hex()
        path = folder / "device.toml"
        path.write_text(
            f'server = "{self.address}"\nowner = "{OWNER}"\ndevice = "{DEVICE}"\nkey = "{seed}"\n'
        )
        path.chmod(0o600)
        return path

    def readings(self) -> dict[int, tuple[int, int, int, int]]:
        """Return (version, quality, import, export) of each reading, by slot index."""
        by_slot = {}
        for key, entry in self.bench.application.state.entries.items():
            if key.startswith(position_key("readings", OWNER, MARKET, 0)[:-1]):
                assert isinstance(entry.value, SlotReadings)
                (reading,) = entry.value.readings
                number = (int(key.rpartition("/")[2]) - SLOT) // LENGTH_S
                by_slot[number] = (
                    reading.version,
                    int(reading.quality),
                    reading.import_wh,
                    reading.export_wh,
                )
        return by_slot

    def wait_for(self, count: int, timeout_s: float = HANG_S) -> None:
        """Wait until `count` slots have a reading."""
        with self.changed:
            assert self.changed.wait_for(lambda: len(self.readings()) >= count, timeout_s)

    def market(self) -> dict[str, Any]:
        passed = (time.monotonic() - self._since) * self.speed
        return {
            "name": "Sonnfeld",
            "market": MARKET,
            "genesis": self.bench.application.genesis_hash.hex(),
            "currency": "EUR",
            "slot_length_s": LENGTH_S,
            "now_s": self.now_s + passed,
            "speed": self.speed,
        }

    def value(self, key: str) -> str | None:
        entry = self.bench.application.state.entries.get(key)
        return None if entry is None else b64encode(encode(entry.value)).decode()

    def execute(self, signed: Signed) -> Verdict:
        candidate = self.bench.candidate(*signed)
        if isinstance(candidate, UndecodableTransaction):
            return candidate.verdict
        verdict = self.bench.application.check_tx(candidate)
        return self.bench.told(signed)[0] if verdict == Verdict.ACCEPTED else verdict


class _Handler(BaseHTTPRequestHandler):
    server: MarketServer

    def log_message(self, *_: object) -> None:
        """Suppress request logging."""

    def do_GET(self) -> None:
        self._answer(self.server.market() if self.path == "/api/market" else None)

    def do_POST(self) -> None:
        server = self.server
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with server.changed:
            if any(len(items) > MAX_ITEMS for items in body.values()):
                self._answer(None)
            elif self.path == "/api/ledger/values":
                self._answer({"values": [server.value(key) for key in body["keys"]]})
            elif self.path == "/api/ledger/transactions" and not server.away:
                outcomes = []
                for transaction in body["transactions"]:
                    signed = b64decode(transaction["envelope"]), b64decode(transaction["payload"])
                    server.told.append(verdict := server.execute(signed))
                    outcomes.append(
                        {"id": sha256(signed[0]).hex(), "verdict": verdict.name.lower()}
                    )
                server.changed.notify_all()
                if server.lose:
                    server.lose -= 1
                    self.close_connection = True
                else:
                    self._answer({"outcomes": outcomes})
            else:
                self._answer(None)

    def _answer(self, body: dict[str, Any] | None) -> None:
        if self.server.away or body is None:
            self.send_response(503 if self.server.away else 404)
            body = {"problems": [{"where": "server", "message": "starts; try again"}]}
        else:
            self.send_response(200)
        data = json.dumps(body).encode()
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)


@contextmanager
def serving(slots: int = 8, *, delivered: int = 0, **more: float) -> Iterator[MarketServer]:
    """Serve a market with `slots` open slots, of which the first `delivered` are delivered."""
    server = MarketServer(slots, **more)
    if delivered:
        server.bench.walk(Phase.DELIVERED, slots=delivered)
    thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
    thread.start()
    try:
        yield server
    finally:
        server.shutdown()
        thread.join()
        server.server_close()
