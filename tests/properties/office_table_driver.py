"""Random edits of shares and factors, and older member tables, against `office_table_model`.

A table that is not what the treasurer means must leave a question open. Once it is answered, the
documents add up to the model's amounts. `python -m tests.properties.office_table_driver 0 300` runs
some seeds.
"""

from collections import Counter
from datetime import UTC, date, datetime, timedelta
from random import Random

from tests.properties import office_table_model as model
from tests.properties.office_driver import run_seeds
from tests.properties.office_table_model import CHOICES, CONSUMERS, DAYS, PERIODS, PLANT

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.actions.execution import apply_plan, make_plan
from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.actions.members.edits import EditMember, ImportMembers
from gridpact.community.actions.questions import LeaveAsItIs
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.members.sites import Site
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.views.questions import list_questions
from gridpact.markets.sharing.rules import SharingKey
from gridpact.node.signer.keyfile import unlock

PRICE_CENTS = 10
SETTINGS_TEXT = f"""
name = "Model"
billing = "month"
correction_days = 1100
[prices]
shared = {PRICE_CENTS}
delivered = {PRICE_CENTS}
fee_per_month = 0
retail = 32
feed_in = 3
[sender]
street = "Platz 1"
post_code = "4020"
town = "Linz"
tax_number = "12 345/6789"
iban = "AT611904300234573201"
creditor_id = "AT61ZZZ01234567890"
[tariffs]
"""


