"""The cards about the bank account, which the overview and the reports share."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.apps.web.office.books.energy import NAMED_MONTHS_MAX, name_months
from gridpact.community.database.journal import Account
from gridpact.community.views.books.cash_flow import BankMonth, shift_month
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.views.payments.finances import Finances
    from gridpact.core.text.translation import Translator

_LINES = {
    (Account.MEMBERS, True): Message("Payments from members"),
    (Account.MEMBERS, False): Message("Payouts and returned debits"),
    (Account.OTHER_INCOME, True): Message("Other income"),
    (Account.OTHER_COSTS, False): Message("Other costs"),
    (Account.BANK_CHARGES, False): Message("Bank charges"),
}


class BankSummary(NamedTuple):
    """The lines that lead from a month's opening balance to its closing balance."""

    month: BankMonth
    last_day: date
    """The end of the month, or today if that is earlier."""
    lines: list[tuple[Message, int]]
    is_known: bool
    """Whether the balances include the opening balance."""


def summarize_bank_account(finances: Finances, day: date) -> BankSummary:
    """Return the bank account in the month of a day."""
    month = finances.summarize_month(day)
    lines = [
        (label, month.flows[key])
        for key, label in _LINES.items()
        if month.flows[key] or key[0] is Account.MEMBERS
    ]
    if rest_cents := month.flows.total() - sum(cents for _, cents in lines):
        lines.append((Message("Not matched yet"), rest_cents))
    last_day = min(month.last_day, finances.today)
    return BankSummary(month, last_day, lines, finances.is_bank_balance_known)


def list_months(finances: Finances, last: date, count: int = 6) -> list[BankMonth]:
    """Return the months up to that of a day, the oldest first."""
    return [finances.summarize_month(shift_month(last, n)) for n in range(1 - count, 1)]


def plot_money(months: list[BankMonth], translator: Translator, currency: str) -> Plot | None:
    """Return bars of the money in and out, or None if there was none."""
    highest_cents = max(max(month.in_cents, month.out_cents) for month in months)
    if not highest_cents:
        return None
    texts = [
        translator.gettext(
            "{month}: {income} in, {spending} out",
            month=translator.format_month(month.first_day),
            income=translator.format_cents(month.in_cents, currency),
            spending=translator.format_cents(month.out_cents, currency),
        )
        for month in months
    ]
    is_labelled = len(months) <= NAMED_MONTHS_MAX
    plot = Plot(
        "; ".join(texts),
        currency,
        (-0.5, len(months) - 0.5),
        choose_ticks(0, highest_cents / 100),
        name_months([month.first_day for month in months], translator),
        height=158,
    )
    for index, (month, text) in enumerate(zip(months, texts, strict=True)):
        bars = (-0.21, month.in_cents, "f-community", "tag"), (0.21, month.out_cents, "f-out", "")
        for shift, cents, style, label_style in bars:
            plot.add_stack(index + shift, [(cents / 100, style)], text, width=0.38)
            if cents and is_labelled:
                label = translator.format_fraction(cents, 100, 0)
                plot.add_label((index + shift, cents / 100), label, f"halo amount {label_style}")
    return plot
