"""Ledger steps of the block auction after gate closure: proposals, clearing and settlement."""

from collections import defaultdict
from collections.abc import Sequence

import msgspec

from gridpact.core.errors import InvariantError
from gridpact.core.model import BillLine, Phase, Side, SlotState, Verdict
from gridpact.core.units import fits_int64, floor_divide, money_nano
from gridpact.ledger.days.slot_settlement import has_terms
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import position_group, position_key, slot_key
from gridpact.ledger.rules.metered_settlement import Division, Readings, shared_residual_wh
from gridpact.ledger.rules.slots import NO_REFERENCE_PRICE
from gridpact.ledger.settlement import registers_of
from gridpact.ledger.settlement.sharing import exchange_lines, in_proportion, shared_id
from gridpact.markets.blocks.book import Book, book_of, opened_together
from gridpact.markets.blocks.clearing import DayClearing, clear_day
from gridpact.markets.blocks.terms import (
    AcceptedBlock,
    BestProposal,
    BlockResults,
    BlockRules,
    BlockRun,
    Position,
    ProposalBody,
    SlotOutcome,
    best_key,
    outcome_key,
)


def propose(call: Call, body: ProposalBody, _: None) -> Verdict:
    """Validate a selection of blocks, and store it if it has the highest welfare so far.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, MECHANISM_WRONG, NOT_CLEARING, then those of
    `clear_day`; OVERFLOW of the gain.
    """
    draft, market = call.draft, call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    if draft.get(slot_key(body.market, body.slot_start_s), SlotState) is None:
        return Verdict.UNKNOWN_SLOT
    if not isinstance(market.rules, BlockRules):
        return Verdict.MECHANISM_WRONG
    starts = opened_together(draft, market, body.slot_start_s)
    phases = {draft.require(slot_key(body.market, at_s), SlotState).phase for at_s in starts}
    if starts[0] != body.slot_start_s or phases != {Phase.CLOSED}:
        return Verdict.NOT_CLEARING
    cleared = clear_day(book_of(draft, market, starts).day, body.accepted)
    if isinstance(cleared, Verdict):
        return cleared
    key, new = best_key(body.market, starts[0]), BestProposal(cleared.gain_nano, body.accepted)
    best = draft.get(key, BestProposal)
    if best is None or _rank(new) < _rank(best):
        draft.put(key, new)
    return Verdict.ACCEPTED


def _rank(proposal: BestProposal) -> tuple[int, list[tuple[int, int]]]:
    """Return a sort key: highest welfare first, with ties going to earlier blocks."""
    accepted = [(entry.block, entry.later_slots) for entry in proposal.accepted]
    return (-proposal.gain_nano, accepted)


