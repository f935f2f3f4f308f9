"""Random edits of the settings and the member table, checked against `office_timeline_model`.

After every step, either a question is open, or the documents and the accepted differences add up
to the model's amounts. No edit removes an open question about another fact, and no difference that
was left returns while its values stay. `python -m tests.properties.office_timeline_driver 0 500`
runs some seeds.
"""

import re
from collections import Counter
from datetime import UTC, date, datetime, timedelta
from functools import cached_property
from random import Random

from tests.properties import office_timeline_model as model
from tests.properties.office_driver import run_seeds
from tests.properties.office_timeline_model import CHOICES, DAYS, FACT_OF, FACTS, START

from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.billing.issuance.close import preview
from gridpact.community.actions.corrections.differences import AnswerDifferences
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.actions.execution import apply_plan, make_plan
from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.views.corrections.pending import list_differences, list_waiting_rows
from gridpact.community.views.corrections.questions import (
    list_open_differences,
    list_timeline_questions,
)
from gridpact.node.signer.keyfile import unlock

SETTINGS_TEXT = """
name = "Model"
billing = "{billing}"
correction_days = {correction_days}
vat = {vat}
[prices]
shared = {shared}
delivered = {delivered}
fee_per_month = {fee_per_month}
grid_import = {grid_import}
grid_export = {grid_export}
retail = 32
feed_in = 3
[tariffs]
social = {social}
[fees.meter]
text = "Meter"
per = "meter-month"
amount = {{2025-01-01 = {amount}}}
[sender]
street = "Platz 1"
post_code = "4020"
town = "Linz"
tax_number = "12 345/6789"
vat_id = "ATU13585627"
iban = "AT611904300234573201"
"""
STATUS, OWN_PRICE = "vat:m3", "members.price"
DATED_KEYS = [key for key in CHOICES if FACT_OF[key] not in ("house", "flat")]
UNDATED_KEYS = [key for key in DATED_KEYS if key != "fees.meter.amount"]
FIRST_DAYS = [*DAYS, DAYS[-1] + timedelta(days=1)]
TABLE_FACTS = {"member", "tariff:social"}
"""The facts that any import of the member table may bill."""
BILL = AnswerDifferences(is_billed=True, reason="A mistake")


def is_edited(fact, edited):
    return fact in edited or (fact.startswith("member:") and "member" in edited)


