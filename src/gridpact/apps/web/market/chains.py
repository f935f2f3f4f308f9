"""The community's ledger as a child chain, and the parent chain on which it is anchored."""

from collections.abc import Sequence
from typing import NamedTuple

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.community.views.governance.anchoring import read_contact
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.devnet import find_engine
from gridpact.node.verification.anchor_history import AnchoredBlock, AnchorHistory

ANCHORS_SHOWN = 3


class Chains(NamedTuple):
    """Both levels of chains."""

    parent: AnchorHistory | None
    """The parent's latest answer; None until it has admitted the community."""
    anchors: Sequence[AnchoredBlock]
    """The latest anchors, by height."""
    engine: str
    """The child chain's engine. The validators and the height are the child's too."""
    validators: Sequence[str]
    height: int


def read_chains(folder: MarketFolder) -> Chains | None:
    """Return the chains as of the latest contact with the parent; None without a parent chain."""
    address = folder.community.read().office.settings.parent if folder.community else ""
    if not address:
        return None
    parent = read_contact(folder.path, address).history
    anchors = parent.ledgers[-1].anchors[-ANCHORS_SHOWN:] if parent and parent.ledgers else []
    with folder.read_ledger() as view:
        validators = get_seats(view.genesis, view).list_active()
        return Chains(parent, anchors, find_engine(view.store), validators, view.store.height())
