"""A blocking request for a validator's state, for programs that monitor it."""

from __future__ import annotations

import socket
from pathlib import Path

from gridpact.node.rpc import messages as api
from gridpact.node.rpc.server import rpc_socket_path
from gridpact.node.runtime.frames import FrameReader
from gridpact.node.runtime.ports import unix_address

TIMEOUT_S = 5.0


def request_node_state(home: Path) -> api.NodeState | None:
    """Return the state of a folder's validator, or None if it is stopped or hangs."""
    # A node of an earlier release hangs up on `Monitoring`, but tells whether it is well.
    for request in (api.Monitoring(0), api.Peers(0)):
        try:
            answer = _ask(rpc_socket_path(home), request)
        except ConnectionResetError:
            continue
        except OSError:
            return None
        if isinstance(answer, api.NodeState):
            return answer
        if isinstance(answer, api.PeerStatus):
            return api.NodeState(0, answer.is_well)
    return None


def _ask(path: Path, request: api.Request) -> api.Answer:
    with socket.socket(socket.AF_UNIX) as connection, unix_address(path) as address:
        connection.settimeout(TIMEOUT_S)
        connection.connect(address)
        connection.sendall(api.encode_frame(request))
        return api.ANSWERS.decode(FrameReader(api.MESSAGE_BYTES_MAX).wait(connection.recv))
