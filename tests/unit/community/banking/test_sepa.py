"""Collections and payouts: valid files, each document once, what the bank would refuse left out."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, datetime
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from lxml import etree
from tests.unit.community.banking.books import COMMUNITY, document, mandate, member

from gridpact.community.banking import (
    BankRow,
    Batch,
    BatchItem,
    Payment,
    SepaFiles,
    batch_of,
    sepa_files,
)
from gridpact.community.invoicing import Document, Mandate, Party
from gridpact.core.errors import InputError

CREATED = datetime(2026, 6, 3, 9, 30)  # noqa: DTZ001 - banks want local time without a zone
SCHEMAS = Path(__file__).with_name("schemas")


def files(
    documents: list[Document],
    payments: Sequence[Payment] = (),
    batches: Sequence[Batch] = (),
    created: datetime = CREATED,
) -> SepaFiles:
    return sepa_files(COMMUNITY, documents, payments, batches, created)


def checked(xml: bytes) -> etree._Element:
    """The root of a file, after a check against the schema that it names."""
    root = etree.fromstring(xml)
    kind = etree.QName(root).namespace.rpartition(":")[2]
    etree.XMLSchema(file=str(SCHEMAS / f"{kind}.xsd")).assertValid(root)
    return root


def texts(root: etree._Element, tag: str) -> list[str]:
    return [element.text for element in root.iter(f"{{*}}{tag}")]


def test_collects_from_everybody_with_a_mandate_when_it_is_due() -> None:
    invoices = [
        document("R-2026-1", member(1), 4210, mandate=mandate(1)),
        document("R-2026-2", member(2), 1999, mandate=mandate(2), due=date(2026, 6, 3)),
        document("R-2026-3", member(3), 500),  # pays by transfer
    ]
    found = files(invoices)
    root = checked(found.collection)
    assert texts(root, "ReqdColltnDt") == ["2026-06-09", "2026-06-15"]
    assert texts(root, "EndToEndId") == ["R-2026-2", "R-2026-1"]
    assert texts(root, "CtrlSum") == ["62.09", "19.99", "42.10"]
    assert texts(root, "SeqTp") == ["FRST", "FRST"]
    assert texts(root, "TwnNm") == ["Gruenau"] * 4
    assert not texts(root, "AdrLine")
    assert [batch.cents for batch in found.batches] == [1999, 4210]
    assert (found.payout, found.left_out) == (b"", ())


def test_pays_credit_notes_out() -> None:
    found = files([document("G-2026-1", member(3), 12_345, kind="self_billed")])
    root = checked(found.payout)
    assert texts(root, "InstdAmt") == ["123.45"]
    assert texts(root, "Nm")[1:] == ["Energiegemeinschaft Gruenau", "Baeckerei Huber + Soehne"]
    assert texts(root, "Dt") == ["2026-06-15"]
    assert not texts(root, "CdtrAgt")
    assert not found.collection


def test_documents_with_one_reference_are_one_payment() -> None:
    both = [
        document("R-2026-1", member(1), 4000, reference="2026-05-m1", mandate=mandate(1)),
        document("G-2026-1", member(1), 1500, reference="2026-05-m1", kind="self_billed"),
    ]
    (batch,) = files(both).batches
    assert batch.cents == 2500


def test_nothing_is_sent_twice_unless_it_came_back_for_lack_of_money() -> None:
    invoice = document("R-2026-1", member(1), 4210, mandate=mandate(1))
    first = files([invoice])
    assert first == files([invoice])  # so a bank that gets both refuses the second
    later = datetime(2026, 7, 1, 9)  # noqa: DTZ001
    assert files([invoice], (), first.batches, later) == SepaFiles(b"", b"", (), ())
    paid = Payment(BankRow(date(2026, 6, 15), 4210, ""), (("R-2026-1", 4210),))

    def came_back(reason: str) -> list[Payment]:
        row = BankRow(date(2026, 6, 17), -4500, "", reason=reason)
        return [paid, Payment(row, (("R-2026-1", -4210),))]

    refused = files([invoice], came_back("MD06"), first.batches, later)
    assert not refused.batches
    assert "June 2026 (MD06). Ask the member to transfer" in str(refused.left_out[0])
    (again,) = files([invoice], came_back("AM04"), first.batches, later).batches
    assert again.cents == 4210
    assert again.id != first.batches[0].id
    assert not files([invoice], came_back("AM04"), [*first.batches, again], later).batches
    other = replace(invoice, mandate=mandate(9))
    root = checked(files([other], came_back("MD06"), first.batches, later).collection)
    assert texts(root, "MndtId") == ["M-9"]


def collect_july(reason: str | None, **changes: Any) -> SepaFiles:
    """Write July's files after June's debit was booked and, with a reason, returned."""
    june = document("R-1", member(1), 4210, mandate=mandate(1))
    july = replace(document("R-2", member(1), 800, mandate=mandate(1)), **changes)
    rows = [BankRow(date(2026, 6, 15), 4210, "")]
    if reason is not None:
        rows.append(BankRow(date(2026, 6, 17), -4210, "", reason=reason))
    payments = [Payment(row, (("R-1", row.cents),)) for row in rows]
    return files([june, july], payments, files([june]).batches, CREATED.replace(month=7))


@pytest.mark.parametrize("reason", ["MD01", "MD07", "AC04"])
def test_a_return_that_ends_the_mandate_also_stops_later_invoices(reason: str) -> None:
    stopped = collect_july(reason)
    assert not stopped.batches
    assert [reason in problem.message for problem in stopped.left_out] == [True, True]
    assert not collect_july(reason, mandate=mandate(1, date(2026, 6, 20))).batches  # old reference
    renewed = collect_july(reason, mandate=mandate(2, date(2026, 6, 20)))
    assert texts(checked(renewed.collection), "SeqTp") == ["FRST"]


@pytest.mark.parametrize("reason", ["MD06", "MS03", ""])
def test_other_returns_stop_only_their_own_invoice(reason: str) -> None:
    assert texts(checked(collect_july(reason).collection), "EndToEndId") == ["R-2"]


def test_a_new_account_under_the_same_mandate_is_an_amendment() -> None:
    root = checked(collect_july(None, buyer=member(1, iban=member(2).iban)).collection)
    assert (texts(root, "SeqTp"), texts(root, "AmdmntInd")) == (["RCUR"], ["true"])
    assert root.findtext(".//{*}OrgnlDbtrAcct/{*}Id/{*}Othr/{*}Id") == "SMNDA"
    assert not texts(checked(collect_july(None).collection), "AmdmntInd")


@pytest.mark.parametrize("is_stored", [True, False])
def test_another_creditor_is_an_amendment_also_after_a_batch_of_version_0_2(
    is_stored: bool,
) -> None:
    june = document("R-1", member(1), 4210, mandate=mandate(1))
    july = document("R-2", member(1), 800, mandate=mandate(1))
    (batch,) = files([june]).batches
    assert batch.creditor
    batch = batch if is_stored else replace(batch, creditor=None)
    successor = replace(COMMUNITY, creditor_id="AT88ZZZ00000000001")
    root = checked(sepa_files(successor, [june, july], [], [batch], CREATED).collection)
    original = root.findtext(".//{*}OrgnlCdtrSchmeId/{*}Id/{*}PrvtId/{*}Othr/{*}Id")
    assert original == COMMUNITY.creditor_id


SWISS = {"iban": "CH9300762011623852957", "bic": "ubsw chzh 80a"}


@pytest.mark.parametrize(
    ("own", "changes", "is_debited", "is_paid"),
    [
        ({}, SWISS, True, True),
        ({}, SWISS | {"bic": ""}, False, False),
        ({}, SWISS | {"bic": "UBS"}, False, False),
        ({}, SWISS | {"street": ""}, False, True),
        ({"town": ""}, SWISS, True, False),
        (SWISS, {}, True, True),
        (SWISS, {"town": ""}, False, True),
        ({}, {"town": "", "bic": "COBADEFFXXX"}, True, True),
    ],
)
def test_outside_the_eea_a_payment_has_the_bic_and_the_payers_address(
    own: dict[str, str], changes: dict[str, str], is_debited: bool, is_paid: bool
) -> None:
    who = member(1, **changes)
    documents = [
        document("R-1", who, 4210, mandate=mandate(1)),
        document("G-1", who, 500, kind="self_billed"),
    ]
    result = sepa_files(replace(COMMUNITY, **own), documents, [], [], CREATED)
    assert (bool(result.collection), bool(result.payout)) == (is_debited, is_paid)
    assert len(result.left_out) == 2 - is_debited - is_paid
    is_abroad = "iban" in own | changes
    for xml in filter(None, (result.collection, result.payout)):
        root = checked(xml)
        assert texts(root, "BICFI") == (["UBSWCHZH80A"] if is_abroad else [])
        assert bool(root.findtext(".//{*}Dbtr/{*}PstlAdr/{*}StrtNm")) >= is_abroad


def test_an_account_outside_the_sepa_area_is_left_out() -> None:
    abroad = member(1, iban="TR330006100519786457841326")
    result = files([document("G-1", abroad, 500, kind="self_billed")])
    assert not result.payout
    assert "outside the SEPA area" in result.left_out[0].message


def test_batch_ids_ignore_the_fields_that_earlier_versions_did_not_store() -> None:
    (batch,) = files([document("R-1", member(1), 4210, mandate=mandate(1))]).batches
    assert batch == batch_of(CREATED.date(), batch.day, [BatchItem("R-1", 4210, "M-1")])


def test_a_member_may_have_one_reference_for_ever() -> None:
    may = document("R-1", member(1), 4210, reference="M-0001", mandate=mandate(1))
    june = document("R-2", member(1), 800, reference="M-0001", mandate=mandate(1))
    first = files([may]).batches
    assert [batch.cents for batch in files([may, june], (), first).batches] == [800]
    paid = Payment(BankRow(first[0].day, 4210, ""), (("M-0001", 4210),))
    second = files([may, june], [paid], first).batches
    assert [batch.cents for batch in second] == [800]
    assert not files([may, june], [paid], [*first, *second]).batches


def test_what_was_paid_twice_is_paid_back_once() -> None:
    invoice = document("R-2026-1", member(1), 4210, mandate=mandate(1))
    sent = files([invoice]).batches
    row = BankRow(date(2026, 6, 15), 4210, "")
    paid = [Payment(row, (("R-2026-1", 4210),))] * 2
    (back,) = files([invoice], paid, sent).batches
    assert back.cents == -4210
    assert not files([invoice], paid, [*sent, back]).batches


def test_a_mandate_is_first_once() -> None:
    may = document("R-2026-1", member(1), 4210, mandate=mandate(1))
    june = document("R-2026-2", member(1), 800, mandate=mandate(1), due=date(2026, 7, 15))
    assert texts(checked(files([may, june]).collection), "SeqTp") == ["FRST", "RCUR"]
    root = checked(files([may, june], (), files([may]).batches).collection)
    assert (texts(root, "SeqTp"), texts(root, "EndToEndId")) == (["RCUR"], ["R-2026-2"])


@pytest.mark.parametrize(
    ("who", "consent", "reference", "words"),
    [
        (member(1, iban="DE89370400440532013001"), mandate(1), "R-2026-1", "IBAN"),
        (member(1, iban=""), mandate(1), "R-2026-1", "has no IBAN"),
        (member(1, name="中文"), mandate(1), "R-2026-1", "Latin"),
        (member(1), mandate(1, date(2020, 1, 1)), "R-2026-1", "36 months"),
        (member(1), mandate(1, date(2027, 1, 1)), "R-2026-1", "not valid on"),
        (member(1), Mandate("", date(2026, 1, 2)), "R-2026-1", "allowed: 1 to 35"),
        (member(1), Mandate("M//1", date(2026, 1, 2)), "R-2026-1", "allowed: 1 to 35"),
        (member(1), Mandate("1/", date(2026, 1, 2)), "R-2026-1", "allowed: 1 to 35"),
        (member(1), Mandate("M" * 36, date(2026, 1, 2)), "R-2026-1", "allowed: 1 to 35"),
    ],
)
def test_one_member_with_wrong_data_stops_nobody_else(
    who: Party, consent: Mandate, reference: str, words: str
) -> None:
    invoices = [
        document("R-2026-1", who, 4210, mandate=consent, reference=reference),
        document("R-2026-2", member(2), 1999, mandate=mandate(2)),
    ]
    found = files(invoices)
    assert texts(checked(found.collection), "EndToEndId") == ["R-2026-2"]
    (problem,) = found.left_out
    assert problem.where == f"{who.name}, {reference}"
    assert words in problem.message


def test_the_community_needs_an_account_and_a_creditor_identifier() -> None:
    nobody = replace(COMMUNITY, iban="", creditor_id="AT00ZZZ0")
    invoice = document("R-2026-1", member(1), 4210, mandate=mandate(1))
    with pytest.raises(InputError) as wrong:
        sepa_files(nobody, [invoice], [], [], CREATED)
    assert len(wrong.value.problems) == 2


@settings(max_examples=100, deadline=None)
@given(st.text(max_size=90), st.text(max_size=90), st.text(max_size=40), st.integers(1, 10**11 - 1))
def test_any_text_gives_a_valid_file_or_a_message(
    name: str, street: str, town: str, cents: int
) -> None:
    who = member(1, name=name, street=street, town=town, post_code=street)
    found = files([document("R-1", who, cents, mandate=mandate(1))])
    assert bool(found.batches) != bool(found.left_out)
    if found.batches:
        checked(found.collection)