class TableSequence:
    """A treasurer who keeps every version of the member table, and sometimes takes an old one."""

    steps = 12

    def __init__(self, seed, home, counts):
        self.rng, self.counts, self.log = Random(seed), counts, []
        self.home, self.folder, self.today = home, home / "community", date(2026, 3, 2)
        self.members = model.create_members()
        """The members as the treasurer means them."""
        self.versions = [self.members]
        self.tariff_cents = (14,) * len(DAYS)
        self.read_count, self.unclosed = 0, list(PERIODS)
        create_community(self.folder, SETTINGS_TEXT, Founding(key=SharingKey.STATIC), None)
        self.key = unlock(self.folder / KEY)
        self.import_table(self.members)
        self.write_tariff()

    def apply(self, action, accept=()):
        self.log.append(str(action))
        session = Session(Office.open(self.folder), self.today, datetime.now(UTC), lambda: self.key)
        plan = make_plan(action, session)
        assert {question.code for question in plan.questions} <= set(accept), plan.questions
        apply_plan(action, plan, session, Request("command", "treasurer"), plan.answers)
        return {finding.code for finding in plan.findings}

    def list_questions(self):
        return {item.id: item.finding.code for item in list_questions(Office.open(self.folder))}

    def import_table(self, members):
        path = self.home / "members.csv"
        self.log.append(model.write_table(members))
        path.write_text(self.log[-1], "utf-8")
        # A random table may undo an edit on the page, also of a mandate.
        self.apply(ImportMembers(path), ["table_reverts_member", "mandate_restored"])

    def write_tariff(self):
        pairs = zip(DAYS, self.tariff_cents, strict=True)
        steps = ", ".join(f"{day} = {cents}" for day, cents in pairs)
        (self.folder / SETTINGS).write_text(f"{SETTINGS_TEXT}shop = {{{steps}}}\n", "utf-8")

    def change(self, number, column, value):
        self.members = self.members | {(number, column): value}
        self.versions.append(self.members)

    def confirm_table(self):
        """Answer each question so that the imported table holds as it is written."""
        while name := next(iter(self.list_questions()), None):
            key = name.removeprefix("first-day:")
            self.apply(LeaveAsItIs(name) if key == name else SetFirstDay(key, DAYS[0]))
            self.counts["confirmed questions"] += 1

    def change_term(self):
        """Choose a new share or factor from a day in a member's last row."""
        column = self.rng.choice(list(CHOICES))
        number = self.rng.choice(CONSUMERS if column == "share" else (*CONSUMERS, PLANT))
        days, old = model.list_rows(self.members, number)[-1][-1], self.members[number, column]
        day = self.rng.choice(days)
        value = self.rng.choice([value for value in CHOICES[column] if value not in old])
        self.change(number, column, model.set_from(old, day, value))
        self.counts[f"edited {column}s"] += 1
        return number, column, day, value, days[0]

    # Events

    def add_row(self):
        self.change_term()
        self.import_table(self.members)
        self.confirm_table()

    def edit_form(self):
        number, column, day, value, _ = self.change_term()
        person = read_people(self.folder)[number - 1]
        fields, name = format_member(person.member, Site()), column.replace("factor", "percent")
        for index, row in enumerate(person.member.points):
            if row.last_day >= DAYS[day]:
                fields |= {f"{name}-{index}": str(value), f"price_from-{index}": str(DAYS[day])}
        self.apply(EditMember(fields, person.id))

    def overwrite_cells(self):
        """Overwrite a value in the last row or in all, although it is meant from a certain day."""
        number, column, day, value, row_start = self.change_term()
        start = self.rng.choice([0, row_start])
        written = model.set_from(self.members[number, column], start, value)
        self.import_table(self.members | {(number, column): written})
        self.close_unanswered()
        self.apply(SetFirstDay(f"members.{column}", DAYS[day]))
        self.counts["first days"] += 1

    def end_membership(self):
        self.change(self.rng.choice(CONSUMERS), "to", self.rng.choice(DAYS[1:]))
        self.import_table(self.members)
        self.confirm_table()

    def change_account(self):
        signed = date(2025, 1, 1) + timedelta(days=len(self.log))
        changes = (
            ("signed", None),
            ("signed", signed),
            ("iban", model.write_iban(9 + len(self.log))),
        )
        self.change(self.rng.choice(CONSUMERS), *self.rng.choice(changes))
        self.import_table(self.members)
        self.confirm_table()

    def edit_tariff(self):
        first = DAYS.index(PERIODS[self.unclosed[0]][0])
        day, cents = self.rng.randrange(first, len(DAYS)), self.rng.randrange(11, 20)
        self.tariff_cents = model.set_from(self.tariff_cents, day, cents)
        self.write_tariff()
        self.counts["tariffs edited by hand"] += 1
        if self.rng.random() < 0.5:
            self.close_period()

    def import_older_table(self):
        older = self.rng.choice(self.versions[:-1])
        self.import_table(older)
        is_different = model.write_table(older) != model.write_table(self.members)
        assert bool(self.list_questions()) == is_different, "an older table needs a question"
        self.close_unanswered()
        if self.rng.random() < 0.3:
            self.members = older
            self.counts["older tables that were meant"] += 1
        else:
            self.import_table(self.members)
            self.counts["older tables that were undone"] += 1
            self.counts["questions after undoing"] += len(self.list_questions())
        self.confirm_table()

    def import_readings(self, count=None):
        """Import all days so far, because a member whose last day moves needs earlier ones."""
        self.read_count = max(self.read_count, count or self.rng.choice([1, 3, 4, 6, 6]))
        path = self.home / "readings.csv"
        path.write_text(model.write_readings(DAYS[: self.read_count]), "utf-8")
        self.apply(ImportReadings([path]))

    def close(self):
        period = self.unclosed.pop(0)
        count = DAYS.index((PERIODS[period] or DAYS)[-1]) + 1
        has_leavers = any(
            version[n, "to"] < DAYS[-1] for version in self.versions for n in CONSUMERS
        )
        if self.read_count < count or has_leavers:
            self.import_readings(count)
        codes = self.apply(ClosePeriod(period), ["first_day_missing", "mandate_restored"])
        self.counts["closes that settled days"] += "days_settled_again" in codes
        return count, codes

    def close_unanswered(self):
        if self.unclosed[1:] and self.read_count and self.rng.random() < 0.2:
            assert set(self.list_questions().values()) <= self.close()[1], "close does not warn"
            self.counts["closes without an answer"] += 1

    def close_period(self):
        """Close a period, and compare all documents within half a cent for each row."""
        count, _ = self.close()
        cents, limits = Counter(), Counter()
        for row in issued_documents(Office.open(self.folder)):
            cents[int(row.document.member.id)] += row.document.total_cents
            limits[int(row.document.member.id)] += len(row.document.lines) / 2
        for number in model.HOURLY_KWH:
            prices = self.tariff_cents if number == 1 else [PRICE_CENTS] * count
            due = sum(model.sum_kwh(self.members, number, [n]) * prices[n] for n in range(count))
            assert abs(cents[number] - due) <= limits[number], (number, cents[number], float(due))
        self.counts["comparisons of totals"] += 1

    def list_events(self):
        events = [self.add_row, self.edit_form, self.end_membership, self.change_account]
        events += [self.overwrite_cells] * 2 if self.read_count else [self.import_readings] * 4
        if self.unclosed[1:]:
            events += [self.import_readings, self.edit_tariff, self.close_period]
        return events + [self.import_older_table] * (3 if self.versions[1:] else 0)

    def pass_time(self):
        self.today += timedelta(days=1)

    def check_step(self):
        assert not (questions := self.list_questions()), questions
        for number, person in enumerate(read_people(self.folder), 1):
            mandate = person.member.mandate
            assert (mandate and mandate.signed) == self.members[number, "signed"]

    def finish(self):
        while self.unclosed:
            self.close_period()


if __name__ == "__main__":
    run_seeds(TableSequence)
