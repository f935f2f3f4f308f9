"""The central table of transaction types and state namespaces."""

from dataclasses import replace

from gridpact.core.errors import invariant
from gridpact.core.model import Role
from gridpact.ledger.accounts import account_closure, money, registry
from gridpact.ledger.accounts.erasures import ERASURE_KINDS, ERASURE_LEAF
from gridpact.ledger.accounts.key_suspension import SUSPENSION_KINDS, SUSPENSION_LEAF
from gridpact.ledger.allowances.keys import ALLOWANCE_LEAVES
from gridpact.ledger.allowances.scoring import score_cycles
from gridpact.ledger.allowances.transactions import ALLOWANCE_KINDS
from gridpact.ledger.allowances.transfers import ALLOWANCE_GOODS
from gridpact.ledger.anchoring.communities import COMMUNITY_KINDS, COMMUNITY_LEAVES
from gridpact.ledger.anchoring.instructions import INSTRUCTION_KINDS, INSTRUCTION_LEAVES
from gridpact.ledger.anchoring.transactions import ANCHORING_KINDS, ANCHORING_LEAVES
from gridpact.ledger.app.day_kinds import DAY_KINDS, DAY_LEAVES
from gridpact.ledger.app.markets import MECHANISMS
from gridpact.ledger.archive.handlers import ARCHIVE_KINDS, ARCHIVE_LEAVES
from gridpact.ledger.carbon import allocation, fuels, intensities, tracing_accuracy, tracing_jobs
from gridpact.ledger.carbon.corrections import CORRECTED_CARBON_LEAF
from gridpact.ledger.carbon.days import CARBON_DAY_LEAF
from gridpact.ledger.certificates.handlers import CERTIFICATE_KINDS
from gridpact.ledger.certificates.keys import LEAVES as CERTIFICATE_LEAVES
from gridpact.ledger.certificates.measurements import keep_final_slots
from gridpact.ledger.certificates.order_book import CERTIFICATE_GOODS
from gridpact.ledger.certificates.scoring import score_certificates
from gridpact.ledger.execution import phases
from gridpact.ledger.goods.books import BOOK_LEAVES
from gridpact.ledger.goods.registry import Register
from gridpact.ledger.goods.trading import book_kinds
from gridpact.ledger.governance.handlers import GOVERNANCE_KINDS, GOVERNANCE_LEAVES
from gridpact.ledger.grid.handlers import GRID_KINDS, GRID_LEAVES
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.limits.approvals import LIMIT_KINDS, LIMIT_LEAVES
from gridpact.ledger.oversight import confirmations, power
from gridpact.ledger.oversight.contract_prices import OVERSEEN_SUPPLY_KINDS
from gridpact.ledger.oversight.fuels import apply_fuel_and_notify
from gridpact.ledger.oversight.transactions import OVERSIGHT_KINDS, OVERSIGHT_LEAVES
from gridpact.ledger.rules import (
    cancellation,
    device_limits,
    meters,
    own_prices,
    paths,
    preferences,
    readings,
    standing_instructions,
    tariffs,
    terms_changes,
    upgrades,
)
from gridpact.ledger.rules.calendar import Calendar
from gridpact.ledger.rules.fuel_history import FUEL_LEAF
from gridpact.ledger.rules.fulfilment import FULFILMENT_LEAF
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import KindRule, Rules
from gridpact.ledger.rules.keys import CORE_LEAVES, Leaf
from gridpact.ledger.rules.seat_keys import RETIRED_KEYS_LEAF, SEAT_KEY_KINDS
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.scores import participation, voting
from gridpact.ledger.scores.elections import ELECTION_KINDS, ELECTION_LEAVES
from gridpact.ledger.succession.agreement import MOVE_KINDS, MOVE_LEAVES
from gridpact.ledger.succession.handlers import SUCCESSION_KINDS, SUCCESSION_LEAVES
from gridpact.ledger.supply.handlers import SUPPLY_LEAVES
from gridpact.ledger.supply.renaming import RENAMING_KINDS

