"""Every field of a bank row, from each place in which CAMT and MT940 can state it."""

from dataclasses import astuple
from datetime import date

import pytest
from tests.unit.community.banking.readers.test_camt import ADA, OWN, amount, balance, entry, read

from gridpact.community.banking.items import BankRow
from gridpact.community.banking.readers.camt import read_camt
from gridpact.community.banking.readers.options import ReadOptions
from gridpact.community.banking.readers.swift import is_mt940, read_mt940
from gridpact.core.errors import InputError

DAY = date(2026, 7, 16)


def nest(path, content):
    for tag in reversed(path.split("/")):
        content = f"<{tag}>{content}</{tag}>"
    return content


def party(role, name, iban, path="Nm"):
    return nest(f"{role}/{path}", name) + nest(f"{role}Acct/Id/IBAN", iban)


def euros(tag, text, currency="EUR"):
    return f'<{tag} Ccy="{currency}">{text}</{tag}>'


@pytest.mark.parametrize(("cents", "role", "own"), [(1, "Dbtr", "Cdtr"), (-1, "Cdtr", "Dbtr")])
@pytest.mark.parametrize("name_path", ["Nm", "Pty/Nm"])
def test_camt_transaction_with_all_details(cents, role, own, name_path):
    references = {"AcctSvcrRef": "T1", "PmtInfId": "P1", "EndToEndId": "E1", "MndtId": "M1"}
    part = (
        nest("Refs", "".join(map(nest, references, references.values(), strict=True)))
        + nest("RltdPties", party(role, "Ada \n M", ADA, name_path) + party(own, "", OWN))
        + nest("RltdAgts/DbtrAgt/Nm", "Bank")
        + nest("Svcr/Nm", "Branch")
        + "<RmtInf><Ustrd> June  rate</Ustrd><Ustrd/><Ustrd>NOTPROVIDED</Ustrd><Strd>"
        + nest("CdtrRefInf/Ref", "RF<!-- c -->18<?p i?>")
        + "<AddtlRmtInf>thanks</AddtlRmtInf></Strd></RmtInf>"
    )
    (row,) = read(entry(cents, part, extra=nest("AcctSvcrRef", "N1"))).rows
    text = f"B1 | P1 | E1 | M1 | Ada M | {ADA} | June rate | RF18"
    remittance = "June rate NOTPROVIDED RF18 thanks"
    assert astuple(row) == (
        *(DAY, cents, text, "T1", "", "s.xml:1"),
        *(ADA, "Ada M", remittance, "E1", "M1", "P1", 0, False, None),
    )


@pytest.mark.parametrize(
    ("batches", "batch_id"),
    [
        ("<Btch><MsgId>G1</MsgId><PmtInfId>B1</PmtInfId></Btch>", "B1"),
        ("<Btch><MsgId>G1</MsgId></Btch>", "G1"),
        ("<Btch><MsgId>G1</MsgId></Btch>" * 2, "G2"),
        ("<Btch><MsgId>NOTPROVIDED</MsgId></Btch>", "G2"),
    ],
)
def test_camt_batch_id_comes_from_the_most_specific_place(batches, batch_id):
    content = entry(100, nest("Refs/MsgId", "G2"))
    (row,) = read(content.replace("<Btch><PmtInfId>B1</PmtInfId></Btch>", batches)).rows
    assert row.batch_id == batch_id


@pytest.mark.parametrize(
    ("extra", "parties", "expected"),
    [
        (nest("RvslInd", "true"), party("Dbtr", "Ada", ADA), ("Ada", ADA)),
        (nest("RvslInd", "1"), party("Dbtr", "Ada", ""), ("Ada", "")),
        (nest("RvslInd", "1"), party("Dbtr", "", ADA), ("", ADA)),
        (nest("RvslInd", "1"), party("Dbtr", "Ada", ADA) + party("Cdtr", "Ben", ""), ("", "")),
        (nest("RvslInd", "false"), party("Dbtr", "Ada", ADA), ("", "")),
    ],
)
def test_camt_reversal_takes_the_only_other_party(extra, parties, expected):
    (row,) = read(entry(-100, nest("RltdPties", parties), extra=extra)).rows
    assert (row.name, row.iban) == expected


def test_camt_parts_keep_their_own_direction_and_the_charge_gets_a_row():
    charges = euros("TtlChrgsAndTaxAmt", "0.30"), euros("Amt", ".2"), euros("Amt", "9", "CHF")
    extra = nest("AcctSvcrRef", "N1") + "".join(nest("Chrgs", charge) for charge in charges)
    first = nest("AmtDtls/InstdAmt", euros("Amt", "3.000")) + nest("RltdPties/Dbtr/Nm", "Ada")
    rows = read(entry(150, first, amount(-100), extra=extra)).rows
    assert rows == (
        BankRow(DAY, 300, "Ada", "N1"),
        BankRow(DAY, -100, "", "N1"),
        BankRow(DAY, -50, "Chrgs", "N1"),
    )
    assert [(row.name, row.charge_cents) for row in rows] == [("Ada", 0), ("", 0), ("", -50)]


@pytest.mark.parametrize(("flag", "cents"), [("1", -50), ("false", 0)])
@pytest.mark.parametrize("parts", [(), ("",)])
def test_camt_charge_of_an_entry_counts_if_it_is_flagged_as_included(flag, cents, parts):
    charge = nest("Chrgs/Rcrd", amount(-50) + nest("ChrgInclInd", flag))
    assert read(entry(-1850, *parts, extra=charge)).rows[0].charge_cents == cents


