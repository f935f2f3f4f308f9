"""The office's random sequences with cooperative shares.

`python -m tests.properties.office_share_driver 0 2000` runs a range of seeds.
"""

from collections import Counter, defaultdict
from unittest.mock import patch

from tests.properties.office_driver import Sequence, run_seeds

from gridpact import Community
from gridpact.community.actions.payments.shares import SetShares
from gridpact.community.database.shares import make_share_reference, name_share
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.shares import list_holders
from gridpact.core.errors import InputError


class ShareSequence(Sequence):
    """The model treats a subscription as an untaxed invoice, and a repayment as its opposite."""

    def set_up(self):
        self.totals, self.emails = defaultdict(Counter), {}
        super().set_up()
        self.set_shares("new")

    def list_events(self):
        return [*super().list_events(), *[self.set_shares] * 5]

    def set_shares(self, kind=None):
        kind = kind or self.rng.choice(["new", "new", "earlier", "repaid", "repaid"])
        people = read_people(self.folder)
        holders = [item for item in people if self.totals[item.id].total()]
        person = self.rng.choice(holders if holders and self.rng.random() < 0.7 else people)
        own, self.emails[person.id] = self.totals[person.id], person.member.party.email
        subscribed = own["new"] + own["earlier"]
        euros = self.rng.choice([0, subscribed // 100] if kind == "repaid" else [0, 3, 50, 100])
        unpaid = {item.member: item.subscribed_cents - item.paid_cents for item in self.list_rows()}
        try:
            Community(self.folder).apply(SetShares(f"{person.id};{euros}", self.today, kind))
        except InputError:
            assert kind == "repaid" or 100 * euros < own[kind], "a subscription is rejected"
            self.counts["rejected shares"] += 1
        else:
            is_repayment = kind == "repaid" and 100 * euros > own[kind]
            assert not (is_repayment and unpaid[person.id]), "an unpaid share is repaid"
            if euros or own[kind]:  # Otherwise the office has stored nothing.
                own[kind] = 100 * euros
            self.counts[f"{kind} shares"] += 1

    def write_off(self):
        try:
            super().write_off()
        except InputError as error:
            if error.problems[0].code != "share_not_written_off":
                raise

    def list_rows(self):
        office = Office.open(self.folder)
        return list_holders(office, read_records(office), self.today.year)

    def list_shares(self):
        return {
            name_share(member, kind): {
                "number": name_share(member, kind),
                "reference": make_share_reference(member, kind),
                "kind": "invoice",
                "cancels": "",
                "replaces": "",
                "due": "9999-01-01",  # An unpaid share holds no payout back.
                "buyer": {"email": self.emails[member]},
                "lines": [{"net_cents": sign * own[kind], "vat": {"rate_permille": 0}}],
            }
            for member, own in self.totals.items()
            for kind, sign in (("new", 1), ("repaid", -1))
            if kind in own or (kind == "new" and "earlier" in own)
        }

    def list_booked(self):
        return list((self.documents | self.list_shares()).values())

    def lower_write_offs(self, document):
        super().lower_write_offs(document)
        for amount in document.get("brought_forward", ()):
            self.moved[document["reference"]] += amount["cents"]
            self.moved[amount["reference"]] -= amount["cents"]
            self.counts["invoiced shares"] += 1

    def check_order(self, transaction):
        with patch.object(self, "documents", self.documents | self.list_shares()):
            super().check_order(transaction)

    def check_books(self):
        with patch.object(self, "documents", self.documents | self.list_shares()):
            return super().check_books()

    def check_income(self, accounts, result):
        total = sum(self.totals.values(), Counter())
        super().check_income(accounts, result - total["new"] + total["repaid"])
        assert -accounts["shares"] == total["new"] + total["earlier"] - total["repaid"]

    def check_step(self):
        """The list has the entered totals, and calls no more unpaid than the member owes."""
        rows = {item.member: item for item in self.list_rows()}
        booked = self.sum_open(lambda entry: entry.day <= self.read_until)
        for member, own in self.totals.items():
            if not (subscribed := own["new"] + own["earlier"]):
                assert member not in rows
                continue
            row = rows[member]
            assert (row.subscribed_cents, row.held_cents) == (
                subscribed,
                subscribed - own["repaid"],
            )
            assert row.repaying_cents + row.repaid_cents == own["repaid"]
            references = {
                item["reference"]
                for item in self.list_booked()
                if self.find_member(item).email == self.emails[member]
            }
            debt_cents = sum(max(0, booked[name]) for name in references)
            assert 0 <= subscribed - row.paid_cents <= min(own["new"], debt_cents)


if __name__ == "__main__":
    run_seeds(ShareSequence)
