"""Setup of a simulated market: genesis file, member registrations and tariffs."""

from datetime import timedelta
from types import MappingProxyType
from typing import TYPE_CHECKING

import msgspec

from gridpact.consensus.engines import VALIDATORS
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import (
    ALLOWANCE_AUTHORITY,
    ISSUER,
    METERING_OPERATOR,
    OPERATOR,
    PRICE_AUTHORITY,
    FeePayer,
    Role,
    Scenario,
    Settlement,
    SlotPrices,
    SlotTariff,
)
from gridpact.core.model.preferences import NO_PREFERENCE
from gridpact.core.registry import MARKETS, load
from gridpact.ledger.app.genesis_files import GENESIS_VERSION
from gridpact.ledger.carbon.fuels import FUELS_SINCE, SetFuel
from gridpact.ledger.rules.fuel_history import Fuel
from gridpact.ledger.rules.genesis import (
    DEFAULT_LIMITS,
    PAPER_SCORING,
    CommunityRules,
    FallbackRule,
    Genesis,
    GenesisParty,
    Market,
    Validator,
)
from gridpact.ledger.rules.interfaces import RULES_VERSION, SIMULATION_RULES
from gridpact.ledger.rules.own_prices import OWN_PRICES_SINCE
from gridpact.ledger.rules.preferences import StatePreference
from gridpact.ledger.rules.seats import SEPARATION_SINCE, SIMULATION_PARTY
from gridpact.ledger.rules.transactions import NEGATIVE_RETAIL_SINCE, Kind
from gridpact.ledger.scores.voting import DELEGATED, ELECTED_MIN, FIXED
from gridpact.node.client.submitter import TransactionRequest
from gridpact.simulation.runner.outbox import Outbox
from gridpact.simulation.runner.registration import MemberRegistration, list_registration_bodies
from gridpact.simulation.scenario.series_tables import has_negative_retail

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.core.codec import Wire
    from gridpact.node import SimulatedKeys
    from gridpact.simulation.runner.market_agents import MemberMeter

ROLES = {
    OPERATOR: Role.OPERATOR,
    PRICE_AUTHORITY: Role.PRICE_AUTHORITY,
    METERING_OPERATOR: Role.METERING_OPERATOR,
}

LIMITS = msgspec.structs.replace(DEFAULT_LIMITS, payload_bytes=250_000)
"""Raised payload limit: a clearing proof for many microgrids exceeds the default for untrusted
senders. With its envelope, such a payload still fits in one Raft log entry."""


def genesis_of(
    scenario: Scenario,
    keys: SimulatedKeys,
    validators: int = VALIDATORS,
    *,
    checks_carbon: bool = False,
    is_live: bool = False,
) -> Genesis:
    """Build the genesis file of a simulated run, with one market.

    All validators have equal weights. `checks_carbon` is whether they report carbon results. A live
    market goes on to later days, and its devices need the same genesis on all of them.
    """
    network = scenario.network.reference if scenario.network is not None else ""
    extra_roles: dict[str, Role] = {}
    if scenario.certificates is not None:
        extra_roles[ISSUER] = Role.ISSUER
    if scenario.allowances is not None:
        extra_roles[ALLOWANCE_AUTHORITY] = Role.ALLOWANCE_AUTHORITY
    rules = RULES_VERSION
    if scenario.version == 1:
        rules = _choose_version_1_rules(scenario, checks_carbon=checks_carbon, is_live=is_live)
    if rules >= SEPARATION_SINCE:
        # Otherwise the limit on an office's bookings would reject deposits and cap trades of goods.
        extra_roles[SIMULATION_PARTY] = Role.AUDITOR
    genesis = simulated_genesis(
        scenario.name,
        scenario.currency,
        market_of(scenario),
        keys,
        validators,
        network=network,
        more=extra_roles,
    )
    genesis = msgspec.structs.replace(genesis, app_version=rules)
    if scenario.voting != FIXED or scenario.participation_permille:
        return _use_members_as_validators(genesis, scenario, keys)
    return genesis


def _choose_version_1_rules(scenario: Scenario, *, checks_carbon: bool, is_live: bool) -> int:
    """Return the oldest rules that a scenario of version 1 can run, which keep its market root."""
    if scenario.own_tariffs:
        return OWN_PRICES_SINCE
    if build_fuels(scenario):
        return FUELS_SINCE
    retail = (s.prices_micro_per_kwh for s in scenario.tariff.series if s.price == "retail")
    if has_negative_retail(scenario) or (is_live and any(min(prices) < 0 for prices in retail)):
        return NEGATIVE_RETAIL_SINCE
    needs_rules_6 = [
        checks_carbon,
        scenario.mechanism == "bilateral",  # unit limits
        scenario.voting == DELEGATED,
        # Such a member can have two equal fee lines, which earlier rules correct wrongly.
        scenario.fee_payer is FeePayer.SHARED and any(m.registers for m in scenario.members),
    ]
    return 6 if any(needs_rules_6) else SIMULATION_RULES


def has_community_rules(scenario: Scenario) -> bool:
    """Return whether a scenario settles as a real community, which has no firm contracts."""
    is_firm = MARKETS[scenario.mechanism].match and scenario.settlement is Settlement.FIRM
    return scenario.version > 1 and not is_firm


def market_of(scenario: Scenario) -> Market:
    """Return the scenario's market definition for the genesis file."""
    market: Market = load(MARKETS[scenario.mechanism].playing).market(scenario)
    if has_community_rules(scenario):
        market = msgspec.structs.replace(market, community_rules=CommunityRules())
    if scenario.carbon is not None:
        market = msgspec.structs.replace(market, carbon=scenario.carbon.rules)
    gamma_permille = scenario.participation_permille
    scored = scenario.scores or scenario.voting != FIXED or gamma_permille > 0
    if not scored and market.scores is None:
        return market
    scoring = msgspec.structs.replace(
        market.scores or PAPER_SCORING,
        tolerance_permille=scenario.tolerance_permille,
        participation_permille=gamma_permille,
    )
    return msgspec.structs.replace(market, scores=scoring)


