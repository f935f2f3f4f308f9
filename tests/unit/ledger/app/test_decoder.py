"""Stateless validation rejects bad transactions, with codes in the documented order."""

import msgspec
import pytest
from tests.support.allowance_bodies import ALLOWANCE_BODIES
from tests.support.bargain_harness import bids_of
from tests.support.bilateral_harness import (
    accept_offer,
    binding_offer,
    contract_offer,
    deal,
    fault,
    terms_of,
)
from tests.support.block_harness import block, proposal, quotes
from tests.support.carbon_cases import CARBON_REPORT
from tests.support.carbon_harness import ANN, SLOTS
from tests.support.certificate_cases import CERTIFICATE_BODIES
from tests.support.chain_harness import CHAIN_BODIES
from tests.support.community_cases import COMMUNITY_BODIES
from tests.support.election_cases import ELECTION_BODIES
from tests.support.erasure_cases import ERASURE_BODIES
from tests.support.fuel_cases import FUEL_BODIES
from tests.support.governance_cases import GOVERNANCE_BODIES
from tests.support.grid_cases import GRID_BODIES
from tests.support.ledger_harness import MARKET, SLOT, TARIFF, Bench, genesis_with
from tests.support.lifecycle_cases import LIFECYCLE_BODIES
from tests.support.limit_cases import LIMIT_BODIES
from tests.support.move_cases import MOVE_BODIES
from tests.support.override_cases import OVERRIDE_BODIES
from tests.support.oversight_cases import OVERSIGHT_BODIES
from tests.support.own_price_cases import OWN_PRICE_BODIES
from tests.support.parent_cases import PARENT_BODIES
from tests.support.path_cases import PATH_BODIES
from tests.support.request_harness import request, supply
from tests.support.seat_key_cases import SEAT_KEY_BODIES
from tests.support.succession_cases import SUCCESSION_BODIES
from tests.support.supply_cases import SUPPLY_BODIES
from tests.support.timetables import TERMS
from tests.support.trace_cases import TRACE_BODIES

from gridpact.core.codec import Wire, decode, encode, sha256
from gridpact.core.model import Certificate, Side, Verdict
from gridpact.core.model.microgrids import GreenStep, StorageCertificate
from gridpact.core.model.preferences import Preference
from gridpact.ledger.app.decoder import verify_payload_hash
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel.envelope import Envelope, Transaction, signing_digest
from gridpact.ledger.rules.preferences import StatePreference
from gridpact.ledger.rules.standing_instructions import SetInstructions, StoredInstructions
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.transactions import (
    Ballot,
    Barrier,
    CastBallot,
    CloseAccount,
    Deposit,
    Kind,
    MoneyPayload,
    OrderPayload,
    PlaceOrder,
    RaiseRules,
    SetDayTariff,
)
from gridpact.ledger.scores.participation import ReportParticipation
from gridpact.markets.microgrid.demand_steps import with_steps
from gridpact.node import SimulatedKeys

BODY = PlaceOrder(MARKET, SLOT)
PAYLOAD = OrderPayload(Side.BID, 200_000, 1, 200_000, 0)
REPORT = ReportParticipation(MARKET, 1, "val-1", bytes(64), [("val-2", bytes(64))], 0)


@pytest.fixture
def bench() -> Bench:
    return Bench()


def replace_fields(raw: bytes, **fields: object) -> bytes:
    """Return the canonical envelope with some fields replaced."""
    return encode(msgspec.structs.replace(decode(Envelope, raw), **fields))


def order(bench: Bench) -> tuple[bytes, bytes]:
    return bench.sign("auditor", Kind.ORDER, BODY, PAYLOAD, nonce=1)


def test_valid_envelope_is_decoded(bench: Bench) -> None:
    raw, sealed = order(bench)
    transaction = bench.application.readable(raw)
    assert transaction == Transaction(
        raw=raw,
        envelope=decode(Envelope, raw),
        id=sha256(raw),
        body=BODY,
        digest=signing_digest(bench.application.genesis_hash, raw),
    )
    assert verify_payload_hash(transaction, sealed, bench.application.rules) == Verdict.ACCEPTED


