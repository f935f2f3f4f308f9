"""The number and size of the transactions that a ledger would hold, without building them.

MessagePack writes an integer below 128 in one byte and larger ones in up to nine. The size of an
order or a reading is therefore that of a sample with zeros, plus the extra bytes of its numbers.
"""

from bisect import bisect_right
from collections import Counter
from itertools import groupby
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import METERING_OPERATOR, OPERATOR, PRICE_AUTHORITY, Phase, Quality, Side
from gridpact.core.units import MS_PER_S, SECONDS_PER_DAY
from gridpact.ledger.kernel.envelope import SALT_BYTES, sealed_payload, unsigned_envelope
from gridpact.ledger.rules.own_prices import OwnPrices, SetOwnPrices
from gridpact.ledger.rules.paths import PathsPayload
from gridpact.ledger.rules.transactions import (
    Barrier,
    Curtail,
    Kind,
    MovePhase,
    OrderPayload,
    PlaceOrder,
    ReadingPayload,
    ReportReading,
    SetDayTariff,
)
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.node import SimulatedKeys
from gridpact.node.transactions.signing import NEVER_S
from gridpact.simulation.runner.genesis import list_preferences, list_registrations
from gridpact.simulation.runner.metering import EXPIRY_S
from gridpact.simulation.runner.trader import list_curtailments

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from numpy.typing import ArrayLike

    from gridpact.core.codec import Wire
    from gridpact.core.model import Member, Scenario, Slot, SlotTariff
    from gridpact.core.quantize import IntArray
    from gridpact.operations.duty import Request
    from gridpact.simulation.runner.market_agents import MemberMeter
    from gridpact.simulation.study.loop import SlotRecord

_THRESHOLDS = (2**7, 2**8, 2**16, 2**32)
_EXTRA_BYTES = (0, 1, 2, 4, 8)
"""Encoded bytes beyond the first, indexed by the number of thresholds that an integer reaches."""
_SUBSTITUTED = int(Quality.SUBSTITUTED)
_SLOT_PHASES = (Phase.CLOSED, Phase.CLEARED, Phase.DELIVERED, Phase.METERED, Phase.SETTLED)


class _BlankKeys(SimulatedKeys):
    """Keys of the right length; deriving real ones would take longer than a day's settlement."""

    def pair(self, party: str) -> tuple[bytes, bytes]:
        return bytes(32), bytes(64)


