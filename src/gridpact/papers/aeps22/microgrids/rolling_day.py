"""A day of microgrids without a ledger, cleared either in every slot or once for the whole day.

Forecasts, proofs and settlement are the same as on the ledger. Only signatures, blocks and deposits
are omitted, which makes it fast enough to compare the two methods over many seeds.

Source: [AEPS22], sections 1 and 3.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.errors import InvariantError
from gridpact.core.model import (
    Agreement,
    Certificate,
    LineKind,
    MicrogridBid,
    MicrogridTerms,
    SlotTariff,
)
from gridpact.core.units import PICO_PER_NANO, UWH_PER_WH, money_nano
from gridpact.markets.microgrid.bargaining import agreements_of
from gridpact.markets.microgrid.exact import (
    GAP_PPB_DEFAULT,
    account_of,
    verify,
    window_of,
    without_trade,
)
from gridpact.markets.microgrid.exact.certificate import solutions_of
from gridpact.markets.microgrid.io.window import MicrogridWindow
from gridpact.markets.microgrid.settlement import (
    NO_AGREEMENT,
    MicrogridReading,
    bargain_lines,
    deliver,
)
from gridpact.markets.microgrid.simulated.costs import realised_cost_nano
from gridpact.markets.microgrid.simulated.sites import ForecastError, MicrogridSites
from gridpact.markets.microgrid.solver.proposal import propose

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    IntArray = NDArray[np.int64]

MARKET = "microgrids"


@dataclass(frozen=True, slots=True)
class Clearing:
    """The clearing of a window: its certificate and its plan."""

    certificate: Certificate
    first_surplus_nano: int
    plan: IntArray
    """Values of all variables, shape (columns, microgrids, periods)."""
    alone_plan: IntArray
    """The same for the plans without trade."""
    first_gains_nano: list[int]
    """Each microgrid's saving in the first period, after transfers."""


@dataclass(frozen=True, slots=True)
class Slot:
    """Settlement result of a slot; lists are by microgrid and money is in nano-currency."""

    agreements: list[Agreement]
    sent_wh: list[list[int]]
    """Delivered energy, by microgrid and sale."""
    content_uwh: list[int]
    """State of charge of each storage after the slot."""
    penalty_nano: list[int]
    cost_nano: list[int]


@dataclass(frozen=True, slots=True)
class Day:
    """All slots of a day, with the clearings on which they are based."""

    slots: list[Slot]
    windows: list[Clearing | None]
    """One clearing per slot, or a single one for the day. None means that no clearing was
    accepted and nobody trades.
    """
    end_nano: list[int]
    """Each microgrid's cost of the energy missing from its storage at the end of the day."""

    @property
    def penalties_nano(self) -> list[int]:
        """Each microgrid's total penalty for the day."""
        return [
            sum(amounts)
            for amounts in zip(*(slot.penalty_nano for slot in self.slots), strict=True)
        ]

    @property
    def costs_nano(self) -> list[int]:
        """Each microgrid's total cost for the day, including `end_nano`."""
        slots = zip(*(slot.cost_nano for slot in self.slots), strict=True)
        return [sum(amounts) + end for amounts, end in zip(slots, self.end_nano, strict=True)]


def clear(terms: MicrogridTerms, bids: Sequence[MicrogridBid]) -> Clearing | None:
    """Propose a clearing of a window and verify its proof, as every replica does.

    Returns:
        None if the optimality gap exceeds the market's limit, in which case nobody trades.
    """
    weights = [1] * len(bids)
    proposal = propose(terms, bids, weights)
    if verify(terms, bids, weights, proposal.certificate, GAP_PPB_DEFAULT):
        return None
    proof, window = proposal.certificate, window_of(terms, bids)
    solutions = solutions_of(window, proof)
    if solutions is None:
        raise InvariantError("a verified certificate has plans that cannot be decoded")
    together, alone = solutions
    before = account_of(without_trade(window), alone).first_costs
    after = account_of(window, together).first_costs
    gains_nano = [
        (old - new) // PICO_PER_NANO + transfer
        for old, new, transfer in zip(before, after, proof.first_transfer_nano, strict=True)
    ]
    return Clearing(proof, proposal.first_surplus_nano, together.plan, alone.plan, gains_nano)


def clear_checked(terms: MicrogridTerms, bids: Sequence[MicrogridBid]) -> Clearing:
    """Clear a whole day, and raise InvariantError if its proof is rejected."""
    clearing = clear(terms, bids)
    if clearing is None:
        raise InvariantError("the proof of the day's clearing was rejected")
    return clearing


def rolling_day(window: MicrogridWindow, error: ForecastError, seed: int) -> Day:
    """Re-clear the rest of the day in each slot, from the latest forecasts and storage levels."""
    sites = MicrogridSites(window.bids, error, seed)
    windows, slots = [], []
    for period in range(sites.periods):
        terms, bids = window.terms.since(period), sites.bids(period)
        clearing = clear(terms, bids)
        agreements = [NO_AGREEMENT] * len(bids)
        if clearing is not None:
            agreements = agreements_of(
                terms,
                dict(zip(window.ids, bids, strict=True)),
                clearing.plan[:, :, 0].tolist(),
                clearing.certificate.first_transfer_nano,
            )
        slots.append(settle(window, sites, period, agreements))
        windows.append(clearing)
    return Day(slots, windows, _end_nano(window, sites))


