"""Jobs from packages to rates, with real provider processes and an audited ledger."""

import sys
from dataclasses import replace
from pathlib import Path

import msgspec
import numpy as np
import pytest
from nacl.bindings import (
    crypto_box_seal_open,
    crypto_sign_ed25519_pk_to_curve25519,
    crypto_sign_ed25519_sk_to_curve25519,
)
from tests.unit.energy.carbon.flows import random_flow

from gridpact.core.codec import sha256
from gridpact.core.errors import InputError
from gridpact.core.model.trace_jobs import TraceMode, TraceState
from gridpact.energy.carbon import trace
from gridpact.energy.carbon.masking.checks import AGREEMENT_TOLERANCE
from gridpact.lab.faulty_providers import command_of
from gridpact.node import SimulatedKeys, audit_ledger
from gridpact.simulation.outsourcing.jobs import (
    JobTerms,
    OutsourcedRun,
    RatesFile,
    outsource_on_ledger,
)
from gridpact.simulation.outsourcing.packages import part_of_flow

FLOW = random_flow(4, 12, 8, acyclic=True)
FACTORS = [0.1 + 0.1 * i for i in range(len(FLOW.network.source_ids))]
SEED = 3
FAULTY_PROVIDER = Path(__file__).with_name("providers") / "faulty_provider.py"
PATIENCE_S = 600.0
"""No honest provider takes this long, however busy the machine is."""


def run(folder: Path, *behaviours: str, mode: TraceMode = TraceMode.DOUBLE) -> OutsourcedRun:
    """Run and audit a job; silent providers time out after half a second."""
    silent = [f"cloud-{i}" for i, kind in enumerate(behaviours, 1) if kind == "silent"]
    done = outsource_on_ledger(
        part_of_flow(FLOW, FACTORS),
        [
            (sys.executable, str(FAULTY_PROVIDER), behaviour)
            if behaviour in ("refuses", "crash")
            else command_of(behaviour)
            for behaviour in behaviours
        ],
        3,
        folder,
        JobTerms(mode, 100, 501, PATIENCE_S, dict.fromkeys(silent, 0.5)),
        SEED,
    )
    report = audit_ledger(folder / "ledger")
    assert report.ok, report.violations
    assert done.residual_nano == 0
    assert sum(done.gained_nano.values()) == 0
    return done


def assert_carbon(done: OutsourcedRun) -> None:
    """Check that the published rates equal those of direct tracing."""
    expected = trace(FLOW, np.array([FACTORS]))
    assert done.load_t_per_h == pytest.approx(expected.load_t_per_h.sum(), rel=AGREEMENT_TOLERANCE)
    assert done.loss_t_per_h == pytest.approx(expected.loss_t_per_h.sum(), rel=AGREEMENT_TOLERANCE)


def share_of(station: str, folder: Path, seed: int = SEED) -> RatesFile:
    public, signing = SimulatedKeys(seed).pair(station)
    box = (folder / "shares" / f"{station}.box").read_bytes()
    data = crypto_box_seal_open(
        box,
        crypto_sign_ed25519_pk_to_curve25519(public),
        crypto_sign_ed25519_sk_to_curve25519(signing),
    )
    return msgspec.json.decode(data, type=RatesFile)


def test_honest_providers_are_paid_and_files_match_their_hashes(tmp_path: Path) -> None:
    done = run(tmp_path, "honest", "honest")
    assert done.job.state is TraceState.DONE
    assert done.gained_nano == {"grid-company": -200, "cloud-1": 100, "cloud-2": 100}
    assert [step.state.name for step in done.steps] == [
        *("REQUESTED", "FIRST", "FIRST", "ACCEPTED", "DONE")
    ]
    assert_carbon(done)
    stations = [f"substation-{i}" for i in (1, 2, 3)]
    packages = [(tmp_path / "packages" / f"{name}.box").read_bytes() for name in stations]
    assert done.job.packages == [sha256(box) for box in packages]
    shares = [(tmp_path / "shares" / f"{name}.box").read_bytes() for name in stations]
    assert done.job.shares == [sha256(box) for box in shares]
    data = (tmp_path / "rates.json").read_bytes()
    assert done.job.rates == sha256(data)
    whole = msgspec.json.decode(data, type=RatesFile)
    parts = [share_of(name, tmp_path) for name in stations]
    assert sorted(whole.loads) == sorted(load for part in parts for load in part.loads)
    assert sorted(whole.branches) == sorted(row for part in parts for row in part.branches)


def test_lazy_provider_pays_for_the_third(tmp_path: Path) -> None:
    done = run(tmp_path, "honest", "zeros", "honest")
    assert done.right == (True, False, True, False, True)
    gained = {"grid-company": -200, "cloud-1": 200, "cloud-2": -100, "cloud-3": 100}
    assert done.gained_nano == gained
    assert done.standings["cloud-2"].back_in_cycle > 0
    assert_carbon(done)


def test_silent_provider_is_replaced_after_the_deadline(tmp_path: Path) -> None:
    done = run(tmp_path, "silent", "honest", "honest")
    assert [run.absent for run in done.job.runs] == [1, 0, 0]
    assert done.gained_nano["cloud-1"] == 0
    assert_carbon(done)


def test_the_data_centre_decides_between_faulty_providers(tmp_path: Path) -> None:
    done = run(tmp_path, "zeros", "scaled", "single")
    assert done.gained_nano == {
        "grid-company": 501,
        **{f"cloud-{i}": -167 for i in (1, 2, 3)},
    }
    assert_carbon(done)


@pytest.mark.parametrize("behaviour", ["refuses", "crash"])
def test_provider_that_declines_or_crashes_records_no_result(
    behaviour: str, tmp_path: Path
) -> None:
    done = run(tmp_path, behaviour, "honest", "honest")
    assert [(run.absent, bool(run.result)) for run in done.job.runs] == [(1, 0), (0, 1), (0, 1)]
    assert not done.standings


def test_residual_mode(tmp_path: Path) -> None:
    done = run(tmp_path, "single", "honest", mode=TraceMode.RESIDUAL)
    assert done.right == (False, True)
    assert done.gained_nano == {"grid-company": -100, "cloud-1": 0, "cloud-2": 100}
    assert_carbon(done)


def test_untraceable_network_hires_no_provider(tmp_path: Path) -> None:
    bare = replace(FLOW, p_source_mw=0.0 * FLOW.p_source_mw)
    terms = JobTerms(TraceMode.DOUBLE, 100, 501, PATIENCE_S)
    with pytest.raises(InputError, match="inflow minus outflow"):
        outsource_on_ledger(
            part_of_flow(bare, FACTORS), [command_of("honest")], 2, tmp_path, terms, SEED
        )
    assert not list(tmp_path.iterdir())
