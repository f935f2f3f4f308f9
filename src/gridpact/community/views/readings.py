"""Readings as commands and pages read them: gaps, marks, amounts, formats and the inbox."""

from gridpact.community.ledger_days import find_first_correctable_day
from gridpact.community.readings.amounts import Comparison, DayTotals, compare_meters, sum_ledger
from gridpact.community.readings.cancellations import describe_cancelled
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.community.readings.formats import (
    FORMATS,
    describe_columns,
    list_format_files,
    load_formats,
)
from gridpact.community.readings.gaps import (
    days_with_readings,
    not_yet_active,
    spans_of,
    waiting_days,
)
from gridpact.community.readings.import_log import hash_file
from gridpact.community.readings.inbox import (
    INBOX,
    HeldFile,
    describe_held,
    is_complete,
    list_held,
    scan_inbox,
)
from gridpact.community.readings.meter_files import PointFinder
from gridpact.community.readings.quality import describe_preliminary, find_marks
from gridpact.community.readings.settlement import awaits_files
from gridpact.community.readings.silent_plants import check_plants
from gridpact.energy.metering.messages.files import is_message_file

__all__ = [
    "FORMATS",
    "INBOX",
    "Comparison",
    "DayTotals",
    "HeldFile",
    "PointFinder",
    "awaits_files",
    "check_plants",
    "compare_meters",
    "days_with_readings",
    "describe_cancelled",
    "describe_columns",
    "describe_held",
    "describe_preliminary",
    "find_first_correctable_day",
    "find_marks",
    "first_unbilled_day",
    "hash_file",
    "is_complete",
    "is_message_file",
    "list_format_files",
    "list_held",
    "load_formats",
    "not_yet_active",
    "scan_inbox",
    "spans_of",
    "sum_ledger",
    "waiting_days",
]
