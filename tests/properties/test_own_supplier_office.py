"""From the prices that members enter to their bills: default agents lose in no slot."""

from fractions import Fraction
from random import Random

from tests.support.node_runs import HOUR_S, at, count_verdicts
from tests.support.searches import cases
from tests.support.sepa_office import configure
from tests.support.trading_community import day, found, run

from gridpact.community.office import LEDGER, MARKET
from gridpact.core.model import Verdict
from gridpact.core.registry import BUILT_IN_ORDER_BOOKS
from gridpact.core.units import MICRO_PER_CENT
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.corrections import divide_day
from gridpact.ledger.days.intervals import DayReadings
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import MemberDay, member_day_key
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.memory_state import PlainState
from gridpact.markets.blocks.agents.member import list_schedule
from gridpact.operations.view import read_ledger

DAY, SUNNY = day(30), range(8, 16)
POINTS = {f"m{number}": f"AT{number:031}" for number in range(1, 8)}
SELLERS = ("m1", "m2", "m3")
TABLE = "Name;Zählpunkt;Richtung;Anlage (kWp)\n" + "".join(
    f"Home {member};{point};{'Erzeugung;5' if member in SELLERS else 'Verbrauch;'}\n"
    for member, point in POINTS.items()
)
MARKETS = (*BUILT_IN_ORDER_BOOKS, "microgrid", "bilateral", "requests", "blocks")
IN_CI = [("auction", 0), ("microgrid", 0), ("bilateral", 0), ("requests", 0), ("blocks", 0)]


def draw_window(rng):
    """Return some sunny hours, and their notation."""
    first, end = sorted(rng.sample(range(8, 17), 2))
    return range(first, end), f"{first:02}:00-{end:02}:00"


def enter_prices(rng, folder):
    """Enter a price and a window for all members but one; return their cents by hour."""
    prices = {}
    for member in rng.sample(sorted(POINTS), len(POINTS) - 1):
        option, cents = (
            ("--feed-in", range(4, 24)) if member in SELLERS else ("--retail", range(18, 44))
        )
        usual, special = rng.sample(cents, 2)
        hours, window = draw_window(rng)
        options = option, usual, f"{option}-windows", f"{window} {special}"
        run("community", "supplier", folder, member, *options)
        prices[member] = [special if hour in hours else usual for hour in range(24)]
    return prices


def import_readings(rng, folder, known_kwh=()):
    """Import random readings, except for the given ones by member and hour."""
    rows = [";".join(["Zeit", *POINTS.values()])]
    for hour in range(24):
        drawn = {m: rng.random() * (2 * (hour in SUNNY) if m in SELLERS else 1) for m in POINTS}
        kwh = (dict(known_kwh).get((member, hour), value) for member, value in drawn.items())
        cells = (f"{value:.3f}".replace(".", ",") for value in kwh)
        rows.append(";".join([f"{DAY:%d.%m.%Y} {hour:02}:00", *cells]))
    path = folder.parent / f"{rng.random()}.csv"
    path.write_text("\n".join(rows) + "\n", encoding="utf-8")
    run("community", "import", folder, path)


def read_day(folder):
    """Return the members' slots by the latest readings, and the lines that are billed."""
    state = PlainState(LEAVES.values())
    with read_ledger(folder / LEDGER) as view:
        market = view.genesis.markets[0]
        for key in (key for name in LEAVES for key in view.keys(f"{name}/")):
            state.put(key, Entry(view.value(key), b"", 0, b""))
    draft = state.draft(0)
    prices = draft.require(day_prices_key(MARKET, str(DAY)), DayPrices)
    shares = divide_day(draft, market, DayReadings.read(draft, MARKET, prices)).corrected
    billed = {m: draft.get(member_day_key(m, MARKET, str(DAY)), MemberDay) for m in POINTS}
    return shares, billed


