"""Benchmark of issuing and retiring certificates for a PV fleet on a durable ledger."""

import asyncio
import sqlite3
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
from gridpact.core.scratch import scratch_folder
from gridpact.lab.resource_usage import peak_memory_mb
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
from gridpact.node.client.submitter import TransactionRequest
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.launcher import run_engine
from gridpact.simulation.runner.outbox import Outbox

DEVICES = 100
MONTH = (7, 31)
"""Numbers of days to benchmark; the time per day must not grow with them."""
ZONE = "homes"
SLOTS_PER_DAY = 96
SUNRISE, SUNSET = 28, 76
"""First and last slot of PV generation."""

Figures = dict[str, float | int]


def bench_certificates(devices: int = DEVICES, days: Sequence[int] = MONTH) -> dict[str, Figures]:
    """Issue and retire certificates for the quarter-hourly readings of households with PV.

    Each meter reports import and export. The issuer issues one day at a time. Each member then
    retires, in one transaction, as much as its own consumption in the same quarter hours allows.

    Args:
        days: run lengths, one case each.

    Returns:
        For each case, the seconds to finalize the days, to issue and to retire, all durably; the
        milliseconds per device and day; the peak memory of the process so far; and as baseline the
        time that SQLite takes to store one row per device and slot in one transaction.
    """
    return {
        f"{devices} devices x {count} days": asyncio.run(_measure(devices, count)) for count in days
    }


@dataclass(slots=True)
class _Fleet:
    """Households on a ledger, each with rooftop PV."""

    names: list[str]
    outbox: Outbox

    def opening(self) -> list[TransactionRequest]:
        """Return the transactions that open the zone and register all devices."""
        zone = OpenZone(MARKET, ZONE, ISSUER, SCHEMES["granular"], 0)
        sent = [self.outbox.by_operator(Kind.OPEN_ZONE, zone)]
        for name in self.names:
            body = RegisterDevice(f"{name}.roof", name, 0)
            sent.append(
                self.outbox.by(ISSUER, Kind.REGISTER_DEVICE, body, DevicePayload(_roof(name)))
            )
        return sent

    async def trade(self, day: int) -> None:
        """Move a day's slots through all phases to `final`, with meter readings but no orders."""
        slots = _slots(day)
        tariff = msgspec.structs.replace(TARIFF, billing_day=_name(day))
        priced = SetDayTariff(MARKET, slots[0].start_s, len(slots), SLOT_LENGTH_S, tariff, 0)
        await self.outbox.submit_checked([self.outbox.by(PRICE_AUTHORITY, Kind.DAY_TARIFF, priced)])
        await self.outbox.move(slots, Phase.OPEN, Phase.CLOSED, Phase.CLEARED, Phase.DELIVERED)
        await self.outbox.submit_checked(
            self.outbox.by(
                reporter_of(home, name),
                Kind.READING_BATCH,
                ReportBatch(MARKET, slots[0].start_s, name, meter_of(name)),
                BatchPayload(
                    1, [SlotReading(Quality.MEASURED, *reading) for reading in _readings(home, day)]
                ),
            )
            for home, name in enumerate(self.names)
        )
        await self.outbox.move(slots, Phase.METERED, Phase.SETTLED, Phase.FINAL)

    async def issue(self, days: int) -> None:
        """Issue certificates, one transaction per day; they apply at the next phase change."""
        sent = []
        for day in range(days):
            energy_wh = sum(
                export_wh
                for home in range(len(self.names))
                for _, export_wh in _readings(home, day)
            )
            body, payload = IssueCertificates(ZONE, _name(day), 0), IssuePayload([], energy_wh)
            sent.append(self.outbox.by(ISSUER, Kind.ISSUE_CERTIFICATES, body, payload))
        await self.outbox.submit_checked(sent)
        await self.outbox.move(_slots(0), Phase.FINAL)

    async def retire(self, days: int) -> None:
        """Retire all eligible certificates, with one transaction per member."""
        picks = [Pick(_name(day), None, []) for day in range(days)]
        payload = RetirePayload(picks, [], None)
        await self.outbox.submit_checked(
            self.outbox.by(name, Kind.RETIRE_CERTIFICATES, RetireCertificates(0), payload)
            for name in self.names
        )


async def _measure(devices: int, days: int) -> Figures:
    load = Workload(1, devices)
    issuer = GenesisParty(ISSUER, load.keys.pair(ISSUER)[0], int(Role.ISSUER))
    genesis = msgspec.structs.replace(load.genesis, parties=[*load.genesis.parties, issuer])
    with scratch_folder() as folder:
        baseline_s = _rows_s(folder / "rows.sqlite", devices, days)
        async with run_engine(EMBEDDED, folder / "ledger", genesis) as engine:
            load.wallet.genesis_hash = engine.genesis_hash
            fleet = _Fleet(load.members, Outbox(engine, load.wallet, MARKET))
            started = time.perf_counter()
            await fleet.outbox.submit_checked([*load.registrations(), *fleet.opening()])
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
            export_wh
            for home in range(devices)
            for day in range(days)
            for _, export_wh in _readings(home, day)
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
    """Return the seconds that SQLite takes to store one row per device and slot."""
    rows = [
        (f"home-{home:04}", slot.start_s, export_wh)
        for home in range(devices)
        for day in range(days)
        for slot, (_, export_wh) in zip(_slots(day), _readings(home, day), strict=True)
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


def _readings(home: int, day: int) -> list[tuple[int, int]]:
    """Return (import, export) in Wh for each slot; passing clouds often make both positive."""
    readings = []
    for slot in range(SLOTS_PER_DAY):
        height = max(0, (slot - SUNRISE) * (SUNSET - slot))
        readings.append((40 + (slot * 7 + home * 13 + day) % 90, height * (home % 5 + 1) // 3))
    return readings
