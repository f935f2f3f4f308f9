"""The notice of a supply contract with a high price. The office holds most members' keys."""

from dataclasses import replace

from gridpact.core.model import Verdict
from gridpact.ledger.limits.types import ALL_NOTICES_SINCE
from gridpact.ledger.oversight.notices import NoticeBoard, has_oversight
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.policy.day_prices import find_last_settled_day
from gridpact.ledger.policy.prices import SETTLED_PRICES_SINCE
from gridpact.ledger.rules.interfaces import Call, rules_version
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.supply.handlers import SUPPLY_KINDS, accept_share, change_supply_price
from gridpact.ledger.supply.types import PriceNotice, ShareAcceptance, SupplyStep

USUAL_PRICE_MAX_MICRO = 500_000


def accept_share_and_notify(call: Call, body: SupplyStep, payload: ShareAcceptance) -> Verdict:
    """Turn an offer into a contract.

    From rules 9, the partners get a notice of a price above 0.50 per kWh.

    Rejections: those of `accept_share`.
    """
    if (verdict := accept_share(call, body, payload)) == Verdict.ACCEPTED:
        _note_price(call, body.market, payload, payload.terms.price_micro_per_kwh)
    return verdict


def change_price_and_notify(call: Call, body: SupplyStep, payload: PriceNotice) -> Verdict:
    """Store the seller's new price.

    From rules 9, the partners get a notice of a price above 0.50 per kWh.

    Rejections: those of `change_supply_price`; with partners and from rules 10, SIGNATURE_BACKDATED
    if the price would reach a settled day.
    """
    if (verdict := change_supply_price(call, body, payload)) != Verdict.ACCEPTED:
        return verdict
    # A signature that is dated before the community's first settled day passes the other checks.
    if (
        rules_version(call.rules, call.draft) >= SETTLED_PRICES_SINCE
        and has_oversight(call.rules, call.draft)
        and payload.first_day <= find_last_settled_day(call.draft, body.market)
    ):
        return Verdict.SIGNATURE_BACKDATED
    _note_price(call, body.market, payload, payload.price_micro_per_kwh)
    return verdict


def _note_price(
    call: Call, market: str, step: ShareAcceptance | PriceNotice, price_micro_per_kwh: int
) -> None:
    if (
        price_micro_per_kwh > USUAL_PRICE_MAX_MICRO
        and rules_version(call.rules, call.draft) >= ALL_NOTICES_SINCE
        and has_oversight(call.rules, call.draft)
    ):
        amount_nano = 1000 * price_micro_per_kwh
        NoticeBoard(call, market).add(
            NoticeKind.CONTRACT_PRICE, step.seller, step.first_day, amount_nano
        )


OVERSEEN_SUPPLY_KINDS = SUPPLY_KINDS | {
    kind: replace(SUPPLY_KINDS[kind], handler=handler)
    for kind, handler in (
        (Kind.ACCEPT_SHARE, accept_share_and_notify),
        (Kind.CHANGE_SUPPLY_PRICE, change_price_and_notify),
    )
}
