"""A late reading corrects both fees of a member who buys and sells the same energy in one slot."""

from dataclasses import replace

import numpy as np

from gridpact.core.model import FeePayer, MeteringPolicy
from gridpact.simulation.runner import genesis, run_scenario
from gridpact.simulation.scenario import builtin_scenario, load_profiles


def sum_fees_nano(folder, late_permille):
    """Return Ada's fees for a day on which she imports and exports 1 kWh, and Ben imports 1 kWh."""
    village = builtin_scenario()
    members = [replace(member, registers=True, home=None) for member in village.members[:2]]
    day = replace(
        village,
        seed=4,  # With late readings, only Ben's is late.
        members=tuple(members),
        slot_length_s=86_400,
        network=None,
        carbon=None,
        fee_payer=FeePayer.SHARED,
        metering=MeteringPolicy(late_permille=late_permille),
    )
    profiles = load_profiles(day)
    load_wh, pv_wh = np.zeros_like(profiles.load_wh), np.zeros_like(profiles.pv_wh)
    load_wh[:, -1], pv_wh[0, -1] = 1000, 1000
    day = replace(day, profiles=replace(profiles, load_wh=load_wh, pv_wh=pv_wh))
    result, ada = run_scenario(day, folder, engine="memory"), members[0].participant_id
    bills = [entry.bill for entry in result.bills if entry.participant_id == ada]
    bills += [entry.note.change for entry in result.credits if entry.participant_id == ada]
    return -sum(bill.fees_nano for bill in bills)


def test_a_late_reading_ends_in_the_same_fees_as_a_punctual_one(tmp_path):
    # She sells 1 kWh and buys half of it, at half of the fee of 0.05 per kWh each.
    assert sum_fees_nano(tmp_path, 500) == sum_fees_nano(tmp_path, 0) == 37_500_000


def test_rules_5_keep_their_result_so_that_stored_ledgers_replay(tmp_path, monkeypatch):
    monkeypatch.setattr(genesis, "RULES_VERSION", 5)
    assert sum_fees_nano(tmp_path, 500) == 62_500_000
