"""Remote signer (privval) for CometBFT 0.38: it dials CometBFT and answers its requests.

Messages are length-prefixed protocol buffers.
"""

import socket
from collections.abc import Callable
from pathlib import Path
from select import select

from msgspec.structs import replace

from gridpact.core.log import get_logger
from gridpact.node.protobuf.codec import WireError, decode, encode, prefix_length, read_varint
from gridpact.node.protobuf.types import PublicKey, Timestamp
from gridpact.node.runtime.frames import FrameError, FrameReader
from gridpact.node.runtime.ports import unix_address
from gridpact.node.signer.cometbft_signer import (
    PRECOMMIT,
    PREVOTE,
    PROPOSE,
    CometbftSigner,
    SignRequest,
    Time,
)
from gridpact.node.signer.errors import SignerRefusedError
from gridpact.node.signer.guard_link import check_guard, notify_guard
from gridpact.node.signer.privval_messages import (
    PRECOMMIT_TYPE,
    PREVOTE_TYPE,
    PROPOSAL_TYPE,
    Ping,
    PrivvalMessage,
    Proposal,
    PubKeyRequest,
    PubKeyResponse,
    SignedProposalResponse,
    SignedVoteResponse,
    SignerError,
    SignProposalRequest,
    SignVoteRequest,
    Vote,
    extension_bytes,
    is_nil,
    proposal_bytes,
    vote_bytes,
)

MESSAGE_MAX = 10 * 1024
"""CometBFT's own message size limit, in bytes."""
DIAL_EVERY_S = 0.1
ANSWER_WAITS_S = 5.0
_STEPS = {PREVOTE_TYPE: PREVOTE, PRECOMMIT_TYPE: PRECOMMIT}

_log = get_logger(__name__)


class CometbftService:
    """Serves one CometBFT process and reconnects when the connection ends.

    Args:
        path: the Unix socket on which CometBFT listens, in the signer's folder.
        chain_id: CometBFT's chain ID.
    """

    def __init__(self, path: Path, chain_id: str, signer: CometbftSigner) -> None:
        self._path, self._chain_id, self._signer = path, chain_id, signer

    def serve(self, end: int) -> None:
        """Serve requests until the descriptor `end` becomes readable or its peer closes.

        Raises:
            StoreError: the sign state cannot be written.
        """
        while not select([end], [], [], DIAL_EVERY_S)[0]:
            with socket.socket(socket.AF_UNIX) as connection:
                connection.settimeout(ANSWER_WAITS_S)
                try:
                    with unix_address(self._path) as address:
                        connection.connect(address)
                except OSError:
                    continue  # CometBFT does not listen yet
                try:
                    self._answer_all(connection, end)
                except (OSError, FrameError, WireError) as error:
                    _log.warning("connection to CometBFT ends", reason=str(error))
            self._signer.end()

    def _answer_all(self, connection: socket.socket, end: int) -> None:
        requests = FrameReader(MESSAGE_MAX, read_varint)
        while end not in select([end, connection.fileno()], [], [])[0]:
            data = connection.recv(MESSAGE_MAX)
            if not data:
                return
            requests.feed(data)
            while (request := requests.next()) is not None:
                response = self.answer(decode(PrivvalMessage, request))
                connection.sendall(prefix_length(encode(response)))

    def answer(self, request: PrivvalMessage) -> PrivvalMessage:
        """Return the response to a request, which may carry an error.

        Raises:
            WireError: the message is not a remote signer request.
            StoreError: the sign state cannot be written.
        """
        if request.ping_request is not None:
            return PrivvalMessage(ping_response=Ping())
        if request.pub_key_request is not None:
            return PrivvalMessage(
                pub_key_response=self._public_key_response(request.pub_key_request)
            )
        if request.sign_vote_request is not None:
            return PrivvalMessage(signed_vote_response=self._sign_vote(request.sign_vote_request))
        if request.sign_proposal_request is not None:
            response = self._sign_proposal(request.sign_proposal_request)
            return PrivvalMessage(signed_proposal_response=response)
        raise WireError("not a request to a remote signer")

    def _public_key_response(self, request: PubKeyRequest) -> PubKeyResponse:
        try:
            self._check_chain_id(request.chain_id)
        except SignerRefusedError as refusal:
            return PubKeyResponse(error=_error(refusal))
        return PubKeyResponse(PublicKey(self._signer.public))

    def _sign_vote(self, request: SignVoteRequest) -> SignedVoteResponse:
        vote, extension_signature = request.vote, b""
        is_extended = vote.type == PRECOMMIT_TYPE and not is_nil(vote.block_id)
        try:
            if vote.type not in _STEPS:
                raise SignerRefusedError(f"unknown vote type {vote.type}")
            if vote.extension and not is_extended:
                raise SignerRefusedError("only a precommit for a block may have a vote extension")
            signed = self._sign_message(vote, request.chain_id, _STEPS[vote.type], vote_bytes)
        except SignerRefusedError as refusal:
            return SignedVoteResponse(error=_error(refusal))
        if is_extended:
            extension_signature = self._signer.sign_extension(
                extension_bytes(request.chain_id, vote)
            )
        return SignedVoteResponse(replace(signed, extension_signature=extension_signature))

    def _sign_proposal(self, request: SignProposalRequest) -> SignedProposalResponse:
        proposal = request.proposal
        try:
            if proposal.type != PROPOSAL_TYPE:
                raise SignerRefusedError(f"unknown proposal type {proposal.type}")
            signed = self._sign_message(proposal, request.chain_id, PROPOSE, proposal_bytes)
        except SignerRefusedError as refusal:
            return SignedProposalResponse(error=_error(refusal))
        return SignedProposalResponse(signed)

    def _sign_message[Signable: (Vote, Proposal)](
        self,
        message: Signable,
        chain_id: str,
        step: int,
        covered: Callable[[str, Signable], bytes],
    ) -> Signable:
        """Return the vote or proposal with its signature and the timestamp that was signed."""
        self._check_chain_id(chain_id)
        if {len(message.block_id.hash), len(message.block_id.parts.hash)} - {
            0,
            32,
        }:  # as CometBFT does
            raise SignerRefusedError("a hash must be absent or 32 bytes long")

        def with_time(time: Time) -> Signable:
            return replace(message, timestamp=Timestamp(*time))

        stated = (message.timestamp.seconds, message.timestamp.nanos)
        request = SignRequest(
            message.height,
            message.round,
            step,
            stated,
            lambda time: covered(chain_id, with_time(time)),
        )
        check_guard(self._path.parent, request)
        signature, time = self._signer.sign(request)
        notify_guard(self._path.parent, signature + request.covered(time))
        return replace(with_time(time), signature=signature)

    def _check_chain_id(self, chain_id: str) -> None:
        if chain_id != self._chain_id:
            raise SignerRefusedError(f"this signer signs for the chain {self._chain_id} only")


def _error(refusal: SignerRefusedError) -> SignerError:
    _log.warning("refused", reason=str(refusal))
    return SignerError(1, str(refusal))
