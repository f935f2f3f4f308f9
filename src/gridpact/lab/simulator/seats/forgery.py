"""Removed validators that turn Byzantine and pool their keys to forge commits."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from hashlib import sha256

from gridpact.consensus.frames import Framing
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import (
    Answer,
    Certificate,
    Checkpoint,
    Commit,
    PbftMessage,
    Summary,
    digest_of,
)
from gridpact.consensus.pbft.state import State
from gridpact.consensus.pbft.views import epoch_of, first_of_epoch
from gridpact.lab.simulator.keys import Keyring

FORGED = b"forged"


def select_traitors(
    removed: Iterable[str], byzantine: Iterable[str], memberships: Sequence[Members]
) -> list[str]:
    """Return the removed validators that may turn Byzantine towards one replica.

    Args:
        byzantine: The replicas that are Byzantine anyway.
        memberships: The replica's current and later memberships, none of which may have more
            faulty weight than it tolerates. Earlier ones may be entirely Byzantine.
    """
    faulty, traitors = set(byzantine), []
    for name in removed:
        if all(members.weight(faulty | {name}) <= members.faulty for members in memberships):
            faulty.add(name)
            traitors.append(name)
    return traitors


def forge(
    target: State, traitors: Mapping[str, str], keys: Keyring, chain: bytes
) -> Iterator[tuple[str, bytes]]:
    """Yield the sender and frame of commits, checkpoints and votes for a forged block.

    There is a set for each epoch that the target knows, and each is signed by all traitors.

    Args:
        traitors: the name of each traitor's last key in the keyring.
    """
    framings: dict[str, Framing[PbftMessage]] = {
        name: Framing(chain, name, PbftMessage, keys.signer(key), keys)
        for name, key in traitors.items()
    }

    def sign(vote: PbftMessage) -> list[tuple[str, bytes]]:
        return [(name, framings[name].signature(vote, target.name)) for name in sorted(traitors)]

    sender = next((name for name in traitors if name in target.contacts), None)
    if sender is None:
        return
    height, digest, subject = target.height + 1, digest_of(FORGED), sha256(FORGED).digest()
    checkpoint = sign(Checkpoint(0, height, digest))
    view = 0
    while epoch_of(view) <= epoch_of(target.view):
        vote = Commit(view, height, digest, subject)
        certificate = Certificate(view, height, digest, subject, target.name, sign(vote))
        for message in (
            vote,
            Answer(view, height, FORGED, certificate),
            Summary(view, height, FORGED, certificate, target.name, checkpoint, []),
        ):
            yield sender, framings[sender].seal(message, target.name)
        view = first_of_epoch(view)
