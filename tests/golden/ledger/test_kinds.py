"""Golden encodings of every transaction type and every hashed struct.

A tag never changes its meaning or its schema. A difference here makes old ledgers unreadable, so it
requires a new transaction type or an entry in docs/reference/formats.md. Keys, salts and the
chain id are constants, so nothing depends on simulated keys.
"""

from collections.abc import Callable
from pathlib import Path

import msgspec
from nacl.bindings import crypto_sign_open, crypto_sign_seed_keypair
from tests.support.allowance_bodies import ALLOWANCE_BODIES, ALLOWANCE_VALUES, RULES
from tests.support.certificate_cases import CERTIFICATE_BODIES
from tests.support.certificate_harness import ROOF
from tests.support.chain_harness import CHAIN_BODIES, VALIDATORS
from tests.support.community_cases import COMMUNITY_BODIES, COMMUNITY_VALUES
from tests.support.election_cases import ELECTION_BODIES, ELECTION_VALUES
from tests.support.erasure_cases import ERASURE_BODIES, ERASURE_VALUES
from tests.support.fuel_cases import FUEL_BODIES, FUEL_VALUES
from tests.support.goods_cases import GOODS_VALUES
from tests.support.governance_cases import GOVERNANCE_BODIES, GOVERNANCE_VALUES
from tests.support.grid_cases import GRID_BODIES, GRID_VALUES
from tests.support.lifecycle_cases import LIFECYCLE_BODIES, LIFECYCLE_VALUES
from tests.support.limit_cases import LIMIT_BODIES, LIMIT_VALUES
from tests.support.move_cases import MOVE_BODIES, MOVE_VALUES
from tests.support.override_cases import OVERRIDE_BODIES, OVERRIDE_VALUES
from tests.support.oversight_cases import OVERSIGHT_BODIES, OVERSIGHT_VALUES
from tests.support.own_price_cases import OWN_PRICE_BODIES, OWN_PRICE_VALUES
from tests.support.parent_cases import PARENT_BODIES, PARENT_VALUES
from tests.support.path_cases import PATH_BODIES, ROUTES, SENT
from tests.support.seat_key_cases import SEAT_KEY_BODIES, SEAT_KEY_VALUES
from tests.support.succession_cases import SUCCESSION_BODIES, SUCCESSION_VALUES
from tests.support.supply_cases import SUPPLY_BODIES, SUPPLY_VALUES
from tests.support.timetables import TERMS as MARKET_TERMS