class TimelineSequence:
    """A treasurer who edits files by hand at any time, and finishes only some corrections."""

    steps = 12

    def __init__(self, seed, home, counts):
        self.rng = rng = Random(seed)
        self.home, self.folder, self.counts = home, home / "community", counts
        billing, correction_days = rng.choice(list(model.PERIODS)), rng.choice([20, 20, 1100])
        self.periods, self.closed_count, self.today = model.PERIODS[billing], 0, date(2026, 1, 5)
        self.choices = dict(CHOICES)
        if correction_days < 1100 or billing == "year":
            # Energy that had no price on an ended day needs amounts that a person calculates.
            self.choices |= {key: list(filter(None, CHOICES[key])) for key in model.GRID_KEYS}
        self.timeline = {key: {START: rng.choice(values)} for key, values in self.choices.items()}
        """The values that the treasurer means, by key and first day."""
        self.timeline |= {key: {START: CHOICES[key][0]} for key in ("house.holder", "flat.holder")}
        self.seen = dict(self.timeline)
        """The last values with known first days that a command has seen."""
        self.undated = {}
        """The first day that the treasurer has in mind for each value that was written without."""
        self.undated_price = None
        """The first day and the steps that are meant by an own price that has no date."""
        self.status = self.timeline[STATUS][START]
        self.invoiced, self.unread_days = model.Invoiced(), list(DAYS)
        self.cancelled = None
        """The period whose cancelled document waits for its replacement."""
        self.has_stray_prices = False
        """Whether days may be settled at a price without a date that is not the timeline's."""
        self.is_answered, self.questions = True, []
        self.asked = set()
        """The period and the fact of each open difference after the last step."""
        self.edited = set()
        """The facts whose differences this step's edit may remove, if the step is an edit."""
        self.log = [f"billing by {billing}, correction_days = {correction_days}"]
        values = {key.split(".")[-1]: repr(steps[START]) for key, steps in self.timeline.items()}
        self.log.append(", ".join(f"{key} = {own[START]}" for key, own in self.timeline.items()))
        text = SETTINGS_TEXT.format(billing=billing, correction_days=correction_days, **values)
        create_community(self.folder, text, Founding(), None)
        self.key = unlock(self.folder / KEY)
        self.import_table()
        counts[f"billing by {billing}"] += 1

    # Commands

    @cached_property
    def office(self):
        """The folder as it is until the next edit or command."""
        return Office.open(self.folder)

    def forget_state(self):
        vars(self).pop("office", None)

    def apply(self, action, accept=()):
        """Apply an action, and return the codes of the findings that its preview shows."""
        self.log.append(f"{self.today}: {action}".replace(f"{self.home}/", ""))
        session = Session(self.office, self.today, datetime.now(UTC), lambda: self.key)
        self.forget_state()
        plan = make_plan(action, session)
        assert {question.code for question in plan.questions} <= set(accept), plan.questions
        apply_plan(action, plan, session, Request("command", "treasurer"), plan.answers)
        self.seen |= {key: self.timeline[key] for key in CHOICES if key not in self.undated}
        return {finding.code for finding in plan.findings}

    def list_questions(self):
        return [question.id for question in list_timeline_questions(self.office)]

    def write(self, key, steps):
        """Enter a value in the settings or in the member table, which is then imported."""
        self.is_answered = False
        self.edited |= {FACT_OF[key], *(TABLE_FACTS if key == STATUS else ())}
        self.log.append(f"{key} = {model.write_value(steps)}")
        if self.cancelled in (0, 1):  # The replacement may adopt the edit.
            place, written = (self.cancelled, FACT_OF[key]), self.timeline | {key: steps}
            if len(steps) == 1 or self.invoiced.left.get(place) != model.select_values(
                written, *place
            ):
                self.invoiced.set_billed(place, None)
        if key == STATUS:
            self.status = model.write_status(steps)
            self.import_table()
            return
        path, name = self.folder / SETTINGS, key.split(".")[-1]
        line = f"{name} = {model.write_value(steps)}"
        text, count = re.subn(rf"(?m)^{name} *=.*$", line, path.read_text("utf-8"))
        assert count == 1
        path.write_text(text, "utf-8")
        self.forget_state()

    def write_rows(self, key, steps):
        self.timeline[key], self.is_answered = steps, False
        self.edited |= TABLE_FACTS
        if key.endswith("holder"):  # A fee may have concerned only the former holder.
            self.edited.add("fees")
        self.log.append(f"{key} = {model.write_value(steps)}")
        self.import_table()

    def list_open_places(self):
        """Return each period and fact that is invoiced, and whose days have not ended."""
        days = self.office.open_days()
        return [place for place in self.invoiced.billed if model.PERIOD_DAYS[place[0]][0] in days]

    def import_table(self):
        """Import the member table, which bills its values and the tariff on all open days."""
        path = self.home / "members.csv"
        path.write_text(model.write_table(self.timeline, self.status), "utf-8")
        self.apply(ImportMembers(path))
        for place in self.list_open_places():
            fact = place[1]
            is_tariff = fact == "tariff:social"
            if is_tariff and "tariffs.social" in self.undated:
                self.invoiced.set_billed(place, None)
            elif fact in ("house", "flat") or (
                is_tariff and not self.invoiced.is_left(self.timeline, place)
            ):
                self.bill(place)

    def bill(self, place):
        self.invoiced.set_billed(place, model.select_values(self.timeline, *place))

    def import_readings(self, count=None):
        count = count or self.rng.randint(1, len(self.unread_days))
        days, self.unread_days = self.unread_days[:count], self.unread_days[count:]
        path = self.home / f"{days[0]} to {days[-1]}.csv"
        path.write_text(model.write_readings(days), "utf-8")
        self.apply(ImportReadings([path]))

    def close(self, period):
        # The edits and cancellations before a close are drawn to raise these questions.
        edits = ["first_day_missing", "large_change", "setting_differs", "unusual_total"]
        cancellations = ["replacement_missing", "setting_adopted"]
        return self.apply(ClosePeriod(self.periods[period]), edits + cancellations)

    def accept_undated(self, period):
        """Follow a correction that has applied undated values: earlier periods stay as they are."""
        questions = self.list_questions()
        keys = [key for key in self.undated if f"first-day:{key}" not in questions]
        for key in keys:
            del self.undated[key]
            self.timeline[key] = self.seen[key] = {
                START: model.get_value(self.timeline[key], date.max)
            }
            self.has_stray_prices |= FACT_OF[key] == "prices"
            self.counts["corrections without a date"] += 1
        for place in self.invoiced.list_differences(self.timeline):
            if place[0] < period and place[1] in map(FACT_OF.get, keys):
                self.invoiced.left[place] = model.select_values(self.timeline, *place)
        return keys

    def date_values_after_guesses(self, period):
        """Keep a correction from leaving earlier periods at values that the model does not know."""
        for key in list(self.undated):
            if period and self.invoiced.billed[0, FACT_OF[key]] is None:
                self.answer_first_day(key)

    # Events

    def edit_with_date(self):
        key, day = self.rng.choice(DATED_KEYS), self.rng.choice(FIRST_DAYS)
        steps = self.seen[key] if self.undated.pop(key, None) else self.timeline[key]
        # The member table cannot tell a status that never changes from one without a date.
        before = model.get_value(steps, day - timedelta(days=1)) if key == STATUS else None
        value = self.rng.choice([value for value in self.choices[key] if value != before])
        self.timeline[key] = model.add_step(steps, day, value)
        self.write(key, self.timeline[key])
        self.counts["edits with a date"] += 1

    def edit_without_date(self):
        key, day = self.rng.choice(UNDATED_KEYS), self.rng.choice(FIRST_DAYS)
        latest = model.get_value(self.seen[key], date.max)
        value = self.rng.choice([value for value in self.choices[key] if value != latest])
        if self.unread_days == DAYS:
            self.timeline[key] = {START: value}
        else:
            self.timeline[key], self.undated[key] = model.add_step(self.seen[key], day, value), day
        self.write(key, {START: value})
        self.counts["edits without a date"] += 1

    def undo_edit(self):
        key = self.rng.choice(list(self.undated))
        del self.undated[key]
        self.timeline[key] = self.seen[key]
        self.has_stray_prices |= FACT_OF[key] == "prices"
        self.write(key, self.seen[key])
        self.counts["undone edits"] += 1

    def edit_table(self):
        """Change a member's own price, or the day on which a metering point is handed over."""
        keys = (
            ["flat.holder"]
            if self.undated_price
            else ["house.price", "house.holder", "flat.holder"]
        )
        if (key := self.rng.choice(keys)) == "house.price":
            day, value = self.rng.choice(DAYS), self.rng.choice(CHOICES[key])
            self.write_rows(key, model.add_step(self.timeline[key], day, value))
        else:
            first_days = START, self.rng.choice(DAYS[1:])
            self.write_rows(key, dict(zip(first_days, CHOICES[key], strict=True)))
        # The price in a member's first row has no date. Here it is meant for all of that row.
        if not self.undated_price and f"first-day:{OWN_PRICE}" in self.list_questions():
            assert key != "flat.holder"
            self.undated_price = DAYS[0], self.timeline["house.price"]
        self.counts["own prices" if key == "house.price" else "handovers"] += 1

    def overwrite_own_price(self):
        """Enter a price in all of a member's rows, although it is meant from a certain day."""
        day, value = self.rng.choice(DAYS), 23 + len(self.log)  # No row has had this price.
        self.undated_price = day, model.add_step(self.timeline["house.price"], day, value)
        self.write_rows("house.price", {START: value})
        self.counts["own prices without a date"] += 1

    def date_own_price(self):
        (day, self.timeline["house.price"]), self.undated_price = self.undated_price, None
        self.apply(SetFirstDay(OWN_PRICE, day))
        for place in self.list_open_places():
            if place[1] == "house":
                self.bill(place)

    def answer_first_day(self, key=None):
        key = key or self.rng.choice(list(self.undated))
        self.apply(SetFirstDay(key, self.undated.pop(key)))
        if self.cancelled in (0, 1):  # The dates are an edit, which the replacement may adopt.
            self.invoiced.set_billed((self.cancelled, FACT_OF[key]), None)
        self.counts["first days"] += 1

    def answer_differences(self, is_billed=None):
        """Bill the differences or leave them, after checking the question's amounts."""
        invoiced, office = self.invoiced, self.office
        waiting = {FACT_OF[key] for key in self.undated}
        places = [p for p in invoiced.list_differences(self.timeline) if p[1] not in waiting]
        is_known = None not in invoiced.billed.values()
        plan = BILL.plan(office, self.today)
        if "replacement_waits" in {finding.code for finding in plan.findings}:
            assert self.cancelled is not None
        elif is_known and self.cancelled is None:  # Else a correction may wait for a replacement.
            self.check_announced(plan.preview.amounts, waiting)
        if is_billed is None:  # The model cannot leave values that it does not know.
            is_billed = not is_known or self.rng.random() < 0.35
        self.apply(BILL if is_billed else AnswerDifferences(is_billed=False))
        for place in places:
            if is_billed:
                self.bill(place)
            else:
                invoiced.left[place] = model.select_values(self.timeline, *place)
        self.is_answered = not waiting
        self.counts["answers beside a missing first day"] += bool(waiting)
        age = "open" if DAYS[0] in office.open_days() else "ended"
        self.counts[f"differences {'billed' if is_billed else 'left'}, {age} days"] += 1

    def correct_period(self):
        """Correct one fact of one period, and forget about the others."""
        period = self.rng.randrange(min(2, self.closed_count))
        self.date_values_after_guesses(period)
        name = self.periods[period]
        facts = [item.fact for item in list_differences(self.office, name)]
        if facts := [fact for fact in facts if fact in FACTS]:
            fact = self.rng.choice(facts)
            self.apply(CorrectPeriod(name, [fact]))
            assert {FACT_OF[key] for key in self.accept_undated(period)} <= {fact}
            self.bill((period, fact))
            self.counts["corrected periods"] += 1

    def cancel_document(self):
        rows = issued_documents(self.office)
        cancelled = {row.document.cancels for row in rows}
        valid = [
            row for row in rows if not row.document.cancels and row.document.number not in cancelled
        ]
        row = self.rng.choice(valid)
        self.apply(CancelDocument(row.document.number))
        self.cancelled = self.periods.index(row.period)
        self.counts["cancellations"] += 1

    def replace_document(self):
        period = self.cancelled
        self.date_values_after_guesses(period)
        self.close(period)
        self.cancelled = None
        for key in self.accept_undated(period):
            assert self.invoiced.billed[period, FACT_OF[key]] is None, "an earlier edit is adopted"

    def close_next_period(self):
        period = self.closed_count
        if period < 2 and (last_day := model.PERIOD_DAYS[period][-1]) in self.unread_days:
            self.import_readings(self.unread_days.index(last_day) + 1)
        self.today = max(self.today, self.find_closing_day(period))
        codes = self.close(period)
        # A period without days or corrections stays open.
        self.closed_count += self.periods[period] in self.office.issued_periods()
        assert "first_day_missing" in codes or not self.undated, "close does not warn"
        guessed = {FACT_OF[key] for key in self.undated} | (
            {"prices"} if self.has_stray_prices else set()
        )
        for fact in FACTS if period < 2 else ():
            self.bill((period, fact))
            if fact in guessed:
                self.invoiced.set_billed((period, fact), None)
                self.is_answered = False

    def end_days(self):
        """Close the first period again a month later, which may end the invoiced days."""
        self.today += timedelta(days=30)
        self.close(0)

    def find_closing_day(self, period):
        return self.office.settings.days_of(self.periods[period])[1] + timedelta(days=3)

    def list_events(self):
        edits = [self.edit_with_date, self.edit_without_date, self.edit_table]
        events = edits * 2 + [self.import_readings] * (3 if self.unread_days else 0)
        events += [self.close_next_period] * (8, 3, 1, 1, 0)[self.closed_count]
        if self.undated:
            events += [self.undo_edit, *[self.answer_first_day] * 5]
        if self.undated_price:
            events += [self.date_own_price] * 5
        elif self.unread_days != DAYS and len(self.timeline["house.holder"]) == 1:
            events += [self.overwrite_own_price]
        # The model does not know which of the house's holders wait for the first day of a price.
        if "correction" in self.questions and not self.undated_price:
            events += [self.answer_differences] * 8
        if self.cancelled is not None:
            events += [self.replace_document] * 4
        elif self.closed_count:
            events += [self.cancel_document, self.end_days]
        return events + [self.correct_period] * bool(self.closed_count and self.questions)

    def pass_time(self):
        self.today += timedelta(days=1)

    # Checks

    def check_step(self):
        self.questions = self.list_questions()
        first_days = {name for name in self.questions if name != "correction"}
        keys = [*self.undated, OWN_PRICE] if self.undated_price else self.undated
        assert first_days == {f"first-day:{key}" for key in keys}, self.questions
        assert not (self.is_answered and self.questions), "an answered question has returned"
        self.check_differences()
        # Until its replacement, the office's task is the cancelled document.
        if self.questions or self.cancelled is not None:
            return
        self.is_answered = True
        period = self.closed_count
        if period < 2 and (
            self.has_stray_prices or model.PERIOD_DAYS[period][-1] in self.unread_days
        ):
            return
        # The drafts of the next period have the corrections that wait for a document.
        today = max(self.today, self.find_closing_day(period))
        bills = preview(self.office, self.periods[period], today)
        self.check_totals([item for bill in bills for item in bill.documents], period + 1)

    def check_differences(self):
        differences = list_open_differences(self.office) if "correction" in self.questions else {}
        asked = {
            (self.periods.index(period), item.fact)
            for period, items in differences.items()
            for item in items
        }
        if self.edited:
            others = {(p, f) for p, f in self.asked if not is_edited(f, self.edited)}
            assert others <= asked, f"an edit has removed an unrelated question: {others - asked}"
            self.counts["edits beside an unrelated question"] += bool(others)
        left = {
            place for place in self.invoiced.left if self.invoiced.is_left(self.timeline, place)
        }
        assert not left & asked, f"an answered question has returned: {left & asked}"
        self.counts["edits beside an answered question"] += bool(left and self.edited)
        self.asked, self.edited = asked, set()

    def check_totals(self, drafts, period_count):
        """Compare the documents with the model, within half a cent for each row and VAT rate."""
        issued = [row.document for row in issued_documents(self.office)]
        cancelled = {document.cancels for document in issued}
        rest, limits = Counter(), Counter()
        for document in (*issued, *drafts):
            if not document.cancels and document.number not in cancelled:
                number = int(document.member.id)
                rest[number] += document.total_cents * (1 if document.kind == "invoice" else -1)
                limits[number] += (len(document.lines) + 2) / 2
        for period in range(min(2, period_count)):
            rest.subtract(self.invoiced.sum_expected(self.timeline, period))
        wrong = {
            number: float(cents) for number, cents in rest.items() if abs(cents) > limits[number]
        }
        assert not wrong, f"invoiced totals differ, and no question is open: {wrong}"
        self.counts["comparisons of totals"] += 1

    def check_announced(self, amounts, waiting):
        """Compare the question's amounts, which are the accepted differences if they are left."""
        rest = Counter()
        for item in amounts:
            sign = 1 if item.kind == "invoice" else -1
            rest[int(item.name.split()[-1])] += sign * item.cents
        for period in range(min(2, self.closed_count)):
            rest.subtract(self.invoiced.sum_expected(self.timeline, period, waiting))
            rest.update(self.invoiced.sum_billed(period))
        wrong = {number: float(cents) for number, cents in rest.items() if abs(cents) > 4}
        assert not wrong, f"the question's amounts differ: {wrong}"
        self.counts["comparisons of announced amounts"] += 1

    def answer_everything(self):
        if self.undated_price:
            self.date_own_price()
        for key in list(self.undated):
            self.answer_first_day(key)
        if self.cancelled is not None:
            self.replace_document()
        if self.list_questions():
            self.answer_differences()

    def finish(self):
        """Answer everything and close further periods. The issued documents must then be right."""
        self.answer_everything()
        while self.closed_count < 2:
            self.close_next_period()
            self.answer_everything()
        self.close_next_period()
        assert self.list_questions() == [], "an answered question has returned"
        assert list_waiting_rows(self.office) == []
        self.check_totals([], self.closed_count)


if __name__ == "__main__":
    run_seeds(TimelineSequence)
