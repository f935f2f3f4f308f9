"""Invalid inputs for invoice verification: changes to a valid invoice, its proof or its code.

Some cases come from a different ledger and use that ledger's check code; see `rebuild`.
"""

import io
import json
from base64 import b64decode, b64encode
from collections.abc import Callable
from copy import deepcopy
from dataclasses import dataclass
from random import Random
from typing import Any

import msgspec
from pypdf import PdfReader, PdfWriter
from tests.support.ledger_harness import genesis_with

from gridpact.core.codec import decode, encode, sha256
from gridpact.core.model import Bill, BillLine
from gridpact.ledger.app.genesis_files import genesis_to_bytes
from gridpact.ledger.kernel.blocks import Receipt, read_record, record_hash
from gridpact.ledger.kernel.statemap import StateMap, key_hash
from gridpact.ledger.kernel.trees import Frontier, leaf_hash
from gridpact.node import SimulatedKeys

XML, PROOF = "factur-x.xml", "bill.proof.json"
GENESIS = genesis_to_bytes(genesis_with(SimulatedKeys(7)))
"""Genesis of a chain that issued none of the invoices."""


def page_with(files: dict[str, bytes]) -> bytes:
    """Write an empty PDF with files attached."""
    writer = PdfWriter()
    writer.add_blank_page(100, 100)
    for name, data in files.items():
        writer.add_attachment(name, data)
    out = io.BytesIO()
    writer.write(out)
    return out.getvalue()


@dataclass
class Sent:
    """An invoice file with the check code that its recipient enters."""

    proof: dict[str, Any]
    xml: str
    code: str
    whole: bytes = b""
    """Raw bytes that replace the whole file, unless empty."""
    source: dict[str, Any] | None = None
    """The proof of a further bill that the document draws on."""

    @classmethod
    def document(cls, pdf: bytes, code: str) -> Sent:
        """Extract the proof and the XML from an invoice PDF."""
        files = PdfReader(io.BytesIO(pdf)).attachments
        return cls(json.loads(files[PROOF][0]), files[XML][0].decode(), code)

    def file(self) -> bytes:
        """Assemble the file from its parts."""
        proof = json.dumps(self.proof).encode()
        sources = {"1.source-bill.json": json.dumps(self.source).encode()} if self.source else {}
        return self.whole or page_with({PROOF: proof, XML: self.xml.encode(), **sources})

    @property
    def state(self) -> dict[str, Any]:
        """The state claim of the proof."""
        claim: dict[str, Any] = self.proof["state"]
        return claim

    def content(self) -> bytes | None:
        """Return the salted hash of the claimed value, as stored in the state tree."""
        salt, value = self.state["salt"], self.state["value"]
        return None if value is None else sha256(b64decode(salt) + b64decode(value))

    def put_path(self, siblings: list[bytes | None], other: list[bytes] | None) -> None:
        """Replace the Merkle path."""
        self.state["path"] = text(msgspec.msgpack.encode([siblings, other]))

    def siblings(self) -> list[bytes | None]:
        """Return the sibling hashes on the Merkle path."""
        hashes: list[bytes | None] = msgspec.msgpack.decode(b64decode(self.state["path"]))[0]
        return hashes

    def retype(self) -> None:
        """Set the check code to match the current block record."""
        self.code = record_hash(read_record(b64decode(self.proof["record"]))).hex()[:32]

    def put_under(self, root: bytes) -> None:
        """Replace the state root in the block record, as on a different ledger."""
        record = read_record(b64decode(self.proof["record"]))
        self.put_record(market_root=root, state_root=sha256(root + record.engine_root))

    def put_record(self, **fields: object) -> None:
        """Change fields of the block record, and update the check code."""
        record = read_record(b64decode(self.proof["record"]))
        self.proof["record"] = text(encode(msgspec.structs.replace(record, **fields)))
        self.retype()

    def rebuild(self) -> None:
        """Make another ledger in which the claim holds."""
        key = self.state["key"].encode()
        tree = StateMap.empty().with_changes({key: self.content(), b"another": bytes(32)})
        self.state["path"] = text(encode(tree.prove(key)))
        self.put_under(tree.root)

    def rewrite(self, change: Callable[[list[BillLine]], list[BillLine]]) -> None:
        """Change the bill's lines and recompute all hashes, but leave its totals unchanged."""
        old = [
            decode(BillLine, b64decode(document["data"])) for document in self.state["documents"]
        ]
        lines = [encode(line) for line in change(old)]
        tree = Frontier()
        for line in lines:
            tree = tree.append(leaf_hash(line))
        bill = decode(Bill, b64decode(self.state["value"]))
        bill = msgspec.structs.replace(bill, lines=len(lines), frontier=list(tree.hashes))
        self.state["documents"] = [{"salt": "", "data": text(line)} for line in lines]
        self.state["value"] = text(encode(bill))
        self.rebuild()

    def put_genesis(self, data: bytes) -> None:
        """Attach a genesis, which names the currency."""
        self.proof |= {"version": 2, "genesis": text(data)}

    def put_amounts(self, cents: dict[str, int]) -> None:
        """Replace amounts in the invoice XML."""
        for old, new in cents.items():
            self.xml = self.xml.replace(f">{old}<", f">{new // 100}.{new % 100:02}<")


