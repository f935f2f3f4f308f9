"""Two microgrids with their own keys bid through separate meter processes, and get invoices.

The clock is stepped, and it stands still while the meters act, so their speed decides nothing.
"""

from tests.services.test_contract_meters import hand_over_keys, run_meters
from tests.support.contract_days import DAY, close_day, found_market, list_accepted, to_cents
from tests.support.node_runs import wait_until
from tests.support.solver_days import compute_microgrid_line, promise_sun, read_schedule
from tests.support.trading_community import day

from gridpact.ledger.rules.transactions import Kind


def test_meters_bid_slot_after_slot_and_read_their_schedules(tmp_path):
    folder = found_market(tmp_path, "microgrid")
    promise_sun(folder)
    port = hand_over_keys(folder)

    def wait_for_bids(count):
        wait_until(
            lambda: all(len(list_accepted(folder, Kind.BID, m)) == count for m in ("m1", "m2"))
        )

    with run_meters(folder, port, f"{day(DAY)}T10:00", "m1", "m2"):
        wait_for_bids(1)
    with run_meters(folder, port, f"{day(DAY)}T11:00", "m1", "m2"):
        wait_for_bids(2)
        schedule = read_schedule("meter", "schedule", tmp_path / "m1" / "meter.toml")
    first_bid = list_accepted(folder, Kind.BID, "m1")[0][1].bid
    assert schedule == [(11, 12, "buy", first_bid.load_wh[0])]
    # In the six other hours of sunshine, Ada gets half of 600 Wh at the middle of the band.
    shared = (6 * 300, to_cents(6 * 300 * 175_000))
    assert close_day(folder) == [compute_microgrid_line(folder, (11, 12)), shared]
