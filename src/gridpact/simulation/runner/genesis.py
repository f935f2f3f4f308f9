"""How a simulated market begins: its genesis file, its members, its tariffs."""

from __future__ import annotations

from datetime import timedelta
from itertools import groupby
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
    Profiles,
    Role,
    Scenario,
    SlotPrices,
    SlotTariff,
)
from gridpact.core.model.preferences import NO_PREFERENCE
from gridpact.core.registry import MARKETS, load
from gridpact.ledger.app.genesis_files import GENESIS_VERSION
from gridpact.ledger.rules.genesis import (
    DEFAULT_LIMITS,
    PAPER_SCORING,
    FallbackRule,
    Genesis,
    GenesisParty,
    Market,
    Validator,
)
from gridpact.ledger.rules.interfaces import SIMULATION_RULES
from gridpact.ledger.rules.preferences import StatePreference
from gridpact.ledger.rules.transactions import Kind, SetDayTariff
from gridpact.ledger.rules.voting import DELEGATED, ELECTED_MIN, FIXED
from gridpact.simulation.runner.outbox import Outbox, Signed
from gridpact.simulation.runner.registration import Joining, registration

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.node import SimulatedKeys, Wallet
    from gridpact.simulation.runner.market_agents import MemberMeter

ROLES = {
    OPERATOR: Role.OPERATOR,
    PRICE_AUTHORITY: Role.PRICE_AUTHORITY,
    METERING_OPERATOR: Role.METERING_OPERATOR,
}

LIMITS = msgspec.structs.replace(DEFAULT_LIMITS, payload_bytes=250_000)
"""A clearing proof of many microgrids is larger than what chains take from strangers; with its
envelope it still fits an entry of Raft's log."""


def genesis_of(scenario: Scenario, keys: SimulatedKeys, validators: int = VALIDATORS) -> Genesis:
    """Write the genesis file of a simulated run, with one market.

    All validators have equal weights.
    """
    network = scenario.network.reference if scenario.network is not None else ""
    more: dict[str, Role] = {}
    if scenario.certificates is not None:
        more[ISSUER] = Role.ISSUER
    if scenario.allowances is not None:
        more[ALLOWANCE_AUTHORITY] = Role.ALLOWANCE_AUTHORITY
    genesis = simulated_genesis(
        scenario.name,
        scenario.currency,
        market_of(scenario),
        keys,
        validators,
        network=network,
        more=more,
    )
    if scenario.voting != FIXED or scenario.participation_permille:
        return _decided_by_members(genesis, scenario, keys)
    return genesis


def market_of(scenario: Scenario) -> Market:
    """Return a scenario's market, as its genesis file has it."""
    market: Market = load(MARKETS[scenario.mechanism].playing).market(scenario)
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


def _decided_by_members(genesis: Genesis, scenario: Scenario, keys: SimulatedKeys) -> Genesis:
    """Let the first members decide.

    Raises:
        InputError: they are to elect some of them, and there is no choice.
    """
    names = [member.participant_id for member in scenario.members[: len(genesis.validators)]]
    if scenario.voting == DELEGATED and len(names) <= ELECTED_MIN:
        text = f"voting is {DELEGATED!r}, and of {len(names)} validators {ELECTED_MIN} decide"
        remedy = f"take {ELECTED_MIN + 1} or more, and as many participants"
        raise InputError([Problem("--validators", f"{text}; {remedy}")])
    others = [party for party in genesis.parties if Role.VALIDATOR not in Role(party.roles)]
    deciding = [GenesisParty(name, keys.pair(name)[0], int(Role.VALIDATOR)) for name in names]
    return msgspec.structs.replace(
        genesis,
        parties=[*others, *deciding],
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
    """Write the genesis file of a chain whose parties' keys are simulated.

    Args:
        chain: its name.
        currency: ISO 4217 code.
        market: the only one.
        keys: of its parties.
        validators: how many decide, with equal weights.
        network: reference of the network model; empty without one.
        more: parties besides those of every run, with their roles.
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
    scenario: Scenario, meters: Sequence[MemberMeter], wallet: Wallet
) -> list[Signed]:
    """Register members with accounts and meters; deposits count from the first barrier."""
    sent = []
    for row, member in enumerate(scenario.members):
        account = member.account
        joining = Joining(
            participant_id=member.participant_id,
            mode=account.mode,
            limit_nano=account.limit_micro * 1000,
            deposit_nano=account.deposit_micro * 1000,
            meters=tuple(meter.meter_id for meter in meters if meter.row == row),
        )
        sent.extend(registration(wallet, joining))
    return sent


def preferences(scenario: Scenario, outbox: Outbox) -> list[Signed]:
    """Say where members are and from whom they would rather buy."""
    return [
        outbox.by_operator(
            Kind.PREFERENCE, StatePreference(member.participant_id, 0), member.preference
        )
        for member in scenario.members
        if member.preference != NO_PREFERENCE
    ]


def billing_day(scenario: Scenario, day: int) -> str:
    """Return the name of a traded day, the first of which is 0, as bills have it."""
    return (scenario.first_day + timedelta(days=day)).isoformat()


def tariffs(
    scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox, day: int
) -> list[Signed]:
    """Write one transaction for each run of a day's slots with the same prices."""
    first, end = profiles.days[day]
    sent = []
    for price, run in groupby(range(first, end), key=prices.__getitem__):
        indices = list(run)
        tariff = SlotTariff(
            price.retail_micro_per_kwh,
            price.feed_in_micro_per_kwh,
            price.network_fee_micro_per_kwh,
            scenario.tariff.region,
            billing_day(scenario, day),
        )
        start_s, last_s = profiles.slots[indices[0]].start_s, profiles.slots[indices[-1]].length_s
        market, slots = scenario.market_id, len(indices)
        sent.append(
            outbox.by(
                PRICE_AUTHORITY,
                Kind.DAY_TARIFF,
                SetDayTariff(market, start_s, slots, last_s, tariff, 0),
            )
        )
    return sent
