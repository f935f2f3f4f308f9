"""The history that pages read, kept current with the ledger."""

from collections import defaultdict
from collections.abc import Callable, Hashable
from contextlib import AbstractContextManager
from datetime import date
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, cast

from gridpact.community.views.energy import cache
from gridpact.community.views.energy.builder import Builder
from gridpact.community.views.energy.reader import CacheReader
from gridpact.community.views.energy.types import MeteredEnergy, Slot, Totals, add_totals
from gridpact.ledger.rules.terms import is_real_market
from gridpact.operations.view import StoreView

if TYPE_CHECKING:
    from gridpact.community.views.snapshot import CommunitySource

RECENT_DAYS = 21
"""Number of latest days whose slots are computed before a page asks for them."""
WAITING_MEMBER_DAYS_MAX = 5000
"""Members times days that an optional part of a page may compute; this takes about two seconds."""


class History(CacheReader):
    """Energy and money of a ledger's members, by day and by slot.

    Ranges include both ends, and omit days and members without settled energy. Every method
    reflects the ledger's latest block and may compute for a while, so call it from a worker thread.
    Only `read_public_slots` is fit for visitors of a real community.
    """

    def __init__(
        self,
        ledger: Path,
        read_ledger: Callable[[], AbstractContextManager[StoreView]],
        community: CommunitySource | None,
        *,
        is_demo: bool,
    ) -> None:
        super().__init__(ledger, read_ledger, lambda: community.read().terms if community else None)
        self._community = community
        self._is_demo = is_demo

    def sum_member(self, member: str, first: date, last: date) -> Totals:
        """Return a member's totals over a range of days."""
        return add_totals(self.list_days(member, first, last).values())

    def sum_meters(self, member: str, first: date, last: date) -> dict[str, MeteredEnergy]:
        """Return a member's energy by metering point, on the days that have daily readings."""
        return self._query(
            first, last, lambda builder: cache.sum_meters(builder.db, member, first, last)
        )

    def sum_members(self, first: date, last: date) -> dict[str, Totals]:
        """Return each member's totals over a range of days."""
        return self._query(first, last, lambda builder: cache.sum_members(builder.db, first, last))

    def sum_days(self, first: date, last: date) -> dict[date, Totals]:
        """Return the community's totals of each day, in chronological order."""
        return self.list_days(cache.COMMUNITY, first, last)

    def find_span(self, member: str = cache.COMMUNITY) -> tuple[date, date] | None:
        """Return the first and last day with data of a member, or by default of any member."""

        def find(builder: Builder) -> tuple[date | None, date | None]:
            rows = builder.db.execute("SELECT day FROM days ORDER BY day").fetchall()
            days = [date.fromisoformat(day) for (day,) in rows]
            has_data = partial(builder.has_data, member)
            return next(filter(has_data, days), None), next(filter(has_data, reversed(days)), None)

        first, last = self._run(find)
        return (first, last) if first and last else None

    def read_slots(self, member: str, day: date) -> list[Slot]:
        """Return a member's settled slots of a day, in chronological order."""
        return self.read_days(member, [day])[day]

    def complete_days(self, days: list[date], count: int) -> int:
        """Compute the slots of at most `count` of these days; return how many are still missing."""

        def complete(builder: Builder) -> int:
            incomplete = set(builder.list_incomplete_days(-1))  # to SQLite, -1 is no limit
            missing = [day for day in days if day.isoformat() in incomplete]
            for day in missing[:count]:
                builder.complete_day(day)
            return len(missing[count:])

        return self._run(complete)

    def read_hours(self, member: str, days: list[date]) -> dict[date, list[Slot]]:
        """Return a member's hours of the days that are computed; too many to keep in memory."""
        return self._run(
            lambda builder: {
                d: cache.select_slots(builder.db, member, d, hourly=True) for d in days
            }
        )

    def read_members_slots(self, day: date) -> dict[int, dict[str, Slot]]:
        """Return all members' settled slots of a day, by start and member. They are not public."""

        def read(builder: Builder) -> dict[int, dict[str, Slot]]:
            builder.complete_day(day)
            by_start: dict[int, dict[str, Slot]] = defaultdict(dict)
            query = "SELECT member FROM slots WHERE day = ?"
            for (member,) in builder.db.execute(query, (day.isoformat(),)).fetchall():
                if member not in {cache.COMMUNITY, cache.PUBLIC}:
                    for slot in cache.select_slots(builder.db, member, day, hourly=False):
                        by_start[slot.start_s][member] = slot
            return by_start

        return self._run(read)

    def read_community_slots(self, day: date) -> list[Slot]:
        """Return the exact sums of all members, which are for the office and auditors only."""
        return self.read_slots(cache.COMMUNITY, day)

    def read_public_slots(self, day: date) -> list[Slot]:
        """Return the community's sums for visitors and members.

        In a real community, a sum is zero if it would describe fewer than five members or was
        corrected, and a day has no slots if all its sums are zero or it has ended.
        """
        return self.read_public_days([day])[day]

    def read_public_days(self, days: list[date], *, hourly: bool = False) -> dict[date, list[Slot]]:
        """Return `read_public_slots` for several days, or their sums by hour."""
        name = cache.COMMUNITY if self.shows_everything else cache.PUBLIC
        return {
            day: slots if any(slot.import_wh or slot.export_wh for slot in slots) else []
            for day, slots in self.read_days(name, days, hourly=hourly).items()
        }

    @property
    def shows_everything(self) -> bool:
        """Whether the members are invented, so that the public sums are complete."""
        if self._is_demo or self._community:
            return self._is_demo
        # A ledger with neither market terms nor memberships is the result of a scenario.
        with self._read_ledger() as view:
            market = view.genesis.markets[0].market
            return not (is_real_market(view, market) or view.keys("membership/"))

    def remember[Result](self, key: Hashable, compute: Callable[[], Result]) -> Result:
        """Return a result that depends only on the ledger, the office's terms and a key."""
        results = self._run(lambda _: self._results)  # A change replaces this dictionary.
        if key not in results:
            results[key] = compute()
        return cast("Result", results[key])

    def is_far_behind(self) -> bool:
        """Return whether the latest days lack so much that a page should not wait for them all."""
        members = len(self._community.read().people) if self._community else 0
        if members * RECENT_DAYS <= WAITING_MEMBER_DAYS_MAX:
            return False
        days = self._run(lambda builder: builder.list_incomplete_days(RECENT_DAYS))
        return members * len(days) > WAITING_MEMBER_DAYS_MAX

    def update(self) -> bool:
        """Precompute one missing part of the cache; return False if the cache is up to date."""

        def step(builder: Builder) -> bool:
            # The latest days come first, because most pages show them.
            if recent := builder.list_incomplete_days(RECENT_DAYS):
                builder.complete_day(date.fromisoformat(recent[0]))
                return True
            if stale := builder.list_stale_days(date.min, date.max):
                builder.build_totals(stale[0])
                return True
            days = [day for (day,) in builder.db.execute("SELECT day FROM community_days")]
            for month in {day[:7] for day in days}:
                cache.sum_month(builder.db, month)
            return False

        return self._run(step)
