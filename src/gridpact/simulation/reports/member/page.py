"""The page that one member reads: what to pay, what it is made of, how to check it.

It opens without a network and without a script, on a phone as on paper.
"""

from __future__ import annotations

import hashlib
import re
from collections import Counter, defaultdict
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.errors import StoreError
from gridpact.core.model import LineKind, RunResult
from gridpact.core.text.amounts import (
    kwh_text,
    money_exact,
    money_fixed,
    money_parts,
    money_with_code,
)
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import days_text, period_text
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
from gridpact.simulation.reports.member.energy import (
    energy_bars,
    green_section,
    origins_section,
    paths_by_member,
    paths_section,
)
from gridpact.simulation.reports.member.proofs import papers_by_member, proofs_section
from gridpact.simulation.reports.names import labels_of
from gridpact.simulation.reports.page.document import still_document
from gridpact.simulation.reports.page.elements import Heading, wide_table
from gridpact.simulation.reports.totals import Account, accounts_by_period, accounts_of, bill_digits

if TYPE_CHECKING:
    from collections.abc import Sequence


DAYS_SHOWN_MAX = 62
"""With more days, energy is shown by month."""
MONTH_LETTERS = len("2016-06")


READINGS = (
    "Corrections are included: readings that came after the bill was issued, yours or those of "
    "others, changed it by"
)
CONTRACTS = (
    "Damages and fines are included: contracts that were not kept, by you or by others, changed "
    "the bill after it was issued by"
)
PREMIUMS = "Premiums for certificates are included: they changed the bill after it was issued by"
REASONS = {**dict.fromkeys(PENALTIES, CONTRACTS), LineKind.PREMIUM: PREMIUMS}
"""Of credit notes, by their lines; all others are for readings."""


class MemberPages:
    """All pages of a run, from one reading of its bills."""

    def __init__(self, result: RunResult) -> None:
        letters = None if result.scenario.days <= DAYS_SHOWN_MAX else MONTH_LETTERS
        self._result, self._market = result, market_report(result)
        self._currency, self._digits = result.scenario.currency, bill_digits(result)
        self._accounts = {each.participant_id: each for each in accounts_of(result)}
        self._periods = accounts_by_period(result, letters)
        self._estimates = estimates_by_member(result)
        self._estimated = {(participant, day[:letters]) for participant, day in result.estimated}
        self._labels = labels_of(result)
        self._papers = papers_by_member(result)
        self._paths = paths_by_member(result)
        self._changes: dict[str, Counter[str]] = defaultdict(Counter)
        self._allowances_nano: Counter[str] = Counter()
        for cycle in result.allowance_statements:
            self._allowances_nano[cycle.participant_id] += cycle.cost_nano
        for each in result.credits:
            for line in each.lines:
                words = REASONS.get(line.kind, READINGS)
                self._changes[each.participant_id][words] += line.amount_nano

    @property
    def participants(self) -> list[str]:
        """Everybody who has a bill."""
        return list(self._accounts)

    def page(self, participant: str) -> str:
        """Write one member's page."""
        account, days = self._accounts[participant], days_text(self._result)
        due = TO_GET if account.total_nano > 0 else TO_PAY
        name, called = self._result.scenario.name, self._labels.get(participant, participant)
        total = money_fixed(due.sign * account.total_nano, self._digits)
        amount = tag("strong", total, NO_BREAK, self._currency)
        groups = bill_groups(account, self._market, due, self._digits)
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
                    tag("h2", "For comparison, not to pay"),
                    tag("p", self._market.comparison(account, self._digits)),
                    class_="comparison",
                ),
                self._energy(account, due),
                paths_section(self._paths, participant),
                origins_section(self._result, participant),
                green_section(self._result, participant),
                proofs_section(self._result, self._papers[participant], self._digits),
            ),
        )
        return still_document(f"{called}, {days}", body)

    def _composition(self, account: Account, due: Due, groups: Sequence[Group]) -> Html:
        """Write the parts of the bill, which add up to it as they are shown."""
        exact = f"{money_exact(due.sign * account.total_nano)}{NO_BREAK}{self._currency}"
        notes = f"Parts are rounded so that they add up; exactly, it is {exact}."
        if any(part.shown_nano < 0 for group in groups for part in group.parts):
            notes = f"{due.minus} {notes}"
        if account.fees_nano:
            notes += f" Network fee of energy between members: {self._market.fee_payer}."
        own_energy = self._market.own_energy(account)
        estimated = self._estimates.get(account.participant_id)
        guessed = estimated_kinds(estimated) if estimated else frozenset()
        return tag(
            "section",
            tag("h2", "What it is made of"),
            parts_table(groups, due, guessed, self._currency, self._digits),
            tag("p", notes, class_="note"),
            tag("p", own_energy, class_="note") if own_energy else Html(),
            self._estimate(account.participant_id),
            self._correction(account.participant_id),
            self._allowances(account.participant_id),
        )

    def _estimate(self, participant: str) -> Html:
        """Explain the mark; nothing where everything was measured."""
        if participant not in self._estimates:
            return Html()
        length_s = self._result.scenario.slot_length_s
        return tag("p", f"{MARK} {estimates_text(self._estimates[participant], length_s)}")

    def _correction(self, participant: str) -> Html:
        """Say what changed after bills had been issued, and why; nothing where nothing did."""
        said = []
        for words in (READINGS, CONTRACTS, PREMIUMS):
            if change_nano := self._changes[participant][words]:
                amount = money_with_code(abs(change_nano), self._currency)
                whom = "against you" if change_nano < 0 else "in your favour"
                said.append(tag("p", f"{words} {amount} {whom}."))
        return joined(*said)

    def _allowances(self, participant: str) -> Html:
        """Say what carbon allowances cost beside the bill; nothing where they cost nothing."""
        cost_nano = self._allowances_nano[participant]
        if not cost_nano:
            return Html()
        amount = money_with_code(abs(cost_nano), self._currency)
        words = "cost you" if cost_nano > 0 else "brought you"
        return tag(
            "p",
            f"Carbon allowances {words} {amount} besides, fines included. That is not part of "
            "this bill: it was booked on your account.",
        )

    def _energy(self, account: Account, due: Due) -> Html:
        """Write energy and amounts by day, or by month; columns without energy are left out."""
        periods = self._periods[account.participant_id]
        columns = {
            self._market.bought: [each.bought_wh for each in periods.values()],
            self._market.sold: [each.sold_wh for each in periods.values()],
            "From the grid": [each.grid_import_wh for each in periods.values()],
            "To the grid": [each.grid_export_wh for each in periods.values()],
        }
        used = {name: energies for name, energies in columns.items() if any(energies)}
        totals = [due.sign * each.total_nano for each in periods.values()]
        names = (
            f"{period_text(period)}{NO_BREAK}{MARK}"
            if (account.participant_id, period) in self._estimated
            else period_text(period)
            for period in periods
        )
        energies = ([kwh_text(each, 2) for each in column] for column in used.values())
        headings = [Heading("", holds="time"), *(Heading(name, "kWh") for name in used)]
        headings.append(Heading(due.words, self._currency))
        rows = list(zip(names, *energies, money_parts(totals, self._digits), strict=True))
        by = "month" if self._result.scenario.days > DAYS_SHOWN_MAX else "day"
        bars = Html()
        if len(periods) > 1 and used:
            bars = energy_bars(list(periods.values()))
        title = f"Energy by {by}"
        table = wide_table(title, headings, rows)
        return tag("section", tag("h2", title), bars, table, class_="energy")


