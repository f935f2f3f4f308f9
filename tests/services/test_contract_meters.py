"""Two members with their own keys trade through separate meter processes, and get invoices.

The clock is stepped, and it stands still while the meters act, so their speed decides nothing.
"""

from contextlib import ExitStack, contextmanager

from tests.services.test_trading_meter import is_serving, start
from tests.support import contract_days
from tests.support.contract_days import DAY, close_day, found_market, instruct, list_accepted
from tests.support.node_runs import wait_until
from tests.support.trading_community import day, run

from gridpact.ledger.rules.transactions import Kind
from gridpact.node.runtime.ports import free_ports

SETTINGS = """
device = "device.toml"
slot_minutes = 60
[mqtt]
publish = false
[source]
kind = "file"
path = "{path}"
[orders]
key = "member.key"
"""


def hand_over_keys(folder):
    """Give Ada and Sun their own keys and meter programs; return the server's port."""
    (port,) = free_ports("127.0.0.1", 1)
    for member in ("m1", "m2"):
        home = folder.parent / member
        home.mkdir()
        run("meter", "key", home / "member.key")
        run("community", "key", folder, "--member", member, "--public-key", home / "member.key")
        address = f"http://127.0.0.1:{port}"
        run("community", "meter", folder, member, "--server", address, "-o", home / "device.toml")
        (home / "registers.log").touch()
        (home / "meter.toml").write_text(SETTINGS.format(path=home / "registers.log"))
    return port


@contextmanager
def run_meters(folder, port, time, *members):
    """Move the market to a time, and run the server and the members' meters there."""
    run("community", "advance", folder, time)
    with ExitStack() as stack:
        stack.enter_context(start(folder.parent / "serve.log", "serve", folder, "--port", port))
        wait_until(lambda: is_serving(port))
        for home in (folder.parent / member for member in members):
            stack.enter_context(start(home / "meter.log", "meter", "run", home / "meter.toml"))
        yield


def test_a_buyer_accepts_the_offer_of_a_seller_who_has_gone_offline(tmp_path):
    folder = found_market(tmp_path, "bilateral")
    instruct(folder, "m1", "annual_kwh=7000", "contract_percent=100")
    instruct(folder, "m2", "plant_kw=9", "contract_percent=100", "sell_to=['m1']")
    port = hand_over_keys(folder)
    with run_meters(folder, port, f"{day(DAY - 1)}T12:00", "m1", "m2"):
        wait_until(lambda: list_accepted(folder, Kind.BINDING_OFFER, "m2"))
    with run_meters(folder, port, f"{day(DAY - 1)}T14:00", "m1"):
        wait_until(lambda: list_accepted(folder, Kind.ACCEPT_OFFER, "m1"))
    lines = close_day(folder)
    energy_lines, damages_cents = contract_days.compute_bilateral_lines(folder)
    assert lines == [*energy_lines, (None, -damages_cents)]


def test_a_supplier_answers_the_call_for_another_members_request(tmp_path):
    folder = found_market(tmp_path, "requests")
    instruct(folder, "m2", "markup_percent=10")
    instruct(folder, "m3", "buy=false")
    port = hand_over_keys(folder)
    with run_meters(folder, port, f"{day(DAY - 1)}T12:00", "m1", "m2"):
        wait_until(lambda: len(list_accepted(folder, Kind.REQUEST, "m1")) == 24)
    with run_meters(folder, port, f"{day(DAY)}T11:45", "m1", "m2"):
        wait_until(lambda: list_accepted(folder, Kind.SUPPLY_OFFER, "m2"))
    assert close_day(folder) == contract_days.compute_request_lines(folder)
