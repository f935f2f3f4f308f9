"""An organiser's market under random events, and three planted faults that they must expose."""

from collections import Counter

import pytest
from tests.properties.office_contract_driver import MarketSequence
from tests.properties.office_driver import run_sequence
from tests.support.searches import seeds

from gridpact.ledger.supply.terms import compute_free_share_ppm
from gridpact.ledger.supply.types import SupplyContract, add_days

get_price = SupplyContract.get_price


@seeds(1, 10)
def test_contracts_invoices_and_payments_agree_with_the_model(seed):
    run_sequence(seed, Counter(), MarketSequence)


def ignore_open_offers(contracts, *arguments):
    return compute_free_share_ppm([item for item in contracts if item.accepted], *arguments)


def get_yesterdays_price(contract, day):
    return get_price(contract, add_days(day, -1))


COUNT_INVOICE_AS_RECEIVED = "cents * (credit = 'sellers')"


@pytest.mark.parametrize(
    ("fault", "violation"),
    [
        pytest.param(
            {
                "ledger.supply.handlers.compute_free_share_ppm": ignore_open_offers,
                "community.actions.contracts.steps.compute_free_share_ppm": ignore_open_offers,
            },
            "not refused: offer",
            id="open offers reserve no share",
        ),
        pytest.param(
            {"ledger.supply.types.SupplyContract.get_price": get_yesterdays_price},
            "billed energy differs",
            id="a new price applies a day late",
        ),
        pytest.param(
            {"community.database.sales._RECEIVED": COUNT_INVOICE_AS_RECEIVED},
            "paid out more than was collected|members' balances differ",
            id="a seller is paid before its buyers have paid",
        ),
    ],
)
def test_a_planted_fault_is_caught(fault, violation, monkeypatch):
    for target, replacement in fault.items():
        monkeypatch.setattr(f"gridpact.{target}", replacement)

    def run_sequences():
        for seed in range(10):
            run_sequence(seed, Counter(), MarketSequence)

    with pytest.raises(AssertionError, match=violation):
        run_sequences()
