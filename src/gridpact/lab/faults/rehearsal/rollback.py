"""A validator that is restored from an older copy of its folder, as in `runbook.md`."""

from __future__ import annotations

import shutil

from gridpact.lab.faults.rehearsal.consortium import Consortium, RehearsalError
from gridpact.node.guard.report import read_report
from gridpact.node.signer import show

BLOCKS = 3
"""Number of blocks over which a validator is observed to vote, or to stay silent."""


async def roll_back(consortium: Consortium, name: str) -> None:
    """Roll a validator back to before some of its votes, and bring it back with `signer allow`.

    Raises:
        RehearsalError: it signed without permission, or does not vote again.
    """
    home, snapshot = consortium.folder / name, consortium.folder / "snapshot"
    signer = home / "signer"
    await consortium.stop(name)
    shutil.copytree(home, snapshot, ignore=shutil.ignore_patterns("*.sock"))
    position = show(signer).position

    async def has_signed() -> bool:
        return show(signer).position != position

    async def has_reacted() -> bool:
        return read_report(signer).is_rolled_back or await has_signed()

    consortium.start(name)
    await consortium.wait_until(f"{name} votes", has_signed)
    await consortium.wait_until_caught_up()
    await consortium.wait_for_blocks(BLOCKS)
    await consortium.stop(name)
    shutil.rmtree(home)
    snapshot.rename(home)
    consortium.start(name)
    await consortium.wait_until(f"{name} notices its rollback", has_reacted)
    await consortium.wait_for_blocks(BLOCKS)
    if await has_signed():
        raise RehearsalError(f"rollback: {name} has signed before `signer allow`")
    consortium.log(f"{name} is rolled back, and stays silent")
    # A slower peer may show a still later vote, which silences the validator again.
    while read_report(signer).is_rolled_back:
        await consortium.stop(name)
        await consortium.run(name, "signer", "allow", name)
        position = show(signer).position
        consortium.start(name)
        await consortium.wait_until(f"{name} votes again", has_reacted)
    consortium.log(f"{name} is allowed, and votes again")
