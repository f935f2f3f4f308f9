"""The guard in a node: what it stores and reports, and to whom it speaks."""

import asyncio
from pathlib import Path
from typing import Any, cast

from tests.unit.node.guard.test_guard import BLUE, CHAIN, KEYS, vote

from gridpact.consensus.pbft.protocol import PBFT
from gridpact.lab.simulator.rollbacks.validator import FixedValidators
from gridpact.node.guard.messages import Accuse, Ask, Share, decode_message, encode_message
from gridpact.node.guard.readers import PbftReader
from gridpact.node.guard.report import read_report
from gridpact.node.guard.service import GuardService


class Node(FixedValidators):
    """The validator a under rules 6, which also stands in for its mesh and its roster."""

    def __init__(self, folder: Path) -> None:
        super().__init__("a", "pbft", dict.fromkeys("abcd", 1), KEYS)
        self.keys = {name: KEYS.public_key(name) for name in "abcd"}
        self.get_key = self.keys.get
        self.sent: list[tuple[str, type]] = []
        self.mesh = cast(Any, self)
        reader = PbftReader(CHAIN, PBFT.promises)
        record = reader.list_record(PBFT.promises.none)
        self.service = GuardService("a", folder, reader, self.mesh, record, must_ask=False)
        self.service.start(self.mesh)

    def send(self, peer: str, _channel: int, data: bytes) -> None:
        self.sent.append((peer, type(decode_message(data))))


def test_each_new_connection_is_asked_also_under_old_rules(tmp_path: Path) -> None:
    async def work() -> None:
        node = Node(tmp_path)
        node.sent.clear()  # The mesh drops what is sent before it has connections.
        for peer in "bcc":
            node.mesh.connected(peer)
        assert node.sent == [("b", Ask), ("c", Ask), ("c", Ask)]
        node.service.receive("c", encode_message(Accuse(vote("d", 3), vote("d", 3, BLUE))))
        assert {("b", Accuse), ("c", Accuse)} <= set(node.sent)
        node.service.close()

    asyncio.run(work())


def test_evidence_survives_a_restart_and_is_reported_until_the_key_changes(tmp_path: Path) -> None:
    async def work() -> None:
        node = Node(tmp_path)
        node.service.receive("d", encode_message(Share([vote("d", 3)])))
        node.service.close()
        node = Node(tmp_path)
        node.service.receive("b", encode_message(Share([vote("d", 3, BLUE)])))
        node.service.close()
        node = Node(tmp_path)
        assert [evidence.validator for evidence in node.service.report().evidence] == ["d"]
        node.sent.clear()
        node.mesh.connected("c")
        assert ("c", Accuse) in node.sent, "a peer that was down gets it later"
        node.keys["d"] = b"rotated"
        assert not node.service.report().evidence
        assert len(read_report(tmp_path).evidence) == 1
        node.service.close()

    asyncio.run(work())
