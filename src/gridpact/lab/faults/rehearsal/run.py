"""Runs a rehearsal from the founding to the last invoice, and checks its ledgers and documents."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from time import monotonic
from typing import Any

from gridpact.community.office import LEDGER
from gridpact.lab.faults.history import read_chain, whole_chain
from gridpact.lab.faults.rehearsal.checks import (
    check_ledgers,
    check_numbers,
    check_readings,
    check_signing,
    search_folders,
)
from gridpact.lab.faults.rehearsal.consortium import RECEIPTS, Consortium, RehearsalError
from gridpact.lab.faults.rehearsal.documents import (
    compare_documents,
    compute_documents,
    list_stored,
    read_documents,
)
from gridpact.lab.faults.rehearsal.invoices import Recomputation
from gridpact.lab.faults.rehearsal.namespaces import Switch
from gridpact.lab.faults.rehearsal.office import WITNESS, RehearsalOffice
from gridpact.lab.faults.rehearsal.readings import FileDelivery, count_confirmed_days
from gridpact.lab.faults.rehearsal.receipts import read_receipts
from gridpact.lab.faults.rehearsal.routine import follow_routine
from gridpact.lab.faults.rehearsal.schedule import FaultRecord, FaultSchedule
from gridpact.lab.faults.rehearsal.takeover import LOST_DOCUMENTS
from gridpact.lab.faults.rehearsal.transcript import read_transcript
from gridpact.lab.faults.rehearsal.village import Village, list_days
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.node.cometbft.process import find_program
from gridpact.node.engine.identity import COMETBFT


@dataclass(slots=True)
class RehearsalReport:
    """The settings and results of a rehearsal."""

    days: int
    members: int
    speed: int
    seed: int
    engine: str = "pbft"
    faults: list[FaultRecord] = field(default_factory=list)
    rotations: list[str] = field(default_factory=list)
    """The kind and owner of each rotated key."""
    rollbacks: list[str] = field(default_factory=list)
    """The validator of each rollback, which stayed silent and then voted again."""
    validators: list[str] = field(default_factory=list)
    """The validators at the end, whose ledgers are checked."""
    blocks: int = 0
    transactions: int = 0
    acknowledged: int = 0
    """Transactions for which a client got a receipt."""
    audits_ok: int = 0
    slots: int = 0
    slots_traded: int = 0
    """Slots with trades that the meters confirmed."""
    slots_lapsed: int = 0
    slots_corrected: int = 0
    """Slots whose readings changed after they were final."""
    trades: int = 0
    documents: int = 0
    """Invoices, credit notes and cancellations, each compared with the recomputation."""
    documents_of_deputy: int = 0
    """Those among them that were issued after the takeover."""
    rows: int = 0
    repeated_commands: int = 0
    seconds: float = 0
    violations: list[str] = field(default_factory=list)
    days_confirmed: int = 0
    """Days whose latest billing had only readings that the witness confirmed."""
    days_released: list[str] = field(default_factory=list)
    """Days that were billed on estimates, and so needed a release."""


async def rehearse(report: RehearsalReport, folder: Path, show: Callable[[str], None]) -> None:
    """Run a rehearsal with the report's settings in an empty folder, and fill in the results.

    Raises:
        InputError: this system has no network namespaces, or lacks CometBFT.
    """
    if report.engine == COMETBFT:
        find_program()
    started_s, village = monotonic(), Village(report.members, report.seed)
    with (
        closing(Switch()) as switch,
        closing(Consortium(folder, switch.wrap, report.engine, show)) as consortium,
    ):
        office = RehearsalOffice(consortium, switch, village, list_days(report.days), report.speed)
        schedule, files = FaultSchedule(office, report.seed), FileDelivery(office)
        try:
            await office.create_market()
            async with asyncio.TaskGroup() as group:
                group.create_task(follow_routine(office, files, report.violations))
                group.create_task(schedule.run())
            listing = await consortium.run_json(office.name, "community", "invoices", office.name)
            # The clock never stops. Every ledger must have all receipts up to this moment.
            receipts = read_receipts(folder / RECEIPTS)
            report.validators = sorted(await consortium.wait_until_caught_up())
            await asyncio.gather(*map(consortium.stop, report.validators))
            consortium.log("checking the ledgers and invoices")
            await _check_ledgers(report, consortium, receipts)
            _check_invoices(report, office, listing["invoices"])
            _check_privacy(report, office)
        except* RehearsalError as errors:
            report.violations += map(str, errors.exceptions)
        report.violations += consortium.scan_logs() + check_signing(folder, report.validators)
    report.faults, report.repeated_commands = schedule.records, office.repeated_commands
    report.rotations, report.rollbacks = schedule.rotations, schedule.rollbacks
    report.days_released = files.released
    report.seconds = round(monotonic() - started_s, 1)


async def _check_ledgers(
    report: RehearsalReport, consortium: Consortium, receipts: Sequence[Receipt]
) -> None:
    chains = {name: read_chain(consortium.folder / name / LEDGER) for name in report.validators}
    report.violations += check_ledgers(chains, receipts)
    whole = whole_chain(chains)
    report.blocks, report.transactions = whole.height, len(whole.places)
    report.acknowledged = len(receipts)
    for name in report.validators:
        try:
            await consortium.run(name, "ledger", "audit", f"{name}/{LEDGER}")
            report.audits_ok += 1
        except RehearsalError as error:
            report.violations.append(str(error))


def _check_privacy(report: RehearsalReport, office: RehearsalOffice) -> None:
    for name in report.validators:
        secrets = office.village.list_secrets()
        if name == WITNESS:
            del secrets["metering point number"]  # The grid operator's files have them.
        if name != office.name:
            report.violations += search_folders([office.consortium.folder / name], secrets)


def _check_invoices(
    report: RehearsalReport, office: RehearsalOffice, listing: Sequence[Mapping[str, Any]]
) -> None:
    folder, village, days = office.consortium.folder, office.village, office.days
    # A validator that has caught up from a snapshot lacks the earlier transactions.
    ledgers = (folder / name / LEDGER for name in report.validators)
    transcript = max(map(read_transcript, ledgers), key=len)
    market = Recomputation(transcript)
    issued = read_documents(office.folder, listing)
    periods = sorted({f"{day:%Y-%m}" for day in days})
    recomputed = compute_documents(market, village.build_terms(days), periods)
    report.violations += check_readings(market, village, days)
    report.violations += compare_documents(issued, recomputed)
    report.days_confirmed = count_confirmed_days(office.ledger, days)
    if unconfirmed := len(days) - report.days_confirmed:
        report.violations.append(f"witness: {unconfirmed} days are billed without its confirmation")
    report.violations += check_numbers(folder / LOST_DOCUMENTS, office.folder)
    report.documents, report.rows = len(issued), sum(len(item.amounts.rows) for item in issued)
    report.documents_of_deputy = len(issued) - len(list_stored(folder / LOST_DOCUMENTS))
    starts = {start_s for day in days for start_s in market.days[str(day)]}
    report.slots = len(starts)
    report.slots_traded = sum(market.settlements[start_s].has_trades for start_s in starts)
    report.slots_lapsed = len(starts & market.lapsed)
    report.slots_corrected = len(market.corrected)
    report.trades = sum(len(market.trades.get(start_s, ())) for start_s in starts)