from gridpact.core.codec import Wire, decode, encode, sha256, tagged_hash
from gridpact.core.model import (
    AccountMode,
    Agreement,
    Bill,
    BillLine,
    CarbonLine,
    CarbonRules,
    CarbonStatement,
    CarbonStore,
    Certificate,
    Clearing,
    Clock,
    Closure,
    Contract,
    CreditNote,
    Flow,
    LineKind,
    MemberCarbon,
    MemberParts,
    Meter,
    Metering,
    MicrogridBid,
    Order,
    Party,
    Phase,
    Quality,
    Reading,
    Role,
    Seal,
    SharedEnergy,
    Side,
    SlotBid,
    SlotCarbon,
    SlotContracts,
    SlotOrders,
    SlotReadings,
    SlotSeals,
    SlotState,
    SlotTariff,
    TieRule,
)
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import (
    BoughtPart,
    Bundle,
    CorrectedUse,
    DailyUse,
    DatedPremium,
    Device,
    FinalSlots,
    Holding,
    ListedDevice,
    MeasuredDay,
    Origin,
    OwnCertificates,
    PowerLimits,
    Premiums,
    Registers,
    RetiredCertificates,
    SoldPart,
    SourceSums,
    Support,
    UseLine,
    Zone,
    ZoneDay,
)
from gridpact.core.model.microgrids import (
    Carry,
    GreenStep,
    SlotSteps,
    SteppedBid,
    Storage,
    StorageCertificate,
    Turbine,
)
from gridpact.core.model.preferences import Preference
from gridpact.core.model.trace_jobs import (
    ProviderStanding,
    TraceComparison,
    TraceJob,
    TraceMode,
    TraceNeed,
    TracePayment,
    TraceResidualCheck,
    TraceRun,
    TraceState,
    TraceTerms,
)
from gridpact.ledger.allowances.types import (
    Allocation,
    AllocationPayload,
    AllowanceHolding,
    AllowanceStatement,
    Basis,
    Cycle,
    CycleState,
    Duty,
    EmissionsPayload,
    Flows,
    Scheme,
)
from gridpact.ledger.anchoring.instructions import Instruction, RecordedHash
from gridpact.ledger.anchoring.types import Anchor, SlaveChain
from gridpact.ledger.app import genesis3
from gridpact.ledger.app.genesis_files import GENESIS_VERSION, genesis_hash
from gridpact.ledger.app.transaction_types import KINDS, LEAVES
from gridpact.ledger.carbon.tracing_accuracy import (
    CarbonChecks,
    CarbonTotals,
    CheckedSlot,
    ReportCarbon,
)
from gridpact.ledger.goods.types import GoodsOrder, GoodsOrders, GoodsTrades
from gridpact.ledger.kernel import Account, Secret
from gridpact.ledger.kernel.blocks import (
    FORMAT_VERSION,
    EngineState,
    Proposal,
    Receipt,
    Record,
    engine_root,
    proposal_hash,
    record_hash,
    validators_id,
)
from gridpact.ledger.kernel.envelope import (
    ENVELOPE_VERSION,
    Envelope,
    countersign_digest,
    sealed_payload,
    sign_envelope,
    signing_digest,
)
from gridpact.ledger.rules.calendar import Calendar, Run
from gridpact.ledger.rules.genesis import (
    PAPER_SCORING,
    FallbackRule,
    GenesisParty,
    Limits,
    Rehearsal,
    Validator,
)
from gridpact.ledger.rules.interfaces import SIMULATION_RULES
from gridpact.ledger.rules.keys import (
    Participation,
    RoundDeal,
    RoundDeals,
    Rounds,
    RulesInForce,
    Upgrade,
    VotingWeights,
)
from gridpact.ledger.rules.paths import Connection
from gridpact.ledger.rules.preferences import StatePreference
from gridpact.ledger.rules.standing_instructions import SetInstructions, StoredInstructions
from gridpact.ledger.rules.terms import TermsHistory
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.timetable import Lapse, Schedule, TradingDay
from gridpact.ledger.rules.transactions import (
    AllotMemberCarbon,
    AllotSlotCarbon,
    Ballot,
    Barrier,
    BatchPayload,
    BidPayload,
    CancelOrder,
    CastBallot,
    Claim,
    CloseAccount,
    Curtail,
    CurtailedTrade,
    CurtailmentPayload,
    Deposit,
    Endorsement,
    GrantRole,
    JudgeResults,
    Kind,
    MemberCarbonPayload,
    MoneyPayload,
    MovePhase,
    OrderBatchPayload,
    OrderPayload,
    ParticipantPayload,
    PlaceBid,
    PlaceOrder,
    PlaceOrderBatch,
    ProposeClearing,
    PublishRates,
    RaiseRules,
    ReadingPayload,
    RegisterMeter,
    RegisterParticipant,
    ReportBatch,
    ReportReading,
    RequestTrace,
    RevealOrder,
    RotateKey,
    SealOrder,
    SendPackage,
    SendResult,
    SetDayTariff,
    SetTariff,
    SlotReading,
    SteppedBidPayload,
    Withdraw,
    order_commitment,
)
from gridpact.ledger.scores.participation import ReportParticipation
from gridpact.ledger.settlement.composite_score import CompositeParts, RoundEnergy
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.markets.bilateral.acceptance import (
    Acceptance,
    AcceptedOffer,
    AcceptedOffers,
    BindingOffer,
    BindingOffers,
    OfferedEnergy,
)
from gridpact.markets.bilateral.defaults import Default, SlotDefaults
from gridpact.markets.bilateral.handling_fees import FeesDue
from gridpact.markets.bilateral.offers import ContractOffer, OpenOffer, OpenOffers
from gridpact.markets.bilateral.pairs import Partner, Partners
from gridpact.markets.bilateral.terms import (
    ContractBody,
    ContractTerms,
    Deal,
    SignedTerms,
    SlotDeals,
    contract_id,
    end_of,
)
from gridpact.markets.blocks.terms import (
    AcceptedBlock,
    BestProposal,
    BlockPayload,
    BlockResults,
    BlockRun,
    PlacedBlock,
    PlacedOrders,
    PlacedQuotes,
    Position,
    ProposalBody,
    Quote,
    QuotesPayload,
    SlotOutcome,
)
from gridpact.markets.order_book.ledger.gates import EarlierGates
from gridpact.markets.requests.terms import (
    RecentTrades,
    RequestBody,
    RequestPayload,
    SlotRequest,
    SupplyCall,
)

