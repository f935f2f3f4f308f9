"""The contract text, its PDF and the offline proof of its signatures."""

import hashlib
import io
import json
import re
from datetime import date

import msgspec
import pytest
from msgspec.structs import replace
from pypdf import PdfReader, PdfWriter
from tests.support.community_folder import FIRST
from tests.support.contract_market import POINTS, TABLE, act, new_market, sign_contract
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.actions.contracts import steps as actions
from gridpact.community.contracts.clauses import list_clauses
from gridpact.community.contracts.pdf import render_contract
from gridpact.community.contracts.proof import ATTACHMENT, prove_contract, verify_contract
from gridpact.community.contracts.records import find_contract
from gridpact.community.members.directory import read_people
from gridpact.core.codec import encode
from gridpact.core.errors import InputError
from gridpact.ledger.kernel.envelope import SALT_BYTES, open_payload
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.ledger.supply.types import PriceNotice

MARKUP = "*Feldweg* #panic() $1$ <b>"


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    """Contract m1.1 is changed and ended, m1.2 is changed, and m1.3 is an offer of a gift."""
    table = TABLE.replace("Feldweg 2", MARKUP).replace("IBAN\n", "IBAN;USt-Status;UID\n")
    table = table.replace("5864\n", "5864;regelbesteuert;ATU13585627\n").replace(";\n", ";;;\n")
    office = new_market(tmp_path_factory.mktemp("contracts"), table)
    for buyer, percent in (("Ada", 33.3333), ("Ben", 20)):
        contract = sign_contract(office, buyer, percent, 11.5)
        price = {"price_micro_per_kwh": 120_000, "first_day": date(2026, 12, 1)}
        act(actions.change_price, office, "Rosa", contract.id, **price)
    act(actions.end, office, "Ada", "m1.1", last_day=date(2027, 3, 15))
    act(actions.offer, office, "Rosa", share_ppm=100_000, price_micro_per_kwh=0, first_day=FIRST)
    return office


def render(office, contract, language="en"):
    contract = find_contract(office, contract) if isinstance(contract, str) else contract
    return render_contract(office, contract, read_people(office.folder), language)


def read_text(pdf):
    return " ".join(" ".join(p.extract_text() for p in PdfReader(io.BytesIO(pdf)).pages).split())


def prove(office, contract_id):
    contract = find_contract(office, contract_id)
    changes = (change.signature for change in (*contract.price_changes, *contract.endings))
    transactions = [step.transaction for step in (contract.offered, contract.accepted, *changes)]
    with office.ledger() as store:
        return prove_contract(store, transactions)


def verify(tmp_path, pdf, code, *options):
    (tmp_path / "contract.pdf").write_bytes(pdf)
    arguments = ["verify", str(tmp_path / "contract.pdf"), "--root", code, *options]
    return CliRunner().invoke(app, arguments)


@pytest.mark.parametrize(
    ("version", "digest"),
    [
        ("general-1", "1f9404c742e1"),
        ("at-1", "b26e1039c2a3"),
        ("de-42c-1", "1cd50a5673c7"),
        ("de-42b-1", "396213c1e2fd"),
    ],
)
def test_a_signed_text_never_changes(version, digest):
    texts = [
        [message.translate(language) for clause in list_clauses(version) for message in clause]
        for language in ("en", "de")
    ]
    assert not set(texts[0]) & set(texts[1])
    actual = hashlib.sha256(json.dumps(texts).encode()).hexdigest()[:12]
    assert actual == digest, "Parties have signed this text. Restore it, and add a new version."


def test_an_unknown_text_is_not_replaced_by_another(office):
    contract = find_contract(office, "m1.1")
    with pytest.raises(InputError, match="at-99 is unknown"):
        render(office, replace(contract, terms=replace(contract.terms, clauses="at-99")))


def test_the_notice_period_within_a_german_building_is_at_most_a_month(tmp_path):
    office = new_market(tmp_path)
    contracts = replace(office.settings.contracts, law="de-42b")
    office.settings = replace(office.settings, contracts=contracts)
    with pytest.raises(InputError, match="from 0 to 28 days"):
        sign_contract(office, "Ada", 10, 10, notice_days=29)
    contract = sign_contract(office, "Ada", 10, 10)
    assert (contract.id, contract.terms.clauses, contract.terms.notice_days) == (
        "m1.1",
        "de-42b-1",
        28,
    )


