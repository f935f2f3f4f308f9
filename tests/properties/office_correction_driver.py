"""Random mistakes in prices, fees, VAT, membership and payments, in all three modes.

Each member's invoiced total must be that of the final facts.
`python -m tests.properties.office_correction_driver 0 1000` runs a range of seeds.
"""

import re
from calendar import monthrange
from collections import Counter
from dataclasses import replace
from datetime import UTC, date, datetime
from fractions import Fraction
from random import Random

from tests.properties import office_contract_model as contract_model
from tests.properties import office_fee_model as fee_model
from tests.properties import office_model as model
from tests.properties.office_contract_driver import MarketSequence
from tests.properties.office_contract_model import DAY
from tests.properties.office_driver import Sequence, run_seeds
from tests.properties.office_trading_driver import TradingSequence
from tests.support.accountant_books import compare_with_books
from tests.support.document_rules import broken_rules
from tests.support.questions import perform

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.members.registration.update import apply_update, update_of
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.members.directory import read_people
from gridpact.community.office import SETTINGS, Office
from gridpact.community.views.books.input_vat import Deductions
from gridpact.community.views.books.records import read_records
from gridpact.community.views.corrections.pending import list_differences, list_waiting_rows

RATES = {"small_business": 0, "standard": Fraction(1, 5)}
METER_FEE_CENTS, JOINING_FEE_CENTS = 310, 700
FEES = f"""
[fees.meter]
text = "Meter"
per = "meter-month"
amount = {{2026-01-01 = {METER_FEE_CENTS / 100}}}
[fees.entry]
text = "Entry"
per = "joining"
amount = {{2026-01-01 = {JOINING_FEE_CENTS / 100}}}
"""
LOW_CENTS = 21
LOW_TARIFF = """
[time_of_day.low]
hours = "22:00-04:00"
shared = {{{prices}}}
delivered = {delivered}
grid_import = {cents}
"""