CHAIN, SALT = b"\x11" * 32, b"\x22" * 32
PUBLIC_KEY, SIGNING_KEY = crypto_sign_seed_keypair(b"\x33" * 32)
HASH, KEY = b"\x44" * 32, b"\x55" * 32
SLOT, TIME_MS = 1_699_999_200, 1_699_990_000_123
TARIFF = SlotTariff(300_000, 80_000, 20_000, "north", "2023-11-14")
READING = Reading("ann.meter", "metering", 2, Quality.ESTIMATED, 250, 0)
MICROGRID = MicrogridBid(
    load_wh=[3_000, 2_500],
    green_demand_wh=[2_000, 0],
    renewable_wh=[0, 4_000],
    shortage_micro_per_kwh=60_000,
    turbine=Turbine(15, 85_000, 1_500),
    storage=Storage(1_000, 950, 940, 0, 4_000_000_000, 2_000_000_000, 1_999_000_000),
)
STEPPED = SteppedBid(
    *msgspec.structs.astuple(MICROGRID),
    lower_steps=[GreenStep([800, 0], 20_000), GreenStep([0, 0], 5_000)],
)
AGREEMENT = Agreement(
    transfer_nano=-660_000_000,
    green_wh=3_000,
    charge_wh=0,
    discharge_wh=250,
    turbine_wh=40,
    sales=[Flow("bob", 500, 340_000)],
    purchases=[Flow("sun", 3_000, 360_000)],
    escrow_nano=720_000_000,
)
PART = MemberCarbon(
    load_wh=100,
    generated_wh=900,
    charged_wh=200,
    discharged_wh=0,
    load_ug=4_000_000,
    charged_ug=8_000_000,
    discharged_ug=0,
)
SLOT_CARBON = SlotCarbon(
    import_mg_per_kwh=400_000,
    imported_wh=450,
    generated_wh=900,
    discharged_wh=0,
    load_wh=1_100,
    charged_wh=200,
    lost_wh=50,
    exported_wh=0,
    imported_ug=180_000_000,
    generated_ug=36_000_000,
    discharged_ug=0,
    load_ug=198_285_714,
    charged_ug=8_000_000,
    lost_ug=9_714_286,
    exported_ug=0,
)

AGREED = ContractTerms(7, "sol", "bea", 550_000, [10_000, 0, 2_500])
TERMS = TraceTerms(
    first_start_s=SLOT,
    slots=4,
    substations=["north", "south"],
    providers=["cloud-1", "cloud-2", "cloud-3"],
    mode=TraceMode.DOUBLE,
    fee_nano=1_000_000_000,
    centre_cost_nano=5_000_000_000,
    packages_by_s=SLOT + 3_600,
    results_by_s=SLOT + 7_200,
)

QUOTE = Quote(Side.OFFER, 150_000, 100)
BLOCK = BlockPayload(Side.BID, 280_000, [800, 800, 400], 20, 12)

