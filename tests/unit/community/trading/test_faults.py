"""Clock changes, outages and awkward files, followed from the import to the invoices."""

from datetime import date, datetime
from zoneinfo import ZoneInfo

import pytest
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.node_runs import advance, at, count_verdicts, read_value
from tests.support.trading_community import TABLE, admit, day, day_file, found, run
from tests.support.trading_invoices import find_pdf, list_documents

from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, MARKET
from gridpact.core.model import SlotOrders, Verdict
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.keys import position_key
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.tariffs import compute_day_bounds_s

ZONE = "Europe/Vienna"


def trade(folder, until_s, **options):
    agents = office_agents(folder, unlock(folder / KEY))
    assert advance(folder, until_s, agents, **options) == []


def invoice(folder, period):
    """Close a period, and return the Wh on each member's latest document."""
    run("community", "close", folder, period, "--accept", "market_estimates")
    latest = [list_documents(folder, member)[-1] for member in ("m1", "m2", "m3")]
    assert "fits the check code" in run(
        "verify", find_pdf(folder, latest[0]), "--root", latest[0].check_code
    )
    return [document.energy_wh for document in latest]


@pytest.mark.parametrize(
    ("last_day", "hours", "slot_minutes", "file_minutes"),
    [
        (date(2027, 10, 31), 25, 60, 15),
        (date(2030, 3, 31), 23, 30, 60),
        (date(2027, 10, 31), 25, 15, 60),
        (date(2030, 3, 31), 23, 60, 15),
    ],
)
def test_a_clock_change_is_invoiced_from_files_in_another_interval(
    tmp_path, last_day, hours, slot_minutes, file_minutes
):
    options = ("--start", last_day, "--slot-minutes", slot_minutes, "--term", "wait=2h")
    folder = found(tmp_path, "auction", *options).folder
    start_s, end_s = compute_day_bounds_s(last_day, ZONE)
    assert end_s - start_s == hours * 3600
    # Ada takes 1 kW all day. Ben takes 2 kW from 18:00, and Sun's 2.4 kW end at 20:00, so a shift
    # by an hour changes the sums. The file has local times without an offset, as most do.
    rows = [f"Zeit;{ADA};{SUN};{BEN}"]
    for time_s in range(start_s, end_s, file_minutes * 60):
        local = datetime.fromtimestamp(time_s, ZoneInfo(ZONE))
        powers_kw = (1, 2.4 * (local.hour < 20), 2 * (local.hour >= 18))
        cells = (f"{kw * file_minutes / 60:.3f}".replace(".", ",") for kw in powers_kw)
        rows.append(";".join([f"{local:%d.%m.%Y %H:%M}", *cells]))
    (path := tmp_path / "day.csv").write_text("\n".join(rows) + "\n", "utf-8")
    trade(folder, end_s + 60)
    for slot_s in (start_s, end_s - slot_minutes * 60):
        assert read_value(folder, position_key("orders", "m1", MARKET, slot_s), SlotOrders)
    run("community", "import", folder, path, "--set", "unit=kwh")
    assert "nothing new" in run("community", "import", folder, path)
    advance(folder, end_s + 2 * 3600 + 60)
    ada_wh, sun_wh, ben_wh = invoice(folder, f"{last_day:%Y-%m}")
    assert sun_wh == ada_wh + ben_wh == (hours - 6) * 1000 + 2 * 2400
    assert 2 * 1400 <= ben_wh <= 2 * 2000
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}


def test_an_outage_a_dead_meter_and_a_debt_lose_no_energy(tmp_path):
    folder = found(tmp_path, "auction", "--start", day(28), "--term", "wait=1d").folder
    trade(folder, at(28, 10))
    # The node is down from the first morning until all three days are past their deadline.
    trade(folder, at(32, 2), away_until_s=at(32))
    # Nobody had readings, so all files come late. Ben's meter is dead on the last day.
    files = [day_file(tmp_path, day(number)) for number in (28, 29, 30)]
    rows = files[2].read_text("utf-8").splitlines()
    (partial := tmp_path / "partial.csv").write_text("\n".join(r.rpartition(";")[0] for r in rows))
    assert "Ben Kern" in run("community", "import", folder, *files[:2], partial)
    assert invoice(folder, "2026-11") == [24_000, 40_000, 16_000]
    # Ada has not paid, and still trades.
    assert read_value(folder, account_key("m1"), Account).available_nano < 0
    trade(folder, at(32, 13))
    assert read_value(folder, position_key("orders", "m1", MARKET, at(33, 12)), SlotOrders)
    # Ben's 8 kWh from Sun are billed later, at 17.5 cents, the middle of the price band.
    output = run("community", "import", folder, files[2])
    for party in ("Sun GmbH gets", "Ben Kern owes"):
        assert f"{party} 1.40 EUR on the next regular document" in output
    assert "audit ok" in run("ledger", "audit", folder / "ledger")


def test_a_pause_a_new_key_and_a_second_metering_point_are_invoiced(tmp_path):
    heat_pump = f"{ADA[:-1]}4"
    table = TABLE.replace(f"{BEN};Verbrauch;;", f"{BEN};Verbrauch;;28.11.2026")
    table += f"Ada Moser;{heat_pump};Verbrauch;;;\n"
    options = ("--start", day(28), "--term", "wait=1h", "--term", "correction_days=1")
    folder = found(tmp_path, "auction", *options, table=table).folder
    trade(folder, at(28, 13))
    admit(folder, f"{table}Ben Kern;{BEN};Verbrauch;30.11.2026;;\n")
    run("community", "key", folder, "--member", "Ada Moser")  # while her orders are open
    trade(folder, at(29, 13))
    keys = (position_key("orders", "m3", MARKET, at(number, 20)) for number in (29, 30))
    assert [bool(read_value(folder, key, SlotOrders)) for key in keys] == [False, True]
    orders = read_value(folder, position_key("orders", "m1", MARKET, at(29, 20)), SlotOrders)
    assert len(orders.orders) == 1
    # Every point takes 1 kW, and Sun's 4 kW cover them all from 8:00 to 16:00.
    rows = [
        f"{day(number):%d.%m.%Y} {hour:02}:{minute:02};0,5;0,5;0,5;{2 * (8 <= hour < 16)}"
        for number in (28, 29, 30)
        for hour in range(24)
        for minute in (0, 30)
    ]
    path = tmp_path / "days.csv"
    path.write_text("\n".join([f"Zeit;{ADA};{heat_pump};{BEN};{SUN}", *rows]), "utf-8")
    advance(folder, at(33, 1), away_until_s=at(33))
    run("community", "import", folder, path, "--set", "unit=kwh")
    assert invoice(folder, "2026-11") == [48_000, 64_000, 16_000]
    # Closing has ended the days. The same file again is no correction that comes too late.
    assert "too late" not in run("community", "import", folder, path)
    path.write_text(path.read_text("utf-8").replace(";2\n", ";1\n"), "utf-8")
    assert "too late" in run("community", "import", folder, path)
