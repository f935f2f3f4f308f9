"""An index of a market's memberships, by which a change is checked without reading all others."""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable
from itertools import accumulate

from gridpact.ledger.days.types import Membership

_WHOLE_PPM = 1_000_000


def has_overlap(times: list[tuple[int, int]]) -> bool:
    """Return whether two intervals overlap, or one is empty or reversed."""
    ordered = sorted(times)
    ends = [0, *(until_s for _, until_s in ordered)]
    return any(
        since_s < before_s or until_s <= since_s
        for before_s, (since_s, until_s) in zip(ends, ordered, strict=False)
    )


class _Intervals:
    """Intervals by subject, and the subjects for which `has_overlap` holds."""

    def __init__(self) -> None:
        self.overlapping: set[Hashable] = set()
        self._times: dict[Hashable, list[tuple[int, int]]] = defaultdict(list)

    def update(self, intervals: Iterable[tuple[Hashable, int, int]], sign: int) -> None:
        """Add intervals if `sign` is 1, and remove them if it is -1."""
        subjects = set()
        for subject, since_s, until_s in intervals:
            times = self._times[subject]
            (times.append if sign > 0 else times.remove)((since_s, until_s))
            subjects.add(subject)
        self.overlapping -= subjects
        self.overlapping |= {subject for subject in subjects if has_overlap(self._times[subject])}


class MembershipIndex:
    """The participations and shares of all members of a market, and their conflicts."""

    def __init__(self, memberships: Iterable[Membership]) -> None:
        self._participations = _Intervals()
        self._shares = _Intervals()
        self._share_counts: Counter[str] = Counter()
        """The number of shares by plant. A plant without shares has no key."""
        self._steps_ppm: dict[str, Counter[int]] = defaultdict(Counter)
        """For each plant, the change in the sum of its shares at each time."""
        self._overshared: set[str] = set()
        self._unchecked: set[str] = set()
        """The plants whose shares have changed since `_overshared` was updated."""
        for membership in memberships:
            self._update(membership, 1)

    def replace(self, before: Membership, after: Membership) -> None:
        """Replace one member's terms."""
        self._update(before, -1)
        self._update(after, 1)

    def has_double_holder(self) -> bool:
        """Return whether a metering point has two participations that overlap in time."""
        return bool(self._participations.overlapping)

    def has_wrong_shares(self, *, per_plant: bool) -> bool:
        """Return whether shares overlap, exceed 100 % at some time, or are of the wrong kind.

        Args:
            per_plant: whether every share must name a plant; otherwise none may.
        """
        while self._unchecked:
            plant = self._unchecked.pop()
            steps_ppm = (step for _, step in sorted(self._steps_ppm[plant].items()))
            self._overshared.discard(plant)
            if max(accumulate(steps_ppm)) > _WHOLE_PPM:
                self._overshared.add(plant)
        plants = self._share_counts.keys()
        is_wrong_kind = "" in plants if per_plant else not plants <= {""}
        return is_wrong_kind or bool(self._shares.overlapping or self._overshared)

    def _update(self, membership: Membership, sign: int) -> None:
        terms, shares = membership.participations, membership.shares
        self._participations.update(((t.meter, t.since_s, t.until_s) for t in terms), sign)
        self._shares.update((((s.meter, s.plant), s.since_s, s.until_s) for s in shares), sign)
        for share in shares:
            self._steps_ppm[share.plant][share.since_s] += sign * share.share_ppm
            self._steps_ppm[share.plant][share.until_s] -= sign * share.share_ppm
            self._unchecked.add(share.plant)
            self._share_counts[share.plant] += sign
            if not self._share_counts[share.plant]:
                del self._share_counts[share.plant]