def clear_slot(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
    """Return the slot with its totals, in phase `cleared`.

    The first slot of a batch to reach this step clears the whole batch; the others only read their
    stored result.
    """
    key = outcome_key(market.market, start_s)
    if draft.get(key, SlotOutcome) is None:
        _clear(draft, market, opened_together(draft, market, start_s))
    outcome = draft.require(key, SlotOutcome)
    draft.delete(key)
    return msgspec.structs.replace(
        slot,
        phase=Phase.CLEARED,
        orders=outcome.orders,
        trades=outcome.trades,
        traded_wh=outcome.traded_wh,
        turnover_nano=outcome.turnover_nano,
        reference_price_micro_per_kwh=outcome.price_micro_per_kwh,
    )


def _clear(draft: Draft, market: Market, starts: range) -> None:
    """Write all members' positions from the best proposal; without one, reject all blocks."""
    key = best_key(market.market, starts[0])
    best = draft.get(key, BestProposal)
    if best is not None:
        draft.delete(key)
    accepted = [] if best is None else best.accepted
    book = book_of(draft, market, starts)
    cleared = clear_day(book.day, accepted)
    if isinstance(cleared, Verdict):
        raise InvariantError(f"the best proposal was rejected: {cleared.name}")
    if best is not None and has_terms(draft, market.market, starts[0]):
        _store_block_results(draft, market.market, starts, book, accepted)
    sold_wh, unserved_wh = _compute_positions(book, cleared, accepted)
    for slot, start_s in enumerate(starts):
        price = cleared.prices_micro_per_kwh[slot]
        traded_wh = sum(wh for wh in sold_wh[slot].values() if wh > 0)
        # A slot whose turnover would overflow 64 bits is cleared without trades.
        if not fits_int64(money_nano(price, traded_wh)):
            sold_wh[slot], traded_wh = {}, 0
        for owner, net_wh in sold_wh[slot].items():
            if net_wh:
                position = Position(net_wh, max(0, unserved_wh[slot][owner] - net_wh))
                draft.put(position_key("positions", owner, market.market, start_s), position)
        outcome = SlotOutcome(
            len(book.quotes[slot]) + sum(block.first == slot for block in book.day.blocks),
            sum(wh < 0 for wh in sold_wh[slot].values()),
            traded_wh,
            money_nano(price, traded_wh),
            price if traded_wh else NO_REFERENCE_PRICE,
        )
        draft.put(outcome_key(market.market, start_s), outcome)


def _store_block_results(
    draft: Draft, market: str, starts: range, book: Book, accepted: Sequence[AcceptedBlock]
) -> None:
    """Record when each accepted block runs, which a member cannot tell from its net positions."""
    later_slots = {entry.block: entry.later_slots for entry in accepted}
    runs: dict[str, list[BlockRun]] = {}
    for index, (block, (owner, _)) in enumerate(zip(book.day.blocks, book.senders, strict=True)):
        own = runs.setdefault(position_key("block-results", owner, market, starts[block.first]), [])
        if index in later_slots:
            size = len(block.energy_wh), sum(block.energy_wh)
            own.append(BlockRun(block.side, later_slots[index], *size))
    for key, own in runs.items():
        draft.put(key, BlockResults(own))


def _compute_positions(
    book: Book, cleared: DayClearing, accepted: Sequence[AcceptedBlock]
) -> tuple[list[dict[str, int]], list[dict[str, int]]]:
    """Return each member's net sales and unserved bids, by slot."""
    sold_wh: list[dict[str, int]] = [defaultdict(int) for _ in book.quotes]
    unserved_wh: list[dict[str, int]] = [defaultdict(int) for _ in book.quotes]
    for slot, (ladder, blocks_wh) in enumerate(zip(book.day.slots, cleared.blocks_wh, strict=True)):
        filled = ladder.filled_wh(blocks_wh)
        for (owner, (side, _, energy_wh)), wh in zip(book.quotes[slot], filled, strict=True):
            sold_wh[slot][owner] += wh if side == Side.OFFER else -wh
            unserved_wh[slot][owner] += energy_wh - wh if side == Side.BID else 0
    for entry in accepted:
        block, (owner, _) = book.day.blocks[entry.block], book.senders[entry.block]
        for slot, wh in enumerate(block.taken_wh, block.first + entry.later_slots):
            sold_wh[slot][owner] -= wh
    return sold_wh, unserved_wh


def divide(
    draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
) -> Division:
    """Return a slot's bill lines for the traded energy that the meters confirm.

    A buyer's purchase is scaled by the ratio of its consumption to its bids. The excess of the long
    side is then settled with the grid, pro rata.
    """
    confirmed_wh: dict[Side, dict[str, int]] = {side: {} for side in Side}
    for key in draft.group(position_group("positions", market.market, start_s)):
        owner, position = owner_of(key), draft.require(key, Position)
        registers = registers_of(readings[owner])
        if position.net_wh > 0:
            confirmed_wh[Side.OFFER][owner] = min(registers.surplus_wh, position.net_wh)
        else:
            taken_wh = min(registers.need_wh, position.wanted_wh)
            part_wh = floor_divide(-position.net_wh * taken_wh, position.wanted_wh)
            confirmed_wh[Side.BID][owner] = part_wh
    shared_wh = min(sum(side.values()) for side in confirmed_wh.values())
    price, reference = slot.reference_price_micro_per_kwh, shared_id(market.market, start_s)
    lines: dict[str, list[BillLine]] = {
        owner: exchange_lines(start_s, side, reference, wh, 2 * price, slot.tariff)
        for side, wanted_wh in confirmed_wh.items()
        for owner, wh in in_proportion(shared_wh, wanted_wh).items()
    }
    return Division(lines, shared_wh, None)


def residual_wh(draft: Draft, market: str, start_s: int, slot: SlotState) -> int:
    """Return the mismatch between a slot's sales and purchases; 0 if they balance."""
    keys = draft.group(position_group("positions", market, start_s))
    net_wh = [draft.require(key, Position).net_wh for key in keys]
    return (
        abs(sum(net_wh))
        + abs(sum(wh for wh in net_wh if wh > 0) - slot.traded_wh)
        + shared_residual_wh(draft, market, start_s, slot)
    )
