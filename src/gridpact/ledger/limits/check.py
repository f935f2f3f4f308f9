"""The check of bookings against the limit, which the ledger, the office and the audit all run."""

from collections.abc import Callable, Iterable, Sequence
from datetime import date
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.model import Bill
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.types import Issued, Membership, membership_key
from gridpact.ledger.kernel import Account, Draft, account_key, owner_of
from gridpact.ledger.kernel.state import check_range
from gridpact.ledger.limits.approvals import count_missing_approvals
from gridpact.ledger.limits.explanation import (
    NO_FEES,
    Explanation,
    FeeRoom,
    add_room,
    begin_history,
    drop_old_rows,
    explain_documents,
    explain_transfer,
    is_same_day,
    sum_unreplaced,
)
from gridpact.ledger.limits.seller_vat import estimate_earlier_vat
from gridpact.ledger.limits.tally import VAT_MAX_PERMILLE, add_vat, find_implausible, list_sums
from gridpact.ledger.limits.types import (
    ALL_NOTICES_SINCE,
    CANCELLATIONS_SINCE,
    MEMBER_SHARE,
    OPENING_BALANCE,
    PERIOD_S,
    WRITTEN_OFF,
    ApprovalRequest,
    ApprovalRequests,
    BookingHistory,
    ManualBooking,
    Purpose,
    RequestedBooking,
    SeriesRecord,
    get_requests,
    history_key,
    requests_key,
    series_key,
)
from gridpact.ledger.policy.office import (
    FEE_POINTS_MAX,
    compute_fee_bound,
    get_fees,
    get_limit_nano,
)
from gridpact.ledger.policy.oversight import find_vat_permille, get_vat
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import DeferredContext
from gridpact.ledger.rules.keys import RULES, RulesInForce
from gridpact.ledger.rules.seats import separates_duties
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.witness import OVERSIGHT_SINCE
from gridpact.ledger.supply.bills import parse_seller

FEE_DAYS = 400
"""Days whose fees may be charged at once, which is enough for a yearly invoice that is late."""
SHARED_DAYS = 62
"""Days before a new market's start whose fees may be charged."""
_EPOCH_DAY = date(1970, 1, 1).toordinal()


class Excess(NamedTuple):
    """A booking that exceeds a member's limit, and has no approval."""

    member: str
    booking: RequestedBooking
    """The request whose approval would allow it."""
    unexplained_nano: int
    """The smallest amount that an approval must have, signed like the booking."""

    def is_covered_by(self, request: ApprovalRequest) -> bool:
        """Return whether a request has this booking's purpose, direction and at least its size."""
        amount_nano = request.booking.amount_nano
        return (
            request.booking.purpose == self.booking.purpose
            and (amount_nano > 0) == (self.unexplained_nano > 0)
            and abs(amount_nano) >= abs(self.unexplained_nano)
        )


class ManualRows(NamedTuple):
    """A member's amounts that nothing explains, and that nobody has approved."""

    added_nano: int
    recent_nano: int
    """Their sum within `PERIOD_S`, including `added_nano`."""


