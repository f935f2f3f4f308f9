"""Submitting readings and orders over HTTP to a real ledger."""

import asyncio

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import MARKET, SLOT, TARIFF
from tests.support.market_server import DEVICE, OWNER, serving

from gridpact.apps.client.server import Server, ServerError
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter.orders import OrderProposal, StandingLimits, choose_order, place_orders
from gridpact.apps.meter.prices import fetch_market_prices
from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.signed_readings import submit_readings
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.store import MeterStore
from gridpact.core.errors import InputError
from gridpact.core.model import Phase, Quality, Side, SlotOrders, Verdict
from gridpact.ledger.rules.keys import position_key
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.agents.history import Direction, SlotEnergy

IMPORT = Register(Direction.IMPORT, "1.8.0")


@pytest.fixture
def store(tmp_path):
    """Four slots of 100, 200, 300 and 400 Wh."""
    store = MeterStore(tmp_path / "meter.sqlite", Limits(900, 100_000))
    for number, kwh in enumerate((5, 5.1, 5.3, 5.6, 6)):
        store.take((SLOT + number * 900) * 1000, {IMPORT: round(kwh * 10**6)})
    yield store
    store.close()


def with_server(server, party, act):
    """Return the result of `act(client, signer)`, with a signer for a party of the ledger."""

    async def connect():
        async with Server(server.address) as client:
            key = SigningKey(server.bench.keys.pair(party)[1][:32])
            return await act(client, Signer(party, key, await client.market()))

    return asyncio.run(connect())


def submit(server, store, party=DEVICE):
    return with_server(
        server, party, lambda client, signer: submit_readings(store, client, signer, OWNER)
    )


def test_submitted_readings_reach_the_ledger(store):
    with serving(delivered=4) as server:
        result = submit(server, store)
        assert ([outcome for _, outcome in result.outcomes], result.rejection) == (
            ["sent"] * 4,
            None,
        )
        measured = int(Quality.MEASURED)
        assert server.readings() == {n: (1, measured, 100 * n + 100, 0) for n in range(4)}
        assert submit(server, store).outcomes == []


def test_reading_is_resent_after_a_lost_response_and_counts_once(store):
    with serving(delivered=4) as server:
        server.lose = 1
        with pytest.raises(ServerError, match="does not respond"):
            submit(server, store)
        assert len(store.waiting(9)) == 4
        assert [outcome for _, outcome in submit(server, store).outcomes] == ["sent"] * 4
        assert server.told == [Verdict.ACCEPTED] * 4 + [Verdict.VERSION_STALE] * 4


def test_reading_of_an_undelivered_slot_stays_pending(store):
    with serving(delivered=2) as server:
        result = submit(server, store)
        assert (len(result.outcomes), result.rejection) == (2, Verdict.NOT_DELIVERED)
        server.bench.walk(Phase.DELIVERED, first_s=SLOT + 1800, slots=2)
        server.bench.wallet.resume(DEVICE, 4)
        assert len(submit(server, store).outcomes) == 2
        assert len(server.readings()) == 4


def test_readings_stay_pending_while_the_server_is_unavailable(store):
    with serving(delivered=4) as server:
        server.away = True
        with pytest.raises(ServerError, match=r"returned status 503: server: starts; try again$"):
            submit(server, store)
        assert len(store.waiting(9)) == 4


def test_unregistered_key_is_reported(store):
    with serving(delivered=4) as server:
        server.bench.use_key(DEVICE, "mallory")
        with pytest.raises(InputError, match="a different key for ann"):
            submit(server, store)
        assert server.told == []


def test_slot_without_sharing_has_no_market_price(store):
    with serving(delivered=4) as server:
        starts = [SLOT]
        fetch = lambda client, signer: fetch_market_prices(client, signer.market, starts)  # noqa: E731
        assert with_server(server, DEVICE, fetch) == []


