"""The two checks of [SUN23] on a finished run: anchors on a parent chain, and a masked trace.

Their code is imported on use, because the masks need the extra `outsourcing`.
"""

import time
from contextlib import closing
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import Problem, install
from gridpact.core.model.outside_checks import Anchoring, ProviderResult, SpotCheck
from gridpact.core.scratch import scratch_folder
from gridpact.node import LedgerStore
from gridpact.simulation.scenario.setting_effects import NO_EFFECT

if TYPE_CHECKING:
    from gridpact.core.model import RunResult, Scenario
    from gridpact.core.model.carbon import Trace

PARENT = "parent"
"""Folder of the parent chain, beside the run's ledger."""
SUBSTATION = "substation"
"""The party that anchors the ledger, as with `gridpact ledger anchor`."""


def find_missing_packages(scenario: Scenario) -> list[Problem]:
    """Return a problem if the spot check cannot run, so that a run stops before it trades."""
    if scenario.carbon and scenario.carbon.providers and find_spec("scipy") is None:
        return [Problem("carbon.providers", f"needs scipy; {install('outsourcing')}")]
    return []


def add_outside_checks(result: RunResult, ledger: Path) -> RunResult:
    """Return a run with the results of the checks that its scenario asks for."""
    scenario, started = result.scenario, time.perf_counter()
    providers = scenario.carbon.providers if scenario.carbon else ()
    if scenario.has_parent_chain and result.ledger.path is not None:
        result = replace(result, anchoring=_anchor(ledger, scenario.seed))
    if providers and result.carbon and result.carbon.mix.mixed:
        index, trace = result.carbon.mix.mixed
        start_s = result.slots[index].slot.start_s
        result = replace(result, spot_check=_outsource(trace, start_s, providers, scenario.seed))
    elif providers:
        remark = f"carbon.providers{NO_EFFECT}no slot was traced"
        result = replace(result, remarks=(*result.remarks, remark))
    if result.anchoring or result.spot_check:
        result.timings_s["outside_checks"] = time.perf_counter() - started
    return result


def _anchor(ledger: Path, seed: int) -> Anchoring:
    from gridpact.simulation.outsourcing.parent_chain import Anchorer, anchor_ledger, create_master

    parent = ledger.with_name(PARENT)
    create_master(parent, seed)
    status = anchor_ledger(ledger, parent, Anchorer(SUBSTATION, seed), None)
    with closing(LedgerStore.open(parent, writable=False)) as store:
        _, record_hash = store.last_filled() or (0, b"")
    return Anchoring(status.height, record_hash.hex())


def _outsource(trace: Trace, start_s: int, behaviours: tuple[str, ...], seed: int) -> SpotCheck:
    from gridpact.apps.api.outsourcing import JobOptions, encode_job, run_job
    from gridpact.simulation.outsourcing.jobs import ONE_CHAIN
    from gridpact.simulation.outsourcing.packages import part_of_flow

    network = part_of_flow(trace.flow, np.nan_to_num(trace.source_t_per_mwh[0]).tolist())
    options = JobOptions(behaviours, "double", fee=1, centre_cost=5, hosts=ONE_CHAIN, seed=seed)
    with scratch_folder("outsource") as folder:
        job = encode_job(options, run_job(network, options, folder))
    is_right = {run["provider"]: run["right"] for run in job["runs"]}
    blacklisted = {row["account"] for row in job["accounts"] if row["blacklisted"]}
    providers = tuple(
        ProviderResult(name, behaviour, is_right.get(name), name in blacklisted)
        for name, behaviour in job["providers"].items()
    )
    return SpotCheck(start_s, providers, float(trace.load_t_per_h.sum()), job["load_t_per_h"])
