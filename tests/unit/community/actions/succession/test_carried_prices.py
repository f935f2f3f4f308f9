"""A community moves onto validators, and its settled days keep their prices until a vote."""

import json
import shutil
from contextlib import closing
from datetime import date
from functools import partial

import pytest
from msgspec.structs import replace
from tests.support import contract_market
from tests.support.community_folder import day_file, join, new_office, take
from tests.support.consortium import share_one_ledger
from tests.support.price_cases import build_flat_prices
from tests.support.sepa_office import TABLE, close_month
from tests.support.trading_community import run
from tests.support.witnessed_office import Witnessed

from gridpact.community.actions.contracts import steps
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.settings.settings_file import edit_settings
from gridpact.community.actions.succession.plan import select_carried
from gridpact.community.actions.succession.successor import derive_genesis
from gridpact.community.creation import create_ledger
from gridpact.community.governance.carried_policy import encode_policy
from gridpact.community.governance.price_checks import check_agreed_prices
from gridpact.community.members.directory import read_people
from gridpact.community.members.enrolment import plan_enrolment
from gridpact.community.office import KEY, LEDGER, OFFICE, SETTINGS, Office
from gridpact.community.readings.day_prices import compute_own_prices, get_settled_prices
from gridpact.community.readings.settlement import build_settlement
from gridpact.core.codec import encode
from gridpact.core.errors import InputError
from gridpact.core.model import Verdict
from gridpact.ledger.app import genesis4
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_to_json
from gridpact.ledger.oversight.types import list_notices
from gridpact.ledger.policy.moves import MoveChanges
from gridpact.ledger.policy.office import POLICY, DeclareFees, FeeTable
from gridpact.ledger.policy.oversight import AGREED_VAT, DeclareVat
from gridpact.ledger.policy.prices import UNVOTED_PRICES
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import TermsHistory, terms_key
from gridpact.ledger.succession.carry_over import commit_to, compute_root
from gridpact.ledger.succession.types import NOTHING, CarriedEntries, CarriedEntry, ImportState
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.health.conditions import check_import
from gridpact.node.health.stored_state import StoredState
from gridpact.node.signer.keyfile import unlock
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.audit import audit_ledger

START, JUNE, JULY, TODAY = date(2026, 1, 1), date(2026, 6, 30), date(2026, 7, 1), date(2026, 8, 3)
SHARED = "prices", "shared"
NOON = {"hours": "10:00-14:00", "shared": {START: 8}, "delivered": 7}
FEE = {"text": "Service", "per": "member-month", "amount": {JULY: 2}, "role": "consumer"}


