"""Billing of one slot's lines and their posting as one balanced set."""

from collections import Counter
from collections.abc import Sequence

import msgspec

from gridpact.core.errors import invariant
from gridpact.core.model import AccountMode, Bill, BillLine, CreditNote, LineKind, SlotTariff
from gridpact.ledger.kernel import Account, Draft, Leg, account_key, system_key
from gridpact.ledger.rules.keys import bill_key, credit_key
from gridpact.ledger.rules.tariffs import network_account
from gridpact.ledger.settlement import NO_BILL, add_lines

EQUAL_LINES_SINCE = 6
"""First version of the rules in which a correction counts each of several equal bill lines."""
GRID = system_key("grid")
FUND = system_key("fund")
OPERATOR = system_key("operator")
"""Account for handling fees, created with the first fee."""
_TO_FUND = (
    LineKind.PURCHASE,
    LineKind.SALE,
    LineKind.LOST_DEPOSIT,
    LineKind.FINE,
    LineKind.FINE_SHARE,
)
"""Line kinds balanced by the market fund, which keeps rounding remainders and unclaimed amounts."""


class SlotPostings:
    """Collects amounts of one slot and posts them as one balanced set."""

    def __init__(self, draft: Draft, tariff: SlotTariff) -> None:
        self.draft = draft
        self.tariff = tariff
        self.legs: list[Leg] = []
        self.by_kind = dict.fromkeys(LineKind, 0)
        self.energy_wh = dict.fromkeys(LineKind, 0)

    def enter(self, owner: str, escrow_nano: int, lines: Sequence[BillLine]) -> None:
        """Add a participant's lines to its daily bill and release its escrow."""
        self._book(owner, escrow_nano, lines)
        self.add_to_bill(owner, lines)

    def book_difference(
        self, owner: str, before: Sequence[BillLine], after: Sequence[BillLine]
    ) -> None:
        """Post the amount by which a participant's lines have changed, without billing it."""
        self._book(owner, 0, [*map(_reversal, before), *after])

    def add_to_bill(self, owner: str, lines: Sequence[BillLine]) -> None:
        """Add lines to a participant's bill without posting their amounts."""
        if not lines:
            return
        key = bill_key(owner, self.tariff.billing_day)
        bill = self.draft.get(key, Bill) or NO_BILL
        self.draft.put(key, self._extend_bill(owner, key, bill, lines))
        note = self.draft.get(credit_key(owner, self.tariff.billing_day), CreditNote)
        if note is not None:  # another slot of the day was corrected before this one was settled
            self._write_credit_note(owner, note.change)

    def correct(self, owner: str, lines: Sequence[BillLine]) -> None:
        """Add a participant's lines to the credit note of its daily bill.

        The bill itself is unchanged. A participant without a bill gets an empty one to refer to.
        """
        if not lines:
            return
        self._book(owner, 0, lines)
        day = self.tariff.billing_day
        key_of_bill = bill_key(owner, day)
        if self.draft.entry(key_of_bill) is None:
            self.draft.put(key_of_bill, NO_BILL)
        key = credit_key(owner, day)
        note = self.draft.get(key, CreditNote)
        before = note.change if note is not None else NO_BILL
        self._write_credit_note(owner, self._extend_bill(owner, key, before, lines))

    def replace(self, owner: str, before: Sequence[BillLine], after: Sequence[BillLine]) -> None:
        """Reverse billed lines that no longer apply and add their replacements."""
        if self.draft.rules_version >= EQUAL_LINES_SINCE:
            # Lines can be equal, such as the fees of a member who buys and sells the same energy.
            billed, due = Counter(before), Counter(after)
            obsolete, new = list((billed - due).elements()), list((due - billed).elements())
        else:
            # Earlier rules overlook a second equal line, and their ledgers must still replay.
            obsolete = [line for line in before if line not in after]
            new = [line for line in after if line not in before]
        self.correct(owner, [*map(_reversal, obsolete), *map(_replacement, new)])

    def _write_credit_note(self, owner: str, change: Bill) -> None:
        """Write the credit note, which refers to the bill by its commitment in the state map."""
        day = self.tariff.billing_day
        entry = self.draft.entry(bill_key(owner, day))
        invariant(entry is not None, f"{owner} has a credit note for {day} and no bill")
        bill = self.draft.require(bill_key(owner, day), Bill)
        content = entry.content() if entry is not None else b""
        self.draft.put(credit_key(owner, day), CreditNote(content, bill.total_nano, change))

    def _book(self, owner: str, escrow_nano: int, lines: Sequence[BillLine]) -> None:
        amount, amounts, energies = 0, self.by_kind, self.energy_wh
        for line in lines:
            kind = line.kind
            amount += line.amount_nano
            amounts[kind] += line.amount_nano
            energies[kind] += line.energy_wh if line.correction >= 0 else -line.energy_wh
        if amount or escrow_nano:
            self.legs.append(Leg(account_key(owner), amount + escrow_nano, -escrow_nano))

    def _extend_bill(self, owner: str, key: str, bill: Bill, lines: Sequence[BillLine]) -> Bill:
        """Return the bill with the lines appended; the lines are stored outside the state."""
        frontier = self.draft.extend(owner, key, bill.lines, bill.frontier, lines)
        return add_lines(bill, lines, frontier)

    def close(self) -> None:
        """Post all legs, balancing the members' amounts against the system accounts."""
        kinds = self.by_kind
        # No rounding happens here. If buyers paid more than sellers received because their lines
        # were rounded, the fund takes the difference and the legs still sum to exactly zero.
        fund = sum(kinds[kind] for kind in _TO_FUND)
        between = kinds[LineKind.TRANSFER] + kinds[LineKind.COMPENSATION]
        invariant(between == 0, f"microgrids pay each other {between} nano too much")
        invariant(kinds[LineKind.DAMAGES] == 0, "damages are paid by one member to another")
        invariant(kinds[LineKind.PREMIUM] == 0, "premiums are paid by members to members")
        grid = kinds[LineKind.GRID_IMPORT] + kinds[LineKind.GRID_EXPORT]
        fees = kinds[LineKind.NETWORK_FEE]
        handling = kinds[LineKind.HANDLING_FEE]
        if handling and self.draft.entry(OPERATOR) is None:
            self.draft.put(OPERATOR, Account(int(AccountMode.POSTPAID), Account.NO_LIMIT, 0, 0))
        for account, amount in (
            (FUND, -fund),
            (GRID, -grid),
            (OPERATOR, -handling),
            (network_account(self.tariff.region), -fees),
        ):
            if amount:
                self.legs.append(Leg(account, amount, 0))
        if self.legs:
            self.draft.post(*self.legs)


def _reversal(line: BillLine) -> BillLine:
    return msgspec.structs.replace(line, correction=-1, amount_nano=-line.amount_nano)


def _replacement(line: BillLine) -> BillLine:
    return msgspec.structs.replace(line, correction=1)
