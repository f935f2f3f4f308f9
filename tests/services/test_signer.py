"""The remote signer with real CometBFT: it signs blocks, but not for a restored validator.

`make cometbft` builds the program; without it these tests are skipped, except in CI.
"""

import asyncio
import os
import shutil
import signal
from pathlib import Path

import pytest
from tests.support.ledger_harness import Bench, decided_by
from tests.support.waiting import HANG_S

from gridpact.core.codec import sha256
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.core.model import Verdict
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node import SimulatedKeys
from gridpact.node.cometbft import CometbftValidator, write_homes
from gridpact.node.cometbft.config import Timing
from gridpact.node.engine.port import Refusal
from gridpact.node.signer import allow, show
from gridpact.node.signer.cometbft_signer import CometbftPosition
from gridpact.node.signer.errors import SignerGoneError
from gridpact.node.signer.keyfile import PASSPHRASE

pytestmark = pytest.mark.usefixtures("cometbft")

TIMING = Timing(commit_ms=50, propose_ms=300)
SILENCE_S = 3.0
"""Time without a commit that counts as a stall; many times the block interval."""


class Chain:
    """One validator, and transactions for it."""

    def __init__(self, folder: Path, passphrase: bytes | None = None) -> None:
        keys = SimulatedKeys(7)
        genesis: Genesis = decided_by(["validator-0"], keys)
        self.bench = Bench(genesis, keys)
        (self.home,) = write_homes(folder, genesis, timing=TIMING, passphrase=passphrase)
        self.sent: list[tuple[bytes, bytes]] = []

    async def begin(
        self, validator: CometbftValidator, again: int | None = None
    ) -> asyncio.Task[list[Receipt | Refusal]]:
        """Submit a new transaction or resubmit number `again`; return a task for its receipt."""
        if again is None:
            self.sent.append(self.bench.register(f"p{len(self.sent)}"))
        envelope, payload = self.sent[-1 if again is None else again]
        assert await validator.engine.submit(envelope, payload) == Verdict.ACCEPTED
        return asyncio.create_task(validator.engine.receipts([sha256(envelope)]))

    async def decide(self, validator: CometbftValidator, blocks: int) -> None:
        """Commit this many blocks with one transaction each."""
        for _ in range(blocks):
            async with asyncio.timeout(HANG_S):
                (receipt,) = await (await self.begin(validator))
            assert isinstance(receipt, Receipt)
            assert receipt.verdict == Verdict.ACCEPTED

    def position(self) -> CometbftPosition:
        position = show(self.home / "signer").position
        assert isinstance(position, CometbftPosition)
        return position


def restore(home: Path, copy: Path) -> None:
    """Restore everything except the signer's folder from an older copy."""
    for path in home.iterdir():
        if path.name == "signer":
            continue
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
    shutil.copytree(copy, home, dirs_exist_ok=True)


def test_a_validator_signs_with_a_sealed_key_and_survives_kills(tmp_path: Path) -> None:
    """CometBFT is killed: its socket is left behind and it must find its signer again."""
    passphrase = tmp_path / "passphrase"
    write_atomically(passphrase, b"correct horse\n", OWNER_ONLY)

    async def run() -> None:
        chain = Chain(tmp_path / "net", b"correct horse")
        assert not (chain.home / "cometbft" / "config" / "priv_validator_key.json").exists()
        validator = await CometbftValidator.start(chain.home, passphrase_file=passphrase)
        try:
            await chain.decide(validator, 2)
            pid, before = validator.process.pid, chain.position()
            assert pid is not None
            os.kill(pid, signal.SIGKILL)
            await chain.decide(validator, 2)
            assert chain.position().place > before.place
        finally:
            await validator.close()
        with pytest.raises(SignerGoneError, match=PASSPHRASE):
            await CometbftValidator.start(chain.home)

    asyncio.run(run())


def test_without_its_signer_a_validator_ends(tmp_path: Path) -> None:
    async def run() -> None:
        chain = Chain(tmp_path / "net")
        validator = await CometbftValidator.start(chain.home)
        try:
            await chain.decide(validator, 1)
            signer = validator._signer
            assert signer is not None
            os.kill(signer.pid, signal.SIGKILL)
            async with asyncio.timeout(HANG_S):
                with pytest.raises(SignerGoneError, match="the signer process has exited"):
                    await validator.until_over()
        finally:
            await validator.close()
        validator = await CometbftValidator.start(chain.home)
        try:
            await chain.decide(validator, 1)
        finally:
            await validator.close()

    asyncio.run(run())


def test_a_restored_validator_stays_silent(tmp_path: Path) -> None:
    async def run() -> None:
        chain = Chain(tmp_path / "net")
        copy = tmp_path / "copy"
        validator = await CometbftValidator.start(chain.home)
        await chain.decide(validator, 1)
        await validator.close()
        ignored = shutil.ignore_patterns("signer", "*.sock")
        shutil.copytree(chain.home, copy, ignore=ignored)
        lost = len(chain.sent)

        validator = await CometbftValidator.start(chain.home)
        await chain.decide(validator, 4)
        await validator.close()
        held = chain.position()

        restore(chain.home, copy)
        for attempt in ("silent", "still silent", "allowed"):
            if attempt == "allowed":
                assert allow(chain.home / "signer").reach[0] == held.height
            validator = await CometbftValidator.start(chain.home)
            waiting = await chain.begin(validator, lost)
            _, pending = await asyncio.wait([waiting], timeout=SILENCE_S)
            assert pending == {waiting}, attempt
            assert chain.position() == held
            await validator.close()
            await asyncio.gather(waiting, return_exceptions=True)
            behind = show(chain.home / "signer").behind
            assert (behind is None) == (attempt == "allowed")
        log = (chain.home / "signer" / "signer.log").read_text()
        assert "an administrator must run `gridpact validator signer allow`" in log
        assert "comes before" in log

    asyncio.run(run())
