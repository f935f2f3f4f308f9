"""The search of a ledger's blocks for bookings that a person should look at.

Before rules 7, nothing stops one key from moving any amount. The search therefore applies the
limit to the past, and names what would have needed a second validator.
"""

from dataclasses import dataclass

from msgspec.structs import replace

from gridpact.core.codec import Wire, decode
from gridpact.core.model import Bill, Verdict
from gridpact.core.text.amounts import money_with_code
from gridpact.ledger.days.types import Issued, IssueDocuments
from gridpact.ledger.governance.types import Enact
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.limits.check import LimitCheck
from gridpact.ledger.policy.office import DEFAULT_LIMIT_NANO, get_limit_nano
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import RULES, bill_key, claim_key
from gridpact.ledger.rules.seats import SEPARATION_SINCE, get_seats
from gridpact.ledger.rules.transactions import Deposit, Kind, MoneyPayload, RaiseRules
from gridpact.ledger.supply.bills import parse_seller
from gridpact.node.storage.rows import StoredTransaction
from gridpact.node.storage.tables import LedgerTables

LEAP = 10
"""Factor by which a bill must exceed both the limit and the member's largest one to be unusual."""
_NAMES = {Kind.DEPOSIT: "deposit", Kind.PAYOUT: "payout", Kind.ISSUE_DOCUMENTS: "document"}
_KINDS = (*_NAMES, Kind.ENACT, Kind.RAISE_RULES)


@dataclass(frozen=True, slots=True)
class UnusualBooking:
    """A deposit, payout or document that took effect, with the reasons for looking at it."""

    height: int
    time_s: int
    kind: str
    sender: str
    member: str
    amount_nano: int
    """Positive in the member's favour."""
    reasons: list[str]
    """Any of the keys of `REASONS`."""

    def describe(self, currency: str) -> str:
        """Return one line for a person."""
        amount = money_with_code(self.amount_nano, currency, signed=True)
        reasons = "; ".join(REASONS[reason] for reason in self.reasons)
        what = f"{self.kind} of {amount} for {self.member}"
        return f"block {self.height}: {what}, signed by {self.sender}: {reasons}"


REASONS = {
    "node_key": "a validator's key signed it, not the office's",
    "above_limit": (
        "no document, VAT or fee explains it, and it exceeds the approval threshold "
        "without approval"
    ),
    "large_bill": "its energy is worth far more than the member's earlier bills",
}


class _State:
    """Reads today's state, except for the histories and approvals, which the search builds."""

    store: LedgerTables

    def get[WireType: Wire](self, key: str, wire_type: type[WireType]) -> WireType | None:
        # Today's rules would hold the past to a VAT status that nobody had to record then.
        is_built = key.partition("/")[0] in ("bookings", "series", "approvals", RULES)
        encoded = None if is_built else self.store.encoded_value(key)
        return None if encoded is None else decode(wire_type, encoded)


class BookingSearch:
    """Finds unusual bookings. Keep it between calls, which then read only the new blocks."""

    def __init__(self, genesis: Genesis) -> None:
        self._state = _State()
        self._check = LimitCheck(genesis, self._state, 0, lambda _: ())
        self._is_limited = genesis.app_version >= SEPARATION_SINCE
        """Whether the ledger itself enforced the limit at the last transaction that was read."""
        self._height = 0
        self._pending: list[StoredTransaction] = []
        self._largest_nano: dict[str, int] = {}
        self._bookings: list[UnusualBooking] = []

    def update(self, store: LedgerTables) -> list[UnusualBooking]:
        """Return all unusual bookings; none unless the ledger is a consortium's real market.

        The caller holds the store at one moment, as `read_ledger` does.
        """
        self._state.store = store
        seats = get_seats(store.genesis, self._state)
        nodes = {seat.name for seat in (*seats.active, *seats.joining, *seats.former)}
        if len(nodes) < 2 or not store.genesis.terms:
            return []
        rows = [*self._pending, *store.accepted_of_kinds(_KINDS, self._height)]
        verdicts = store.events_after(self._height) if rows else {}
        self._pending, self._height = [], store.height()
        for row in rows:
            envelope = decode(Envelope, row.envelope)
            verdict = verdicts.get(claim_key(envelope.sender, envelope.nonce))
            if envelope.kind == Kind.ENACT:
                version = decode(Enact, envelope.public).changes.rules
                self._is_limited |= version >= SEPARATION_SINCE
            elif verdict is None:  # it waits for its barrier
                self._pending.append(row)
            elif verdict == Verdict.ACCEPTED and envelope.kind == Kind.RAISE_RULES:
                version = decode(RaiseRules, envelope.public).version
                self._is_limited |= version >= SEPARATION_SINCE
            elif verdict == Verdict.ACCEPTED and row.sealed:  # erasure removes payloads
                self._check.time_s = store.record(row.height).time_s
                self._examine(row.height, envelope, row.sealed, nodes)
        return list(self._bookings)

    def _examine(self, height: int, envelope: Envelope, sealed: bytes, nodes: set[str]) -> None:
        is_leap = False
        if envelope.kind == Kind.ISSUE_DOCUMENTS:
            body, issued = decode(IssueDocuments, envelope.public), open_payload(Issued, sealed)
            member, bill = body.participant, self._read_bill(body, issued)
            totals = [document.total_nano for document in issued.documents]
            excesses = self._check.book_documents(member, parse_seller(body.period), bill, totals)
            amount_nano, is_leap = sum(totals), bill is not None and self._is_leap(member, bill)
        else:
            member = decode(Deposit, envelope.public).participant
            payload = open_payload(MoneyPayload, sealed)
            amount_nano = payload.amount_nano * (1 if envelope.kind == Kind.DEPOSIT else -1)
            excesses = self._check.book_transfer(member, amount_nano, payload.reference)
        signs = {
            "node_key": envelope.sender in nodes,
            "above_limit": bool(excesses) and not self._is_limited,
            "large_bill": is_leap,
        }
        if reasons := [reason for reason, applies in signs.items() if applies]:
            kind, time_s = _NAMES[Kind(envelope.kind)], self._check.time_s
            self._bookings.append(
                UnusualBooking(height, time_s, kind, envelope.sender, member, amount_nano, reasons)
            )

    def _read_bill(self, body: IssueDocuments, issued: Issued) -> Bill | None:
        """Return a bill as it was before the documents added their charges to it."""
        bill = self._state.get(bill_key(body.participant, body.period), Bill)
        if bill is None or bill.lines <= len(issued.charges):
            return None
        charged_nano = sum(charge.amount_nano for charge in issued.charges)
        total_nano, fees_nano = bill.total_nano - charged_nano, bill.fees_nano - charged_nano
        return replace(bill, total_nano=total_nano, fees_nano=fees_nano)

    def _is_leap(self, member: str, bill: Bill) -> bool:
        """Return whether a bill suggests false readings, which the ledger cannot recognize."""
        limit_nano = max(get_limit_nano(self._state), DEFAULT_LIMIT_NANO)
        size_nano, largest_nano = abs(bill.total_nano), self._largest_nano.get(member)
        self._largest_nano[member] = max(size_nano, largest_nano or 0)
        # A first bill has nothing to compare with, and may be that of a large plant.
        usual_nano = LEAP * limit_nano if largest_nano is None else largest_nano
        return size_nano > LEAP * max(usual_nano, limit_nano)
