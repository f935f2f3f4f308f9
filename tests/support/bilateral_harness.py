"""An in-memory ledger whose members sign bilateral contracts."""

from collections import defaultdict

import msgspec
from tests.support.certificate_harness import ROOF
from tests.support.governance import adopt, changes, read
from tests.support.ledger_harness import (
    AUDITOR,
    DAY,
    LENGTH_S,
    MARKET,
    OPERATOR,
    OTHER_LENGTH_S,
    OTHER_MARKET,
    SLOT,
    UNIT,
    Bench,
    Signed,
    genesis_with,
)

from gridpact.core.codec import decode
from gridpact.core.model import BillLine, LineKind, Phase, Role, Side, SlotTariff
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.app.application import BlockResult, Candidate, UndecodableTransaction
from gridpact.ledger.certificates.transactions import DevicePayload, OpenZone, RegisterDevice
from gridpact.ledger.governance.types import RoleChange
from gridpact.ledger.kernel.blocks import Proposal
from gridpact.ledger.kernel.envelope import countersign
from gridpact.ledger.rules.device_limits import SetUnitLimits, UnitLimits
from gridpact.ledger.rules.genesis import PAPER_SCORING, Genesis, Scoring
from gridpact.ledger.rules.keys import position_key, score_key
from gridpact.ledger.rules.seats import needs_proposal
from gridpact.ledger.rules.transactions import Curtail, CurtailedTrade, CurtailmentPayload, Kind
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.markets.bilateral.acceptance import Acceptance, OfferedEnergy
from gridpact.markets.bilateral.offers import ContractOffer
from gridpact.markets.bilateral.rules import DEFAULT_RULES, BilateralRules, bilateral_market
from gridpact.markets.bilateral.terms import (
    ContractBody,
    ContractTerms,
    Deal,
    SignedTerms,
    SlotDeals,
    contract_id,
    end_of,
)
from gridpact.node import SimulatedKeys

PAPER = SlotTariff(750_000, 400_000, 40_000, "north", DAY)
"""Retail price B, feed-in price S and network fee G. Source: [XIONG23], section 5.1."""
PRICE = 550_000
GRIDCO = "gridco"
"""The grid operator, which reports line faults."""


def terms_of(
    seller: str, buyer: str, *energy_wh: int, price: int = PRICE, number: int = 0
) -> ContractTerms:
    return ContractTerms(number, seller, buyer, price, list(energy_wh))


def deal(
    bench: Bench,
    sender: str,
    terms: ContractTerms,
    *,
    by: str = "",
    first_s: int = SLOT,
    market: str = MARKET,
    end: bool = False,
    submitted_ms: int = 0,
) -> Signed:
    """Sign a contract or its termination, countersigned by `by` or else the counterparty."""
    contract = contract_id(market, first_s, terms)
    key = bench.keys.pair(by or (terms.buyer if sender == terms.seller else terms.seller))[1]
    statement = end_of(contract) if end else contract
    signature = countersign(bench.application.genesis_hash, key, statement)
    return bench.write(
        sender,
        Kind.CONTRACT_END if end else Kind.CONTRACT,
        ContractBody(market, first_s, submitted_ms),
        SignedTerms(terms, signature),
    )


def contract_offer(
    bench: Bench,
    sender: str,
    energy_wh: int = 1_000,
    *,
    side: Side = Side.OFFER,
    price: int = PRICE,
    first_s: int = SLOT,
    slots: int = 1,
    market: str = MARKET,
) -> Signed:
    """Sign a public contract offer."""
    body = ContractOffer(market, first_s, slots, side, price, energy_wh)
    return bench.write(sender, Kind.CONTRACT_OFFER, body)


def binding_offer(bench, sender, *energy_wh, buyers=(), price=PRICE, first_s=SLOT, market=MARKET):
    """Sign a binding offer to sell."""
    body = ContractOffer(market, first_s, len(energy_wh), Side.OFFER, price, sum(energy_wh))
    payload = OfferedEnergy(list(energy_wh), list(buyers))
    return bench.write(sender, Kind.BINDING_OFFER, body, payload)


def accept_offer(
    bench, sender, seller, *energy_wh, nonce=1, price=PRICE, first_s=SLOT, market=MARKET, at_ms=0
):
    """Sign the acceptance of a binding offer."""
    payload = Acceptance(seller, nonce, price, list(energy_wh))
    return bench.write(sender, Kind.ACCEPT_OFFER, ContractBody(market, first_s, at_ms), payload)


def fault(
    bench: Bench, trade: int, lost_wh: int, *, slot_s: int = SLOT, sender: str = GRIDCO
) -> Signed:
    """Sign a report of contracted energy that a line fault left undelivered."""
    payload = CurtailmentPayload([CurtailedTrade(trade, lost_wh, "line-7")])
    return bench.write(sender, Kind.LINE_FAULT, Curtail(MARKET, slot_s, 0), payload)