BODIES: dict[Kind, tuple[Wire, Wire | None]] = {
    Kind.REGISTER_PARTICIPANT: (
        RegisterParticipant("ann", KEY, TIME_MS),
        ParticipantPayload(HASH, AccountMode.CREDIT_LIMIT, 5_000_000_000),
    ),
    Kind.REGISTER_METER: (RegisterMeter("ann.meter", KEY, "ann", "metering", TIME_MS), None),
    Kind.GRANT_ROLE: (GrantRole("ann", int(Role.PRICE_AUTHORITY), 1, TIME_MS), None),
    Kind.ROTATE_KEY: (RotateKey(KEY, TIME_MS), None),
    Kind.DEPOSIT: (Deposit("ann", TIME_MS), MoneyPayload(10_000_000_000, "transfer 7")),
    Kind.WITHDRAW: (Withdraw(TIME_MS), MoneyPayload(1, "")),
    Kind.PAYOUT: (Deposit("ann", TIME_MS), MoneyPayload(5, "R-7")),
    Kind.TARIFF: (SetTariff("lv1", SLOT, 96, TARIFF, TIME_MS), None),
    Kind.RAISE_RULES: (RaiseRules(6, TIME_MS), None),
    Kind.BALLOT: (CastBallot(), Ballot(["val-4", "val-1"])),
    Kind.MARKET_TERMS: (SetTerms(MARKET_TERMS, TIME_MS), None),
    Kind.STANDING_INSTRUCTIONS: (SetInstructions(), StoredInstructions(b'{"sell_above":9}')),
    Kind.PREFERENCE: (StatePreference("ann", TIME_MS), Preference("elm-street", 1, 0)),
    Kind.CARBON_REPORT: (ReportCarbon("lv1", SLOT, [CarbonTotals(4, 3, 2, 1)], TIME_MS), None),
    Kind.PARTICIPATION: (
        ReportParticipation("lv1", 30, "val-1", bytes(64), [("val-2", bytes(64))], TIME_MS),
        None,
    ),
    Kind.DAY_TARIFF: (SetDayTariff("lv1", SLOT, 6, 10_800, TARIFF, TIME_MS), None),
    Kind.ORDER: (
        PlaceOrder("lv1", SLOT),
        OrderPayload(Side.BID, 200_000, 1_500, 250_000, TIME_MS),
    ),
    Kind.ORDER_BATCH: (
        PlaceOrderBatch("lv1", [SLOT, SLOT + 1_800]),
        OrderBatchPayload([OrderPayload(side, 200_000, 1_500, 200_000, TIME_MS) for side in Side]),
    ),
    Kind.CANCEL: (CancelOrder("lv1", SLOT, 12), None),
    Kind.PHASE: (MovePhase("lv1", 7, Phase.CLEARED, SLOT, 4, SLOT + 900), None),
    Kind.CLOSE_ACCOUNT: (CloseAccount("ann", TIME_MS), None),
    Kind.SEALED_ORDER: (
        SealOrder("lv1", SLOT, order_commitment("operator", "lv1", SLOT, HASH)),
        None,
    ),
    Kind.REVEAL: (
        RevealOrder("lv1", SLOT, 12),
        OrderPayload(Side.BID, 200_000, 1_500, 250_000, TIME_MS),
    ),
    Kind.CURTAILMENT: (
        Curtail("lv1", SLOT, TIME_MS),
        CurtailmentPayload([CurtailedTrade(0, 50, "line-7"), CurtailedTrade(3, 1, "bus-2")]),
    ),
    Kind.BID: (PlaceBid("mg", SLOT), BidPayload(MICROGRID)),
    Kind.STEPPED_BID: (PlaceBid("mg", SLOT), SteppedBidPayload(STEPPED)),
    Kind.CLEARING: (
        ProposeClearing("mg", SLOT, ["mite"]),
        Certificate(
            plan=b"plan",
            duals=b"duals",
            balance_duals=b"balance",
            alone_plan=b"alone",
            alone_duals=b"",
            cost_nano=[60_000_000, -5],
            alone_cost_nano=[1_020_000_000, 0],
            transfer_nano=[-660_000_000, 660_000_000],
            first_transfer_nano=[-330_000_000, 330_000_000],
        ),
    ),
    Kind.STORAGE_CLEARING: (
        ProposeClearing("mg", SLOT, []),
        StorageCertificate(b"p", b"d", b"b", b"a", b"", [6], [7], [0], [0], b"later", b"duals"),
    ),
    Kind.MEMBER_CARBON: (
        AllotMemberCarbon("lv1", SLOT, "ann", TIME_MS),
        MemberCarbonPayload([PART, PART]),
    ),
    Kind.SLOT_CARBON: (AllotSlotCarbon("lv1", SLOT, [SLOT_CARBON], HASH, TIME_MS), None),
    Kind.READING_BATCH: (
        ReportBatch("lv1", SLOT, "ann", "ann.meter"),
        BatchPayload(
            1, [SlotReading(Quality.MEASURED, 250, 0), SlotReading(Quality.SUBSTITUTED, 0, 40)]
        ),
    ),
    Kind.READING: (
        ReportReading("lv1", SLOT, "ann", "ann.meter"),
        ReadingPayload(2, Quality.ESTIMATED, 250, 0),
    ),
    Kind.REQUEST: (RequestBody("rq", SLOT), RequestPayload(505, 280_000, TIME_MS)),
    Kind.SUPPLY_OFFER: (RequestBody("rq", SLOT), RequestPayload(100, 150_000, TIME_MS)),
    Kind.SLOT_QUOTES: (PlaceOrder("bk", SLOT), QuotesPayload([QUOTE])),
    Kind.BLOCK_ORDER: (PlaceOrder("bk", SLOT), BLOCK),
    Kind.BLOCK_PROPOSAL: (
        ProposalBody("bk", SLOT, [AcceptedBlock(0, 3), AcceptedBlock(2, 0)]),
        None,
    ),
    Kind.TRACE_REQUEST: (RequestTrace("lv1", TERMS), None),
    Kind.TRACE_PACKAGE: (SendPackage("dso", 12, HASH), None),
    Kind.TRACE_RESULT: (SendResult("dso", 12, HASH, KEY), None),
    Kind.TRACE_JUDGEMENT: (
        JudgeResults(12, [TraceComparison(0, 1, 0)], [TraceResidualCheck(1, 1)]),
        None,
    ),
    Kind.TRACE_RATES: (PublishRates(12, HASH, [HASH, KEY]), None),
    **CERTIFICATE_BODIES,
    **ALLOWANCE_BODIES,
    **PATH_BODIES,
    **GRID_BODIES,
    **CHAIN_BODIES,
    **COMMUNITY_BODIES,
    **LIFECYCLE_BODIES,
    **GOVERNANCE_BODIES,
    **PARENT_BODIES,
    **SEAT_KEY_BODIES,
    **ELECTION_BODIES,
    **ERASURE_BODIES,
    **LIMIT_BODIES,
    **OVERSIGHT_BODIES,
    **SUCCESSION_BODIES,
    **MOVE_BODIES,
    **FUEL_BODIES,
    **OWN_PRICE_BODIES,
    **OVERRIDE_BODIES,
    **SUPPLY_BODIES,
    Kind.BARRIER: (Barrier(12), None),
    Kind.CONTRACT: (ContractBody("bi", SLOT, TIME_MS), SignedTerms(AGREED, bytes(64))),
    Kind.CONTRACT_END: (ContractBody("bi", SLOT, TIME_MS), SignedTerms(AGREED, bytes(64))),
    Kind.LINE_FAULT: (
        Curtail("bi", SLOT, TIME_MS),
        CurtailmentPayload([CurtailedTrade(0, 50, "line-7")]),
    ),
    Kind.CONTRACT_OFFER: (ContractOffer("bi", SLOT, 96, Side.OFFER, 200_000, 8_000), None),
    Kind.BINDING_OFFER: (
        ContractOffer("bi", SLOT, 2, Side.OFFER, 200_000, 800),
        OfferedEnergy([0, 800], ["bea"]),
    ),
    Kind.ACCEPT_OFFER: (
        ContractBody("bi", SLOT, TIME_MS),
        Acceptance("sol", 7, 200_000, [50, 600]),
    ),
}

