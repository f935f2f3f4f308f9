"""Genesis files round-trip to the hashed bytes, and invalid files get actionable errors."""

import json
from collections.abc import Callable
from typing import Any

import pytest
from tests.released.recordings import unpack_recording
from tests.support.ledger_harness import genesis_with

from gridpact.core.codec import CodecError
from gridpact.core.errors import InputError
from gridpact.core.model import CarbonRules
from gridpact.ledger.app.genesis_files import (
    genesis_from_bytes,
    genesis_from_json,
    genesis_hash,
    genesis_to_bytes,
    genesis_to_json,
)
from gridpact.ledger.rules.interfaces import GENESIS3_RULES
from gridpact.markets.microgrid.rules import BargainRules, BargainWeight
from gridpact.node import SimulatedKeys

GENESIS = genesis_with(SimulatedKeys(7))
FILE: dict[str, Any] = json.loads(genesis_to_json(GENESIS))


def test_the_file_reads_back_as_it_was_written() -> None:
    assert genesis_from_json(genesis_to_json(GENESIS), "g") == GENESIS


def test_spaces_and_the_order_of_keys_do_not_matter() -> None:
    shuffled = json.dumps(dict(reversed(FILE.items())), indent=7).encode()
    assert genesis_hash(genesis_from_json(shuffled, "g")) == genesis_hash(GENESIS)


def test_bytes_are_hexadecimal_and_keys_are_named() -> None:
    party = FILE["parties"][0]
    assert party == {
        "party": "operator",
        "public_key": GENESIS.parties[0].public_key.hex(),
        "roles": 1,
    }
    assert FILE["previous"] == ""
    assert genesis_to_json(GENESIS).endswith(b"}\n")


def edit_file(path: str, value: object) -> bytes:
    """The file with one value replaced; `None` removes it."""
    file = json.loads(json.dumps(FILE))
    *way, last = path.split(".")
    inner: Any = file
    for step in way:
        inner = inner[int(step) if step.isdigit() else step]
    if value is None:
        del inner[last]
    else:
        inner[last] = value
    return json.dumps(file).encode()


ANN = {"party": "ann", "weight": 2}
CARBON = {"generation_mg_per_kwh": 40_000, "supplier_mg_per_kwh": 527_000}
BARGAIN = {
    "gap_ppb": 1,
    "price_max_micro_per_kwh": 1,
    "end_micro_per_kwh": 0,
    "weights": [ANN],
}
RELEASED = "0.0.1/every-kind/ledger/genesis.json"


def with_carbon(**rules: object) -> bytes:
    """The file with carbon in its first market."""
    return edit_file("markets.0.registers", [{"name": "carbon", "rules": CARBON | rules}])


def bargaining(**rules: object) -> bytes:
    """The file with a first market of microgrids."""
    return edit_file("markets.0.mechanism", {"name": "microgrid", "rules": BARGAIN | rules})


def test_registry_rules_round_trip() -> None:
    genesis = genesis_from_json(with_carbon(), "g")
    assert [market.carbon for market in genesis.markets] == [CarbonRules(40_000, 527_000), None]
    assert genesis_from_json(genesis_to_json(genesis), "g") == genesis
    assert genesis_hash(genesis) != genesis_hash(GENESIS)


def test_a_market_names_its_mechanism_and_nests_its_rules() -> None:
    genesis = genesis_from_json(bargaining(), "g")
    assert genesis.markets[0].mechanism == "microgrid"
    assert genesis.markets[0].rules == BargainRules(1, 1, 0, [BargainWeight("ann", 2)])
    assert genesis.markets[1].mechanism == "auction"
    assert genesis_from_json(genesis_to_json(genesis), "g") == genesis
    assert genesis_from_bytes(genesis_to_bytes(genesis)) == genesis


def test_a_released_file_keeps_its_bytes_and_its_rules() -> None:
    """Rewriting a released file preserves its bytes and its chain id."""
    data = unpack_recording(RELEASED).read_bytes()
    genesis = genesis_from_json(data, "g")
    assert (genesis.version, genesis.app_version) == (3, GENESIS3_RULES)
    assert genesis_to_json(genesis) == data
    again = genesis_from_bytes(genesis_to_bytes(genesis))
    assert again == genesis
    assert genesis_hash(again) == genesis_hash(genesis)


@pytest.mark.parametrize(
    ("market", "said"),
    [
        ({"colour": 1}, "Market needs the keys"),
        ({"tie": 3}, "not a genesis file"),
        ({"sealed_deposit_nano": 1, "bargain": BARGAIN}, "sealed_deposit_nano is 1 where microgr"),
        ({"carbon": CARBON, "bargain": BARGAIN}, "carbon rules where microgrids bargain, .* null"),
        ({"bargain": BARGAIN | {"weights": [ANN, ANN]}}, "each party once"),
    ],
)
def test_invalid_file_of_a_released_version_gets_a_clear_error(
    market: dict[str, object], said: str
) -> None:
    file = json.loads(unpack_recording(RELEASED).read_bytes())
    file["markets"][1] |= {"sealed_deposit_nano": 0, "carbon": None, "bargain": None} | market
    with pytest.raises(InputError, match=said):
        genesis_from_json(json.dumps(file).encode(), "g")