def text(data: bytes) -> str:
    return b64encode(data).decode()


def flip_bit(encoded: str, chance: Random) -> str:
    """Flip a random bit in base64-encoded bytes."""
    data = bytearray(b64decode(encoded))
    data[chance.randrange(len(data))] ^= 1 << chance.randrange(8)
    return text(bytes(data))


FORGERIES: dict[str, Callable[[Sent, Random], None]] = {}


def forgery(change: Callable[[Sent, Random], None]) -> Callable[[Sent, Random], None]:
    """Register a forgery in `FORGERIES`."""
    FORGERIES[change.__name__] = change
    return change


# The check code


@forgery
def a_mistyped_letter(sent: Sent, chance: Random) -> None:
    place = chance.choice([n for n, letter in enumerate(sent.code) if letter != " "])
    other = chance.choice(sorted({*"0123456789abcdef"} - {sent.code[place]}))
    sent.code = sent.code[:place] + other + sent.code[place + 1 :]


@forgery
def an_o_for_a_zero(sent: Sent, chance: Random) -> None:
    sent.code = "o" + sent.code[1:]


@forgery
def the_code_of_another_period(sent: Sent, chance: Random) -> None:
    sent.code = chance.randbytes(16).hex()


@forgery
def a_code_cut_short(sent: Sent, chance: Random) -> None:
    sent.code = sent.code[:-1]


@forgery
def a_long_code_with_an_x(sent: Sent, chance: Random) -> None:
    sent.code = " ".join(["xxxx"] * 16)


@forgery
def a_short_code_for_a_saved_proof(sent: Sent, chance: Random) -> None:
    sent.whole = json.dumps(sent.proof).encode()


# The PDF


@forgery
def a_pdf_that_was_printed(sent: Sent, chance: Random) -> None:
    """Printing to PDF drops the attachments."""
    sent.whole = page_with({})


@forgery
def a_file_of_another_kind(sent: Sent, chance: Random) -> None:
    sent.whole, sent.code = b"Dear member, your invoice is attached.", "0" * 64


@forgery
def a_pdf_cut_off(sent: Sent, chance: Random) -> None:
    sent.whole = sent.file()[: chance.randrange(100, 1000)]


# The proof file


@forgery
def a_proof_that_is_no_json(sent: Sent, chance: Random) -> None:
    sent.whole, sent.code = b"{", "0" * 64


@forgery
def a_proof_of_another_format(sent: Sent, chance: Random) -> None:
    sent.proof["format"] = "gridpact-poof"


@forgery
def a_proof_over_two_chains(sent: Sent, chance: Random) -> None:
    sent.proof["format"] = "gridpact-anchored"


@forgery
def a_proof_of_a_later_version(sent: Sent, chance: Random) -> None:
    sent.proof["version"] = 4


@forgery
def a_proof_with_one_more_field(sent: Sent, chance: Random) -> None:
    sent.proof["checked"] = True


@forgery
def a_line_with_one_more_field(sent: Sent, chance: Random) -> None:
    sent.state["documents"][0]["checked"] = True


@forgery
def a_claim_with_one_more_field(sent: Sent, chance: Random) -> None:
    sent.state["checked"] = True


@forgery
def a_record_that_is_no_base64(sent: Sent, chance: Random) -> None:
    sent.proof["record"] = "!" + sent.proof["record"][1:]


@forgery
def a_proof_of_a_transaction(sent: Sent, chance: Random) -> None:
    """The proof is valid, but it proves a transaction instead of a bill."""
    envelope, receipt = b"sent", encode(Receipt(sha256(b"sent"), 0, b""))
    sent.proof |= {
        "claim": "transaction",
        "state": None,
        "transaction": {
            "envelope": text(envelope),
            "receipt": text(receipt),
            "index": 0,
            "envelope_path": [],
            "receipt_path": [],
        },
    }
    sent.put_record(
        transactions=1,
        transactions_root=leaf_hash(envelope),
        receipts_root=leaf_hash(receipt),
    )


