"""How long it takes to issue certificates for a fleet and to retire them, on a durable ledger."""

from __future__ import annotations

import asyncio
import sqlite3
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import msgspec

from gridpact.core.model import (
    ISSUER,
    PRICE_AUTHORITY,
    Phase,
    Quality,
    Role,
    Slot,
)
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import DeviceTerms, Support
from gridpact.lab.benches.day import peak_memory_mb
from gridpact.lab.workload import (
    MARKET,
    SLOT_LENGTH_S,
    TARIFF,
    Workload,
    meter_of,
    reporter_of,
    start_of,
)
from gridpact.ledger.certificates.transactions import (
    DevicePayload,
    IssueCertificates,
    IssuePayload,
    OpenZone,
    Pick,
    RegisterDevice,
    RetireCertificates,
    RetirePayload,
)
from gridpact.ledger.rules.genesis import GenesisParty
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    Kind,
    ReportBatch,
    SetDayTariff,
    SlotReading,
)
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.launcher import hosted
from gridpact.simulation.runner.outbox import Outbox, Signed

DEVICES = 100
MONTH = (7, 31)
"""Days; the time of one day must not grow with them."""
ZONE = "homes"
SLOTS_PER_DAY = 96
SUNRISE, SUNSET = 28, 76
"""Slots between which roofs give something."""

Figures = dict[str, float | int]


def bench_certificates(devices: int = DEVICES, days: Sequence[int] = MONTH) -> dict[str, Figures]:
    """Issue certificates for quarter-hourly readings of homes with a roof, and retire them.

    Each home's meter reports what it took and gave. The issuer issues day by day, then every member
    retires what its own use of the same quarter hours leaves room for, in one transaction.

    Args:
        days: lengths, a case each.
    Returns:
        per case the seconds to bring the days to `final`, to issue, and to retire, each durable;
        bytes of state for a member and day; the peak memory of the process so far; and as baseline
        the time in which SQLite stores a row for each device and slot in one go.
    """
    return {
        f"{devices} devices x {count} days": asyncio.run(_measured(devices, count))
        for count in days
    }


@dataclass(slots=True)
class _Fleet:
    """Homes on a ledger, each with a roof."""

    names: list[str]
    outbox: Outbox

    def opening(self) -> list[Signed]:
        """Open the zone and register all roofs."""
        zone = OpenZone(MARKET, ZONE, ISSUER, SCHEMES["granular"], 0)
        sent = [self.outbox.by_operator(Kind.OPEN_ZONE, zone)]
        for name in self.names:
            body = RegisterDevice(f"{name}.roof", name, 0)
            sent.append(
                self.outbox.by(ISSUER, Kind.REGISTER_DEVICE, body, DevicePayload(_roof(name)))
            )
        return sent

    async def trade(self, day: int) -> None:
        """Bring a day to `final`; nobody orders anything."""
        slots = _slots(day)
        tariff = msgspec.structs.replace(TARIFF, billing_day=_name(day))
        priced = SetDayTariff(MARKET, slots[0].start_s, len(slots), SLOT_LENGTH_S, tariff, 0)
        await self.outbox.send_sound([self.outbox.by(PRICE_AUTHORITY, Kind.DAY_TARIFF, priced)])
        await self.outbox.move(slots, Phase.OPEN, Phase.CLOSED, Phase.CLEARED, Phase.DELIVERED)
        await self.outbox.send_sound(
            self.outbox.by(
                reporter_of(home, name),
                Kind.READING_BATCH,
                ReportBatch(MARKET, slots[0].start_s, name, meter_of(name)),
                BatchPayload(
                    1, [SlotReading(Quality.MEASURED, *seen) for seen in _seen(home, day)]
                ),
            )
            for home, name in enumerate(self.names)
        )
        await self.outbox.move(slots, Phase.METERED, Phase.SETTLED, Phase.FINAL)

    async def issue(self, days: int) -> None:
        """Issue for all roofs, a transaction a day; a barrier lets all of it take effect."""
        sent = []
        for day in range(days):
            energy_wh = sum(
                given for home in range(len(self.names)) for _, given in _seen(home, day)
            )
            body, payload = IssueCertificates(ZONE, _name(day), 0), IssuePayload([], energy_wh)
            sent.append(self.outbox.by(ISSUER, Kind.ISSUE_CERTIFICATES, body, payload))
        await self.outbox.send_sound(sent)
        await self.outbox.move(_slots(0), Phase.FINAL)

    async def retire(self, days: int) -> None:
        """Retire all that fits, a transaction a member."""
        picks = [Pick(_name(day), None, []) for day in range(days)]
        payload = RetirePayload(picks, [], None)
        await self.outbox.send_sound(
            self.outbox.by(name, Kind.RETIRE_CERTIFICATES, RetireCertificates(0), payload)
            for name in self.names
        )


