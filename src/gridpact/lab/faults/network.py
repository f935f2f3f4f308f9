"""A network of validator processes with fault injection for links, processes, disks and clocks."""

import asyncio
import itertools
import re
import resource
import shutil
import signal
import sys
from collections.abc import Iterable
from pathlib import Path
from random import Random
from time import monotonic

import msgspec

from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.lab.faults.clock import set_clock
from gridpact.lab.faults.proxy import HEALTHY, LinkState, Relay
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node import replica
from gridpact.node.devnet import Devnet
from gridpact.node.rpc import NodeStatus

LOG_BAD = re.compile(rb"Traceback|InvariantError|never retrieved|never awaited")
"""Patterns that must never appear in a validator's log, under any fault."""
STATUS_WAITS_S = 0.5
"""Status timeout; a validator that has not responded by then counts as unavailable."""
WATCH_S = 0.2
"""Interval at which validators are polled for their status."""
CLOCKED = (sys.executable, "-m", "gridpact.lab.faults.clock")
"""Command that runs a validator with an adjustable clock."""


class FaultNetwork:
    """Validator processes, connected through one relay per direction if the engine supports it."""

    def __init__(self, devnet: Devnet, engine: str, rng: Random) -> None:
        self.devnet, self.engine, self.rng = devnet, engine, rng
        self.names = list(devnet.homes)
        self.actions: list[str] = []
        """Log of the injected faults, with seconds since the start."""
        self.leaders: list[tuple[int, str]] = []
        """(term, name) of each leader, in the order observed."""
        self._relays: dict[Pair, Relay] = {}
        self._down: set[str] = set()
        self._stopped: set[str] = set()
        self._faults: list[str] = []
        """Validator failures that have not been reported yet."""
        self._scanned_bytes = dict.fromkeys(self.names, 0)
        """Number of bytes of each validator's log that have been scanned."""
        self._began_s = monotonic()

    @classmethod
    async def create(cls, folder: Path, genesis: Genesis, engine: str, rng: Random) -> FaultNetwork:
        """Create the validator folders and relays; no process runs until `start`.

        Raises:
            InputError: see `Devnet.create`.
        """
        network = cls(Devnet.create(folder, genesis, engine), engine, rng)
        if network.has_links:
            await network._relay_all()
        return network

    async def _relay_all(self) -> None:
        """Rewrite each validator's peer addresses so that it dials relays."""
        for name, home in self.devnet.homes.items():
            settings = replica.read_settings(home)
            members = [settings.own]
            for member in settings.others:
                relay = Relay(member.host, member.port, self.rng)
                self._relays[name, member.name] = relay
                port = await relay.open(member.host)
                members.append(msgspec.structs.replace(member, port=port))
            changed = msgspec.structs.replace(settings, members=members)
            replica.write_settings(home, changed)

    @property
    def has_links(self) -> bool:
        """Whether link faults can be injected."""
        return self.engine in REPLICA_ENGINES

    def log_action(self, text: str) -> None:
        """Append an entry to the action log."""
        self.actions.append(f"{monotonic() - self._began_s:8.3f} {text}")

    # Status

    @property
    def up(self) -> list[str]:
        """Names of the validators that are running and not paused."""
        return [n for n in self.devnet.running if n not in self._stopped]

    async def statuses(self) -> list[NodeStatus]:
        """Return the status of every validator that responds in time."""
        requests = [self.devnet.status(name, STATUS_WAITS_S) for name in self.up]
        return [status for status in await asyncio.gather(*requests) if status is not None]

    async def leader(self) -> str:
        """Return the current leader, or a random validator if no leader is known."""
        known = [s for s in await self.statuses() if s.leader]
        if not known:
            return self.rng.choice(self.names)
        return max(known, key=lambda status: status.term).leader

    async def follower(self) -> str:
        """Return a random validator other than the leader."""
        leader = await self.leader()
        return self.rng.choice([name for name in self.names if name != leader])

    async def wait_for_blocks(self, blocks: int, wait_s: float) -> None:
        """Wait until `blocks` more blocks are committed, or for at most `wait_s`."""
        first = -1
        ends_s = monotonic() + wait_s
        while monotonic() < ends_s:
            height = max((status.height for status in await self.statuses()), default=-1)
            first = height if first < 0 else first
            if first >= 0 and height >= first + blocks:
                return
            await asyncio.sleep(WATCH_S)

    async def watch(self) -> None:
        """Record leader changes until cancelled."""
        while True:
            await self.record_leader()
            await asyncio.sleep(WATCH_S)

    async def record_leader(self) -> None:
        """Record the current leader."""
        for status in await self.statuses():
            seen = (status.term, status.name)
            if status.leader == status.name and seen not in self.leaders:
                self.leaders.append(seen)

    # Processes

    def start(self, *names: str) -> None:
        """Start the named validators, or all if none is named."""
        for name in names or self.names:
            self.log_action(f"start {name}")
            self.devnet.start(name)
            self._down.discard(name)

    async def kill(self, *names: str) -> None:
        """Kill the named validators with SIGKILL."""
        self.log_action(f"kill {' '.join(names)}")
        self._down.update(names)
        await asyncio.to_thread(self.devnet.kill, *names)

    async def shut_down(self, *names: str) -> None:
        """Stop the named validators gracefully and wait until they have exited."""
        self.log_action(f"shut down {' '.join(names)}")
        self._down.update(names)
        codes = await asyncio.to_thread(self.devnet.stop, *names)
        self._faults += [
            f"{name} exited with code {code} during shutdown: {self.log_tail(name)}"
            for name, code in codes.items()
            if code not in {0, -signal.SIGTERM}  # SIGTERM ends a process that is still starting.
        ]

    def pause(self, *names: str) -> None:
        """Suspend the named validators with SIGSTOP."""
        self.log_action(f"pause {' '.join(names)}")
        self._stopped.update(names)
        for name in names:
            self.devnet.signal(name, signal.SIGSTOP)

    def resume(self, *names: str) -> None:
        """Resume the named validators with SIGCONT."""
        self.log_action(f"resume {' '.join(names)}")
        for name in names:
            self.devnet.signal(name, signal.SIGCONT)
        self._stopped.difference_update(names)

    # Links

    def links(self, *names: str, outgoing: bool = True, incoming: bool = True) -> list[Pair]:
        """Return the directed links between the named validators and the rest, or all links."""
        pairs = list(itertools.permutations(self.names, 2))
        if not names:
            return pairs
        return [
            (a, b)
            for a, b in pairs
            if (outgoing and a in names and b not in names)
            or (incoming and b in names and a not in names)
        ]

    def set_links(self, pairs: Iterable[Pair], state: LinkState) -> None:
        """Apply a link state to the given links."""
        chosen = list(pairs)
        self.log_action(f"links {' '.join(f'{a}>{b}' for a, b in chosen)}: {state}")
        for pair in chosen:
            self._relays[pair].set(state)

    # Disks

    def fill_disk(self, name: str, room: int) -> None:
        """Simulate a full disk: limit files to the write-ahead log's size plus `room` bytes."""
        # The write-ahead log grows with each block, whereas the database reuses its own log.
        limit = replica.wal_path(self.devnet.homes[name], self.engine).stat().st_size + room
        self.log_action(f"limit the files of {name} to {limit} bytes")
        _, hard = resource.prlimit(self.devnet.pid(name), resource.RLIMIT_FSIZE)
        resource.prlimit(self.devnet.pid(name), resource.RLIMIT_FSIZE, (limit, hard))

    def lose_ledger(self, name: str) -> None:
        """Delete the ledger of a stopped validator."""
        self.log_action(f"remove the ledger of {name}")
        shutil.rmtree(self.devnet.ledger(name), ignore_errors=True)

    async def until_ended(self, name: str, wait_s: float) -> int | None:
        """Wait for a validator to exit and return its exit code, or None on timeout."""
        self._down.add(name)
        return await asyncio.to_thread(self.devnet.wait, name, wait_s)

    # Clocks

    def start_ahead(self, name: str, ahead_s: int) -> None:
        """Start a validator with a clock offset, which `set_clock` can change later."""
        self.set_clock(name, ahead_s)
        usual, self.devnet.program = self.devnet.program, CLOCKED
        self.start(name)
        self.devnet.program = usual

    def set_clock(self, name: str, ahead_s: int) -> None:
        """Set a validator's clock offset."""
        self.log_action(f"clock of {name} {ahead_s:+d} s")
        set_clock(self.devnet.homes[name], ahead_s)

    # Recovery and diagnosis

    def heal(self) -> None:
        """Restore all links, and resume or restart all validators."""
        self.log_action("heal")
        for relay in self._relays.values():
            relay.set(HEALTHY)
        if self._stopped:
            self.resume(*self._stopped)
        if self._down:
            self.start(*sorted(self._down))

    def record_failure(self, text: str) -> None:
        """Record a validator failure."""
        self._faults.append(text)

    def collect_failures(self) -> list[str]:
        """Return new failures: recorded ones, unexpected exits and forbidden log entries."""
        running = set(self.devnet.running)
        failures, self._faults = self._faults, []
        failures += [
            f"{name} exited unexpectedly: {self.log_tail(name)}"
            for name in self.names
            if name not in running and name not in self._down
        ]
        for name, home in self.devnet.homes.items():
            data = (home / "validator.log").read_bytes()
            new, self._scanned_bytes[name] = data[self._scanned_bytes[name] :], len(data)
            if (bad := LOG_BAD.search(new)) is not None:
                excerpt = new[bad.start() :].decode(errors="replace").strip()
                failures.append(f"{name} wrote into its log: {excerpt[:2000]}")
        return failures

    def log_tail(self, name: str) -> str:
        """Return the end of a validator's log."""
        data = (self.devnet.homes[name] / "validator.log").read_bytes()
        return data.decode(errors="replace").strip()[-400:]

    async def close(self) -> None:
        """Stop all validators and relays."""
        for name in tuple(self._stopped):
            self.resume(name)
        await asyncio.to_thread(self.devnet.stop)
        for relay in self._relays.values():
            await relay.close()


Pair = tuple[str, str]
"""(dialling validator, target validator)"""