def test_size_is_checked_first() -> None:
    keys = SimulatedKeys(7)
    raw, sealed = order(Bench())
    limits = genesis_with(keys).limits
    for name, size, data in (("envelope_bytes", len(raw), raw), ("payload_bytes", 0, sealed)):
        for spare, verdict in ((0, Verdict.ACCEPTED), (-1, Verdict.OVERSIZED)):
            cap = (size or len(sealed)) + spare
            tight = msgspec.structs.replace(limits, **{name: cap})
            bench = Bench(genesis_with(keys, limits=tight), keys)
            if name == "envelope_bytes":
                read = bench.application.readable(data)
                assert isinstance(read, Transaction) == (verdict == Verdict.ACCEPTED)
                assert bench.application.readable(bytes(cap + 1)) == Verdict.OVERSIZED
            else:
                transaction = bench.application.readable(raw)
                assert isinstance(transaction, Transaction)
                assert verify_payload_hash(transaction, data, bench.application.rules) == verdict


@pytest.mark.parametrize(
    "spoil",
    [
        lambda raw: raw[:0],
        lambda raw: raw[:-1],
        lambda raw: raw + b"\x00",
        lambda raw: b"\x99" + raw[1:] + b"\xc0",
        lambda raw: b"\xdc\x00\x08" + raw[1:],
        lambda raw: raw[:1] + b"\xcc" + raw[1:],  # version 1 in a longer form
        lambda raw: msgspec.msgpack.encode([raw]),
    ],
)
def test_malformed_envelopes(bench: Bench, spoil: object) -> None:
    assert callable(spoil)
    raw, _ = order(bench)
    assert bench.application.readable(spoil(raw)) == Verdict.MALFORMED_ENVELOPE


@pytest.mark.parametrize(
    ("fields", "verdict"),
    [
        ({"version": 0}, Verdict.UNKNOWN_VERSION),
        ({"version": 2}, Verdict.UNKNOWN_VERSION),
        ({"version": 2, "kind": 99, "public": b"", "payload_hash": b""}, Verdict.UNKNOWN_VERSION),
        ({"kind": 0}, Verdict.UNKNOWN_KIND),
        ({"kind": 99, "public": b"", "payload_hash": b""}, Verdict.UNKNOWN_KIND),
        ({"public": b""}, Verdict.MALFORMED_BODY),
        ({"public": encode(BODY) + b"\x00"}, Verdict.MALFORMED_BODY),
        ({"public": b"\x92\xa3lv1\xcf\x00\x00\x00\x00\x00\x00\x00\x01"}, Verdict.MALFORMED_BODY),
        ({"kind": int(Kind.TARIFF)}, Verdict.MALFORMED_BODY),
        ({"public": b"", "payload_hash": b""}, Verdict.MALFORMED_BODY),
        ({"payload_hash": b""}, Verdict.PAYLOAD_MISMATCH),
        ({"payload_hash": bytes(31)}, Verdict.PAYLOAD_MISMATCH),
    ],
)
def test_first_fault_is_reported(bench: Bench, fields: dict[str, object], verdict: Verdict) -> None:
    raw, _ = order(bench)
    assert bench.application.readable(replace_fields(raw, **fields)) == verdict


@pytest.mark.parametrize("kind", Kind)
def test_an_envelope_names_a_payload_if_and_only_if_its_kind_has_one(
    bench: Bench, kind: Kind
) -> None:
    has_payload = KINDS[kind].payload is not None
    raw, _ = order(bench)
    fields = {"kind": int(kind), "public": encode(BODIES[kind])}
    for payload_hash in (b"", bytes(32)):
        read = bench.application.readable(replace_fields(raw, payload_hash=payload_hash, **fields))
        fits = bool(payload_hash) == has_payload
        assert (read if isinstance(read, Verdict) else Verdict.ACCEPTED) == (
            Verdict.ACCEPTED if fits else Verdict.PAYLOAD_MISMATCH
        )


