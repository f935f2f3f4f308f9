"""An office that signs transactions directly, on the running validators of its own community."""

from base64 import b64decode

from tests.support.node_runs import read_value

from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, MARKET, OFFICE
from gridpact.core.model import AccountMode, Bill, Party, Verdict
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.days.types import (
    BillDay,
    Charge,
    DayEnergy,
    DocumentCount,
    Issued,
    IssuedDocument,
    IssueDocuments,
    Membership,
    Participation,
    PointEnergy,
    ReportDay,
    SetMembership,
    count_key,
    energy_key,
    midnight_s,
)
from gridpact.ledger.rules.keys import bill_key, claim_key, party_key
from gridpact.ledger.rules.transactions import (
    Barrier,
    Kind,
    ParticipantPayload,
    RegisterMeter,
    RegisterParticipant,
)
from gridpact.node.client.submission import NONCE_RACES, pace_attempts, send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import SigningKey, unlock
from gridpact.operations.view import read_ledger

INVENTED_KEY = SigningKey(bytes(range(32)))
"""The key of the members and meters that the office invents."""


class DishonestOffice:
    """Sends transactions, each given as a kind, a body and a payload, and returns the verdicts."""

    def __init__(self, folder, wait_until, *, sends_barriers=False):
        self._sends_barriers = sends_barriers  # Without a timetable, no duty sends them.
        self.folder, self._wait_until, self._key = folder, wait_until, unlock(folder / KEY)

    def read(self, key, wire_type):
        return read_value(self.folder, key, wire_type)

    def attempt(self, *transactions):
        """Sign with the office's key. A deferred transaction has the verdict of its barrier."""
        author = Author(OFFICE, self._key.sign)
        with read_ledger(self.folder / LEDGER) as view:
            height, nonce = view.store.height(), view.get(party_key(OFFICE), Party).nonce
            barriers = (
                [(Kind.BARRIER, Barrier(view.phase + 1), None)] if self._sends_barriers else []
            )
        requests = [TransactionRequest(author, *t) for t in (*transactions, *barriers)]
        sent = send(self.folder / LEDGER, requests)[: len(transactions)]
        claims = {
            index: claim_key(OFFICE, nonce + index + 1)
            for index, (kind, *_) in enumerate(transactions)
            if sent[index] == Verdict.ACCEPTED and KINDS[kind].effect
        }

        def read_events():
            with read_ledger(self.folder / LEDGER) as view:
                return view.store.events_after(height)

        self._wait_until(lambda: read_events().keys() >= set(claims.values()))
        events = read_events()
        return [Verdict(events[claims[i]]) if i in claims else own for i, own in enumerate(sent)]

    def require(self, *transactions):
        assert self.attempt(*transactions) == [Verdict.ACCEPTED] * len(transactions)

    def attempt_as(self, party, *transaction):
        """Sign as a member whose key the office holds, or as an invented party."""
        keys = (p.sealed_key for p in read_people(self.folder) if p.id == party)
        key = next((SigningKey(self._key.open(b64decode(box))) for box in keys), INVENTED_KEY)
        request = TransactionRequest(Author(party, key.sign), *transaction)
        # A member's agent signs with the same key.
        verdicts = (send(self.folder / LEDGER, [request])[0] for _ in pace_attempts())
        return next(verdict for verdict in verdicts if verdict not in NONCE_RACES)

    def build_readings(self, member, day, point, taken_wh=(), given_wh=()):
        stored = self.read(energy_key(member, MARKET, str(day)), DayEnergy)
        version = stored.version + 1 if stored else 1
        energy = DayEnergy(version, [PointEnergy(point, [*taken_wh], [*given_wh], [], [], [])])
        return Kind.DAY_ENERGY, ReportDay(MARKET, member, str(day), version), energy

    def issue(self, *charges, seller=""):
        """Close bills with one document each, of which only the last may be rejected.

        Args:
            charges: for each a member, the amount on top of its bill, and the period. Without a
                period, the document has no bill.
        """
        count = self.read(count_key(MARKET, seller), DocumentCount) or DocumentCount(0)
        transactions = []
        for number, (member, charged_nano, *periods) in enumerate(charges, count.issued + 1):
            period = periods[0] if periods else f"extra-{number}"
            bill = self.read(bill_key(member, period), Bill)
            document = IssuedDocument(bytes(32), (bill.total_nano if bill else 0) - charged_nano)
            issued = Issued(number, [Charge("VAT", -charged_nano)], [document])
            body = IssueDocuments(MARKET, member, period, number, 0)
            transactions.append((Kind.ISSUE_DOCUMENTS, body, issued))
        return self.attempt(*transactions)


def build_member(name):
    payload = ParticipantPayload(bytes(range(32)), AccountMode.POSTPAID, 0)
    return Kind.REGISTER_PARTICIPANT, RegisterParticipant(name, INVENTED_KEY.public, 0), payload


def build_meter(owner, name):
    """Return the registration of a meter that reports for itself."""
    return Kind.REGISTER_METER, RegisterMeter(name, INVENTED_KEY.public, owner, name, 0), None


def build_term(point, since, until, percent=100):
    return Participation(point, midnight_s(str(since)), midnight_s(str(until)), percent, 0)


def build_billing(day, period):
    return Kind.BILL_DAY, BillDay(MARKET, str(day), period, 0), None


def build_membership(member, *terms, prices=()):
    return (
        Kind.MEMBERSHIP,
        SetMembership(MARKET, member, 0),
        Membership(list(terms), [], list(prices)),
    )