@pytest.mark.parametrize(
    ("data", "said"),
    [
        (lambda: b"", "not a genesis file"),
        (lambda: b"[]", "not a genesis file"),
        (lambda: b"[" * 100_000, "not a genesis file"),
        (lambda: genesis_to_json(GENESIS)[:-3], "not a genesis file"),
        (lambda: edit_file("chain", None), "needs the keys"),
        (lambda: edit_file("colour", "red"), "needs the keys"),
        (lambda: edit_file("limits.colour", "red"), "Limits needs the keys"),
        (lambda: edit_file("markets", {}), "needs the keys"),
        (lambda: edit_file("markets.0.slot_length_s", 0), "not a genesis file"),
        (lambda: edit_file("markets.0.slot_length_s", 900.0), "not a genesis file"),
        (lambda: edit_file("markets.0.mechanism.rules.tie", 3), "not a genesis file"),
        (
            lambda: edit_file("markets.0.mechanism.rules.sealed_deposit_nano", -1),
            "not a genesis fil",
        ),
        (lambda: edit_file("markets.0.mechanism.rules.tie", None), "OrderBookRules needs the keys"),
        (
            lambda: edit_file("markets.0.mechanism.name", "haggling"),
            "'haggling' is not a known mechanism",
        ),
        (lambda: edit_file("markets.0.mechanism", None), "Market needs the keys"),
        (lambda: edit_file("chain", "Bench"), "not a genesis file"),
        (lambda: edit_file("currency", "euro"), "not a genesis file"),
        (lambda: edit_file("parties.0.public_key", "00"), "not a genesis file"),
        (lambda: edit_file("parties.0.public_key", "zz" * 32), "not a genesis file"),
        (lambda: edit_file("parties.0.roles", 2**63), "not a genesis file"),
        (
            lambda: edit_file("parties", [FILE["parties"][0]] * 2),
            "parties: needs at least one entry and unique ids",
        ),
        (lambda: edit_file("markets", []), "markets: needs at least one"),
        (lambda: edit_file("validators", []), "validators: needs at least one"),
        (
            lambda: edit_file("validators.0.party", "zoe"),
            "validators: 'zoe' is not among parties; add",
        ),
        (
            lambda: edit_file("validators.0.party", "prices"),
            "roles of 'prices' are 2048, .*; add 4",
        ),
        (lambda: edit_file("validators.0.weight", 0), "not a genesis file"),
        (
            lambda: edit_file("validators.0.weight", 10**6 + 1),
            "is 1000001, allowed are 1 to 1000000",
        ),
        (
            lambda: edit_file("validators.0.weight", 2),
            "a faulty minority could halt the chain",
        ),
        (lambda: edit_file("voting", "by-hand"), "voting is 'by-hand'; known are fixed, turns"),
        (lambda: bargaining(gap_ppb=0), "not a genesis file"),
        (lambda: bargaining(gap_ppb=10**6 + 1), "not a genesis file"),
        (lambda: bargaining(weights=[{"party": "ann"}]), "BargainWeight needs the keys"),
        (lambda: bargaining(weights=[ANN, ANN]), "weights of market lv1 must name each party once"),
        (lambda: with_carbon(colour=1), "CarbonRules needs the keys"),
        (lambda: with_carbon(generation_mg_per_kwh=-1), "not a genesis file"),
        (lambda: with_carbon(supplier_mg_per_kwh=2**31), "not a genesis file"),
        (lambda: with_carbon(supplier_mg_per_kwh=0.5), "not a genesis file"),
        (
            lambda: edit_file("version", 9),
            "version 9 is of a newer gridpact, this one reads 3 to 6",
        ),
        (lambda: edit_file("version", 1), "is of no released gridpact"),
        (lambda: edit_file("version", 2), "genesis version 2 is of no released gridpact"),
        (lambda: edit_file("app_version", 99), "app_version 99 is of a newer gridpact"),
        (lambda: edit_file("app_version", 4), "app_version is 4; a file of version 4 may have 5"),
    ],
)
def test_invalid_file_gets_a_clear_error(data: Callable[[], bytes], said: str) -> None:
    with pytest.raises(InputError, match=said) as caught:
        genesis_from_json(data(), "folder/genesis.json")
    assert {problem.where for problem in caught.value.problems} == {"folder/genesis.json"}


def test_newer_rules_version_is_reported_before_unknown_mechanisms() -> None:
    """A later release can add a mechanism without changing the file schema."""
    file = json.loads(edit_file("markets.0.mechanism.name", "haggling")) | {"app_version": 99}
    with pytest.raises(InputError, match=r"reads 4 to .*; install gridpact 9\.1 or newer"):
        genesis_from_json(json.dumps(file).encode(), "g", "9.1")


def test_all_problems_are_reported_together() -> None:
    file = {**FILE, "validators": [], "markets": [], "parties": []}
    with pytest.raises(InputError) as caught:
        genesis_from_json(json.dumps(file).encode(), "g")
    assert len(caught.value.problems) == 3


def test_a_market_that_is_not_installed_is_named_as_a_plug_in() -> None:
    with pytest.raises(InputError, match=r"'mystery'.*plug-in") as caught:
        genesis_from_json(edit_file("markets.0.mechanism.name", "mystery"), "genesis.json")
    assert "not a genesis" not in str(caught.value)
    with pytest.raises(CodecError, match=r"'mystery'.*plug-in"):
        genesis_from_bytes(genesis_to_bytes(GENESIS).replace(b"auction", b"mystery"))
