"""`/health?strict` on both servers of a partner, in a consortium that has a witness."""

import json
from collections import Counter
from contextlib import closing, suppress
from datetime import date

import httpx
import pytest
from tests.support.daemons import find_free_port
from tests.support.dishonest_office import DishonestOffice
from tests.support.price_cases import build_flat_prices
from tests.support.running_community import Processes
from tests.support.trading_community import admit, day_file, run
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import call

from gridpact.community.office import LEDGER
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submission import wait_until_current

PARTNERS = WITNESS, WATCHED, OTHER = "werk", "town", "bank"
DAY = date(2024, 6, 30)


@pytest.fixture
def processes(tmp_path):
    with closing(Processes(tmp_path)) as started:
        yield started


def found_consortium(parent):
    """Follow the operator's handbook without the Debian package, and return the office's folder."""
    office, options = parent / "sonnfeld", ["--witness", WITNESS, "--unsealed"]
    for name in PARTNERS:
        file = parent / f"{name}.candidate"
        address = "--host", "127.0.0.1", "--port", find_free_port()
        run("community", "candidate", parent / name, "--name", name, *address, "-o", file)
        options += ["--validator", file]
    address = "--host", "127.0.0.1", "--port", find_free_port()
    run("community", "init", office, "--name", "Sonnfeld", *address, *options)
    for name in PARTNERS:
        run("community", "join", parent / name, "--genesis", office / "genesis.json")
    return office


def request_health(port, query=""):
    """Return the status and the body, or None while the server is starting."""
    with suppress(httpx.ConnectError):
        url = f"http://127.0.0.1:{port}/health{query}"
        response = httpx.get(url, timeout=HANG_S, trust_env=False)
        return response.status_code, response.json()
    return None


def test_each_decision_fails_the_strict_check_until_it_is_made(tmp_path, processes, monkeypatch):
    office, partner = found_consortium(tmp_path), tmp_path / WATCHED
    ports = node_port, web_port = find_free_port(), find_free_port()
    for name in (office.name, WITNESS, OTHER):
        processes.start(name, "node", tmp_path / name)
    with monkeypatch.context() as patch:
        patch.setenv("GRIDPACT_METRICS", str(node_port))
        processes.start(WATCHED, "node", partner)
    processes.wait_until(lambda: (request_health(node_port) or [0])[0] == 200)
    processes.start("serve", "serve", partner, "--port", web_port)
    processes.wait_until(lambda: request_health(web_port))
    for name in (office.name, WITNESS, OTHER):
        processes.wait_until(lambda name=name: wait_until_current(tmp_path / name / LEDGER))
    admit(office)

    def require_pending(*kinds):
        processes.wait_until(lambda: request_health(node_port, "?strict")[1]["pending"] == [*kinds])
        for port in ports:
            status, body = request_health(port, "?strict")
            assert (status, body["ok"]) == ((503, False) if kinds else (200, True))
            assert body["pending"] == [*kinds]
            assert not any(text in json.dumps(body) for text in ("m1", "m2", "Ada", str(DAY)))
            status, body = request_health(port)
            assert (status, body["ok"], "pending" in body) == (200, True, False)

    def count_logged():
        lines = (line for line in processes.read_log(WATCHED).splitlines() if '"kind"' in line)
        return Counter((entry["kind"], entry["name"]) for entry in map(json.loads, lines))

    require_pending()
    run("validator", "proposal", "new", office, "--witness", OTHER)
    require_pending("vote")
    processes.wait_until(count_logged)  # The next sample must not repeat this line.

    prices = Kind.DECLARE_PRICES, build_flat_prices(120_000), None
    DishonestOffice(office, processes.wait_until, sends_barriers=True).require(prices)
    require_pending("notice", "vote")
    (table := tmp_path / "balances.csv").write_text("Ada Moser;900")
    call("community", "opening", office, table, "--date", "2024-06-01")
    require_pending("approval", "notice", "vote")
    run("community", "import", office, day_file(tmp_path, DAY))
    run("community", "import", tmp_path / WITNESS, day_file(tmp_path, DAY, sun=1.0))
    require_pending("approval", "notice", "readings", "vote")
    names = {"vote": "1", "notice": "notice-1", "approval": "m1-1", "readings": str(DAY)}
    processes.wait_until(lambda: len(count_logged()) >= len(names))
    assert count_logged() == Counter(names.items())

    run("validator", "proposal", "reject", partner, names["vote"])  # It stays open for the others.
    require_pending("approval", "notice", "readings")
    run("validator", "approval", "approve", tmp_path / OTHER, names["approval"])
    require_pending("notice", "readings")
    run("validator", "approval", "approve", partner, names["notice"])
    require_pending("readings")
    run("validator", "approval", "approve", partner, names["readings"])
    require_pending()

    processes.stop(WATCHED)
    assert request_health(web_port, "?strict")[0] == 503
