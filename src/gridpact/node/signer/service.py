"""The signer's Unix socket server, which serves one host at a time and requests in sequence."""

import socket
from pathlib import Path
from select import select
from typing import Any

import msgspec

from gridpact.consensus.protocol import Position
from gridpact.core.log import get_logger
from gridpact.ledger.kernel.versions import protocol_problem
from gridpact.node.runtime.frames import FrameError
from gridpact.node.runtime.ports import unix_address
from gridpact.node.signer import wire
from gridpact.node.signer.errors import SignerRefusedError
from gridpact.node.signer.folder import SOCKET, Settings
from gridpact.node.signer.replica_signer import ReplicaSigner

CALLERS_MAX = 8
"""Maximum simultaneous connections, one of which is the host."""
REST_WAITS_S = 5.0
"""Timeout for the remainder of a partly received message."""

_log = get_logger(__name__)


class SignerService:
    """Serves one host on the socket in a signer's folder.

    Args:
        public: the public half of the active key.
    """

    def __init__(
        self, folder: Path, settings: Settings, public: bytes, signer: ReplicaSigner
    ) -> None:
        self._settings, self._public, self._signer = settings, public, signer
        self._path = folder / SOCKET
        self._path.unlink(missing_ok=True)  # the holder of the sign state's lock owns the socket
        self._listener = socket.socket(socket.AF_UNIX)
        with unix_address(self._path) as address:
            self._listener.bind(address)
        self._path.chmod(0o600)
        self._listener.listen(CALLERS_MAX)
        self._callers: set[wire.Channel[wire.Request]] = set()
        self._host: wire.Channel[wire.Request] | None = None
        """The first connection that sent a valid `Hello`."""

    def serve(self, end: int) -> None:
        """Serve requests until the descriptor `end` becomes readable or its peer closes.

        Raises:
            StoreError: the sign state cannot be written.
        """
        while True:
            watched: list[Any] = [end, self._listener, *self._callers]
            ready = select(watched, [], [])[0]
            if end in ready:
                return
            for caller in self._callers.intersection(ready):
                if not self._answer(caller):
                    self._drop(caller)
            if self._listener in ready:
                self._accept()

    def close(self) -> None:
        """Close all connections and remove the socket."""
        for caller in set(self._callers):
            self._drop(caller)
        self._path.unlink(missing_ok=True)
        self._listener.close()

    def _accept(self) -> None:
        connection, _ = self._listener.accept()
        if len(self._callers) >= CALLERS_MAX:
            connection.close()
            return
        connection.settimeout(REST_WAITS_S)
        self._callers.add(wire.Channel[wire.Request](connection, wire.Request))

    def _drop(self, caller: wire.Channel[wire.Request]) -> None:
        caller.connection.close()
        self._callers.remove(caller)
        if caller is self._host:
            self._host = None
            self._signer.end()

    def _answer(self, caller: wire.Channel[wire.Request]) -> bool:
        """Answer the pending requests; return whether the connection is still open."""
        try:
            caller.send(self._reply(caller, caller.receive()))
            while caller.has_more:
                caller.send(self._reply(caller, caller.receive()))
        except OSError, msgspec.MsgspecError, FrameError:
            return False
        return True

    def _reply(self, caller: wire.Channel[wire.Request], request: wire.Request) -> wire.Answer:
        try:
            if isinstance(request, wire.Hello):
                self._accept_hello(caller, request)
                return wire.HelloResponse(self._public)
            if caller is not self._host:
                raise SignerRefusedError("the first request must be `Hello`")
            return self._dispatch(request)
        except SignerRefusedError as refusal:
            _log.warning("refused", reason=str(refusal))
            return wire.ErrorResponse(str(refusal))

    def _dispatch(self, request: wire.Begin | wire.Advance | wire.Sign) -> wire.Answer:
        match request:
            case wire.Sign(data):
                return wire.SignResponse(self._signer.sign(data))
            case wire.Advance(log):
                self._signer.advance(self._position(log))
                return wire.AdvanceResponse()
            case wire.Begin(log):
                begun = self._signer.begin(self._position(log))
                _log.info("host begins", status=begun.status.value)
                return wire.BeginResponse(begun)

    def _position(self, data: msgspec.Raw) -> Position:
        """Decode a position of the signer's protocol."""
        return msgspec.msgpack.decode(data, type=type(self._signer.position))

    def _accept_hello(self, caller: wire.Channel[wire.Request], hello: wire.Hello) -> None:
        settings = self._settings
        if hello.version != wire.VERSION:
            raise SignerRefusedError(protocol_problem(hello.version, wire.VERSION))
        if (hello.chain, hello.name) != (bytes.fromhex(settings.chain), settings.name):
            raise SignerRefusedError(
                f"this signer signs only for {settings.name}, and only on its own chain"
            )
        if self._host not in (None, caller):
            raise SignerRefusedError("another process uses this signer")
        self._host = caller
