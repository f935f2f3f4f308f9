"""The witness's statements on a day: its comparison, and the results that the ledger lacks."""

from typing import TYPE_CHECKING

from gridpact.community.office import MARKET
from gridpact.community.readings.comparison import compare_day, strip_rank
from gridpact.ledger.days.checks import PointDifference, Reason, Status, list_checks
from gridpact.ledger.days.trading import day_prices_key
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.oversight.types import MemberStatement
from gridpact.ledger.rules.terms import get_terms_on

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.readings.operator_values import OperatorValues
    from gridpact.ledger.days.checks import CheckedMember
    from gridpact.ledger.days.types import MarkedPoint
    from gridpact.operations.view import LedgerView


def read_imported_day(view: LedgerView, day: str) -> list[CheckedMember]:
    """Return the members of a day; none if the office has imported nothing of it."""
    checks = list_checks(view, MARKET, day, map(owner_of, view.keys("membership/")))
    return checks if any(item.file and item.file.version for item in checks) else []


def list_statements(
    view: LedgerView,
    day: str,
    stored: Sequence[tuple[int, OperatorValues]],
    candidates: Mapping[int, Sequence[str]],
) -> list[MemberStatement]:
    """Compare a day, and return the results that differ from the ledger's or that it waits for.

    Args:
        stored: the day's values with the number of their series, oldest delivery first.
        candidates: the metering points to which each series can belong.
    """
    files = [(item, item.file) for item in read_imported_day(view, day) if item.file is not None]
    points = [point for _, file in files for point in file.points]
    values: dict[str, list[OperatorValues]] = {
        key: [] for keys in candidates.values() for key in keys
    }
    by_key = {strip_rank(point.point): point for point in points}
    for series, item in stored:
        if key := _choose_point(item, candidates.get(series, ()), by_key):
            values[key].append(item)
    differences = compare_day(points, values, is_shared=_is_shared(view, day))
    by_point = {item.point: item for item in differences}
    statements = []
    for member, file in files:
        own = [by_point[point.point] for point in file.points if point.point in by_point]
        own += [PointDifference(name, Reason.NOT_ON_LEDGER) for name in file.missing]
        is_stored = (member.check.seen, member.check.differences) == (member.digest, own)
        if not is_stored or member.status == Status.WAITING:
            statements.append(MemberStatement(member.member, member.digest, own))
    return statements


def _choose_point(
    values: OperatorValues, keys: Sequence[str], points: Mapping[str, MarkedPoint]
) -> str:
    """Return the one metering point to which a series belongs, or "" if there is none."""
    keys = [key for key in keys if key in points]
    if len(keys) > 1:
        # A household's file may name both of its points. Any other choice would let the office
        # confirm an invented point, whose id is a part of a real one.
        plants = [key for key in keys if points[key].given_wh]
        consumers = [key for key in keys if points[key].taken_wh]
        own, other = (plants, consumers) if values.feeds_in else (consumers, plants)
        keys = own or (other if values.is_direction_open else [])
    return keys[0] if len(keys) == 1 else ""


def _is_shared(view: LedgerView, day: str) -> bool:
    """Return whether a day precedes the market, so that only a sharing key can settle it."""
    terms = get_terms_on(view, MARKET, day)
    is_traded = view.value(day_prices_key(MARKET, day)) is not None  # before a move
    return not is_traded and (terms is None or day < terms.first_day)
