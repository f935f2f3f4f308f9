"""Freezing a chain, and importing its state into a successor."""

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import OPERATOR, Bench, genesis_with
from tests.support.succession_cases import world
from tests.support.timetables import TERMS

from gridpact.core.codec import encode, sha256
from gridpact.core.model import Party, Role, Verdict
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.types import GridPrices
from gridpact.ledger.kernel import Account
from gridpact.ledger.rules.genesis import Succession
from gridpact.ledger.rules.keys import RulesInForce
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.paths import Routes
from gridpact.ledger.settlement import NO_BILL
from gridpact.ledger.succession.carry_over import (
    PARTIES,
    commit_to,
    compute_root,
    get_owner,
    select_entries,
)
from gridpact.ledger.succession.types import (
    HANDOVER,
    IMPORT,
    NOTHING,
    CarriedEntries,
    CarriedEntry,
    CarriedRow,
    Freeze,
    Handover,
    ImportState,
)
from gridpact.node.transactions.keys import SimulatedKeys

SALT = b"\x07" * 32
ACCOUNT = CarriedEntry("account/ann", SALT, encode(Account(3, -1, 0, 0)), [])


def root_of(entries, rest=NOTHING):
    return compute_root([(item.key, sha256(item.salt + item.value)) for item in entries], rest)


def start_successor(entries):
    link = Succession(NOTHING, root_of(entries), 1)
    return Bench(replace(Bench().genesis, version=5, succession=link))


def sign_import(bench, entry, rest=(), owner=None):
    is_party = entry.key.partition("/")[0] in PARTIES
    owner = get_owner(entry.key, LEAVES) if owner is None else owner
    body = ImportState(owner, [entry] if is_party else [], root_of(rest))
    payload = CarriedEntries([] if is_party else [entry], [])
    return bench.write(OPERATOR, Kind.IMPORT_STATE, body, payload)


def admit(bench, transaction):
    return bench.application.check_tx(bench.candidate(*transaction))


def test_a_successor_receives_the_state_that_a_frozen_chain_hands_over():
    old = world()
    state = dict(old.application.state.entries)
    keys = select_entries(old.genesis, state, LEAVES, keeps_market=True).carried
    entries = [CarriedEntry(key, state[key].salt, state[key].encoded, []) for key in keys]
    old.accept(old.write(OPERATOR, Kind.FREEZE, Freeze(1, NOTHING)))
    assert old.value(HANDOVER, Handover).root == root_of(entries)
    assert not any(entry.salt for entry in old.application.state.entries.values())
    assert admit(old, old.deposit("ann", 1)) == Verdict.CHAIN_FROZEN
    assert admit(old, old.bid("ann", 200_000, 1)) == Verdict.CHAIN_FROZEN

    new = start_successor(entries)
    new.accept(*(sign_import(new, entry, entries[n + 1 :]) for n, entry in enumerate(entries)))
    assert new.entry(IMPORT) is None
    assert all(new.entry(key).content() == state[key].content() for key in keys)
    new.refuse(sign_import(new, ACCOUNT), Verdict.IMPORT_WRONG)
    new.accept(new.deposit("ann", 1))


@pytest.mark.parametrize(("rules", "verdict"), [(7, Verdict.IMPORT_WRONG), (8, Verdict.ACCEPTED)])
def test_only_rules_8_import_grid_prices(rules, verdict):
    entry = CarriedEntry("grid-prices/lv1/2026-11-03", b"", encode(GridPrices(2, 1, None)), [])
    link = Succession(NOTHING, root_of([entry]), 1)
    bench = Bench(replace(Bench().genesis, version=5, app_version=rules, succession=link))
    assert bench.told(sign_import(bench, entry)) == [verdict]


def test_nothing_else_happens_before_the_import():
    bench = start_successor([ACCOUNT])
    assert admit(bench, bench.register("bob")) == Verdict.IMPORT_PENDING


def test_a_chain_with_several_validators_cannot_be_frozen():
    bench = Bench(genesis_with(SimulatedKeys(7)))
    bench.refuse(bench.write(OPERATOR, Kind.FREEZE, Freeze(1, NOTHING)), Verdict.NOT_MOVABLE)


def test_an_import_must_match_the_root_and_name_its_owner():
    other = replace(ACCOUNT, key="account/bob")
    bench = start_successor([ACCOUNT, other])
    richer = replace(ACCOUNT, value=encode(Account(3, -1, 5, 0)))
    bench.refuse(sign_import(bench, richer, [other]), Verdict.IMPORT_WRONG)
    bench.refuse(sign_import(bench, other), Verdict.IMPORT_WRONG)
    bench.refuse(sign_import(bench, other, [ACCOUNT]), Verdict.IMPORT_WRONG)  # swaps the owners
    bench.refuse(sign_import(bench, ACCOUNT), Verdict.IMPORT_WRONG)  # would omit the rest
    bench.refuse(sign_import(bench, ACCOUNT, [other], owner="bob"), Verdict.IMPORT_WRONG)
    bench.accept(sign_import(bench, ACCOUNT, [other]))


@pytest.mark.parametrize(
    ("value", "verdict"), [(b"", Verdict.ACCEPTED), (encode(NO_BILL), Verdict.IMPORT_WRONG)]
)
def test_an_erased_row_of_an_archive_carries_no_value(value, verdict):
    row = CarriedRow(CarriedEntry("bill/ann/2026-11", b"", value, []), "2026-11", 0, SALT)
    link = Succession(NOTHING, compute_root([commit_to(row)], NOTHING), 1)
    bench = Bench(replace(Bench().genesis, version=5, succession=link))
    body, payload = ImportState("", [], NOTHING), CarriedEntries([], [row])
    assert bench.told(bench.write(OPERATOR, Kind.IMPORT_STATE, body, payload)) == [verdict]


@pytest.mark.parametrize(
    "entry",
    [
        CarriedEntry("party/eve", b"", encode(Party(SALT, int(Role.OPERATOR), 0, 0)), []),
        CarriedEntry(f"party/{OPERATOR}", b"", encode(Party(SALT, int(Role.MEMBER), 0, 0)), []),
        CarriedEntry("routes/lv1", SALT, encode(Routes([], [])), []),
        CarriedEntry("rules", b"", encode(RulesInForce(5)), []),
        CarriedEntry("bill/ann/2026-11", SALT, encode(NO_BILL), [(SALT, b"\x90")]),
        CarriedEntry("bill/ann", SALT, encode(NO_BILL), []),
        replace(ACCOUNT, value=encode(TERMS)),
    ],
    ids=lambda entry: entry.key,
)
def test_a_root_cannot_hide_powers_or_invalid_entries(entry):
    bench = start_successor([entry])
    bench.refuse(sign_import(bench, entry), Verdict.IMPORT_WRONG)
