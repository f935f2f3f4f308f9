"""Offers, acceptances, price changes and endings, with the amounts that they lead to."""

from datetime import date

import pytest
from tests.support.community_folder import FIRST, bill
from tests.support.contract_market import (
    HOURLY_KWH,
    SIGNED,
    TABLE,
    act,
    import_days,
    new_market,
    person,
    sign_contract,
)

from gridpact.community.actions.contracts import steps as actions
from gridpact.community.contracts.listing import list_contract_rows
from gridpact.community.contracts.records import find_contract
from gridpact.community.ledger_days import member_day
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.directory import read_people
from gridpact.community.readings.staleness import find_stale_days
from gridpact.core.errors import InputError
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.supply.bills import seller_bill

CENT = 10**7


@pytest.fixture
def office(tmp_path):
    return new_market(tmp_path)


def billed_cents(office, buyer):
    name = seller_bill("2026-11", person(office, "Rosa").id)
    return -bill(office, person(office, buyer).id, name).total_nano / CENT


def offer(office, percent, **terms):
    terms = {"first_day": FIRST, "price_micro_per_kwh": 100_000} | terms
    return act(actions.offer, office, "Rosa", share_ppm=percent * 10_000, **terms)


def rejection(action, *arguments, **options):
    with pytest.raises(InputError) as caught:
        action(*arguments, **options)
    (problem,) = caught.value.problems
    return f"{problem.where}: {problem.message}"


def test_each_buyer_pays_for_the_smaller_of_its_share_and_its_consumption(office):
    sign_contract(office, "Ada", 50, 10)  # 2 kWh offered, 1 used
    sign_contract(office, "Ben", 25, 12)  # 1 kWh offered, 2 needed
    sign_contract(office, "Cyd", 25, 0)
    import_days(office, count=2)
    assert [billed_cents(office, name) for name in ("Ada", "Ben", "Cyd")] == [160, 192, 0]
    rosa = person(office, "Rosa").id
    assert office.value(account_key(rosa), Account).available_nano == 352 * CENT
    assert member_day(office, rosa, FIRST).points[0].sold_wh == 8 * 2500


def test_a_member_without_a_contract_needs_no_readings(office):
    sign_contract(office, "Ada", 50, 10)
    assert import_days(office, count=1, hourly_kwh={"Rosa": 4, "Ada": 1}) == [FIRST]
    sign_contract(office, "Ben", 25, 12, today=date(2026, 11, 2))
    assert find_stale_days(office, read_people(office.folder)) == {FIRST: ["Ben"]}
    import_days(office, count=1, hourly_kwh={"Ben": HOURLY_KWH["Ben"]})
    assert billed_cents(office, "Ben") == 96


def test_a_price_change_and_an_ending_apply_after_the_notice_period(office):
    contract = sign_contract(office, "Ada", 50, 10, notice_days=12)
    changed = act(actions.change_price, office, "Rosa", contract.id, price_micro_per_kwh=50_000)
    assert changed.price_changes[0].first_day == "2026-11-02"
    ended = act(actions.end, office, "Ada", contract.id, today=date(2026, 10, 22))
    assert ended.last_day == "2026-11-03"
    import_days(office, count=4)
    assert billed_cents(office, "Ada") == 8 * (10 + 5 + 5)


def test_changes_within_the_notice_period_are_rejected(office):
    contract = sign_contract(office, "Ada", 50, 10)
    before = dict(office.entries)
    day = date(2026, 11, 18)
    assert "19" in rejection(act, actions.end, office, "Rosa", contract.id, last_day=day)
    options = {"price_micro_per_kwh": 10_000, "first_day": date(2026, 11, 19)}
    assert "20" in rejection(act, actions.change_price, office, "Rosa", contract.id, **options)
    assert "not the seller" in rejection(
        act, actions.change_price, office, "Ada", contract.id, **options
    )
    assert "not a party" in rejection(act, actions.end, office, "Ben", contract.id)
    assert office.entries == before


def test_only_the_buyer_can_leave_just_before_a_price_increase(office):
    contract = sign_contract(office, "Ada", 50, 10)
    act(actions.change_price, office, "Rosa", contract.id, price_micro_per_kwh=200_000)
    options = {"today": date(2026, 11, 20), "last_day": date(2026, 11, 20)}
    assert "notice" in rejection(act, actions.end, office, "Rosa", contract.id, **options)
    assert act(actions.end, office, "Ada", contract.id, **options).last_day == "2026-11-20"


def test_a_wrong_price_is_corrected_by_the_steps_that_the_rejection_names(office):
    contract = sign_contract(office, "Ada", 100, 1.1)
    import_days(office, count=1)
    today = date(2026, 11, 3)
    options = {"today": today, "price_micro_per_kwh": 110_000, "first_day": FIRST}
    text = rejection(act, actions.change_price, office, "Rosa", contract.id, **options)
    assert "end the contract by agreement on the day before" in text
    ending = {"today": today, "last_day": date(2026, 10, 31), "by_agreement": True}
    for name in ("Ada", "Rosa"):
        act(actions.end, office, name, contract.id, **ending)
    sign_contract(office, "Ada", 100, 11, today=today)
    assert billed_cents(office, "Ada") == 88
    rows = list_contract_rows(office, read_people(office.folder), today)
    assert [row.is_cancelled for row in rows] == [True, False]


