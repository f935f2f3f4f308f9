"""What each key may sign, and the manual's tables of that and of the change notices.

The permissions are stated here and not read from the ledger, so that a rule which lets a key sign
more fails `tests/unit/ledger/rules/test_key_table.py` instead of changing the page.
"""

from collections.abc import Iterator
from typing import NamedTuple

from tools.reference.markdown import format_table, read_field_docstrings

from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.rules.kinds import Kind


class Permission(NamedTuple):
    """An action, with the answer for each key whether it can sign that alone."""

    action: str
    names: str
    """The action's kinds of transaction, separated by spaces."""
    office: str = "no"
    operators: str = "no"
    """The duty keys of the office's node and of the standby."""
    validator: str = "no"
    """The duty key of any other validator."""
    member: str = "no"
    meter: str = "no"

    @property
    def kinds(self) -> list[Kind]:
        """The kinds that `names` lists."""
        return [Kind[name.upper()] for name in self.names.split()]

    @property
    def answers(self) -> tuple[str, ...]:
        """The answers in the order of the table's columns."""
        return self.office, self.operators, self.validator, self.member, self.meter


PERMISSIONS = (
    Permission(
        "Book payments, issue invoices and credit notes",
        "deposit payout issue_documents",
        office="limited",
    ),
    Permission(
        "Bill, end and archive days",
        "bill_day settle_day settle_timed_day end_day archive_day archive_period",
        office="yes",
    ),
    Permission(
        "Bill grid energy; in a market, only on a day that had such prices before it began",
        "settle_grid_day",
        office="yes",
    ),
    Permission(
        "Admit, change, close and erase members",
        "register_participant membership unit_limits close_account request_erasure",
        office="yes",
    ),
    Permission(
        "Record the hashes of a member's name, IBAN and VAT status", "record_identity", office="yes"
    ),
    Permission(
        "Manage meters, and the keys that the office holds",
        "register_meter meter_service replace_meter member_key",
        office="yes",
    ),
    Permission(
        "Register the power of a member's plant and battery, which limits its offers",
        "rating",
        office="yes",
    ),
    Permission(
        "Record a plant's fuel, and the carbon intensity of a day's imports",
        "fuel intensities",
        office="yes",
    ),
    Permission(
        "Suspend a member's key, which cancels its open orders", "suspend_key", office="yes"
    ),
    Permission("Import daily readings", "day_energy marked_day_energy", office="yes"),
    Permission(
        "Replace the readings of a member's device by the imported ones",
        "override_devices",
        office="yes",
    ),
    Permission(
        "Report single readings and corrections",
        "reading device_readings correct_reading",
        office="yes",
        meter="yes",
    ),
    Permission(
        "Report a day's slots, or estimate them",
        "reading_batch",
        office="yes",
        operators="checked",
        meter="yes",
    ),
    Permission("Set up certificates", "open_zone register_device report_official", office="yes"),
    Permission("Enlarge a plant with certificates", "enlarge_device", office="yes"),
    Permission(
        "Match the orders for certificates and allowances",
        "match_books",
        office="yes",
        operators="yes",
    ),
    Permission(
        "Take the due step of a carbon cycle, which every replica computes",
        "advance_cycle",
        office="yes",
        operators="yes",
    ),
    Permission("Curtail cleared trades", "curtailment"),
    Permission("Route and match", "routes goods_matching", office="yes"),
    Permission(
        "Choose grid limits, before the first member has a meter", "grid_rules", office="yes"
    ),
    Permission("Publish a day's grid limits, before it opens", "grid_limits", operators="yes"),
    Permission(
        "Record the paths of contracts, which every validator recomputes",
        "paths",
        office="yes",
        operators="yes",
    ),
    Permission("Set seller preferences", "preference", office="yes", member="yes"),
    Permission("Ask for approval of a large booking", "request_approval", office="yes"),
    Permission(
        "Ask for approval of another individual price on settled days",
        "request_prices",
        office="yes",
    ),
    Permission("Approve it", "decide_approval", operators="standby", validator="yes"),
    Permission(
        "Record a community's first prices, fees and VAT status",
        "declare_prices declare_fees declare_vat",
        office="yes",
    ),
    Permission("Give the witness the key of the pseudonyms", "witness_key", office="yes"),
    Permission(
        "Confirm readings", "confirm_readings", operators="standby", validator="the witness"
    ),
    Permission(
        "Accept unconfirmed readings",
        "release_readings",
        operators="standby",
        validator="not the witness",
    ),
    Permission(
        "Acknowledge change notices", "acknowledge_notices", operators="standby", validator="yes"
    ),
    Permission(
        "Import a predecessor's state, as the genesis fixes it", "import_state", office="yes"
    ),
    Permission(
        "Propose a move, and confirm or cancel an attempt",
        "propose_move confirm_move cancel_move",
        operators="yes",
        validator="yes",
    ),
    Permission("Report a child chain's fork", "chain_fork", office="yes", member="yes"),
    Permission(
        "Set the next day's tariff, at the agreed prices", "day_tariff", operators="checked"
    ),
    Permission(
        "Repeat tariffs, report line faults, outsource tracing",
        "tariff line_fault trace_request trace_result trace_judgement trace_rates",
    ),
    Permission(
        "Allocate carbon, issue certificates",
        "member_carbon slot_carbon certificate_ceilings issue_certificates",
        office="yes",
        operators="checked",
    ),
    Permission(
        "Apply deferred transactions, remove expired certificates",
        "barrier expire_certificates",
        office="yes",
        operators="yes",
    ),
    Permission(
        "Move due phases, send verified results",
        "phase clearing storage_clearing block_proposal participation",
        office="yes",
        operators="yes",
        validator="yes",
    ),
    Permission(
        "Propose, vote and attest",
        "propose propose_policy propose_community propose_oversight propose_prices vote "
        "confirm_erasure carbon_report",
        operators="yes",
        validator="yes",
    ),
    Permission(
        "Replace its signing key for blocks, with the old and the new one",
        "rotate_seat_key",
        operators="yes",
        validator="yes",
    ),
    Permission(
        "Confirm that it is up to date after an election",
        "confirm_election",
        operators="yes",
        validator="yes",
    ),
    Permission(
        "Ask for or approve a member's new key",
        "request_key",
        office="yes",
        operators="yes",
        validator="yes",
        member="yes",
    ),
    Permission(
        "Replace its own key",
        "rotate_key",
        office="yes",
        operators="yes",
        validator="yes",
        member="yes",
        meter="yes",
    ),
    Permission(
        "Trade for itself",
        "order order_batch cancel sealed_order reveal bid stepped_bid request supply_offer "
        "slot_quotes block_order standing_instructions own_prices goods_order goods_cancel "
        "standing_orders",
        member="yes",
    ),
    Permission(
        "Sign its own contracts",
        "contract contract_end contract_offer binding_offer accept_offer offer_share "
        "withdraw_share accept_share change_supply_price end_supply",
        member="yes",
    ),
    Permission(
        "Use its own money, certificates, allowances and ballot",
        "withdraw transfer_certificates retire_certificates lock_certificates free_certificates "
        "certificate_premium surrender allowance_cancel allowance_transfer ballot back_validator "
        "node_part chain_package",
        member="yes",
    ),
    Permission(
        "Change market terms, roles, the rules version or validators, or end the ledger",
        "market_terms grant_role raise_rules enact take_seat freeze begin_move rename_points",
    ),
    Permission("Anchor blocks on a parent chain, which takes the anchor key", "anchor_hashes"),
    Permission(
        "Act as allowance authority or substation",
        "allowance_rules allocation open_cycle emissions verify_cycle close_cycle trace_package "
        "register_chain anchor instruction chain_share chain_deposit",
    ),
)
"""Permissions under the newest rules version, on a ledger with several validators."""


def describe_permissions() -> Iterator[str]:
    """Yield the table of permissions, with a link to the reference of each kind."""
    keys = ("Office", "Its node, standby", "Other validator", "Member", "Meter")
    rows = ((row.action, ", ".join(map(_link, row.kinds)), *row.answers) for row in PERMISSIONS)
    yield format_table(("Action", "Transactions", *keys), rows)


def describe_notices() -> Iterator[str]:
    """Yield a table of the kinds of change notice."""
    changes = read_field_docstrings(NoticeKind)
    rows = ((f"`{kind.name.lower()}`", changes[kind.name]) for kind in NoticeKind)
    yield format_table(("`kind`", "Change"), rows)


def _link(kind: Kind) -> str:
    name = kind.name.lower()
    return f"[`{name}`](transactions.md#{name}-{kind.value})"