def register_device(bench: Bench, owner: str, market: str = MARKET, **terms: object) -> None:
    """Register a device behind a member's meter, opening a certificate zone if necessary."""
    if needs_proposal(bench.application.rules, read(bench)):
        adopt(bench, changes(roles=[RoleChange(AUDITOR, int(Role.ISSUER), 1)]))
    else:
        bench.accept(bench.grant(AUDITOR, Role.ISSUER))
    barrier(bench)
    zone = OpenZone(market, market, AUDITOR, SCHEMES["granular"], 0)
    if bench.entry(f"zone/{market}/{market}") is None:
        bench.accept(bench.write(OPERATOR, Kind.OPEN_ZONE, zone))
    device = msgspec.structs.replace(ROOF, zone=market, meter=f"{owner}.meter", **terms)
    name = f"{owner}.{device.technology}"
    body, payload = RegisterDevice(name, owner, 0), DevicePayload(device)
    bench.accept(bench.write(AUDITOR, Kind.REGISTER_DEVICE, body, payload))
    barrier(bench)


def set_limits(bench: Bench, member: str, p_max_w: int = QUANTITY_MAX, **others: int) -> Signed:
    """Sign a member's unit limits; by default, they allow any sale."""
    limits = msgspec.structs.replace(UnitLimits(0, p_max_w, 0, 0, 1000), **others)
    return bench.write(OPERATOR, Kind.UNIT_LIMITS, SetUnitLimits(member, 0), limits)


def barrier(bench: Bench) -> None:
    """Apply deferred transactions by opening a slot of the other market."""
    start_s = 2 * SLOT + OTHER_LENGTH_S * (50 + bench.application.phase)
    bench.accept(bench.tariff(first_s=start_s, market=OTHER_MARKET))
    bench.accept(bench.phase(Phase.OPEN, first_s=start_s, market=OTHER_MARKET))


def genesis_of_deals(
    keys: SimulatedKeys, rules: BilateralRules = DEFAULT_RULES, scores: Scoring = PAPER_SCORING
) -> Genesis:
    """Return the default genesis with bilateral contracts in its first market."""
    genesis = genesis_with(keys, parties=[(GRIDCO, Role.GRID_COMPANY)])
    market = msgspec.structs.replace(bilateral_market(MARKET, LENGTH_S, rules), scores=scores)
    # Under rules 7, the members' large deposits would need a second validator's approval.
    return msgspec.structs.replace(genesis, markets=[market, *genesis.markets[1:]], app_version=6)


class DealBench(Bench):
    """A bilateral market with open slots, which records all bill and credit note lines."""

    def __init__(
        self,
        *members: str,
        rules: BilateralRules = DEFAULT_RULES,
        scores: Scoring = PAPER_SCORING,
        prices: SlotTariff = PAPER,
        slots: int = 1,
        deposit_nano: int = 1000 * UNIT,
        sellers: tuple[str, ...] | None = None,
        version: int | None = None,
    ) -> None:
        keys = SimulatedKeys(7)
        self.lines: dict[str, list[BillLine]] = defaultdict(list)
        super().__init__(genesis_of_deals(keys, rules, scores), keys, version)
        self.members, self.sellers = members or ("sol", "bea"), sellers
        self.join(*self.members, deposit_nano=deposit_nano)
        self.open(slots=slots, prices=prices)

    def settle(
        self, metered_wh: dict[str, int], *, first_s: int = SLOT, last: Phase = Phase.FINAL
    ) -> None:
        """Deliver and settle a slot with these net readings; + is export, and the default is 0."""
        self.walk(Phase.DELIVERED, first_s=first_s)
        self.accept(
            *(
                self.reading(
                    name,
                    max(0, -metered_wh.get(name, 0)),
                    max(0, metered_wh.get(name, 0)),
                    slot_s=first_s,
                )
                for name in self.members
            )
        )
        self.walk(last, first_s=first_s)

    def deals(self, owner: str, start_s: int = SLOT) -> list[Deal]:
        key = position_key("deals", owner, MARKET, start_s)
        return self.value(key, SlotDeals).deals if self.entry(key) is not None else []

    def score(self, owner: str) -> ScoreParts | None:
        key = score_key(owner, MARKET)
        return self.value(key, ScoreParts) if self.entry(key) is not None else None

    def sum_nano(self, owner: str, *kinds: LineKind) -> int:
        """Sum a member's bill lines of these kinds, or of all kinds; + is income."""
        return sum(
            line.amount_nano for line in self.lines[owner] if not kinds or line.kind in kinds
        )

    def _execute(
        self, proposal: Proposal, candidates: list[Candidate | UndecodableTransaction]
    ) -> BlockResult:
        result = super()._execute(proposal, candidates)
        for document in result.documents:
            self.lines[document.owner].append(decode(BillLine, document.data))
        return result
