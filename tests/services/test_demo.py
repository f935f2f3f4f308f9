"""`gridpact serve --demo` with its five validators, broken by a guest in the browser."""

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path

import httpx
import msgspec
import pytest
from tests.support import node_runs
from tests.support.keyboard_user import list_barriers
from tests.support.searches import IS_FULL, cases
from tests.support.small_village import PROGRAM
from tests.support.waiting import HANG_S

from gridpact.apps.web.api.ledger import SignedTransaction, Transactions
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, MARKET, Office
from gridpact.community.trading.agents import open_author
from gridpact.community.views.governance.anchoring import compare_with_anchors, read_contact
from gridpact.core.codec import sha256
from gridpact.core.model import Phase, Side, SlotOrders, Verdict
from gridpact.lab.demo_village.founding import compute_begin_s, locate_validators
from gridpact.lab.demo_village.presets import PAPERS
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.oversight.types import Provenance, provenance_key
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.timetable import Lapse, lapse_key, list_plans
from gridpact.ledger.rules.transactions import CancelOrder, Kind, OrderPayload, PlaceOrder
from gridpact.ledger.scores.elections import get_weights
from gridpact.node.engine.identity import stored_engine
from gridpact.node.health.office_conditions import check_office
from gridpact.node.health.stored_state import StoredState
from gridpact.node.rpc.node_state import request_node_state
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer.keyfile import unlock
from gridpact.node.transactions.signing import TransactionRequest, sign_transaction
from gridpact.node.verification.audit import audit_ledger
from gridpact.operations.view import read_ledger

ROOT = Path(__file__).parents[2]


def wait_until(condition, pause_s=0.3):
    """Poll in another thread, because the browser occupies this one's event loop."""
    with ThreadPoolExecutor(1) as pool:
        pool.submit(node_runs.wait_until, condition, pause_s).result()


def list_conditions(home):
    with read_ledger(home / LEDGER) as view:
        return {condition.name for condition in check_office(home, StoredState(view.store))}


class Demo:
    """A running demo, and the orders that it has acknowledged to a member's program."""

    def __init__(self, temporary: Path, *options: str) -> None:
        (port,) = free_ports("127.0.0.1", 1)
        self.temporary, self.address = temporary, f"http://127.0.0.1:{port}"
        command = [*PROGRAM, "gridpact", "serve", "--demo", "--port", str(port), *options]
        environment = os.environ | {"TMPDIR": str(temporary)}
        self.server = subprocess.Popen(command, cwd=ROOT, env=environment)
        self.acknowledged: list[bytes] = []

    def is_up(self) -> bool:
        assert self.server.poll() is None
        with suppress(httpx.TransportError):
            return httpx.get(self.address, timeout=HANG_S, trust_env=False).is_success
        return False

    @property
    def folder(self) -> Path:
        return next(self.temporary.glob("gridpact-demo-*/sonnfeld"))

    def list_processes(self) -> list[str]:
        """Return the command lines of all processes that name a file of the demo."""
        commands = []
        for path in Path("/proc").glob("[0-9]*/cmdline"):
            with suppress(OSError):
                commands.append(path.read_text(errors="replace"))
        return [command for command in commands if f"{self.temporary}/gridpact-demo-" in command]

    def place_order(self) -> bool:
        """Bid for a late slot over HTTP; return whether the order was acknowledged."""
        author = open_author(read_people(self.folder)[0], unlock(self.folder / KEY))
        with read_ledger(self.folder / LEDGER) as view:
            chain, nonce = genesis_hash(view.genesis), view.party(author.party).nonce
            *_, plan = list_plans(view, view.genesis.markets[0])
            start_s = plan.starts[-1 - len(self.acknowledged)]
            stored = view.get(position_key("orders", author.party, MARKET, start_s), SlotOrders)
        # A member has one order in each slot, so that of its agent makes way.
        requests = [
            TransactionRequest(author, Kind.CANCEL, CancelOrder(MARKET, start_s, old.nonce), None)
            for old in (stored.orders if stored else ())
        ]
        order = OrderPayload(Side.BID, 150_000, 10, 150_000, 0)
        requests.append(TransactionRequest(author, Kind.ORDER, PlaceOrder(MARKET, start_s), order))
        signed = [sign_transaction(chain, item, n) for n, item in enumerate(requests, nonce + 1)]
        body = Transactions([SignedTransaction(*pair) for pair in signed])
        response = httpx.post(
            f"{self.address}/api/ledger/transactions",
            json=msgspec.to_builtins(body),
            timeout=HANG_S,
            trust_env=False,
        )
        # The agent may also have taken the nonce.
        if response.is_success and response.json()["outcomes"][-1]["verdict"] == "accepted":
            self.acknowledged.append(sha256(signed[-1][0]))
            return True
        return False

    def has_all_orders(self, home: Path) -> bool:
        with read_ledger(home / LEDGER) as view:
            stored = [view.store.find_transaction(order) for order in self.acknowledged]
        return all(entry and entry[1].verdict == Verdict.ACCEPTED for entry in stored)