def test_the_pdf_has_the_terms_the_changes_and_the_signatures(office):
    text, contract = read_text(render(office, "m1.1")), find_contract(office, "m1.1")
    for expected in (
        MARKUP,
        POINTS["Rosa"],
        POINTS["Ada"],
        "33.3333 % of the plant's feed-in",
        "11.50 ct/kWh plus 20 % VAT, which is 13.80 ct/kWh",
        "Price from 1 December 2026 12.00 ct/kWh",
        "Last day of supply 15 March 2027",
        "§ 68 of the Austrian",
        "not a qualified electronic signature",
        contract.offered.transaction.hex(),
        contract.accepted.transaction.hex(),
    ):
        assert expected in text


def test_a_draft_has_no_proof_and_no_metering_point(office):
    pdf = render(office, "m1.3", "")
    text = read_text(pdf)
    assert "Entwurf: Stromvertrag m1.3" in text
    assert "Schenkung" in text
    assert "Monatlich, direkt" not in text
    assert POINTS["Rosa"] not in text
    assert not PdfReader(io.BytesIO(pdf)).attachments


def test_a_contract_verifies_offline_without_the_sellers_other_contracts(office, tmp_path):
    pdf = render(office, "m1.1")
    code = re.search(r"Check code: ([0-9a-f ]+)\.", read_text(pdf))[1]
    result = verify(tmp_path, pdf, code)
    assert result.exit_code == 0
    assert "m1 changes the price to 12.00 ct/kWh from 2026-12-01" in result.output
    assert "m2 ends the contract after 2027-03-15" in result.output
    facts = json.loads(verify(tmp_path, pdf, code, "--json").stdout)
    assert facts["contract"] == "m1.1"
    assert facts["unchecked"] == ["names", "addresses", "other_changes", "page"]
    assert [step["party"] for step in facts["steps"]] == ["m1", "m2", "m1", "m2"]
    assert POINTS["Ben"].lower().encode() not in msgspec.msgpack.encode(prove(office, "m1.1"))
    assert verify(tmp_path, pdf, "0" * 32).exit_code == 1


def test_a_pdf_with_a_damaged_proof_is_rejected(tmp_path):
    writer, pdf = PdfWriter(), io.BytesIO()
    writer.add_blank_page(100, 100)
    writer.add_attachment(ATTACHMENT, b"{")
    writer.write(pdf)
    result = verify(tmp_path, pdf.getvalue(), "0" * 32)
    assert (result.exit_code, "not the proof of a contract" in result.output) == (1, True)


def test_an_altered_proof_is_rejected(office):
    proof, other = prove(office, "m1.1"), prove(office, "m1.2")
    offer, acceptance, change, ending = proof.steps
    notice = replace(open_payload(PriceNotice, change.sealed), price_micro_per_kwh=1)
    cheaper = replace(change, sealed=change.sealed[:SALT_BYTES] + encode(notice))
    for fields, reason in (
        ({"steps": [offer, acceptance, cheaper, ending]}, "terms differ from those"),
        ({"steps": [offer, acceptance, other.steps[2]]}, "another contract"),
        ({"steps": [offer, other.steps[1]]}, "offer and its acceptance"),
        ({"steps": [offer]}, "lacks the offer or its acceptance"),
        ({"records": [proof.records[0], *proof.records[2:]]}, "does not follow"),
        ({"records": proof.records[1:]}, "which the proof does not include"),
    ):
        with pytest.raises(ProofError, match=reason):
            verify_contract(
                msgspec.json.encode(replace(proof, **fields)), proof.compute_root().hex()
            )


def test_a_contract_whose_transactions_are_gone_says_so(office):
    contract = find_contract(office, "m1.1")
    pdf = render(
        office, replace(contract, offered=replace(contract.offered, transaction=bytes(32)))
    )
    assert "this copy has no proof" in read_text(pdf)
    assert not PdfReader(io.BytesIO(pdf)).attachments