STRUCTS: dict[str, tuple[Wire, Callable[[], dict[str, bytes]]]] = {}
"""Each case's value and tagged hashes, by title."""


# The golden file keeps the names that these classes had when it was recorded.
RECORDED_NAMES = {
    AcceptedBlock: "Accepted",
    RecordedHash: "Noted",
    RetiredCertificates: "Retired",
    SlotRequest: "Asked",
    TraceComparison: "TraceSame",
    TraceResidualCheck: "TraceRight",
}


def get_recorded_name(struct: type) -> str:
    return RECORDED_NAMES.get(struct, struct.__name__)


def case(value: Wire, hashes: Callable[[], dict[str, bytes]] = dict) -> None:
    STRUCTS[get_recorded_name(type(value))] = (value, hashes)


ENGINE = EngineState("embedded", 3, 1, [("operator", 1), ("zoe", 2)])
PROPOSAL = Proposal(1, 3, SLOT, HASH, [b"one", b"two"])
RECORD = Record(
    version=1,
    genesis=CHAIN,
    height=3,
    time_s=SLOT,
    parent=HASH,
    proposal=b"\x61" * 32,
    transactions=2,
    transactions_root=b"\x62" * 32,
    payloads_root=b"\x63" * 32,
    receipts_root=b"\x64" * 32,
    market_root=b"\x65" * 32,
    engine_root=b"\x66" * 32,
    validators=b"\x67" * 32,
    engine="embedded",
    state_root=b"\x68" * 32,
)
GENESIS = genesis3.Genesis(
    version=1,
    app_version=1,
    chain="golden",
    currency="EUR",
    network="lv-rural1",
    previous=b"",
    markets=[
        genesis3.Market(
            "lv1", 900, TieRule.PRO_RATA, 4, 500_000_000, None, CarbonRules(40_000, 527_000)
        ),
        genesis3.Market(
            "mg",
            3_600,
            TieRule.PRO_RATA,
            1,
            0,
            genesis3.BargainRules(1_000, 1_000_000, 200_000, [genesis3.BargainWeight("ann", 2)]),
            None,
        ),
    ],
    parties=[GenesisParty("operator", KEY, int(Role.OPERATOR | Role.VALIDATOR))],
    validators=[Validator("operator", 1)],
    limits=Limits(4096, 65536, 10_000, 4096),
    fallback=FallbackRule(1, 86_400),
)
case(GENESIS, lambda: {"genesis hash": genesis_hash(genesis3.read(GENESIS))})
case(PROPOSAL, lambda: {"proposal hash": proposal_hash(PROPOSAL)})
case(RulesInForce(6))
case(SlaveChain("village", "south", "pbft", VALIDATORS[:1], 5, 20_000, 7, HASH, 3, HASH))
case(Anchor(5, HASH))
case(
    Instruction(
        HASH, "gridco", 3, ["ann"], "eve", 4, [RecordedHash(HASH, 5)], RecordedHash(b"", 0), b""
    )
)
case(ROUTES.routes)
case(Connection(3))
case(SENT)
case(VotingWeights(2, [("operator", 4), ("zoe", 5)]))
case(Ballot(["val-4", "val-1"]))
case(Preference("elm-street", 1, 0))
case(TermsHistory([MARKET_TERMS]))
TRADING_DAY = TradingDay("2023-11-14", SLOT, SLOT + 1_800, 2, [2, 1, *[0] * 5], [7, 9, *[0] * 5])
case(Schedule(SLOT + 1_800, "2023-11-14", [TRADING_DAY]))
case(Lapse(SLOT))
case(Rehearsal(SLOT, SLOT + 1, 60))
case(StoredInstructions(b'{"sell_above":9}'))
case(Calendar([Run(SLOT, 6, 10_800)]))
case(Receipt(HASH, 41, b""))
case(RECORD, lambda: {"record hash": record_hash(RECORD)})
case(ENGINE, lambda: {"engine root": engine_root(ENGINE), "validators": validators_id(ENGINE)})
case(Clock(7, [SLOT, 0]))
case(Party(KEY, int(Role.MEMBER), 12, 3))
case(Secret(HASH))
case(Account(int(AccountMode.POSTPAID), Account.NO_LIMIT, -1_234_567_890_123, 405_000_000))
case(Metering([Meter("ann.meter", "metering", 3)]))
case(TARIFF)
case(
    SlotState(
        phase=Phase.FINAL,
        opened_phase=3,
        tariff=TARIFF,
        orders=4,
        trades=2,
        traded_wh=1_400,
        curtailed_wh=50,
        second_stage_wh=400,
        turnover_nano=210_000_000,
        reference_price_micro_per_kwh=-1,
        grid_import_wh=500,
        grid_export_wh=250,
        archive=HASH,
    )
)
case(SharedEnergy(1_250, 1_500, 1_250, 601, 187_500_301, 150_000))
case(SlotSeals([Seal(12, HASH, 500_000_000)]))
case(SlotOrders([Order(12, Side.OFFER, 200_000, 1_500, 150_000, TIME_MS, 225_000_000)]))
case(
    SlotContracts(
        102_170_301,
        [Contract(0, Side.BID, 2, "bob", 12, 601, 300_001, 90_150_301, 12_020_000, 50, "line-7")],
    )
)
case(SlotRequest(12, 100, 150_000, TIME_MS, 51, 100))
case(EarlierGates(12, 1, 0, 1_500))
case(SupplyCall(505, 180_000))
case(RecentTrades([150_000, 148_000], 505, 1_000))
case(PlacedOrders([PlacedQuotes(12, [QUOTE])], [PlacedBlock(13, BLOCK)]))
case(BestProposal(90_150_301, [AcceptedBlock(0, 3), AcceptedBlock(2, 0)]))
case(SlotOutcome(9, 4, 1_200, 180_000_000, 150_000))
case(Position(-300, 450))
case(BlockResults([BlockRun(Side.BID, 3, 2, 1_000)]))
case(SlotReadings([READING], [msgspec.structs.replace(READING, version=1)]))
case(SlotBid(12, MICROGRID, 1_080_000_000))
case(SlotSteps(STEPPED.lower_steps))
case(AGREEMENT)
case(Carry("2023-11-14", -37_500_000))
case(Upgrade(41))
case(Clearing(["mite"], 1_080_000_000, HASH, [AGREEMENT]))
case(BillLine(SLOT, LineKind.GRID_IMPORT, -1, "ann.meter/v1", 400, 600_000, 120_000_000))
BILL = Bill(
    total_nano=-222_000_000,
    purchases_nano=-90_000_000,
    sales_nano=0,
    fees_nano=-12_000_000,
    grid_import_nano=-120_000_000,
    grid_export_nano=0,
    lost_deposits_nano=0,
    bought_wh=600,
    sold_wh=0,
    grid_import_wh=400,
    grid_export_wh=0,
    lines=3,
    frontier=[HASH, KEY],
)
case(BILL)
case(SLOT_CARBON)
case(MemberParts([PART]))
case(CarbonStore(8_000_000))
case(CarbonLine(SLOT, PART, 600, 24_000_000, 400, 200_000_000))
case(
    CarbonStatement(
        load_wh=100,
        generated_wh=900,
        charged_wh=200,
        discharged_wh=0,
        load_ug=4_000_000,
        charged_ug=8_000_000,
        discharged_ug=0,
        bought_wh=600,
        bought_ug=24_000_000,
        supplied_wh=400,
        supplied_ug=200_000_000,
        lines=1,
        frontier=[HASH],
    )
)
case(CreditNote(HASH, -222_000_000, BILL))
case(Closure(12, HASH))
case(
    TraceJob(
        market="lv1",
        terms=TERMS,
        requested_phase=3,
        packaged_phase=5,
        ended_phase=0,
        state=TraceState.AGAIN,
        need=TraceNeed.RESULTS,
        due_s=SLOT + 10_800,
        escrow_nano=10_000_000_000,
        packages=[HASH, KEY],
        runs=[TraceRun("cloud-1", HASH, KEY, 0), TraceRun("cloud-2", b"", b"", 1)],
        same=[TraceComparison(0, 1, 0)],
        right=[TraceResidualCheck(1, 1)],
        steps=4,
        payments=[TracePayment("grid", "cloud-1", 1_000_000_000)],
        strikes=["cloud-2"],
        stands=-1,
        rates=b"",
        shares=[HASH],
    )
)
case(ProviderStanding(1, 19_679))
ORIGIN = Origin(
    "roof",
    "valley",
    "granular",
    "issuer",
    "pv-rooftop",
    "valley",
    9_000,
    "2021-05-01",
    Support.NONE,
    0,
)
RETIRED = RetiredCertificates("2023-11-14", ORIGIN, [0, 7], [300, 0], [4, -2], HASH, None, [300, 0])
case(Zone("issuer", SCHEMES["cn-gec"], 3))
case(ListedDevice("valley", 3))
case(PowerLimits(9_000, None))
case(Device(ROOF, 3, 120, 0, 0, ""))
case(FinalSlots([SLOT, SLOT + 900]))
case(
    MeasuredDay(
        [SLOT, SLOT + 900],
        [Registers("device/roof", [0, 0], [900, 7], [900, 0], [0, 7], [900, 0], [0, 0])],
        [0, 200],
        [500, 0],
        [SoldPart(0, 3, 4, 500)],
        [BoughtPart(1, 0)],
        [BoughtPart(1, 1)],
    )
)
case(Holding([Bundle(ORIGIN, [300, 0], [200, 0], [4, -2], 1, 12, HASH)]))
case(Premiums([DatedPremium("2023-11-14", 20_000)]))
case(OwnCertificates([("2023-11-14", 500)]))
case(UseLine(RETIRED, CorrectedUse(SLOT, 300, 250)))  # a real one has one of the two
case(DailyUse([SLOT, SLOT + 900], [300, 80], [300, 0], 42_160_000, 1, [HASH]))
case(ZoneDay([SourceSums("pv-rooftop", 1_300, 1_300, 300, 0, 500, 400)]))
FLOWS = Flows(70, 5, 9, 4, 0, 71, 2, 3, 4)
DUTY = Duty(1, 1, 69_300_000_000_000, 900_000_000_000, 2, 72)
case(Scheme(RULES, 1))
case(AllocationPayload(70))
case(EmissionsPayload(69_300_000_000_000))
case(
    AllowanceHolding(
        msgspec.structs.replace(FLOWS, held=7, lapsed=0, banked=0), 6, -5_000_000, DUTY
    )
)
case(
    AllowanceStatement(
        FLOWS, 400_000_000_000, DUTY, 1, 1, 240_000_000_000, 0, 200_000_000_000, 100_000_000
    )
)
case(
    Cycle(
        state=CycleState.CLOSED,
        first_day="2026-01-01",
        last_day="2026-12-31",
        allocation=Allocation(Basis.STATED, 70, 0, "2026-01-01", "2026-01-01"),
        members=1,
        flows=FLOWS,
        traded=9,
        turnover_nano=720_000_000_000,
        due=72,
        missing=1,
        fine_micro=240_000_000,
        fines_nano=240_000_000_000,
        shared_nano=0,
    )
)
case(GoodsOrders(Side.OFFER, 1_000, [GoodsOrder(12, 80_000_000, 6, TIME_MS)]))
case(GoodsTrades(3, 80_000_000, 9))
case(
    AGREED,
    lambda: {
        "contract id": contract_id("bi", SLOT, AGREED),
        "its end": end_of(contract_id("bi", SLOT, AGREED)),
        "countersigned": countersign_digest(CHAIN, contract_id("bi", SLOT, AGREED)),
    },
)
case(
    SlotDeals(
        [Deal(HASH, 3, TIME_MS, Side.OFFER, "bea", 10_000, 550_000, 3_200_000_000)], [KEY], [0]
    )
)
case(OpenOffers([OpenOffer(7, 96, Side.OFFER, 200_000, 8_000)]))
case(BindingOffers([BindingOffer(7, OfferedEnergy([0, 200], ["bea"]))]))
case(AcceptedOffers([AcceptedOffer("sol", 7, 3)]))
case(FeesDue([HASH]))
case(Partners([Partner("bea", 26_180)]))
case(SlotDefaults(640_000_000, [Default(0, "bea", 2_000, 160_000, 0)]))
case(RoundDeals([RoundDeal("bea", Side.OFFER, 10_000, 8_000, 1)]))
case(Rounds(30))
case(CarbonChecks([CheckedSlot(SLOT, ["val-1"], ["val-2"])]))
case(Participation(30, [("val-1", 4), ("val-2", 5)], "val-1", ["val-2"]))
case(ScoreParts(49_800_000, 100_000_000, 0, 0, None, 10, 1))
case(CompositeParts(75_000_000, 100_000_000))
case(RoundEnergy(10_000, 2_000, 500))
case(PAPER_SCORING)
for stored in (
    *COMMUNITY_VALUES,
    *GRID_VALUES,
    *LIFECYCLE_VALUES,
    *GOVERNANCE_VALUES,
    *PARENT_VALUES,
    *ALLOWANCE_VALUES,
    *SEAT_KEY_VALUES,
    *GOODS_VALUES,
    *ELECTION_VALUES,
    *ERASURE_VALUES,
):
    case(stored)
