"""Transaction decoding and stateless validation."""

from collections.abc import Sequence
from hashlib import sha256

from gridpact.core.codec import CodecError, decode
from gridpact.core.model import Verdict
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.governance.types import Enact, Propose
from gridpact.ledger.kernel.envelope import ENVELOPE_VERSION, Envelope, Transaction, signing_digest
from gridpact.ledger.policy.moves import ProposeMove
from gridpact.ledger.policy.office import FEE_TERMS_SINCE, DeclareFees, ProposePolicy
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.terms import EXTENSION_SINCE, MarketTerms
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.transactions import NEGATIVE_RETAIL_SINCE, SetDayTariff

_ACCEPTED = Verdict.ACCEPTED
"""Alias that avoids the slow enum attribute lookup on the hot path."""


def read_envelope(
    raw: bytes, rules: Rules, version: int, genesis_hash: bytes
) -> Transaction | Verdict:
    """Decode a transaction without its payload, or return the first rejection code.

    Args:
        version: version of the rules in force; types introduced later are unknown.

    Rejections: OVERSIZED, MALFORMED_ENVELOPE, UNKNOWN_VERSION, UNKNOWN_KIND, MALFORMED_BODY, and
    PAYLOAD_MISMATCH if the presence of a payload hash does not match the transaction type.
    """
    if len(raw) > rules.genesis.limits.envelope_bytes:
        return Verdict.OVERSIZED
    try:
        envelope = decode(Envelope, raw)
    except CodecError:
        return Verdict.MALFORMED_ENVELOPE
    if envelope.version != ENVELOPE_VERSION:
        return Verdict.UNKNOWN_VERSION
    rule = KINDS.get(envelope.kind)
    if rule is None or rule.since > version:
        return Verdict.UNKNOWN_KIND
    try:
        body = decode(rule.body, envelope.public)
    except CodecError:
        return Verdict.MALFORMED_BODY
    has_negative_retail = type(body) is SetDayTariff and body.tariff.retail_micro_per_kwh < 0
    if has_negative_retail and version < NEGATIVE_RETAIL_SINCE:
        return Verdict.MALFORMED_BODY
    if version < FEE_TERMS_SINCE and _has_fee_terms(body):
        return Verdict.MALFORMED_BODY
    if version < EXTENSION_SINCE and any(terms.is_extended for terms in _list_terms(body)):
        return Verdict.MALFORMED_BODY
    if len(envelope.payload_hash) != (0 if rule.payload is None else 32):
        return Verdict.PAYLOAD_MISMATCH
    return Transaction(raw, envelope, sha256(raw).digest(), body, signing_digest(genesis_hash, raw))


def _has_fee_terms(body: object) -> bool:
    """Return whether a body has fees that a release with rules 7 would fail to decode."""
    if type(body) is ProposePolicy:
        return any(table.needs_rules_8 for table in body.changes.values.fees)
    return type(body) is DeclareFees and body.table.needs_rules_8


def _list_terms(body: object) -> Sequence[MarketTerms]:
    """Return the market terms that a body contains."""
    if type(body) is SetTerms:
        return [body.terms]
    if type(body) is Propose or type(body) is Enact or type(body) is ProposeMove:
        return body.changes.terms
    return ()


def verify_payload_hash(transaction: Transaction, sealed: bytes, rules: Rules) -> Verdict:
    """Check that `sealed` matches the envelope's payload hash; execution checks its content.

    Rejections: OVERSIZED, PAYLOAD_MISMATCH.
    """
    if len(sealed) > rules.genesis.limits.payload_bytes:
        return Verdict.OVERSIZED
    if (sha256(sealed).digest() if sealed else b"") != transaction.envelope.payload_hash:
        return Verdict.PAYLOAD_MISMATCH
    return _ACCEPTED
