"""A study's orders and readings give the same bills on the ledger of a real community."""

from random import Random

import pytest
from msgspec.structs import replace
from tests.support.hourly_street import describe_street
from tests.support.ledger_harness import Bench
from tests.support.searches import seeds
from tests.support.timetables import TERMS, with_terms

from gridpact.apps.api import choose_scenario
from gridpact.core.model import OPERATOR, Phase
from gridpact.ledger.days.types import (
    BillDay,
    MemberDay,
    Membership,
    Participation,
    SetMembership,
    member_day_key,
    midnight_s,
)
from gridpact.ledger.kernel.envelope import countersign
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.terms import SCARCITY_SUFFIX, ReadingSource
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.ledger.settlement import NO_BILL, add_lines
from gridpact.markets.bilateral.terms import SignedTerms, contract_id
from gridpact.node import SimulatedKeys
from gridpact.node.client.submitter import Submitter
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.runner.genesis import genesis_of


def draw_scenario(folder, market, seed, version):
    """Draw homes whose forecasts are wrong, with equal bids, unequal offers and late readings."""
    rng = Random(seed)
    consumer = {"load": lambda *_: rng.uniform(0.2, 3)}
    producer = consumer | {"pv": lambda _, hour: rng.uniform(0, 9) * (8 <= hour < 17)}
    homes = {"ada": consumer, "ben": producer, "cleo": consumer, "dan": producer, "eva": consumer}
    content = describe_street(folder, homes, "auction", version)
    content["metering"] = {"late_permille": 100}
    for member in content["participant"]:
        member["quoting"] = "shaded" if "pv" in member else "truthful"
    return choose_scenario(content, days=None, seed=seed, market=market)


def run_and_record(scenario, folder, monkeypatch):
    """Return a study's result and all its transactions, in batches."""
    batches = []
    submit = Submitter.submit  # It also gets the transactions that the outbox has held back.

    async def record(outbox, written, position=None):
        batches.append(written)
        return await submit(outbox, written, position)

    monkeypatch.setattr(Submitter, "submit", record)
    return run_scenario(scenario, folder, engine="memory"), batches


def found_community(scenario):
    """Return a real ledger with the scenario's market, whose members keep their suppliers."""
    keys = SimulatedKeys(scenario.seed)
    genesis = genesis_of(scenario, keys, validators=1)
    market = replace(genesis.markets[0], community_rules=None)
    day = scenario.first_day.isoformat()
    terms = replace(
        TERMS,
        market=market.market,
        first_day=day,
        start_s=midnight_s(day),
        time_zone="UTC",
        region=scenario.tariff.region
        + (SCARCITY_SUFFIX if scenario.mechanism == "auction" else ""),
        timetable=None,
        own_supplier=1,
        readings=ReadingSource.DEVICES,
    )
    return Bench(with_terms(replace(genesis, markets=[market]), terms), keys, RULES_VERSION)


def sign_again(bench, request):
    body, payload = request.body, request.payload
    if request.kind in {Kind.PHASE, Kind.BARRIER}:
        body = replace(body, number=bench.application.phase + 1)
    if request.kind == Kind.CONTRACT:
        contract = contract_id(body.market, body.first_start_s, payload.terms)
        _, key = bench.keys.pair(payload.terms.buyer)
        signature = countersign(bench.application.genesis_hash, key, contract)
        payload = SignedTerms(payload.terms, signature)
    return bench.write(request.author.party, request.kind, body, payload)


def bill_for_real(scenario, batches):
    """Return the lines from which a real office writes each member's invoice."""
    bench = found_community(scenario)
    market, day = scenario.market_id, scenario.first_day.isoformat()
    names = [member.participant_id for member in scenario.members]
    for request in (request for batch in batches for request in batch):
        bench.accept(sign_again(bench, request))
        if request.kind == Kind.PHASE and request.body.phase == Phase.OPEN:
            for name in names:
                term = Participation(f"{name}.point", 0, midnight_s("2099-01-01"), 100, 0)
                body, payload = SetMembership(market, name, 0), Membership([term], [], [])
                bench.accept(bench.write(OPERATOR, Kind.MEMBERSHIP, body, payload))
    bench.accept(bench.write(OPERATOR, Kind.BILL_DAY, BillDay(market, day, day[:7], 0)))
    bench.accept(bench.write(OPERATOR, Kind.BARRIER, Barrier(bench.application.phase + 1)))
    return {name: bench.value(member_day_key(name, market, day), MemberDay).lines for name in names}


def sum_local(lines):
    """Return the energy from and to members, its amount, and that of damages and fines."""
    bill = add_lines(NO_BILL, lines, [])
    return (
        bill.bought_wh,
        bill.sold_wh,
        bill.purchases_nano + bill.sales_nano,
        bill.lost_deposits_nano,
    )


def bill_both_ways(scenario, folder, monkeypatch):
    result, batches = run_and_record(scenario, folder, monkeypatch)
    assert any(0 < slot.shared.contracted_wh < slot.shared.shared_wh for slot in result.slots)
    assert result.credits
    real = {name: sum_local(lines) for name, lines in bill_for_real(scenario, batches).items()}
    studied = {name: [] for name in real}
    for document in (*result.bills, *result.credits):
        studied[document.participant_id] += document.lines
    return {name: sum_local(lines) for name, lines in studied.items()}, real


@seeds(1, 6)
@pytest.mark.parametrize("market", ["auction", "bilateral", "requests", "microgrid", "blocks"])
def test_every_member_has_the_same_amount_for_local_energy(market, seed, tmp_path, monkeypatch):
    studied, real = bill_both_ways(draw_scenario(tmp_path, market, seed, 2), tmp_path, monkeypatch)
    assert studied == real


def test_version_1_bills_other_amounts(tmp_path, monkeypatch):
    studied, real = bill_both_ways(draw_scenario(tmp_path, "auction", 0, 1), tmp_path, monkeypatch)
    assert studied != real
