"""Home folders of CometBFT validators: consistent peer entries and private keys."""

import base64
import json
import os
import random
from pathlib import Path

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import decided_by

from gridpact.core.errors import InputError
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.node import SimulatedKeys
from gridpact.node.cometbft import write_homes
from gridpact.node.cometbft.folders import LINK_KEY, NODE, SIGNER, read_settings, write_settings
from gridpact.node.p2p import Mesh
from gridpact.node.signer import show


@pytest.fixture
def homes(tmp_path: Path) -> list[Path]:
    names = [f"validator-{number}" for number in range(3)]
    genesis = decided_by(names, SimulatedKeys(7))
    assert len(genesis_hash(genesis)) == 32
    return write_homes(tmp_path / "net", genesis)


def test_each_validator_pins_the_certificates_of_its_peers(homes: list[Path]) -> None:
    settings = [read_settings(home) for home in homes]
    members = [node_settings.member() for node_settings in settings]
    assert [member.name for member in members] == [home.name for home in homes]
    assert len({member.certificate for member in members}) == 3
    for home, node_settings, own in zip(homes, settings, members, strict=True):
        pinned = [(peer.name, peer.certificate) for peer in node_settings.peers]
        assert pinned == [(member.name, member.certificate) for member in members if member != own]
        Mesh(  # raises when key and certificates do not fit
            own,
            home / LINK_KEY,
            node_settings.peers,
            chain=bytes(32),
            version=1,
            received=lambda *_: None,
            chance=random.Random(1),
        )


@pytest.mark.skipif(os.name == "nt", reason="no modes")
def test_secrets_are_private_and_stored_only_once(homes: list[Path]) -> None:
    for home in homes:
        config = home / "cometbft" / "config"
        for path in (home / LINK_KEY, home / SIGNER / "key-1.json", config / "node_key.json"):
            assert path.stat().st_mode & 0o777 == 0o600
        secret = (home / LINK_KEY).read_bytes().splitlines()[1]
        others = [p for other in homes for p in other.rglob("*") if p.is_file()]
        assert [path for path in others if secret in path.read_bytes()] == [home / LINK_KEY]


def test_only_the_signer_has_the_key_that_the_genesis_names(homes: list[Path]) -> None:
    for number, home in enumerate(homes):
        document = json.loads((home / "cometbft" / "config" / "genesis.json").read_bytes())
        shown = show(home / SIGNER)
        public = base64.b64decode(document["validators"][number]["pub_key"]["value"])
        assert (shown.public, shown.settings.name) == (public, home.name)
        assert shown.settings.chain_id == document["chain_id"]
        assert not list(home.rglob("priv_validator_key.json"))


@pytest.mark.parametrize("cut", ['"certificate"', '"peers"'])
def test_settings_without_certificates_are_rejected(homes: list[Path], cut: str) -> None:
    path = homes[0] / NODE
    path.write_text(path.read_text().replace(cut, '"other"', 1))
    with pytest.raises(InputError, match="not a valid settings file"):
        read_settings(homes[0])


def test_both_ports_follow_the_listen_address(homes: list[Path]) -> None:
    settings = replace(read_settings(homes[0]), host="werk.example", link_port=7101, node_port=7102)
    write_settings(homes[0], replace(settings, listen_host="::1", listen_port=9000))
    own = read_settings(homes[0]).listening
    assert (own.host, own.port, own.node_port) == ("::1", 9000, 9001)
    assert read_settings(homes[0]).member() == settings.member()
    for wrong in ({"listen_port": 65_535}, {"listen_host": "a..b"}):
        write_settings(homes[0], replace(settings, **wrong))
        with pytest.raises(InputError, match=next(iter(wrong))):
            read_settings(homes[0])
