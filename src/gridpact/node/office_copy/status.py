"""The state of the copy in the office's or a partner's folder, from a few small files."""

import time
from collections.abc import Sequence
from pathlib import Path
from typing import Literal, NamedTuple

import msgspec

from gridpact.core.model import Party
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.policy.office import get_deputy, has_deputy_taken_over
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import RULES, RulesInForce, party_key
from gridpact.ledger.rules.seats import SEPARATION_SINCE, get_seats
from gridpact.ledger.rules.terms import StateReader
from gridpact.node.membership.known_seats import is_removal_recorded
from gridpact.node.membership.settings import NODE
from gridpact.node.office_copy.heads import OFFICE, Position, SignedHead
from gridpact.node.office_copy.store import REPLACED, CopyStore
from gridpact.node.signer.keyfile import public_key

OFFICE_KEY, REVISION = "office-key.json", "office.revision"
STALE_AFTER_S = 600
"""Time for which a copy may be behind, as during a long import, before it counts as stale."""

State = Literal["current", "behind", "missing", "diverged", "replaced", "removed"]


class CopyStatus(NamedTuple):
    """The state of the office's copy, as one folder sees it."""

    state: State
    """The copy's state. In the office's folder, `behind` and `missing` mean the partners' copies.

    Only that folder can be `diverged`, if the partners hold records that it has not made, or
    `replaced`, if the ledger has another key for the office. Any folder is `removed` once it
    knows that its validator has lost its seat.
    """
    is_office: bool
    """Whether the folder has an office's key."""
    head: SignedHead | None
    """The copy in this folder."""
    holders: list[str]
    """The other validators that have confirmed that copy."""
    confirmed: Position | None
    """The newest version of that copy which another validator has confirmed."""
    since_s: int
    """Wall clock time since which the state has not been `current`; 0 if it is unknown."""
    deputy: str
    """The deputy that the ledger names, or an empty text."""
    is_open_to_deputy: bool
    is_required: bool
    """Whether the rules let no file leave without a partner's confirmation or a person's."""
    has_deputy_taken_over: bool = False
    damaged: Sequence[str] = ()
    """The office's damaged, changed or missing files, whose earlier versions the copy keeps."""
    target: str = ""
    """The address of the folder or server that has the copy, in place of other validators."""

    @property
    def is_retired(self) -> bool:
        """Whether the office may continue elsewhere, so that this folder must do nothing."""
        return self.state in {"replaced", "removed"}

    def has_confirmed(self, serial: int) -> bool:
        """Return whether another validator holds the copy with this number, or a later one."""
        return self.confirmed is not None and 0 < serial <= self.confirmed.serial

    def is_stale(self, now_s: float) -> bool:
        """Return whether a loss of the office would now lose more than its last minutes."""
        return self.state != "current" and now_s - self.since_s > STALE_AFTER_S


def keeps_copies(home: Path, genesis: Genesis, state: StateReader) -> bool:
    """Return whether a folder is a validator of a community that has others."""
    return (
        (home / NODE).is_file()
        and state.get(party_key(OFFICE), Party) is not None
        and len(get_seats(genesis, state).active) > 1
    )


def read_copy_status(home: Path, genesis: Genesis, state: StateReader) -> CopyStatus | None:
    """Return the state of the copy, or None if the folder's network has none.

    Under rules 6 that is so until a second validator runs software that exchanges copies.
    """
    office = state.get(party_key(OFFICE), Party)
    if office is None:
        return None
    is_removed = _is_removed(home, genesis, state)
    if not (is_removed or keeps_copies(home, genesis, state)):
        return None
    store = CopyStore(home, genesis_hash(genesis))
    signed, peers, raised = store.read_head(), store.read_peers(), state.get(RULES, RulesInForce)
    rules = genesis.app_version if raised is None else raised.version
    is_office = (home / OFFICE_KEY).is_file()
    if rules < SEPARATION_SINCE and not (is_removed or peers.held or (peers.linked and is_office)):
        return None
    active = get_seats(genesis, state).list_active()
    held = {
        name: position
        for name, position in sorted(peers.held.items())
        if name in active and signed is not None and signed.includes(position)
    }
    holders = [name for name in held if signed is not None and held[name] == signed.position]
    sealing = store.read_sealing() if is_office else None
    since_s = peers.behind_since_s
    condition: State = "current"
    replaced_height = store.read_state(REPLACED, int)
    if is_office and (replaced_height or public_key(home / OFFICE_KEY) != office.public_key):
        condition, since_s = "replaced", 0
    elif is_removed:
        condition, since_s = "removed", 0
    elif signed is None:
        condition = "missing"
    elif is_office and (sealing is None or signed.position not in sealing.heads):
        condition, since_s = "diverged", 0
    elif sealing is not None and not holders:
        condition, since_s = "behind" if held else "missing", sealing.pending_since_s
    elif sealing is not None and (changed_s := read_change_s(home, sealing.revision)):
        condition, since_s = "behind", changed_s
    elif since_s or signed.head.is_behind(office):
        condition, since_s = "behind", since_s or int(time.time())
    deputy = get_deputy(genesis, state)
    readers = {} if signed is None else dict(signed.head.readers)
    return CopyStatus(
        condition,
        is_office,
        signed,
        holders,
        max(held.values(), key=lambda position: position.serial, default=None),
        since_s,
        "" if deputy is None else deputy.name,
        deputy is not None and deputy.public_key in readers,
        rules >= SEPARATION_SINCE,
        has_deputy_taken_over(genesis, state),
        store.read_damage() if is_office else (),
    )


class _NodeName(msgspec.Struct):
    name: str


def _is_removed(home: Path, genesis: Genesis, state: StateReader) -> bool:
    try:
        name = msgspec.json.decode((home / NODE).read_bytes(), type=_NodeName).name
    except FileNotFoundError, msgspec.MsgspecError:  # The node reports damaged settings.
        return False
    is_former = any(seat.name == name for seat in get_seats(genesis, state).former)
    return is_former or is_removal_recorded(home, genesis, name)


def read_revision(home: Path) -> str:
    """Return the number of the last change of the office's database, as its file has it."""
    path = home / REVISION
    return path.read_text("ascii", "replace") if path.is_file() else ""


def read_change_s(home: Path, revision: str) -> int:
    """Return the time of the database's last change if the copy lacks it, and otherwise 0."""
    return 0 if read_revision(home) in {revision, ""} else int((home / REVISION).stat().st_mtime)
