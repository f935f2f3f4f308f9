"""The same day ends in the same market state root on every consensus engine.

Network timing must not affect the state: block boundaries, leaders and quorum sizes differ between
engines.
"""

import os
from pathlib import Path

from tests.support.clock import use_system_clock
from tests.support.searches import search, sized
from tests.unit.apps.cli.small_run import SCENARIO, call, write_scenario

from gridpact.consensus.engines import NETWORK_ENGINES, VALIDATORS
from gridpact.core.errors import InputError
from gridpact.lab.faults.history import read_chain
from gridpact.node import audit_ledger
from gridpact.node.cometbft import find_program


def _available_engines() -> list[str]:
    engines = ["embedded", *NETWORK_ENGINES]  # "memory" leaves no ledger
    try:
        find_program()
    except InputError:
        if os.environ.get("GRIDPACT_REQUIRE_SERVICES"):
            raise
        engines.remove("cometbft")
    return engines


@search
def test_a_day_has_the_same_market_root_on_every_engine(tmp_path: Path) -> None:
    use_system_clock()  # CometBFT dates its blocks.
    # The time is spent in rounds of consensus, whose number follows the slots.
    text = SCENARIO.replace("slot_length_s = 3600", f"slot_length_s = {sized(6, 1) * 3600}")
    scenario = write_scenario(tmp_path, text)
    roots, records, chains = {}, {}, set()
    for engine in _available_engines():
        out = tmp_path / engine
        done = call("run", scenario, "--engine", engine, "--out", out, "--json")
        assert done.code == 0, done.err
        audit = audit_ledger(out / "ledger")
        assert audit.ok, audit.violations
        roots[engine], records[engine] = audit.market_state_root, audit.record_hash
        chains.add((out / "ledger/genesis.json").read_bytes())
        if engine in NETWORK_ENGINES:
            homes = sorted((out / "network").glob("*/ledger"))
            assert len(homes) == VALIDATORS
            assert {read_chain(home).records[-1].hex() for home in homes} == {audit.record_hash}
    assert len(chains) == 1
    assert len(set(roots.values())) == 1
    assert len(set(records.values())) == len(records)
