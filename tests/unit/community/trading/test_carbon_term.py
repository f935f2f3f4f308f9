"""The grid's emission factor is a term, which changes from a day on."""

import json

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import OPERATOR
from tests.support.timetables import TERMS, TimedBench
from tests.support.trading_community import day, day_file, found, init, run
from tests.support.web_forms import submit
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking

from gridpact.apps.web.api.member import _build_state
from gridpact.community.office import MARKET, Office
from gridpact.core.codec import decode, encode
from gridpact.core.model import CarbonStatement, Verdict
from gridpact.ledger.app.decoder import read_envelope
from gridpact.ledger.app.genesis_files import genesis_from_bytes
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.carbon.factors import get_grid_mg_per_kwh
from gridpact.ledger.governance.types import NO_CHANGES, Enact, Propose
from gridpact.ledger.rules.keys import carbon_key
from gridpact.ledger.rules.terms import EXTENSION_SINCE, TermsHistory, terms_key
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.transactions import Kind
from gridpact.operations.view import read_ledger

EXTENDED = TERMS.extend(grid_mg_per_kwh=250_000)


def list_factors(folder, *numbers):
    office = Office.open(folder)
    return [get_grid_mg_per_kwh(office.view, office.market, str(day(n))) for n in numbers]


def test_each_day_has_the_factor_of_its_terms(tmp_path):
    folder = found(tmp_path, "auction", "--carbon", "300").folder
    run("community", "terms", folder, "carbon=250,5", "--from", day(2))
    run("community", "terms", folder, "retail=30", "quotes=limits", "--from", day(3))
    terms = json.loads(run("community", "terms", folder, "--json"))["terms"]
    assert [(item["carbon"], item["quotes"]) for item in terms] == [
        ("300", "scarcity"),
        ("250.5", "scarcity"),
        ("250.5", "limits"),
    ]
    run("community", "advance", folder, day(3))
    for number in (1, 2):
        run("community", "import", folder, day_file(tmp_path, day(number), sun=0))
    run("community", "advance", folder, day(7))
    office = Office.open(folder)
    statements = [office.value(carbon_key("m1", str(day(n))), CarbonStatement) for n in (1, 2)]
    expected_ug = [24_000 * 300_000, 24_000 * 250_500]
    assert [item.load_ug for item in statements] == expected_ug
    assert [item.supplied_ug for item in statements] == expected_ug
    run("ledger", "audit", folder / "ledger")
    with read_ledger(folder / "ledger") as view:
        state = _build_state(folder, view, "m1")
    assert genesis_from_bytes(state.genesis) == office.genesis
    assert decode(TermsHistory, state.entries[terms_key(MARKET)]) == office.terms


def test_the_form_changes_the_factor_and_a_move_keeps_it(tmp_path):
    folder = found(tmp_path, "auction", "--carbon", "300").folder
    with clicking(folder) as client:
        form = client.get("/office/settings/market")
        submit(client, form, "Save", carbon="250", since=str(day(2)))
    assert list_factors(folder, 1, 2) == [300_000, 250_000]
    run("community", "move", folder, "--market", "uniform", "--slot-minutes", 60, "--start", day(3))
    assert list_factors(folder, 3) == [250_000]


def test_a_wrong_factor_changes_nothing(tmp_path):
    folder = init(tmp_path, "auction", "--carbon", "300")
    for value in ("0.25", "-1", "2001", "1e2", ""):
        assert call("community", "terms", folder, f"carbon={value}").code == 2
    assert call("community", "terms", folder, "carbon=30", "--strict").code != 0
    assert Office.open(folder).terms.terms == Office.open(folder).genesis.terms


def test_a_market_without_carbon_has_no_factor(tmp_path):
    assert call("community", "terms", init(tmp_path), "carbon=250").code == 2
    options = ("--name", "Sonnfeld", "--market", "auction", "--unsealed", "--carbon", "300")
    assert call("community", "init", tmp_path / "d", *options, "--term", "carbon=250").code == 2


def test_terms_without_a_factor_keep_their_released_form():
    for terms in (TERMS, replace(TERMS, region="north.scarcity")):
        extended = terms.extend(grid_mg_per_kwh=0)
        assert extended.is_extended
        assert (extended.fee_region, extended.follows_scarcity) == ("north", terms != TERMS)
        assert encode(extended.remove_extension()) == encode(terms)


@pytest.mark.parametrize(
    ("kind", "body"),
    [
        (Kind.MARKET_TERMS, SetTerms(EXTENDED, 0)),
        (Kind.PROPOSE, Propose(replace(NO_CHANGES, terms=[EXTENDED]), 0, 1, "")),
        (Kind.ENACT, Enact(1, replace(NO_CHANGES, terms=[EXTENDED]))),
    ],
)
def test_earlier_rules_cannot_decode_a_factor(kind, body):
    bench = TimedBench()
    raw = bench.write(OPERATOR, kind, body)[0]
    rules = rules_of(bench.genesis)
    assert read_envelope(raw, rules, EXTENSION_SINCE - 1, bytes(32)) == Verdict.MALFORMED_BODY
    assert read_envelope(raw, rules, EXTENSION_SINCE, bytes(32)).body == body
