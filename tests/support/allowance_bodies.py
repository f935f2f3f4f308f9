"""One valid transaction of each allowance and instrument kind."""

from gridpact.core.codec import Wire
from gridpact.core.model import Side
from gridpact.ledger.allowances.keys import REGISTER
from gridpact.ledger.allowances.terms import (
    AdvanceCycle,
    AllowanceCorrections,
    AllowancePlan,
    CorrectedDay,
    CountedDay,
    CycleRecord,
    CycleResult,
    DatedTerms,
    DayCount,
    DayTrade,
)
from gridpact.ledger.allowances.types import (
    AllocateAllowances,
    Allocation,
    AllocationPayload,
    AllowancesPayload,
    Basis,
    CancelAllowances,
    CloseCycle,
    Emissions,
    EmissionsPayload,
    OpenCycle,
    SchemeRules,
    SetAllowanceRules,
    StateEmissions,
    SurrenderAllowances,
    SurrenderPayload,
    TransferAllowances,
    VerifyCycle,
)
from gridpact.ledger.goods.types import (
    CancelGoodsOrder,
    GoodsOrderPayload,
    MatchGoods,
    PlaceGoodsOrder,
)
from gridpact.ledger.policy.allowances import AllowanceTerms
from gridpact.ledger.rules.transactions import Kind

SCHEME, MEMBER = "ets", "ann"
FIRST, LAST = "2026-01-01", "2026-12-31"
RULES = SchemeRules(10**12, Emissions.STATED, 10, 100_000_000, 3_000, 1_000, 500, 2**40, 0, 0)
ALLOWANCE_VALUES = (
    AllowancePlan(
        [DatedTerms(FIRST, AllowanceTerms(3, 2500, 40, 1, 100, 10**11, 0, 5))],
        LAST,
        9,
        [FIRST],
        8,
        1,
    ),
    AllowanceCorrections(
        [CorrectedDay(FIRST, 7), CorrectedDay(LAST, None)],
        [
            CycleRecord(
                2,
                [DayTrade(LAST, Side.BID, 5, 6, 4)],
                [LAST],
                3,
                [CountedDay(FIRST, DayCount(7, 8), None)],
                1,
                LAST,
                CycleResult(1, 2, 3, 4, 5, 6, 7, -8, 9, 10),
            )
        ],
    ),
)
ALLOWANCE_BODIES: dict[Kind, tuple[Wire, Wire | None]] = {
    Kind.ALLOWANCE_RULES: (SetAllowanceRules(SCHEME, RULES, 1), None),
    Kind.ALLOCATION: (AllocateAllowances(SCHEME, 1, MEMBER, 1), AllocationPayload(70)),
    Kind.OPEN_CYCLE: (
        OpenCycle(SCHEME, 1, FIRST, LAST, Allocation(Basis.HISTORY, 900, 950, FIRST, LAST), 1),
        None,
    ),
    Kind.EMISSIONS: (StateEmissions(SCHEME, 1, MEMBER, 1), EmissionsPayload(71 * 10**12)),
    Kind.VERIFY_CYCLE: (VerifyCycle(SCHEME, 1, 1), None),
    Kind.CLOSE_CYCLE: (CloseCycle(SCHEME, 1, 1), None),
    Kind.ADVANCE_CYCLE: (AdvanceCycle(1), None),
    Kind.SURRENDER: (SurrenderAllowances(SCHEME, 1), SurrenderPayload(70)),
    Kind.ALLOWANCE_CANCEL: (CancelAllowances(SCHEME), AllowancesPayload(1, "for good")),
    Kind.ALLOWANCE_TRANSFER: (TransferAllowances(SCHEME, "bob", 1), AllowancesPayload(5, "")),
    Kind.GOODS_ORDER: (
        PlaceGoodsOrder(REGISTER, SCHEME),
        GoodsOrderPayload(Side.BID, 80_000_000, 1, 1),
    ),
    Kind.GOODS_CANCEL: (CancelGoodsOrder(REGISTER, SCHEME, 12), None),
    Kind.GOODS_MATCHING: (MatchGoods(REGISTER, SCHEME, 1), None),
}
"""Body and payload for each transaction kind."""
