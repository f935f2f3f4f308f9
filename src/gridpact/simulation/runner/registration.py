"""Registration on a simulated ledger: keys, account, role, meters and first deposit."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.core.model import METERING_OPERATOR, OPERATOR, AccountMode, Role
from gridpact.ledger.rules.transactions import (
    Deposit,
    GrantRole,
    Kind,
    MoneyPayload,
    ParticipantPayload,
    RegisterMeter,
    RegisterParticipant,
)
from gridpact.node.client.submitter import NEVER_S

if TYPE_CHECKING:
    from gridpact.core.codec import Wire
    from gridpact.node import SimulatedKeys, Wallet


@dataclass(frozen=True, slots=True, kw_only=True)
class MemberRegistration:
    """The data with which the operator registers a participant."""

    participant_id: str
    mode: AccountMode = AccountMode.PREPAID
    limit_nano: int = 0
    """Credit limit; 0 unless the mode has one."""
    deposit_nano: int = 0
    """Initial deposit."""
    role: Role | None = None
    """Role granted in addition to membership."""
    meters: tuple[str, ...] = ()
    reporter: str = METERING_OPERATOR
    """Party that may report readings on behalf of the meters."""


def registration(
    wallet: Wallet, joining: MemberRegistration, submitted_ms: int = 0
) -> list[tuple[bytes, bytes]]:
    """Sign the transactions that register a participant, effective at the first barrier."""
    return [
        wallet.write(OPERATOR, kind, body, payload, expiry_s=NEVER_S)
        for kind, body, payload in list_registration_bodies(wallet.keys, joining, submitted_ms)
    ]


def list_registration_bodies(
    keys: SimulatedKeys, joining: MemberRegistration, submitted_ms: int = 0
) -> list[tuple[Kind, Wire, Wire | None]]:
    """Return the kind, body and payload of each registration transaction, unsigned."""
    name = joining.participant_id
    participant = RegisterParticipant(name, keys.pair(name)[0], submitted_ms)
    terms = ParticipantPayload(keys.secret(name), joining.mode, joining.limit_nano)
    transactions: list[tuple[Kind, Wire, Wire | None]] = [
        (Kind.REGISTER_PARTICIPANT, participant, terms)
    ]
    if joining.role is not None:
        grant = GrantRole(name, int(joining.role), 1, submitted_ms)  # type: ignore[arg-type]
        transactions.append((Kind.GRANT_ROLE, grant, None))
    for meter in joining.meters:
        key = keys.pair(meter)[0]
        meter_body = RegisterMeter(meter, key, name, joining.reporter, submitted_ms)
        transactions.append((Kind.REGISTER_METER, meter_body, None))
    if joining.deposit_nano:
        payment = MoneyPayload(joining.deposit_nano, "first payment")
        transactions.append((Kind.DEPOSIT, Deposit(name, submitted_ms), payment))
    return transactions