class TransactionCounter:
    """Counts the transactions that `DayTrader` sends for the same slots."""

    def __init__(self, scenario: Scenario, meters: Sequence[MemberMeter]) -> None:
        self._members, self._market = scenario.members, scenario.market_id
        self._payer, self._bytes, self._phases = scenario.fee_payer, 0, 0
        self._sent: Counter[str] = Counter()
        """Transactions by sender, apart from orders and readings."""
        self._orders, self._readings, self._substitutes = np.zeros((3, len(meters)), np.int64)
        """Transactions by member; the metering operator sends the substitutes."""
        self._records = np.zeros(len(meters), np.int64)
        """Records of own prices by member, which share their nonces with its orders."""
        self._numbers: list[IntArray] = []
        """The integers of the current day's orders and readings, which are measured at once."""
        for fields in list_registrations(scenario, meters, _BlankKeys(0)):
            self.add(*fields)
        for fields in list_preferences(scenario):
            self.add(*fields)
        if scenario.own_tariffs:
            self._phases += 1
            self._bytes += _measure(OPERATOR, Kind.BARRIER, Barrier(1), None, NEVER_S)

    def add(self, kind: Kind, body: Wire, payload: Wire | None, sender: str = OPERATOR) -> None:
        """Count one transaction."""
        self.add_sizes([_measure(sender, kind, body, payload, NEVER_S)], sender)

    def add_sizes(self, sizes: Sequence[int], sender: str = OPERATOR) -> None:
        """Count transactions whose bytes are known."""
        self._sent[sender] += len(sizes)
        self._bytes += sum(sizes)

    def add_day(self, slots: Sequence[Slot], tariffs: Sequence[SlotTariff]) -> None:
        """Count the tariffs and the phases of a day."""
        self._count_numbers()
        for tariff, pairs in groupby(zip(slots, tariffs, strict=True), key=lambda pair: pair[1]):
            run = [slot for slot, _ in pairs]
            body = SetDayTariff(self._market, run[0].start_s, len(run), run[-1].length_s, tariff, 0)
            self.add(Kind.DAY_TARIFF, body, None, PRICE_AUTHORITY)
        # The whole day opens and becomes final at once.
        starts = [slot.start_s for slot in slots] * len(_SLOT_PHASES) + [slots[0].start_s] * 2
        sample = MovePhase(self._market, 0, Phase.OPEN, 0, 1, 0)
        self._phases += len(starts)
        self._bytes += len(starts) * _measure(OPERATOR, Kind.PHASE, sample, None, NEVER_S)
        self._bytes += _count_extra_bytes(starts, [len(slots)] * 2)

    def add_own_prices(self, row: int, record: OwnPrices) -> None:
        """Count a member's record of its own prices."""
        sender, body = self._members[row].participant_id, SetOwnPrices(self._market)
        self._records[row] += 1
        self._bytes += _measure(sender, Kind.OWN_PRICES, body, record, NEVER_S)

    def needs_shading(self, slots: Sequence[Slot], tariffs: Sequence[SlotTariff]) -> bool:
        """Return whether an order's size can depend on its bid shading or time of submission."""
        limits = [price_limits(self._payer, tariff) for tariff in tariffs]
        times_ms = (slots[0].start_s - SECONDS_PER_DAY) * MS_PER_S, slots[-1].end_s * MS_PER_S
        sizes = np.searchsorted(_THRESHOLDS, [*limits, times_ms], "right")
        return bool((sizes[:, 0] != sizes[:, 1]).any())

    def add_slot(self, record: SlotRecord, *, records_paths: bool) -> None:
        """Count the orders, curtailments and readings of a slot."""
        start_s, quotes, actual = record.slot.start_s, record.quotes, record.actual
        numbers = [quotes.price_micro_per_kwh, quotes.limit_micro_per_kwh, quotes.submitted_ms]
        numbers += [np.abs(quotes.energy_wh), actual.import_wh, actual.export_wh]
        self._orders[quotes.row] += 1  # An order without funds is stored with its rejection.
        is_substitute = actual.quality == _SUBSTITUTED
        self._readings += 1
        if np.count_nonzero(is_substitute):
            self._substitutes += is_substitute
            self._readings -= is_substitute
        readings = len(actual.quality)
        if record.in_time is not actual:
            late = (record.in_time.quality != actual.quality).nonzero()[0]
            numbers += [record.in_time.import_wh[late], record.in_time.export_wh[late]]
            self._substitutes[late] += 1
            readings += len(late)
        # Each has the slot's start in its body, and a time of expiry.
        start_bytes = _EXTRA_BYTES[bisect_right(_THRESHOLDS, start_s)]
        expiry_bytes = _EXTRA_BYTES[bisect_right(_THRESHOLDS, start_s + EXPIRY_S)]
        self._bytes += 2 * start_bytes * len(quotes.row) + (start_bytes + expiry_bytes) * readings
        self._numbers += numbers
        cuts, paths = record.carried
        for payload in list_curtailments(cuts):
            self.add(Kind.CURTAILMENT, Curtail(self._market, start_s, 0), payload)
        if records_paths and paths is not None:
            queue = PathsPayload(bytes.fromhex(paths.queue_hash))
            self.add(Kind.PATHS, Curtail(self._market, start_s, 0), queue)

    def compute_totals(self) -> tuple[int, int]:
        """Return the number of transactions, and the bytes of their envelopes and payloads."""
        self._count_numbers()
        sent = self._sent + Counter({OPERATOR: self._phases})
        sent[METERING_OPERATOR] += int(self._substitutes.sum())
        by_member = self._orders + self._records
        by_sender = np.concatenate((list(sent.values()), by_member, self._readings))
        size = self._bytes + _count_sequence_bytes(by_sender)  # nonces
        size += _count_sequence_bytes(np.array([self._phases]))  # phase numbers
        size += self._sum_samples(self._orders, self._measure_order)
        size += self._sum_samples(self._readings, lambda m: self._measure_reading(m, m.meter_id))
        size += self._sum_samples(
            self._substitutes, lambda member: self._measure_reading(member, METERING_OPERATOR)
        )
        return int(by_sender.sum()), size

    def _count_numbers(self) -> None:
        if self._numbers:
            self._bytes += _count_extra_bytes(*self._numbers)
            self._numbers.clear()

    def _sum_samples(self, counts: IntArray, measure: Callable[[Member], int]) -> int:
        """Return the sum of each member's transaction count times its sample transaction's size.

        The size depends only on the length of the member's id, so each length is measured once.
        """
        lengths = [len(member.participant_id) for member in self._members]
        members = dict(zip(lengths, self._members, strict=True))
        sizes = {length: measure(member) for length, member in members.items()}
        return int(counts @ [sizes[length] for length in lengths])

    def _measure_order(self, member: Member) -> int:
        body, payload = PlaceOrder(self._market, 0), OrderPayload(Side.BID, 0, 1, 0, 0)
        return _measure(member.participant_id, Kind.ORDER, body, payload, 0)

    def _measure_reading(self, member: Member, sender: str) -> int:
        body = ReportReading(self._market, 0, member.participant_id, member.meter_id)
        return _measure(sender, Kind.READING, body, ReadingPayload(1, Quality.MEASURED, 0, 0), 0)


def measure_request(request: Request) -> int:
    """Return the bytes of the operator's transaction for a request."""
    return _measure(OPERATOR, request.kind, request.body, request.payload, NEVER_S)


def _measure(sender: str, kind: Kind, body: Wire, payload: Wire | None, expiry_s: int) -> int:
    """Return the bytes of a transaction with the nonce 1."""
    sealed = b"" if payload is None else sealed_payload(bytes(SALT_BYTES), payload)
    # An envelope holds only the payload's hash, whose size is the same for one byte.
    envelope = unsigned_envelope(
        sender=sender, nonce=1, kind=int(kind), expiry_s=expiry_s, body=body, sealed=sealed[:1]
    )
    return len(envelope) + len(sealed)


def _count_extra_bytes(*columns: ArrayLike) -> int:
    """Return the extra bytes of all integers in the columns, beyond one byte each."""
    numbers = np.concatenate(columns)
    reaching = [np.count_nonzero(numbers >= threshold) for threshold in _THRESHOLDS]
    return int(reaching @ np.diff(_EXTRA_BYTES))


def _count_sequence_bytes(lengths: IntArray) -> int:
    """Return the extra bytes of all counters 1, 2, ..., n, summed over each n in `lengths`."""
    reaching = np.maximum(lengths[:, None] - _THRESHOLDS + 1, 0).sum(axis=0)
    return int(reaching @ np.diff(_EXTRA_BYTES))