async def _measured(devices: int, days: int) -> Figures:
    load = Workload(1, devices)
    issuer = GenesisParty(ISSUER, load.keys.pair(ISSUER)[0], int(Role.ISSUER))
    genesis = msgspec.structs.replace(load.genesis, parties=[*load.genesis.parties, issuer])
    with tempfile.TemporaryDirectory() as folder:
        baseline_s = _rows_s(Path(folder) / "rows.sqlite", devices, days)
        async with hosted(EMBEDDED, Path(folder) / "ledger", genesis) as engine:
            load.wallet.genesis_hash = engine.genesis_hash
            fleet = _Fleet(load.members, Outbox(engine, load.wallet, MARKET))
            started = time.perf_counter()
            await fleet.outbox.send_sound(load.registrations() + fleet.opening())
            for day in range(days):
                await fleet.trade(day)
            traded = time.perf_counter()
            await fleet.issue(days)
            issued = time.perf_counter()
            await fleet.retire(days)
            retired = time.perf_counter()
    ours_s = retired - traded
    return {
        "certificates": sum(
            given for home in range(devices) for day in range(days) for _, given in _seen(home, day)
        ),
        "final_s": traded - started,
        "issue_s": issued - traded,
        "retire_s": retired - issued,
        "per_device_day_ms": 1000 * ours_s / (devices * days),
        "peak_memory_mb": peak_memory_mb(),
        "baseline_s": baseline_s,
        "ours_s": ours_s,
        "ratio": baseline_s / ours_s,
    }


def _rows_s(file: Path, devices: int, days: int) -> float:
    """Return how long SQLite takes to store a certificate as a row for each device and slot."""
    rows = [
        (f"home-{home:04}", slot.start_s, given)
        for home in range(devices)
        for day in range(days)
        for slot, (_, given) in zip(_slots(day), _seen(home, day), strict=True)
    ]
    started = time.perf_counter()
    with sqlite3.connect(file) as database:
        database.execute("CREATE TABLE certificates (device TEXT, start_s INTEGER, wh INTEGER)")
        database.executemany("INSERT INTO certificates VALUES (?, ?, ?)", rows)
    database.close()
    return time.perf_counter() - started


def _roof(name: str) -> DeviceTerms:
    return DeviceTerms(
        zone=ZONE,
        meter=meter_of(name),
        submetered=0,
        technology="pv-rooftop",
        location="north",
        capacity_w=8_000,
        p_min_w=0,
        p_max_w=8_000,
        q_min_var=0,
        q_max_var=0,
        power_factor_permille=1_000,
        commissioned="2024-01-01",
        support=Support.NONE,
        official_go=0,
        efficiency_ppm=0,
    )


def _slots(day: int) -> list[Slot]:
    first = day * SLOTS_PER_DAY
    return [Slot(start_of(first + number), SLOT_LENGTH_S) for number in range(SLOTS_PER_DAY)]


def _name(day: int) -> str:
    return f"day-{day:03}"


def _seen(home: int, day: int) -> list[tuple[int, int]]:
    """Return what a meter took and gave: clouds pass within quarters of an hour, so often both."""
    found = []
    for slot in range(SLOTS_PER_DAY):
        height = max(0, (slot - SUNRISE) * (SUNSET - slot))
        found.append((40 + (slot * 7 + home * 13 + day) % 90, height * (home % 5 + 1) // 3))
    return found
