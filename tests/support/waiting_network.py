"""The folders of four validators whose market has traded for weeks without readings.

One process trades with the real duties and agents, on a clock that jumps, and each validator gets a
copy of its ledger. These blocks have no commit proofs, and are in no consensus log.
"""

import shutil
from datetime import UTC, date, datetime, timedelta
from unittest.mock import patch

from tests.support.clock import freeze_clock, restore_clock
from tests.support.node_runs import advance
from tests.support.trading_community import admit, run

from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, LEDGER
from gridpact.community.trading.validators import locate_local_validators
from gridpact.lab.benches.market_life import generate_members, generate_readings
from gridpact.node.client import submission
from gridpact.node.engine.embedded import EmbeddedEngine
from gridpact.node.membership.settings import NODE
from gridpact.node.signer.keyfile import unlock_with
from gridpact.operations.view import read_ledger

ENGINE = "pbft"
WITNESS = "validator-3"
END = date(2026, 5, 1)
"""The day after the last one in the month's file."""
OPENING_S = int(datetime(2026, 5, 4, 12, tzinfo=UTC).timestamp())
"""The time at which the next day opens."""
ARRIVAL_S = OPENING_S - 90 * 60
"""The time from which the validators run. All days of the file can become final by then."""


def list_homes(parent):
    """Return the validators' folders by name, the office's first."""
    partners = sorted(locate_local_validators(parent / "office").iterdir())
    return {home.name: home for home in (parent / "office", *partners)}


def compute_wall_s(rehearsal, market_s):
    """Return the middle of a market second on the wall clock."""
    return rehearsal.wall_start_s + (market_s + 0.5 - rehearsal.start_s) / rehearsal.speed


def build_network(parent, members, days, speed):
    """Found an auction with default terms, trade until `ARRIVAL_S`, and write `month.csv`."""
    office = parent / "office"
    first = END - timedelta(days)
    history = generate_readings(members, first - timedelta(9), first - timedelta(2))
    (parent / "history.csv").write_text("".join(history))
    (parent / "month.csv").write_text("".join(generate_readings(members, first, END)))
    options = ["--name", "Village", "--language", "en", "--unsealed", "--market", "auction"]
    options += ["--start", first, "--time-zone", "UTC", "--rehearsal", speed]
    options += ["--local-validators", 4, "--engine", ENGINE, "--witness", WITNESS]
    run("community", "init", office, *options)
    with read_ledger(office / LEDGER) as view:
        rehearsal = view.genesis.rehearsal

    def set_market_time(market_s):
        freeze_clock(compute_wall_s(rehearsal, market_s))

    settings = (office / NODE).rename(parent / NODE)
    with (
        restore_clock(),
        patch.object(EmbeddedEngine, "name", ENGINE),
        patch.object(submission, "stored_engine", return_value=submission.EMBEDDED),
    ):
        set_market_time(rehearsal.start_s)
        admit(office, "".join(generate_members(members)))
        run("community", "import", office, parent / "history.csv")
        agents = office_agents(office, unlock_with(office / KEY))
        assert advance(office, ARRIVAL_S, agents, set_wall=set_market_time) == []
    settings.rename(office / NODE)
    for home in locate_local_validators(office).iterdir():
        shutil.copytree(office / LEDGER, home / LEDGER)