for stored in (*SUCCESSION_VALUES, *MOVE_VALUES, *SUPPLY_VALUES, *LIMIT_VALUES, *OVERSIGHT_VALUES):
    case(stored)
for stored in (*FUEL_VALUES, *OWN_PRICE_VALUES, *OVERRIDE_VALUES):
    case(stored)
case(Claim(Kind.DEPOSIT, TIME_MS, encode(Deposit("ann", TIME_MS)), encode(MoneyPayload(1, ""))))
case(Endorsement([[b"val-1", encode(MovePhase("lv1", 7, Phase.CLOSED, SLOT, 1, SLOT))]]))


def rows(title: str, columns: dict[str, object]) -> str:
    """One case: a title and its values, bytes in hexadecimal."""
    shown = {
        name: value.hex() if isinstance(value, bytes) else value for name, value in columns.items()
    }
    width = max(map(len, shown))
    lines = [f"{name.ljust(width)}  {value}".rstrip() for name, value in shown.items()]
    return "\n".join([f"[{title}]", *lines, ""])


def format_fields(value: Wire) -> str:
    """Format a value with its field names, for readability."""
    return ", ".join(
        f"{field}={shown(getattr(value, field))}" for field in type(value).__struct_fields__
    )


def shown(value: object) -> str:
    match value:
        case bytes():
            return value.hex() or "-"
        case Wire():
            name = get_recorded_name(type(value))
            return f"{name}({format_fields(value)})"
        case list() | tuple():
            return "[" + ", ".join(map(shown, value)) + "]"
        case str():
            return value or "-"
        case None:
            return "-"
    return str(int(value))


