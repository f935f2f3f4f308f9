"""Named faults to inject into a network; `FaultNetwork.heal` reverts them afterwards."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from functools import partial
from random import Random

from gridpact.core.units import SECONDS_PER_DAY
from gridpact.lab.faults.network import FaultNetwork
from gridpact.lab.faults.proxy import HEALTHY, LinkState

DURATION_S = (0.5, 2.5)
"""Duration range of most faults: from too short to be detected to longer than an election."""
GAP_S = (0.0, 0.3)
"""Range of the pause between two steps of a fault."""
ENDS_WITHIN_S = 15.0
"""Time within which a validator with a full disk must exit while clients write."""
ABSENT_BLOCKS = 600
"""Number of committed blocks after which a log has been compacted."""
ABSENT_S = 20.0
"""Maximum duration of a long absence."""
HEADROOM_BYTES = 64 * 2**10
"""Maximum remaining growth of a file on a simulated full disk."""
CLOCK_JUMP_S = 3 * SECONDS_PER_DAY
"""Maximum size of a clock jump, forwards or backwards."""

SILENT = (LinkState(held=True), LinkState(cut=True))
"""Link states that pass no traffic: stalled, or resetting every connection."""
LATE = [LinkState(delay_ms=ms, jitter_ms=ms) for ms in (50, 200, 800)]
RESETTING = [LinkState(reset_chance=share) for share in (0.01, 0.05, 0.2)]
SLOW = [LinkState(bytes_per_s=kilobytes * 2**10) for kilobytes in (4, 16, 64)]

Act = Callable[[FaultNetwork, Random], Awaitable[None]]
Selector = Callable[[FaultNetwork], Awaitable[str]]
"""Selects the validator that a fault targets."""


@dataclass(frozen=True, slots=True)
class Fault:
    """A named type of fault."""

    name: str
    act: Act
    """Injects the fault and returns when its duration has passed."""
    needs: str = ""
    """Required capability: `links`, `disk` or `clock`; empty if process control is enough."""


async def _wait_duration(rng: Random) -> None:
    await asyncio.sleep(rng.uniform(*DURATION_S))


async def _wait_gap(rng: Random) -> None:
    await asyncio.sleep(rng.uniform(*GAP_S))


async def _pick_validator(network: FaultNetwork, rng: Random) -> str:
    """Pick a random validator, favouring the leader."""
    return await (network.leader() if rng.random() < 0.5 else network.follower())


# Processes


async def _kill(network: FaultNetwork, rng: Random, select: Selector) -> None:
    await network.kill(await select(network))
    await _wait_duration(rng)


async def _kill_again(network: FaultNetwork, rng: Random) -> None:
    """Kill and restart validators in quick succession, before the previous one has recovered."""
    for _ in range(rng.randint(2, 4)):
        name = await _pick_validator(network, rng)
        await network.kill(name)
        await _wait_gap(rng)
        network.start(name)
        await asyncio.sleep(rng.uniform(0, 1.5))


async def _long_absence(network: FaultNetwork, rng: Random) -> None:
    """Keep a follower down until the others have compacted the log entries that it lacks."""
    name = await network.follower()
    await network.kill(name)
    await network.wait_for_blocks(ABSENT_BLOCKS, ABSENT_S)


async def _lost_ledger(network: FaultNetwork, rng: Random) -> None:
    """Delete a ledger, always of the same validator, so that the others keep the full chain."""
    name = network.names[-1]
    await network.kill(name)
    network.lose_ledger(name)
    await _wait_duration(rng)


async def _kill_all(network: FaultNetwork, rng: Random) -> None:
    names = rng.sample(network.names, len(network.names))
    if rng.random() < 0.5:
        await network.kill(*names)
    else:
        for name in names:
            await network.kill(name)
            await _wait_gap(rng)
    await _wait_gap(rng)


async def _pause(network: FaultNetwork, rng: Random, select: Selector) -> None:
    network.pause(await select(network))
    await _wait_duration(rng)


async def _pause_all(network: FaultNetwork, rng: Random) -> None:
    network.pause(*network.names)
    await _wait_duration(rng)


async def _restart(network: FaultNetwork, rng: Random) -> None:
    await network.shut_down(await _pick_validator(network, rng))
    await _wait_gap(rng)


async def _restart_all(network: FaultNetwork, rng: Random) -> None:
    names = rng.sample(network.names, len(network.names))
    await network.shut_down(*names)
    await _wait_gap(rng)
    for name in names:
        network.start(name)
        await _wait_gap(rng)


# Links


async def _partition(network: FaultNetwork, rng: Random, select: Selector) -> None:
    network.set_links(network.links(await select(network)), rng.choice(SILENT))
    await _wait_duration(rng)


async def _one_way(network: FaultNetwork, rng: Random) -> None:
    out = rng.random() < 0.5
    pairs = network.links(await _pick_validator(network, rng), outgoing=out, incoming=not out)
    network.set_links(pairs, rng.choice(SILENT))
    await _wait_duration(rng)


async def _one_link(network: FaultNetwork, rng: Random) -> None:
    network.set_links([rng.choice(network.links())], rng.choice(SILENT))
    await _wait_duration(rng)


async def _all_links(network: FaultNetwork, rng: Random, states: Sequence[LinkState]) -> None:
    network.set_links(network.links(), rng.choice(states))
    await _wait_duration(rng)


async def _flapping(network: FaultNetwork, rng: Random) -> None:
    pairs = network.links(await _pick_validator(network, rng))
    for _ in range(rng.randint(3, 8)):
        network.set_links(pairs, rng.choice(SILENT))
        await asyncio.sleep(rng.uniform(0.05, 0.4))
        network.set_links(pairs, HEALTHY)
        await asyncio.sleep(rng.uniform(0.05, 0.4))


# Disks and clocks


async def _full_disk(network: FaultNetwork, rng: Random) -> None:
    name = await _pick_validator(network, rng)
    network.fill_disk(name, rng.randrange(HEADROOM_BYTES))
    code = await network.until_ended(name, ENDS_WITHIN_S)
    if code != 1:
        network.record_failure(f"{name} ended with code {code} when its disk was full")
    await _wait_gap(rng)


async def _clock_jump(network: FaultNetwork, rng: Random) -> None:
    name = await _pick_validator(network, rng)
    await network.shut_down(name)
    network.start_ahead(name, rng.randrange(-CLOCK_JUMP_S, CLOCK_JUMP_S))
    for _ in range(3):
        await asyncio.sleep(rng.uniform(0.5, 1.5))
        network.set_clock(name, rng.randrange(-CLOCK_JUMP_S, CLOCK_JUMP_S))
    await asyncio.sleep(1.0)
    await network.shut_down(name)


# Combined faults


async def _two_at_once(network: FaultNetwork, rng: Random) -> None:
    """Partition one validator while another is killed, paused or restarted."""
    name = await _pick_validator(network, rng)
    others = [other for other in network.names if other != name]
    network.set_links(network.links(name), rng.choice(SILENT))
    await _wait_gap(rng)
    other = rng.choice(others)
    variant = rng.randrange(3)
    if variant == 0:
        await network.kill(other)
    elif variant == 1:
        network.pause(other)
    else:
        await network.kill(other)
        network.start(other)
    await _wait_duration(rng)
    network.set_links(network.links(name), HEALTHY)
    await _wait_duration(rng)


FAULTS = (
    Fault("kill-leader", partial(_kill, select=FaultNetwork.leader)),
    Fault("kill-follower", partial(_kill, select=FaultNetwork.follower)),
    Fault("kill-again", _kill_again),
    Fault("kill-all", _kill_all),
    Fault("long-absence", _long_absence),
    Fault("pause-leader", partial(_pause, select=FaultNetwork.leader)),
    Fault("pause-follower", partial(_pause, select=FaultNetwork.follower)),
    Fault("pause-all", _pause_all),
    Fault("restart", _restart),
    Fault("restart-all", _restart_all),
    Fault("partition-leader", partial(_partition, select=FaultNetwork.leader), "links"),
    Fault("partition-follower", partial(_partition, select=FaultNetwork.follower), "links"),
    Fault("one-way-partition", _one_way, "links"),
    Fault("one-link", _one_link, "links"),
    Fault("all-apart", partial(_all_links, states=SILENT), "links"),
    Fault("flapping-links", _flapping, "links"),
    Fault("delay", partial(_all_links, states=LATE), "links"),
    Fault("resets", partial(_all_links, states=RESETTING), "links"),
    Fault("slow-links", partial(_all_links, states=SLOW), "links"),
    Fault("full-disk", _full_disk, "disk"),
    Fault("lost-ledger", _lost_ledger, "disk"),
    Fault("clock-jump", _clock_jump, "clock"),
    Fault("two-at-once", _two_at_once, "links"),
)


def left_out(network: FaultNetwork) -> dict[str, str]:
    """Return the faults that this network does not support, each with the reason."""
    if network.has_links:
        return {}
    reasons = {
        "links": f"the peer connections of {network.engine} do not pass through the proxy",
        "disk": f"{network.engine} runs as an external program, so its disk cannot be limited",
        "clock": f"{network.engine} runs as an external program, so its clock cannot be shifted",
    }
    return {fault.name: reasons[fault.needs] for fault in FAULTS if fault.needs}
