"""The notice that the office has lowered the power that a producer may offer."""

from collections.abc import Iterator
from contextlib import contextmanager

from gridpact.core.model import Side, Verdict
from gridpact.ledger.certificates.devices import apply_register_device
from gridpact.ledger.certificates.transactions import DevicePayload, RegisterDevice
from gridpact.ledger.oversight.notices import NoticeBoard, has_oversight, may_be_producer
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.policy.moves import MOVES_SINCE
from gridpact.ledger.rules.device_limits import (
    Rating,
    SetRating,
    SetUnitLimits,
    UnitLimits,
    apply_rating,
    apply_unit_limits,
    read_power_range,
)
from gridpact.ledger.rules.interfaces import DeferredContext


@contextmanager
def _note_lowered_power(claimed: DeferredContext, member: str) -> Iterator[None]:
    """Tell the partners if the enclosed writes narrow the range of a producer's offers."""
    draft = claimed.draft
    before = read_power_range(draft, member, Side.OFFER)
    yield
    after = read_power_range(draft, member, Side.OFFER)
    is_lower = after.max_w is not None and (before.max_w is None or after.max_w < before.max_w)
    if (is_lower or after.min_w > before.min_w) and has_oversight(claimed.rules, draft):
        for market in claimed.rules.markets:
            board = NoticeBoard(claimed, market)
            is_first_table = claimed.time_s < board.value.first_table_until_s
            # A community that moves into a market gives all its members their first ratings.
            is_first_table |= before.max_w is None and _precedes_market(claimed)
            # Every new member gets a rating, and its first feed-in raises a notice of its own.
            if not is_first_table and may_be_producer(draft, market, member, claimed.time_s):
                board.add(NoticeKind.LOWERED_POWER, member)


def _precedes_market(claimed: DeferredContext) -> bool:
    genesis = claimed.rules.genesis
    has_moved = genesis.succession is not None and genesis.app_version >= MOVES_SINCE
    return has_moved and any(claimed.time_s < terms.start_s for terms in genesis.terms)


def apply_rating_and_notify(claimed: DeferredContext, body: SetRating, rating: Rating) -> Verdict:
    """Replace a member's rated power, and remove unit limits that have another maximum.

    Contracts in force stay. From rules 8, the partners get a notice if a producer may offer less.

    Rejections: those of `apply_rating`.
    """
    with _note_lowered_power(claimed, body.owner):
        return apply_rating(claimed, body, rating)


def apply_unit_limits_and_notify(
    claimed: DeferredContext, body: SetUnitLimits, limits: UnitLimits
) -> Verdict:
    """Replace a member's unit limits.

    Contracts in force stay. From rules 8, the partners get a notice if a producer may offer less.

    Rejections: those of `apply_unit_limits`.
    """
    with _note_lowered_power(claimed, body.owner):
        return apply_unit_limits(claimed, body, limits)


def apply_device_and_notify(
    claimed: DeferredContext, body: RegisterDevice, payload: DevicePayload
) -> Verdict:
    """Store the device as private data of its owner, and list its id publicly.

    From rules 8, the partners get a notice if that limits a producer that has no rating.

    Rejections: those of `apply_register_device`.
    """
    with _note_lowered_power(claimed, body.owner):
        return apply_register_device(claimed, body, payload)