_SAFE = re.compile(r"[a-z0-9][a-z0-9._-]{0,47}")
"""Names that are files of their own on every system: lower case, since some know no other."""
_RESERVED = re.compile(r"(con|prn|aux|nul|com\d|lpt\d)(\..*)?")
"""Devices on Windows, whatever follows the dot."""
FOLDER = "members"
KEPT_MAX = 40


def page_name(participant: str) -> str:
    """Name the file of a member's page, a different one for every member.

    >>> page_name("h0-a-008"), page_name("con"), page_name("../Ann")
    ('h0-a-008.html', 'con~1143da2bc54c.html', 'ann~eb8255710223.html')
    """
    if _SAFE.fullmatch(participant) and not _RESERVED.fullmatch(participant):
        return f"{participant}.html"
    kept = re.sub(r"[^a-z0-9]+", "-", participant.lower()).strip("-")[:KEPT_MAX]
    digest = hashlib.sha256(participant.encode()).hexdigest()
    return f"{kept or 'member'}~{digest[:12]}.html"


def write_members(result: RunResult, folder: Path) -> dict[str, str]:
    """Write the pages of all members who have a bill.

    Returns:
        Address of each page by member, seen from beside the folder.
    Raises:
        StoreError: the disk refused.
    """
    pages = MemberPages(result)
    names = {participant: page_name(participant) for participant in pages.participants}
    try:
        folder.mkdir(exist_ok=True)
        # Waiting for the disk after each page would take longer than to write them all.
        for participant, name in names.items():
            (folder / name).write_bytes(pages.page(participant).encode(errors="replace"))
    except OSError as error:
        raise StoreError(f"{folder}: cannot be written: {error.strerror}") from error
    return {participant: f"{folder.name}/{name}" for participant, name in names.items()}