def kind_case(kind: Kind) -> str:
    body, payload = BODIES[kind]
    sealed = b"" if payload is None else sealed_payload(SALT, payload)
    raw = sign_envelope(
        genesis_hash=CHAIN,
        signing_key=SIGNING_KEY,
        sender="operator",
        nonce=12,
        kind=kind,
        expiry_s=SLOT,
        body=body,
        sealed=sealed,
    )
    digest = signing_digest(CHAIN, raw)
    signature = decode(Envelope, raw).signature
    assert crypto_sign_open(signature + digest, PUBLIC_KEY) == digest
    assert decode(KINDS[kind].body, decode(Envelope, raw).public) == body
    columns: dict[str, object] = {
        "body": f"{type(body).__name__}({format_fields(body)})",
        "body bytes": encode(body),
    }
    if payload is not None:
        columns |= {
            "payload": f"{type(payload).__name__}({format_fields(payload)})",
            "payload bytes": encode(payload),
            "payload hash": sha256(sealed),
        }
    columns |= {"signed digest": digest, "envelope": raw, "transaction id": sha256(raw)}
    return rows(f"{int(kind)} {kind.name.lower()}", columns)


def struct_case(title: str) -> str:
    value, hashes = STRUCTS[title]
    assert decode(type(value), encode(value)) == value
    columns: dict[str, object] = {
        "value": format_fields(value),
        "bytes": encode(value),
        "sha256": sha256(encode(value)),
        **hashes(),
    }
    return rows(title, columns)


