"""Fuzzer inputs: well-formed transactions of every kind, and mutants with one defect each.

Hypothesis draws the well-formed ones from the types in the table of transaction kinds, so a new
kind needs no change here.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any, NamedTuple

import msgspec
from hypothesis import strategies as st
from nacl.bindings import crypto_sign

from gridpact.core.codec import encode, sha256
from gridpact.core.model import FIRST_RULE_VERDICT, OPERATOR, Role, Verdict
from gridpact.core.units import INT64_MAX
from gridpact.lab.fuzzing.corruption import corrupt_struct, mutate_bytes, pack
from gridpact.lab.fuzzing.strategies import Shapes, examples
from gridpact.lab.workload import Signed, Workload
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel.envelope import ENVELOPE_VERSION, SALT_BYTES, Envelope, signing_digest
from gridpact.ledger.rules.transactions import Kind, MovePhase

SILENT = "silent"
"""Party that never sends a valid transaction, so that its first nonce stays unused."""
WRONG = "wrong"
"""Party that sends malformed payloads, each of which consumes a nonce."""
SMALL_ORDER_KEYS = {
    f"small-order-{number}": bytes.fromhex(text)
    for number, text in enumerate(
        (
            "0100000000000000000000000000000000000000000000000000000000000000",
            "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
            "0000000000000000000000000000000000000000000000000000000000000000",
            "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05",
            "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a",
        )
    )
}
"""Small-order public keys per party, for which a lax verifier accepts forged signatures."""
GROUP_ORDER = 2**252 + 27742317777372353535851937790883648493
"""Order of the Ed25519 group. S + GROUP_ORDER satisfies the same equation as S, but is invalid."""
ENVELOPE_VERDICTS = frozenset(
    verdict for verdict in Verdict if Verdict.ACCEPTED < verdict < FIRST_RULE_VERDICT
)
"""Verdicts given before the rules run; they consume no nonce and change no state."""


KINDS_KNOWN, KINDS_ANY, DRAWN_EACH = 14, 4, 7
"""Transaction kinds per batch (previously accepted, and arbitrary), and transactions per kind."""


class UnsignedTransaction(NamedTuple):
    """A well-formed transaction before it is signed."""

    kind: int
    sender: str
    public: bytes
    payload: bytes | None


@dataclass(slots=True)
class Mutant:
    """A fuzzed transaction and its outcome."""

    mutation: str
    envelope: bytes
    sealed: bytes
    expected: frozenset[Verdict] = frozenset(Verdict)
    number: int = 0
    verdict: Verdict | None = None
    """The engine's verdict; None if it gave none."""
    in_block: bool = False


# Making mutants

VERSION, KIND, SENDER, NONCE, EXPIRY, PUBLIC, PAYLOAD_HASH = range(7)
"""Positions of the fields in an encoded envelope."""
FAULTS = (
    *("blind", "envelope", "body", "payload"),
    *("other payload", "signature", "used nonce", "field"),
)
BAD_NAMES = ("", "Upper", "a/b", "-a", "a b", "a\n", "\u00e4", "\x00", "x" * 49)
FIELD_FAULTS: tuple[tuple[int, Verdict, Callable[[Random], object]], ...] = (
    (VERSION, Verdict.UNKNOWN_VERSION, lambda rng: rng.choice([0, 2, 255, INT64_MAX])),
    (KIND, Verdict.UNKNOWN_KIND, lambda rng: rng.choice([max(Kind) + 1, 22_000, INT64_MAX])),
    (SENDER, Verdict.MALFORMED_ENVELOPE, lambda rng: rng.choice(BAD_NAMES)),
    (SENDER, Verdict.UNKNOWN_SENDER, lambda rng: f"nobody-{rng.randrange(10**6)}"),
    (NONCE, Verdict.MALFORMED_ENVELOPE, lambda rng: rng.choice([0, -1, 2**62 + 1])),
    (NONCE, Verdict.NONCE_AHEAD, lambda rng: rng.choice([2, 3, 2**31, 2**62])),
    (EXPIRY, Verdict.EXPIRED, lambda rng: rng.randrange(10**6)),
    (PUBLIC, Verdict.OVERSIZED, lambda rng: bytes(rng.randint(2**12, 2**13))),
    (PAYLOAD_HASH, Verdict.MALFORMED_ENVELOPE, lambda rng: rng.randbytes(33)),
    (PAYLOAD_HASH, Verdict.PAYLOAD_MISMATCH, lambda rng: rng.randbytes(32)),
    (PAYLOAD_HASH, Verdict.PAYLOAD_MISMATCH, lambda rng: rng.randbytes(31)),
)
"""(field, expected verdict, generator of invalid values) for a sender's first transaction."""


