"""Home folders of Raft validators: their contents, and validation when they are read."""

from collections.abc import Callable
from pathlib import Path

import msgspec
import pytest
from tests.support.ledger_harness import VALIDATORS, decided_by, genesis_with

from gridpact.core.errors import InputError
from gridpact.ledger.rules.genesis import DEFAULT_LIMITS, Genesis, Validator
from gridpact.node import SimulatedKeys
from gridpact.node.devnet import Devnet
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.membership.layout import GENESIS, LEDGER
from gridpact.node.membership.settings import NODE
from gridpact.node.replica import read_settings, write_homes, write_settings
from gridpact.node.replica.folders import read_genesis
from gridpact.node.replica.validator import ReplicaValidator
from gridpact.node.signer.folder import show


@pytest.fixture(scope="module")
def genesis() -> Genesis:
    return genesis_with(SimulatedKeys(7))


@pytest.fixture(scope="module")
def homes(tmp_path_factory: pytest.TempPathFactory, genesis: Genesis) -> list[Path]:
    return write_homes(tmp_path_factory.mktemp("net") / "net", genesis, engine="raft")


def test_each_home_folder_lists_the_other_validators(homes: list[Path], genesis: Genesis) -> None:
    assert [home.name for home in homes] == list(VALIDATORS)
    settings = [read_settings(home) for home in homes]
    for home, node_settings in zip(homes, settings, strict=True):
        assert (node_settings.name, node_settings.engine) == (home.name, "raft")
        assert node_settings.members == settings[0].members
        assert node_settings.own.name == home.name
        assert {peer.name for peer in node_settings.others} == set(VALIDATORS) - {home.name}
        assert read_genesis(home / GENESIS) == genesis
        shown = show(home / "signer")
        assert shown.public.hex() == node_settings.own.public_key
        assert (home / "link.key").stat().st_mode & 0o077 == 0
    assert len({(peer.host, peer.port) for peer in settings[0].members}) == 3
    assert len({peer.public_key for peer in settings[0].members}) == 3


@pytest.mark.parametrize("engine", [EMBEDDED, "", "Raft", "flexible-raft"])
def test_engine_without_replicas_is_rejected(tmp_path: Path, genesis: Genesis, engine: str) -> None:
    with pytest.raises(InputError, match="is not one of: raft, weighted-raft"):
        write_homes(tmp_path / "net", genesis, engine=engine)
    assert not (tmp_path / "net").exists()


def test_a_network_of_an_unknown_engine_is_refused(tmp_path: Path, genesis: Genesis) -> None:
    with pytest.raises(
        InputError,
        match="is not one of: raft, weighted-raft, sdbft, pbft, improved-pbft, score-dpos",
    ):
        Devnet.create(tmp_path / "net", genesis, EMBEDDED)
    assert not (tmp_path / "net").exists()


@pytest.mark.parametrize("make", [write_homes, Devnet.create])
def test_non_empty_folder_is_rejected(
    tmp_path: Path, genesis: Genesis, make: Callable[..., object]
) -> None:
    (tmp_path / "mine").touch()
    with pytest.raises(InputError, match="is not empty"):
        make(tmp_path, genesis, engine="weighted-raft")
    assert [path.name for path in tmp_path.iterdir()] == ["mine"]


@pytest.mark.parametrize("limit", ["envelope_bytes", "payload_bytes"])
def test_limits_beyond_one_log_entry_are_rejected(
    tmp_path: Path, limit: str, homes: list[Path]
) -> None:
    """Such a transaction would block the head of the mempool forever."""
    limits = msgspec.structs.replace(DEFAULT_LIMITS, **{limit: 2**18})
    genesis = genesis_with(SimulatedKeys(7), limits=limits)
    with pytest.raises(InputError, match="a log entry holds at most"):
        write_homes(tmp_path / "net", genesis, engine="raft")
    assert not (tmp_path / "net").exists()


