"""Transactions for a fuzzer: well-formed ones of every kind, and mutants with one fault each.

Hypothesis draws the well-formed ones from the shapes in the table of kinds. A new kind needs
nothing here.
"""

from __future__ import annotations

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
from gridpact.lab.fuzzing.corruption import broken, careless, pack
from gridpact.lab.fuzzing.strategies import Shapes, examples
from gridpact.lab.workload import Signed, Workload
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel.envelope import ENVELOPE_VERSION, SALT_BYTES, Envelope, signing_digest
from gridpact.ledger.rules.transactions import Kind, MovePhase

SILENT = "silent"
"""Party in whose name nothing good is sent, so that its first nonce stays unused."""
WRONG = "wrong"
"""Party that sends payloads that are none. Each uses a nonce."""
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
"""By party: keys under which a careless check accepts a signature without any secret."""
GROUP_ORDER = 2**252 + 27742317777372353535851937790883648493
"""Of Ed25519: S and S + GROUP_ORDER satisfy the same equation; only the smaller one counts."""
ENVELOPE_VERDICTS = frozenset(
    verdict for verdict in Verdict if Verdict.ACCEPTED < verdict < FIRST_RULE_VERDICT
)
"""Given without the rules: nothing is used, nothing changes."""


KINDS_KNOWN, KINDS_ANY, DRAWN_EACH = 14, 4, 7
"""Of a batch: kinds of which the ledger has accepted some, any kinds, transactions of each."""


class Written(NamedTuple):
    """A well-formed transaction before it is signed."""

    kind: int
    sender: str
    public: bytes
    payload: bytes | None


@dataclass(slots=True)
class Mutant:
    """A transaction on its way, and what became of it."""

    mutation: str
    envelope: bytes
    sealed: bytes
    expected: frozenset[Verdict] = frozenset(Verdict)
    number: int = 0
    verdict: Verdict | None = None
    """By the engine; None when it said nothing."""
    in_block: bool = False


# Making mutants

VERSION, KIND, SENDER, NONCE, EXPIRY, PUBLIC, PAYLOAD_HASH = range(7)
"""Fields of an envelope."""
FAULTS = (
    *("blind", "envelope", "body", "payload"),
    *("other payload", "signature", "used nonce", "field"),
)
BAD_NAMES = ("", "Upper", "a/b", "-a", "a b", "a\n", "\u00e4", "\x00", "x" * 49)
FIELD_FAULTS: tuple[tuple[int, Verdict, Callable[[Random], object]], ...] = (
    (VERSION, Verdict.UNKNOWN_VERSION, lambda chance: chance.choice([0, 2, 255, INT64_MAX])),
    (KIND, Verdict.UNKNOWN_KIND, lambda chance: chance.choice([250, 22_000, INT64_MAX])),
    (SENDER, Verdict.MALFORMED_ENVELOPE, lambda chance: chance.choice(BAD_NAMES)),
    (SENDER, Verdict.UNKNOWN_SENDER, lambda chance: f"nobody-{chance.randrange(10**6)}"),
    (NONCE, Verdict.MALFORMED_ENVELOPE, lambda chance: chance.choice([0, -1, 2**62 + 1])),
    (NONCE, Verdict.NONCE_AHEAD, lambda chance: chance.choice([2, 3, 2**31, 2**62])),
    (EXPIRY, Verdict.EXPIRED, lambda chance: chance.randrange(10**6)),
    (PUBLIC, Verdict.OVERSIZED, lambda chance: bytes(chance.randint(2**12, 2**13))),
    (PAYLOAD_HASH, Verdict.MALFORMED_ENVELOPE, lambda chance: chance.randbytes(33)),
    (PAYLOAD_HASH, Verdict.PAYLOAD_MISMATCH, lambda chance: chance.randbytes(32)),
    (PAYLOAD_HASH, Verdict.PAYLOAD_MISMATCH, lambda chance: chance.randbytes(31)),
)
"""(field, verdict, values that it must not have) of a transaction whose sender has sent nothing."""


