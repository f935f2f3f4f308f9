"""Golden transcripts of the messages, WAL records and commits of PBFT and derived protocols.

`--update-golden` rewrites the files; review the diff before committing it. The docstring of each
scenario is the title of its golden file.
"""

from collections.abc import Callable, Iterator
from itertools import groupby
from typing import Any, NamedTuple

import msgspec
import pytest
from tests.unit.consensus.pbft_world import SECOND_US, world_of

from gridpact.consensus.dpos.agents.protocol import AGENTS
from gridpact.consensus.dpos.hardened.protocol import SCORE
from gridpact.consensus.dpos.hardened.replica import TURN_BLOCKS
from gridpact.consensus.frames import Frame
from gridpact.consensus.pbft.improved.protocol import IMPROVED
from gridpact.consensus.pbft.protocol import PBFT, PbftProtocol
from gridpact.consensus.pbft.reconfiguration import read_change
from gridpact.consensus.pbft.records import open_record
from gridpact.consensus.pbft.views import epoch_of, replaced_in, turn_of
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.state_machine import Decide, Overdue, Persist, Propose, Reconfigure
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.world import World

HIDDEN = frozenset(
    ("data", "digest", "subject", "signature", "signatures", "holder", "receiver", "seed")
)
"""Fields that are omitted from transcripts because they are unreadable."""


class TranscriptLine(NamedTuple):
    at_us: int
    who: str
    to: str
    what: str


class Transcript:
    """Wraps the invariant checker and records every message, write and commit as text."""

    def __init__(self, world: World, protocol: PbftProtocol) -> None:
        self.said: list[TranscriptLine] = []
        self._world = world
        self._read = msgspec.msgpack.Decoder(protocol.promises.grammar).decode
        world.sent = self._record_send
        world.clients = None
        self._checker, world.checker = world.checker, self

    def __getattr__(self, name: str) -> Any:
        return getattr(self._checker, name)

    def _record_send(self, at_us: int, sender: str, peer: str, data: bytes) -> None:
        message = self._read(msgspec.msgpack.decode(data, type=Frame).body)
        self.said.append(TranscriptLine(at_us, sender, peer, describe(message)))

    def on_write(self, host: Host, persist: Persist) -> None:
        for data in persist.records:
            self._note(host, f"writes {describe(open_record(data))}")

    def on_decide(self, host: Host, effect: Decide) -> None:
        self._note(host, f"decides {effect.payload.decode()}")
        self._checker.on_decide(host, effect)

    def _note(self, host: Host, what: str) -> None:
        self.said.append(TranscriptLine(self._world.now_us, host.name, "", what))

    def lines(self) -> Iterator[str]:
        """Yield the transcript, merging a broadcast into one line."""
        for (at_us, who, what), group in groupby(self.said, lambda s: (s.at_us, s.who, s.what)):
            peers = "".join(said.to for said in group)
            yield f"{at_us / 1000:9.1f} ms  {who}{'>' if peers else ''}{peers:5} {what}"


def describe(message: Any) -> str:
    """Describe a message or record in one line."""
    words = [type(message).__name__]
    for field in message.__struct_fields__:
        value = getattr(message, field)
        if field in HIDDEN or value is None or value == []:
            continue
        if field == "view":
            value = ".".join(
                map(str, (epoch_of(value), turn_of(value) % 2**20, replaced_in(value)))
            )
        elif isinstance(value, bytes):
            change = read_change(value)
            value = change.voters if change else value.decode(errors="replace")
        elif hasattr(value, "height"):
            value = f"h{value.height}"
        elif field in ("changes", "presents", "found", "named", "absent"):
            value = "".join(item[0] if isinstance(item, tuple | str) else "." for item in value)
        words.append(f"{field}={value}")
    return " ".join(words)


def a_block(world: World) -> None:
    """The leader has a block."""
    world.step(world.hosts[0], Propose(1, b"one"))
    world.run(world.now_us + SECOND_US)


def a_new_leader(world: World) -> None:
    """The leader dies with a block that all have prepared and nobody has decided."""
    world.step(world.hosts[0], Propose(1, b"one"))
    links = [link for host in world.hosts for link in host.links]
    while not all(host.replica.state.locked for host in world.hosts):
        world.run(world.now_us + 100)
    for link in links:
        link.cut += 1
    world.run(world.now_us + 200_000)
    world.crash(world.hosts[0])
    for link in links:
        link.cut -= 1
    world.run(world.now_us + 30 * SECOND_US)


def other_members(world: World) -> None:
    """Another one is to decide too, and weighs more."""
    world.step(world.hosts[0], Reconfigure(1, (("a", 1), ("b", 1), ("c", 1), ("d", 1), ("e", 2))))
    world.run(world.now_us + SECOND_US)
    a_block(world)


def a_turn(world: World) -> None:
    """Two checkpoints pass; one validator is away."""
    world.compact_every = 1
    world.crash(world.hosts[4])
    for number in range(2):
        world.step(world.hosts[0], Propose(1, b"block %d" % number))
        world.run(world.now_us + SECOND_US)


def a_lost_turn(world: World) -> None:
    """The proposer dies before its last block; the next one in the queue hands on."""
    for number in range(TURN_BLOCKS - 2):
        world.step(world.hosts[0], Propose(1, b"block %d" % number))
        world.run(world.now_us + SECOND_US)
    world.crash(world.hosts[0])
    world.checker.said.clear()
    world.step(world.hosts[1], Overdue())
    world.run(world.now_us + 5 * SECOND_US)
    world.step(world.hosts[1], Propose(1, b"the last"))
    world.run(world.now_us + SECOND_US)


def an_election(world: World) -> None:
    """Four have had their turn, one was away; agents elect the fifth validator in its place."""
    assert isinstance(world.checker, Transcript)
    world.crash(world.hosts[3])
    while world.hosts[0].replica.state.members.names == tuple("abcd"):
        leader = world.leader()
        if leader is None:
            world.step(world.hosts[0], Overdue())
        else:
            world.checker.said.clear()
            world.step(leader, Propose(1, b"block %d" % world.now_us))
        world.run(world.now_us + SECOND_US)


@pytest.mark.parametrize(
    ("protocol", "names", "play"),
    [
        (PBFT, "abcd", a_block),
        (PBFT, "abcd", a_new_leader),
        (PBFT, "abcde", other_members),
        (HARDENED, "abc", a_block),
        (HARDENED, "abc", a_new_leader),
        (IMPROVED, "abcde", a_turn),
        (SCORE, "abcd", a_lost_turn),
        (AGENTS, "abcde", an_election),
    ],
    ids=lambda value: getattr(value, "name", getattr(value, "__name__", None)),
)
def test_transcript_matches_the_golden_file(
    protocol: PbftProtocol,
    names: str,
    play: Callable[[World], None],
    golden: Callable[[str, str], None],
) -> None:
    first = "abcd" if play is other_members else names
    world, _ = world_of(names, weights=dict.fromkeys(first, 1), protocol=protocol)
    teller = Transcript(world, protocol)
    play(world)
    title = f"{protocol.name}: {play.__doc__}"
    golden(f"{protocol.name}-{play.__name__}.txt", "\n".join([title, *teller.lines(), ""]))
