"""HTML page for one member: the amount due, its breakdown, and how to verify it.

The page needs neither a network nor scripts, and works on a phone and in print.
"""

import hashlib
import re
from collections import Counter, defaultdict
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.errors import StoreError
from gridpact.core.model import LineKind, RunResult
from gridpact.core.text.amounts import (
    energy_text,
    kwh_text,
    money_exact,
    money_fixed,
    money_parts,
    money_with_code,
)
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.html_page import still_document
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import date_text, period_text
from gridpact.simulation.reports.changes import PENALTIES
from gridpact.simulation.reports.estimates import (
    MARK,
    estimated_kinds,
    estimates_by_member,
    estimates_text,
)
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.member.bill import (
    TO_GET,
    TO_PAY,
    Due,
    Group,
    bill_groups,
    own_supplier,
    parts_table,
)
from gridpact.simulation.reports.member.devices import STYLE, DeviceCharts
from gridpact.simulation.reports.member.energy import (
    energy_bars,
    green_section,
    origins_section,
    paths_by_member,
    paths_section,
)
from gridpact.simulation.reports.member.proofs import papers_by_member, proofs_section
from gridpact.simulation.reports.names import labels_of
from gridpact.simulation.reports.page.elements import Heading, wide_table
from gridpact.simulation.reports.totals import Account, accounts_by_period, accounts_of, bill_digits

if TYPE_CHECKING:
    from collections.abc import Sequence


DAYS_SHOWN_MAX = 62
"""Longest run for which energy is shown by day instead of by month."""
MONTH_LETTERS = len("2016-06")


READINGS = (
    "Corrections are included: readings that arrived after the bill was issued, from your meter "
    "or others, changed it by"
)
CONTRACTS = (
    "Damages and fines are included: contracts that you or others did not fulfil changed the "
    "bill after it was issued by"
)
PREMIUMS = "Premiums for certificates are included: they changed the bill after it was issued by"
REASONS = {**dict.fromkeys(PENALTIES, CONTRACTS), LineKind.PREMIUM: PREMIUMS}
"""Explanation of a credit note by line kind; all other kinds result from corrected readings."""


