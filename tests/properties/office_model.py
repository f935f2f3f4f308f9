"""An independent model of a community and its bank. It imports nothing from gridpact.

Three consumers and one plant take part on four days around a month's end. The plant always covers
the consumers, so the shared energy of a day is exactly their consumption and nothing is rounded.
"""

from collections import Counter
from dataclasses import dataclass, field
from datetime import date, timedelta
from itertools import groupby
from xml.etree import ElementTree as ET

from stdnum import iban

DAYS = [date(2026, 1, 30) + timedelta(days=n) for n in range(4)]
*CONSUMERS, PLANT = POINTS = [f"AT{n:031}" for n in range(1, 5)]
FEED_IN_CENTS = 7


@dataclass
class Member:
    number: int
    name: str
    has_mandate: bool
    is_own: bool = field(default=False, kw_only=True)
    """Whether this is the community itself, which gets no documents."""

    @property
    def email(self):
        """The model recognises members on documents by this address, which gridpact only copies."""
        return f"member{self.number}@example.org"

    @property
    def iban(self):
        rest = f"19043{self.number:011}"
        return f"AT{iban.calc_check_digits(f'AT00{rest}')}{rest}"


@dataclass
class Community:
    members: list[Member]
    holders: dict[tuple[str, date], int | None]
    """The number of the member who holds a metering point on a day."""
    hourly_wh: dict[tuple[str, date], int]
    price_cents: dict[date, int]
    """The consumers' price from each day on."""

    def find_member(self, number):
        return next(member for member in self.members if member.number == number)

    def write_table(self, with_numbers, rng):
        rows = []
        for point in POINTS:
            for number, run in groupby(DAYS, lambda day, point=point: self.holders[point, day]):
                if number is not None:
                    days, member = list(run), self.find_member(number)
                    direction = "Erzeugung" if point == PLANT else "Verbrauch"
                    cells = [member.name, point, direction, days[0], days[-1], member.email]
                    cells += [member.iban, "2026-01-01" if member.has_mandate else ""]
                    cells += ["ja" if member.is_own else ""]
                    rows.append(";".join(map(str, [number, *cells] if with_numbers else cells)))
        rng.shuffle(rows)  # every version of the table is sorted differently
        header = "Name;Zählpunkt;Richtung;von;bis;E-Mail;IBAN;Mandatsdatum;Gemeinschaftseigen"
        return "\n".join([f"Mitgliedsnummer;{header}" if with_numbers else header, *rows]) + "\n"

    def write_readings(self, days):
        rows = [";".join(["Zeit", *(f"{point} kWh" for point in POINTS)])]
        for day in days:
            cells = ";".join(f"{self.hourly_wh[point, day] / 1000:.3f}" for point in POINTS)
            rows += [f"{day} {hour:02}:00;{cells}" for hour in range(24)]
        return "\n".join(rows) + "\n"

    def sum_energy(self, last_day):
        """Return Wh by member's e-mail, kind of document and price in cents."""
        energy = Counter()
        for day in (day for day in DAYS if day <= last_day):
            price = self.price_cents[max(since for since in self.price_cents if since <= day)]
            seller = self.holders[PLANT, day]
            for point in CONSUMERS:
                if seller is not None and (buyer := self.holders[point, day]) is not None:
                    wh = 24 * self.hourly_wh[point, day]
                    energy[self.find_member(buyer).email, "invoice", price] += wh
                    energy[self.find_member(seller).email, "self_billed", FEED_IN_CENTS] += wh
        own = {member.email for member in self.members if member.is_own}
        return Counter({key: wh for key, wh in energy.items() if key[0] not in own})


@dataclass
class Transaction:
    """One member's money on the account; positive amounts reach the community."""

    cents: int
    iban: str
    text: str
    end_to_end_id: str = "NOTPROVIDED"
    mandate: str = ""
    reason: str = ""
    parts: dict[str, int] = field(default_factory=dict)
    """The true division among payment references, which no statement shows."""


@dataclass
class Entry:
    day: date
    transactions: list[Transaction]
    batch: str = ""

    @property
    def cents(self):
        return sum(transaction.cents for transaction in self.transactions)


