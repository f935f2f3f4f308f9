"""A blocking request for a validator's state, for programs that monitor it."""

import socket
from pathlib import Path

from gridpact.node.rpc import messages as api
from gridpact.node.rpc.server import rpc_socket_path
from gridpact.node.runtime.frames import FrameReader
from gridpact.node.runtime.ports import unix_address

TIMEOUT_S = 5.0


def request_node_state(home: Path) -> api.NodeState | None:
    """Return the state of a folder's validator, or None if it is stopped or hangs."""
    try:
        with (
            socket.socket(socket.AF_UNIX) as connection,
            unix_address(rpc_socket_path(home)) as address,
        ):
            connection.settimeout(TIMEOUT_S)
            connection.connect(address)
            connection.sendall(api.encode_frame(api.Monitoring(0)))
            answer = api.ANSWERS.decode(FrameReader(api.MESSAGE_BYTES_MAX).wait(connection.recv))
    except OSError:
        return None
    return answer if isinstance(answer, api.NodeState) else None
