"""A standalone signer: its folder, and the messages that a replica would ask it to sign."""

from pathlib import Path

import msgspec
from nacl.pwhash import argon2id

from gridpact.consensus.raft.messages import (
    Append,
    AppendReply,
    RaftMessage,
    VoteReply,
    VoteRequest,
)
from gridpact.consensus.raft.sign_state import RaftPosition, RaftPromises
from gridpact.node.signer.client import SignerClient
from gridpact.node.signer.folder import POSITION, make_key
from gridpact.node.signer.keyfile import Effort, key_path, unlock
from gridpact.node.signer.recovery import Recovery
from gridpact.node.signer.replica_signer import FRAME_TAG, Begun, ReplicaSigner
from gridpact.node.signer.sign_state import PositionFile

CHAIN = bytes(range(32))
NAME = "a"
PROMISES = RaftPromises()
LITTLE = Effort(argon2id.OPSLIMIT_MIN, argon2id.MEMLIMIT_MIN)
"""Low key derivation cost, for tests only."""
NOW_MS = 1_800_000_000_000


def make(folder: Path) -> Path:
    """Create the folder of a Raft signer with an unencrypted key."""
    make_key(folder, kind="raft", chain=CHAIN, name=NAME, passphrase=None)
    return folder


def begin(
    signer: ReplicaSigner | SignerClient, term: int, voted_for: str, last: int, index: int = 0
) -> Begun:
    """Report a host's complete log, which ends at `last`."""
    return signer.begin(RaftPosition(term, voted_for, index, last))


def advance(signer: ReplicaSigner | SignerClient, term: int, voted_for: str, index: int) -> None:
    """Report that more of the host's log is durable."""
    signer.advance(RaftPosition(term, voted_for, index, index))


class LocalSigner:
    """The signer of a folder, opened in this process."""

    def __init__(self, folder: Path, promises: RaftPromises = PROMISES) -> None:
        self.file = PositionFile(folder / POSITION, RaftPosition)
        self.recovery = Recovery(folder, lambda: NOW_MS)
        key = unlock(key_path(folder, 1))
        self.public = key.public
        self.signer = ReplicaSigner(key, promises, CHAIN, NAME, self.file, self.recovery)

    def __enter__(self) -> ReplicaSigner:
        return self.signer

    def __exit__(self, *_: object) -> None:
        self.file.close()


def signed(message: RaftMessage, to: str = "b", sender: str = NAME, chain: bytes = CHAIN) -> bytes:
    """Return the sign bytes of a frame."""
    names = sender.encode() + b"\x00" + to.encode() + b"\x00"
    return FRAME_TAG + chain + names + msgspec.msgpack.encode(message)


def vote(term: int) -> VoteReply:
    return VoteReply(term, granted=True, trial=False)


def candidacy(term: int) -> VoteRequest:
    return VoteRequest(term, 0, 0, trial=False, asked_to=False)


def confirmation(term: int, index: int) -> AppendReply:
    return AppendReply(term, accepted=True, index=index, question=0)


def heartbeat(term: int) -> Append:
    return Append(term, 0, 0, [], 0, 0)
