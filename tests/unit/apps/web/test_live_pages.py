"""The pages and the HTTP API of a live simulation."""

import base64
from collections.abc import Iterator

import pytest
from litestar.testing import TestClient
from tests.support.site_client import connect
from tests.unit.simulation.live.stepped_clock import SteppedClock
from tests.unit.simulation.runner.small_day import scenario_in

from gridpact.apps.sites.scenario import live_site
from gridpact.core.codec import decode
from gridpact.core.model import Clock, Party

HOUR_S = 3600


@pytest.fixture
def clocks() -> list[SteppedClock]:
    """Of the market, once it runs."""
    return []


@pytest.fixture
def guest(tmp_path, clocks) -> Iterator[TestClient]:
    """A visitor of a simulation with four homes, at 8:00."""

    def clock_at(start_s: int) -> SteppedClock:
        clocks.append(SteppedClock(start_s))
        return clocks[0]

    site = live_site(tmp_path, scenario_in(tmp_path), clock_at)
    with connect(site) as client:
        client.headers["accept-language"] = "en"
        while client.get("/").status_code == 503 or not clocks:
            pass
        yield client
    site.accounts.close()


def pass_hours(client: TestClient, clocks: list[SteppedClock], hours: int) -> None:
    clock = clocks[0]
    client.blocking_portal.call(clock.go_to, clock.now_s + hours * HOUR_S)


def test_an_unknown_home_is_not_found(guest):
    assert guest.post("/homes/home-9").status_code == 404


def test_the_api_returns_public_entries(guest):
    market = guest.get("/api/market").json()
    assert (market["slot_length_s"], market["currency"]) == (HOUR_S, "EUR")
    keys = {"keys": ["party/home-1.meter", "clock", "party/nobody"]}
    party, clock, nobody = guest.post("/api/ledger/values", json=keys).json()["values"]
    assert decode(Party, base64.b64decode(party)).nonce > 0
    assert decode(Clock, base64.b64decode(clock)).phase > 0
    assert nobody is None


def test_the_api_rejects_private_keys(guest):
    answer = guest.post("/api/ledger/values", json={"keys": ["clock", "bill/home-1/2024-03-09"]})
    assert answer.status_code == 422
    (problem,) = answer.json()["problems"]
    assert problem["where"] == "keys[1]"


def test_malformed_transactions_are_rejected_by_field(guest):
    sent = {"transactions": [{"envelope": base64.b64encode(b"hello").decode()}]}
    (outcome,) = guest.post("/api/ledger/transactions", json=sent).json()["outcomes"]
    assert outcome["verdict"] == "malformed_envelope"