@pytest.fixture(autouse=True)
def _skip_pdfs(monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")


@pytest.fixture(scope="module")
def invoiced(tmp_path_factory):
    """A community on one computer that has invoiced June at 12 cents."""
    office = new_office(tmp_path_factory.mktemp("invoiced"), TABLE)
    take(office, day_file(office.folder.parent, JUNE, ben=True))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
        close_month(office, 6)
    return office.folder


@pytest.fixture
def folder(invoiced, tmp_path):
    return shutil.copytree(invoiced, tmp_path / "c")


def configure(folder, changes):
    path = folder / SETTINGS
    path.write_text(edit_settings(path.read_text("utf-8"), changes), "utf-8")


def begin(folder, *options):
    run("community", "move", folder, "--local-validators", 4, *options)
    share_one_ledger(folder)


def move(folder, *options):
    begin(folder, *options)
    run("community", "move", folder)
    return Witnessed(folder.parent)


def attempt(folder, kind, body, payload=None):
    author = Author(OFFICE, unlock(folder / KEY).sign)
    return send(folder / LEDGER, [TransactionRequest(author, kind, body, payload)])[0]


def require_kept(office, prices):
    """Require that the ledger itself rejects other prices for the invoiced day."""
    before = get_settled_prices(office, JUNE)
    with pytest.raises(InputError, match="proposal required"):
        office.write(
            [build_settlement(JUNE, "2026-07", prices, stated=False)], unlock(office.folder / KEY)
        )
    assert get_settled_prices(office, JUNE) == before


@pytest.mark.parametrize("has_policy", [True, False], ids=["rules-10", "moved-under-rules-9"])
def test_prices_without_a_vote_bill_new_days_and_keep_settled_ones(folder, monkeypatch, has_policy):
    configure(folder, {SHARED: {START: 45}})
    if not has_policy:
        target = "gridpact.community.actions.succession.plan.add_policy"
        monkeypatch.setattr(target, lambda genesis, *_: replace(genesis, app_version=9))
    partners = move(folder)
    if not has_policy:
        partners.adopt("--rules", 10)
    require_kept(partners.open(), compute_own_prices(partners.open().settings, JUNE))
    files = (day_file(folder.parent, day, sun=1, ben=True) for day in (JUNE, JULY))
    assert take(partners.open(), *files) == [JUNE, JULY]
    office = partners.open()
    assert [get_settled_prices(office, day).shared for day in (JUNE, JULY)] == [120_000, 450_000]
    with pytest.raises(InputError) as caught:
        CorrectPeriod("2026-06", ["prices"]).plan(office, TODAY)
    assert [problem.code for problem in caught.value.problems] == ["prices_not_agreed"]
    partners.adopt("--prices")
    run("community", "correct", folder, "2026-06", "prices")
    assert get_settled_prices(partners.open(), JUNE).shared == 450_000
    assert not audit_ledger(folder / LEDGER).violations


def test_the_policy_is_in_force_after_the_move_and_raises_no_notice(folder):
    take(Office.open(folder), day_file(folder.parent, JULY, ben=True))
    changes = {("time_of_day", "noon", key): NOON[key] for key in NOON}
    changes |= {("fees", "service", key): FEE[key] for key in FEE}
    configure(folder, changes | {SHARED: {START: 12, JULY: 15}})
    office = move(folder).open()
    assert get_settled_prices(office, JULY) == compute_own_prices(office.settings, JULY)
    assert not check_agreed_prices(office, "2026-07")
    require_kept(office, compute_own_prices(office.settings, JUNE))  # It had no window.
    for kind, body in (
        (Kind.DECLARE_PRICES, build_flat_prices(450_000)),
        (Kind.DECLARE_FEES, DeclareFees(FeeTable([]))),
        (Kind.DECLARE_VAT, DeclareVat(office.genesis.policy.vat)),
    ):
        assert attempt(folder, kind, body) == Verdict.PROPOSAL_REQUIRED
    close_month(Office.open(folder), 7)
    assert not list_notices(Office.open(folder).view, "community")
    market = encode(genesis4.write_market(office.market))
    successor = derive_genesis(office.view, MoveChanges("raft", "fixed", market, [], "", ""))
    assert (successor.version, successor.policy) == (5, None)
    _, keys = select_carried(
        office, keeps_market=True, seats=get_seats(office.genesis, office.view)
    )
    assert {UNVOTED_PRICES, POLICY, AGREED_VAT} <= set(keys)


def test_a_shared_day_does_not_get_the_price_of_a_later_market(folder):
    office = move(folder, "--market", "auction").open()
    tariff = office.terms.terms[0]
    room = tariff.retail_micro_per_kwh - tariff.network_fee_micro_per_kwh
    middle = (room + tariff.feed_in_micro_per_kwh) // 2
    require_kept(office, get_settled_prices(office, JUNE)._replace(shared=middle, delivered=middle))


def test_a_market_continues_with_the_terms_that_the_partners_see(tmp_path):
    folder = tmp_path / "c"
    run(
        "community",
        "init",
        folder,
        "--name",
        "S",
        "--unsealed",
        "--market",
        "auction",
        "--start",
        "2090-01-01",
    )
    run("community", "terms", folder, "retail=44", "--from", "2090-02-01")
    genesis = move(folder).open().genesis
    assert encode_policy(genesis)["terms"]["2090-02-01"]["retail"] == "44"
    entry = CarriedEntry(terms_key("community"), b"", encode(TermsHistory(genesis.terms)), [])
    link = replace(genesis.succession, root=compute_root([commit_to(entry)], NOTHING))
    shutil.rmtree(folder / LEDGER)
    create_ledger(folder, replace(genesis, succession=link), "embedded")
    body, payload = ImportState("", [], NOTHING), CarriedEntries([entry], [])
    assert attempt(folder, Kind.IMPORT_STATE, body, payload) == Verdict.IMPORT_WRONG


def test_a_partner_sees_the_policy_when_it_joins(folder, tmp_path):
    configure(folder, {("prices", "fee_per_month"): 1.5})
    home, file = tmp_path / "werk", tmp_path / "werk.candidate"
    run("community", "candidate", home, "--name", "werk", "--port", 7102, "-o", file)
    run("community", "move", folder, "--validator", file)
    join = "community", "join", home, "--genesis", folder / "genesis.json"
    assert all(text in run(*join) for text in ("12 ct/kWh", "10 ct/kWh", "1.50"))
    policy = json.loads(run(*join, "--json"))["policy"]
    assert (policy["prices"]["shared"], policy["fees"]["fee_per_month"]) == (12, 1.5)
    genesis = genesis_from_json((folder / "genesis.json").read_bytes(), "")
    twice = replace(genesis.policy, fees=FeeTable(2 * genesis.policy.fees.fees))
    for wrong in (replace(genesis, policy=twice), replace(genesis, app_version=9)):
        with pytest.raises(InputError):
            genesis_from_json(genesis_to_json(wrong), "")


def test_a_rejected_import_is_a_warning_until_the_right_one_follows(folder):
    def list_conditions():
        with closing(LedgerStore.open(folder / LEDGER, writable=False)) as store:
            return [(item.name, item.level) for item in check_import(StoredState(store))]

    begin(folder)
    assert not list_conditions()
    attempt(folder, Kind.IMPORT_STATE, ImportState("", [], NOTHING), CarriedEntries([], []))
    assert list_conditions() == [("import-rejected", "warning")]
    run("community", "move", folder)
    assert not list_conditions()


def test_a_backdated_notice_does_not_reprice_a_settled_day_of_a_contract(tmp_path):
    office = contract_market.new_market(tmp_path)
    contract = contract_market.sign_contract(office, "Ada", 50, 12)
    day = date(2026, 12, 15)
    contract_market.import_days(office, day, 1)
    office = move(office.folder).open()
    change = partial(contract_market.act, steps.change_price, office, "Rosa", contract.id)
    with pytest.raises(InputError, match="backdated"):
        change(price_micro_per_kwh=50_000, first_day=date(2026, 12, 14))
    change(price_micro_per_kwh=50_000, first_day=date(2026, 12, 16))


@pytest.mark.parametrize("is_edited", [False, True])
def test_a_move_carries_the_tariffs_of_settled_days(folder, is_edited):
    configure(folder, {("tariffs", "social"): {START: 8}})
    header, *rows = TABLE.splitlines()
    join(Office.open(folder), "\n".join([f"{header};Tarif", *(f"{row};social" for row in rows)]))
    take(Office.open(folder), day_file(folder.parent, JULY, ben=True))
    if is_edited:
        configure(folder, {("tariffs", "social"): {START: 8, JULY: 9}})
    office = move(folder).open()
    assert not office.view.keys("approvals/")
    assert bool(plan_enrolment(office, read_people(folder))) == is_edited
    if is_edited:
        with pytest.raises(InputError, match="m1-1"):
            close_month(office, 7)