class Forge:
    """Signs valid transactions and mutants for the parties of a workload."""

    def __init__(self, load: Workload, rng: Random) -> None:
        self._load, self._rng = load, rng
        self._hash = load.wallet.genesis_hash
        self._last = b""

    def good(self, unsigned: UnsignedTransaction) -> Signed:
        """Sign a transaction with its sender's next nonce."""
        wallet = self._load.wallet
        nonce = wallet.next_nonce(unsigned.sender)
        wallet.resume(unsigned.sender, nonce)
        fields, sealed = self._fields(unsigned, nonce)
        return self._sign(fields), sealed

    def _fields(self, unsigned: UnsignedTransaction, nonce: int) -> tuple[list[Any], bytes]:
        kind, sender, public, payload = unsigned
        sealed = b"" if payload is None else self._rng.randbytes(SALT_BYTES) + payload
        hashed = sha256(sealed) if sealed else b""
        return [ENVELOPE_VERSION, kind, sender, nonce, INT64_MAX, public, hashed], sealed

    def _sign(self, fields: Sequence[Any], signer: str = "", genesis_hash: bytes = b"") -> bytes:
        raw = pack([*fields, bytes(64)])
        key = self._load.keys.pair(signer or fields[SENDER])[1]
        return raw[:-64] + crypto_sign(signing_digest(genesis_hash or self._hash, raw), key)[:64]

    def mutant(self, unsigned: UnsignedTransaction) -> Mutant:
        """Introduce one defect into the first transaction of an otherwise silent party."""
        rng = self._rng
        fields, sealed = self._fields(unsigned._replace(sender=SILENT), 1)
        envelope, verdict = self._sign(fields), Verdict.MALFORMED_ENVELOPE
        match name := rng.choice(FAULTS):
            case "blind":
                other, self._last = self._last, envelope
                if sealed and rng.random() < 0.2:
                    sealed = mutate_bytes(sealed, b"", rng)
                else:
                    envelope = mutate_bytes(envelope, other, rng)
                return Mutant(name, envelope, sealed, ENVELOPE_VERDICTS)
            case "envelope":
                how, envelope = corrupt_struct(envelope, rng)
            case "body":
                how, fields[PUBLIC] = corrupt_struct(unsigned.public, rng)
                envelope, verdict = self._sign(fields), Verdict.MALFORMED_BODY
            case "payload" if unsigned.payload is not None:
                how, payload = corrupt_struct(unsigned.payload, rng)
                envelope, sealed = self.good(unsigned._replace(sender=WRONG, payload=payload))
                verdict = Verdict.MALFORMED_PAYLOAD
            case "other payload":
                missing = sealed and rng.random() < 0.3
                how, verdict = "missing" if missing else "longer", Verdict.PAYLOAD_MISMATCH
                sealed = b"" if missing else sealed + rng.randbytes(1)
            case "signature":
                how, envelope = self._sign_badly(fields)
                verdict = Verdict.BAD_SIGNATURE
            case "used nonce":
                fields[SENDER], fields[NONCE] = OPERATOR, 1
                how, envelope, verdict = OPERATOR, self._sign(fields), Verdict.NONCE_USED
            case _:
                index, verdict, values = rng.choice(FIELD_FAULTS)
                fields[index] = values(rng)
                name, how = "field", Envelope.__struct_fields__[index]
                envelope = self._sign(fields)
        if len(envelope) > self._load.genesis.limits.envelope_bytes:
            verdict = Verdict.OVERSIZED
        return Mutant(f"{name}: {how}", envelope, sealed, frozenset({verdict}))

    def _sign_badly(self, fields: list[Any]) -> tuple[str, bytes]:
        """Return (name of the defect, envelope) with an invalid signature."""
        rng, good = self._rng, self._sign(fields)
        match rng.randrange(6):
            case 0:
                return "another's", self._sign(fields, signer="somebody-else")
            case 1:
                return "for another chain", self._sign(fields, genesis_hash=rng.randbytes(32))
            case 2:
                return "zeros", good[:-64] + bytes(64)
            case 3:
                s = int.from_bytes(good[-32:], "little") + GROUP_ORDER
                return "S + L", good[:-32] + s.to_bytes(32, "little")
            case 4:
                fields[SENDER], key = rng.choice(list(SMALL_ORDER_KEYS.items()))
                point = rng.choice([SMALL_ORDER_KEYS["small-order-0"], key])
                return "of small order", pack([*fields, point + bytes(32)])
        number = int.from_bytes(good[-64:], "big") ^ 1 << rng.randrange(8 * 64)
        return "flipped", good[:-64] + number.to_bytes(64, "big")