@pytest.fixture
def start_demo(tmp_path):
    demos = []

    def start(*options):
        demos.append(Demo(tmp_path, *options))
        wait_until(demos[-1].is_up, pause_s=1)
        return demos[-1]

    yield start
    for demo in demos:
        demo.server.kill()
        demo.server.wait()


def test_without_validators_the_demo_trades_and_ends_with_its_server(start_demo):
    demo = start_demo("--no-validators")
    assert locate_validators(demo.folder) == {}
    assert 'data-witness=""' in httpx.get(f"{demo.address}/network", trust_env=False).text
    wait_until(demo.place_order)
    demo.server.terminate()
    demo.server.wait()
    assert (demo.list_processes(), list(demo.temporary.glob("gridpact-demo-*"))) == ([], [])


@cases("paper", (), PAPERS)
def test_a_papers_demo_trades_for_a_day_on_its_validators(start_demo, paper):
    demo = start_demo("--paper", paper)

    def read_slot(hour):
        with read_ledger(demo.folder / LEDGER) as view:
            return view.value(slot_key(MARKET, compute_begin_s(hour)))

    def has_reached(phase, hour):
        return (slot := read_slot(hour)) and slot.phase >= phase

    hours = range(9, 34)
    for hour in hours:
        wait_until(partial(has_reached, Phase.CLEARED, hour), pause_s=5)
        assert demo.is_up()
        with read_ledger(demo.folder / LEDGER) as view:
            assert view.get(lapse_key(MARKET, compute_begin_s(hour)), Lapse) is None
    wait_until(partial(has_reached, Phase.FINAL, 12))
    assert any(read_slot(hour).traded_wh for hour in range(11, 24))
    assert any(read_slot(hour).traded_wh for hour in range(24, hours.stop))
    office = Office.open(demo.folder)
    wait_until(lambda: Office.open(demo.folder).issued_periods() == {"2026-04"}, pause_s=2)
    assert compare_with_anchors(
        demo.folder, read_contact(demo.folder, office.settings.parent)
    ).latest
    with read_ledger(demo.folder.with_name("region") / LEDGER) as view:
        assert stored_engine(view.store) == ("ea-dpos" if paper == "SUN23" else "embedded")
    assert audit_ledger(locate_validators(demo.folder)["town"] / LEDGER).violations == []
    demo.server.kill()
    wait_until(lambda: not demo.list_processes())


# A market day takes 26 minutes, so other runs try the presets in one process instead.
test_a_papers_demo_trades_for_a_day_on_its_validators.__test__ = IS_FULL