@pytest.mark.parametrize(
    ("status", "kinds"),
    [("", []), (nest("Cd", "INFO"), ["not_executed"]), (nest("Prtry", "FUTR"), ["not_executed"])],
)
def test_camt_status_decides_whether_an_entry_is_booked(status, kinds):
    content = entry(100, status=status).replace(
        "<Dt>2026-07-16</Dt>", "<DtTm>2026-07-16T23:00</DtTm>"
    )
    statement = read(content + balance("CLBD", 5))
    assert (statement.name, statement.balance_checked) == ("s.xml", False)
    assert [row.kind for row in statement.skipped] == kinds
    assert [row.day for row in statement.rows] == ([] if kinds else [DAY])


def test_camt_account_is_checked_by_national_number_and_currency():
    def read_account(number, currency):
        account = nest("Acct", nest("Id/Othr/Id", number) + nest("Ccy", currency))
        document = " \n" + nest("Document/BkToCstmrStmt/Stmt", account + entry(100))
        return read_camt(document.encode(), "s.xml", ReadOptions(own_iban=OWN))

    assert len(read_account("234573201", "XXX").rows) == 1
    for number, currency in (("4711", "EUR"), ("234573201", "CHF")):
        with pytest.raises(InputError) as error:
            read_account(number, currency)
        assert [problem.where for problem in error.value.problems] == ["s.xml:1"]


def read_swift(*lines, closing="C260716EUR87,00"):
    text = "\n".join(
        [":20:A", f":25:{OWN}", "4711", ":60F:C260715EUR100,00", *lines, f":62F:{closing}"]
    )
    return read_mt940(text, "s.sta", ReadOptions(own_iban=OWN))


@pytest.mark.parametrize(
    ("details", "text"),
    [
        (
            (
                "159?00RETOURE?20EREF+E1?21KREF+B1?22MREF+M1?23SVWZ+Ju?24ne"
                f"?31{ADA}?32Ada?33 M?34902"
            ),
            f"RETOURE | EREF+E1 | KREF+B1 | MREF+M1 | SVWZ+June | {ADA} | Ada M | 902",
        ),
        (f"/IBAN/{ADA}/NAME/Ada M/EREF/E1/MARF/M1/PREF/B1/RTRN/AC04 x/REMI/STRD/ISO/June/", ""),
        (f"/CNTP/{ADA}//Ada M/Linz//EREF/E1//MARF/M1//PREF/B1//RTRN/AC04//REMI/June", ""),
    ],
)
def test_mt940_entry_with_all_details(details, text):
    statement = read_swift(":61:260716D13,00NTRFOWN-1//BANK", "extra", f":86:{details}")
    reference = "OWN-1 B1" if "KREF" in details else "OWN-1"  # the library appends KREF
    assert (statement.name, statement.balance_checked) == ("s.sta", True)
    assert astuple(*statement.rows) == (
        *(DAY, -1300, f"{text or details} | {reference} | extra", "", "AC04", "s.sta:5"),
        *(ADA, "Ada M", "June", "E1", "M1", "B1", 0, False, 8700),
    )


@pytest.mark.parametrize(
    ("details", "text"),
    [
        ([], ""),
        ([":86:see /EREF/E1", ":86: and", "", " so on"], "see /EREF/E1and so on"),
        ([":86:a", ":NS:22b", "c", ":64:C260716EUR1,00", ":65:C260716EUR1,00"], "a"),
        ([":86:a", "-}", "{1:b", ":21:c"], "a"),
        ([":86:a", "- ", "b", ":28C:1"], "a"),
        ([":86:166?00GUTSCHRIFT?34902"], "GUTSCHRIFT | 902"),
    ],
)
def test_mt940_entry_without_structured_details(details, text):
    (row,) = read_swift(":61:260716D13,00NTRFNONREF", *details).rows
    assert astuple(row) == astuple(BankRow(DAY, -1300, text, place="s.sta:5", balance_cents=8700))


@pytest.mark.parametrize(("original", "cents"), [("0,01", -1299), ("13,00", 0), ("14,00", 0)])
def test_mt940_charge_is_the_excess_over_the_original_amount(original, cents):
    (row,) = read_swift(":61:260716D13,00NRTINONREF", f":86:109?00R?20OAMT+{original}").rows
    assert row.charge_cents == cents


def test_mt940_entry_of_zero_is_skipped():
    statement = read_swift(":61:260716C0,NMSCNONREF", closing="C260716EUR100,")
    assert (statement.rows, [row.kind for row in statement.skipped]) == ((), ["no_transaction"])


@pytest.mark.parametrize(
    ("lines", "line"),
    [
        ([":60F:C260715EUR100,00"], 5),
        ([":62F:C260715EUR100,00"], 6),
        ([":62F:C260715EUR100,00", ":61:260716D13,00NTRFNONREF"], 6),
        ([":61:260716D13,001NTRFNONREF"], 5),
    ],
)
def test_mt940_is_rejected_at_the_faulty_field(lines, line):
    with pytest.raises(InputError) as error:
        read_swift(*lines)
    assert [problem.where for problem in error.value.problems] == [f"s.sta:{line}"]


def test_mt940_needs_an_account_and_a_balance_or_entry():
    texts = (":25:a\n:60M:b", ":25:a\n:61:b", ":25:a", ":60F:b")
    assert list(map(is_mt940, texts)) == [True, True, False, False]
