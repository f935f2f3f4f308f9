"""The schema of version 4 genesis files.

A market names its mechanism and embeds that mechanism's encoded rules, so adding a mechanism or
registry never changes this schema.
"""

from msgspec.structs import asdict

from gridpact.core.codec import (
    CodecError,
    Name,
    Natural,
    PositiveQuantity,
    Text,
    Wire,
    decode,
    encode,
)
from gridpact.core.model import CarbonRules, Role
from gridpact.core.user_functions import FUNCTION_PREFIX
from gridpact.ledger.app.markets import MECHANISMS
from gridpact.ledger.rules import genesis as now
from gridpact.ledger.rules.genesis import (
    Currency,
    FallbackRule,
    GenesisParty,
    Limits,
    PreviousHash,
    Validator,
)
from gridpact.ledger.scores.voting import (
    BY_SCORE,
    DELEGATED,
    ELECTED_MIN,
    ELECTIONS,
    FIXED,
    POLICIES,
    WEIGHT_MAX,
    are_safe,
    first_weights,
)

RULES: dict[str, type[Wire]] = {
    "carbon": CarbonRules,
    "community-rules": now.CommunityRules,
    "deviations": now.Deviations,
    "scores": now.Scoring,
    **{mechanism.name: mechanism.rules for mechanism in MECHANISMS.values()},
}
"""Type of the rules of each registry and mechanism, by name."""


class UnknownMarketError(CodecError):
    """A genesis names a market that is not installed, so it may well be valid."""


class NamedRules(Wire, frozen=True):
    """The name of a mechanism or registry with its canonically encoded rules."""

    name: Name
    rules: bytes


class Market(Wire, frozen=True):
    """One market."""

    market: Name
    slot_length_s: PositiveQuantity
    mechanism: NamedRules
    registers: list[NamedRules]
    """Registries of the market, sorted by name."""


class Genesis(Wire, frozen=True):
    """A version 4 genesis file."""

    version: Natural
    app_version: Natural
    chain: Name
    currency: Currency
    network: Text
    previous: PreviousHash
    markets: list[Market]
    parties: list[GenesisParty]
    validators: list[Validator]
    limits: Limits
    fallback: FallbackRule
    voting: Name


def read(file: Genesis) -> now.Genesis:
    """Convert the file to the in-memory genesis.

    Raises:
        CodecError: embedded rules do not decode as those of their mechanism.
    """
    fields = asdict(file)
    fields["markets"] = [read_market(market) for market in file.markets]
    return now.Genesis(**fields)


def write(genesis: now.Genesis) -> Genesis:
    """Convert an in-memory genesis to its file form."""
    fields = {name: getattr(genesis, name) for name in Genesis.__struct_fields__}
    fields["markets"] = [write_market(market) for market in genesis.markets]
    return Genesis(**fields)


def problems(genesis: now.Genesis) -> list[str]:
    """Return the validation errors of the validator set and the voting policy."""
    errors = []
    roles = {party.party: Role(party.roles) for party in genesis.parties}
    for validator in genesis.validators:
        name, weight = validator.party, validator.weight
        if name not in roles:
            text = f"{name!r} is not among parties; add it there with the role {Role.VALIDATOR:d}"
            errors.append(f"validators: {text}")
        elif Role.VALIDATOR not in roles[name]:
            text = f"roles of {name!r} are {roles[name]:d}, without validator"
            errors.append(f"parties: {text}; add {Role.VALIDATOR:d}")
        if weight > WEIGHT_MAX:
            text = f"weight of {name!r} is {weight}, allowed are 1 to {WEIGHT_MAX}; lower it"
            errors.append(f"validators: {text}")
    weights = first_weights(genesis)
    if weights and not are_safe(weights):
        text = f"with the weights {weights} a faulty minority could halt the chain"
        errors.append(f"validators: {text}; make them more even, or set all to 1")
    if genesis.voting not in POLICIES:
        errors.append(f"voting is {genesis.voting!r}; known are {', '.join(POLICIES)}")
    if genesis.voting in ELECTIONS and len(weights) <= ELECTED_MIN:
        text = (
            f"voting is {genesis.voting!r}, and of {len(weights)} validators at least {ELECTED_MIN}"
        )
        errors.append(f"{text} decide: members have no choice; add validators, or use {FIXED!r}")
    by_score = genesis.voting in {BY_SCORE, DELEGATED}
    if by_score and not any(market.scores for market in genesis.markets):
        text = f"voting is {genesis.voting!r}, and no market keeps scores"
        errors.append(f"{text}; add the register scores to one, or use {FIXED!r}")
    return errors


def describe_unknown_name(name: object) -> str:
    """Explain a mechanism's name that neither gridpact nor an installed plug-in provides."""
    return (
        f"{name!r} is not a known mechanism or register. If it is a plug-in market, install the "
        f"package that provides it and repeat the command; known are {', '.join(sorted(RULES))}"
    )


def read_market(market: Market) -> now.Market:
    """Convert a market from its file form; raises like `read`, or KeyError for a register."""
    name = market.mechanism.name
    if name not in RULES and not name.startswith(FUNCTION_PREFIX):
        raise UnknownMarketError(describe_unknown_name(name))
    registers = {entry.name: decode(RULES[entry.name], entry.rules) for entry in market.registers}
    carbon, scores = registers.get("carbon"), registers.get("scores")
    deviations = registers.get("deviations")
    return now.Market(
        market.market,
        market.slot_length_s,
        market.mechanism.name,
        decode(MECHANISMS[market.mechanism.name].rules, market.mechanism.rules),
        carbon if isinstance(carbon, CarbonRules) else None,
        scores if isinstance(scores, now.Scoring) else None,
        deviations if isinstance(deviations, now.Deviations) else None,
        now.CommunityRules() if "community-rules" in registers else None,
    )


def write_market(market: now.Market) -> Market:
    """Convert a market to its file form."""
    chosen = {
        "carbon": market.carbon,
        "community-rules": market.community_rules,
        "deviations": market.deviations,
        "scores": market.scores,
    }
    registers = [
        NamedRules(name, encode(rules)) for name, rules in chosen.items() if rules is not None
    ]
    mechanism = NamedRules(market.mechanism, encode(market.rules))
    return Market(market.market, market.slot_length_s, mechanism, registers)