ANYBODY = Role(0)

CORE_KINDS: dict[int, KindRule] = {
    Kind.REGISTER_PARTICIPANT: KindRule(
        Role.OPERATOR,
        registry.register_participant,
        effect=registry.apply_register_participant,
        rank=50,
        enters=registry.enter_participant,
    ),
    Kind.REGISTER_METER: KindRule(
        Role.OPERATOR | Role.METERING_OPERATOR,
        registry.register_meter,
        effect=registry.apply_register_meter,
        rank=60,
        enters=registry.enter_meter,
    ),
    Kind.METER_SERVICE: KindRule(
        Role.OPERATOR, meters.set_service, effect=meters.apply_service, rank=62, since=6
    ),
    Kind.UNIT_LIMITS: KindRule(
        Role.OPERATOR,
        device_limits.set_unit_limits,
        effect=power.apply_unit_limits_and_notify,
        rank=185,  # after contracts, which were signed under the limits known at the time
        since=device_limits.UNIT_LIMITS_SINCE,
    ),
    Kind.RATING: KindRule(
        Role.OPERATOR,
        device_limits.set_rating,
        effect=power.apply_rating_and_notify,
        rank=186,
        since=device_limits.RATING_SINCE,
    ),
    Kind.REPLACE_METER: KindRule(
        Role.OPERATOR,
        meters.replace_meter,
        effect=meters.apply_replacement,
        rank=81,  # after `rotate_key`: a thief of the old key must not replace the new one
        enters=meters.enter_replacement,
        since=6,
    ),
    Kind.GRANT_ROLE: KindRule(
        Role.OPERATOR,
        registry.grant_role,
        effect=registry.apply_grant_role,
        rank=70,
        enters=registry.enter_role,
    ),
    Kind.ROTATE_KEY: KindRule(
        ANYBODY,
        registry.rotate_key,
        effect=registry.apply_rotate_key,
        rank=80,
        enters=registry.enter_key,
    ),
    Kind.CLOSE_ACCOUNT: KindRule(
        Role.OPERATOR,
        account_closure.close_account,
        effect=account_closure.apply_close_account,
        rank=110,
        enters=account_closure.enter_closure,
    ),
    Kind.DEPOSIT: KindRule(Role.OPERATOR, money.deposit, effect=money.apply_deposit, rank=100),
    Kind.WITHDRAW: KindRule(Role.MEMBER, money.withdraw, effect=money.apply_withdraw, rank=90),
    Kind.PAYOUT: KindRule(
        Role.OPERATOR, money.pay_out, effect=money.apply_payout, rank=101, since=5
    ),
    Kind.TARIFF: KindRule(
        Role.PRICE_AUTHORITY, tariffs.set_tariff, effect=tariffs.apply_set_tariff, rank=40
    ),
    Kind.DAY_TARIFF: KindRule(
        Role.PRICE_AUTHORITY,
        tariffs.set_day_tariff,
        effect=tariffs.apply_set_tariff,
        rank=45,
        since=5,
    ),
    Kind.MARKET_TERMS: KindRule(
        Role.OPERATOR,
        terms_changes.set_terms,
        effect=terms_changes.apply_set_terms,
        rank=38,
        since=6,
    ),
    Kind.RAISE_RULES: KindRule(
        Role.OPERATOR, upgrades.raise_rules, effect=upgrades.apply_raise_rules, rank=120, since=5
    ),
    Kind.ROUTES: KindRule(
        Role.OPERATOR | Role.GRID_COMPANY,
        paths.set_routes,
        effect=paths.apply_set_routes,
        rank=55,
        since=5,
        names=paths.members_of,
    ),
    Kind.PATHS: KindRule(
        Role.OPERATOR | Role.GRID_COMPANY,
        paths.state_paths,
        effect=paths.apply_state_paths,
        rank=12,
        since=5,
        contradicts=paths.contradicts,
    ),
    Kind.BALLOT: KindRule(Role.MEMBER, voting.cast_ballot, since=5),
    Kind.PARTICIPATION: KindRule(
        Role.OPERATOR | Role.VALIDATOR,
        participation.report_participation,
        effect=participation.apply_report_participation,
        rank=140,
        since=5,
    ),
    Kind.PREFERENCE: KindRule(
        Role.MEMBER | Role.OPERATOR,
        preferences.state_preference,
        effect=preferences.apply_state_preference,
        rank=57,
        since=5,
    ),
    Kind.STANDING_INSTRUCTIONS: KindRule(
        Role.MEMBER, standing_instructions.set_instructions, since=6
    ),
    Kind.OWN_PRICES: KindRule(
        Role.MEMBER, own_prices.set_own_prices, since=own_prices.OWN_PRICES_SINCE
    ),
    Kind.CANCEL: KindRule(Role.MEMBER, cancellation.cancel_order),
    Kind.PHASE: KindRule(Role.OPERATOR | Role.VALIDATOR, phases.move_phase),
    Kind.BARRIER: KindRule(Role.OPERATOR, phases.pass_barrier, since=5),
    Kind.READING_BATCH: KindRule(
        Role.METER | Role.METERING_OPERATOR, confirmations.report_batch_and_note
    ),
    Kind.READING: KindRule(Role.METER | Role.METERING_OPERATOR, readings.report_reading),
    Kind.MEMBER_CARBON: KindRule(
        Role.OPERATOR | Role.GRID_COMPANY,
        allocation.allot_member_carbon,
        effect=allocation.apply_member_carbon,
        rank=20,
    ),
    Kind.SLOT_CARBON: KindRule(
        Role.OPERATOR | Role.GRID_COMPANY,
        allocation.allot_slot_carbon,
        effect=allocation.apply_slot_carbon,
        rank=30,
    ),
    Kind.FUEL: KindRule(
        Role.OPERATOR,
        fuels.set_fuel,
        effect=apply_fuel_and_notify,
        rank=65,  # after registrations, and after allocations that were computed without it
        since=fuels.FUELS_SINCE,
    ),
    Kind.INTENSITIES: KindRule(
        Role.OPERATOR,
        intensities.set_intensities,
        effect=intensities.apply_intensities,
        rank=66,
        since=fuels.FUELS_SINCE,
    ),
    Kind.CARBON_REPORT: KindRule(
        Role.VALIDATOR,
        tracing_accuracy.report_carbon,
        effect=tracing_accuracy.apply_carbon_report,
        rank=180,  # after the allocations with which it is compared
        since=6,
    ),
    Kind.TRACE_REQUEST: KindRule(Role.GRID_COMPANY, tracing_jobs.request_trace),
    Kind.TRACE_PACKAGE: KindRule(Role.SUBSTATION, tracing_jobs.send_package),
    Kind.TRACE_RESULT: KindRule(Role.CLOUD_PROVIDER | Role.GRID_COMPANY, tracing_jobs.send_result),
    Kind.TRACE_JUDGEMENT: KindRule(Role.GRID_COMPANY, tracing_jobs.judge_results),
    Kind.TRACE_RATES: KindRule(Role.GRID_COMPANY, tracing_jobs.publish_rates),
}
"""Transaction types of every chain, regardless of its markets."""


