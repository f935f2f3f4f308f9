"""Premium payments at issuance, booked on credit notes because the bills are already issued."""

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field

from gridpact.core.model import BillLine, LineKind, SlotState
from gridpact.core.model.certificates import SHARED, FinalSlots
from gridpact.core.units import ceil_divide, fits_int64, money_nano
from gridpact.ledger.certificates.keys import final_slots_key
from gridpact.ledger.certificates.premiums import premiums_on
from gridpact.ledger.kernel import Account, Draft, account_key
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.settlement import trade_id
from gridpact.ledger.settlement.sharing import shared_id


@dataclass(slots=True)
class PremiumPostings:
    """Collects the premiums for one day's certificates and posts them as one balanced set."""

    draft: Draft
    market: str
    day: str
    starts_s: Sequence[int]
    premiums: dict[str, int]
    """Each member's premium on that day, in micro-currency per kWh."""
    lines: dict[str, list[BillLine]] = field(default_factory=lambda: defaultdict(list))
    paid_nano: Counter[str] = field(default_factory=Counter)
    received_nano: Counter[str] = field(default_factory=Counter)

    @classmethod
    def of(cls, rules: Rules, draft: Draft, market: str, day: str) -> PremiumPostings:
        """Create the postings for a day with final slots."""
        starts_s = draft.require(final_slots_key(day), FinalSlots).starts_s
        return cls(draft, market, day, starts_s, premiums_on(rules, draft, market, day))

    def pay(
        self, slot_index: int, trade: int, energy_wh: int, *, payer: str, giver: str, seller: str
    ) -> bool:
        """Record a member's payment for taking over the certificates of another member's trade.

        The buyer that gives them up receives the midpoint of the two premiums, as in the auction,
        and the producer receives the remainder.

        Args:
            trade: number of the trade, or `SHARED`.
            payer: member that receives the certificates.
            giver: member that bought the energy.
            seller: member that generated the energy.

        Returns:
            False, with nothing recorded, if the payer's premium is not higher, the payer cannot
            pay, or a balance would overflow.
        """
        payer_premium, giver_premium = self.premiums.get(payer, 0), self.premiums.get(giver, 0)
        if (
            payer_premium <= giver_premium
        ):  # a final day's premiums can change if days are out of order
            return False
        price_sum = payer_premium + giver_premium
        total_nano = money_nano(payer_premium, energy_wh)
        given_nano = ceil_divide(price_sum * energy_wh, 2)
        parts = (
            (giver, price_sum, given_nano),
            (seller, 2 * payer_premium - price_sum, total_nano - given_nano),
        )
        account = self.draft.get(account_key(payer), Account)
        # The giver's share is rounded up and the seller's is the difference, so the two shares sum
        # exactly to the payment.
        if account is None or not account.can_hold(self.paid_nano[payer] + total_nano):
            return False
        if not all(self._can_get(owner, total_nano) for owner, _, _ in parts):
            return False
        self.paid_nano[payer] += total_nano
        for owner, double_price, amount_nano in (*parts, (payer, 2 * payer_premium, -total_nano)):
            self.received_nano[owner] += max(0, amount_nano)
            self._add(owner, slot_index, trade, energy_wh, double_price, amount_nano)
        return True

    def _can_get(self, owner: str, amount_nano: int) -> bool:
        account = self.draft.get(account_key(owner), Account)
        if account is None:
            return False
        balance_nano = account.available_nano + max(0, account.escrow_nano)
        return fits_int64(balance_nano + self.received_nano[owner] + amount_nano)

    def _add(
        self,
        owner: str,
        slot_index: int,
        trade: int,
        energy_wh: int,
        price_sum: int,
        amount_nano: int,
    ) -> None:
        if amount_nano:
            start_s = self.starts_s[slot_index]
            if trade == SHARED:
                reference = shared_id(self.market, start_s)
            else:
                reference = trade_id(self.market, start_s, trade)
            self.lines[owner].append(
                BillLine(start_s, LineKind.PREMIUM, 0, reference, energy_wh, price_sum, amount_nano)
            )

    def close(self) -> None:
        """Write the credit notes and post the amounts."""
        if self.lines:
            key = slot_key(self.market, self.starts_s[0])
            postings = SlotPostings(self.draft, self.draft.require(key, SlotState).tariff)
            for owner in sorted(self.lines):
                postings.correct(owner, self.lines[owner])
            postings.close()
