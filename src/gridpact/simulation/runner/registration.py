"""How somebody joins a simulated ledger: keys, account, roles, meters, first payment."""

from __future__ import annotations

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
from gridpact.simulation.runner.outbox import NEVER_S, Signed

if TYPE_CHECKING:
    from gridpact.core.codec import Wire
    from gridpact.node import SimulatedKeys, Wallet


@dataclass(frozen=True, slots=True, kw_only=True)
class Joining:
    """A participant as the operator registers it."""

    participant_id: str
    mode: AccountMode = AccountMode.PREPAID
    limit_nano: int = 0
    """Credit limit; 0 unless the mode has one."""
    deposit_nano: int = 0
    """Paid in at once."""
    role: Role | None = None
    """Beyond that of a member."""
    meters: tuple[str, ...] = ()
    reporter: str = METERING_OPERATOR
    """Who may report for the meters beside themselves."""


def registration(wallet: Wallet, joining: Joining, submitted_ms: int = 0) -> list[Signed]:
    """Write what registers one participant; in force from the first barrier."""
    return [
        wallet.write(OPERATOR, kind, body, payload, expiry_s=NEVER_S)
        for kind, body, payload in registering(wallet.keys, joining, submitted_ms)
    ]


def registering(
    keys: SimulatedKeys, joining: Joining, submitted_ms: int = 0
) -> list[tuple[Kind, Wire, Wire | None]]:
    """Return what the operator signs: kind, body and payload of each transaction."""
    name = joining.participant_id
    joined = RegisterParticipant(name, keys.pair(name)[0], submitted_ms)
    agreed = ParticipantPayload(keys.secret(name), joining.mode, joining.limit_nano)
    written: list[tuple[Kind, Wire, Wire | None]] = [(Kind.REGISTER_PARTICIPANT, joined, agreed)]
    if joining.role is not None:
        granted = GrantRole(name, int(joining.role), 1, submitted_ms)  # type: ignore[arg-type]
        written.append((Kind.GRANT_ROLE, granted, None))
    for meter in joining.meters:
        key = keys.pair(meter)[0]
        metered = RegisterMeter(meter, key, name, joining.reporter, submitted_ms)
        written.append((Kind.REGISTER_METER, metered, None))
    if joining.deposit_nano:
        paid = MoneyPayload(joining.deposit_nano, "first payment")
        written.append((Kind.DEPOSIT, Deposit(name, submitted_ms), paid))
    return written
