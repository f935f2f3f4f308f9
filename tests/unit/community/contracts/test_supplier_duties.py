"""The warnings about a supplier's duties."""

from copy import copy
from dataclasses import replace
from datetime import date

import pytest
from msgspec import structs
from tests.support.clock import move_clock
from tests.support.contract_market import import_days, new_market, person, sign_contract

from gridpact.community.contracts.supplier_duties import LIMITS, list_duty_warnings


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    return new_market(tmp_path_factory.mktemp("duties"))


def warn(office, law, plant_w, is_household=True, name="Rosa"):
    office, seller = copy(office), person(office, name)
    contracts = structs.replace(office.settings.contracts, law=law)
    office.settings = structs.replace(office.settings, contracts=contracts)
    member = replace(seller.member, plant_w=plant_w, is_household=is_household)
    return " ".join(map(str, list_duty_warnings(office, structs.replace(seller, member=member))))


@pytest.mark.parametrize(
    ("law", "plant_w", "is_household", "expected"),
    [
        ("at", 30_000, True, ""),
        ("at", 30_001, True, "30.001 kW. Above 30 kW"),
        ("at", 100_000, False, ""),
        ("at", 100_001, False, "Above 100 kW"),
        ("at", 0, True, "is unknown"),
        ("de-42c", 30_000, True, ""),
        ("de-42c", 31_000, True, "§§ 5 and 40 to 42 EnWG"),
        ("de-42c", 5_000, False, "at any plant size"),
        ("de-42b", 500_000, False, ""),
    ],
)
def test_the_limit_depends_on_the_law_and_the_seller(office, law, plant_w, is_household, expected):
    warning = warn(office, law, plant_w, is_household)
    assert expected in warning
    assert bool(warning) == bool(expected)


def test_a_consumer_is_not_warned(office):
    assert not warn(office, "at", 0, name="Ada")


def test_a_new_limit_applies_from_its_first_day(office, monkeypatch):
    later = LIMITS["at"][0]._replace(first_day=date(2030, 1, 1), household_w=50_000)
    monkeypatch.setitem(LIMITS, "at", [*LIMITS["at"], later])
    for today, is_warned in ((date(2029, 12, 31), True), (date(2030, 1, 1), False)):
        move_clock(today)
        assert bool(warn(office, "at", 40_000)) == is_warned


def test_the_metered_peak_exposes_a_missing_or_wrong_size(tmp_path, monkeypatch):
    monkeypatch.setitem(LIMITS, "at", [LIMITS["at"][0]._replace(household_w=3_999)])
    office = new_market(tmp_path)
    sign_contract(office, "Ada", 50, 10)
    import_days(office, count=2)
    for plant_w in (0, 3_000):
        assert "has fed in 4 kW" in warn(office, "at", plant_w)
