"""The rule by which commands, pages and programs stop waiting for a node that cannot commit.

A wait has no time limit of its own, because a large job may be slow. It ends when the node has
been in one `Outage` for too long without a new block. A node's own duties never stop waiting.
"""

import asyncio
import shlex
import time
from collections.abc import Coroutine, Sequence
from enum import Enum, auto
from pathlib import Path
from typing import Any, NamedTuple

from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.text.translation import Message, join_messages
from gridpact.node.rpc.messages import NodeState
from gridpact.node.rpc.node_state import request_node_state
from gridpact.node.rpc.server import is_listening, rpc_socket_path

QUORUM_S = 15.0
"""Time for which a quorum may be missing; enough for peers to restart and to connect again."""
STOPPED_S = 20.0
"""Time for which a node may be starting."""
STALLED_S = 180.0
"""Time for which a running node may take to commit one block."""
FORGOTTEN_S = 30.0
"""Time after which an outage that nobody has observed is timed anew, because it may have ended."""
FIRST_POLL_S, POLL_S = 0.1, 1.0

OUTAGE_CODES = ("node_stopped", "no_quorum", "network_stalled", "commit_pending", "ledger_changed")
"""The codes of `NodeDownError`. After `commit_pending`, transactions may still be committed."""


class Outage(Enum):
    """The reason why a node commits no block."""

    STOPPED = auto()
    NO_QUORUM = auto()
    STALLED = auto()
    """No reason is known. The node may be busy with a large block."""


class NodeDownError(InputError):
    """A node cannot commit a change now. Its messages are fit for any reader of a page."""

    def add_problem(self, problem: Problem) -> None:
        """Add what a caller knows about the effect of the whole request."""
        self.problems += (problem,)
        self.args = (f"{self}\n{problem}",)


class CommitPendingError(NodeDownError, StoreError):
    """A node has been sent transactions, which it may still commit."""


class _Observation(NamedTuple):
    outage: Outage
    height: int
    since_s: float
    last_s: float


_observations: dict[Path, _Observation] = {}
"""The current outage of each node. All waits of a process share it, so that a command's steps,
or the requests that queue in a server, wait for one outage together and not one after the other."""


def note_state(home: Path, state: NodeState | Outage, now_s: float) -> Outage | None:
    """Record a node's state, or why it has none; return an outage that has lasted too long."""
    if isinstance(state, Outage):
        outage, height = state, 0
    elif state.has_quorum and state.is_well and not state.stalled_s:
        _observations.pop(home, None)
        return None
    else:
        outage, height = Outage.STALLED if state.has_quorum else Outage.NO_QUORUM, state.height
    since_s, earlier = now_s, _observations.get(home)
    if earlier and earlier[:2] == (outage, height) and now_s - earlier.last_s < FORGOTTEN_S:
        since_s = earlier.since_s
    _observations[home] = _Observation(outage, height, since_s, now_s)
    limits_s = {Outage.STOPPED: STOPPED_S, Outage.NO_QUORUM: QUORUM_S, Outage.STALLED: STALLED_S}
    return outage if now_s - since_s >= limits_s[outage] else None


def find_outage(home: Path) -> Outage | None:
    """Ask a folder's node for its state, and return an outage that has lasted too long."""
    state: NodeState | Outage | None = request_node_state(home)
    if state is None:
        state = Outage.STALLED if is_listening(rpc_socket_path(home)) else Outage.STOPPED
    return note_state(home, state, time.monotonic())


async def await_node[Result](
    home: Path,
    request: Coroutine[Any, Any, Result],
    *,
    submits: bool = False,
    others: Sequence[Path] = (),
) -> Result:
    """Await a request to a folder's node, unless an outage lasts too long.

    Args:
        submits: whether the request submits transactions.
        others: the folders of nodes to which the request fails over; all must have an outage.
    Raises:
        NodeDownError: the request was given up; a `CommitPendingError` if it submits.
    """
    task, delay_s = asyncio.create_task(request), FIRST_POLL_S
    try:
        while not (await asyncio.wait({task}, timeout=delay_s))[0]:
            polls = (asyncio.to_thread(find_outage, folder) for folder in (home, *others))
            outage, *rest = await asyncio.gather(*polls)
            if outage and all(rest) and not task.done():
                raise explain_outage(home, outage, is_sent=submits)
            delay_s = min(2 * delay_s, POLL_S)
        return task.result()
    finally:
        task.cancel()


def explain_outage(home: Path, outage: Outage, *, is_sent: bool) -> NodeDownError:
    """Return the error that names an outage, and says whether a change may still take effect."""
    command = "validator doctor"
    if outage is Outage.STOPPED:
        code, cause = "node_stopped", Message("The node of this ledger does not answer.")
        command = "node"
    elif outage is Outage.NO_QUORUM:
        code, cause = "no_quorum", Message("Too few validators are reachable to commit a block.")
    else:
        code, cause = "network_stalled", Message("The ledger has stopped committing blocks.")
    if is_sent:
        effect = Message(
            "The change was sent, and may still take effect. Once the ledger runs again, check "
            "the result, and repeat the request if anything is missing."
        )
    else:
        effect = Message("The change was not sent to the ledger. Repeat it once that runs again.")
    advice = Message("Run `{command}`.", command=f"gridpact {command} {shlex.quote(str(home))}")
    text = join_messages(" ", cause, effect, advice).in_browser(join_messages(" ", cause, effect))
    if is_sent:
        return CommitPendingError([Problem("", text, "commit_pending")])
    return NodeDownError([Problem("", text, code)])