@forgery
def a_proof_that_says_something_else(sent: Sent, chance: Random) -> None:
    sent.proof["transaction"] = {
        **dict.fromkeys(("envelope", "receipt"), ""),
        "envelope_path": [],
        "receipt_path": [],
        "index": 0,
    }


# The block record


@forgery
def a_changed_record(sent: Sent, chance: Random) -> None:
    """Only the last field, a hash, changes, so the record can still be decoded."""
    data = bytearray(b64decode(sent.proof["record"]))
    data[-chance.randrange(1, 33)] ^= 1 << chance.randrange(8)
    sent.proof["record"] = text(bytes(data))


@forgery
def a_record_with_more_behind_it(sent: Sent, chance: Random) -> None:
    sent.proof["record"] = text(b64decode(sent.proof["record"]) + b"\0")


@forgery
def a_record_with_a_number_in_a_longer_form(sent: Sent, chance: Random) -> None:
    data = b64decode(sent.proof["record"])
    sent.proof["record"] = text(data[:1] + b"\xcc\x01" + data[2:])


@forgery
def a_record_of_a_later_version(sent: Sent, chance: Random) -> None:
    data = b64decode(sent.proof["record"])
    sent.proof["record"] = text(data[:1] + b"\x02" + data[2:])


@forgery
def a_record_whose_roots_do_not_fit(sent: Sent, chance: Random) -> None:
    a_changed_record(sent, chance)
    sent.retype()


@forgery
def a_record_with_a_number_beyond_64_bits(sent: Sent, chance: Random) -> None:
    """The number is the height, which follows the version and the genesis hash."""
    data = b64decode(sent.proof["record"])
    sent.proof["record"] = text(data[:36] + b"\xcf" + b"\xff" * 8 + data[37:])


# The state claim


@forgery
def the_bill_of_another_member(sent: Sent, chance: Random) -> None:
    sent.state["key"] = "bill/m2/2026-11"


@forgery
def a_source_bill_from_another_ledger(sent: Sent, chance: Random) -> None:
    other = deepcopy(sent)
    other.rebuild()
    sent.source = other.proof


@forgery
def a_source_bill_of_another_member(sent: Sent, chance: Random) -> None:
    other = deepcopy(sent)
    other.state["key"] = "bill/m2/2026-10"
    keys = [sent.state["key"].encode(), other.state["key"].encode()]
    tree = StateMap.empty().with_changes(dict.fromkeys(keys, sent.content()))
    for proof, key in zip((sent, other), keys, strict=True):
        proof.state["path"] = text(encode(tree.prove(key)))
        proof.put_under(tree.root)
    sent.source = other.proof


@forgery
def a_changed_bill(sent: Sent, chance: Random) -> None:
    sent.state["value"] = flip_bit(sent.state["value"], chance)


@forgery
def a_changed_salt(sent: Sent, chance: Random) -> None:
    sent.state["salt"] = flip_bit(sent.state["salt"], chance)


@forgery
def a_path_that_cannot_be_read(sent: Sent, chance: Random) -> None:
    sent.state["path"] = text(b64decode(sent.state["path"])[:-1])


@forgery
def a_changed_path(sent: Sent, chance: Random) -> None:
    siblings = sent.siblings()
    siblings[chance.choice([n for n, sibling in enumerate(siblings) if sibling])] = (
        chance.randbytes(32)
    )
    sent.put_path(siblings, None)


@forgery
def a_bill_that_is_said_to_be_absent(sent: Sent, chance: Random) -> None:
    sent.state["value"] = None


@forgery
def a_bill_said_to_be_absent_beside_itself(sent: Sent, chance: Random) -> None:
    """The path ends in the bill's own leaf, presented as the leaf of another key."""
    sent.put_path(sent.siblings(), [key_hash(sent.state["key"].encode()), sent.content()])
    sent.state["value"] = None


@forgery
def a_bill_with_a_neighbour_on_its_path(sent: Sent, chance: Random) -> None:
    sent.put_path(sent.siblings(), [chance.randbytes(32), chance.randbytes(32)])


@forgery
def a_path_that_begins_with_nothing(sent: Sent, chance: Random) -> None:
    """The root matches, but the path is not canonical: a tree has one path to each key."""
    own = key_hash(sent.state["key"].encode())
    leaf, nothing = sha256(b"\3" + own + (sent.content() or b"")), bytes(32)
    sent.put_path([None], None)
    sent.put_under(sha256(b"\4" + (nothing + leaf if own[0] & 0x80 else leaf + nothing)))


@forgery
def a_path_with_nothing_written_out(sent: Sent, chance: Random) -> None:
    """An empty sibling is written as 32 zero bytes, under a matching root."""
    a_path_that_begins_with_nothing(sent, chance)
    sent.put_path([bytes(32)], None)


