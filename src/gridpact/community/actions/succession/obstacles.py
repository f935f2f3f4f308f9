"""The reasons why a ledger's entries cannot be carried to a successor."""

from collections import defaultdict
from typing import TYPE_CHECKING

from gridpact.community.office import command_line, node_command
from gridpact.core.errors import Problem
from gridpact.core.model import SlotState
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.certificates.keys import LEAVES as CERTIFICATE_LEAVES
from gridpact.ledger.kernel.key_parts import parse_namespace
from gridpact.ledger.kernel.state import owner_of
from gridpact.operations.tariffs import STOPPED

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.office import Office

_CERTIFICATES = {leaf.name for leaf in CERTIFICATE_LEAVES}
KEEPS_MARKET = (
    "has green certificates, which only the market that sold them can correct, so its "
    "market cannot change; keep the market, and change only how its ledger is run"
)


def has_certificates(office: Office) -> bool:
    """Return whether the ledger holds certificates, which tie a community to its market."""
    return any(office.view.keys(f"{name}/") for name in _CERTIFICATES)


def explain_obstacles(office: Office, keys: Sequence[str]) -> Iterator[Problem]:
    """Describe the entries that prevent a move, each with its remedy."""
    by_name: dict[str, list[str]] = defaultdict(list)
    for key in keys:
        by_name[parse_namespace(key)].append(key)
    by_name.pop("claim", None)  # the move applies deferred transactions first
    where = str(office.folder)
    if _CERTIFICATES & by_name.keys():
        yield Problem(where, KEEPS_MARKET)
        return
    open_days = [slot.tariff.billing_day for key in keys if (slot := office.value(key, SlotState))]
    if open_days:
        yield Problem(where, _explain_open_slots(office, open_days))
        return  # the other entries may belong to these slots
    for name, own in by_name.items():
        if name == "party":
            text = (
                "has roles that cannot be carried to the new ledger; revoke them with `gridpact "
                "validator proposal`"
            )
            yield from (Problem(owner_of(key), text) for key in own)
        elif name == "clearing":
            yield Problem(
                where, "has a slot that is being cleared; run its node until that is done"
            )
        else:
            text = (
                f"has entries of the type {LEAVES[name].wire_type.__name__}, such as "
                f"{own[0]}, which the new ledger cannot honour; move once they have ended"
            )
            yield Problem(where, text)


def _explain_open_slots(office: Office, days: Sequence[str]) -> str:
    node = node_command(office.folder, office.genesis)
    remedy = f"run `{node}` until they are final, then move"
    if office.genesis.seats:  # The approved proposal has stopped the trading.
        remedy = "import their readings, and move once they are final"
    elif not (office.folder / STOPPED).exists():
        remedy = f"run `{command_line('move', office.folder, '--stop-trading')}`, {remedy}"
    return f"has open slots up to {max(days)}, whose orders and contracts cannot move; {remedy}"
