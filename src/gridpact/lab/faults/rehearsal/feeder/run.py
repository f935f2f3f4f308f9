"""Runs the rehearsal on a weak feeder at a speed that the machine can follow, and checks it."""

import asyncio
import importlib.util
import shutil
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, field
from datetime import date, timedelta
from pathlib import Path
from time import monotonic

from gridpact.community.office import LEDGER
from gridpact.community.trading.validators import OPERATOR
from gridpact.core.errors import InputError, Problem
from gridpact.lab.faults.rehearsal.consortium import RehearsalError
from gridpact.lab.faults.rehearsal.documents import (
    compare_documents,
    compute_documents,
    read_documents,
)
from gridpact.lab.faults.rehearsal.feeder import claims
from gridpact.lab.faults.rehearsal.feeder.claims import Claim
from gridpact.lab.faults.rehearsal.feeder.contracts import ContractRecomputation
from gridpact.lab.faults.rehearsal.feeder.homes import (
    BAD_DAYS,
    CERTIFICATE_BUYER,
    Neighbourhood,
    solve_flows,
)
from gridpact.lab.faults.rehearsal.feeder.script import Observations, Script, TooSlowError
from gridpact.lab.faults.rehearsal.feeder.shell import LocalConsortium
from gridpact.lab.faults.rehearsal.slots import BUY
from gridpact.lab.faults.rehearsal.transcript import read_transcript
from gridpact.node.cometbft.process import find_program
from gridpact.node.engine.identity import COMETBFT

LAST_DAY = date(2027, 6, 30)
"""The last trading day ends a sunny month, so that the month can be closed."""
PERIOD = f"{LAST_DAY:%Y-%m}"
DAYS = range(BAD_DAYS + 1, 26)
"""Possible numbers of trading days. With the empty days before them, they fit into the month."""
ATTEMPTS = 3
"""Number of runs, each at half the speed of the last, before lateness counts as a failure."""


@dataclass(slots=True)
class FeederReport:
    """The settings and results of a rehearsal on the weak feeder."""

    days: int
    speed: int
    """Speed of the last run's clock."""
    seed: int
    engine: str = "pbft"
    restarts: list[str] = field(default_factory=list)
    """The late step of each run that was given up."""
    claims: list[Claim] = field(default_factory=list)
    seconds: float = 0
    violations: list[str] = field(default_factory=list)
    """Failed claims, failed steps and tracebacks in logs."""


async def rehearse(
    report: FeederReport, folder: Path, show: Callable[[str], None], port: int | None = None
) -> None:
    """Run a rehearsal with the report's settings in an empty folder, and fill in the results.

    Args:
        port: the first of twelve ports; by default, free ones are taken.

    Raises:
        InputError: the number of days is wrong, or a program is missing.
    """
    _check_settings(report)
    started_s = monotonic()
    days = [LAST_DAY - timedelta(days=before) for before in reversed(range(report.days))]
    neighbourhood = Neighbourhood(days, report.seed)
    for attempt in range(1, ATTEMPTS + 1):
        (home := folder / f"speed-{report.speed}").mkdir()
        try:
            await _run_once(report, home, neighbourhood, show, port)
        except* TooSlowError as errors:
            (report.restarts if attempt < ATTEMPTS else report.violations).append(
                str(errors.exceptions[0])
            )
        except* RehearsalError as errors:
            report.violations += map(str, errors.exceptions)
        if report.violations or report.claims:
            break
        report.speed //= 2
        show(f"{report.restarts[-1]}; starting again at speed {report.speed}")
    report.violations += [f"not true: {claim.name}" for claim in report.claims if not claim.holds]
    report.seconds = round(monotonic() - started_s, 1)


def _check_settings(report: FeederReport) -> None:
    if report.days not in DAYS:
        raise InputError([Problem("--days", f"this script takes {DAYS[0]} to {DAYS[-1]} days")])
    if importlib.util.find_spec("pandapower") is None:
        raise InputError([Problem("pandapower", "is missing; run `pip install pandapower`")])
    if shutil.which("setpriv") is None:
        raise InputError([Problem("setpriv", "is missing; it needs Linux with util-linux")])
    if report.engine == COMETBFT:
        find_program()


async def _run_once(
    report: FeederReport,
    folder: Path,
    neighbourhood: Neighbourhood,
    show: Callable[[str], None],
    port: int | None,
) -> None:
    with closing(LocalConsortium(folder, report.engine, show)) as consortium:
        script = Script(consortium, neighbourhood, report.speed, port)
        try:
            await script.run()
        finally:
            report.violations += consortium.scan_logs()
    consortium.log("recomputing the invoices and the power flows")
    report.claims = await asyncio.to_thread(
        list_claims, folder / OPERATOR, neighbourhood, script.seen
    )


def list_claims(office: Path, neighbourhood: Neighbourhood, seen: Observations) -> list[Claim]:
    """Decide all claims from the office's documents and transactions, and the observations.

    Raises:
        TooSlowError: a slot has lapsed, so that the members did not trade as planned.
    """
    days, market = neighbourhood.days, ContractRecomputation(read_transcript(office / LEDGER))
    if lapsed := market.lapsed & {start_s for day in days for start_s in market.days[str(day)]}:
        raise TooSlowError(f"{len(lapsed)} slots were not cleared in time")
    documents = read_documents(office, seen.invoices)
    recomputed = compute_documents(market, neighbourhood.build_terms(), [PERIOD])
    differences = compare_documents(documents, recomputed) + [
        f"the ledger's readings of {day} differ from the homes'"
        for day in days
        if market.files[str(day)] != seen.readings[day]
    ]
    shared_wh = sum(market.sum_energy_wh(str(day), CERTIFICATE_BUYER, BUY) for day in days)
    unlimited = [neighbourhood.measure(day, {}) for day in days]
    return [
        *claims.check_defaulter(seen, documents),
        claims.check_chain(seen),
        *claims.check_grid(*solve_flows(seen.readings.values(), unlimited)),
        *claims.check_certificates(seen.certificates, shared_wh, PERIOD),
        claims.check_invoices(documents, differences),
        *claims.check_anchors(seen, documents),
    ]