GOODS: dict[str, Register] = {
    registry_entry.name: registry_entry for registry_entry in (ALLOWANCE_GOODS, CERTIFICATE_GOODS)
}
"""Registries whose instruments trade on the shared order book, by name."""

# The certificates lie in a layer below the notices, so the two are joined here.
_DEVICE = replace(CERTIFICATE_KINDS[Kind.REGISTER_DEVICE], effect=power.apply_device_and_notify)

REGISTER_KINDS = (
    {**CERTIFICATE_KINDS, Kind.REGISTER_DEVICE: _DEVICE},
    ALLOWANCE_KINDS,
    book_kinds(GOODS),
    ANCHORING_KINDS,
    COMMUNITY_KINDS,
    INSTRUCTION_KINDS,
    DAY_KINDS,
    ARCHIVE_KINDS,
    ELECTION_KINDS,
    ERASURE_KINDS,
    GOVERNANCE_KINDS,
    GRID_KINDS,
    LIMIT_KINDS,
    OVERSIGHT_KINDS,
    SEAT_KEY_KINDS,
    SUCCESSION_KINDS,
    MOVE_KINDS,
    RENAMING_KINDS,
    OVERSEEN_SUPPLY_KINDS,
    SUSPENSION_KINDS,
)
"""Transaction types of the registries, which are available with any market."""
REGISTER_LEAVES = (
    terms_changes.TERMS_LEAVES,
    meters.LEAVES,
    (device_limits.UNIT_LIMITS_LEAF, device_limits.RATING_LEAF),
    (tracing_accuracy.ACCURACY_LEAF,),
    (FUEL_LEAF, intensities.INTENSITIES_LEAF, CARBON_DAY_LEAF, CORRECTED_CARBON_LEAF),
    money.LEAVES,
    paths.LEAVES,
    (standing_instructions.INSTRUCTIONS_LEAF,),
    (own_prices.OWN_PRICES_LEAF, own_prices.OWN_PRICE_DAY_LEAF),
    CERTIFICATE_LEAVES,
    ALLOWANCE_LEAVES,
    BOOK_LEAVES,
    ANCHORING_LEAVES,
    COMMUNITY_LEAVES,
    INSTRUCTION_LEAVES,
    DAY_LEAVES,
    ARCHIVE_LEAVES,
    ELECTION_LEAVES,
    (ERASURE_LEAF,),
    (FULFILMENT_LEAF,),
    GOVERNANCE_LEAVES,
    GRID_LEAVES,
    LIMIT_LEAVES,
    OVERSIGHT_LEAVES,
    (RETIRED_KEYS_LEAF,),
    SUCCESSION_LEAVES,
    MOVE_LEAVES,
    SUPPLY_LEAVES,
    (SUSPENSION_LEAF,),
)
BEFORE_FINAL = (keep_final_slots, confirmations.note_stated_allocations)
"""Registry hooks that read a slot before its readings are archived."""