def bodies() -> dict[Kind, Wire]:
    """One body of each kind, as the bench writes them."""
    bench = Bench()
    transactions = [
        bench.register("ann"),
        bench.meter("ann"),
        bench.grant("ann", 1),
        bench.write("ann", Kind.RAISE_RULES, RaiseRules(6, 0)),
        bench.write("ann", Kind.MARKET_TERMS, SetTerms(TERMS, 0)),
        bench.write("ann", Kind.STANDING_INSTRUCTIONS, SetInstructions(), StoredInstructions(b"")),
        bench.write("ann", Kind.BALLOT, CastBallot(), Ballot(["val-1"])),
        bench.write("ann", Kind.PREFERENCE, StatePreference("ann", 0), Preference("", 1, 0)),
        bench.write("ann", Kind.CARBON_REPORT, CARBON_REPORT),
        bench.write("ann", Kind.PARTICIPATION, REPORT),
        bench.write("ann", Kind.DAY_TARIFF, SetDayTariff(MARKET, SLOT, 1, 900, TARIFF, 0)),
        bench.rotate("ann", "ann"),
        bench.deposit("ann", 1),
        bench.withdraw("ann", 1),
        bench.write("ann", Kind.PAYOUT, Deposit("ann", 0), MoneyPayload(1, "")),
        bench.tariff(),
        bench.bid("ann", 1, 1),
        bench.cancel("ann", 1),
        bench.order_batch("ann", [SLOT], [PAYLOAD]),
        bench.phase(1),
        bench.write("operator", Kind.CLOSE_ACCOUNT, CloseAccount("ann", 0)),
        bench.seal("ann", PAYLOAD),
        bench.reveal("ann", 1, PAYLOAD),
        bench.curtailment((0, 1, "line-7")),
        bench.microgrid("ann", bids_of()["ann"]),
        bench.microgrid("ann", with_steps(bids_of()["ann"], [GreenStep([1], 1)])),
        bench.clearing(Certificate(b"", b"", b"", b"", b"", [], [], [], [])),
        bench.clearing(StorageCertificate(b"", b"", b"", b"", b"", [], [], [], [], b"", b"")),
        bench.reading("ann"),
        bench.batch("ann", [1, -1]),
        bench.member_carbon("ann", *ANN),
        bench.slot_carbon(*SLOTS),
        request(bench, "ann", 1),
        supply(bench, "ann", 1, 100_000),
        quotes(bench, "ann", 1),
        block(bench, "ann", 1),
        proposal(bench, 0),
        deal(bench, "ann", terms_of("ann", "bob", 1)),
        deal(bench, "ann", terms_of("ann", "bob", 1), end=True),
        fault(bench, 0, 1),
        contract_offer(bench, "ann"),
        binding_offer(bench, "ann", 1),
        accept_offer(bench, "ann", "bob", 1),
        *(bench.write("ann", kind, body) for kind, body in TRACE_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in CERTIFICATE_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in ALLOWANCE_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in PATH_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in GRID_BODIES.items()),
        bench.write("ann", Kind.BARRIER, Barrier(1)),
        *(bench.write("ann", kind, *written) for kind, written in COMMUNITY_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in LIFECYCLE_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in GOVERNANCE_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in SEAT_KEY_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in ELECTION_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in LIMIT_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in SUCCESSION_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in MOVE_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in FUEL_BODIES.items()),
        bench.write("ann", Kind.OWN_PRICES, *OWN_PRICE_BODIES[Kind.OWN_PRICES]),
        bench.write("ann", Kind.OVERRIDE_DEVICES, *OVERRIDE_BODIES[Kind.OVERRIDE_DEVICES]),
        *(bench.write("ann", kind, *written) for kind, written in ERASURE_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in SUPPLY_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in CHAIN_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in PARENT_BODIES.items()),
        *(bench.write("ann", kind, *written) for kind, written in OVERSIGHT_BODIES.items()),
    ]
    read = [bench.application.readable(raw) for raw, _ in transactions]
    return {Kind(t.envelope.kind): t.body for t in read if isinstance(t, Transaction)}


BODIES = bodies()


def test_the_bench_writes_every_kind() -> None:
    assert set(BODIES) == set(Kind)


def test_payload_must_match_the_hash_in_the_envelope(bench: Bench) -> None:
    raw, sealed = order(bench)
    transaction = bench.application.readable(raw)
    assert isinstance(transaction, Transaction)
    for other in (b"", sealed[:-1], sealed + b"\x00", sealed[:32], bytes(32) + sealed[32:]):
        verdict = verify_payload_hash(transaction, other, bench.application.rules)
        assert verdict == Verdict.PAYLOAD_MISMATCH


def test_a_kind_without_payload_takes_none(bench: Bench) -> None:
    raw, _ = bench.tariff()
    transaction = bench.application.readable(raw)
    assert isinstance(transaction, Transaction)
    rules = bench.application.rules
    assert verify_payload_hash(transaction, b"", rules) == Verdict.ACCEPTED
    assert verify_payload_hash(transaction, bytes(40), rules) == Verdict.PAYLOAD_MISMATCH


def test_the_same_bytes_on_another_chain_have_another_digest() -> None:
    keys = SimulatedKeys(7)
    here, there = (
        Bench(genesis_with(keys), keys),
        Bench(genesis_with(keys, orders_per_slot=9), keys),
    )
    raw, _ = order(here)
    read = [bench.application.readable(raw) for bench in (here, there)]
    assert isinstance(read[0], Transaction)
    assert isinstance(read[1], Transaction)
    assert read[0].id == read[1].id
    assert read[0].digest != read[1].digest