def alone_day(window: MicrogridWindow, error: ForecastError, seed: int) -> Day:
    """Let each microgrid plan anew in each slot without trade, from the forecasts of this seed."""
    sites = MicrogridSites(window.bids, error, seed)
    slots = []
    for period in range(sites.periods):
        terms, bids = window.terms.since(period), sites.bids(period)
        first = clear_checked(terms, bids).alone_plan[:, :, 0].tolist()
        offered = dict(zip(window.ids, bids, strict=True))
        agreements = agreements_of(terms, offered, first, [0] * len(bids))
        slots.append(settle(window, sites, period, agreements))
    return Day(slots, [], _end_nano(window, sites))


def unified_day(window: MicrogridWindow, error: ForecastError, seed: int) -> Day:
    """Clear the whole day from the first slot's forecasts, and pay all transfers in that slot.

    If a storage could not charge as planned, its later schedule is limited to its actual content
    and headroom.
    """
    sites = MicrogridSites(window.bids, error, seed)
    bids = sites.bids(0)
    clearing = clear_checked(window.terms, bids)
    offered = dict(zip(window.ids, bids, strict=True))
    slots = []
    for period in range(sites.periods):
        transfers = clearing.certificate.transfer_nano if period == 0 else [0] * len(bids)
        agreements = agreements_of(
            window.terms.since(period),
            offered,
            clearing.plan[:, :, period].tolist(),
            transfers,
        )
        possible = [
            _limit_to_storage(sites, number, agreement)
            for number, agreement in enumerate(agreements)
        ]
        slots.append(settle(window, sites, period, possible))
    return Day(slots, [clearing], _end_nano(window, sites))


def settle(
    window: MicrogridWindow, sites: MicrogridSites, period: int, agreements: list[Agreement]
) -> Slot:
    """Deliver, meter and settle a slot, and update the storage levels."""
    terms = window.terms
    metered = {
        name: MicrogridReading(bid.renewable_wh[period], bid.load_wh[period], "")
        for name, bid in zip(window.ids, window.bids, strict=True)
    }
    tariff = SlotTariff(
        terms.retail_micro_per_kwh[period],
        terms.feed_in_micro_per_kwh[period],
        terms.fee_per_side_micro_per_kwh,
        "region",
        "day",
    )
    lines = bargain_lines(
        market=MARKET,
        slot_start_s=period,
        tariff=tariff,
        agreements=dict(zip(window.ids, agreements, strict=True)),
        metered=metered,
    )
    deliveries = [
        deliver(agreement, metered[name])
        for name, agreement in zip(window.ids, agreements, strict=True)
    ]
    received_wh = dict.fromkeys(window.ids, 0)
    for agreement, delivery in zip(agreements, deliveries, strict=True):
        for flow, wh in zip(agreement.sales, delivery.sent_wh, strict=True):
            received_wh[flow.counterparty] += wh
    costs, penalties = [], []
    for number, name in enumerate(window.ids):
        delivery, agreement = deliveries[number], agreements[number]
        sites.follow(number, agreement, delivery.charged_wh)
        owed = [line.amount_nano for line in lines[name] if line.kind == LineKind.COMPENSATION]
        penalties.append(-sum(nano for nano in owed if nano < 0))
        costs.append(
            realised_cost_nano(
                window.bids[number],
                period,
                agreement,
                metered[name],
                delivery,
                received_wh[name],
                lines[name],
            )
        )
    return Slot(
        agreements,
        [delivery.sent_wh for delivery in deliveries],
        list(sites.content_uwh),
        penalties,
        costs,
    )


def _limit_to_storage(sites: MicrogridSites, number: int, agreement: Agreement) -> Agreement:
    """Limit an agreement to the storage's content and headroom."""
    store, content_uwh = sites.truth[number].storage, sites.content_uwh[number]
    available_wh = (content_uwh - store.content_min_uwh) // UWH_PER_WH
    discharge_wh = min(agreement.discharge_wh, available_wh)
    headroom_uwh = store.content_max_uwh - content_uwh + UWH_PER_WH * discharge_wh
    headroom_wh = headroom_uwh // (store.charge_permille * store.discharge_permille)
    return msgspec.structs.replace(
        agreement, discharge_wh=discharge_wh, charge_wh=min(agreement.charge_wh, headroom_wh)
    )


def _end_nano(window: MicrogridWindow, sites: MicrogridSites) -> list[int]:
    missing_uwh = [
        max(0, bid.storage.content_end_uwh - content)
        for bid, content in zip(window.bids, sites.content_uwh, strict=True)
    ]
    return [money_nano(window.terms.end_micro_per_kwh, uwh // UWH_PER_WH) for uwh in missing_uwh]
