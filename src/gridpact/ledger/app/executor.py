"""Execution of a single transaction: its envelope's checks, its nonce and its handler."""

from functools import cache
from typing import Protocol, cast

import msgspec

from gridpact.core.codec import CodecError
from gridpact.core.errors import InvariantError, StoreError
from gridpact.core.model import Clock, Party, Role, Verdict, uses_nonce
from gridpact.ledger.app.decoder import verify_payload_hash
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.app.transaction_types import KINDS, LEAVES, rules_of
from gridpact.ledger.execution.duty_keys import Submission, check_duty_key
from gridpact.ledger.kernel import (
    AmountOverflowError,
    Draft,
    State,
)
from gridpact.ledger.kernel.envelope import Transaction, open_payload
from gridpact.ledger.kernel.versions import version_problem
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import (
    KNOWN_RULES,
    RULES_VERSION,
    Call,
    latest_closed_s,
    rules_version,
)
from gridpact.ledger.rules.keys import CLOCK, RULES, party_key
from gridpact.ledger.rules.suspension import is_suspended
from gridpact.ledger.rules.transactions import RaiseRules
from gridpact.ledger.succession.handlers import check_open

_ACCEPTED = Verdict.ACCEPTED
"""Alias that avoids the slow enum attribute lookup on the hot path."""
_MEMBER, _METER = int(Role.MEMBER), int(Role.METER)


class Candidate(msgspec.Struct, frozen=True, gc=False):
    """A decoded transaction with its payload and the cached result of its signature check."""

    transaction: Transaction
    sealed: bytes
    """Sealed payload (salt || payload); empty if there is none."""
    checked_key: bytes
    """Public key that the signature was checked against; empty when it was not."""
    signature_good: bool
    """Result of the check against `checked_key`."""


class SignatureCheck(Protocol):
    """Synchronous verifier for countersignatures and for transactions whose sender changed key."""

    def __call__(self, public_key: bytes, digest: bytes, signature: bytes) -> bool:
        """Return whether the signature is valid."""


class Executor:
    """The state and rules of one chain, on which transactions are executed one at a time."""

    def __init__(
        self, genesis: Genesis, verify_signature: SignatureCheck, state: type[State]
    ) -> None:
        self.genesis = genesis
        self.genesis_hash = genesis_hash(genesis)
        self.rules = rules_of(genesis)
        self.verify_signature = verify_signature
        self.state = state(LEAVES.values())
        self.height = 0

    @property
    def phase(self) -> int:
        """Sequence number of the last barrier, counted across all markets."""
        return cast(Clock, self.state.entries[CLOCK].value).phase

    def party(self, party: str) -> Party | None:
        """Return a registered party, or None."""
        entry = self.state.entries.get(party_key(party))
        return entry.value if entry is not None and isinstance(entry.value, Party) else None

    def _check_envelope(self, candidate: Candidate, last_nonce: int | None = None) -> Verdict:
        """Validate sender, signature, nonce and expiry, which all releases must do identically."""
        transaction, entries = candidate.transaction, self.state.entries
        envelope = transaction.envelope
        party = self.party(envelope.sender)
        if party is None:
            return Verdict.UNKNOWN_SENDER
        is_signed = candidate.signature_good
        if candidate.checked_key != party.public_key:  # the key has changed since that check
            signature = envelope.signature
            is_signed = self.verify_signature(party.public_key, transaction.digest, signature)
        if not is_signed:
            return Verdict.BAD_SIGNATURE
        last = party.nonce if last_nonce is None else last_nonce
        if envelope.nonce <= last:
            return Verdict.NONCE_USED
        if envelope.nonce > last + 1:
            return Verdict.NONCE_AHEAD
        clock = cast(Clock, entries[CLOCK].value)
        if envelope.expiry_s < latest_closed_s(self.rules, clock, transaction.body):
            return Verdict.EXPIRED
        return check_open(entries, envelope.kind)

    def execute(self, candidate: Candidate, time_s: int = 0) -> tuple[Verdict, Draft, bytes]:
        """Execute a transaction and return its verdict, committed draft and postings hash."""
        transaction = candidate.transaction
        envelope = transaction.envelope
        phase = self.phase
        draft = self.state.draft(phase)
        verdict = self._check_envelope(candidate)
        if verdict != _ACCEPTED and not uses_nonce(verdict):
            return verdict, draft, b""
        if verdict == _ACCEPTED:
            roles = _use_nonce(draft, envelope.sender, envelope.nonce)
            verdict = self._handle(candidate, draft, _role(roles), time_s)
        if verdict != _ACCEPTED:
            # Discard all staged writes, but consume the nonce so that there can be no replay.
            draft = self.state.draft(phase)
            _use_nonce(draft, envelope.sender, envelope.nonce)
        elif type(transaction.body) is RaiseRules:
            # Check only if accepted: a forged or rejected upgrade must not stop a replica.
            self._require_known(transaction.body.version)
        if RULES in draft.writes:
            # This barrier may apply an upgrade that a newer release accepted and deferred.
            self._require_known(rules_version(self.rules, draft))
        postings = draft.postings_hash(transaction.id)
        draft.commit()
        return verdict, draft, postings

    def _require_known(self, rules: int) -> None:
        """Stop the replica before it executes under unsupported rules.

        Raises:
            StoreError: the version is too new; the message names the release to install.
        """
        if rules > RULES_VERSION:
            problem = version_problem("rules version", rules, KNOWN_RULES)
            raise StoreError(
                f"block {self.height + 1} raises the rules: {problem}; it will resume here"
            )

    def _handle(self, candidate: Candidate, draft: Draft, roles: Role, time_s: int) -> Verdict:
        transaction = candidate.transaction
        envelope = transaction.envelope
        if verify_payload_hash(transaction, candidate.sealed, self.rules) != _ACCEPTED:
            raise InvariantError(f"executed {transaction.id.hex()} without its payload")
        rule = KINDS[envelope.kind]
        payload = None
        if rule.payload is not None:
            try:
                payload = open_payload(rule.payload, candidate.sealed)
            except CodecError:
                return Verdict.MALFORMED_PAYLOAD
        if (required := int(rule.roles)) and not required & int(roles):
            return Verdict.ROLE_MISSING
        if is_suspended(draft, envelope.sender):
            return Verdict.KEY_SUSPENDED
        if required != _MEMBER and roles != _METER:  # Orders and readings are the hot path.
            sent = Submission(self.rules, draft, envelope.sender, time_s)
            verdict = check_duty_key(sent, envelope.kind, transaction.body, payload)
            if verdict != _ACCEPTED:
                return verdict
        call = Call(
            self.rules,
            draft,
            envelope,
            envelope.sender,
            transaction.id,
            roles,
            transaction.body,
            payload,
            candidate.sealed,
            self.genesis_hash,
            self.verify_signature,
            time_s,
            self.height + 1,
        )
        try:
            verdict = rule.handler(call, call.body, call.payload)
            if rule.effect is not None and verdict == _ACCEPTED:
                call.wait()
            return verdict
        except AmountOverflowError:
            return Verdict.OVERFLOW


@cache
def _role(roles: int) -> Role:
    """Convert a bit mask to `Role`; cached because constructing a flag is slow."""
    return Role(roles)


def _use_nonce(draft: Draft, sender: str, nonce: int) -> int:
    """Store the sender's last nonce and return its roles."""
    key = party_key(sender)
    party = draft.require(key, Party)
    draft.replace(key, Party(party.public_key, party.roles, nonce, party.since_phase))
    return party.roles
