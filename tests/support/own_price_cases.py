"""The transaction of a member's own prices, with its golden cases."""

from msgspec.structs import replace
from tests.support.ledger_harness import AUDITOR, DAY, LENGTH_S, MARKET, SLOT
from tests.support.real_market import RealBench
from tests.support.timetables import TERMS

from gridpact.ledger.days.corrections import divide_day
from gridpact.ledger.days.intervals import DayReadings
from gridpact.ledger.days.own_tariffs import AllocatedSlots
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.own_prices import OwnPriceDay, OwnPriceRun, OwnPrices, SetOwnPrices
from gridpact.ledger.rules.time_of_day import LocalClock, TimeOfDay, Window

UTC_CLOCK = LocalClock(0, ())
EVERY_DAY = (tuple(range(7)), tuple(range(1, 13)))
"""The weekdays and months of a window."""
EVENING = Window(17 * 3_600, 21 * 3_600, *EVERY_DAY, 410_000, None, None)
RUN = OwnPriceRun(SLOT, SLOT + LENGTH_S, 190_000, None)
PRICES = OwnPrices(190_000, None, TimeOfDay(UTC_CLOCK, (EVENING,)), (), 0)
OWN_PRICE_BODIES = {Kind.OWN_PRICES: (SetOwnPrices(MARKET), PRICES)}
OWN_PRICE_VALUES = (replace(PRICES, series=(RUN,)), OwnPriceDay([RUN]), AllocatedSlots([SLOT]))


def send_own_prices(bench, member, retail=None, feed_in=None, windows=(), series=()):
    """Record a member's own prices, whose windows are in UTC."""
    time_of_day = TimeOfDay(UTC_CLOCK, tuple(windows)) if windows else None
    prices = OwnPrices(retail, feed_in, time_of_day, tuple(series), 0)
    bench.accept(bench.write(member, Kind.OWN_PRICES, SetOwnPrices(MARKET), prices))


class OwnPriceBench(RealBench):
    """A real market whose members record their own prices before its day opens."""

    def __init__(self, *members, prices, binds=1, **options):
        """`prices` has the further arguments of `send_own_prices`, by member."""
        self.prices = prices
        super().__init__(*members, region=TERMS.extend(binds_own_prices=binds).region, **options)

    def open(self, **options):
        for member, arguments in self.prices.items():
            send_own_prices(self, member, *arguments)
        super().open(**options)

    def divide(self):
        """Return the day's energy and money by member and slot, as settled and as corrected."""
        prices = self.value(day_prices_key(MARKET, DAY), DayPrices)
        return divide_day(self.view, self.market, DayReadings.read(self.view, MARKET, prices))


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
