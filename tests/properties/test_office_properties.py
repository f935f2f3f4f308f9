"""The office under random sequences of events, and four faults that the sequences must expose."""

from collections import Counter

import msgspec
import pytest
from tests.properties.office_driver import Sequence, run_sequence
from tests.support.searches import cases

from gridpact.community.banking.duplicates import Duplicate, Likeness
from gridpact.community.members.directory import read_people
from gridpact.community.readings.holders import plan_moves


# Seed 566 corrects a reading on a day for which the metering point gets a holder only later.
@cases("seed", [0, 566], range(1, 12))
def test_money_and_energy_agree_with_the_model(seed):
    run_sequence(seed, Counter(), render=seed == 0)


class OwnSequence(Sequence):
    """The community begins with a charger and the plant, which can change hands like any point."""

    own = 3, 4


@cases("seed", [3], range(4, 12))
def test_own_metering_points_get_no_documents_and_owe_nothing(seed):
    run_sequence(seed, Counter(), OwnSequence)


def find_equal_rows_only(rows, earlier, scanner):
    """Recognise an entry only if it is read again in the same format."""
    keys = {payment.row: key for key, payment in earlier.items()}
    return {at: Duplicate(Likeness.SAME, keys[row]) for at, row in enumerate(rows) if row in keys}


def copy_readings(day, stored, assigned):
    """Give a metering point's readings to its new holder, and leave them with the old one too."""
    for member, energy in stored.items():
        assigned[member] |= {readings.point: readings for readings in energy.points}
    return plan_moves(day, stored, assigned)


def identify_by_row(folder):
    """Take a member's position in the latest table for its identity."""
    people = enumerate(read_people(folder), 1)
    return [msgspec.structs.replace(person, id=f"m{row}") for row, person in people]


@pytest.mark.parametrize(
    ("fault", "violation"),
    [
        pytest.param(
            {"community.payments.reconciliation.find_duplicates": find_equal_rows_only},
            "bank balance differs",
            id="an entry in two formats is booked twice",
        ),
        pytest.param(
            {"community.payments.orders.read_people": identify_by_row},
            "another member's account",
            id="sorting the table debits another member",
        ),
        pytest.param(
            {
                "markets.sharing.days.settlement._is_balanced": lambda *_: True,
                "community.readings.settlement.plan_moves": copy_readings,
            },
            "billed energy differs",
            id="a move entered after the import bills both tenants",
        ),
        pytest.param(
            {"community.actions.execution.find_outcome": lambda *_: None},
            "not applied exactly once",
            id="a repeated request is applied again",
        ),
    ],
)
def test_a_fault_that_is_put_back_is_caught(fault, violation, monkeypatch):
    for target, replacement in fault.items():
        monkeypatch.setattr(f"gridpact.{target}", replacement)

    def run_sequences():
        for seed in range(30):
            run_sequence(seed, Counter())

    with pytest.raises(AssertionError, match=violation):
        run_sequences()
