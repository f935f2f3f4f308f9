"""The signature worker exits with its parent and is replaced when it dies."""

import asyncio
import os
import signal
import subprocess
import sys

import pytest
from nacl.bindings import crypto_sign, crypto_sign_keypair
from tests.support.waiting import HANG_S

from gridpact.node.engine.verifier import VerifierProcess

STARTS_A_WORKER = """
import asyncio
from gridpact.node.engine.verifier import VerifierProcess

async def work():
    verifier = VerifierProcess()
    try:
        print(await verifier.verify([(bytes(32), bytes(32), bytes(64))]), flush=True)
        await asyncio.Event().wait()
    finally:
        await verifier.close()

try:
    asyncio.run(work())
except KeyboardInterrupt:
    print("interrupted")
"""


def test_ctrl_c_is_not_for_the_worker() -> None:
    """A terminal interrupts the whole foreground group, and a worker would print a traceback."""
    with subprocess.Popen(
        [sys.executable, "-c", STARTS_A_WORKER],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        start_new_session=True,
    ) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == b"[False]\n"
        os.killpg(process.pid, signal.SIGINT)
        assert process.communicate(timeout=HANG_S) == (b"interrupted\n", b"")


def test_a_killed_worker_is_replaced_and_asked_again() -> None:
    """Results stay in request order."""
    public_key, signing_key = crypto_sign_keypair()
    good = (public_key, bytes(32), crypto_sign(bytes(32), signing_key)[:64])
    bad = (public_key, bytes(32), bytes(64))

    async def run() -> list[list[bool]]:
        verifier = VerifierProcess()
        try:
            assert await verifier.verify([good, bad]) == [True, False]
            asked = [verifier.verify([check] * 2_000) for check in (good, bad, good)]
            answers = asyncio.gather(*asked)
            await asyncio.sleep(0)
            assert verifier._worker is not None
            os.kill(verifier._worker.get_pid(), signal.SIGKILL)
            return await answers
        finally:
            await verifier.close()

    assert asyncio.run(run()) == [[True] * 2_000, [False] * 2_000, [True] * 2_000]


def test_a_worker_that_always_dies_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    """A signature check must never hang."""
    monkeypatch.setattr("gridpact.node.engine.signature_worker.__file__", "/nowhere/worker.py")

    async def run() -> None:
        verifier = VerifierProcess()
        try:
            await verifier.verify([(bytes(32), bytes(32), bytes(64))])
        finally:
            await verifier.close()

    with pytest.raises(BrokenPipeError, match="signatures cannot be checked"):
        asyncio.run(run())


def test_the_first_checks_need_no_worker_and_get_the_same_verdicts() -> None:
    public, secret = crypto_sign_keypair()
    signature = crypto_sign(bytes(32), secret)[:64]
    checks = [(public, bytes(32), signature), (public, b"\1" * 32, signature)]

    async def work() -> list[tuple[list[bool], bool]]:
        verifier = VerifierProcess(inline_checks=3)
        try:
            return [(await verifier.verify(checks), verifier._worker is None) for _ in range(2)]
        finally:
            await verifier.close()

    assert asyncio.run(work()) == [([True, False], True), ([True, False], False)]
