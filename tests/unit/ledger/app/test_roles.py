"""Each transaction type is permitted to exactly the roles in the documentation."""

from collections.abc import Callable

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
from tests.support.ledger_harness import (
    MARKET,
    METERING,
    SLOT,
    TARIFF,
    Bench,
    Signed,
    genesis_with,
    with_one_seat,
)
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

from gridpact.core.codec import decode
from gridpact.core.model import Certificate, Phase, Role, Side, Verdict
from gridpact.core.model.microgrids import GreenStep, StorageCertificate
from gridpact.core.model.preferences import Preference
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.interfaces import RULES_VERSION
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

OPEN_TO: dict[Kind, set[Role]] = {
    Kind.REGISTER_PARTICIPANT: {Role.OPERATOR},
    Kind.REGISTER_METER: {Role.OPERATOR, Role.METERING_OPERATOR},
    Kind.GRANT_ROLE: {Role.OPERATOR},
    Kind.ROTATE_KEY: set(Role),
    Kind.RAISE_RULES: {Role.OPERATOR},
    Kind.MARKET_TERMS: {Role.OPERATOR},
    Kind.STANDING_INSTRUCTIONS: {Role.MEMBER},
    Kind.BALLOT: {Role.MEMBER},
    Kind.BACK_VALIDATOR: {Role.MEMBER},
    Kind.PREFERENCE: {Role.MEMBER, Role.OPERATOR},
    Kind.PARTICIPATION: {Role.OPERATOR, Role.VALIDATOR},
    Kind.BARRIER: {Role.OPERATOR},
    Kind.DAY_TARIFF: {Role.PRICE_AUTHORITY},
    Kind.DEPOSIT: {Role.OPERATOR},
    Kind.WITHDRAW: {Role.MEMBER},
    Kind.PAYOUT: {Role.OPERATOR},
    Kind.TARIFF: {Role.PRICE_AUTHORITY},
    Kind.ORDER_BATCH: {Role.MEMBER},
    Kind.ORDER: {Role.MEMBER},
    Kind.CANCEL: {Role.MEMBER},
    Kind.PHASE: {Role.OPERATOR, Role.VALIDATOR},
    Kind.CLOSE_ACCOUNT: {Role.OPERATOR},
    Kind.SEALED_ORDER: {Role.MEMBER},
    Kind.REVEAL: {Role.MEMBER},
    Kind.CURTAILMENT: {Role.OPERATOR, Role.GRID_COMPANY},
    Kind.BID: {Role.MEMBER},
    Kind.STEPPED_BID: {Role.MEMBER},
    Kind.CLEARING: {Role.OPERATOR, Role.VALIDATOR},
    Kind.STORAGE_CLEARING: {Role.OPERATOR, Role.VALIDATOR},
    Kind.READING: {Role.METER, Role.METERING_OPERATOR},
    Kind.READING_BATCH: {Role.METER, Role.METERING_OPERATOR},
    Kind.REQUEST: {Role.MEMBER},
    Kind.SUPPLY_OFFER: {Role.MEMBER},
    Kind.SLOT_QUOTES: {Role.MEMBER},
    Kind.BLOCK_ORDER: {Role.MEMBER},
    Kind.BLOCK_PROPOSAL: {Role.OPERATOR, Role.VALIDATOR},
    Kind.MEMBER_CARBON: {Role.OPERATOR, Role.GRID_COMPANY},
    Kind.SLOT_CARBON: {Role.OPERATOR, Role.GRID_COMPANY},
    Kind.TRACE_REQUEST: {Role.GRID_COMPANY},
    Kind.TRACE_PACKAGE: {Role.SUBSTATION},
    Kind.TRACE_RESULT: {Role.CLOUD_PROVIDER, Role.GRID_COMPANY},
    Kind.TRACE_JUDGEMENT: {Role.GRID_COMPANY},
    Kind.TRACE_RATES: {Role.GRID_COMPANY},
    Kind.OPEN_ZONE: {Role.OPERATOR},
    Kind.REGISTER_DEVICE: {Role.ISSUER},
    Kind.DEVICE_READINGS: {Role.METER, Role.METERING_OPERATOR},
    Kind.ISSUE_CERTIFICATES: {Role.ISSUER},
    Kind.TRANSFER_CERTIFICATES: {Role.MEMBER},
    Kind.RETIRE_CERTIFICATES: {Role.MEMBER},
    Kind.LOCK_CERTIFICATES: {Role.MEMBER},
    Kind.FREE_CERTIFICATES: {Role.MEMBER},
    Kind.CORRECT_READING: {Role.METER, Role.METERING_OPERATOR},
    Kind.REPORT_OFFICIAL: {Role.ISSUER},
    Kind.EXPIRE_CERTIFICATES: {Role.ISSUER},
    Kind.CERTIFICATE_PREMIUM: {Role.MEMBER},
    Kind.ALLOWANCE_RULES: {Role.ALLOWANCE_AUTHORITY},
    Kind.ALLOCATION: {Role.ALLOWANCE_AUTHORITY},
    Kind.OPEN_CYCLE: {Role.ALLOWANCE_AUTHORITY},
    Kind.EMISSIONS: {Role.ALLOWANCE_AUTHORITY},
    Kind.VERIFY_CYCLE: {Role.ALLOWANCE_AUTHORITY},
    Kind.CLOSE_CYCLE: {Role.ALLOWANCE_AUTHORITY},
    Kind.ADVANCE_CYCLE: {Role.OPERATOR},
    Kind.SURRENDER: {Role.MEMBER},
    Kind.ALLOWANCE_CANCEL: {Role.MEMBER},
    Kind.ALLOWANCE_TRANSFER: {Role.MEMBER},
    Kind.GOODS_ORDER: {Role.MEMBER},
    Kind.GOODS_CANCEL: {Role.MEMBER},
    Kind.GOODS_MATCHING: {Role.OPERATOR},
    Kind.STANDING_ORDERS: {Role.MEMBER},
    Kind.MATCH_BOOKS: {Role.OPERATOR},
    Kind.ENLARGE_DEVICE: {Role.ISSUER},
    Kind.CERTIFICATE_CEILINGS: {Role.ISSUER},
    Kind.CONTRACT: {Role.MEMBER},
    Kind.CONTRACT_END: {Role.MEMBER},
    Kind.LINE_FAULT: {Role.GRID_COMPANY},
    Kind.CONTRACT_OFFER: {Role.MEMBER},
    Kind.BINDING_OFFER: {Role.MEMBER},
    Kind.ACCEPT_OFFER: {Role.MEMBER},
    Kind.ROUTES: {Role.OPERATOR, Role.GRID_COMPANY},
    Kind.PATHS: {Role.OPERATOR, Role.GRID_COMPANY},
    Kind.REGISTER_CHAIN: {Role.SUBSTATION},
    Kind.ANCHOR: {Role.SUBSTATION},
    Kind.CHAIN_FORK: {Role.OPERATOR, Role.VALIDATOR, Role.MEMBER, Role.AUDITOR, Role.SUBSTATION},
    Kind.INSTRUCTION: {Role.SUBSTATION},
    Kind.NODE_PART: {Role.MEMBER},
    Kind.CHAIN_PACKAGE: {Role.MEMBER},
    Kind.CHAIN_SHARE: {Role.SUBSTATION},
    Kind.CHAIN_DEPOSIT: {Role.SUBSTATION},
    Kind.MEMBERSHIP: {Role.OPERATOR},
    Kind.DAY_ENERGY: {Role.METERING_OPERATOR},
    Kind.SETTLE_DAY: {Role.OPERATOR},
    Kind.ISSUE_DOCUMENTS: {Role.OPERATOR},
    Kind.SETTLE_TIMED_DAY: {Role.OPERATOR},
    Kind.SETTLE_GRID_DAY: {Role.OPERATOR},
    Kind.MARKED_DAY_ENERGY: {Role.METERING_OPERATOR},
    Kind.BILL_DAY: {Role.OPERATOR},
    Kind.END_DAY: {Role.OPERATOR},
    Kind.ARCHIVE_PERIOD: {Role.OPERATOR},
    Kind.ARCHIVE_DAY: {Role.OPERATOR},
    Kind.MEMBER_KEY: {Role.OPERATOR},
    Kind.GRID_RULES: {Role.OPERATOR},
    Kind.GRID_LIMITS: {Role.GRID_COMPANY},
    Kind.CARBON_REPORT: {Role.VALIDATOR},
    Kind.UNIT_LIMITS: {Role.OPERATOR},
    Kind.RATING: {Role.OPERATOR},
    Kind.OWN_PRICES: {Role.MEMBER},
    Kind.OVERRIDE_DEVICES: {Role.METERING_OPERATOR},
    Kind.FUEL: {Role.OPERATOR},
    Kind.RECORD_IDENTITY: {Role.OPERATOR},
    Kind.REQUEST_PRICES: {Role.OPERATOR},
    Kind.INTENSITIES: {Role.OPERATOR},
    Kind.METER_SERVICE: {Role.OPERATOR},
    Kind.REPLACE_METER: {Role.OPERATOR},
    Kind.REQUEST_KEY: {Role.OPERATOR, Role.VALIDATOR, Role.MEMBER},
    Kind.SUSPEND_KEY: {Role.OPERATOR},
    Kind.REQUEST_ERASURE: {Role.OPERATOR},
    Kind.CONFIRM_ERASURE: {Role.VALIDATOR},
    **{kind: {Role.OPERATOR} for kind in (*SUCCESSION_BODIES, Kind.BEGIN_MOVE, Kind.RENAME_POINTS)},
    **{kind: {Role.VALIDATOR} for kind in (Kind.PROPOSE_MOVE, Kind.CONFIRM_MOVE, Kind.CANCEL_MOVE)},
    **{kind: {Role.MEMBER} for kind in SUPPLY_BODIES},
    # These need a seat instead of a role.
    **{kind: set(Role) for kind in GOVERNANCE_BODIES | SEAT_KEY_BODIES},
    Kind.CONFIRM_ELECTION: set(Role),
    **{kind: set(Role) for kind in PARENT_BODIES},  # a seat, or an admission
    Kind.DECLARE_FEES: {Role.OPERATOR},
    Kind.REQUEST_APPROVAL: {Role.OPERATOR},
    Kind.DECIDE_APPROVAL: {Role.OPERATOR, Role.VALIDATOR},
    Kind.PROPOSE_OVERSIGHT: set(Role),  # a seat
    Kind.PROPOSE_PRICES: set(Role),  # a seat
    Kind.DECLARE_PRICES: {Role.OPERATOR},
    Kind.DECLARE_VAT: {Role.OPERATOR},
    Kind.WITNESS_KEY: {Role.OPERATOR},
    Kind.CONFIRM_READINGS: {Role.VALIDATOR},
    Kind.RELEASE_READINGS: {Role.VALIDATOR},
    Kind.ACKNOWLEDGE_NOTICES: {Role.VALIDATOR},
}
"""Permitted roles according to docs/reference/transactions.md."""
ORDER = OrderPayload(Side.BID, 200_000, 1, 200_000, 0)
REPORT = ReportParticipation(MARKET, 1, "val-1", bytes(64), [("val-2", bytes(64))], 0)
MICROGRID = bids_of()["ann"]
STEPS = [GreenStep([500], 10_000)]
CERTIFICATE = Certificate(b"", b"", b"", b"", b"", [], [], [], [])
STORAGE_PROOF = StorageCertificate(b"", b"", b"", b"", b"", [], [], [], [], b"", b"")
WRITTEN = CERTIFICATE_BODIES | ALLOWANCE_BODIES | PATH_BODIES | CHAIN_BODIES | COMMUNITY_BODIES
WRITTEN |= GRID_BODIES | MOVE_BODIES | FUEL_BODIES | OWN_PRICE_BODIES | OVERRIDE_BODIES
WRITTEN |= LIFECYCLE_BODIES | GOVERNANCE_BODIES | ERASURE_BODIES | SUCCESSION_BODIES
WRITTEN |= SUPPLY_BODIES | LIMIT_BODIES | SEAT_KEY_BODIES | ELECTION_BODIES
WRITTEN |= PARENT_BODIES | OVERSIGHT_BODIES
WRITERS: dict[Kind, Callable[[Bench, str], Signed]] = {
    Kind.REGISTER_PARTICIPANT: lambda bench, sender: bench.register(f"of-{sender}", sender=sender),
    Kind.REGISTER_METER: lambda bench, sender: bench.meter("ann", f"m-{sender}", sender=sender),
    Kind.GRANT_ROLE: lambda bench, sender: bench.grant("ann", Role.ISSUER, sender=sender),
    Kind.ROTATE_KEY: lambda bench, sender: bench.rotate(sender, "another"),
    Kind.DEPOSIT: lambda bench, sender: bench.deposit("ann", 1, sender=sender),
    Kind.WITHDRAW: lambda bench, sender: bench.withdraw(sender, 1),
    Kind.PAYOUT: lambda bench, sender: bench.write(
        sender, Kind.PAYOUT, Deposit("ann", 0), MoneyPayload(1, "")
    ),
    Kind.TARIFF: lambda bench, sender: bench.tariff(first_s=SLOT + 9_000, sender=sender),
    Kind.ORDER_BATCH: lambda bench, sender: bench.order_batch(sender, [SLOT], [ORDER]),
    Kind.ORDER: lambda bench, sender: bench.bid(sender, 200_000, 1),
    Kind.CANCEL: lambda bench, sender: bench.cancel(sender, 1),
    Kind.PHASE: lambda bench, sender: bench.phase(Phase.CLEARED, sender=sender),
    Kind.CLOSE_ACCOUNT: lambda bench, sender: bench.write(
        sender, Kind.CLOSE_ACCOUNT, CloseAccount("ann", 0)
    ),
    Kind.RAISE_RULES: lambda bench, sender: bench.write(
        sender, Kind.RAISE_RULES, RaiseRules(RULES_VERSION, 0)
    ),
    Kind.MARKET_TERMS: lambda bench, sender: bench.write(
        sender, Kind.MARKET_TERMS, SetTerms(TERMS, 0)
    ),
    Kind.STANDING_INSTRUCTIONS: lambda bench, sender: bench.write(
        sender, Kind.STANDING_INSTRUCTIONS, SetInstructions(), StoredInstructions(b"{}")
    ),
    Kind.BALLOT: lambda bench, sender: bench.write(
        sender, Kind.BALLOT, CastBallot(), Ballot(["val-1"])
    ),
    Kind.PREFERENCE: lambda bench, sender: bench.write(
        sender, Kind.PREFERENCE, StatePreference(sender, 0), Preference("", 1, 0)
    ),
    Kind.CARBON_REPORT: lambda bench, name: bench.write(name, Kind.CARBON_REPORT, CARBON_REPORT),
    Kind.PARTICIPATION: lambda bench, sender: bench.write(sender, Kind.PARTICIPATION, REPORT),
    Kind.BARRIER: lambda bench, sender: bench.write(sender, Kind.BARRIER, Barrier(1)),
    Kind.DAY_TARIFF: lambda bench, sender: bench.write(
        sender, Kind.DAY_TARIFF, SetDayTariff(MARKET, SLOT + 9_000, 1, 900, TARIFF, 0)
    ),
    Kind.SEALED_ORDER: lambda bench, sender: bench.seal(sender, ORDER),
    Kind.REVEAL: lambda bench, sender: bench.reveal(sender, 1, ORDER),
    Kind.CURTAILMENT: lambda bench, sender: bench.curtailment((0, 1, "line-7"), sender=sender),
    Kind.BID: lambda bench, sender: bench.microgrid(sender, MICROGRID),
    Kind.STEPPED_BID: lambda bench, sender: bench.microgrid(sender, with_steps(MICROGRID, STEPS)),
    Kind.CLEARING: lambda bench, sender: bench.clearing(CERTIFICATE, sender=sender),
    Kind.STORAGE_CLEARING: lambda bench, sender: bench.clearing(STORAGE_PROOF, sender=sender),
    Kind.READING: lambda bench, sender: bench.reading("ann", sender=sender),
    Kind.READING_BATCH: lambda bench, sender: bench.batch("ann", [1], sender=sender),
    Kind.REQUEST: lambda bench, sender: request(bench, sender, 1),
    Kind.SUPPLY_OFFER: lambda bench, sender: supply(bench, sender, 1, 100_000),
    Kind.SLOT_QUOTES: lambda bench, sender: quotes(bench, sender, 1),
    Kind.BLOCK_ORDER: lambda bench, sender: block(bench, sender, 1),
    Kind.BLOCK_PROPOSAL: lambda bench, sender: proposal(bench, 0, sender=sender),
    Kind.MEMBER_CARBON: lambda bench, sender: bench.member_carbon("ann", *ANN, sender=sender),
    Kind.SLOT_CARBON: lambda bench, sender: bench.slot_carbon(*SLOTS, sender=sender),
    Kind.CONTRACT: lambda bench, sender: deal(bench, sender, terms_of(sender, "ann", 1)),
    Kind.CONTRACT_END: lambda bench, sender: deal(
        bench, sender, terms_of(sender, "ann", 1), end=True
    ),
    Kind.LINE_FAULT: lambda bench, sender: fault(bench, 0, 1, sender=sender),
    Kind.CONTRACT_OFFER: contract_offer,
    Kind.BINDING_OFFER: lambda bench, sender: binding_offer(bench, sender, 1),
    Kind.ACCEPT_OFFER: lambda bench, sender: accept_offer(bench, sender, "ann", 1),
    **{
        kind: lambda bench, sender, kind=kind, body=body: bench.write(sender, kind, body)
        for kind, body in TRACE_BODIES.items()
    },
    **{
        kind: lambda bench, sender, kind=kind, written=written: bench.write(sender, kind, *written)
        for kind, written in WRITTEN.items()
    },
}


