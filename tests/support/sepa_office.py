"""A community that collects by direct debit, with readings of 30 June and 1 July 2026.

Each day Ada takes 0.96 EUR and Ben 0.96 EUR of energy, and Sun earns 1.60 EUR.
"""

from datetime import UTC, date, datetime

from lxml import etree
from tests.support.community_folder import ADA, BEN, SUN, day_file, join, new_office, take
from tests.unit.community.banking.test_sepa import checked

from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.payments.bookings import book
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.payments.batches import prepare
from gridpact.node.signer.keyfile import unlock

ADA_IBAN, BEN_IBAN = "AT483200000012345864", "NL91ABNA0417164300"
SUN_IBAN, NEW_IBAN = "AT026000000001349870", "DE89370400440532013000"
DAYS = "30.06.2026;01.07.2026"
HEADER = "Nr;Name;Zählpunkt;Richtung;von;bis;IBAN;Mandatsreferenz;Mandatsdatum"
ROWS = (
    f"1;Ada Moser;{ADA};Verbrauch;{DAYS};{ADA_IBAN};M-1;10.01.2026",
    f"2;Sun GmbH;{SUN};Erzeugung;{DAYS};{SUN_IBAN};;",
    f"3;Ben Kern;{BEN};Verbrauch;{DAYS};{BEN_IBAN};M-3;11.01.2026",
)
TABLE = "\n".join([HEADER, *ROWS])


def build_office(folder, table=TABLE, profile=None):
    office = configure(new_office(folder, table, profile), creditor_id='"AT61ZZZ01234567890"')
    for day in (date(2026, 6, 30), date(2026, 7, 1)):
        take(office, day_file(folder, day, ben=True))
    return office


def configure(office, **values):
    path = office.folder / SETTINGS
    lines = path.read_text().splitlines()
    for key, value in values.items():
        lines[[line.split(" ")[0] for line in lines].index(key)] = f"{key} = {value}"
    path.write_text("\n".join(lines))
    return Office.open(office.folder)


def edit_members(office, *replacements):
    table = TABLE
    for old, new in replacements:
        assert old in table
        table = table.replace(old, new)
    join(office, table)


def close_month(office, month):
    """Close June or July on the third of the next month; its documents are due on the 17th."""
    return close(office, f"2026-{month:02}", unlock(office.folder / KEY), date(2026, month + 1, 3))


class Run:
    """The outcome of writing the bank's files on a day, validated against the schemas."""

    def __init__(self, office, month, day):
        self.written, problems = prepare(office, datetime(2026, month, day, 9, tzinfo=UTC))
        self.codes = [problem.code for problem in problems]
        self.problems = "\n".join(map(str, problems)).replace("\xa0", " ")
        self.paths = {path.name.split("-")[4].removesuffix(".xml"): path for path in self.written}
        self.roots = {kind: checked(path.read_bytes()) for kind, path in self.paths.items()}

    def texts(self, path, kind="collection"):
        root = self.roots.get(kind, etree.Element("empty"))
        return [element.text for element in root.iterfind(".//{*}" + path.replace("/", "/{*}"))]

    @property
    def ids(self):
        tags = ("MsgId", "PmtInfId", "EndToEndId")
        return [text for kind in self.roots for tag in tags for text in self.texts(tag, kind)]

    def entries(self, kind="collection"):
        """Return the cents, end-to-end id and IBAN of each transaction, as the bank books them."""
        sign, role = (1, "Dbtr") if kind == "collection" else (-1, "Cdtr")
        amounts = [sign * int(text.replace(".", "")) for text in self.texts("InstdAmt", kind)]
        ids, accounts = self.texts("EndToEndId", kind), self.texts(f"{role}Acct/Id/IBAN", kind)
        return list(zip(amounts, ids, accounts, strict=True))


def book_entries(office, day, entries, reason="", today=date(2026, 12, 1), family=""):
    """Book a CAMT.053 with these transactions or, given a reason, with their returns."""
    xml = ""
    code = family and f"<BkTxCd><Domn><Cd>PMNT</Cd><Fmly><Cd>{family}</Cd></Fmly></Domn></BkTxCd>"
    for cents, end_to_end_id, account in entries:
        direction = "CRDT" if (cents > 0) != bool(reason) else "DBIT"
        role = "Dbtr" if cents > 0 else "Cdtr"
        xml += (
            f'<Ntry><Amt Ccy="EUR">{abs(cents) / 100:.2f}</Amt><CdtDbtInd>{direction}</CdtDbtInd>'
            f"<Sts><Cd>BOOK</Cd></Sts><BookgDt><Dt>{day}</Dt></BookgDt>{code}<NtryDtls><TxDtls>"
            f"<Refs><EndToEndId>{end_to_end_id}</EndToEndId></Refs><RltdPties><{role}Acct><Id>"
            f"<IBAN>{account}</IBAN></Id></{role}Acct></RltdPties>"
            + (f"<RtrInf><Rsn><Cd>{reason}</Cd></Rsn></RtrInf>" if reason else "")
            + "</TxDtls></NtryDtls></Ntry>\n"
        )
    path = office.folder.parent / "statement.xml"
    path.write_text(
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><Stmt>\n'
        f"{xml}</Stmt></BkToCstmrStmt></Document>"
    )
    result = book(office, [path], unlock(office.folder / KEY), today)
    assert not result.unmatched
