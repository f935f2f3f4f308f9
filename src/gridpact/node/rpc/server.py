"""Server of a node's local RPC API."""

import asyncio
import contextlib
import errno
import socket
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, cast

from gridpact.core.codec import encode
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.log import get_logger
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.node.engine.embedded import EmbeddedEngine
from gridpact.node.engine.port import EnginePort
from gridpact.node.privacy.erasure import Forgotten, remove_closed_from
from gridpact.node.rpc import messages as api
from gridpact.node.rpc.messages import NodeStatus
from gridpact.node.runtime.frames import FrameError
from gridpact.node.runtime.ports import OwnerServer, unix_address

if TYPE_CHECKING:
    from gridpact.node.engine.local import LocalEngine

REQUESTS_MAX = 1024
"""Maximum concurrent requests per client; further requests wait."""
UNSENT_BYTES_MAX = 4 * 2**20
"""Responses to a client are held back while its send buffer exceeds this size."""

_log = get_logger(__name__)


def rpc_socket_path(home: Path) -> Path:
    """Return the path of the RPC socket in a validator's home folder."""
    return home.resolve() / "door.sock"


def is_listening(path: Path) -> bool:
    """Return whether a node accepts connections on its socket; a killed one leaves the file."""
    if not path.exists():
        return False
    with socket.socket(socket.AF_UNIX) as probe, unix_address(path) as address:
        probe.setblocking(False)  # Connecting to a frozen node blocks once its backlog is full.
        return probe.connect_ex(address) in (0, errno.EAGAIN)


def build_status(engine: LocalEngine, name: str, number: int) -> NodeStatus:
    """Return a node's status as the response to the request with this id."""
    application, leadership = engine.application, engine.leadership
    return NodeStatus(
        number,
        name,
        engine.ledger.engine,
        application.genesis_hash,
        application.height,
        application.last_hash,
        application.state_map.root,
        leadership.leader,
        leadership.term,
        engine.waiting,
    )


class LocalApi(OwnerServer):
    """Serves an engine to programs on this machine."""

    def __init__(
        self,
        engine: EnginePort,
        status: Callable[[int], NodeStatus],
        waited_for: Callable[[str, int], Sequence[str]] = lambda _market, _round: (),
        health: Callable[[], tuple[bool, Sequence[str]]] = lambda: (True, ()),
        state: Callable[[int], api.NodeState] = api.NodeState,
    ) -> None:
        """Prepare the server, which listens only after `start`.

        Args:
            status: builds the status response for a request id.
            waited_for: answers `AcknowledgersRequest`, given the market and the round.
            health: returns whether the node can commit, and the names of its connected peers.
            state: answers `Monitoring`, given the request id.
        """
        super().__init__()
        self._engine, self._status, self._waited_for = engine, status, waited_for
        self._health, self._state = health, state

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._clients.add(writer)
        slots = asyncio.Semaphore(REQUESTS_MAX)
        try:
            with contextlib.suppress(OSError, asyncio.IncompleteReadError):
                while True:
                    request = await api.read(reader, api.REQUESTS)
                    await slots.acquire()
                    task = self._begin(self._answer_one(request, writer, slots))
                    # Submissions are served in sequence, to preserve nonce order.
                    if isinstance(request, api.Submit):
                        await asyncio.wait({task})
        except FrameError as error:
            _log.warning("client dismissed", reason=str(error))
        finally:
            self._clients.discard(writer)
            writer.close()

    async def _answer_one(
        self, request: api.Request, writer: asyncio.StreamWriter, slots: asyncio.Semaphore
    ) -> None:
        try:
            while writer.transport.get_write_buffer_size() > UNSENT_BYTES_MAX:
                await writer.drain()
            writer.write(_encode_answer(await self._answer(request)))
        except OSError:
            pass  # the client has disconnected and will retry
        finally:
            slots.release()

    async def _answer(self, request: api.Request) -> api.Answer:
        number = request.number
        try:
            match request:
                case api.Submit(items=items):
                    verdicts = [int(await self._engine.submit(*item)) for item in items]
                    return api.Verdicts(number, verdicts)
                case api.Receipts(ids=ids):
                    outcomes = await self._engine.receipts(ids)
                    return api.Outcomes(
                        number,
                        [
                            (
                                int(outcome.verdict),
                                outcome.postings_hash if isinstance(outcome, Receipt) else None,
                            )
                            for outcome in outcomes
                        ],
                    )
                case api.Values() | api.LocalValues():
                    return await self._read_values(request)
                case api.Query(key=key):
                    return await self._prove(number, key)
                case api.NextBlock(height=height):
                    await cast("LocalEngine", self._engine).wait_for_block(height)
                    return self._status(number)
                case api.Status():
                    return self._status(number)
                case api.Peers():
                    own, (is_well, connected) = self._status(number), self._health()
                    return api.PeerStatus(number, own.name, own.leader, is_well, [*connected])
                case api.Monitoring():
                    return self._state(number)
                case api.AcknowledgersRequest(market=market, round=round_number):
                    own, names = self._status(number), self._waited_for(market, round_number)
                    return api.Acknowledgements(number, own.name, own.height, [*names])
                case api.Erase(participant=participant):
                    return api.Erasure(number, self._erase(participant))
        except InputError as error:
            problem = error.problems[0]
            return api.Failure(number, problem.where, problem.message)
        except GridpactError as error:
            return api.Failure(number, "", str(error))
        except Exception as error:  # noqa: BLE001 - even after a bug, the client gets a response
            _log.exception("request failed")
            return api.Failure(number, "", f"{type(error).__name__}: {error}")

    def _erase(self, participant: str) -> Forgotten:
        if not isinstance(self._engine, EmbeddedEngine):  # a validator's log would keep the data
            raise InputError([Problem(participant, "stop the validator before an erasure")])
        return remove_closed_from(self._engine.ledger, participant)

    async def _read_values(self, request: api.Values | api.LocalValues) -> api.StateValues:
        if isinstance(request, api.LocalValues):
            values = await cast("LocalEngine", self._engine).read_local_values(request.keys)
        else:
            values = await self._engine.values(request.keys)
        return api.StateValues(request.number, [None if v is None else encode(v) for v in values])

    async def _prove(self, number: int, key: str) -> api.StateProof:
        result = await self._engine.query(key)
        entry = None
        if result.entry is not None:
            entry = (result.entry.salt, result.entry.encoded)
        return api.StateProof(number, encode(result.record), entry, encode(result.proof))


def _encode_answer(answer: api.Answer) -> bytes:
    try:
        return api.encode_frame(answer)
    except FrameError as error:
        return api.encode_frame(
            api.Failure(answer.number, "", f"{error}: request less data at a time")
        )