def read_sepa_file(data):
    """Return the batches of a direct debit or credit transfer file as future entries."""
    entries = []
    for block in ET.fromstring(data).iterfind(".//{*}PmtInf"):  # noqa: S314 - our own output
        is_debit = block.findtext("{*}PmtMtd") == "DD"
        day = block.findtext("{*}ReqdColltnDt" if is_debit else "{*}ReqdExctnDt/{*}Dt")
        transactions = [
            Transaction(
                int(item.findtext(".//{*}InstdAmt").replace(".", "")) * (1 if is_debit else -1),
                item.findtext("{*}DbtrAcct//{*}IBAN" if is_debit else "{*}CdtrAcct//{*}IBAN"),
                " ".join("".join(item.find("{*}RmtInf").itertext()).split()),
                item.findtext(".//{*}EndToEndId"),
                item.findtext(".//{*}MndtId") or "",
            )
            for item in block.iterfind("{*}DrctDbtTxInf" if is_debit else "{*}CdtTrfTxInf")
        ]
        entries.append(Entry(date.fromisoformat(day), transactions, block.findtext("{*}PmtInfId")))
    return entries


def write_csv(entries, itemised):
    rows = ["Buchungsdatum;Betrag;Währung;IBAN Auftraggeber/Empfänger;Verwendungszweck"]
    for entry in entries:
        total = Transaction(entry.cents, "", f"SEPA Sammelauftrag {entry.batch}")
        for item in entry.transactions if itemised or not entry.batch else [total]:
            amount = f"{item.cents / 100:+.2f}".replace(".", ",")
            rows.append(f"{entry.day:%d.%m.%Y};{amount};EUR;{item.iban};{item.text}")
    return "\n".join(rows) + "\n"


def write_statement(entries, after, until):
    """Return the account's statement for the days after one and until another, with balances."""
    balances = ""
    for code, day, last in (("OPBD", after + timedelta(days=1), after), ("CLBD", until, until)):
        cents = 10**6 + sum(entry.cents for entry in entries if entry.day <= last)
        balances += (
            f"<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp>{write_amount(cents)}"
            f"<Dt><Dt>{day}</Dt></Dt></Bal>"
        )
    own = sorted((entry for entry in entries if after < entry.day <= until), key=lambda e: e.day)
    return write_camt(own, itemised=True, balances=balances)


def write_amount(cents):
    mark = "CRDT" if cents > 0 else "DBIT"
    return f'<Amt Ccy="EUR">{abs(cents) / 100:.2f}</Amt><CdtDbtInd>{mark}</CdtDbtInd>'


def write_camt(entries, itemised, balances=""):
    def write_details(item):
        # A returned debit names the parties as the debit did.
        role = "Dbtr" if item.cents > 0 or item.reason else "Cdtr"
        reason = item.reason and f"<RtrInf><Rsn><Cd>{item.reason}</Cd></Rsn></RtrInf>"
        return (
            f"<TxDtls><Refs><EndToEndId>{item.end_to_end_id}</EndToEndId></Refs>"
            f"{write_amount(item.cents)}"
            f"<RltdPties><{role}Acct><Id><IBAN>{item.iban}</IBAN></Id></{role}Acct></RltdPties>"
            f"<RmtInf><Ustrd>{item.text}</Ustrd></RmtInf>{reason}</TxDtls>"
        )

    lines = []
    for entry in entries:
        batch = entry.batch and f"<Btch><PmtInfId>{entry.batch}</PmtInfId></Btch>"
        details = map(write_details, entry.transactions if itemised or not batch else [])
        lines.append(
            f"<Ntry>{write_amount(entry.cents)}<Sts><Cd>BOOK</Cd></Sts>"
            f"<BookgDt><Dt>{entry.day}</Dt></BookgDt>"
            f"<NtryDtls>{batch}{''.join(details)}</NtryDtls></Ntry>"
        )
    return (
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><Stmt>\n'
        + "\n".join([balances, *lines])
        + "\n</Stmt></BkToCstmrStmt></Document>\n"
    )