def test_unequal_weights_are_rejected_on_an_unweighted_engine(
    tmp_path: Path, genesis: Genesis
) -> None:
    weights = [Validator(name, 5 if name == "val-1" else 4) for name in VALIDATORS]
    weighted = msgspec.structs.replace(genesis, validators=weights)
    with pytest.raises(InputError, match=r"improved-pbft supports only equal .*equal"):
        write_homes(tmp_path / "net", weighted, engine="improved-pbft")
    assert not (tmp_path / "net").exists()
    assert len(write_homes(tmp_path / "net", weighted, engine="raft")) == 3


def test_configured_weights_are_rejected_when_the_ledger_has_weights(homes: list[Path]) -> None:
    data = msgspec.json.decode((homes[0] / NODE).read_bytes())
    data["changes"] = [{"height": 1, "weights": dict.fromkeys(VALIDATORS, 1)}]
    (homes[0] / NODE).write_bytes(msgspec.json.encode(data))
    with pytest.raises(InputError, match="changes: this chain's ledger gives the voting weights"):
        ReplicaValidator(homes[0])
    assert not (homes[0] / LEDGER).exists()


def test_devnet_lists_its_rpc_sockets(tmp_path: Path, genesis: Genesis) -> None:
    net = Devnet.create(tmp_path / "net", genesis, "weighted-raft")
    assert list(net.homes) == list(VALIDATORS)
    assert len(set(net.sockets)) == 3
    assert net.running == []
    assert net.ledger() == net.ledger("val-1") == tmp_path / "net" / "val-1" / "ledger"
    net.stop()
    net.kill()


Change = Callable[[dict[str, object]], object]


def member(data: dict[str, object], at: int) -> dict[str, object]:
    members = data["members"]
    assert isinstance(members, list)
    entry = members[at]
    assert isinstance(entry, dict)
    return entry


@pytest.mark.parametrize(
    ("change", "words"),
    [
        (lambda data: data.update(engine="embedded"), "engine 'embedded'"),
        (lambda data: data.update(name="val-9"), "name 'val-9'"),
        (lambda data: data.pop("one_way_ms"), "one_way_ms"),
        (lambda data: data.update(one_way_ms="5"), "one_way_ms"),
        (lambda data: data.update(members=[]), "name 'val-1'"),
        (lambda data: member(data, 1).update(name="val-1"), "each name must occur only once"),
        (lambda data: member(data, 1).update(public_key="00" * 31), "64 hexadecimal digits"),
        (lambda data: member(data, 1).update(public_key="x" * 64), "hexadecimal"),
        (lambda data: member(data, 1).update(port="x"), "port"),
        (lambda data: member(data, 1).update(port=0), r"members\[1\].port 0 is not in 1..65535"),
        (
            lambda data: member(data, 1).update(host="a..b"),
            r"members\[1\].host 'a..b' is not a host",
        ),
        (lambda data: member(data, 1).update(adress="a"), r"members\[1\].adress is 'a', but there"),
        (lambda data: data.update(listen_port=2**16), "listen_port 65536 is not in 0..65535"),
        (lambda data: data.update(metrics_host="x" * 64), "metrics_host 'x+' is not a host"),
        (
            lambda data: data.update(one_way_ms=-5),
            "one_way_ms -5 is not in 0..10000; 5 is suitable",
        ),
        (lambda data: data.update(one_way=5), "one_way is 5, but there is no such key.*one_way_ms"),
        (lambda data: member(data, 1).pop("certificate"), "certificate"),
    ],
)
def test_invalid_settings_are_rejected(
    homes: list[Path], tmp_path: Path, change: Change, words: str
) -> None:
    data = msgspec.json.decode((homes[0] / NODE).read_bytes())
    change(data)
    (tmp_path / NODE).write_bytes(msgspec.json.encode(data))
    with pytest.raises(InputError, match=words) as refused:
        read_settings(tmp_path)
    assert refused.value.problems[0].where == str(tmp_path / NODE)


