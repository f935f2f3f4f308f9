"""CAMT.052, .053 and .054: balances, accounts, batches, returns and charges."""

import pytest

from gridpact.community.banking.readers.camt import read_camt
from gridpact.community.banking.readers.options import ReadOptions
from gridpact.core.errors import InputError

OWN, ADA = "AT611904300234573201", "AT821904300234573211"


def amount(cents):
    indicator = "CRDT" if cents >= 0 else "DBIT"
    return f'<Amt Ccy="EUR">{abs(cents) / 100:.2f}</Amt><CdtDbtInd>{indicator}</CdtDbtInd>'


def entry(cents, *parts, status="BOOK", extra=""):
    details = "".join(f"<TxDtls>{part}</TxDtls>" for part in parts)
    return (
        f"<Ntry>{amount(cents)}<Sts>{status}</Sts><BookgDt><Dt>2026-07-16</Dt></BookgDt>{extra}"
        f"<NtryDtls><Btch><PmtInfId>B1</PmtInfId></Btch>{details}</NtryDtls></Ntry>"
    )


def balance(code, cents):
    return f"<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp>{amount(cents)}</Bal>"


def read(content, outer="BkToCstmrStmt", inner="Stmt", account=OWN):
    text = f"<{inner}><Acct><Id><IBAN>{account}</IBAN></Id></Acct>{content}</{inner}>"
    document = f"<Document xmlns='urn:x'><{outer}>{text}</{outer}></Document>"
    return read_camt(document.encode(), "s.xml", ReadOptions(own_iban=OWN))


@pytest.mark.parametrize(
    "tags",
    [("BkToCstmrAcctRpt", "Rpt"), ("BkToCstmrStmt", "Stmt"), ("BkToCstmrDbtCdtNtfctn", "Ntfctn")],
)
def test_every_transaction_has_its_own_place_in_a_file_of_one_line(tags):
    entries = entry(300, amount(100), amount(200)) + entry(900, status="PDNG") + entry(0)
    statement = read(balance("PRCD", -100) + balance("CLBD", 200) + entries, *tags)
    assert [(row.place, row.cents, row.batch_id) for row in statement.rows] == [
        ("s.xml:1", 100, "B1"),
        ("s.xml:1.2", 200, "B1"),
    ]
    assert [(row.place, row.kind) for row in statement.skipped] == [
        ("s.xml:1.3", "not_executed"),
        ("s.xml:1.4", "no_transaction"),
    ]
    assert statement.balance_checked


@pytest.mark.parametrize(
    ("content", "error"),
    [
        (balance("OPBD", 0) + balance("CLBD", 200) + entry(100), "closing balance 2"),
        (entry(100).replace("CRDT", ""), "CdtDbtInd"),
        (entry(100).replace("1.00", "1.005"), "Amt"),
        (entry(100).replace("EUR", "CHF"), "currency is 'CHF'"),
        (entry(100, status="ODD"), "Sts"),
    ],
)
def test_rejects_an_inconsistent_statement(content, error):
    with pytest.raises(InputError, match=error):
        read(content)


def test_rejects_another_account():
    with pytest.raises(InputError, match=f"--account {ADA}"):
        read(entry(100), account=ADA)


CHARGE = f"<Chrgs>{amount(-50)}</Chrgs>"
INCLUDED = f"<Chrgs><Rcrd>{amount(-50)}<ChrgInclInd>true</ChrgInclInd></Rcrd></Chrgs>"
INSTRUCTED = '<AmtDtls><TxAmt><Amt Ccy="EUR">18.00</Amt></TxAmt></AmtDtls>'


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (entry(-1850, INSTRUCTED + CHARGE), [(-1850, -50)]),
        (entry(1750, INSTRUCTED + CHARGE), [(1750, -50)]),
        (entry(-1850, INCLUDED), [(-1850, -50)]),
        (entry(-1800, INSTRUCTED + CHARGE), [(-1800, 0)]),
        (entry(-1950, INSTRUCTED + CHARGE, amount(-100)), [(-1850, -50), (-100, 0)]),
        (entry(250, amount(100), amount(200), extra=CHARGE), [(100, 0), (200, 0), (-50, -50)]),
        (entry(999, amount(100), amount(200)), [(999, 0)]),
    ],
)
def test_reports_only_charges_that_are_inside_the_amount(content, expected):
    assert [(row.cents, row.charge_cents) for row in read(content).rows] == expected


@pytest.mark.parametrize(("member", "community"), [("Dbtr", "Cdtr"), ("Cdtr", "Dbtr")])
def test_finds_the_counterparty_of_a_return_in_either_role(member, community):
    part = (
        "<Refs><EndToEndId>E1</EndToEndId><MndtId>M1</MndtId></Refs><RltdPties>"
        f"<{member}><Nm>Ada</Nm></{member}><{member}Acct><Id><IBAN>{ADA}</IBAN></Id></{member}Acct>"
        f"<{community}Acct><Id><IBAN>{OWN}</IBAN></Id></{community}Acct></RltdPties>"
        "<RmtInf><Ustrd>June</Ustrd></RmtInf><RtrInf><Rsn><Cd>AM04</Cd></Rsn></RtrInf>"
    )
    (row,) = read(entry(-100, part)).rows
    assert (row.name, row.iban, row.remittance) == ("Ada", ADA, "June")
    assert (row.end_to_end_id, row.mandate_id, row.reason) == ("E1", "M1", "AM04")


def test_an_entry_without_a_booking_date_takes_its_value_date_or_the_day_of_its_report():
    period = "<FrToDt><FrDtTm>2026-07-14T00:00:00</FrDtTm><ToDtTm>{}T23:59:59</ToDtTm></FrToDt>"
    both = entry(100, extra="<ValDt><DtTm>2026-07-15T08:00:00</DtTm></ValDt>")
    valued, undated = (text.replace("BookgDt", "Other") for text in (both, entry(100)))
    rows = read(period.format("2026-07-14") + both + valued + undated).rows
    assert [row.day.day for row in rows] == [16, 15, 14]
    for content in (period.format("2026-07-15") + undated, undated, both.replace("-16", "-36")):
        with pytest.raises(InputError):
            read(content)
