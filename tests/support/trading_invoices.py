"""A trading community whose members take part from 29 November to 1 December, with bank details."""

from base64 import b64decode
from datetime import date

from tests.support.community_folder import ADA, BEN, SUN, SUNNY
from tests.support.document_forgeries import Sent
from tests.support.node_runs import HOUR_S, advance, at
from tests.support.sepa_office import ADA_IBAN, SUN_IBAN, configure
from tests.support.trading_community import day, day_file, found, run

from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, MARKET, Office
from gridpact.community.payments.ledger_balances import update_ledger_balances
from gridpact.community.views.backups.unrecorded import list_unrecorded
from gridpact.core.model import Verdict
from gridpact.ledger.kernel.envelope import countersign_digest
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.bilateral.terms import ContractBody, ContractTerms, SignedTerms, contract_id
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import SigningKey, unlock

MILL = SUN[:-1] + "4"
"""The point of a producer without a certified plant, for whose energy premiums are paid."""
TABLE = (
    "Name;Zählpunkt;Richtung;bis;Anlage (kWp);IBAN;Mandatsreferenz;Mandatsdatum;E-Mail\n"
    f"Ada Moser;{ADA};Verbrauch;01.12.2026;;{ADA_IBAN};M-1;10.01.2026;ada@example.org\n"
    f"Sun GmbH;{SUN};Erzeugung;01.12.2026;5;{SUN_IBAN};;;\n"
    f"Ben Kern;{BEN};Verbrauch;01.12.2026;;;;;\n"
    f"Old Mill;{MILL};Erzeugung;01.12.2026;;;;;\n"
)
JANUARY = date(2027, 1, 3)


def start(parent, market="auction", *options):
    """Found the community, which charges VAT and writes English, and return its folder."""
    office = found(parent, market, "--start", day(29), "--term", "wait=1d", *options, table=TABLE)
    configure(office, language='"en"', vat='"standard"', creditor_id='"AT61ZZZ01234567890"')
    return office.folder


def trade(folder, number, hour=0):
    """Run duties and agents until an hour of a day; 1 December is day 31."""
    advance(folder, at(number, hour), office_agents(folder, unlock(folder / KEY)))


def catch_up(folder, number, hour=0):
    """Like `trade`, but skip all hours except the last, in which estimates become final."""
    agents, time_s = office_agents(folder, unlock(folder / KEY)), at(number, hour)
    advance(folder, time_s, agents, away_until_s=time_s - HOUR_S)


def write_day(parent, number, sun=1.5):
    """Write a day's file, in which the mill feeds in half a kWh whenever the sun shines."""
    path = day_file(parent, day(number), sun=sun)
    header, *rows = path.read_text("utf-8").splitlines()
    rows = [f"{row};{'0,500' if hour in SUNNY else '0,000'}" for hour, row in enumerate(rows)]
    path.write_text("\n".join([f"{header};{MILL}", *rows]), "utf-8")
    return path


def report(folder, number, sun=1.5, options=()):
    return run("community", "import", folder, write_day(folder.parent, number, sun), *options)


def offer_premium(folder):
    run("community", "instruct", folder, "Ben Kern", "--set", "certificate_premium=2")


def sign_contract(folder, number, hour, energy_wh):
    """Let Sun sell energy to Ada in a bilateral market, whether she needs it or not."""
    office, start_s = Office.open(folder), at(number, hour)
    ada, sun = (
        SigningKey(unlock(folder / KEY).open(b64decode(person.sealed_key)))
        for person in read_people(folder)[:2]
    )
    terms = ContractTerms(38, "m2", "m1", 150_000, [energy_wh])
    digest = countersign_digest(office.genesis_hash, contract_id(MARKET, start_s, terms))
    body, signed = ContractBody(MARKET, start_s, 0), SignedTerms(terms, ada.sign(digest))
    written = TransactionRequest(Author("m2", sun.sign), Kind.CONTRACT, body, signed)
    assert send(folder / LEDGER, [written]) == [Verdict.ACCEPTED]


def find_pdf(folder, document):
    (path,) = folder.glob(f"documents/*/{document.number}.pdf")
    return path


def raise_line(folder, document, line):
    """Return a document's file with ten cents more in one line and in the total."""
    sent = Sent.document(find_pdf(folder, document).read_bytes(), document.check_code)
    amounts = line.net_cents, document.total_cents
    sent.put_amounts({f"{cents / 100:.2f}": cents + 10 for cents in amounts})
    return sent.file()


def invoice_november(parent, *options):
    """Return the folder of a community whose November invoices include premiums."""
    folder = start(parent, "auction", "--certificates", "granular", *options)
    offer_premium(folder)
    trade(folder, 30, 12)
    report(folder, 29)
    catch_up(folder, 32, 1)
    # Most days of this month have no file.
    accept = "--accept", "market_estimates", "--accept", "retail_without_vat"
    run("community", "close", folder, "2026-11", *accept)
    return folder


def close_december(folder):
    """Close December without running the market through the days on which nobody takes part."""
    return close(Office.open(folder), "2026-12", unlock(folder / KEY), JANUARY)


def list_documents(folder, member):
    return [
        item.document for item in issued_documents(Office.open(folder)) if item.member == member
    ]


def require_explained_balances(folder):
    """Assert that the office explains every balance, and so would book or report nothing.

    An office without partners checks only the members that have a document.
    """
    office = Office.open(folder)
    block = office.entries.block
    assert list_unrecorded(office) == []
    update_ledger_balances(office, unlock(folder / KEY))
    assert Office.open(folder).entries.block == block
