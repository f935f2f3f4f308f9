"""A validator that is restored from an older copy of its folder, as in `runbook.md`."""

import shutil

from gridpact.lab.faults.rehearsal.consortium import Consortium, RehearsalError
from gridpact.node.guard.report import read_report
from gridpact.node.signer import show

BLOCKS = 3
"""Number of blocks over which a validator is observed to vote, or to stay silent."""


async def roll_back(consortium: Consortium, name: str, other: str) -> None:
    """Roll a validator back to before some of its votes, and bring it back with `signer allow`.

    Args:
        other: a validator that may be stopped for a moment, so that the quorum needs this one.
    Raises:
        RehearsalError: it signed without permission, or does not vote again.
    """
    home, snapshot = consortium.folder / name, consortium.folder / "snapshot"
    signer = home / "signer"
    await consortium.stop(name)
    shutil.copytree(home, snapshot, ignore=shutil.ignore_patterns("*.sock"))
    # Only the height shows votes. PBFT's sign state also records the blocks that it merely follows.
    height = show(signer).position.height

    async def has_reacted() -> bool:
        return read_report(signer).is_rolled_back or show(signer).position.height > height

    async def is_started() -> bool:
        return name in await consortium.read_statuses()

    async def start_and_observe() -> None:
        consortium.start(name)
        await consortium.wait_until(f"{name} has started", is_started)
        await consortium.wait_for_blocks(BLOCKS)
        if not await has_reacted():
            # On PBFT, a validator that has changed its view alone votes only from the next view.
            consortium.log(f"stopping {other}, so that the quorum needs {name}")
            await consortium.stop(other)
            await consortium.wait_until(f"{name} votes", has_reacted)
            consortium.start(other)
        if not read_report(signer).is_rolled_back:
            await consortium.wait_until_caught_up()

    await start_and_observe()
    await consortium.wait_for_blocks(1)
    await consortium.stop(name)
    shutil.rmtree(home)
    snapshot.rename(home)
    consortium.start(name)
    await consortium.wait_until(f"{name} notices its rollback", has_reacted)
    await consortium.wait_for_blocks(BLOCKS)
    if show(signer).position.height != height:
        raise RehearsalError(f"rollback: {name} has signed before `validator signer allow`")
    consortium.log(f"{name} is rolled back, and stays silent")
    # A slower peer may show a still later vote, which silences the validator again.
    while read_report(signer).is_rolled_back:
        await consortium.stop(name)
        await consortium.run(name, "validator", "signer", "allow", name)
        await start_and_observe()
    consortium.log(f"{name} is allowed, and votes again")