class Mistakes:
    """A treasurer who enters wrong values, edits them for the future, and corrects the past.

    A mode adds `list_mode_events`, and `sum_energy_cents` for each member's energy of a day.
    """

    steps = 16
    days, plants = model.DAYS, (model.PLANT,)
    slack_cents = 0
    """The most by which the division of whole Wh can change a member's total."""

    def set_up(self):
        self.settings = {"fees": 200, "vat": self.rng.choice(list(RATES))}
        """The present monthly fee in cents, and the community's VAT status."""
        self.facts = {}
        """The true values of each closed month."""
        self.manual_cents = Counter()
        self.settings |= {("group", n): groups for n, groups in fee_model.FIRST_GROUPS.items()}
        # With their own generator, the groups leave the other events of known seeds as they are.
        self.group_rng, self.has_groups = Random(self.seed), False
        super().set_up()
        if not self.has_groups:
            self.send_groups()

    def write_file(self, name, text):
        if name == "members.csv":
            header, *rows = text.splitlines()
            numbers = (int(re.search(r"member(\d+)@", row)[1]) for row in rows)
            cells = (fee_model.write_groups(self.settings.get(("group", n), {})) for n in numbers)
            rows = (f'{row};"{cell}"\n' for row, cell in zip(rows, cells, strict=True))
            text, self.has_groups = f"{header};Mitgliedstarif\n{''.join(rows)}", True
        return super().write_file(name, text)

    def send_groups(self):
        table = self.community.write_table(self.with_numbers, self.group_rng)
        office, path = Office.open(self.folder), self.write_file("members.csv", table)
        apply_update(office, update_of(office, path), self.key)

    def write_settings(self):
        lines = super().write_settings().splitlines(keepends=True)
        text = "".join(line for line in lines if not line.startswith(("vat", "fee_per_month")))
        fee, status = self.settings["fees"] / 100, self.settings["vat"]
        fees = FEES + fee_model.write_fees(
            self.settings["fees"], ("year", "quarter")[self.seed % 2]
        )
        return text.replace("[prices]", f'vat = "{status}"\n[prices]\nfee_per_month = {fee}') + fees

    def apply(self, action):
        session = Session(Office.open(self.folder), self.today, datetime.now(UTC), lambda: self.key)
        perform(action, session, Request("command", "treasurer"))

    def edit(self, fact):
        """Give a setting another value."""
        values = RATES if fact == "vat" else range(0, 500, 100)
        self.settings[fact] = self.rng.choice([v for v in values if v != self.settings[fact]])
        (self.folder / SETTINGS).write_text(self.write_settings(), "utf-8")

    def correct(self, month, fact):
        """Correct a month's fact if it differs, and return whether it did."""
        period = f"2026-{month:02}"
        differences = list_differences(Office.open(self.folder), period)
        if is_different := fact in [item.fact for item in differences]:
            self.apply(CorrectPeriod(period, [fact]))
            self.counts[f"corrections of {fact.partition(':')[0]}"] += 1
        return is_different

    def draw_month(self):
        return self.rng.randint(1, min(2, self.closed_months))

    # Events

    def change_group(self):
        """Give a founder another group from a day that may be invoiced, and correct some months."""
        rng, number = self.group_rng, self.group_rng.choice(list(fee_model.FIRST_GROUPS))
        first_day = rng.choice([fee_model.START, rng.choice(self.days)])
        earlier = {d: name for d, name in self.settings["group", number].items() if d < first_day}
        groups = earlier | {first_day: rng.choice(["Full", "Reduced", "-"])}
        self.settings["group", number] = groups
        self.send_groups()
        ids = {person.member.party.email: person.id for person in read_people(self.folder)}
        fact = f"group:{ids[self.community.members[number - 1].email]}"
        for month in (1, 2)[: self.closed_months]:
            if rng.random() < 0.7 and self.correct(month, fact):
                self.facts[month]["group", number] = groups

    def edit_for_the_future(self):
        self.replace_cancelled()
        self.change_group()
        self.edit(self.rng.choice(["fees", "vat"]))

    def correct_setting(self):
        self.replace_cancelled()
        month, fact = self.draw_month(), self.rng.choice(["fees", "vat"])
        self.edit(fact)
        self.correct(month, fact)
        self.facts[month][fact] = self.settings[fact]

    def cancel_edit_and_close(self):
        self.replace_cancelled()
        cancelled = {document["cancels"] for document in self.documents.values()}
        invoices = [
            document
            for number, document in self.documents.items()
            if document["kind"] == "invoice" and document["period"] < "2026-03"
            if not document["cancels"] and number not in cancelled and "organiser" not in document
        ]
        if invoices:
            invoice, fact = self.rng.choice(invoices), self.rng.choice(["fees", "vat"])
            self.run(lambda office: cancel(office, invoice["number"], self.key, self.today))
            self.edit(fact)
            month = int(invoice["period"][5:])
            self.send_close(month, accept=["setting_adopted", "setting_differs"])
            self.facts[month][fact] = self.settings[fact]
            self.counts["edits after a cancellation"] += 1

    def add_row(self):
        member, cents = self.rng.choice(self.community.members), self.rng.choice([-150, 350])
        text = f"Row {self.counts['manual rows']}"
        self.apply(AddManualRow(member.email, cents, text, has_vat=False))
        self.manual_cents[member.email] += cents
        self.counts["manual rows"] += 1

    def close_next_month(self):
        self.facts[self.closed_months + 1] = dict(self.settings)
        super().close_next_month()

    def list_events(self):
        if not self.closed_months:
            return [self.edit_for_the_future, self.correct_readings, *[self.close_next_month] * 8]
        events = [*self.list_mode_events(), self.correct_readings, self.edit_for_the_future]
        events += [*[self.correct_setting] * 2, self.add_row]
        events += [self.cancel_document, self.cancel_edit_and_close]
        events += [self.write_sepa_files, self.transfer, self.skip_statement] * 2
        events += [self.read_statement, self.return_debit, self.write_off]
        return events + [self.close_next_month] * (3 if self.closed_months < 5 else 0)

    # The model

    def sum_due(self, last_day):
        """Return the exact cents that each member owes by the final facts."""
        due, joined = Counter(self.manual_cents), set()
        emails = {member.number: member.email for member in self.community.members}
        for day in (day for day in self.days if day <= last_day):
            facts = self.facts[day.month]
            net, gross = self.sum_energy_cents(day)
            due.update({emails[number]: cents for number, cents in gross.items()})
            for number in (n for (_, on), n in self.community.holders.items() if on == day and n):
                net[number] += Fraction(METER_FEE_CENTS, monthrange(day.year, day.month)[1])
                net[number] += facts["fees"] * ((number, day.month) not in joined)
                net[number] += JOINING_FEE_CENTS * (number not in joined)
                joined |= {number, (number, day.month)}
            taxed, untaxed = fee_model.sum_fees(day, facts, self.community.holders, self.plants)
            net.update(taxed)
            due.update({emails[number]: cents for number, cents in untaxed.items()})
            for number, cents in net.items():
                due[emails[number]] += cents * (1 + RATES[facts["vat"]])
        return due

    def check_energy(self, last_day):
        """Each member's invoiced total is that of the final facts, within half a cent per row."""
        billed, rows = Counter(), Counter()
        cancelled = {document["cancels"] for document in self.documents.values()}
        for number, document in self.documents.items():
            if not document["cancels"] and number not in cancelled:
                email = self.find_member(document).email
                billed[email] += self.sum_owed(document)
                rates = {line["vat"]["rate_permille"] for line in document["lines"]}
                rows[email] += len(document["lines"]) + len(rates - {0})
        due = self.sum_due(last_day)
        for email in {*billed, *due}:
            rest = billed[email] - due[email]
            limit = Fraction(rows[email], 2) + self.slack_cents
            assert abs(rest) <= limit, f"invoiced total differs: {email}, {float(rest)}"
        assert list_waiting_rows(Office.open(self.folder)) == []

    def check_income(self, accounts, result):
        """Leave the division into energy, fees and VAT to `finish`."""

    def finish(self):
        """Check also that every document is valid, and that the books explain all VAT."""
        super().finish()
        for row in issued_documents(Office.open(self.folder)):
            assert broken_rules(write_xml(row.document)) == [], row.document.number
        compare_with_books(self.folder, "ekr", 2026)
        records = read_records(Office.open(self.folder))
        deductions = Deductions(records.settings, records.own_documents, (), records.facts)
        for month in {day.month for day in self.days}:
            is_allowed = deductions.is_allowed(f"2026-{month:02}", date.max)
            assert is_allowed == (self.facts[month]["vat"] == "standard"), "wrong input VAT"


