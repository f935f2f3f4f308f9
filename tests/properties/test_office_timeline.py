"""Random edits of prices, fees, VAT and members by hand, and faults that they must expose."""

from collections import Counter

import pytest
from tests.properties.office_driver import run_sequence
from tests.properties.office_timeline_driver import TimelineSequence
from tests.properties.office_timeline_model import DAYS, START
from tests.support.ended_days import end_period
from tests.support.searches import seeds


@seeds(2, 30)
def test_totals_follow_the_timeline_unless_a_question_is_open(seed):
    run_sequence(seed, Counter(), TimelineSequence)


def set_fee(sequence, steps):
    sequence.timeline["prices.fee_per_month"] = steps
    sequence.write("prices.fee_per_month", steps)


@pytest.fixture
def sequence(tmp_path, monkeypatch):
    """A community with a monthly fee, whose first period is invoiced and has ended."""
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    sequence = TimelineSequence(0, tmp_path, Counter())
    set_fee(sequence, {START: 2})
    sequence.import_readings(len(DAYS))
    sequence.close_next_period()
    end_period(sequence.folder, sequence.periods[0])
    sequence.forget_state()
    return sequence


def test_fees_stay_with_a_handover_that_was_left_when_they_are_corrected(sequence):
    sequence.write_rows("flat.holder", {START: 2, DAYS[1]: 5})
    sequence.answer_differences(is_billed=False)
    set_fee(sequence, {START: 2, DAYS[0]: 3})
    sequence.answer_differences(is_billed=True)
    sequence.finish()


def test_a_handover_that_was_left_is_asked_about_as_a_whole_when_its_price_changes(sequence):
    sequence.write_rows("house.holder", {START: 1, DAYS[1]: 4})
    sequence.answer_differences(is_billed=False)
    sequence.write_rows("house.price", sequence.timeline["house.price"] | {DAYS[2]: 30})
    sequence.answer_differences(is_billed=True)
    sequence.finish()


def overwrite_a_price_beside_a_question(sequence):
    set_fee(sequence, {START: 2, DAYS[0]: 3})
    sequence.check_step()
    sequence.undated["prices.shared"] = DAYS[-1]
    sequence.timeline["prices.shared"] = sequence.seen["prices.shared"] | {DAYS[-1]: 25}
    sequence.write("prices.shared", {START: 25})
    sequence.check_step()


def test_a_fee_is_billed_while_a_price_lacks_its_first_day(sequence):
    overwrite_a_price_beside_a_question(sequence)
    sequence.answer_differences(is_billed=True)
    sequence.finish()


def test_a_question_that_hides_another_is_caught(sequence, monkeypatch):
    monkeypatch.setattr("gridpact.community.facts.fees.Fees.depends_on", lambda *_: True)
    with pytest.raises(AssertionError, match="removed an unrelated question"):
        overwrite_a_price_beside_a_question(sequence)


@pytest.mark.parametrize(
    ("name", "fault", "symptom"),
    [
        ("fees.Fees.read", lambda *_: (), "totals differ"),
        ("differences.is_left", lambda *_: False, "has returned"),
    ],
    ids=["fees are not compared", "answers are forgotten"],
)
def test_a_fault_is_caught(sequence, name, fault, symptom, monkeypatch):
    monkeypatch.setattr(f"gridpact.community.facts.{name}", fault)

    def leave_a_fee():
        set_fee(sequence, {START: 2, DAYS[0]: 3})
        sequence.check_step()
        sequence.answer_differences(is_billed=False)
        sequence.check_step()

    with pytest.raises(AssertionError, match=symptom):
        leave_a_fee()
