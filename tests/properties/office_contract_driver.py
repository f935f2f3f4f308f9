"""Random sequences of events in an organiser's market, checked against `office_contract_model`.

`python -m tests.properties.office_contract_driver 0 500` runs a range of seeds.
"""

from collections import Counter
from dataclasses import replace
from datetime import date

from tests.properties import office_contract_model as model
from tests.properties.office_contract_model import CONSUMERS, DAY, DAYS, HOLDERS, HOURS, PLANTS
from tests.properties.office_driver import Sequence, run_seeds
from tests.support.document_rules import broken_rules

from gridpact.community.actions.contracts import steps as actions
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.connection import read_database
from gridpact.community.database.sales import make_sales_reference
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.payments.direct import mark_paid
from gridpact.community.views.books.sales import compute_sales_statements
from gridpact.core.errors import InputError
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

SETTINGS_TEXT = """
name = "Model"
market = "contracts"
correction_days = 1000
vat = "{vat}"
[prices]
retail = 32
feed_in = 5
fee_per_month = {fee}
[sender]
street = "Platz 1"
post_code = "4020"
town = "Linz"
tax_number = "12 345/6789"
iban = "AT611904300234573201"
creditor_id = "AT61ZZZ01234567890"
"""
ORGANISER_VAT = {"small_business": ("E", 0), "standard": ("S", 200)}
PPM_PER_PERCENT = MICRO_PER_CENT = 10**4