class Memory:
    """Strategies for all transaction kinds, biased towards transactions that were accepted."""

    def __init__(self) -> None:
        self._shapes = Shapes()
        self._sent: defaultdict[int, deque[UnsignedTransaction]] = defaultdict(
            lambda: deque(maxlen=12)
        )

    def learn(self, envelope: bytes, sealed: bytes) -> None:
        """Remember an accepted transaction."""
        read = msgspec.msgpack.decode(envelope, type=Envelope)
        rule, public = KINDS[read.kind], read.public
        payload = sealed[SALT_BYTES:] if rule.payload is not None else None
        self._shapes.learn(rule.body, public)
        if rule.payload is not None and payload is not None:
            self._shapes.learn(rule.payload, payload)
        self._sent[read.kind].append(UnsignedTransaction(read.kind, read.sender, public, payload))

    def draw(self, parties: Mapping[str, Role], phase: int, seed: int) -> list[UnsignedTransaction]:
        """Draw well-formed transactions of random kinds, mostly kinds that were accepted before.

        Args:
            phase: number of the next phase.
        """
        for move in list(self._sent[Kind.PHASE]):
            body = msgspec.msgpack.decode(move.public, type=MovePhase)
            public = encode(msgspec.structs.replace(body, number=phase))
            self._shapes.learn(MovePhase, public)
            self._sent[Kind.PHASE].append(move._replace(public=public))
        rng = Random(seed)
        transactions = []
        accepted = rng.sample(list(self._sent), min(KINDS_KNOWN, len(self._sent)))
        for turn, kind in enumerate(accepted + rng.sample(list(KINDS), KINDS_ANY)):
            transactions += examples(self._of(kind, parties), DRAWN_EACH, seed + turn)
        return transactions

    def _of(self, kind: int, parties: Mapping[str, Role]) -> st.SearchStrategy[UnsignedTransaction]:
        """Return a Hypothesis strategy for a transaction kind: new, or accepted with one change."""
        rule = KINDS[kind]
        anybody = st.sampled_from(list(parties))
        entitled = [name for name, role in parties.items() if role & rule.roles]
        public = self._shapes.of(rule.body)
        payload = st.none() if rule.payload is None else self._shapes.of(rule.payload)
        sender = st.sampled_from(entitled) if entitled else anybody
        if kind not in self._sent:
            return st.builds(UnsignedTransaction, st.just(kind), sender, public, payload)
        changes: list[tuple[str, st.SearchStrategy[Any]]]
        changes = [("sender", anybody), ("public", public)]
        changes += [("payload", payload)] * 3 if rule.payload is not None else []
        changed = [
            st.builds(_with_part, st.sampled_from(list(self._sent[kind])), st.just(name), part)
            for name, part in changes
        ]
        return st.one_of(changed)


def _with_part(unsigned: UnsignedTransaction, name: str, part: Any) -> UnsignedTransaction:
    return unsigned._replace(**{name: part})
