"""A device's reading that comes within the wait has the same final result as a punctual one."""

import shutil
from collections import Counter
from functools import partial
from random import Random

import msgspec
import pytest
from tests.support.community_folder import SUNNY
from tests.support.device_readings import connect_device
from tests.support.node_runs import advance, at, count_verdicts, read_phase
from tests.support.searches import cases
from tests.support.solver_days import promise_sun
from tests.support.trading_community import day, found, run
from tests.support.trading_invoices import TABLE, offer_premium

from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.members.directory import find_person, read_people
from gridpact.community.office import KEY, LEDGER, MARKET, Office
from gridpact.community.trading.agents import open_author
from gridpact.core.model import Bill, CreditNote, Phase, Quality, Verdict
from gridpact.ledger.rules.own_prices import OwnPrices, SetOwnPrices
from gridpact.ledger.rules.transactions import Kind, ReadingPayload, ReportReading
from gridpact.ledger.scores.scoring import NEW_MEMBER
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import TransactionRequest
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.agents.ledger_history import LedgerHistory
from gridpact.operations.duty import Assignment, Request, Wake
from gridpact.operations.view import read_ledger

DAY = 29
DEADLINE_S = at(DAY + 1, 6)
MEMBERS, PRODUCERS = ("m1", "m2", "m3", "m4"), ("m2", "m4")
OPTIONS = ("--readings=devices", "--term=wait=6h", "--term=opening=2h", f"--start={day(DAY)}")
OPTIONS += ("--certificates=granular", "--carbon=200", "--allowances=3")
OTHER_MARKETS = ("uniform", "pay-as-bid", "listing", "muda", "continuous", "requests", "blocks")
PENALTY_MARKETS = ("bilateral", "microgrid")
HISTORY_FIELDS = {"nonce", "phase", "opened_phase", "archive", "lines", "frontier"}
"""Fields that count transactions or bill lines, or commit to them."""


def prepare(parent, market):
    """Return the folder of a community with own prices and premiums, and its devices."""
    rules = ["--rule=deviations=true"] if market == "microgrid" else []
    folder = found(parent, market, *OPTIONS, *rules, table=TABLE).folder
    for member, retail, feed_in in (("m1", 220_000, None), ("m4", None, 130_000)):
        author = open_author(find_person(read_people(folder), member), unlock(folder / KEY))
        prices = OwnPrices(retail, feed_in, None, (), 0)
        request = TransactionRequest(author, Kind.OWN_PRICES, SetOwnPrices(MARKET), prices)
        assert send(folder / LEDGER, [request]) == [Verdict.ACCEPTED]
    offer_premium(folder)
    if market == "microgrid":
        promise_sun(folder)
    return folder, {member: connect_device(folder, member) for member in MEMBERS}


def draw_readings(rng, member):
    """Return a day's readings by slot start. They often fall short of the agents' forecasts."""
    readings = {}
    for hour in range(24):
        export_wh = rng.randrange(1_500) if member in PRODUCERS and hour in SUNNY else 0
        import_wh = 0 if member in PRODUCERS else rng.randrange(900)
        readings[at(DAY, hour)] = ReadingPayload(1, Quality.MEASURED, import_wh, export_wh)
    return readings


def report(member, unsent, outage, context):
    """Send each reading once its slot is delivered and the device is online."""
    for plan in context.list_plans():
        for start_s in plan.starts[: plan.day.count(Phase.DELIVERED)]:
            if start_s in unsent and start_s in outage and context.now_s < outage.stop:
                yield Wake(outage.stop)
            elif start_s in unsent:
                body = ReportReading(MARKET, start_s, member, context.party)
                yield Request(Kind.READING, body, unsent.pop(start_s))


def play(folder, devices, readings, outages):
    """Run the market until the day is final, and return its state."""
    market = Office.open(folder).market
    meters = [
        Assignment(
            device.party,
            device,
            market,
            partial(report, member, dict(readings[member]), outages.get(member, ())),
        )
        for member, device in devices.items()
    ]
    agents = office_agents(folder, unlock(folder / KEY))
    assert advance(folder, at(DAY + 1), lambda _: meters, agents) == []
    assert read_phase(folder, at(DAY, 22)) == Phase.SETTLED
    assert advance(folder, DEADLINE_S, lambda _: meters) == []
    assert read_phase(folder, at(DAY)) == Phase.FINAL
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    with read_ledger(folder / LEDGER) as view:
        return {key: view.value(key) for key in view.keys("")}


def strip_history(value):
    if isinstance(value, msgspec.Struct):
        fields = msgspec.structs.asdict(value).items()
        return {name: strip_history(item) for name, item in fields if name not in HISTORY_FIELDS}
    return list(map(strip_history, value)) if isinstance(value, list) else value


def summarize(state):
    """Return a state without its history, in which each bill includes its credit note."""
    summary = {}
    for key, value in state.items():
        if isinstance(value, Bill | CreditNote):
            bill = value if isinstance(value, Bill) else value.change
            summary.setdefault(f"bill/{key.partition('/')[2]}", Counter()).update(
                strip_history(bill)
            )
        elif key != "clock":
            summary[key] = strip_history(value)
    return summary


def list_shortfalls(state):
    records = (value for key, value in state.items() if key.startswith("fulfilment/"))
    return [shortfall for record in records for shortfall in record.shortfalls]


@pytest.fixture(autouse=True)
def _fix_forecasts(monkeypatch):
    """Let the agents order the same in both runs, although they see the readings later in one."""
    monkeypatch.setattr(LedgerHistory, "read_changes", lambda *_: ())


@cases(
    ("market", "seed"),
    [("auction", 0), ("bilateral", 1)],
    [(market, seed) for seed, market in enumerate(("microgrid", *OTHER_MARKETS), 2)],
)
def test_late_readings_lead_to_the_state_of_punctual_ones(tmp_path, market, seed):
    rng = Random(seed)
    folder, devices = prepare(tmp_path, market)
    copy = shutil.copytree(folder, tmp_path / "late")
    readings = {member: draw_readings(rng, member) for member in MEMBERS}
    outages, returns_s = {}, (at(DAY, 13), at(DAY, 18), DEADLINE_S - 1)
    for member, until_s in zip(rng.sample(MEMBERS, 3), returns_s, strict=True):
        outages[member] = range(at(DAY, rng.randrange(7, 11)), until_s)
    punctual, late = play(folder, devices, readings, {}), play(copy, devices, readings, outages)
    assert any(key.startswith("credit/") for key in late)
    assert summarize(late) == summarize(punctual)
    assert bool(list_shortfalls(late)) == (market in PENALTY_MARKETS)
    run("ledger", "audit", copy / LEDGER)


@cases("market", ["bilateral"], ["microgrid"])
def test_estimates_that_stay_cost_nobody_a_penalty_or_credit(tmp_path, market):
    folder, devices = prepare(tmp_path, market)
    readings = {member: draw_readings(Random(0), member) for member in MEMBERS}
    # One producer is silent. The other estimates that it has fed in nothing.
    readings["m2"] = {}
    readings["m4"] = dict.fromkeys(readings["m4"], ReadingPayload(1, Quality.ESTIMATED, 0, 0))
    state = play(folder, devices, readings, {})
    assert any(key.startswith(f"paired-day/m2/{MARKET}/{day(DAY)}") for key in state)
    assert list_shortfalls(state) == []
    assert not any(key.startswith("credit/") for key in state)
    scores = {value.credit_micro for key, value in state.items() if key.startswith("score/")}
    assert scores <= {NEW_MEMBER.credit_micro}