class SharingMistakes(Mistakes, Sequence):
    def correct_price(self):
        self.replace_cancelled()
        self.community.price_cents[self.rng.choice(self.days)] = self.rng.randrange(8, 20)
        (self.folder / SETTINGS).write_text(self.write_settings(), "utf-8")
        for month in (1, 2):
            self.correct(month, "prices")

    def list_mode_events(self):
        return [self.change_members, self.correct_price] * 2

    def sum_energy_cents(self, day):
        """Return by member what it owes before the community's VAT, and with another seller's."""
        net, gross = Counter(), Counter()
        numbers = {member.email: member.number for member in self.community.members}
        energy = self.community.sum_energy(day) - self.community.sum_energy(day - DAY)
        for (email, kind, price), wh in energy.items():
            if kind == "invoice":
                net[numbers[email]] += Fraction(price * wh, 1000)
            else:  # The producers are private, so they charge no VAT.
                gross[numbers[email]] -= Fraction(price * wh, 1000)
        return net, gross


class GridMistakes(SharingMistakes):
    """A community that also bills grid energy, and whose plant delivers nothing on some days."""

    def set_up(self):
        self.grid_cents = {
            "grid_import": {self.rng.choice(self.days[:2]): 32},
            "grid_export": {self.rng.choice(self.days[:2]): 6},
        }
        super().set_up()
        self.correct_plant()

    def write_settings(self):
        lines = (
            f"{key} = {{{', '.join(f'{day} = {cents}' for day, cents in steps.items())}}}\n"
            for key, steps in self.grid_cents.items()
        )
        prices = ", ".join(f"{day} = {cents}" for day, cents in self.community.price_cents.items())
        low = LOW_TARIFF.format(prices=prices, delivered=model.FEED_IN_CENTS, cents=LOW_CENTS)
        return super().write_settings().replace("[prices]\n", "[prices]\n" + "".join(lines)) + low

    def correct_price(self):
        steps = self.grid_cents[self.rng.choice(list(self.grid_cents))]
        self.replace_cancelled()
        steps[self.rng.choice(self.days)] = self.rng.randrange(0, 40, 8)
        super().correct_price()

    def send_close(self, month, attempts=4, accept=()):
        # On days before the first `grid_import`, only the low tariff's hours have a price.
        super().send_close(month, attempts, [*accept, "grid_price_partial"])

    def correct_plant(self):
        day, hourly_wh = self.rng.choice(self.days), self.community.hourly_wh
        hourly_wh[model.PLANT, day] = 0 if hourly_wh[model.PLANT, day] else 9000
        self.send_readings([day])

    def list_mode_events(self):
        return [*super().list_mode_events(), self.correct_plant]

    def sum_energy_cents(self, day):
        holders, hourly_wh = self.community.holders, self.community.hourly_wh
        import_cents, export_cents = (
            steps.get(max((since for since in steps if since <= day), default=None), 0)
            for steps in self.grid_cents.values()
        )
        import_cents = Fraction(6 * LOW_CENTS + 18 * import_cents, 24)
        taken_wh = Counter()
        for point in (point for point in model.CONSUMERS if holders[point, day]):
            taken_wh[holders[point, day]] += 24 * hourly_wh[point, day]
        if not (given_wh := 24 * hourly_wh[model.PLANT, day]):
            return Counter({n: Fraction(import_cents * wh, 1000) for n, wh in taken_wh.items()}), {}
        net, gross = super().sum_energy_cents(day)
        surplus_wh = given_wh - taken_wh.total()
        gross[holders[model.PLANT, day]] -= Fraction(export_cents * surplus_wh, 1000)
        return net, gross


