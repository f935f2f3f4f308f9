"""Checks for typing mistakes in a new price, fee or other numeric term, and in its days."""

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import date
    from decimal import Decimal

LEAD_TIME_MAX = timedelta(days=2 * 366)
"""The longest ordinary time before a change; a budget may be passed in January for next year."""


def check_size(
    subject: Message, first_day: date, new: Decimal, old: Decimal, replaced: Decimal | None = None
) -> Iterator[Finding]:
    """Ask about a value that differs by more than half from that of the day before.

    Args:
        replaced: the value that was planned for the same day. A small change to it is ordinary.
    """
    # Zero gives no scale: a value that begins can have any size.
    references = (old,) if replaced is None else (old, replaced)
    if old and all(2 * abs(new - value) > abs(value) for value in references):
        text = Message(
            "{subject}: {old} becomes {new} on {day}, a change of more than half. Check it for a "
            "typing mistake.",
            subject=subject,
            old=old,
            new=new,
            day=first_day,
        )
        yield Finding("large_change", Level.CONFIRM, text)


def check_start(subject: Message, first_day: date, *known_days: date) -> Iterator[Finding]:
    """Ask about a first day that is years after all known days.

    Args:
        known_days: today, and the day of the previous change, so that a yearly schedule passes.
    """
    if first_day - max(known_days) > LEAD_TIME_MAX:
        text = Message(
            "{subject}: the first day, {day}, is more than two years ahead. Check the year.",
            subject=subject,
            day=first_day,
        )
        yield Finding("distant_start", Level.CONFIRM, text)


def check_end(subject: Message, last_day: date, *known_days: date) -> Iterator[Finding]:
    """Ask about a last day that is years after all known days, as `check_start` does."""
    text = Message(
        "{subject}: the last day, {day}, is more than two years ahead. Check the year.",
        subject=subject,
        day=last_day,
    )
    for finding in check_start(subject, last_day, *known_days):
        yield replace(finding, message=text)
