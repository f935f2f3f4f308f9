"""The XML keeps the rules of EN 16931, and bookkeeping programs find the printed numbers in it."""

import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from threading import Barrier, BrokenBarrierError

import pytest
from lxml import etree
from tests.support.document_cases import (
    COMMUNITY,
    INVOICE,
    MANDATE,
    SELF_BILLED,
    SMALL,
    lines,
    taxed,
)
from tests.support.document_rules import broken_rules

from gridpact.community.invoicing import Document
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.tax_profile import load_shipped_profiles
from gridpact.community.invoicing.validation import check_document
from gridpact.community.invoicing.vat import vat_of

CORRECTED = lines(
    ("Strom aus der Gemeinschaft", 1_001, "kWh", 123_456, SMALL),
    ("Korrektur", -9_999, "kWh", 123_456, SMALL),
    ("Ersatzkarte", 3000, "piece", 333_333, SMALL),
    first_day=INVOICE.first_day,
    last_day=INVOICE.first_day,
)
DOCUMENTS = {
    "380": INVOICE,
    "389": SELF_BILLED,
    "381": replace(INVOICE, number="S-1", cancels=INVOICE.number),
    "261": replace(SELF_BILLED, number="S-2", cancels=SELF_BILLED.number),
    "direct debit": replace(INVOICE, mandate=MANDATE),
    "corrections": replace(INVOICE, lines=CORRECTED, metering_points=("1", "2"), notes=("<&>",)),
    **{
        f"{country} {status}": taxed(SELF_BILLED, vat_of(country, status))
        for country, profile in load_shipped_profiles().items()
        for status in profile.vat
    },
}


@pytest.mark.parametrize("document", DOCUMENTS.values(), ids=DOCUMENTS)
def test_xml_keeps_the_rules_of_en_16931(document: Document) -> None:
    check_document(document)
    assert broken_rules(write_xml(document)) == []


def test_broken_twin_is_caught() -> None:
    """One cent more in a line, and the lines no longer add up to the total."""
    xml = write_xml(INVOICE)
    assert b">25.72<" in xml
    assert "BR-CO-10" in broken_rules(xml.replace(b">25.72<", b">25.73<"))


@pytest.mark.parametrize("code", ["380", "389", "381", "261"])
def test_type_follows_kind_and_cancellation(code: str) -> None:
    xml = write_xml(DOCUMENTS[code]).decode()
    assert f"<ram:TypeCode>{code}</ram:TypeCode>" in xml
    assert ("<ram:InvoiceReferencedDocument>" in xml) == (code in {"381", "261"})


def test_nobody_is_told_to_pay_a_cancellation() -> None:
    collected = replace(INVOICE, mandate=MANDATE)
    assert b"<ram:TypeCode>59<" in write_xml(collected)
    assert b"PaymentMeans" not in write_xml(replace(collected, number="S-1", cancels="R-1"))


def test_numbers_are_exact() -> None:
    xml = write_xml(DOCUMENTS["corrections"]).decode()
    assert '<ram:BilledQuantity unitCode="KWH">-9.999<' in xml
    assert "<ram:ChargeAmount>0.123456<" in xml
    assert "<ram:DuePayableAmount>-0.11<" in xml  # 0.123579... - 1.234437... + 0.999999 euros
    assert "<ram:Content>&lt;&amp;&gt;<" in xml


def test_no_numbers_of_vat_where_it_does_not_apply() -> None:
    """BR-O-02, although the community has one."""
    private = taxed(SELF_BILLED, vat_of("AT", "private"))
    assert private.buyer == COMMUNITY
    assert COMMUNITY.vat_id.encode() not in write_xml(private)


def test_threads_do_not_parse_the_schema_side_by_side(monkeypatch):
    parse, calls, meeting = etree.XMLSchema, [], Barrier(2)

    def parse_in_company(**options):
        calls.append(options)
        with suppress(BrokenBarrierError):
            meeting.wait(timeout=0.5)
        return parse(**options)

    expected = write_xml(INVOICE)
    monkeypatch.delitem(sys.modules, "gridpact.community.invoicing.factur_x_schema")
    monkeypatch.setattr(etree, "XMLSchema", parse_in_company)
    with ThreadPoolExecutor(2) as pool:
        assert list(pool.map(write_xml, [INVOICE] * 2)) == [expected] * 2
    assert len(calls) == 1