def check_slots(shares, prices, vat_factor, *, has_transfers):
    """Compare each purchase and sale with the entered price, or else with the market's."""
    for member, own in shares.items():
        for hour, (tariff, _, bought, sold) in enumerate(own):
            retail, feed_in = tariff.retail_micro_per_kwh, tariff.feed_in_micro_per_kwh
            if member in prices:
                feed_in = prices[member][hour] * MICRO_PER_CENT
                retail = feed_in / vat_factor
            highest = retail - tariff.network_fee_micro_per_kwh
            assert -bought.shared_nano <= bought.shared_wh * highest, (member, hour)
            assert sold.shared_nano >= sold.shared_wh * feed_in, (member, hour)
            if not has_transfers:
                assert -bought.traded_nano <= bought.traded_wh * highest, (member, hour)
                assert sold.traded_nano >= sold.traded_wh * feed_in, (member, hour)


@cases(("market", "seed"), IN_CI, [(market, seed) for market in MARKETS for seed in (1, 2, 3)])
def test_default_agents_lose_in_no_slot_against_their_own_supplier(tmp_path, market, seed):
    rng = Random(f"{market} {seed}")
    window = f"{draw_window(rng)[1]} retail={rng.randint(28, 42)} network_fee={rng.randint(1, 8)}"
    terms = ("--term", "wait=2h", "--term", f"time_of_day={window}")
    office = found(tmp_path, market, "--start", DAY, *terms, table=TABLE)
    has_vat = rng.random() < 0.7
    folder = configure(office, vat='"standard"' if has_vat else '"small_business"').folder
    prices = enter_prices(rng, folder)
    run("community", "advance", folder, "2026-12-01")
    import_readings(rng, folder)
    run("community", "advance", folder, "2026-12-01T04:00")
    vat_factor = Fraction(120 if has_vat else 100, 100)
    first, _ = read_day(folder)
    check_slots(first, prices, vat_factor, has_transfers=market == "microgrid")
    import_readings(rng, folder)
    accept = ["--accept", "retail_without_vat"] if has_vat else []
    run("community", "close", folder, "2026-11", *accept)
    corrected, billed = read_day(folder)
    check_slots(corrected, prices, vat_factor, has_transfers=market == "microgrid")
    assert corrected != first
    assert any(slot.bought.total_wh for own in corrected.values() for slot in own)
    for member, own in corrected.items():
        parts = ".traded", ".transfer", ".shared"
        energy = (line for line in billed[member].lines if line.reference.endswith(parts))
        sides = (side for slot in own for side in (slot.bought, slot.sold))
        total_nano = sum(side.traded_nano + side.shared_nano for side in sides)
        assert sum(line.amount_nano for line in energy) == total_nano
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}


# With seed 4, no seller offers below a block's limit for a whole run, so there is nothing to check.
@cases("seed", [0], [1, 2, 3, 5, 6, 7, 8])
def test_a_block_beats_the_supplier_over_its_run_and_makes_nobody_else_lose(tmp_path, seed):
    rng = Random(seed)
    folder = found(tmp_path, "blocks", "--start", DAY, "--term", "wait=2h", table=TABLE).folder
    prices = enter_prices(rng, folder)
    buyers = [member for member in prices if member not in SELLERS]
    for member in buyers:
        block = f"power_kw=0.2, minutes={60 * rng.randint(2, 5)}, start='07:00', end='17:00'"
        run("community", "instruct", folder, member, "--set", f"blocks=[{{{block}}}]")
    run("community", "advance", folder, DAY)
    with read_ledger(folder / LEDGER) as view:
        runs = {
            member: range((item.start_s - at(30)) // HOUR_S, (item.end_s - at(30)) // HOUR_S)
            for member in buyers
            for item in list_schedule(view, view.genesis.markets[0], member)
            if item.action == "run load"
        }
    assert runs
    run("community", "advance", folder, "2026-12-01")
    import_readings(rng, folder, {(m, hour): 0.2 for m, hours in runs.items() for hour in hours})
    run("community", "advance", folder, "2026-12-01T04:00")
    shares, _ = read_day(folder)
    others = {member: slots for member, slots in shares.items() if member not in runs}
    check_slots(others, prices, 1, has_transfers=False)
    for member, hours in runs.items():
        saved_nano = 0
        for hour in hours:
            tariff, _, bought, _ = shares[member][hour]
            highest = prices[member][hour] * MICRO_PER_CENT - tariff.network_fee_micro_per_kwh
            saved_nano += bought.total_wh * highest + bought.traded_nano + bought.shared_nano
        assert any(shares[member][hour].bought.traded_wh for hour in hours)
        assert saved_nano >= 0, member
