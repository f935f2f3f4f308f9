"""The transaction of a member's own prices, with its golden cases."""

from msgspec.structs import replace
from tests.support.ledger_harness import AUDITOR, LENGTH_S, MARKET, SLOT

from gridpact.ledger.days.own_tariffs import AllocatedSlots
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.own_prices import OwnPriceDay, OwnPriceRun, OwnPrices, SetOwnPrices
from gridpact.ledger.rules.time_of_day import LocalClock, TimeOfDay, Window

UTC_CLOCK = LocalClock(0, ())
EVERY_DAY = (tuple(range(7)), tuple(range(1, 13)))
"""The weekdays and months of a window."""
EVENING = Window(17 * 3_600, 21 * 3_600, *EVERY_DAY, 410_000, None, None)
RUN = OwnPriceRun(SLOT, SLOT + LENGTH_S, 190_000, None)
PRICES = OwnPrices(190_000, None, TimeOfDay(UTC_CLOCK, (EVENING,)), ())
OWN_PRICE_BODIES = {Kind.OWN_PRICES: (SetOwnPrices(MARKET), PRICES)}
OWN_PRICE_VALUES = (replace(PRICES, series=(RUN,)), OwnPriceDay([RUN]), AllocatedSlots([SLOT]))


def send_own_prices(bench, member, retail=None, feed_in=None, windows=(), series=()):
    """Record a member's own prices, whose windows are in UTC."""
    time_of_day = TimeOfDay(UTC_CLOCK, tuple(windows)) if windows else None
    prices = OwnPrices(retail, feed_in, time_of_day, tuple(series))
    bench.accept(bench.write(member, Kind.OWN_PRICES, SetOwnPrices(MARKET), prices))


def list_rows(make, odd):
    body = SetOwnPrices(MARKET)
    with_fee = replace(EVENING, network_fee_micro_per_kwh=0)
    wrong = replace(PRICES, time_of_day=TimeOfDay(UTC_CLOCK, (with_fee,)))
    return [
        make("odd payload, no member", AUDITOR, body, odd),
        make("no member, no market", AUDITOR, SetOwnPrices("lv9"), PRICES),
        make("no market, a fee", "ann", SetOwnPrices("lv9"), wrong),
        make("a window with a fee", "ann", body, wrong),
        make("", "ann", body, PRICES),
    ]
