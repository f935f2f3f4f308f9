"""The signer process: its socket, shutdown, locking and key unlocking."""

import os
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.support.signer_keys import add_key
from tests.support.waiting import HANG_S
from tests.unit.node.signer.rig import (
    CHAIN,
    LITTLE,
    NAME,
    advance,
    begin,
    confirmation,
    make,
    signed,
    vote,
)

from gridpact.consensus.raft.sign_state import RaftPosition
from gridpact.core.errors import InputError
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.runtime.ports import unix_address
from gridpact.node.signer.client import SignerClient
from gridpact.node.signer.errors import SignerGoneError, SignerRefusedError
from gridpact.node.signer.folder import (
    SOCKET,
    allow,
    make_key,
    show,
    use_key,
)
from gridpact.node.signer.keyfile import PASSPHRASE, check_rotation
from gridpact.node.signer.process import SignerProcess
from gridpact.node.signer.replica_signer import Status
from gridpact.node.signer.wire import MESSAGE_MAX, Answer, Channel


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    return make(tmp_path / "signer")


@pytest.fixture
def process(folder: Path) -> Iterator[SignerProcess]:
    process = SignerProcess(folder)
    yield process
    process.stop()


@pytest.fixture
def client(folder: Path, process: SignerProcess) -> Iterator[SignerClient]:
    client = SignerClient(folder, CHAIN, NAME)
    yield client
    client.close()


def test_a_node_signs_through_the_socket(folder: Path, client: SignerClient) -> None:
    assert begin(client, 4, "", 3).status is Status.READY
    data = signed(vote(5), "b")
    assert verify_signature(client.public, data, client.sign(data))
    assert show(folder).position == RaftPosition(4, "", 0, 0)
    advance(client, 5, "b", 0)
    assert show(folder).position == RaftPosition(5, "b", 0, 0)
    with pytest.raises(SignerRefusedError, match="already voted for b"):
        client.sign(signed(vote(5), "c"))
    with pytest.raises(SignerRefusedError, match="term 4 after term 5"):
        advance(client, 4, "", 0)
    assert show(folder).position == RaftPosition(5, "b", 0, 0)
    assert len(client.sign(signed(confirmation(5, 3)))) == 64


def test_the_socket_is_private(folder: Path, client: SignerClient) -> None:
    assert (folder / SOCKET).stat().st_mode & 0o777 == 0o600
    assert folder.stat().st_mode & 0o777 == 0o700


def test_a_message_as_long_as_a_frame_is_signed(client: SignerClient) -> None:
    begin(client, 4, "", 0)
    with pytest.raises(SignerRefusedError, match="not a message of the consensus protocol"):
        client.sign(signed(vote(5)) + bytes(MESSAGE_MAX - 1000))
    assert len(client.sign(signed(vote(5)))) == 64


def test_one_host_at_a_time(folder: Path, client: SignerClient) -> None:
    with pytest.raises(SignerRefusedError, match="another process uses"):
        SignerClient(folder, CHAIN, NAME)
    begin(client, 4, "", 0)
    client.sign(signed(vote(5), "b"))
    client.close()
    again = SignerClient(folder, CHAIN, NAME)
    with pytest.raises(SignerRefusedError, match="must call `begin`"):
        again.sign(signed(vote(5), "b"))
    begun = begin(again, 4, "", 0)
    assert (begun.status, begun.position.term, begun.position.voted_for) == (Status.READY, 5, "b")
    again.close()


@pytest.mark.parametrize(("chain", "name"), [(bytes(32), NAME), (CHAIN, "b")])
def test_other_chain_or_name_is_rejected(
    folder: Path, process: SignerProcess, chain: bytes, name: str
) -> None:
    with pytest.raises(SignerRefusedError, match="signs only for"):
        SignerClient(folder, chain, name)


def test_hello_comes_first(folder: Path, client: SignerClient) -> None:
    client.close()
    again = SignerClient.__new__(SignerClient)
    again._connection = socket.socket(socket.AF_UNIX)
    with unix_address(folder / SOCKET) as address:
        again._connection.connect(address)
    again._channel = Channel[Answer](again._connection, Answer)
    with pytest.raises(SignerRefusedError, match="must be `Hello`"):
        begin(again, 9, "", 0)
    assert show(folder).position == RaftPosition()
    again.close()


def test_garbage_closes_only_its_connection(folder: Path, process: SignerProcess) -> None:
    for rubbish in (b"\xff\xff\xff\xff", b"\x00\x00\x00\x01\xc1", b"\x00\x00"):
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(HANG_S)
            with unix_address(folder / SOCKET) as address:
                connection.connect(address)
            connection.sendall(rubbish)
            connection.shutdown(socket.SHUT_WR)
            assert connection.recv(1) == b""
    SignerClient(folder, CHAIN, NAME).close()


def test_invalid_position_closes_the_connection(folder: Path, client: SignerClient) -> None:
    with pytest.raises(SignerGoneError, match="the signer is unavailable"):
        begin(client, -1, "", 0)
    assert show(folder).position == RaftPosition()


def test_dead_signer_raises(folder: Path, process: SignerProcess, client: SignerClient) -> None:
    begin(client, 4, "", 0)
    os.kill(process.pid, signal.SIGKILL)
    process.stop()
    with pytest.raises(SignerGoneError, match="no message can be sent without it"):
        client.sign(signed(vote(5)))
    with pytest.raises(SignerGoneError, match="the signer is unavailable"):
        advance(client, 5, "", 0)
    with pytest.raises(SignerGoneError, match="the signer is unavailable"):
        SignerClient(folder, CHAIN, NAME)