class MemberPages:
    """Renderer of all member pages of a run, which aggregates the bills once."""

    def __init__(self, result: RunResult) -> None:
        letters = None if result.scenario.days <= DAYS_SHOWN_MAX else MONTH_LETTERS
        self._result, self._market = result, market_report(result)
        self._currency, self._digits = result.scenario.currency, bill_digits(result)
        self._accounts = {entry.participant_id: entry for entry in accounts_of(result)}
        self._periods = accounts_by_period(result, letters)
        self._estimates = estimates_by_member(result)
        self._estimated = {(participant, day[:letters]) for participant, day in result.estimated}
        self._labels = labels_of(result)
        self._members = {member.participant_id: member for member in result.scenario.members}
        self._undelivered_wh: Counter[str] = Counter()
        if self._market.totals.curtailed_wh:  # reading all lines of a long run is slow
            for bill in result.bills:
                self._undelivered_wh[bill.participant_id] += sum(
                    line.energy_wh for line in bill.lines if line.kind == LineKind.UNDELIVERABLE
                )
        self._papers = papers_by_member(result)
        self._paths = paths_by_member(result)
        self._devices = DeviceCharts(result, result.home_series) if result.home_series else None
        self._changes: dict[str, Counter[str]] = defaultdict(Counter)
        self._allowances_nano: Counter[str] = Counter()
        for cycle in result.allowance_statements:
            self._allowances_nano[cycle.participant_id] += cycle.cost_nano
        for entry in result.credits:
            for line in entry.lines:
                words = REASONS.get(line.kind, READINGS)
                self._changes[entry.participant_id][words] += line.amount_nano

    @property
    def participants(self) -> list[str]:
        """Ids of all participants."""
        return list(self._accounts)

    def page(self, participant: str) -> str:
        """Render one member's page."""
        account, days = self._accounts[participant], self._format_days(participant)
        due = TO_GET if account.total_nano > 0 else TO_PAY
        name, called = self._result.scenario.name, self._labels.get(participant, participant)
        total = money_fixed(due.sign * account.total_nano, self._digits)
        amount = tag("strong", total, NO_BREAK, self._currency)
        groups = bill_groups(account, self._market, due, self._digits)
        devices = self._devices.render(participant) if self._devices else Html()
        body = joined(
            tag(
                "header",
                tag("p", tag("span", "gridpact"), tag("span", name), class_="masthead"),
                tag("h1", called),
                tag("p", days),
                tag("p", due.words, " ", amount, class_="due"),
                own_supplier(account, self._currency, self._digits),
            ),
            tag(
                "main",
                self._composition(account, due, groups),
                self._market.own_contracts(participant, self._digits),
                tag(
                    "section",
                    tag("h2", "For comparison only"),
                    tag("p", self._market.comparison(account, self._digits)),
                    class_="comparison",
                ),
                self._energy(account, due),
                devices,
                paths_section(self._paths, participant),
                origins_section(self._result, participant),
                green_section(self._result, participant),
                proofs_section(self._result, self._papers.get(participant, ()), self._digits),
            ),
        )
        return still_document(f"{called}, {days}", body, style=STYLE if devices else "")

    def _format_days(self, participant: str) -> str:
        """Format the days of the run on which the participant was a member."""
        scenario = self._result.scenario
        first, last = scenario.first_day, scenario.first_day + timedelta(days=scenario.days - 1)
        if member := self._members.get(participant):
            joins, leaves = max(first, member.from_day or first), min(last, member.to_day or last)
            if joins <= leaves:
                first, last = joins, leaves
        return date_text(first) if first == last else f"{date_text(first)} to {date_text(last)}"

    def _composition(self, account: Account, due: Due, groups: Sequence[Group]) -> Html:
        """Render the breakdown of the bill, whose displayed parts sum to the total."""
        exact = f"{money_exact(due.sign * account.total_nano)}{NO_BREAK}{self._currency}"
        notes = f"The items are rounded so that they add up. The exact total is {exact}."
        if any(part.shown_nano < 0 for group in groups for part in group.parts):
            notes = f"{due.minus} {notes}"
        if account.fees_nano:
            notes += f" Network fee on energy traded between members: {self._market.fee_payer}."
        if account.location_fees_nano or account.capacity_nano:
            notes += " The grid operator's charges are for the whole run, and on no daily bill."
        own_energy = self._market.own_energy(account)
        estimated = self._estimates.get(account.participant_id)
        guessed = estimated_kinds(estimated) if estimated else frozenset()
        return tag(
            "section",
            tag("h2", "Breakdown"),
            parts_table(groups, due, guessed, self._currency, self._digits),
            tag("p", notes, class_="note"),
            tag("p", own_energy, class_="note") if own_energy else Html(),
            self._describe_curtailment(account.participant_id),
            self._estimate(account.participant_id),
            self._correction(account.participant_id),
            self._allowances(account.participant_id),
        )

    def _describe_curtailment(self, participant: str) -> Html:
        """State the curtailed part of the member's trades; empty if there is none."""
        if not (energy_wh := self._undelivered_wh[participant]):
            return Html()
        return tag(
            "p",
            f"Of the energy that you agreed to buy or sell, {energy_text(energy_wh)} were not "
            "delivered, because the grid could not carry them. Nobody pays for them.",
        )

    def _estimate(self, participant: str) -> Html:
        """Explain the estimate mark; empty if all readings were measured."""
        if participant not in self._estimates:
            return Html()
        length_s = self._result.scenario.slot_length_s
        return tag("p", f"{MARK} {estimates_text(self._estimates[participant], length_s)}")

    def _correction(self, participant: str) -> Html:
        """Explain the changes made after the bills were issued; empty if there are none."""
        paragraphs = []
        for words in (READINGS, CONTRACTS, PREMIUMS):
            if change_nano := self._changes[participant][words]:
                amount = money_with_code(abs(change_nano), self._currency)
                whom = "against you" if change_nano < 0 else "in your favour"
                paragraphs.append(tag("p", f"{words} {amount} {whom}."))
        return joined(*paragraphs)

    def _allowances(self, participant: str) -> Html:
        """State the net cost of carbon allowances, which is not on the bill; empty if zero."""
        cost_nano = self._allowances_nano[participant]
        if not cost_nano:
            return Html()
        amount = money_with_code(abs(cost_nano), self._currency)
        words = "cost you" if cost_nano > 0 else "earned you"
        return tag(
            "p",
            f"In addition, carbon allowances {words} {amount}, including any fines. This amount "
            "was posted to your account and is not part of this bill.",
        )

    def _energy(self, account: Account, due: Due) -> Html:
        """Render energy and amounts by day or month, omitting columns without energy."""
        periods = self._periods[account.participant_id]
        columns = {
            self._market.bought: [entry.bought_wh for entry in periods.values()],
            self._market.sold: [entry.sold_wh for entry in periods.values()],
            "From the grid": [entry.grid_import_wh for entry in periods.values()],
            "To the grid": [entry.grid_export_wh for entry in periods.values()],
        }
        used = {name: energies for name, energies in columns.items() if any(energies)}
        totals = [due.sign * entry.total_nano for entry in periods.values()]
        names = (
            f"{period_text(period)}{NO_BREAK}{MARK}"
            if (account.participant_id, period) in self._estimated
            else period_text(period)
            for period in periods
        )
        energies = ([kwh_text(entry, 2) for entry in column] for column in used.values())
        # The amount comes first, because a phone may have no room for the last columns.
        headings = [Heading("", holds="time"), Heading(due.words, self._currency)]
        headings += [Heading(name, "kWh") for name in used]
        rows = list(zip(names, money_parts(totals, self._digits), *energies, strict=True))
        by = "month" if self._result.scenario.days > DAYS_SHOWN_MAX else "day"
        bars = Html()
        if len(periods) > 1 and used:
            bars = energy_bars(list(periods.values()))
        title = f"Energy by {by}"
        table = wide_table(title, headings, rows)
        note = Html()
        if account.location_fees_nano or account.capacity_nano:
            note = tag("p", "These amounts exclude the grid charges.", class_="note")
        return tag("section", tag("h2", title), bars, table, note, class_="energy")


