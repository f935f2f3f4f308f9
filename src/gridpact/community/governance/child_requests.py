"""A community's request to its parent chain: the file, and the text that voters read."""

from typing import TYPE_CHECKING

import msgspec

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_text
from gridpact.core.output_files import write_output
from gridpact.core.text.translation import Message
from gridpact.ledger.anchoring.communities import CommunityChange

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from gridpact.ledger.anchoring.communities import CommunityProposal

_CHAIN_DIGITS = 16


class _RequestFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    format: str
    change: CommunityChange


_FORMAT = "gridpact-parent-request/1"


def write_request(path: Path, change: CommunityChange) -> None:
    """Write a request file."""
    write_output(path, msgspec.json.encode(_RequestFile(_FORMAT, change)) + b"\n")


def read_request(path: Path) -> CommunityChange:
    """Read a request file, or raise InputError."""
    problem = Problem(
        str(path), "is not a file of `gridpact ledger parent request`; ask for a new one"
    )
    try:
        file = msgspec.json.decode(read_text(path), type=_RequestFile)
    except (msgspec.MsgspecError, RecursionError) as error:
        raise InputError([problem]) from error
    # Without a key, the file would expel the community that it names.
    if file.format != _FORMAT or not file.change.public_key:
        raise InputError([problem])
    return file.change


def build_expulsion(name: str) -> CommunityChange:
    """Return the change that expels a community."""
    return CommunityChange(name, b"", [])


def describe_community_change(proposal: CommunityProposal) -> Iterator[Message]:
    """Describe how a proposal changes a community."""
    change, before = proposal.changes, {item.chain: item.restores for item in proposal.replaced}
    name, fingerprint = change.name, change.compute_fingerprint()
    if not change.public_key:
        yield Message("Expel the community {name}; its anchors stay", name=name)
    elif not before:
        yield Message(
            "Admit the community {name}, with the fingerprint {fingerprint}",
            name=name,
            fingerprint=fingerprint,
        )
    else:
        yield Message(
            "Let the community {name} anchor with the key of the request with the fingerprint "
            "{fingerprint}",
            name=name,
            fingerprint=fingerprint,
        )
    for ledger in change.ledgers:
        chain = ledger.chain.hex()[:_CHAIN_DIGITS]
        if ledger.chain not in before:
            yield Message("Add the ledger {chain} to {name}", chain=chain, name=name)
        elif ledger.restores != before[ledger.chain]:
            yield Message(
                "Discard the anchors after block {height} of the ledger {chain}, so that {name} "
                "can replace that history",
                height=ledger.restores[-1],
                chain=chain,
                name=name,
            )