SCORE_PARTS = (score_certificates, score_cycles)
"""Registry hooks that contribute to members' scores."""


def _all_kinds() -> dict[int, KindRule]:
    """Merge all transaction types; related mechanisms may register the same rule object."""
    merged: dict[int, KindRule] = {}
    for kinds in (
        CORE_KINDS,
        *REGISTER_KINDS,
        *(mechanism.kinds for mechanism in MECHANISMS.values()),
    ):
        for kind, rule in kinds.items():
            invariant(merged.get(kind, rule) is rule, f"kind {kind} is registered twice")
            merged[int(kind)] = rule
    # Distinct ranks make the order of transaction types at a barrier unambiguous.
    ranks = [rule.rank for rule in merged.values() if rule.effect is not None]
    invariant(len(set(ranks)) == len(ranks), "two kinds have the same rank at a barrier")
    return merged


def _all_leaves() -> dict[str, Leaf]:
    merged: dict[str, Leaf] = {}
    calendar = Leaf("calendar", Calendar, Privacy.PUBLIC)
    for leaves in (
        (*CORE_LEAVES, calendar),
        *REGISTER_LEAVES,
        *(mechanism.leaves for mechanism in MECHANISMS.values()),
    ):
        for leaf in leaves:
            invariant(merged.get(leaf.name, leaf) is leaf, f"leaf {leaf.name} is registered twice")
            merged[leaf.name] = leaf
    return merged


KINDS = _all_kinds()
LEAVES = _all_leaves()
"""All state namespaces, by the first segment of their keys."""


def rules_of(genesis: Genesis) -> Rules:
    """Return the rules of a chain."""
    return Rules(genesis, KINDS, MECHANISMS, LEAVES, BEFORE_FINAL, SCORE_PARTS)
