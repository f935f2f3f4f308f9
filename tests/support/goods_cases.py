"""Golden cases of standing orders for goods, and of a plant's enlargement and ceilings."""

from tests.support.certificate_harness import ISSUER, OTHER_ISSUER, ZONE, CertificateBench
from tests.support.ledger_harness import DAY, OPERATOR, SLOT

from gridpact.core.model import Side
from gridpact.core.model.certificates import PlantDay, SlotTrade, SlotTrades
from gridpact.ledger.certificates.transactions import (
    Ceilings,
    EnlargeDevice,
    EnlargementPayload,
    StateCeilings,
)
from gridpact.ledger.days.goods import GoodsDay, GoodsSum
from gridpact.ledger.goods.types import (
    Books,
    MatchBooks,
    SetStandingOrders,
    StandingOrder,
    StandingOrders,
    Turnover,
)
from gridpact.ledger.rules.transactions import Kind

NOON = "valley/pv-rooftop/1699999200"
OFFER = StandingOrders([StandingOrder(NOON, Side.OFFER, 20_000, 900)])
GOODS_BODIES = {
    Kind.STANDING_ORDERS: (SetStandingOrders("certificates"), OFFER),
    Kind.MATCH_BOOKS: (MatchBooks("certificates", 7), None),
    Kind.ENLARGE_DEVICE: (EnlargeDevice("roof", "sun", 7), EnlargementPayload(12_000)),
    Kind.CERTIFICATE_CEILINGS: (StateCeilings(ZONE, DAY, 7), Ceilings("sun", SLOT, [0, 900])),
}
GOODS_VALUES = (
    Books([NOON], [], [], [(NOON, 20_000)], 1_700_000_000),
    SlotTrades([SlotTrade(48, 7, "2023-11-15", 20_000, Side.OFFER, 900, 800)], 1, 0),
    PlantDay([None, 0, 1], 900),
    Ceilings("sun", SLOT, [0, 900]),
    Turnover([(19_675, 18_000_000)]),
    GoodsDay([GoodsSum("certificates", Side.OFFER, 900, 18_000_000)]),
)


def world():
    """Sun offers 100 of its 1,000 certificates."""
    bench = CertificateBench()
    bench.trade_day(sun=[1_000])
    bench.end_day()
    bench.accept(bench.issue(1_000))
    bench.barrier()
    bench.accept(bench.book("sun", Side.OFFER, 30_000, 100))
    return bench


def _standing_rows(make):
    body, _ = GOODS_BODIES[Kind.STANDING_ORDERS]
    return [
        make("no role, no registry", OPERATOR, SetStandingOrders("none"), OFFER),
        make("no registry", "ann", SetStandingOrders("none"), OFFER),
        make("", "sun", body, OFFER),
    ]


def _matching_rows(make):
    return [
        make("no role, no orders", "ann", MatchBooks("allowances", 0)),
        make("no orders", OPERATOR, MatchBooks("allowances", 0)),
        make("", OPERATOR, MatchBooks("certificates", 0)),
    ]


def _enlargement_rows(make):
    body, larger = GOODS_BODIES[Kind.ENLARGE_DEVICE]
    unknown, same = EnlargeDevice("roof", "ann", 0), EnlargementPayload(9_000)
    return [
        make("no role, no device", "sun", unknown, larger),
        make("another issuer, not larger", OTHER_ISSUER, body, same),
        make("not larger", ISSUER, body, same),
        make("no device", ISSUER, unknown, same),
        make("", ISSUER, body, larger),
    ]


def ceilings_world():
    """Sun's day is final, and has no certificates yet."""
    bench = CertificateBench()
    bench.trade_day(sun=[1_000])
    bench.end_day()
    return bench


def list_ceilings_rows(make):
    body, ceilings = GOODS_BODIES[Kind.CERTIFICATE_CEILINGS]
    no_zone, other_day = StateCeilings("hill", DAY, 0), StateCeilings(ZONE, "2024-01-01", 0)
    no_device = Ceilings("ann", SLOT, [0])
    return [
        make("no role, another day's slot", "sun", other_day, no_device),
        make("another day's slot, no device", ISSUER, other_day, no_device),
        make("no zone, no device", ISSUER, no_zone, no_device),
        make("another issuer, no device", OTHER_ISSUER, body, no_device),
        make("no device", ISSUER, body, no_device),
        make("", ISSUER, body, ceilings),
    ]


ROWS = {
    Kind.STANDING_ORDERS: _standing_rows,
    Kind.MATCH_BOOKS: _matching_rows,
    Kind.ENLARGE_DEVICE: _enlargement_rows,
}