LIMITS = StandingLimits("ann.key", sell_above=12, buy_below=50)


@pytest.mark.parametrize(
    ("import_wh", "export_wh", "limits", "expected"),
    [
        (100, 600, LIMITS, OrderProposal(Side.OFFER, 120_000, 500)),
        (
            600,
            100,
            LIMITS,
            OrderProposal(Side.BID, 280_000, 500),
        ),  # retail price minus the fee
        (100, 600, StandingLimits("k", sell_above=2), OrderProposal(Side.OFFER, 80_000, 500)),
        (100, 600, StandingLimits("k", sell_above=29), None),
        (600, 100, StandingLimits("k", buy_below=7), None),
        (600, 100, StandingLimits("k", sell_above=12), None),
        (100, 100, LIMITS, None),
    ],
)
def test_orders_respect_the_price_limits(import_wh, export_wh, limits, expected):
    slot = SlotEnergy(0, import_wh, export_wh, Quality.ESTIMATED)
    assert choose_order(limits, slot, TARIFF) == expected


def test_each_open_slot_gets_one_order(store):
    """This also holds if a response is lost or a slot opens later."""
    expected = [SlotEnergy(SLOT + n * 900, 0, 500, Quality.ESTIMATED) for n in range(10)]

    def order(client, signer):
        return place_orders(store, client, signer, LIMITS, expected, SLOT * 1000)

    with serving(slots=3, delivered=1) as server:
        server.lose = 1
        with pytest.raises(ServerError):
            with_server(server, OWNER, order)
        assert with_server(server, OWNER, order) == []
        server.bench.open(first_s=SLOT + 2700)
        assert with_server(server, OWNER, order) == [Verdict.ACCEPTED]
        for number in (1, 2, 3):
            key = position_key("orders", OWNER, MARKET, SLOT + number * 900)
            (result,) = server.bench.value(key, SlotOrders).orders
            assert (result.side, result.price_micro_per_kwh, result.energy_wh) == (2, 120_000, 500)


def test_forecast_with_more_slots_than_one_request_allows_is_ordered(store):
    """With one-minute slots, a day's forecast has 1,440 of them."""
    expected = [SlotEnergy(SLOT + n * 900, 0, 500, Quality.ESTIMATED) for n in range(-938, 502)]

    def order(client, signer):
        return place_orders(store, client, signer, LIMITS, expected, SLOT * 1000)

    with serving(slots=3) as server:
        assert with_server(server, OWNER, order) == [Verdict.ACCEPTED] * 3


def test_transactions_are_split_into_requests_that_the_server_accepts():
    def send(client, _):
        return client.submit([(b"invalid", b"")] * 501)

    with serving() as server:
        assert len(with_server(server, OWNER, send)) == len(server.told) == 501


@pytest.mark.parametrize(("start_s", "pending"), [(None, 0), (SLOT, 2), (SLOT + 2700, 1)])
def test_readings_wait_for_slots_that_a_real_market_has_not_opened(store, start_s, pending):
    def send(client, signer):
        signer.market = replace(signer.market, start_s=start_s)
        return submit_readings(store, client, signer, OWNER)

    with serving(slots=2, delivered=2) as server:
        with_server(server, DEVICE, send)
        assert store.count_waiting() == pending


def test_readings_from_before_a_meters_service_do_not_block_later_ones(store):
    with serving(delivered=4) as server:
        server.bench.join("bob")
        server.bench.open(first_s=SLOT + 8 * 900)  # the barrier that registers the meter
        bobs = lambda client, signer: submit_readings(store, client, signer, "bob")  # noqa: E731
        assert with_server(server, DEVICE, bobs).rejection == Verdict.METER_FOREIGN
        assert store.count_waiting() == 4  # A wrong owner in the device file loses nothing.
        with_server(server, "bob.meter", bobs)
        assert [slot.outcome for slot in store.since(0)] == ["not traded"] * 4
