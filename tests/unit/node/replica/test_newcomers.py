"""Joining validators: consistent home folders and rejection of duplicate identities."""

import asyncio
from collections.abc import Callable
from pathlib import Path

import msgspec
import pytest
from tests.support.ledger_harness import genesis_with

from gridpact.core.errors import InputError
from gridpact.core.files import write_atomically
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node import SimulatedKeys
from gridpact.node.membership.layout import GENESIS
from gridpact.node.membership.settings import NODE, ReplicaMember, read_settings
from gridpact.node.replica import newcomers
from gridpact.node.replica.folders import trusted_by, write_homes
from gridpact.node.replica.newcomers import (
    admit,
    make_founder,
    make_newcomer,
    read_member,
    watch_members,
    write_member,
)

PORT = 7105


@pytest.fixture
def genesis() -> Genesis:
    return msgspec.structs.replace(genesis_with(SimulatedKeys(7)), app_version=5)


@pytest.fixture
def homes(tmp_path: Path, genesis: Genesis) -> list[Path]:
    return write_homes(tmp_path / "net", genesis, engine="pbft")


@pytest.fixture
def member(tmp_path: Path, homes: list[Path]) -> ReplicaMember:
    return make_newcomer(tmp_path / "new", homes[0], "val-9", "localhost", PORT)


def test_newcomer_and_existing_validators_list_each_other(
    tmp_path: Path, homes: list[Path], member: ReplicaMember
) -> None:
    write_member(tmp_path / "word.json", member)
    assert read_member(tmp_path / "word.json") == member
    own = read_settings(tmp_path / "new")
    for home in homes:
        admit(home, member)
        assert read_settings(home).members == own.members
    assert (own.own, own.engine) == (member, "pbft")
    assert trusted_by(tmp_path / "new").chain == trusted_by(homes[0]).chain


@pytest.mark.parametrize(
    ("change", "words"),
    [
        (lambda _: {"name": "val-1"}, "val-1 has the same name as the newcomer 'val-1'; the"),
        (lambda held: {"host": held.host, "port": held.port}, "the same address"),
        (lambda held: {"certificate": held.certificate}, "the same certificate"),
        (lambda held: {"public_key": held.public_key}, "the same public_key"),
        (lambda _: {"port": 0}, "port 0 is not in 1..65535"),
        (lambda _: {"host": "a\0b"}, "not a host name or address"),
        (lambda _: {"public_key": "12"}, "not 64 hexadecimal digits"),
    ],
)
def test_duplicate_or_invalid_newcomer_is_rejected(
    homes: list[Path],
    member: ReplicaMember,
    change: Callable[[ReplicaMember], dict[str, object]],
    words: str,
) -> None:
    before = (homes[1] / NODE).read_bytes()
    held = read_settings(homes[1]).members[0]
    with pytest.raises(InputError, match=words):
        admit(homes[1], msgspec.structs.replace(member, **change(held)))
    assert (homes[1] / NODE).read_bytes() == before


def test_engine_without_membership_changes_is_rejected(tmp_path: Path, genesis: Genesis) -> None:
    (home, *_) = write_homes(tmp_path / "raft", genesis, engine="raft")
    with pytest.raises(
        InputError, match=r"raft cannot add validators .* sdbft, pbft, improved-pbft"
    ):
        make_newcomer(tmp_path / "new", home, "val-9", "localhost", PORT)
    assert not (tmp_path / "new").exists()


@pytest.mark.parametrize("data", [b"", b"{}", b'{"name": "x"}', b"\xff"])
def test_invalid_member_file_is_rejected(tmp_path: Path, data: bytes) -> None:
    (tmp_path / "word.json").write_bytes(data)
    with pytest.raises(InputError, match=r"not a newcomer's file: .*gridpact validator join"):
        read_member(tmp_path / "word.json")


def test_members_added_to_the_settings_are_connected_once(
    homes: list[Path], member: ReplicaMember, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(newcomers, "POLL_S", 0)
    met: list[ReplicaMember] = []

    home = homes[0]
    good = (home / NODE).read_bytes()

    async def turns() -> None:
        for _ in range(5):
            await asyncio.sleep(0)

    async def watch() -> None:
        watching = asyncio.create_task(watch_members(home, read_settings(home), met.append))
        await turns()
        write_atomically(home / NODE, b"{")  # as an editor may leave it for a moment
        await turns()
        write_atomically(home / NODE, good)
        admit(home, member)
        while not met:
            await turns()
        await turns()
        watching.cancel()

    asyncio.run(watch())
    assert met == [member]


def test_admitting_a_known_member_changes_nothing(homes: list[Path], member: ReplicaMember) -> None:
    admit(homes[0], member)
    before = read_settings(homes[0])
    admit(homes[0], member)
    assert read_settings(homes[0]) == before


@pytest.mark.parametrize(
    ("engine", "name", "words"),
    [
        ("cometbft", "val-1", "'cometbft' is not one of: raft"),
        ("raft", "val-9", "'val-9' is not one of the validators of .*: val-1, val-2, val-3"),
    ],
)
def test_founders_are_those_of_the_genesis_file(
    tmp_path: Path, homes: list[Path], engine: str, name: str, words: str
) -> None:
    with pytest.raises(InputError, match=words):
        make_founder(tmp_path / "own", homes[0] / GENESIS, engine, name, "localhost", PORT)
    assert not (tmp_path / "own").exists()