class LimitCheck:
    """Checks a sequence of bookings at one time. It writes nothing before `store`.

    A booking that exceeds the limit is staged as if it had been approved, so that the office
    learns about all approvals that it needs at once.

    Args:
        list_issued: returns the live keys of a member's `Issued` entries.
        margin_s: time for which an approval must remain valid.
    """

    def __init__(
        self,
        genesis: Genesis,
        state: StateReader,
        time_s: int,
        list_issued: Callable[[str], Iterable[str]],
        margin_s: int = 0,
    ) -> None:
        self.genesis, self.state, self.time_s = genesis, state, time_s
        self._list_issued, self._margin_s = list_issued, margin_s
        self._histories: dict[str, BookingHistory] = {}
        self._requests: dict[str, ApprovalRequests] = {}
        self._series: dict[str, SeriesRecord] = {}
        self.undocumented_nano: dict[str, int] = {}
        """The size of each member's first staged bill without a document, under rules 8."""
        self.manual_rows: dict[str, ManualRows] = {}
        """The staged unexplained amounts by member; before rules 9, only those on documents."""
        self.unreplaced_nano: dict[str, int] = {}
        """The change in each member's cancelled amounts that lack a replacement, from rules 10."""

    def book_transfer(self, member: str, amount_nano: int, reference: str = "") -> list[Excess]:
        """Stage a deposit (positive) or a payout."""
        result = explain_transfer(self._get_history(member), amount_nano, self.time_s)
        purpose = Purpose.PAYMENT
        # The office's own label can only make the check stricter.
        if reference.startswith((WRITTEN_OFF, OPENING_BALANCE)):
            is_write_off = reference.startswith(WRITTEN_OFF)
            purpose = Purpose.WRITE_OFF if is_write_off else Purpose.OPENING_BALANCE
            result = Explanation(result.history, max(0, amount_nano), max(0, -amount_nano))
        return self._count(member, purpose, result, amount_nano)

    def book_documents(
        self, member: str, seller: str, bill: Bill | None, totals: Sequence[int]
    ) -> list[Excess]:
        """Stage the documents that close a bill, given their totals in the member's favour."""
        fees = NO_FEES if seller else self._compute_fee_room(member)
        history = self._get_history(member)
        series = self._get_series(member, seller, history)
        vat_nano = series.seller_vat_nano if series else None
        result = explain_documents(
            history, bill, totals, seller, fees, self.time_s, received_vat_nano=vat_nano
        )
        # A bill without a document also counts as cancelled, but it has a notice of its own.
        if totals and self._has_rules(CANCELLATIONS_SINCE):
            tolerance_nano = get_limit_nano(self.state) // MEMBER_SHARE
            before, after = (sum_unreplaced(h, tolerance_nano) for h in (history, result.history))
            self.unreplaced_nano[member] = self.unreplaced_nano.get(member, 0) + after - before
        if series:
            size_nano = sum(map(abs, list_sums(bill)))
            is_undocumented = not totals and bool(size_nano or series.is_undocumented)
            # A community-owned plant never gets a document, so only its first bill is reported.
            if is_undocumented and not series.is_undocumented:
                self.undocumented_nano[member] = size_nano
            vat_nano = series.seller_vat_nano + result.seller_vat_nano
            self._series[series_key(member, seller)] = SeriesRecord(vat_nano, int(is_undocumented))
        has_contract_fees = any(market.mechanism == "bilateral" for market in self.genesis.markets)
        credit_nano, debit_nano = find_implausible(
            history.tally, bill, has_contract_fees=has_contract_fees
        )
        result = result._replace(
            credit_nano=result.credit_nano + credit_nano, debit_nano=result.debit_nano + debit_nano
        )
        charged_nano = sum(totals) - (bill.total_nano if bill else 0)
        excesses = self._count(member, Purpose.DOCUMENT, result, charged_nano)
        if seller:
            # The seller has the other side of it, and invented buyers must not multiply its limit.
            deposit_nano = sum(item.payout_nano for item in result.items)
            payout_nano = sum(item.deposit_nano for item in result.items)
            history = add_room(self._get_history(seller), deposit_nano, payout_nano, self.time_s)
            result = Explanation(history, result.debit_nano, result.credit_nano)
            excesses += self._count(seller, Purpose.DOCUMENT, result, -charged_nano)
        return excesses

    def store(self, draft: Draft) -> None:
        """Write the staged histories, and remove the approvals that were used."""
        for member, history in self._histories.items():
            draft.put(history_key(member), history)
        for member, requests in self._requests.items():
            draft.put(requests_key(member), requests)
        for key, series in self._series.items():
            draft.put(key, series)

    def require_range(self) -> None:
        """Raise AmountOverflowError if `store` would, so that a rejection precedes all writes."""
        for value in (*self._histories.values(), *self._series.values()):
            check_range(value)

    def _has_rules(self, version: int) -> bool:
        raised = self.state.get(RULES, RulesInForce)
        return (self.genesis.app_version if raised is None else raised.version) >= version

    def _get_series(self, member: str, seller: str, history: BookingHistory) -> SeriesRecord | None:
        if not self._has_rules(OVERSIGHT_SINCE):
            return None
        key = series_key(member, seller)
        stored = self._series.get(key) or self.state.get(key, SeriesRecord)
        return stored or SeriesRecord(estimate_earlier_vat(history, seller), 0)

    def _get_history(self, member: str) -> BookingHistory:
        history = self._histories.get(member) or self.state.get(history_key(member), BookingHistory)
        if history is None:
            earlier = (
                (parse_seller(key.rpartition("/")[2]), issued)
                for key in self._list_issued(member)
                if (issued := self.state.get(key, Issued)) is not None
            )
            history = begin_history(earlier, self.time_s)
            if self.genesis.succession and self._has_rules(ALL_NOTICES_SINCE):
                history = self._allow_carried_balance(member, history)
        return drop_old_rows(history, self.time_s)

    def _allow_carried_balance(self, member: str, history: BookingHistory) -> BookingHistory:
        """Let a member settle a balance from before a move, such as its sales by contract."""
        account = self.state.get(account_key(member), Account)
        balance_nano = account.available_nano + account.escrow_nano if account else 0
        return add_room(history, max(0, -balance_nano), max(0, balance_nano), self.time_s)

    def _count(
        self, member: str, purpose: Purpose, result: Explanation, amount_nano: int
    ) -> list[Excess]:
        """Count the unexplained part of a booking against the limit, or use an approval for it."""
        history, credit_nano, debit_nano = result[:3]
        self._histories[member] = history
        if not (size_nano := credit_nano + debit_nano):
            return []
        row, rows = ManualBooking(self.time_s, purpose, credit_nano, debit_nano, []), history.manual
        counted = [item for item in rows if not item.approvals]
        recent = [item for item in counted if self.time_s < item.time_s + PERIOD_S]
        used_nano = sum(item.credit_nano + item.debit_nano for item in recent)
        if used_nano + size_nano <= get_limit_nano(self.state):
            if self._has_rules(ALL_NOTICES_SINCE):
                self.manual_rows[member] = ManualRows(size_nano, size_nano + used_nano)
            elif purpose == Purpose.DOCUMENT:
                sizes = (r.credit_nano + r.debit_nano for r in recent if r.purpose == purpose)
                self.manual_rows[member] = ManualRows(size_nano, size_nano + sum(sizes))
            for other in counted:
                if other.purpose == purpose and is_same_day(other.time_s, self.time_s):
                    rows = [item for item in rows if item is not other]
                    credit_nano += other.credit_nano
                    debit_nano += other.debit_nano
            row = replace(row, credit_nano=credit_nano, debit_nano=debit_nano)
        else:
            sign = 1 if credit_nano > debit_nano else -1
            # The request names the whole booking, which the validator can compare with its proof.
            booking = RequestedBooking(purpose, sign * max(size_nano, sign * amount_nano))
            excess = Excess(member, booking, sign * size_nano)
            if (request := self._take_approval(excess)) is None:
                return [excess]
            row = replace(row, approvals=request.approvals)
        self._histories[member] = replace(history, manual=[*rows, row])
        return []

    def _take_approval(self, excess: Excess) -> ApprovalRequest | None:
        """Remove and return the smallest approved request that covers a booking."""
        stored = self._requests.get(excess.member) or get_requests(self.state, excess.member)
        usable = (
            request
            for request in stored.requests
            if excess.is_covered_by(request)
            and self.time_s + self._margin_s < request.expires_s
            and not count_missing_approvals(self.genesis, self.state, request)
        )
        chosen = min(usable, key=lambda request: abs(request.booking.amount_nano), default=None)
        if chosen is not None:
            others = [request for request in stored.requests if request is not chosen]
            self._requests[excess.member] = replace(stored, requests=others)
        return chosen

    def _compute_fee_room(self, member: str) -> FeeRoom:
        last_day = min(_EPOCH_DAY + self.time_s // SECONDS_PER_DAY, date.max.toordinal())
        first_day = last_day - FEE_DAYS
        has_trading = any(terms.has_trading for terms in self.genesis.terms)
        if has_trading and self.genesis.succession is None:
            start_day = _EPOCH_DAY + self.genesis.terms[0].start_s // SECONDS_PER_DAY
            first_day = min(last_day, max(first_day, start_day - SHARED_DAYS))
        # A member has one meter on the ledger, however many metering points it pays fees for.
        names = {
            term.meter
            for market in self.genesis.markets
            if (membership := self.state.get(membership_key(member, market.market), Membership))
            for term in membership.participations
        }
        points = min(max(1, len(names)), FEE_POINTS_MAX)
        days = date.fromordinal(first_day), date.fromordinal(last_day)
        bound, permille = compute_fee_bound(get_fees(self.state), *days, points), VAT_MAX_PERMILLE
        if self._has_rules(OVERSIGHT_SINCE):
            permille = min(permille, find_vat_permille(get_vat(self.state), days[1]))
        recurring_nano, one_off_nano = (add_vat(1000 * micro, permille) for micro in bound)
        return FeeRoom(recurring_nano, one_off_nano, permille)


def begin_check(claimed: DeferredContext) -> LimitCheck | None:
    """Return the check for a deferred transaction, or None if the ledger has no limit."""
    draft = claimed.draft
    if not separates_duties(claimed.rules, draft):
        return None

    def list_issued(member: str) -> list[str]:
        return [key for key in draft.group("issued") if owner_of(key) == member]

    return LimitCheck(claimed.rules.genesis, draft, claimed.time_s, list_issued)
