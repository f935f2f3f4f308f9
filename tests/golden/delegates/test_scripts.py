"""Golden scripts of delegate protocols: commands, each followed by the messages it causes.

Lines that start with `> ` are commands, and those with `#` are comments. The run writes all other
lines, with the milliseconds since its start; a message takes one. `--update-golden` rewrites them;
review the diff. Commands:

    group dpos abcd       one replica per letter; a repeated letter equivocates
    propose a x           a client submits x to a
    blocks a 6            commit this many blocks without recording them
    overdue               all replicas report overdue transactions
    wait 50               run for this many milliseconds
    part ab 500           partition these replicas from the others for this long
    crash a, start a
"""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import msgspec
import pytest
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.unit.consensus.pbft_world import Answers, connect_hosts, world_of

from gridpact.consensus.dpos.agents.protocol import AGENTS
from gridpact.consensus.dpos.plain import PlainMessage, PlainReplica
from gridpact.consensus.frames import Frame, Framing
from gridpact.consensus.state_machine import Decide, Overdue, Propose
from gridpact.lab.simulator.faults import Action, arrange
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.paper_protocols import PAPERS
from gridpact.lab.simulator.world import World

SCRIPTS = sorted(Path(__file__).parent.glob("*.txt"))
PATIENCE_MS = 40
"""Slot timeout of classic DPoS."""
LIKE_PBFT: dict[str, Any] = {"score-dpos-paper": PAPERS["score-dpos"], "ea-dpos": AGENTS}


def plain_replica(host: Host, names: str) -> PlainReplica:
    framing = Framing[Any](CHAIN, host.name, PlainMessage, KeyedHash(host.name), KeyedHash())
    return PlainReplica(host.name, names, host.disk.records, PATIENCE_MS, framing)


def words(value: object) -> str:
    """Describe a message, omitting hashes and signatures."""
    if isinstance(value, msgspec.Struct):
        texts = [(name, words(getattr(value, name))) for name in value.__struct_fields__]
        parts = ", ".join(f"{name} {text}" for name, text in texts if text)
        return f"{type(value).__name__} {parts}".rstrip()
    if isinstance(value, bytes):
        return f'"{value.decode()}"' if value.isascii() and any(value) else ""
    if isinstance(value, list | tuple):
        texts = list(filter(None, map(words, value)))
        if len(texts) > 3 and isinstance(value[0], tuple | list):
            texts = [texts[0], f"{len(texts) - 2} more", texts[-1]]
        return "; ".join(texts)
    return str(value)


class Script(Answers):
    """Runs commands on one group and records its messages and commits."""

    world: World
    grammar: object

    def __init__(self) -> None:
        super().__init__()
        self.said: dict[tuple[int, str, str], str] = {}
        """Receivers, keyed by time, sender and message text."""

    def run(self, text: str) -> str:
        """Return the script with each command's output inserted after it."""
        lines: list[str] = []
        for line in text.splitlines():
            if line.startswith("> "):
                self.said.clear()
                name, *arguments = line[2:].split()
                getattr(self, name)(*arguments)
                lines.append(line)
                lines += [
                    f"{at_ms:5} {sender}{'->' if to else ''}{to}  {said}"
                    for (at_ms, sender, said), to in self.said.items()
                ]
            elif not line or line.startswith("#"):
                lines.append(line)
        return "\n".join(lines) + "\n"

    def group(self, kind: str, names: str) -> None:
        if kind in LIKE_PBFT:
            protocol = LIKE_PBFT[kind]
            self.grammar = protocol.promises.grammar
            self.world, _ = world_of(names, protocol=protocol)
        else:
            self.grammar = PlainMessage
            self.world = connect_hosts(names, lambda host, _: plain_replica(host, names), 1)
            for host in self.world.hosts:
                self.world.start(host)
        self.world.clients, self.world.sent, self.world.checker = self, self.record_send, None

    def propose(self, name: str, payload: str) -> None:
        self.world.step(self.host(name), Propose(1, payload.encode()))

    def blocks(self, name: str, count: str) -> None:
        for number in range(int(count)):
            self.propose(name, f"block {number}")
            self.wait("100")
        self.said.clear()

    def overdue(self) -> None:
        for host in list(self.world.up()):
            self.world.step(host, Overdue())

    def wait(self, for_ms: str) -> None:
        self.world.run(self.world.now_us + 1000 * int(for_ms))

    def part(self, names: str, for_ms: str) -> None:
        now_us = self.world.now_us
        mask = sum(1 << host.index for host in self.world.hosts if host.name in names)
        arrange(self.world, [Action(now_us, now_us + 1000 * int(for_ms), "partition", (mask,))])
        self.world.run(now_us)

    def crash(self, name: str) -> None:
        self.world.crash(self.host(name))

    def start(self, name: str) -> None:
        self.world.start(self.host(name))

    def host(self, name: str) -> Host:
        return self.world.by_name[name][0]

    def record_send(self, at_us: int, sender: str, receiver: str, data: bytes) -> None:
        body = msgspec.msgpack.decode(data, type=Frame).body
        said = words(msgspec.msgpack.decode(body, type=self.grammar))
        key = (at_us // 1000, sender, said)
        self.said[key] = self.said.get(key, "") + receiver

    def on_decide(self, host: Host, effect: Decide) -> None:
        said = f'decides {effect.height} "{effect.payload.decode()}"'
        self.said[self.world.now_us // 1000, host.name, said] = ""


@pytest.mark.parametrize("script", SCRIPTS, ids=[path.stem for path in SCRIPTS])
def test_script_matches_the_golden_file(script: Path, golden: Callable[[str, str], None]) -> None:
    golden(script.name, Script().run(script.read_text(encoding="utf-8")))