# The bill lines


@forgery
def a_line_left_out(sent: Sent, chance: Random) -> None:
    documents = sent.state["documents"]
    documents.pop(chance.randrange(len(documents)))


@forgery
def a_line_twice(sent: Sent, chance: Random) -> None:
    documents = sent.state["documents"]
    documents.append(chance.choice(documents))


@forgery
def two_lines_in_each_others_place(sent: Sent, chance: Random) -> None:
    documents = sent.state["documents"]
    first, second = chance.sample(range(len(documents)), 2)
    documents[first], documents[second] = documents[second], documents[first]


@forgery
def a_cheaper_line(sent: Sent, chance: Random) -> None:
    document = chance.choice(sent.state["documents"])
    line = decode(BillLine, b64decode(document["data"]))
    cheaper = msgspec.structs.replace(line, amount_nano=line.amount_nano + 1)
    document["data"] = text(encode(cheaper))


@forgery
def lines_that_do_not_sum_up(sent: Sent, chance: Random) -> None:
    sent.rewrite(lambda lines: lines[:-1])


@forgery
def a_line_of_an_unknown_kind(sent: Sent, chance: Random) -> None:
    sent.rewrite(lambda lines: [msgspec.structs.replace(lines[0], kind=15), *lines[1:]])


@forgery
def a_bill_with_too_few_fields(sent: Sent, chance: Random) -> None:
    sent.state["value"] = text(msgspec.msgpack.encode([0, 0, 0]))
    sent.rebuild()


@forgery
def an_entry_that_is_no_bill(sent: Sent, chance: Random) -> None:
    sent.state.update(key="credit/m1/2026-11", value=None)
    sent.rebuild()


# The genesis


@forgery
def the_genesis_of_another_chain(sent: Sent, chance: Random) -> None:
    sent.put_genesis(GENESIS)


@forgery
def a_genesis_that_cannot_be_read(sent: Sent, chance: Random) -> None:
    sent.put_genesis(GENESIS[:-1])


@forgery
def a_genesis_of_a_later_version(sent: Sent, chance: Random) -> None:
    sent.put_genesis(GENESIS[:1] + b"\x7f" + GENESIS[2:])


# The invoice


@forgery
def dearer_energy(sent: Sent, chance: Random) -> None:
    cents = 2880 + chance.randrange(2, 5000)
    sent.put_amounts({"28.80": cents, "30.30": cents + 150})


@forgery
def a_higher_total(sent: Sent, chance: Random) -> None:
    sent.put_amounts({"30.30": 3030 + chance.randrange(1, 5000)})


@forgery
def another_month(sent: Sent, chance: Random) -> None:
    sent.xml = sent.xml.replace(">20261101<", ">20261201<")


@forgery
def a_currency_that_is_none(sent: Sent, chance: Random) -> None:
    sent.xml = sent.xml.replace(">EUR<", ">euro<")


@forgery
def an_invoice_that_is_no_xml(sent: Sent, chance: Random) -> None:
    sent.xml = sent.xml[:-20]


@forgery
def an_invoice_with_a_document_type(sent: Sent, chance: Random) -> None:
    head, _, body = sent.xml.partition("?>")
    sent.xml = f"{head}?><!DOCTYPE x>{body}"


@forgery
def more_energy_for_the_same_amount(sent: Sent, chance: Random) -> None:
    sent.xml = sent.xml.replace(">240.000<", ">240.001<")


@forgery
def an_unknown_unit(sent: Sent, chance: Random) -> None:
    sent.xml = sent.xml.replace('unitCode="MON"', 'unitCode="MWH"')


@forgery
def a_higher_amount_due(sent: Sent, chance: Random) -> None:
    sent.xml = sent.xml.replace("DuePayableAmount>30.30", "DuePayableAmount>930.30")


@forgery
def digits_behind_a_comment(sent: Sent, chance: Random) -> None:
    sent.xml = sent.xml.replace("DuePayableAmount>30.30", "DuePayableAmount>30.30<!---->9")


@forgery
def a_second_amount_due(sent: Sent, chance: Random) -> None:
    end = "</ram:DuePayableAmount>"
    sent.xml = sent.xml.replace(end, f"{end}<ram:DuePayableAmount>930.30{end}")


@forgery
def a_second_e_invoice(sent: Sent, chance: Random) -> None:
    writer, out = PdfWriter(clone_from=io.BytesIO(sent.file())), io.BytesIO()
    writer.add_attachment(XML, sent.xml.encode())
    writer.write(out)
    sent.whole = out.getvalue()


@forgery
def an_amount_that_is_none(sent: Sent, chance: Random) -> None:
    sent.xml = sent.xml.replace(">28.80<", ">28,80<")
