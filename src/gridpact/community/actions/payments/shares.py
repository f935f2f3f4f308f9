"""The action that enters subscriptions and repayments of cooperative shares."""

from collections.abc import Iterator
from dataclasses import dataclass
from sqlite3 import Connection
from typing import get_args

from gridpact.community.actions.payments.opening_balances import OpeningBalance, SetOpeningBalances
from gridpact.community.database.shares import ShareKind, Shares, make_share_reference, post_share
from gridpact.community.findings import Finding, Level, build_stop
from gridpact.community.office import Office
from gridpact.community.payments.bad_debts import require_bookable
from gridpact.community.payments.balances import dues, paid_and_sent, require_at_rest
from gridpact.community.payments.other_items import read_shares
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT


@dataclass(frozen=True)
class SetShares(SetOpeningBalances):
    """Set or correct one total of the listed members' shares. The others keep theirs."""

    kind: ShareKind = "new"
    """`new` shares are collected, `earlier` ones are paid already, and `repaid` ones paid out."""
    name = "shares"
    title = Message("Cooperative shares")

    @property
    def _sign(self) -> int:
        return {"new": 1, "earlier": 0, "repaid": -1}[self.kind]

    def _read_totals(self, office: Office) -> dict[str, int]:
        if self.kind not in get_args(ShareKind):
            raise InputError([Problem("kind", Message("Choose one of the options."))])
        return {key: item.totals[self.kind] for key, item in read_shares(office.folder).items()}

    def _check(self, office: Office, changes: list[OpeningBalance]) -> Iterator[Finding]:
        stored, problems = read_shares(office.folder), []
        for change in changes:
            shares = stored.get(change.member)
            require_bookable(office, make_share_reference(change.member, self.kind), change.name)
            if text := self._find_problem(office, change, shares):
                problems.append(Problem(change.name, text))
            elif shares and self.kind == "new" and change.cents < change.old_cents:
                for due in (due for due in dues(office) if due.item.reference in shares.unpaid):
                    require_at_rest(due, change.name)
                # Somebody may have entered a further share in place of the total.
                if (cents := change.old_cents - change.cents - shares.unpaid_cents) > 0:
                    text = Message(
                        "{name} has paid {amount} more than this total, and gets that back as a "
                        "correction. For a further share, enter the total of all.",
                        name=change.name,
                        amount=_to_money(office, cents),
                    )
                    yield Finding("paid_share_lowered", Level.CONFIRM, text)
        if problems:
            raise build_stop("share_amount_invalid", problems)

    def _find_problem(
        self, office: Office, change: OpeningBalance, shares: Shares | None
    ) -> Message | None:
        held_cents, rise_cents = shares.held_cents if shares else 0, change.cents - change.old_cents
        if change.cents < 0:
            return Message("Enter the amount without a minus sign.")
        if held_cents < (rise_cents if self.kind == "repaid" else -rise_cents):
            return Message(
                "More would be repaid than was subscribed. The member holds shares of {amount}.",
                amount=_to_money(office, held_cents),
            )
        if self.kind != "repaid" or not shares:
            return None
        # The repayment would be set off against the unpaid part, which would then count as paid.
        if rise_cents > 0 and shares.unpaid_cents:
            return Message(
                "{unpaid} of the shares is unpaid, and only what was paid is repaid. Book the "
                "payment first, or lower the member's new shares to {amount}.",
                unpaid=_to_money(office, shares.unpaid_cents),
                amount=_to_money(office, shares.totals["new"] - shares.unpaid_cents),
            )
        sent_cents = -sum(paid_and_sent(office, make_share_reference(change.member, "repaid")))
        if change.cents < sent_cents:
            return Message(
                "{amount} is paid out or in a bank file already. Undo that first.",
                amount=_to_money(office, sent_cents),
            )
        return None

    def _post(self, db: Connection, member: str, change_cents: int) -> None:
        post_share(db, member, self.kind, change_cents, self.day)

    def _summarize(self, office: Office, totals: list[OpeningBalance]) -> Message:
        held_cents = sum(item.held_cents for item in read_shares(office.folder).values())
        return Message(
            "The shares are saved. All members together hold {amount}.",
            amount=_to_money(office, held_cents),
        )


def _to_money(office: Office, cents: int) -> Money:
    return Money(cents * NANO_PER_CENT, office.settings.currency)
