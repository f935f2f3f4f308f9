"""The list of all kinds of billed fact."""

from typing import TYPE_CHECKING, Any

from gridpact.community.facts.assumptions import CARBON, COMPARISON_PRICES
from gridpact.community.facts.base import FactKind
from gridpact.community.facts.fee_groups import FEE_GROUPS
from gridpact.community.facts.fees import FEES
from gridpact.community.facts.holdings import HOLDINGS
from gridpact.community.facts.prices import PRICES
from gridpact.community.facts.sharing_terms import FIXED_SHARES, PARTICIPATION_FACTORS
from gridpact.community.facts.tariffs import TARIFFS
from gridpact.community.facts.vat import VAT_STATUSES

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.office import Office


KINDS: tuple[FactKind[Any], ...] = (
    PRICES,
    TARIFFS,
    HOLDINGS,
    FIXED_SHARES,
    PARTICIPATION_FACTORS,
    FEES,
    FEE_GROUPS,
    VAT_STATUSES,
    COMPARISON_PRICES,
    CARBON,
)
"""The kinds in the order in which their differences are listed."""


def get_kind(fact: str) -> FactKind[Any]:
    """Return the kind of an existing fact, given its name."""
    return next(kind for kind in KINDS if kind.name == fact.partition(":")[0])


def require_agreed_settings(office: Office, period: str, facts: Sequence[str]) -> None:
    """Raise InputError if a person names a fact whose edit still needs the validators' vote."""
    for kind in KINDS:
        if kind.name in facts:
            kind.require_agreed_settings(office, period)
