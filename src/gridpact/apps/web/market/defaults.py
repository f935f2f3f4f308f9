"""The fulfilment of a final day's bilateral contracts, and the members in default."""

from collections.abc import Collection, Mapping, Sequence
from datetime import date
from typing import NamedTuple

from gridpact.apps.web.market.privacy import is_anonymous
from gridpact.community.views.governance.elections import read_vote
from gridpact.ledger.rules.fulfilment import Fulfilment, RoundResult, fulfilment_key
from gridpact.operations.view import LedgerView

EXAMPLES_MAX = 5


class Conduct(NamedTuple):
    """An invented member's fulfilment of a day's contracts."""

    name: str
    penalty_nano: int
    """Its damages and its fine."""
    result: RoundResult
    backed: str
    """The validator for which its conduct counts; empty if there is none."""

    @property
    def contracted_wh(self) -> int:
        """Its sales and purchases."""
        return self.result.sold_wh + self.result.bought_wh

    @property
    def fulfilled_wh(self) -> int:
        """The part of `contracted_wh` that its meter confirmed."""
        return self.result.supplied_wh + self.result.consumed_wh

    @property
    def gained_micro(self) -> int:
        """The change of its credit, from values in tenths of a point; + = it earned points."""
        return round(self.result.after_micro, -5) - round(self.result.before_micro, -5)

    @property
    def is_seller(self) -> bool:
        """Whether it sold more than it bought."""
        return self.result.sold_wh > self.result.bought_wh


class Defaults(NamedTuple):
    """A day's fulfilment in whole percent, since the public slots could be taken from a total."""

    day: date
    supplied_percent: int | None
    """Share of the sold energy that sellers fed in; None if it is hidden."""
    consumed_percent: int | None
    members: Sequence[Conduct] = ()
    """The largest loss of points first; empty in a real community."""

    @property
    def worst(self) -> Conduct | None:
        """Of the members that lost points, the one that pays most."""
        losers = [member for member in self.members if member.gained_micro < 0]
        return max(losers, key=lambda member: member.penalty_nano, default=None)

    @property
    def examples(self) -> list[Conduct]:
        """The members whose points changed most, in the order of `members`."""
        largest = sorted(self.members, key=lambda member: -abs(member.gained_micro))[:EXAMPLES_MAX]
        return [member for member in self.members if member in largest or member == self.worst]


def read_defaults(
    view: LedgerView, day: date, names: Mapping[str, str], *, is_complete: bool
) -> Defaults | None:
    """Return the fulfilment of a final day; None if it had no contracts."""
    market = view.genesis.markets[0].market
    results, members = [], []
    for member, name in names.items():
        record = view.get(fulfilment_key(member, market, day.isoformat()), Fulfilment)
        if record is None or record.result is None:
            continue
        if not is_complete and (
            record.result.restored_micro or record != record.undo_corrections()
        ):
            return Defaults(day, None, None)  # Two versions of a day can differ by one member.
        results.append(record.result)
        if is_complete:
            own = [item for item in record.shortfalls if item.debtor == member]
            penalty_nano = record.due.fine_nano + sum(item.due_nano for item in own)
            backed = read_vote(view, member).backed
            members.append(Conduct(name, penalty_nano, record.result, backed))
    if not results:
        return None
    members.sort(key=lambda member: member.gained_micro)
    sales = [(result.sold_wh, result.supplied_wh) for result in results]
    purchases = [(result.bought_wh, result.consumed_wh) for result in results]
    if not (is_complete or (_is_public(sales) and _is_public(purchases))):
        return Defaults(day, None, None)
    return Defaults(day, _compute_percent(sales), _compute_percent(purchases), members)


def _is_public(energies_wh: Collection[tuple[int, int]]) -> bool:
    """Return whether both the fulfilled and the missing energy belong to enough members."""
    fulfilled = [kept_wh for _, kept_wh in energies_wh if kept_wh]
    missing = [due_wh - kept_wh for due_wh, kept_wh in energies_wh if due_wh > kept_wh]
    return is_anonymous(fulfilled) and is_anonymous(missing)


def _compute_percent(energies_wh: Collection[tuple[int, int]]) -> int | None:
    contracted_wh = sum(wh for wh, _ in energies_wh)
    return 100 * sum(wh for _, wh in energies_wh) // contracted_wh if contracted_wh else None
