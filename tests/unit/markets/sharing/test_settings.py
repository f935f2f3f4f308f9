"""Keys of scenario files that communities have, and the rules they mean."""

from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import SCENARIO, write_scenario

from gridpact.core.errors import InputError
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.days.types import Participation, Share
from gridpact.markets.sharing.rules import ALWAYS_S, MIDDLE, SharingKey, SharingRules
from gridpact.markets.sharing.settings import rules_of
from gridpact.simulation.scenario import load_scenario

WITHOUT_AGENTS = SCENARIO.partition("[agents]")[0]


def rules(folder: Path, market: str) -> SharingRules:
    text = f'{WITHOUT_AGENTS}\n[market]\nmechanism = "sharing"\n{market}\n'
    return rules_of(load_scenario(write_scenario(folder, text)))


def test_the_default_is_the_dynamic_key_in_the_middle_of_the_band(tmp_path: Path) -> None:
    assert rules(tmp_path, "") == SharingRules(SharingKey.DYNAMIC, MIDDLE, [], [])


def test_shares_and_participation_name_participants(tmp_path: Path) -> None:
    result = rules(
        tmp_path,
        """
key = "static"
price_micro_per_kwh = 120_000
shares = { home-0 = 62.5, home-2 = 0.0001 }
participation_percent = { home-1 = 40 }
""",
    )
    assert result == SharingRules(
        SharingKey.STATIC,
        120_000,
        [Participation("home-1.meter", 0, ALWAYS_S, 40, QUANTITY_MAX)],
        [
            Share("home-0.meter", "", 0, ALWAYS_S, 625_000),
            Share("home-2.meter", "", 0, ALWAYS_S, 1),
        ],
    )


def test_plants_and_groups_have_tables_of_their_own(tmp_path: Path) -> None:
    result = rules(tmp_path, 'key = "pairs"\n[market.shares.home-1]\nhome-0 = 30')
    assert result.shares == [Share("home-0.meter", "home-1.meter", 0, ALWAYS_S, 300_000)]
    result = rules(tmp_path, 'key = "priority"\npriority = { home-2 = 1 }')
    assert result.participations == [Participation("home-2.meter", 0, ALWAYS_S, 100, 1)]


@pytest.mark.parametrize(
    ("market", "words"),
    [
        ('key = "fair"', 'allowed: "dynamic"'),
        ('key = "static"', "key static needs shares"),
        ("shares = { home-0 = 5 }", "key dynamic does not use shares"),
        ("priority = { home-0 = 5 }", "priorities apply only"),
        ('key = "static"\nshares = { home-0 = 70, home-1 = 40 }', "sum to 1100000 ppm"),
        ('key = "static"\nshares = { home-0 = 101 }', "a number from 0 to 100"),
        ('key = "static"\nshares = { home-9 = 10 }', "home-9 is not a participant"),
        ('key = "pairs"\nshares = { home-0 = 10 }', "is not a table"),
        ("participation_percent = { home-0 = 0 }", "from 1 to 100"),
        ('tie = "time"', "members share metered energy and place no orders"),
        ("price_micro_per_kwh = -1", "a whole number from 0"),
    ],
)
def test_invalid_settings_are_reported(tmp_path: Path, market: str, words: str) -> None:
    with pytest.raises(InputError) as error:
        rules(tmp_path, market)
    assert words in str(error.value)