def test_advanced_sign_state_survives_a_kill(folder: Path) -> None:
    for term in range(1, 4):
        process = SignerProcess(folder)
        client = SignerClient(folder, CHAIN, NAME)
        assert begin(client, term - 1, "", term - 1).status is Status.READY
        advance(client, term, "", term)
        os.kill(process.pid, signal.SIGKILL)
        process.stop()
        client.close()
        assert show(folder).position == RaftPosition(term, "", term, term)


def test_two_signers_on_one_folder_are_refused(folder: Path, client: SignerClient) -> None:
    with pytest.raises(SignerGoneError, match="locked by another signer"):
        SignerProcess(folder)
    assert begin(client, 1, "", 0).status is Status.READY


def test_a_restored_host_waits_for_the_operator(folder: Path) -> None:
    process = SignerProcess(folder)
    client = SignerClient(folder, CHAIN, NAME)
    begin(client, 5, "b", 9, 9)
    client.close()
    client = SignerClient(folder, CHAIN, NAME)
    assert begin(client, 4, "", 3).status is Status.BEHIND
    with pytest.raises(SignerRefusedError, match="log is behind"):
        client.sign(signed(vote(9)))
    client.close()
    process.stop()
    before = show(folder).position
    allow(folder)
    process = SignerProcess(folder)
    client = SignerClient(folder, CHAIN, NAME)
    begun = begin(client, 4, "", 3)
    assert (begun.status, begun.position.term, begun.position.voted_for, begun.reach) == (
        Status.CATCHING_UP,
        5,
        "b",
        9,
    )
    assert show(folder).position == before
    client.close()
    process.stop()


def test_it_ends_with_its_parent(folder: Path) -> None:
    """The pipe closes however the parent ends."""
    process = SignerProcess(folder)
    # sent to the whole process group, but the node must exit first
    os.kill(process.pid, signal.SIGTERM)
    client = SignerClient(folder, CHAIN, NAME)
    begin(client, 1, "", 0)
    pipe = process._process.stdin
    assert pipe is not None
    pipe.close()
    assert process._process.wait(HANG_S) == 0
    assert not (folder / SOCKET).exists()
    process.stop()
    client.close()


def test_it_runs_until_sigterm(folder: Path) -> None:
    command = [sys.executable, "-m", "gridpact.node.signer", str(folder)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == b"ready\n"
        SignerClient(folder, CHAIN, NAME).close()
        process.send_signal(signal.SIGTERM)
        assert process.wait(HANG_S) == 0
    assert not (folder / SOCKET).exists()


def test_a_sealed_key_is_unlocked_by_file_or_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv(PASSPHRASE, raising=False)
    folder = tmp_path / "signer"
    public = make_key(
        folder, kind="raft", chain=CHAIN, name=NAME, passphrase=b"Sesame-7", effort=LITTLE
    )
    with pytest.raises(SignerGoneError, match=f"set {PASSPHRASE}"):
        SignerProcess(folder)
    write_atomically(tmp_path / "passphrase", b"Sesame-7\n", OWNER_ONLY)
    SignerProcess(folder, passphrase_file=tmp_path / "passphrase").stop()
    monkeypatch.setenv(PASSPHRASE, "Sesame-7")
    process = SignerProcess(folder)
    client = SignerClient(folder, CHAIN, NAME)
    assert client.public == public == show(folder).public
    client.close()
    process.stop()
    assert b"Sesame-7" not in (folder / "signer.log").read_bytes()


def test_rotated_key_is_activated(folder: Path) -> None:
    known = show(folder).public
    rotation = add_key(folder, None)
    assert check_rotation(rotation, chain=CHAIN, name=NAME, known=known)
    assert show(folder).public == known
    with pytest.raises(InputError, match="key-3"):
        use_key(folder, 3)
    assert show(folder).public == known
    assert use_key(folder, rotation.number) == rotation.new_public == show(folder).public
    process = SignerProcess(folder)
    client = SignerClient(folder, CHAIN, NAME)
    assert client.public == rotation.new_public
    client.close()
    process.stop()


def test_a_killed_signer_leaves_its_socket_in_its_own_folder(
    tmp_path: Path, short_folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Also where the folder's path is longer than the address of a socket may be."""
    folder, shared = make(tmp_path / ("long" * 30)), short_folder
    monkeypatch.setattr(tempfile, "tempdir", str(shared))
    monkeypatch.setenv("TMPDIR", str(shared))
    process = SignerProcess(folder)
    client = SignerClient(folder, CHAIN, NAME)
    assert begin(client, 1, "", 0).status is Status.READY
    client.close()
    os.kill(process.pid, signal.SIGKILL)
    process.stop()
    assert (folder / SOCKET).is_socket()
    assert list(shared.iterdir()) == []


def test_non_empty_folder_is_rejected(folder: Path) -> None:
    before = sorted(folder.iterdir())
    with pytest.raises(InputError, match="is not empty"):
        make(folder)
    assert sorted(folder.iterdir()) == before


def test_a_folder_without_a_signer_is_named(tmp_path: Path) -> None:
    with pytest.raises(SignerGoneError, match="no signer: it is in no backup"):
        SignerProcess(tmp_path / "signer")