class Forge:
    """Signs transactions, good ones and mutants, for the parties of a workload."""

    def __init__(self, load: Workload, chance: Random) -> None:
        self._load, self._chance = load, chance
        self._hash = load.wallet.genesis_hash
        self._last = b""

    def good(self, written: Written) -> Signed:
        """Sign a transaction as its sender's next."""
        wallet = self._load.wallet
        nonce = wallet.next_nonce(written.sender)
        wallet.resume(written.sender, nonce)
        fields, sealed = self._fields(written, nonce)
        return self._signed(fields), sealed

    def _fields(self, written: Written, nonce: int) -> tuple[list[Any], bytes]:
        kind, sender, public, payload = written
        sealed = b"" if payload is None else self._chance.randbytes(SALT_BYTES) + payload
        hashed = sha256(sealed) if sealed else b""
        return [ENVELOPE_VERSION, kind, sender, nonce, INT64_MAX, public, hashed], sealed

    def _signed(self, fields: Sequence[Any], signer: str = "", genesis_hash: bytes = b"") -> bytes:
        raw = pack([*fields, bytes(64)])
        key = self._load.keys.pair(signer or fields[SENDER])[1]
        return raw[:-64] + crypto_sign(signing_digest(genesis_hash or self._hash, raw), key)[:64]

    def mutant(self, written: Written) -> Mutant:
        """Break one thing of a transaction by somebody who has never sent one."""
        chance = self._chance
        fields, sealed = self._fields(written._replace(sender=SILENT), 1)
        envelope, verdict = self._signed(fields), Verdict.MALFORMED_ENVELOPE
        match name := chance.choice(FAULTS):
            case "blind":
                other, self._last = self._last, envelope
                if sealed and chance.random() < 0.2:
                    sealed = careless(sealed, b"", chance)
                else:
                    envelope = careless(envelope, other, chance)
                return Mutant(name, envelope, sealed, ENVELOPE_VERDICTS)
            case "envelope":
                how, envelope = broken(envelope, chance)
            case "body":
                how, fields[PUBLIC] = broken(written.public, chance)
                envelope, verdict = self._signed(fields), Verdict.MALFORMED_BODY
            case "payload" if written.payload is not None:
                how, payload = broken(written.payload, chance)
                envelope, sealed = self.good(written._replace(sender=WRONG, payload=payload))
                verdict = Verdict.MALFORMED_PAYLOAD
            case "other payload":
                missing = sealed and chance.random() < 0.3
                how, verdict = "missing" if missing else "longer", Verdict.PAYLOAD_MISMATCH
                sealed = b"" if missing else sealed + chance.randbytes(1)
            case "signature":
                how, envelope = self._badly_signed(fields)
                verdict = Verdict.BAD_SIGNATURE
            case "used nonce":
                fields[SENDER], fields[NONCE] = OPERATOR, 1
                how, envelope, verdict = OPERATOR, self._signed(fields), Verdict.NONCE_USED
            case _:
                place, verdict, values = chance.choice(FIELD_FAULTS)
                fields[place] = values(chance)
                name, how = "field", Envelope.__struct_fields__[place]
                envelope = self._signed(fields)
        if len(envelope) > self._load.genesis.limits.envelope_bytes:
            verdict = Verdict.OVERSIZED
        return Mutant(f"{name}: {how}", envelope, sealed, frozenset({verdict}))

    def _badly_signed(self, fields: list[Any]) -> tuple[str, bytes]:
        """Return (what is wrong, envelope) with a signature that is not the sender's."""
        chance, good = self._chance, self._signed(fields)
        match chance.randrange(6):
            case 0:
                return "another's", self._signed(fields, signer="somebody-else")
            case 1:
                return "for another chain", self._signed(fields, genesis_hash=chance.randbytes(32))
            case 2:
                return "zeros", good[:-64] + bytes(64)
            case 3:
                s = int.from_bytes(good[-32:], "little") + GROUP_ORDER
                return "S + L", good[:-32] + s.to_bytes(32, "little")
            case 4:
                fields[SENDER], key = chance.choice(list(SMALL_ORDER_KEYS.items()))
                point = chance.choice([SMALL_ORDER_KEYS["small-order-0"], key])
                return "of small order", pack([*fields, point + bytes(32)])
        number = int.from_bytes(good[-64:], "big") ^ 1 << chance.randrange(8 * 64)
        return "flipped", good[:-64] + number.to_bytes(64, "big")


class Memory:
    """Strategies for all kinds, which lean on what a ledger has accepted."""

    def __init__(self) -> None:
        self._shapes = Shapes()
        self._sent: defaultdict[int, deque[Written]] = defaultdict(lambda: deque(maxlen=12))

    def learn(self, envelope: bytes, sealed: bytes) -> None:
        """Remember an accepted transaction."""
        read = msgspec.msgpack.decode(envelope, type=Envelope)
        rule, public = KINDS[read.kind], read.public
        payload = sealed[SALT_BYTES:] if rule.payload is not None else None
        self._shapes.learn(rule.body, public)
        if rule.payload is not None and payload is not None:
            self._shapes.learn(rule.payload, payload)
        self._sent[read.kind].append(Written(read.kind, read.sender, public, payload))

    def drawn(self, parties: Mapping[str, Role], phase: int, seed: int) -> list[Written]:
        """Draw well-formed transactions of kinds by chance, mostly of those that were accepted.

        Args:
            phase: number of the next phase.
        """
        for move in list(self._sent[Kind.PHASE]):
            body = msgspec.msgpack.decode(move.public, type=MovePhase)
            public = encode(msgspec.structs.replace(body, number=phase))
            self._shapes.learn(MovePhase, public)
            self._sent[Kind.PHASE].append(move._replace(public=public))
        chance = Random(seed)
        found = []
        accepted = chance.sample(list(self._sent), min(KINDS_KNOWN, len(self._sent)))
        for turn, kind in enumerate(accepted + chance.sample(list(KINDS), KINDS_ANY)):
            found += examples(self._of(kind, parties), DRAWN_EACH, seed + turn)
        return found

    def _of(self, kind: int, parties: Mapping[str, Role]) -> st.SearchStrategy[Written]:
        """Draw from one kind: anew, or one that was accepted with another part."""
        rule = KINDS[kind]
        anybody = st.sampled_from(list(parties))
        entitled = [name for name, role in parties.items() if role & rule.roles]
        public = self._shapes.of(rule.body)
        payload = st.none() if rule.payload is None else self._shapes.of(rule.payload)
        sender = st.sampled_from(entitled) if entitled else anybody
        if kind not in self._sent:
            return st.builds(Written, st.just(kind), sender, public, payload)
        changes: list[tuple[str, st.SearchStrategy[Any]]]
        changes = [("sender", anybody), ("public", public)]
        changes += [("payload", payload)] * 3 if rule.payload is not None else []
        changed = [
            st.builds(_with_part, st.sampled_from(list(self._sent[kind])), st.just(name), part)
            for name, part in changes
        ]
        return st.one_of(changed)


def _with_part(written: Written, name: str, part: Any) -> Written:
    return written._replace(**{name: part})