_SAFE = re.compile(r"[a-z0-9][a-z0-9._-]{0,47}")
"""Names that are safe as file names; lower case, because some file systems ignore case."""
_RESERVED = re.compile(r"(con|prn|aux|nul|com\d|lpt\d)(\..*)?")
"""Reserved device names on Windows, with any extension."""
FOLDER = "members"
KEPT_MAX = 40


def page_name(participant: str) -> str:
    """Return a unique and safe file name for a member's page.

    >>> page_name("h0-a-008"), page_name("con"), page_name("../Ann")
    ('h0-a-008.html', 'con~1143da2bc54c.html', 'ann~eb8255710223.html')
    """
    if _SAFE.fullmatch(participant) and not _RESERVED.fullmatch(participant):
        return f"{participant}.html"
    kept = re.sub(r"[^a-z0-9]+", "-", participant.lower()).strip("-")[:KEPT_MAX]
    digest = hashlib.sha256(participant.encode()).hexdigest()
    return f"{kept or 'member'}~{digest[:12]}.html"


def write_members(result: RunResult, folder: Path) -> dict[str, str]:
    """Write the pages of all members.

    Returns:
        The URL of each member's page, relative to the parent of `folder`.

    Raises:
        StoreError: the write failed.
    """
    pages = MemberPages(result)
    names = {participant: page_name(participant) for participant in pages.participants}
    try:
        folder.mkdir(exist_ok=True)
        # No fsync: syncing each page would take longer than writing all of them.
        for participant, name in names.items():
            (folder / name).write_bytes(pages.page(participant).encode(errors="replace"))
    except OSError as error:
        raise StoreError(f"{folder}: cannot be written: {error.strerror}") from error
    return {participant: f"{folder.name}/{name}" for participant, name in names.items()}