def test_all_invalid_settings_are_reported_together(homes: list[Path], tmp_path: Path) -> None:
    data = msgspec.json.decode((homes[0] / NODE).read_bytes())
    data.update(one_way_ms=-5, metrics_port=-1, extra=None)
    (tmp_path / NODE).write_bytes(msgspec.json.encode(data))
    with pytest.raises(InputError) as refused:
        read_settings(tmp_path)
    assert [problem.message.split()[0] for problem in refused.value.problems] == [
        "extra",
        "one_way_ms",
        "metrics_port",
    ]


def test_a_misspelt_key_is_named_beside_the_one_that_is_missing(
    homes: list[Path], tmp_path: Path
) -> None:
    data = msgspec.json.decode((homes[0] / NODE).read_bytes())
    data["one_way"] = data.pop("one_way_ms")
    member(data, 1)["prot"] = member(data, 1).pop("port")
    (tmp_path / NODE).write_bytes(msgspec.json.encode(data))
    with pytest.raises(InputError) as refused:
        read_settings(tmp_path)
    first, second, third = (problem.message for problem in refused.value.problems)
    assert first.startswith("one_way is 5")
    assert second.startswith("members[1].prot is")
    assert "missing required field" in third


def test_listen_address_defaults_to_the_advertised_one(homes: list[Path]) -> None:
    settings = read_settings(homes[1])
    assert settings.listening == settings.own
    behind_nat = msgspec.structs.replace(settings, listen_host="192.0.2.1")
    listening = behind_nat.listening
    assert (listening.host, listening.port) == ("192.0.2.1", settings.own.port)
    assert behind_nat.own == settings.own


def test_settings_without_listen_addresses_remain_valid(homes: list[Path], tmp_path: Path) -> None:
    data = msgspec.json.decode((homes[1] / NODE).read_bytes())
    del data["listen_host"], data["listen_port"]
    (tmp_path / NODE).write_bytes(msgspec.json.encode(data))
    assert read_settings(tmp_path) == read_settings(homes[1])


@pytest.mark.parametrize("data", [b"", b"{", b"[]", b"\xff\xfe", b"null"])
def test_malformed_settings_file_is_rejected(tmp_path: Path, data: bytes) -> None:
    (tmp_path / NODE).write_bytes(data)
    (tmp_path / GENESIS).write_bytes(data)
    with pytest.raises(InputError, match="not a valid settings file"):
        read_settings(tmp_path)
    with pytest.raises(InputError):
        read_genesis(tmp_path / GENESIS)


def test_a_folder_without_settings_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="not a valid settings file"):
        read_settings(tmp_path)
    with pytest.raises(InputError, match="cannot be read"):
        read_genesis(tmp_path / GENESIS)


def test_one_validator_alone_is_a_network(tmp_path: Path, genesis: Genesis) -> None:
    solo_genesis = msgspec.structs.replace(genesis, validators=[Validator("val-1", 1)])
    (home,) = write_homes(tmp_path / "net", solo_genesis, engine="raft")
    assert read_settings(home).others == []


@pytest.mark.parametrize(
    ("engine", "reason"),
    [
        ("raft", "gives every validator a vote"),
        ("weighted-raft", "gives every validator a vote"),
        ("improved-pbft", "selects its voters itself"),
        ("ea-dpos", "selects its voters itself"),
    ],
)
def test_elections_are_rejected_on_engines_that_ignore_them(
    tmp_path: Path, engine: str, reason: str
) -> None:
    """Both when the folders are written and when a validator starts from hand-made files."""
    names = [f"v{number}" for number in range(5)]
    genesis = msgspec.structs.replace(decided_by(names, SimulatedKeys(7)), voting="elected")
    remedy = "use one of sdbft, pbft, score-dpos, cometbft, or set voting to 'fixed'"
    with pytest.raises(InputError, match=f"voting: .* {reason}; {remedy}"):
        write_homes(tmp_path / "net", genesis, engine=engine)
    assert not (tmp_path / "net").exists()

    (home, *_) = write_homes(tmp_path / "net", genesis, engine="pbft")
    write_settings(home, msgspec.structs.replace(read_settings(home), engine=engine))
    with pytest.raises(InputError, match=f"{GENESIS}: .* {reason}"):
        ReplicaValidator(home)
    assert not (home / LEDGER).exists()
