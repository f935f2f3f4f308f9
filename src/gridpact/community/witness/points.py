"""The search for a series' metering point among the ledger's pseudonyms.

The witness has no member table. It hashes the texts of a series that could be an id, in the order
in which `PointFinder` searches them.
"""

import re
import unicodedata
from typing import TYPE_CHECKING

from gridpact.community.database.pseudonyms import Pseudonyms
from gridpact.community.members.terms import POINT_LETTERS, point_id
from gridpact.community.office import MARKET
from gridpact.community.readings.comparison import strip_rank
from gridpact.community.readings.meter_files import ID_LENGTH_MIN
from gridpact.energy.metering.detection.vocabulary import owner_in
from gridpact.ledger.days.types import Membership, membership_key
from gridpact.ledger.kernel import owner_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.operations.view import LedgerView

Labels = tuple[str, ...]
"""The name of a series' meter, followed by the `labels` of the series."""
_WORDS = re.compile(r"[0-9]+|[A-Z]?[a-z]+|[A-Z]+(?![a-z])")


class PointMatcher:
    """Finds metering points by their pseudonyms, which are given as by `strip_rank`."""

    def __init__(self, secret: bytes | None, points: Iterable[str]) -> None:
        """Prepare the search, which finds nothing without a secret."""
        self.secret, self.points = secret, frozenset(() if secret is None else points)
        self._pseudonyms = Pseudonyms(secret or b"")
        self._matches: dict[Labels, list[str]] = {}

    def match(self, labels: Labels) -> list[str]:
        """Return the metering points to which a series can belong; none for a stranger's."""
        if labels not in self._matches:
            matches = map(self._select, _list_candidates(labels) if self.points else ())
            self._matches[labels] = next(filter(None, matches), [])
        return self._matches[labels]

    def identify_column(self, column: str) -> str:
        """Return the metering points that a column's name refers to, or ""."""
        return " ".join(self.match((column,)))

    def _select(self, ids: Iterable[str]) -> list[str]:
        return sorted(self.points & {strip_rank(self._pseudonyms.hide(id_)) for id_ in ids if id_})


def read_member_points(view: LedgerView) -> dict[str, set[str]]:
    """Return the metering points that each member has on any day."""
    points = {}
    for member in map(owner_of, [*view.keys("metering/"), *view.keys("membership/")]):
        membership = view.get(membership_key(member, MARKET), Membership)
        terms = membership.participations if membership else ()
        points[member] = {strip_rank(term.meter) for term in terms}
    return points


def _list_candidates(labels: Labels) -> Iterator[Iterable[str]]:
    """Yield groups of possible ids, the most specific group first."""
    meter, *others = labels
    yield [point_id(meter)]
    # Lines above the header may list both of a household's points, so they count together.
    for text in (meter, " ".join(others[:2]), " ".join(others)):
        yield _list_inner_ids(text)
    yield [point_id(owner_in(meter))]
    yield map(point_id, others[:2])


def _list_inner_ids(text: str) -> Iterator[str]:
    """Yield each run of words and numbers that has the length of an id inside other text."""
    words = _WORDS.findall(unicodedata.normalize("NFKD", text))
    for first in range(len(words)):
        run = ""
        for word in words[first : first + POINT_LETTERS]:
            run += word.lower()
            if ID_LENGTH_MIN <= len(run) <= POINT_LETTERS:
                yield run