def one_party_per_role() -> Bench:
    """`has-<role>` holds that role alone; the member is a participant with account and meter."""
    keys = SimulatedKeys(7)
    parties = [(name_of(role), role) for role in Role if role != Role.MEMBER]
    bench = Bench(with_one_seat(genesis_with(keys, parties=parties)), keys)
    bench.join("ann", name_of(Role.MEMBER))
    bench.open()
    return bench


def name_of(role: Role) -> str:
    return "has-" + str(role.name).lower().replace("_", "-")


@pytest.mark.parametrize("kind", Kind)
def test_a_kind_is_open_to_its_roles_and_to_no_other(kind: Kind) -> None:
    bench = one_party_per_role()
    for role in Role:
        transaction = WRITERS[kind](bench, name_of(role))
        if role in OPEN_TO[kind]:
            assert bench.told(transaction) != [Verdict.ROLE_MISSING]
        else:
            bench.refuse(transaction, Verdict.ROLE_MISSING)


@pytest.mark.parametrize("kind", Kind)
def test_one_of_several_roles_is_enough(kind: Kind) -> None:
    bench = one_party_per_role()
    sender = name_of(Role.MEMBER)
    for role in ~Role.WITNESS:  # Only a genesis file has that mark.
        bench.accept(bench.grant(sender, role))
    bench.open(first_s=SLOT + 900)
    assert bench.told(WRITERS[kind](bench, sender)) != [Verdict.ROLE_MISSING]