def test_a_guest_tries_to_break_the_ledger(start_demo, browser):
    demo = start_demo()
    homes = locate_validators(demo.folder)
    page = browser.new_page(viewport={"width": 390, "height": 900})
    page.goto(f"{demo.address}/check")
    page.click(".advice a")
    assert "Town" in page.inner_text(".voucher")
    query = {"ledger": "0" * 64, "height": "1", "block_hash": "0" * 64, "time_s": "1"}
    assert "finding" in page.request.get(f"{page.url}/block", params=query).json()
    page.goto(f"{demo.address}/network")

    def press(button):
        with page.expect_navigation():
            page.click(f"#{button}")

    def read_height():
        return int(page.get_attribute("[data-height]", "data-height"))

    def see(selector):
        page.locator(selector).first.wait_for(state="attached")
        assert list_barriers(page) == []
        assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")

    def has_unequal_votes():
        with read_ledger(demo.folder / LEDGER) as view:
            return len(set(get_weights(view.genesis, view)[1].values())) > 1

    wait_until(has_unequal_votes)
    wait_until(demo.place_order)

    press("switch-bank")
    see("li[data-validator=bank][data-state=offline]")
    height = read_height()
    wait_until(demo.place_order)
    see(f"[data-height]:not([data-height='{height}'])")
    assert read_height() > height
    see("[data-outcome=running]")

    # Any two validators lack a quorum, whatever their weights.
    press("switch-utility")
    press("switch-town")
    see("[data-outcome=paused]")
    see("[data-ledger-state=waiting]")
    assert not demo.place_order()

    for name in ("bank", "utility", "town"):
        press(f"switch-{name}")
    wait_until(demo.place_order)
    wait_until(lambda: all(map(demo.has_all_orders, homes.values())))
    assert len(demo.acknowledged) == 3

    page.click("#try-signature")
    press("sign-twice")
    see("[data-ban=cooperative][data-reason=double-signing]")
    see("[data-outcome=banned]")
    assert set(request_node_state(homes["town"]).double_signers) == {"cooperative"}

    page.click("#try-edit")
    press("edit-block")
    see("[data-outcome=found]")
    edited = page.get_attribute("[data-edited]", "data-edited")
    verdict = page.text_content("[data-outcome=found]")
    assert (f" {edited} " in verdict, "Town" in verdict) == (True, True)
    page.click("#try-switch")
    press("switch-town")
    press("switch-town")
    see("[data-outcome=refused]")
    press("undo-edit")
    see("li[data-validator=town][data-state=online]")

    def read_wh(place):
        return int(page.get_attribute(f"[data-{place}-wh]", f"data-{place}-wh"))

    page.click("#try-reading")
    for _ in range(2):
        press("change-reading")
        see("[data-outcome=objected]")
        assert read_wh("ledger") == 2 * read_wh("file") > read_wh("billed")
        assert "readings-disputed" in list_conditions(homes["bank"])
        press("restore-reading")
        see("[data-outcome=restored]")
        assert read_wh("ledger") == read_wh("file")

    # The outage has only delayed the history and the anchor.
    wait_until(lambda: Office.open(demo.folder).issued_periods() == {"2026-04"}, pause_s=2)
    with read_ledger(demo.folder / LEDGER) as view:
        april, may = (view.get(provenance_key(m), Provenance).days for m in ("2026-04", "2026-05"))
    assert [(day.witnesses, day.releasers) for day in april] == [(["town"], [])] * 30
    assert [day.day for day in may if day.releasers] == ["2026-05-20", "2026-05-21"]
    wait_until(lambda: not {"readings-disputed", "notices-open"} & list_conditions(homes["bank"]))
    contact = read_contact(demo.folder, Office.open(demo.folder).settings.parent)
    assert compare_with_anchors(demo.folder, contact).latest
    assert audit_ledger(homes["town"] / LEDGER).violations == []

    assert len(demo.list_processes()) >= 12  # validators, signers, market and parent chain
    demo.server.kill()
    wait_until(lambda: not demo.list_processes())
    page.close()