class MarketSequence(Sequence):
    """One organiser's market, its model, and members who also try what they may not do."""

    steps = 40
    statuses = tuple(sorted(model.VAT))

    def set_up(self):
        rng, self.today = self.rng, DAYS[0] - 33 * DAY
        statuses = ["privat", *rng.sample(self.statuses, 4)]
        self.community = model.Market(
            members=[
                model.Trader(number, name, rng.random() < 0.6, status)
                for number, (name, status) in enumerate(zip(model.NAMES, statuses, strict=True), 1)
            ],
            energy_wh={
                (point, day, hour): model.draw_wh(point, rng)
                for point in HOLDERS
                for day in DAYS
                for hour in HOURS
            },
        )
        self.fee_cents = rng.choice([0, 150, 150])
        self.vat = rng.choice(list(ORGANISER_VAT))
        self.create("contracts")
        self.key = unlock(self.folder / KEY)
        self.send_table()
        self.sales_references = {
            n: make_sales_reference(self.people[n].id) for n in PLANTS.values()
        }
        self.paid_directly = Counter()
        """Cents that buyers paid to sellers, by reference."""
        self.offer_twice()
        while sum(bool(contract.point) for contract in self.community.contracts) < 3:
            self.offer_and_accept()

    # Commands

    def write_settings(self):
        return SETTINGS_TEXT.format(vat=self.vat, fee=self.fee_cents / 100)

    def send_table(self):
        super().send_table()
        people = {person.member.party.email: person for person in read_people(self.folder)}
        self.people = {member.number: people[member.email] for member in self.community.members}

    def send_all_readings(self):
        if days := [day for day in DAYS if day < self.today]:
            self.send_readings(days)

    def sign(self, is_allowed, action, member, *arguments, **options):
        """Take a member's step, and return whether it was allowed. Otherwise nothing changes."""

        def command(office):
            action(office, self.people[member], self.key, self.today, *arguments, **options)

        office = Office.open(self.folder)
        entries, contracts = dict(office.entries), list_contracts(office)
        step = f"{action.__name__} by {member} on {self.today}: {arguments} {options}"
        self.counts[action.__name__ if is_allowed else f"{action.__name__} refused"] += 1
        if not is_allowed:
            try:
                command(office)
            except InputError:
                assert Office.open(self.folder).entries == entries, f"not undone: {step}"
                return False
            raise AssertionError(f"not refused: {step}")
        if self.rng.random() < 0.2:
            self.kill(command, after_writes=self.rng.randrange(3))
            office = Office.open(self.folder)
        # After a crash the member repeats the step only if the list does not show it.
        if list_contracts(office) == contracts:
            command(office)
        return True

    # Events

    def draw_day(self, near):
        """Return a day close to a limit, so that mistakes by one day show."""
        return near + self.rng.choice([-1, 0, 0, 0, 1, 2]) * DAY

    def draw_member(self, *parties):
        """Return one of the parties, or sometimes any member."""
        return self.rng.choice(parties if self.rng.random() < 0.9 else list(self.people))

    def draw_contract(self, *, is_accepted):
        """Return a contract or an open offer, and sometimes the wrong one of the two."""
        contracts = self.community.contracts
        fitting = [contract for contract in contracts if bool(contract.point) == is_accepted]
        return self.rng.choice(fitting if fitting and self.rng.random() < 0.9 else contracts)

    def draw_price(self):
        return self.rng.choice([0, 7, 9, 12, 15, 21])

    def offer(self):
        rng = self.rng
        buyer = rng.choice([None, *CONSUMERS.values()] if self.today < DAYS[-1] else [1, 2, 3])
        first_day = rng.choice([DAYS[0], *DAYS]) if buyer else self.draw_day(self.today + DAY)
        first_day = min(max(first_day, DAYS[0]), DAYS[-1])
        offer = model.Contract(
            offered=self.today,
            plant=rng.choice(list(PLANTS)),
            percent=rng.choice([15, 25, 35, 40, 50, 60, 100]),
            prices={date.min: self.draw_price()},
            first_day=first_day,
            last_day=rng.choice([date.max, date.max, rng.choice(DAYS)]),
            notice_days=rng.randrange(4),
            buyer=buyer,
            through_organiser=rng.random() < 0.6,
        )
        return self.send_offer(offer)

    def offer_twice(self):
        """Offer more than half of a plant twice, so that the second offer must be refused."""
        plant = self.rng.choice(list(PLANTS))
        offer = model.Contract(
            self.today, plant, 60, {date.min: 9}, DAYS[0], date.max, 0, None, False
        )
        self.send_offer(offer)
        self.send_offer(replace(offer))

    def send_offer(self, offer):
        buyer = offer.buyer
        if not self.sign(
            self.community.allows_offer(offer),
            actions.offer,
            offer.seller,
            share_ppm=offer.percent * PPM_PER_PERCENT,
            price_micro_per_kwh=offer.prices[date.min] * MICRO_PER_CENT,
            first_day=offer.first_day,
            last_day=None if offer.last_day == date.max else offer.last_day,
            buyer=self.people.get(buyer),
            plant=offer.plant,
            notice_days=offer.notice_days,
            through_organiser=offer.through_organiser,
        ):
            return None
        offer.id = list_contracts(Office.open(self.folder), self.people[offer.seller].id)[-1].id
        self.community.contracts.append(offer)
        return offer

    def withdraw(self):
        offer = self.draw_contract(is_accepted=False)
        member = self.draw_member(offer.seller)
        if self.sign(
            member == offer.seller and not offer.point, actions.withdraw, member, offer.id
        ):
            self.community.contracts.remove(offer)

    def accept(self, offer=None, member=None, first_day=None):
        offer = offer or self.draw_contract(is_accepted=False)
        member = member or self.draw_member(*([offer.buyer] if offer.buyer else CONSUMERS.values()))
        point = next((point for point, holder in CONSUMERS.items() if holder == member), "")
        first_day = first_day or self.draw_day(offer.find_earliest_start(self.today))
        is_allowed = point and first_day <= DAYS[-1]
        is_allowed = is_allowed and offer.allows_acceptance(member, first_day, self.today)
        if self.sign(is_allowed, actions.accept, member, offer.id, first_day=first_day):
            offer.buyer, offer.point, offer.first_day = member, point, first_day

    def offer_and_accept(self):
        if offer := self.offer():
            self.accept(offer)

    def change_price(self):
        contract, cents = self.draw_contract(is_accepted=True), self.draw_price()
        member = self.draw_member(contract.seller)
        earliest = contract.find_earliest_price(cents, self.today)
        first_day = self.draw_day(max(earliest, contract.first_day))
        options = {"first_day": first_day, "price_micro_per_kwh": cents * MICRO_PER_CENT}
        is_allowed = contract.allows_price(member, cents, first_day, self.today)
        if self.sign(is_allowed, actions.change_price, member, contract.id, **options):
            contract.change_price(first_day, cents)

    def end(self, contract, member, last_day, by_agreement):
        is_allowed = contract.allows_end(member, last_day, self.today, by_agreement)
        options = {"last_day": last_day, "by_agreement": by_agreement}
        if self.sign(is_allowed, actions.end, member, contract.id, **options):
            contract.end(member, last_day, by_agreement)

    def end_with_notice(self):
        contract = self.draw_contract(is_accepted=True)
        limits = [self.today + contract.notice_days * DAY]
        limits += [day - DAY for day in contract.prices if day >= self.today]
        member = self.draw_member(contract.seller, contract.buyer or contract.seller)
        self.end(contract, member, self.draw_day(self.rng.choice(limits)), by_agreement=False)

    def end_by_agreement(self):
        """Let one party or both sign a last day, which may have been invoiced long ago."""
        contract, last_day = self.draw_contract(is_accepted=True), self.rng.choice(DAYS)
        for _ in range(self.rng.choice([1, 2, 3])):
            member = self.draw_member(contract.seller, contract.buyer or contract.seller)
            self.end(contract, member, last_day, by_agreement=True)

    def correct_readings(self):
        if days := [day for day in DAYS if day < self.today]:
            day = self.rng.choice(days)
            for point in self.rng.sample(list(HOLDERS), 3):
                hour = self.rng.choice(HOURS)
                self.community.energy_wh[point, day, hour] = model.draw_wh(point, self.rng)
            self.send_readings([day])

    def pay_directly(self):
        """Let a seller mark the open amount of a direct invoice as paid."""
        outdated = {document["cancels"] for document in self.documents.values()}
        booked, invoiced = self.list_booked(), self.sum_invoiced(self.documents.values())
        unpaid = []
        for number, document in self.documents.items():
            if document not in booked and not document["cancels"] and number not in outdated:
                seller, reference = self.find_seller(document).number, document["reference"]
                if cents := invoiced[seller, reference] - self.paid_directly[reference]:
                    unpaid.append((self.people[seller].id, number, cents))
        if unpaid:
            seller_id, number, cents = self.rng.choice(unpaid)
            mark_paid(Office.open(self.folder), seller_id, number, cents, self.today)
            self.paid_directly[self.documents[number]["reference"]] += cents
            self.counts["direct payments"] += 1

    # Observations and invariants

    def check_contracts(self):
        """The ledger has the model's offers and contracts, and no plant is sold more than once."""
        stored, shares = list_contracts(Office.open(self.folder)), Counter()
        for contract in stored:
            for day in DAYS:
                if contract.first_day <= str(day) <= contract.last_day:
                    shares[contract.terms.plant, day] += contract.terms.share_ppm
        assert max(shares.values(), default=0) <= 100 * PPM_PER_PERCENT, "more than 100 %"
        assert {c.id: (c.first_day, c.last_day, bool(c.accepted)) for c in stored} == {
            c.id: (str(c.first_day), min(str(c.last_day), "2199-12-31"), bool(c.point))
            for c in self.community.contracts
        }

    def find_number_prefix(self, document):
        seller = self.find_seller(document)
        return f"2026-{self.people[seller.number].id}" if seller else "2026"

    def find_seller(self, document):
        """Return the member in whose name a document is, or None for the organiser."""
        members = {member.email: member for member in self.community.members}
        return members.get(document["seller"]["email"])

    def get_vat(self, document):
        seller = self.find_seller(document)
        if seller is None:
            return ORGANISER_VAT[self.vat]
        statuses = seller.status, self.find_member(document).status
        return ("S", 100) if statuses == ("Landwirt", "privat") else model.VAT[seller.status]

    def list_booked(self):
        documents = self.documents.values()
        return [doc for doc in documents if not self.find_seller(doc) or "through_organiser" in doc]

    def sum_invoiced(self, documents):
        """Return the invoiced cents by seller's number and reference."""
        invoiced = Counter()
        for document in filter(self.find_seller, documents):
            key = self.find_seller(document).number, document["reference"]
            invoiced[key] += self.sum_owed(document)
        return invoiced

    def sum_open(self, is_counted):
        """Add what the organiser owes each seller: the paid part of its invoices."""
        amounts = super().sum_open(is_counted)
        for seller, cents in self.sum_collected(amounts).items():
            amounts[self.sales_references[seller]] -= cents
        return amounts

    def sum_collected(self, amounts):
        """Return by seller what was invoiced, less each buyer's debt and what was written off."""
        invoiced, collected = self.sum_invoiced(self.list_booked()), Counter()
        for references in self.group_by_account().values():
            if keys := [key for key in invoiced if key[1] in references]:
                cents = sum(invoiced[key] - self.written_off[key[1]] for key in keys)
                collected[keys[0][0]] += cents - max(0, sum(amounts[name] for name in references))
        return collected

    def check_energy(self, last_day):
        """Every Wh is billed once, by its seller and at the price of its day. Fees are apart."""
        billed, bought, fees = Counter(), Counter(), Counter()
        for document in self.documents.values():
            self.check_document(document)
            seller, buyer = self.find_seller(document), self.find_member(document).number
            for line in document["lines"]:
                sign = -1 if document["cancels"] else 1
                if seller:
                    cents = line["price_micro"] / MICRO_PER_CENT
                    billed[seller.number, buyer, cents] += sign * line["quantity_milli"]
                    bought[buyer] += sign * line["quantity_milli"]
                else:
                    fees[buyer] += sign * line["net_cents"]
        expected, limits = self.community.sum_energy(last_day)
        assert bought == expected, "billed energy differs"
        for key in {*billed, *limits}:
            assert limits[key][0] <= billed[key] <= limits[key][1], "billed energy differs"
        assert fees == Counter(dict.fromkeys(self.people, self.fee_cents * min(last_day.month, 2)))

    def check_document(self, document):
        """The amount and the VAT are right, and the organiser collects only by agreement."""
        lines, seller = document["lines"], self.find_seller(document)
        exact_nano = sum(line["quantity_milli"] * line["price_micro"] for line in lines)
        assert abs(sum(line["net_cents"] for line in lines) * 10**7 - exact_nano) <= 10**7 // 2
        priced = [line for line in lines if line["price_micro"]]
        for line in priced:
            vat = line["vat"]["category"], line["vat"]["rate_permille"]
            assert vat == self.get_vat(document), "another party's VAT"
        if seller and priced:
            pair = seller.number, self.find_member(document).number
            contracts = [c for c in self.community.contracts if (c.seller, c.buyer) == pair]
            routes = {c.through_organiser for c in contracts if c.point}
            assert ("through_organiser" in document) in routes, "nobody agreed to this payee"
            assert document["seller"]["iban"] == seller.iban or "through_organiser" in document

    def check_order(self, transaction):
        """A seller is paid only from what the bank has already credited for its invoices."""
        sellers = [n for n, name in self.sales_references.items() if name in transaction.text]
        if not sellers:
            super().check_order(transaction)
            return
        reference = self.sales_references[sellers[0]]
        assert transaction.iban == self.community.members[sellers[0] - 1].iban, "another's account"
        # Money that is on its way out counts at once, and money on its way in does not.
        held_cents = -self.sum_open(
            lambda entry: entry.day <= self.read_until or (entry.batch and entry.cents < 0)
        )[reference]
        assert 0 < -transaction.cents <= held_cents, "paid out more than was collected"
        transaction.parts = {reference: transaction.cents}
        self.counts["payouts to sellers"] += 1

    def check_books(self):
        """The organiser earns only its fees, and each statement has its seller's true figures."""
        office, accounts = Office.open(self.folder), Counter()
        with read_database(self.folder) as db:
            for row in db.execute("SELECT * FROM journal"):
                accounts[row["debit"]] += row["cents"]
                accounts[row["credit"]] -= row["cents"]
        amounts = self.sum_open(lambda entry: entry.day <= self.read_until)
        balance = sum(entry.cents for entry in self.entries if entry.day <= self.read_until)
        assert (accounts.pop("bank", 0), accounts.pop("cash", 0)) == (balance, self.cash.total())
        assert accounts.pop("members", 0) == amounts.total(), "members' balances differ"
        claims, received = self.sum_invoiced(self.list_booked()), self.sum_collected(amounts)
        lost_cents = sum(self.written_off[reference] for _, reference in claims)
        uncollected_cents = claims.total() - lost_cents - received.total()
        assert accounts.pop("sellers", 0) == -uncollected_cents, "sellers' claims differ"
        fees = [self.sum_owed(doc) for doc in self.documents.values() if not self.find_seller(doc)]
        lost_fees_cents = self.written_off.total() - lost_cents
        assert accounts.total() == lost_fees_cents - sum(fees), "revenue other than fees"
        assert not accounts["energy_sales"], "revenue other than fees"

        self.check_accounts()
        invoiced = Counter()
        for (seller, reference), cents in self.sum_invoiced(self.documents.values()).items():
            invoiced[seller] += cents
            received[seller] += self.paid_directly[reference]
        paid_out = super().sum_open(lambda entry: entry.day <= self.read_until)
        statements = {item.seller: item for item in compute_sales_statements(office, "2026")}
        for seller, cents in invoiced.items():
            statement = statements[self.people[seller].id]
            assert statement.total("total_cents") == cents, "statement differs"
            # A credit that cannot be set off yet counts as going back to its buyer.
            missing_cents = received[seller] - statement.total("received_cents")
            is_at_rest = self.is_at_rest({name for number, name in claims if number == seller})
            assert missing_cents == 0 if is_at_rest else missing_cents >= 0, "statement differs"
            assert statement.held_cents == -amounts[self.sales_references[seller]]
            assert statement.total("paid_out_cents") == paid_out[self.sales_references[seller]]

    def finish(self):
        """Bill all that is left, and check the invoices' XML and the ledger."""
        self.close_next_month()
        while self.closed_months < 2:
            self.close_next_month()
        for _ in range(2):  # The second round pays out what the first has collected.
            self.write_sepa_files()
            self.today += 30 * DAY
            self.read_statement()
        self.check_books()
        self.check_contracts()
        for *_, document in issued_documents(Office.open(self.folder)):
            assert document.owed_cents == self.sum_owed(self.documents[document.number])
            assert broken_rules(write_xml(document)) == [], document.number
            self.counts["documents"] += 1
        assert audit_ledger(self.folder / LEDGER).violations == []

    def pass_time(self):
        self.check_contracts()
        if self.today < DAYS[0] - 27 * DAY:  # a price increase can still reach the days
            self.today += DAY
        else:
            self.today += DAY * (self.rng.random() < 0.6)
            # A statement covers whole days, so the bank adds nothing to a day that was read.
            self.today = max(self.today, DAYS[0] - DAY, self.read_until + DAY)

    def list_events(self):
        """Return the possible events; those listed several times are more likely."""
        events = [self.offer, self.withdraw, self.accept, *[self.offer_and_accept] * 2]
        events += [*[self.change_price] * 2, self.end_with_notice, self.end_by_agreement]
        if self.today < DAYS[0]:
            return events + [self.change_price] * 5
        events += [self.correct_readings, self.send_all_readings]
        if not self.closed_months:
            return (
                events
                + [self.end_with_notice]
                + [self.close_next_month] * 4 * (self.today.month - 1)
            )
        events += [self.write_sepa_files, self.read_statement, self.pay_directly] * 3
        events += [self.transfer, self.return_debit, self.cancel_document, self.pay_cash] * 2
        closing = [self.close_next_month] if self.closed_months < 3 else []
        return [*events, *closing, self.correct_readings, self.write_off]


if __name__ == "__main__":
    run_seeds(MarketSequence)
