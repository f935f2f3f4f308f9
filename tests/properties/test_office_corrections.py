"""Random mistakes in prices, fees, VAT and membership, and two faults that they must expose."""

from collections import Counter

import pytest
from tests.properties.office_correction_driver import (
    ContractMistakes,
    GridMistakes,
    SharingMistakes,
    TradingMistakes,
)
from tests.properties.office_driver import run_sequence
from tests.support.searches import seeds

from gridpact.community.billing.facts import BillingFacts
from gridpact.community.billing.office_rows import OfficeRows


@seeds(1, 12)
@pytest.mark.parametrize("kind", [GridMistakes, TradingMistakes, ContractMistakes])
def test_invoiced_totals_follow_the_final_facts(kind, seed):
    run_sequence(seed, Counter(), kind)


def test_a_handover_in_a_market_is_completed_after_a_kill():
    """Seed 259 kills the command between the new memberships and the move of the readings."""
    run_sequence(259, Counter(), TradingMistakes)


def test_the_communitys_vat_is_corrected_without_that_of_its_members():
    """In seed 515, a seller's status has changed for later months before that correction."""
    run_sequence(515, Counter(), ContractMistakes)


def test_a_return_waits_for_the_statement_with_its_debit():
    """In seed 558, the member has also transferred a little less than the debit."""
    run_sequence(558, Counter(), SharingMistakes)


@pytest.mark.parametrize(
    "fault",
    [
        pytest.param((OfficeRows, "correct_fees", lambda *_: []), id="fees stay as invoiced"),
        pytest.param((BillingFacts, "get_vat", BillingFacts.get_present_vat), id="today's VAT"),
    ],
)
def test_a_fault_that_is_put_back_is_caught(fault, monkeypatch):
    monkeypatch.setattr(*fault)

    def run_sequences():
        for seed in range(12):
            run_sequence(seed, Counter(), SharingMistakes)

    with pytest.raises(AssertionError, match="invoiced total differs"):
        run_sequences()