@pytest.mark.parametrize("kind", Kind)
def test_expired_transaction_only_consumes_its_nonce(kind: Kind) -> None:
    """The sender is authorized, and expiry is checked before any handler rule."""
    bench = one_party_per_role()
    bench.move(Phase.CLOSED)
    sender = name_of(min(OPEN_TO[kind]))
    raw, sealed = WRITERS[kind](bench, sender)
    envelope = decode(Envelope, raw)
    rule = KINDS[kind]
    late = bench.sign(
        sender,
        kind,
        decode(rule.body, envelope.public),
        None if rule.payload is None else decode(rule.payload, sealed[32:]),
        nonce=envelope.nonce,
        expiry_s=SLOT - 1,
    )
    bench.refuse(late, Verdict.EXPIRED)


def test_party_without_roles_can_send_nothing() -> None:
    bench = one_party_per_role()
    bench.accept(bench.grant(METERING, Role.METERING_OPERATOR, granted=0))
    bench.open(first_s=SLOT + 900)
    assert bench.party(METERING).roles == 0
    for kind in Kind:
        bench.refuse(WRITERS[kind](bench, METERING), Verdict.ROLE_MISSING)


def test_malformed_payload_takes_precedence_over_a_missing_role() -> None:
    """A decoding error is independent of roles and has the lower code."""
    bench = one_party_per_role()
    body = PlaceOrder(MARKET, SLOT)
    transaction = bench.write("auditor", Kind.ORDER, body, PlaceOrder(MARKET, SLOT))
    bench.refuse(transaction, Verdict.MALFORMED_PAYLOAD)


def test_the_table_of_kinds_asks_for_no_other_roles() -> None:
    assert set(KINDS) == set(Kind) == set(OPEN_TO)
    for kind, rule in KINDS.items():
        asked = {role for role in Role if role & rule.roles} or set(Role)
        assert asked == OPEN_TO[Kind(kind)]