def test_bytes_of_all_kinds_and_structs(golden: Callable[[str, str], None]) -> None:
    head = [
        "# Every kind of transaction, then every struct that is stored or hashed.",
        f"# chain {CHAIN.hex()}, salt {SALT.hex()},",
        f"# public key {PUBLIC_KEY.hex()} of the seed {'33' * 32};",
        f"# sender operator, nonce 12, expiry {SLOT}.",
        f"# versions: envelope {ENVELOPE_VERSION}, blocks {FORMAT_VERSION},",
        f"# genesis {GENESIS_VERSION}, rules {SIMULATION_RULES}.",
        "",
    ]
    cases = [kind_case(kind) for kind in Kind] + [struct_case(title) for title in STRUCTS]
    golden("kinds.txt", "\n".join([*head, *cases]))


def test_every_kind_and_stored_value_is_covered() -> None:
    assert set(BODIES) == set(Kind)
    assert {get_recorded_name(leaf.wire_type) for leaf in LEAVES.values()} <= set(STRUCTS)
    text = (Path(__file__).parent / "kinds.txt").read_text()
    assert all(f"\n[{int(kind)} {kind.name.lower()}]\n" in text for kind in Kind)


def test_tagged_hashes_match_their_definitions() -> None:
    assert genesis_hash(genesis3.read(GENESIS)) == tagged_hash(
        b"gridpact/genesis/v1", encode(GENESIS)
    )
    assert record_hash(RECORD) == tagged_hash(b"gridpact/record/v1", encode(RECORD))
