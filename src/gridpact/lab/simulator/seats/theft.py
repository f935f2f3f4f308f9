"""A thief who has every retired signing key, and the validators' connections as well."""

from collections.abc import Iterator, Mapping
from hashlib import sha256

from gridpact.consensus.frames import Framing
from gridpact.consensus.pbft.messages import (
    Answer,
    Certificate,
    Checkpoint,
    Commit,
    PbftMessage,
    PrePrepare,
    Summary,
    digest_of,
)
from gridpact.consensus.pbft.state import State
from gridpact.consensus.pbft.views import first_of_epoch
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.seats.forgery import FORGED

HEIGHTS_AHEAD = 3
"""Number of heights at which votes for the next epoch wait in the target's buffer."""


def abuse_retired_keys(
    target: State, retired: Mapping[str, str], keys: Keyring, chain: bytes
) -> Iterator[tuple[str, bytes]]:
    """Yield the sender and frame of votes and certificates for a forged block.

    Args:
        retired: by validator, a key that is no longer in force for the target.
    """
    framings: dict[str, Framing[PbftMessage]] = {
        name: Framing(chain, name, PbftMessage, keys.signer(key), keys)
        for name, key in sorted(retired.items())
        if name != target.name
    }
    digest, subject = digest_of(FORGED), sha256(FORGED).digest()

    def sign(vote: PbftMessage) -> list[tuple[str, bytes]]:
        return [(name, framing.signature(vote, target.name)) for name, framing in framings.items()]

    view, height = target.view, target.height + 1
    vote = Commit(view, height, digest, subject)
    certificate = Certificate(view, height, digest, subject, target.name, sign(vote))
    checkpoint = sign(Checkpoint(0, height, digest))
    certified: list[PbftMessage] = [
        Answer(view, height, FORGED, certificate),
        Summary(view, height, FORGED, certificate, target.name, checkpoint, []),
    ]
    # Frames for a later epoch cannot be verified on arrival, because its keys are not known yet.
    positions = [(first_of_epoch(view), height + 1 + ahead) for ahead in range(HEIGHTS_AHEAD)]
    for name, framing in framings.items():
        messages: list[PbftMessage] = [*certified]
        for position in ((view, height), *positions):
            messages += [PrePrepare(*position, FORGED), Commit(*position, digest, subject)]
        certified = []
        for message in messages:
            yield name, framing.seal(message, target.name)