def test_part_of_a_name_is_not_accepted_but_leads_to_the_member(tmp_path):
    office = new_market(tmp_path, TABLE.replace("Rosa", "Hofgut Rosa Steiner GmbH"))
    assert "did you mean 'Hofgut Rosa Steiner GmbH'" in rejection(person, office, "hofgut")


def test_an_objection_is_honoured_by_a_fixed_term_contract_at_the_old_price(office):
    """The steps of the guide for Austria, taken only after the increase has begun."""
    contract = sign_contract(office, "Ada", 100, 10)
    act(actions.change_price, office, "Rosa", contract.id, price_micro_per_kwh=200_000)
    import_days(office, date(2026, 11, 20), count=2)
    assert billed_cents(office, "Ada") == 80 + 160
    today, eve = date(2026, 11, 22), date(2026, 11, 20)
    for name in ("Ada", "Rosa"):
        act(actions.end, office, name, contract.id, today=today, last_day=eve, by_agreement=True)
    days = {"first_day": date(2026, 11, 21), "last_day": date(2027, 2, 28)}
    sign_contract(office, "Ada", 100, 10, today=today, **days)
    assert billed_cents(office, "Ada") == 80 + 80


def test_an_ending_by_agreement_needs_both_parties_and_settles_past_days_again(office):
    contract = sign_contract(office, "Ada", 50, 10)
    import_days(office, count=3)
    options = {"today": date(2026, 11, 4), "by_agreement": True}
    for _ in range(2):
        act(actions.end, office, "Ada", contract.id, last_day=FIRST, **options)
    assert billed_cents(office, "Ada") == 240
    ended = act(actions.end, office, "Rosa", contract.id, **options)
    assert (ended.last_day, len(ended.endings), ended.end_request) == ("2026-11-01", 2, None)
    assert billed_cents(office, "Ada") == 80


@pytest.mark.parametrize(
    ("last", "signed", "has_ended"),
    [(5, 18, True), (5, 19, False), (25, 25, True), (25, 26, False)],
)
def test_a_request_to_end_lapses(office, last, signed, has_ended):
    contract = sign_contract(office, "Ada", 50, 10)
    options = {"last_day": date(2026, 11, last), "by_agreement": True}
    act(actions.end, office, "Rosa", contract.id, today=date(2026, 11, 4), **options)
    after = act(actions.end, office, "Ada", contract.id, today=date(2026, 11, signed), **options)
    assert bool(after.endings) == has_ended


def test_an_ending_settles_the_days_that_waited_for_its_buyer(office):
    sign_contract(office, "Ada", 50, 10)
    contract = sign_contract(office, "Ben", 25, 12)
    assert import_days(office, count=1, hourly_kwh={"Rosa": 4, "Ada": 1}) == []
    options = {"today": date(2026, 11, 4), "last_day": date(2026, 10, 31), "by_agreement": True}
    for name in ("Rosa", "Ben"):
        act(actions.end, office, name, contract.id, **options)
    assert billed_cents(office, "Ada") == 80


def test_offers_and_contracts_together_never_exceed_the_plant(office):
    sign_contract(office, "Ada", 60, 10, last_day=date(2026, 11, 30))
    open_offer = offer(office, 30)
    assert "only 10 %" in rejection(offer, office, 11)
    offer(office, 70, first_day=date(2026, 12, 1))
    act(actions.withdraw, office, "Rosa", open_offer.id)
    assert offer(office, 30).number == 4
    assert len(list_contracts(office)) == 3


def test_an_offer_to_anybody_goes_to_the_first_buyer_and_starts_after_that_day(office):
    contract_id = offer(office, 30).id
    late = date(2026, 11, 10)
    assert "too early" in rejection(
        act, actions.accept, office, "Ada", contract_id, today=late, first_day=FIRST
    )
    act(actions.accept, office, "Ada", contract_id, today=late)
    assert "not open" in rejection(act, actions.accept, office, "Ben", contract_id, today=late)
    contract = find_contract(office, contract_id)
    assert (contract.buyer, contract.first_day) == (person(office, "Ada").id, "2026-11-11")


@pytest.mark.parametrize(
    ("terms", "field"),
    [
        ({"first_day": SIGNED}, "first_day"),
        ({"last_day": SIGNED}, "last_day"),
        ({"price_micro_per_kwh": 12_000_000}, "price"),
        ({"price_micro_per_kwh": -1}, "price"),
        ({"notice_days": 400}, "notice_days"),
        ({"plant": "AT007"}, "plant"),
    ],
)
def test_a_wrong_term_is_rejected_with_its_field(office, terms, field):
    assert rejection(offer, office, 10, **terms).startswith(f"{field}: ")
    assert not list_contracts(office)