class TradingMistakes(Mistakes, TradingSequence):
    def correct_price(self):
        """Enter other prices, which must not reach what the market has cleared."""
        self.change_terms()
        assert not self.correct(self.draw_month(), "prices"), "a cleared price can change"

    def list_mode_events(self):
        return [*[self.change_members] * 3, self.correct_price]


class ContractMistakes(Mistakes, MarketSequence):
    days, plants = contract_model.DAYS, contract_model.PLANTS
    slack_cents = Fraction(len(days) * len(contract_model.HOURS) * 25, 1000)
    statuses = ("privat", "Kleinunternehmer", "regelbesteuert", "regelbesteuert")

    def set_up(self):
        super().set_up()
        self.today = self.days[-1] + DAY
        self.send_all_readings()

    def close_next_month(self):
        for member in self.community.members:
            self.settings[member.number] = member.status
        super().close_next_month()

    def end_together(self, contract, last_day):
        last_day = max(last_day, contract.first_day - DAY)
        for member in (contract.seller, contract.buyer) if last_day < contract.last_day else ():
            self.end(contract, member, last_day, by_agreement=True)

    def correct_price(self):
        """Replace a contract that has a wrong price, as the manual says."""
        contracts = self.community.contracts
        if valid := [item for item in contracts if item.point and item.first_day <= item.last_day]:
            old = self.rng.choice(valid)
            prices = {date.min: self.draw_price()}
            new = replace(old, offered=self.today, prices=prices, point="", end_request=None)
            self.end_together(old, date.min + DAY)
            if self.send_offer(new):
                self.accept(new, old.buyer, new.first_day)
            self.counts["corrections of prices"] += 1

    def change_status(self):
        """Change a seller's VAT status, for the future or for an invoiced month too."""
        self.replace_cancelled()
        seller = self.community.members[self.rng.choice([2, 4, 5]) - 1]
        seller.status = self.rng.choice([name for name in self.statuses if name != seller.status])
        self.send_table()
        month, fact = self.draw_month(), f"vat:{self.people[seller.number].id}"
        # A seller without an invoice for the month has nothing to correct.
        if self.rng.random() < 0.6 and self.correct(month, fact):
            self.facts[month][seller.number] = seller.status

    def hand_over(self):
        """Give a consumer's metering point to a new member, from a day that may be invoiced."""
        market, point = self.community, self.rng.choice(list(contract_model.CONSUMERS))
        if market.holders[point, self.days[-1]] != contract_model.CONSUMERS[point]:
            return
        days, number = self.days[self.rng.randrange(1, len(self.days)) :], len(market.members) + 1
        for contract in (item for item in market.contracts if item.point == point):
            self.end_together(contract, days[0] - DAY)
        market.members.append(contract_model.Trader(number, f"Finn Wolf {number}", True, "privat"))
        market.holders |= {(point, day): number for day in days}
        self.send_table()
        self.counts["handover"] += 1

    def list_mode_events(self):
        return [self.correct_price, self.change_status, self.hand_over] * 2 + [self.pay_directly]

    def sum_energy_cents(self, day):
        gross = Counter()
        for point, buyer in contract_model.CONSUMERS.items():
            for hour in contract_model.HOURS:
                for contract, wh in self.community.allocate(point, day, hour):
                    rate = contract_model.VAT[self.facts[day.month][contract.seller]][1]
                    gross[buyer] += contract.get_price(day) * wh * Fraction(1000 + rate, 10**6)
        return Counter(), gross


KINDS = SharingMistakes, TradingMistakes, ContractMistakes
"""The sequences that earlier releases can run too."""

if __name__ == "__main__":
    run_seeds(*KINDS, GridMistakes)
