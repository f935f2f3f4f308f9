"""A device and a member's standing limits before a real ledger, by HTTP."""

from __future__ import annotations

import asyncio

import pytest
from tests.support.ledger_harness import MARKET, SLOT, TARIFF
from tests.support.market_server import DEVICE, OWNER, serving

from gridpact.apps.meter.client import Server, ServerError
from gridpact.apps.meter.orders import StandingLimits, Wish, place_orders, wish
from gridpact.apps.meter.prices import market_prices
from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.signed_readings import Signer, report
from gridpact.apps.meter.slots import Direction, Register, SlotEnergy
from gridpact.apps.meter.store import Kept
from gridpact.core.errors import InputError
from gridpact.core.model import Phase, Quality, Side, SlotOrders, Verdict
from gridpact.ledger.rules.keys import position_key
from gridpact.node.signer.keyfile import SigningKey

TAKEN = Register(Direction.IMPORT, "1.8.0")


@pytest.fixture
def kept(tmp_path):
    """Four slots of 100, 200, 300 and 400 Wh."""
    kept = Kept(tmp_path / "meter.sqlite", Limits(900, 100_000))
    for number, kwh in enumerate((5, 5.1, 5.3, 5.6, 6)):
        kept.take((SLOT + number * 900) * 1000, {TAKEN: round(kwh * 10**6)})
    yield kept
    kept.close()


def with_server(server, party, act):
    """What `act(server, signer)` returns, signed by a party of the test's ledger."""

    async def go():
        async with Server(server.address) as ours:
            key = SigningKey(server.bench.keys.pair(party)[1][:32])
            return await act(ours, Signer(party, key, await ours.market()))

    return asyncio.run(go())


def reported(server, kept, party=DEVICE):
    return with_server(server, party, lambda ours, signer: report(kept, ours, signer, OWNER))


def test_readings_are_on_the_ledger(kept):
    with serving(delivered=4) as server:
        found = reported(server, kept)
        assert ([outcome for _, outcome in found.answered], found.refused) == (["sent"] * 4, None)
        measured = int(Quality.MEASURED)
        assert server.readings() == {n: (1, measured, 100 * n + 100, 0) for n in range(4)}
        assert reported(server, kept).answered == []


def test_a_lost_answer_is_asked_for_again_and_counts_once(kept):
    with serving(delivered=4) as server:
        server.lose = 1
        with pytest.raises(ServerError, match="does not answer"):
            reported(server, kept)
        assert len(kept.waiting(9)) == 4
        assert [outcome for _, outcome in reported(server, kept).answered] == ["sent"] * 4
        assert server.told == [Verdict.ACCEPTED] * 4 + [Verdict.VERSION_STALE] * 4


def test_a_slot_that_the_market_has_not_ended_waits(kept):
    with serving(delivered=2) as server:
        found = reported(server, kept)
        assert (len(found.answered), found.refused) == (2, Verdict.NOT_DELIVERED)
        server.bench.walk(Phase.DELIVERED, first_s=SLOT + 1800, slots=2)
        server.bench.wallet.resume(DEVICE, 4)
        assert len(reported(server, kept).answered) == 2
        assert len(server.readings()) == 4


def test_a_server_that_starts_keeps_readings_waiting(kept):
    with serving(delivered=4) as server:
        server.away = True
        with pytest.raises(ServerError, match=r"answers 503: .*starts; try again"):
            reported(server, kept)
        assert len(kept.waiting(9)) == 4


def test_a_key_that_the_market_does_not_know_is_named(kept):
    with serving(delivered=4) as server:
        server.bench.use_key(DEVICE, "mallory")
        with pytest.raises(InputError, match="has another key of ann"):
            reported(server, kept)
        assert server.told == []


def test_prices_of_a_slot_that_nobody_shared_are_not_told(kept):
    with serving(delivered=4) as server:
        starts = [SLOT]
        ask = lambda ours, signer: market_prices(ours, signer.market, starts)  # noqa: E731
        assert with_server(server, DEVICE, ask) == []


LIMITS = StandingLimits("ann.key", sell_above=12, buy_below=50)


@pytest.mark.parametrize(
    ("import_wh", "export_wh", "limits", "expected"),
    [
        (100, 600, LIMITS, Wish(Side.OFFER, 120_000, 500)),
        (600, 100, LIMITS, Wish(Side.BID, 280_000, 500)),  # no dearer than the grid, less its fee
        (100, 600, StandingLimits("k", sell_above=2), Wish(Side.OFFER, 80_000, 500)),
        (100, 600, StandingLimits("k", sell_above=29), None),
        (600, 100, StandingLimits("k", buy_below=7), None),
        (600, 100, StandingLimits("k", sell_above=12), None),
        (100, 100, LIMITS, None),
    ],
)
def test_orders_keep_to_the_limits(import_wh, export_wh, limits, expected):
    slot = SlotEnergy(0, import_wh, export_wh, Quality.ESTIMATED)
    assert wish(limits, slot, TARIFF) == expected


def test_each_open_slot_gets_one_order(kept):
    """Also when the answer is lost, and when another slot opens later."""
    expected = [SlotEnergy(SLOT + n * 900, 0, 500, Quality.ESTIMATED) for n in range(10)]

    def order(ours, signer):
        return place_orders(kept, ours, signer, LIMITS, expected, SLOT * 1000)

    with serving(slots=3, delivered=1) as server:
        server.lose = 1
        with pytest.raises(ServerError):
            with_server(server, OWNER, order)
        assert with_server(server, OWNER, order) == []
        server.bench.open(first_s=SLOT + 2700)
        assert with_server(server, OWNER, order) == [Verdict.ACCEPTED]
        for number in (1, 2, 3):
            key = position_key("orders", OWNER, MARKET, SLOT + number * 900)
            (found,) = server.bench.value(key, SlotOrders).orders
            assert (found.side, found.price_micro_per_kwh, found.energy_wh) == (2, 120_000, 500)