def _use_members_as_validators(
    genesis: Genesis, scenario: Scenario, keys: SimulatedKeys
) -> Genesis:
    """Replace the validators of the genesis file by the scenario's first members.

    Raises:
        InputError: voting is delegated and there are too few candidates for an election.
    """
    names = [member.participant_id for member in scenario.members[: len(genesis.validators)]]
    if scenario.voting == DELEGATED and len(names) <= ELECTED_MIN:
        text = f"voting = {DELEGATED!r} elects {ELECTED_MIN} validators, so {len(names)} candidates"
        text += " are too few"
        remedy = f"use at least {ELECTED_MIN + 1} validators and as many participants"
        raise InputError([Problem("--validators", f"{text}; {remedy}")])
    others = [party for party in genesis.parties if Role.VALIDATOR not in Role(party.roles)]
    validator_parties = [
        GenesisParty(name, keys.pair(name)[0], int(Role.VALIDATOR)) for name in names
    ]
    return msgspec.structs.replace(
        genesis,
        parties=[*others, *validator_parties],
        validators=[Validator(name, 1) for name in names],
        fallback=FallbackRule(len(names) // 2 + 1, genesis.fallback.delay_s),
        voting=scenario.voting,
    )


def simulated_genesis(
    chain: str,
    currency: str,
    market: Market,
    keys: SimulatedKeys,
    validators: int,
    *,
    network: str = "",
    more: Mapping[str, Role] = MappingProxyType({}),
) -> Genesis:
    """Build the genesis file of a chain whose parties have simulated keys.

    Args:
        chain: name of the chain.
        currency: ISO 4217 code.
        market: the chain's only market.
        keys: source of the parties' keys.
        validators: number of validators, all with equal weight.
        network: reference of the network model; empty if there is none.
        more: roles of additional parties, beyond the standard ones.
    """
    names = [f"validator-{i + 1}" for i in range(validators)]
    roles = ROLES | dict.fromkeys(names, Role.VALIDATOR) | dict(more)
    return Genesis(
        version=GENESIS_VERSION,
        app_version=SIMULATION_RULES,
        chain=chain,
        currency=currency,
        network=network,
        previous=b"",
        markets=[market],
        parties=[GenesisParty(name, keys.pair(name)[0], int(role)) for name, role in roles.items()],
        validators=[Validator(name, 1) for name in names],
        limits=LIMITS,
        fallback=FallbackRule(quorum=validators // 2 + 1, delay_s=86_400),
    )


def registrations(
    scenario: Scenario, meters: Sequence[MemberMeter], outbox: Outbox
) -> list[TransactionRequest]:
    """Return the registrations of members and meters; deposits apply at the first barrier."""
    listed = list_registrations(scenario, meters, outbox.wallet.keys)
    return [outbox.by_operator(*fields) for fields in listed]


def list_registrations(
    scenario: Scenario, meters: Sequence[MemberMeter], keys: SimulatedKeys
) -> list[tuple[Kind, Wire, Wire | None]]:
    """Return the (kind, body, payload) of the transactions that register members and meters."""
    meter_ids: list[list[str]] = [[] for _ in scenario.members]
    for row, meter_id in meters:
        meter_ids[row].append(meter_id)
    transactions = []
    for member, ids in zip(scenario.members, meter_ids, strict=True):
        account = member.account
        joining = MemberRegistration(
            participant_id=member.participant_id,
            mode=account.mode,
            limit_nano=account.limit_micro * 1000,
            deposit_nano=account.deposit_micro * 1000,
            meters=tuple(ids),
        )
        transactions += list_registration_bodies(keys, joining)
    return transactions


def list_preferences(scenario: Scenario) -> list[tuple[Kind, Wire, Wire | None]]:
    """Return the transactions that state the members' areas and seller preferences."""
    return [
        (Kind.PREFERENCE, StatePreference(member.participant_id, 0), member.preference)
        for member in scenario.members
        if member.preference != NO_PREFERENCE
    ]


def build_fuels(scenario: Scenario) -> dict[str, Fuel]:
    """Return the fuel of each member that has one; without carbon, a ledger needs none."""
    if scenario.carbon is None:
        return {}
    first_day = billing_day(scenario, 0)
    return {
        member.participant_id: Fuel(first_day, member.technology, mg_per_kwh)  # type: ignore[arg-type]
        for member in scenario.members
        if (mg_per_kwh := member.plant.fuel_mg_per_kwh) is not None
    }


def list_fuel_transactions(scenario: Scenario) -> list[tuple[Kind, Wire, Wire | None]]:
    """Return the transactions that set the fuels of the members' plants."""
    return [(Kind.FUEL, SetFuel(name, 0), fuel) for name, fuel in build_fuels(scenario).items()]


def billing_day(scenario: Scenario, day: int) -> str:
    """Return the ISO date under which a trading day is billed; the first day is 0."""
    return (scenario.first_day + timedelta(days=day)).isoformat()


def list_tariffs(scenario: Scenario, prices: Sequence[SlotPrices], day: int) -> list[SlotTariff]:
    """Return the tariffs of a day's slots, given their prices."""
    return [
        SlotTariff(
            price.retail_micro_per_kwh,
            price.feed_in_micro_per_kwh,
            price.network_fee_micro_per_kwh,
            scenario.tariff.region,
            billing_day(scenario, day),
        )
        for price in prices
    ]
