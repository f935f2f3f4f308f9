"""The hashes of a member's name, IBAN and VAT status, and the notice of their change."""

import pytest
from tests.support.governance import seats
from tests.support.oversight_cases import WitnessBench

from gridpact.core.model import Verdict
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.rules.identities import (
    Identity,
    IdentityChange,
    IdentityHashes,
    RecordIdentity,
)
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.succession.carry_over import select_entries


def record(bench, member, name=0, iban=0, vat=0):
    hashes = IdentityHashes(*(bytes([value]) * 32 for value in (name, iban, vat)))
    return bench.apply(Kind.RECORD_IDENTITY, RecordIdentity(member, 0), hashes)


def read_changes(bench):
    changes = {m: bench.view.get(f"identity-change/{m}", IdentityChange) for m in bench.members}
    return {member: change.fields for member, change in changes.items() if change}


@pytest.fixture
def bench():
    bench = WitnessBench()
    assert record(bench, "ann") == record(bench, "sun") == Verdict.ACCEPTED
    return bench


def test_first_and_repeated_hashes_raise_no_notice(bench):
    record(bench, "ann")
    assert record(bench, "nobody") == Verdict.UNKNOWN_PARTY
    assert bench.list_notices() == []


def test_one_notice_collects_all_changes_until_it_is_acknowledged(bench):
    first = bench.view.get("identity/ann", Identity)
    bench.run_until(bench.now_s + 60)
    record(bench, "ann", vat=1)
    (seen,) = bench.list_notices()
    record(bench, "ann", name=1)  # The VAT status returns, which must not hide its change.
    record(bench, "sun", iban=1)
    bench.refuse(bench.acknowledge(seen.number), Verdict.APPROVAL_UNKNOWN)
    (notice,) = bench.list_notices()
    assert notice.kind == NoticeKind.CHANGED_IDENTITY
    assert read_changes(bench) == {"ann": ["name", "vat"], "sun": ["iban"]}
    later = bench.view.get("identity/ann", Identity)
    assert later.name_since_s > later.iban_since_s == first.iban_since_s

    bench.accept(bench.acknowledge(notice.number))
    record(bench, "sun", name=1, iban=1)
    assert read_changes(bench) == {"sun": ["name"]}


def test_validators_that_move_carry_the_hashes_and_the_changes(bench):
    record(bench, "ann", name=1)
    keys = ("identity/ann", "identity/sun", "identity-change/ann")
    entries = {key: bench.view.entry(key) for key in keys}
    genesis = bench.genesis
    selection = select_entries(genesis, entries, LEAVES, keeps_market=False, seats=seats(bench))
    assert set(selection.carried) == set(keys)
